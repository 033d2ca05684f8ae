#include "store/recovery/backups.h"

#include <stdlib.h>
#include <string.h>

#include "base/backoff.h"
#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "cluster/cluster.h"
#include "meta/command/command.h"
#include "meta/format.h"
#include "meta/meta.h"
#include "meta/tables/history/command_backup.h"
#include "meta/tables/history/meta_last_backup.h"
#include "object/drives.h"
#include "store/follow/follower.h"
#include "store/jobs/jobs.h"
#include "store/objects/bundle_fill.h"
#include "store/open/stopped_backup.h"
#include "store/rewrite/bundle_rescue.h"
#include "store/rewrite/bundle_writer.h"
#include "store/store.h"
#include "store/witness/witness.h"

#define ROUND_MS 1000
/* A start waits this long for the search, which then goes on beside requests.
 */
#define START_MS 10000
/* A search that failed is repeated after a time that doubles up to this. */
#define AGAIN_MAX_MS ((uint64_t)60000)

static const struct alarm_kind rescue_unfinished = {
    .name = "small-objects-not-found-yet",
    .title =
        "The catalogue has lost track of small objects that are still on "
        "the drives.",
    .todo =
        "Start all servers and drives, and wait. Deletion cannot be resumed "
        "until this alarm has ended."};

static const struct alarm_kind backup_needed = {
    .name = "backup-needed",
    .title = "A new backup of the catalogue is needed.",
    .todo = "Run `godwit catalogue backup`."};

static const char *const causes[META_SPOILED_CAUSES] = {
    [META_SPOILED_CHUNK] = "shared chunks that it names were deleted",
    [META_SPOILED_RECODE] = "objects were recoded",
    [META_SPOILED_CLASS] = "objects were moved to a storage class",
    [META_SPOILED_LAYOUT] = "the layout of the drives has changed",
    [META_SPOILED_ROOT_KEY] = "the root key was replaced",
    [META_SPOILED_RESEAL] = "objects were resealed",
};

struct backups {
    struct bundle_work work;
    bool begun; /* the catalogue records backups, and knows of this server's */
    bool searched[DRIVES_MAX];
    uint64_t search_at_ms, again_ms;
};

/* ---- the newest backup ---- */

/* An upgraded store's backup may be as old as chunks were kept for it. */
static void begin_record(struct backups *b)
{
    struct store *store = b->work.store;
    uint64_t now = clock_real_ms();

    b->begun = b->begun || (meta_last_backup_begin(
                                store->meta,
                                now > BUNDLE_KEEP_MS ? now - BUNDLE_KEEP_MS : 1,
                                NULL) == 0 &&
                            stopped_backup_record(store, NULL) == 0);
}

/* The alarm stays as it is while the catalogue cannot be read. A followed copy
 * that is up to date serves as the backup. */
static void judge_backup(struct store *store)
{
    struct buf why = {0};
    struct follower_state copy;
    unsigned spoiled = 0;

    follower_look(&copy);
    if (store_leads(store) &&
        !(copy.is_whole && copy.age_ms <= FOLLOWER_AGE_MS) &&
        meta_last_backup_spoiled(store->meta, &spoiled, NULL) != 0) {
        return;
    }
    for (unsigned i = 0; i < META_SPOILED_CAUSES; i++) {
        if (spoiled >> i & 1) {
            buf_printf(&why, "%s%s", why.len > 0 ? ", and " : "", causes[i]);
        }
    }
    if (why.len > 0) {
        alarm_raise(&backup_needed, 0,
                    "Since the last backup, %s. A restore from that backup "
                    "could lose objects that have not changed.",
                    (const char *)why.data);
    } else {
        alarm_clear(&backup_needed, 0);
    }
    buf_free(&why);
}

int backups_record(struct store *store, const struct meta_backup_mark *mark,
                   struct err *err)
{
    int rc = meta_last_backup_set(store->meta, mark, err);

    judge_backup(store);
    return rc;
}

/* ---- the job ---- */

static void search(struct backups *b, uint64_t until_ms)
{
    struct err why = {{0}};
    bool any = false;

    if (witness_refuses_changes(b->work.store->witness)) {
        return;
    }
    for (size_t i = 0; i < drives_count(b->work.store->drives); i++) {
        struct err err = {{0}};
        bool owed = false;
        int rc = b->searched[i]
                     ? 0
                     : bundle_rescue(&b->work, i, until_ms, &owed, &err);
        b->searched[i] = rc == 0;
        /* Deletion must not resume before the search is through. */
        owed = owed ||
               (rc == ERR_TIMEOUT && !store_may_delete(b->work.store, NULL));
        why = owed ? err : why;
        any = any || owed;
    }
    if (any) {
        alarm_raise(&rescue_unfinished, 0, "%s", why.text);
    } else {
        alarm_clear(&rescue_unfinished, 0);
    }
    b->search_at_ms = job_clock_ms() + b->again_ms;
    b->again_ms = backoff_next_ms(b->again_ms, ROUND_MS, AGAIN_MAX_MS);
}

bool backups_are_searching(struct store *store)
{
    struct alarms alarms = {0};
    bool searching = false;

    cluster_alarms(store->cluster, &alarms);
    for (size_t i = 0; i < alarms.count && !searching; i++) {
        searching = strcmp(alarms.items[i].name, rescue_unfinished.name) == 0;
    }
    alarms_free(&alarms);
    return searching;
}

static uint64_t backups_round(void *state)
{
    struct backups *b = state;

    begin_record(b);
    judge_backup(b->work.store);
    if (job_is_due(b->work.job, b->search_at_ms)) {
        search(b, UINT64_MAX);
    }
    return ROUND_MS;
}

/* The server is not ready before this returns. */
static void *backups_open(void *arg, struct job *job)
{
    struct backups *b = mem_alloc(sizeof *b);

    bundle_work_begin(&b->work, arg, job);
    begin_record(b);
    judge_backup(arg);
    search(b, clock_mono_ms() + START_MS);
    return b;
}

const struct job_kind backups_job = {
    JOB_NAME("backups"),
    .purpose =
        "keeps backups of the catalogue usable, and says when a new one is "
        "needed",
    .place = JOB_EVERY_SERVER,
    .open = backups_open,
    .round = backups_round,
    .close = free,
};
