/* readings_feed.h: gives each new reading once, and most of them at once.
 *
 * It takes turns between the live pieces and the listing of the objects that
 * have arrived since its place. Only the listing makes it complete. The pieces
 * make it fast, and readings_seen.h joins the two.
 *
 * The place is saved only after its readings have been flushed. So a crash
 * repeats some readings, with the same ids, and skips none.
 *
 * Threads: it runs on its caller's, and calls back there.
 */
#ifndef GODWIT_CLI_READINGS_FEED_H
#define GODWIT_CLI_READINGS_FEED_H

#include <stdatomic.h>

#include "cli/readings/readings_run.h"

struct cli_options;
struct readings_arrivals;

/* Says that readings which the feed has given may be gone. */
struct readings_renewal {
    struct s3_client *client;
    bool is_for_erasure; /* and not only for a deletion */
    /* Earlier renewals have covered the erasures up to this id. */
    uint64_t covered_erasure;
    struct readings_arrivals *pending; /* The feed fetches these later. */
};

struct readings_feed {
    /* A first start begins at the job's period, or without one at the present.
     */
    const struct readings_job *job;
    const struct cli_options *options; /* say how to reach the store */
    /* The file that keeps its place, or nullptr. */
    const char *path;
    /* It also takes the pieces that servers have from before its start. Their
     * readings may then come twice. */
    bool takes_earlier;
    const atomic_bool *must_stop; /* It looks at least every second or so. */

    reading_sink_f reading;
    /* The others may be nullptr. @flush is called after each turn, and with
     * @is_durable before the place is saved. */
    int (*flush)(void *arg, bool is_durable, struct err *err);
    /* Is called once the feed has a place, and again within seconds whenever
     * an erasure in the bucket has begun or got on, or readings were deleted.
     * If it returns ERR_UNAVAILABLE, it is called again later. Afterwards, the
     * readings of earlier pieces come once more with their object. */
    int (*renew)(void *arg, const struct readings_renewal *r, struct err *err);
    /* Gets why the store cannot be followed for now, and nullptr afterwards. */
    void (*trouble)(void *arg, const char *why);
    void *arg;
};

/* Returns 0 when it must stop. It waits for a store that is down, unless it has
 * no place yet. It fails if the store refuses, if readings cannot be opened, or
 * if a callback fails. */
[[nodiscard]] int readings_feed_run(const struct readings_feed *f,
                                    struct err *err);

#endif
