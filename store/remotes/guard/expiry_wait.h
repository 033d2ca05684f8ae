/* expiry_wait.h: decides how long a bucket's expiry waits for other stores.
 *
 * It waits while their rules and locks are arriving. But a maximum is a duty
 * too, so it goes on once they have made no progress for EXPIRY_PATIENCE_MS.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_EXPIRY_WAIT_H
#define GODWIT_STORE_EXPIRY_WAIT_H

#include <stdbool.h>
#include <stdint.h>

#define EXPIRY_PATIENCE_MS ((uint64_t)600000)

/* What the other stores have said about a bucket. */
struct expiry_news {
    bool stale;        /* they have newer rules, which are not in force here */
    bool silent;       /* one has not answered */
    bool pending;      /* one has earlier changes to send, which may be locks */
    uint64_t progress; /* it grows as those changes are sent */
};

struct expiry_wait {
    uint64_t progress;    /* the highest so far */
    uint64_t progress_ms; /* when that was reached, or the wait began */
};

enum expiry_verdict {
    EXPIRY_CURRENT, /* nothing is missing */
    EXPIRY_WAITS,
    EXPIRY_OVERDUE, /* it goes on without what is missing */
};

enum expiry_verdict expiry_wait_judge(struct expiry_wait *w,
                                      const struct expiry_news *news,
                                      uint64_t now_ms);

#endif
