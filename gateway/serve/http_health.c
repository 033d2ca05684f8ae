/* Decides which requests say something about the store's health, and reports
 * them to store/health/frontend.h. */
#include "crypto/digest.h"
#include "gateway/http/request.h"
#include "gateway/s3/upload/s3_snowball.h"
#include "gateway/serve/http_internal.h"
#include "object/object_put.h"
#include "store/health/frontend.h"
#include "store/health/health.h"
#include "store/store.h"

/* Shorter waits are ordinary under load. */
#define LONG_WAIT_US 5000000

/* Only operations whose every step is short are watched. Copies, batches and
 * the admin API may rightly take minutes. Returns REQUEST_KINDS for those. */
static enum request_kind kind_of(enum s3_op op)
{
    switch (op) {
        case S3_OP_GetObject:
            return KIND_READS;
        case S3_OP_PutObject:
        case S3_OP_PostObject:
        case S3_OP_UploadPart:
            return KIND_UPLOADS;
        case S3_OP_DeleteObject:
            return KIND_DELETIONS;
        default:
            return REQUEST_KINDS;
    }
}

/* These causes have findings of their own, which end the moment the cause does.
 * A record of failures would outlast them. */
static bool has_known_cause(struct store *store, enum request_kind kind)
{
    if (health_unready(store) != NULL) {
        return true;
    }
    if (kind == KIND_READS) {
        return atomic_load(&store->outage_chunks) > 0;
    }
    return kind == KIND_UPLOADS && object_put_lacks_quorum(store->objects);
}

static uint32_t object_hash(const struct request *r)
{
    const char *key = r->key != NULL ? r->key : "";

    return crc32c(crc32c(0, r->bucket, strlen(r->bucket) + 1), key,
                  strlen(key));
}

/* SlowDown is a limit at work, and a lack of space has its own findings. */
static bool is_own_failure(const struct request *r)
{
    return (r->error == S3_InternalError ||
            r->error == S3_ServiceUnavailable) &&
           !atomic_load(&r->reads_remote) && !http_caller_is_too_old(r);
}

void http_health_note_start(struct request *r)
{
    enum request_kind kind = kind_of(r->op);

    r->watch = kind != REQUEST_KINDS ? frontend_watch(kind) : NULL;
}

void http_health_note_end(const struct request *r, uint64_t now_us)
{
    bool failed = r->status >= 300;

    if (r->watch == NULL || (failed && !is_own_failure(r))) {
        return;
    }
    if (failed && !has_known_cause(r->store, kind_of(r->op))) {
        request_watch_failure(r->watch, object_hash(r), now_us / 1000);
    } else {
        request_watch_reset(r->watch);
    }
}

/* A request that waits for its client is not suspended. Unpacking an archive
 * may take minutes. */
static bool waits_for_store(const struct request *r)
{
    return request_is_still(r) && r->at != REQUEST_HELD_BACK &&
           !r->pace.waits && !atomic_load(&r->reads_remote) &&
           !s3_snowball_asked(r);
}

void http_health_note_tick(struct request *r, uint64_t now_us)
{
    if (r->watch == NULL) {
        return;
    }
    /* Each resumption moves the rate's mark. While long transfers advance,
     * those that queue behind them show only that the server is busy. */
    if (r->seen_waiting_us != 0 && r->rate_mark_us >= r->seen_waiting_us) {
        r->seen_waiting_us = 0;
        request_watch_progress(r->watch);
    }
    if (!waits_for_store(r)) {
        return;
    }
    if (r->seen_waiting_us == 0) {
        r->seen_waiting_us = now_us;
    } else if (now_us - r->seen_waiting_us >= LONG_WAIT_US) {
        request_watch_wait(r->watch, now_us / 1000);
    }
}
