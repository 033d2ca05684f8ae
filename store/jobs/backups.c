/* The job that keeps backups of the catalogue usable.
 *
 * After each start, it searches this server's drives for small objects that the
 * catalogue has lost track of (bundle_rescue.h).
 */
#include <stdlib.h>

#include "base/alarm.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "object/drives.h"
#include "store/jobs/bundle_rescue.h"
#include "store/jobs/bundle_writer.h"
#include "store/jobs/jobs.h"
#include "store/store.h"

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
        "Start all servers and drives, and wait. Do not resume deletion "
        "until this alarm has ended."};

struct backups {
    struct bundle_work work;
    bool searched[DRIVES_MAX];
    uint64_t search_at_ms, again_ms;
};

static void search(struct backups *b, uint64_t until_ms)
{
    struct err why = {{0}};
    bool any = false;

    for (size_t i = 0; i < drives_count(b->work.store->drives); i++) {
        struct err err = {{0}};
        bool owed = false;
        b->searched[i] = b->searched[i] ||
                         bundle_rescue(&b->work, i, until_ms, &owed, &err) == 0;
        why = owed ? err : why;
        any = any || owed;
    }
    if (any) {
        alarm_raise(&rescue_unfinished, 0, "%s", why.text);
    } else {
        alarm_clear(&rescue_unfinished, 0);
    }
    b->search_at_ms = clock_mono_ms() + b->again_ms;
    b->again_ms = b->again_ms < AGAIN_MAX_MS / 2 ? 2 * b->again_ms + ROUND_MS
                                                 : AGAIN_MAX_MS;
}

static uint64_t backups_round(void *state)
{
    struct backups *b = state;

    if (clock_mono_ms() >= b->search_at_ms) {
        search(b, UINT64_MAX);
    }
    return ROUND_MS;
}

/* The server is not ready before this returns. */
static void *backups_open(void *arg, struct job *job)
{
    struct backups *b = mem_alloc(sizeof *b);

    bundle_work_begin(&b->work, arg, job);
    search(b, clock_mono_ms() + START_MS);
    return b;
}

const struct job_kind backups_job = {
    JOB_NAME("backups"),
    .purpose = "keeps backups of the catalogue usable",
    .place = JOB_EVERY_SERVER,
    .open = backups_open,
    .round = backups_round,
    .close = free,
};
