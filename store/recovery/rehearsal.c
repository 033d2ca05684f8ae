#include "store/recovery/rehearsal.h"

#include <stdlib.h>

#include "base/backoff.h"
#include "base/buf.h"
#include "base/clock.h"
#include "base/files/fs.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "base/monitor/metrics.h"
#include "base/rng.h"
#include "base/units.h"
#include "crypto/digest.h"
#include "meta/tables/history/meta_follow.h"
#include "store/follow/follower.h"
#include "store/jobs/jobs.h"
#include "store/keys/root_check.h"
#include "store/mirror/mirror.h"
#include "store/open/way_back.h"
#include "store/store.h"

#define FIRST_MS 300000 /* after a start, the drives have other work */
#define AGAIN_MAX_MS 3600000
#define BYTES_PER_MS 32000
#define TRY_MS 250
#define TRIES 120 /* for what is being written */

static const struct alarm_kind failed_alarm = {
    "rehearsal-failed",
    "A recovery check could not read everything that is needed to restore the "
    "catalogue.",
    "Damaged parts are rewritten and checked again automatically. If the alarm "
    "stays or returns, check this server's disks or the remote, and run godwit "
    "diagnose."};

static struct {
    struct store *store;
    struct job *job;
    uint64_t setup, again_ms, unpaced_bytes;
    /* The week counts from the last rehearsal, even if that had nothing to
     * read. After a start, this is the time of the last success. */
    uint64_t ended_ms;
    unsigned fails;
    /* Any thread. The last command's rehearsal runs until @done is @asked. */
    atomic_ullong succeeded_ms, asked, done;
    pthread_mutex_t mutex;
    struct err failure; /* of that one, under the mutex */
    uint32_t process;   /* tells a client whose results it reads; likewise */
} r = {.mutex = PTHREAD_MUTEX_INITIALIZER, .failure = {"none was asked for"}};

void rehearsal_ask(void)
{
    r.asked++;
    job_wake(r.job);
}

void rehearsal_json(const struct store *store, struct json_writer *w)
{
    pthread_mutex_lock(&r.mutex);
    json_write_object(w, "rehearsal");
    json_write_bool(w, "running", r.done != r.asked);
    json_write_text(w, "failure", r.failure.text);
    json_write_text(w, "untested", root_check_untested(store));
    json_write_u64(w, "succeeded_ms", r.succeeded_ms);
    json_write_u64(w, "process", r.process);
    json_write_end(w);
    pthread_mutex_unlock(&r.mutex);
}

static bool pace(void *job, uint64_t bytes)
{
    r.unpaced_bytes = r.unpaced_bytes % BYTES_PER_MS + bytes;
    return job_rest(job,
                    r.done != r.asked ? 0 : r.unpaced_bytes / BYTES_PER_MS);
}

/* The job that uploads may not know yet that the copy was stopped or moved. */
static void look_at_copy(struct follower_state *c)
{
    struct meta_follows all = {.count = 0};

    follower_look(c);
    if (c->uploads && meta_follows_get(r.store->meta, &all, NULL) == 0) {
        c->uploads = all.active != NULL;
        if (c->uploads && all.active->since_ms != c->since_ms) {
            c->chain[0] = '\0';
        }
    }
    meta_follows_free(&all);
}

/* Reads a partition's mirror, or after the last of them the copy. Either may be
 * replaced meanwhile, so only the same contents that fail twice are a failure.
 */
static int check(unsigned part, struct err *err)
{
    bool is_copy = part == r.store->partitions;
    uint64_t failed = 0, failed_ms = 0;

    for (unsigned i = 0; i < TRIES && job_rest(r.job, i > 0 ? TRY_MS : 0);
         i++) {
        struct follower_state c;
        struct mirror_status m;
        uint64_t contents;
        int rc;
        look_at_copy(&c);
        mirror_status(r.store->mirror, &m);
        contents = is_copy ? crc64nvme(0, c.chain, sizeof c.chain) : m.contents;
        if (is_copy ? !c.uploads : m.unwanted) {
            return ERR_NOT_FOUND;
        }
        if (is_copy && c.chain[0] == '\0' && !store_may_send(r.store, err)) {
            return ERR_BUSY;
        }
        if (is_copy ? c.chain[0] == '\0'
                    : contents == 0 || m.looked_ms <= failed_ms) {
            continue;
        }
        rc = is_copy
                 ? way_back_check(r.store, &c, pace, r.job, err)
                 : mirror_check(r.store->mirror, &m, part, pace, r.job, err);
        if (job_goes_on(r.job) && (rc == 0 || contents == failed)) {
            if (rc != 0 && !is_copy) {
                mirror_mend(r.store->mirror, part);
            } else if (rc == ERR_CORRUPT) {
                follower_report_loss(c.chain);
            }
            return rc == 0 ? 0 : ERR_CORRUPT;
        }
        failed = contents;
        failed_ms = clock_mono_ms();
    }
    return err_set(err, ERR_BUSY,
                   "the %s is not complete now; godwit status says why",
                   is_copy ? "continuous backup" : "mirror");
}

/* Without its file, only the time of the last success is forgotten. */
static void note_success(bool is_new)
{
    char *path = mem_printf("%s/rehearsed", r.store->options->data);
    struct buf text = {0};

    if (is_new) {
        buf_printf(&text, "%llu\n", (unsigned long long)clock_real_ms());
        fs_write(path, text.data, text.len, 0600, NULL);
    } else {
        fs_read(path, 32, &text, NULL);
    }
    r.succeeded_ms = text.len > 0 ? strtoull((char *)text.data, NULL, 10) : 0;
    metric_set(metric_gauge("godwit_rehearsal_success_timestamp_seconds", NULL,
                            "When this server last passed a recovery "
                            "check; 0 if never."),
               (int64_t)(r.succeeded_ms / 1000));
    buf_free(&text);
    free(path);
}

static int rehearse(struct err *err)
{
    int rc = ERR_NOT_FOUND;

    for (unsigned i = 0;
         i <= r.store->partitions && (rc == 0 || rc == ERR_NOT_FOUND); i++) {
        int one = check(i, err);
        rc = one != ERR_NOT_FOUND ? one : rc;
    }
    r.fails = rc == ERR_CORRUPT || rc == ERR_BUSY ? r.fails + 1 : 0;
    r.again_ms =
        clock_mono_ms() + backoff_ms(r.fails, TRY_MS * 2, AGAIN_MAX_MS);
    if (rc == ERR_CORRUPT) {
        alarm_raise(&failed_alarm, 0, "%s", err->text);
    } else if (rc != ERR_BUSY) {
        alarm_clear(&failed_alarm, 0);
    }
    if (rc != 0 && rc != ERR_NOT_FOUND) {
        return rc;
    }
    /* All of that was decrypted with the key in memory, which a recovery would
     * not have. */
    if (root_check_now(r.store, err) != 0) {
        r.fails = 1;
        r.again_ms = clock_mono_ms() + ROOT_CHECK_RETRY_MS;
        return ERR_PRECONDITION;
    }
    if (rc == ERR_NOT_FOUND) {
        return err_set(err, rc, "this server keeps no mirror and no copy");
    }
    note_success(true);
    return 0;
}

static uint64_t rehearse_round(void *store)
{
    uint64_t asked = r.asked, now_ms = clock_mono_ms(), setup;
    struct follower_state c;
    struct mirror_status m;
    struct err err;
    bool due;

    follower_look(&c);
    mirror_status(((struct store *)store)->mirror, &m);
    setup = (m.setup + c.since_ms * 2) | 1;
    due = r.setup != 0 ? setup != r.setup
                       : now_ms >= r.store->start_ms + FIRST_MS;
    due |= r.fails > 0 ||
           (r.ended_ms != 0 && clock_real_ms() - r.ended_ms >= WEEK_MS);
    if (asked != r.done || job_is_requested(r.job) ||
        (due && now_ms >= r.again_ms)) {
        int rc = rehearse(&err);
        r.setup = setup;
        r.ended_ms = clock_real_ms();
        pthread_mutex_lock(&r.mutex);
        r.failure = asked == r.done ? r.failure
                    : rc != 0       ? err
                                    : (struct err){""};
        r.done = asked;
        pthread_mutex_unlock(&r.mutex);
    }
    return 4 * TRY_MS;
}

static void *rehearse_open(void *store, struct job *job)
{
    r.store = store;
    r.job = job;
    /* A server answers `status` before its jobs have started. */
    pthread_mutex_lock(&r.mutex);
    r.process = (uint32_t)rng_u64();
    pthread_mutex_unlock(&r.mutex);
    note_success(false);
    r.ended_ms = r.succeeded_ms;
    return store;
}

const struct job_kind rehearse_job = {
    JOB_NAME("rehearse"),
    .purpose = "reads what a recovery of the catalogue would need",
    .place = JOB_EVERY_SERVER,
    .always = true,
    .open = rehearse_open,
    .round = rehearse_round,
};
