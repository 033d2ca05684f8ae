#include "gateway/http/pace.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/number.h"
#include "gateway/http/http_loop.h"
#include "gateway/http/request.h"
#include "store/identity/access.h"
#include "store/store.h"

/* A download waits for one piece of every other, even if that one's client has
 * left. So a piece is a small part of a second's allowance. */
#define PIECES_A_SECOND 64
#define PIECE_MIN 128
#define PIECE_MAX (64 << 10)

/* Returns the bucket that @who borrows from (access_bucket_free), or NULL if no
 * limit can apply. */
static struct access_bucket *find_subject(struct request *r,
                                          struct rate_subject *who)
{
    struct access_bucket *bucket = NULL;

    if (!r->pace.counted || !rates_any(r->store->rates) ||
        access_bucket(r->store, r->bucket, &bucket, NULL) != 0) {
        return NULL;
    }
    *who = (struct rate_subject){r->bucket, bucket->account_name};
    return bucket;
}

bool pace_request(struct request *r)
{
    struct rate_subject who;
    struct access_bucket *bucket;
    bool admitted;

    if (r->pace.counted) {
        return !r->pace.refused;
    }
    r->pace.counted = true;
    bucket = find_subject(r, &who);
    admitted =
        bucket == NULL || rates_admit(r->store->rates, &who, clock_mono_us());
    access_bucket_free(bucket);
    if (!admitted) {
        r->pace.refused = true;
        reply_error(r, S3_SlowDown,
                    "The bucket or its account has reached its limit of "
                    "requests per second.");
        /* This tells a limit from other 503s, also in the answer to a HEAD. */
        reply_header(r, "Retry-After", "1");
    }
    return admitted;
}

size_t pace_piece_bytes(struct request *r)
{
    struct rate_subject who;
    struct access_bucket *bucket = find_subject(r, &who);
    double limit =
        bucket != NULL ? rates_limit(r->store->rates, &who, RATE_DOWNLOAD) : 0;
    double piece = PIECE_MIN + limit / PIECES_A_SECOND;

    access_bucket_free(bucket);
    return limit == 0 ? 0 : smaller_u64((uint64_t)piece, PIECE_MAX);
}

/* Queues the bytes up to @upto that are not queued yet; returns the wait. A
 * server that stops lets everything pass, so that requests end in time. */
static uint64_t wait_ms(struct request *r, uint64_t upto)
{
    struct rate_subject who;
    struct access_bucket *bucket = find_subject(r, &who);
    uint64_t ms = 0;

    if (bucket != NULL && !atomic_load(&r->store->leaving)) {
        uint64_t now_us = clock_mono_us();
        if (upto > r->pace.queued) {
            rates_queue(r->store->rates, &who, r->pace.kind,
                        upto - r->pace.queued, now_us, &r->pace.ticket);
        }
        ms = rates_wait_ms(r->store->rates, &who, r->pace.kind, &r->pace.ticket,
                           now_us);
    }
    r->pace.queued = upto;
    access_bucket_free(bucket);
    return ms;
}

static void on_waited(struct loop_timer *t)
{
    struct request *r = LIST_OF(t, struct request, penalty);
    uint64_t ms;

    CHECK_OBJ(r, REQUEST_MAGIC);
    ms = wait_ms(r, r->pace.queued);
    if (ms > 0) {
        loop_timer_set(r->http->loop, t, ms);
        return;
    }
    r->pace.waits = false;
    request_move(r, r->at == REQUEST_STALLED   ? REQUEST_RECEIVING
                    : r->at == REQUEST_STARVED ? REQUEST_SENDING
                                               : REQUEST_ANSWERED);
}

bool pace_bytes(struct request *r, enum rate_kind kind, uint64_t upto)
{
    uint64_t ms;

    if (upto <= r->pace.queued) {
        return true;
    }
    r->pace.kind = kind;
    ms = wait_ms(r, upto);
    if (ms == 0) {
        return true;
    }
    r->pace.waits = true;
    request_move(r, r->at == REQUEST_RECEIVING ? REQUEST_STALLED
                    : r->at == REQUEST_SENDING ? REQUEST_STARVED
                                               : REQUEST_HELD_BACK);
    loop_timer_init(&r->penalty, on_waited);
    loop_timer_set(r->http->loop, &r->penalty, ms);
    return false;
}
