/* rates.h: cluster-wide limits on request rates and bandwidth.
 *
 * Each server has a *meter* for every limited rate: a token bucket that fills
 * at this server's share of the limit and holds one second of it. Once a second
 * the servers tell each other their demand, and each computes the same max-min
 * fair division: a server that wants little gets that, and the others share the
 * rest equally. No request waits for another server.
 *
 * It does no I/O, and the caller passes the time (clock_mono_us);
 * store/jobs/rates_job.c drives it.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_RATES_H
#define GODWIT_STORE_RATES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct meta_limit;
struct rates;

#define RATES_TICK_MS 1000

/* The kinds of rate, in the same order as in enum meta_limit_kind. */
enum rate_kind { RATE_REQUESTS, RATE_UPLOAD, RATE_DOWNLOAD, RATE_KINDS };

struct rates *rates_new(void);
void rates_free(struct rates *r);

/* ---- requests ---- */

/* The bucket and the account whose limits apply to a request. */
struct rate_subject {
    const char *bucket, *owner;
};

/* A transfer's position in the queues of its bucket's and its account's meters.
 */
struct rate_ticket {
    double place[2];
};

/* Returns false if no rate at all is limited. It takes no lock. */
bool rates_any(struct rates *r);
/* Returns true if this rate of @who is limited. */
bool rates_apply(struct rates *r, const struct rate_subject *who,
                 enum rate_kind kind);
/* Counts a request. Returns false if it exceeds the limit. */
bool rates_admit(struct rates *r, const struct rate_subject *who,
                 uint64_t now_us);
/* Queues @bytes behind those of other transfers. */
void rates_queue(struct rates *r, const struct rate_subject *who,
                 enum rate_kind kind, uint64_t bytes, uint64_t now_us,
                 struct rate_ticket *out);
/* Returns 0 once these bytes may pass, or the milliseconds after which to ask
 * again. */
uint64_t rates_wait_ms(struct rates *r, const struct rate_subject *who,
                       enum rate_kind kind, const struct rate_ticket *ticket,
                       uint64_t now_us);

/* ---- limits and shares ---- */

/* Replaces all limits. @limits must be sorted by subject. @servers is the
 * number of servers that accept requests, including this one. */
void rates_set(struct rates *r, const struct meta_limit *limits, size_t count,
               size_t servers, uint64_t now_us);
/* Ends a period: recomputes the shares, and appends this server's demand to
 * @message, which goes to all other servers. For each busy subject it holds a
 * u8 length, the name, and a u64 for each rate_kind in thousandths per
 * second. */
void rates_tick(struct rates *r, uint64_t now_us, struct buf *message);
/* Keeps the @message of another @server for the next ticks. */
void rates_hear(struct rates *r, uint32_t server, const void *message,
                size_t len, uint64_t now_us);

#endif
