/* clip_time.h: decides which time a clip has recorded, and whether that is
 * exact or an estimate. Times are since the boot.
 *
 * The result answers requests and triggers. Nothing is deleted by it: ages and
 * erasures go by the agent's own times.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_EDGE_CLIP_TIME_H
#define GODWIT_EDGE_CLIP_TIME_H

#include <stdbool.h>
#include <stdint.h>

/* An earlier start comes from a clock that was never set. */
#define CLIP_DELAY_MAX_MS ((int64_t)366 * 24 * 60 * 60 * 1000)

struct clip_time {
    int64_t begin_ms, end_ms;
    bool is_exact;
};

enum clip_start {
    CLIP_START_NONE,
    CLIP_START_UNSURE, /* by a clock whose distance from ours is not known */
    CLIP_START_SURE,
};

/* What a header or a keep rule declares. */
struct clip_claim {
    enum clip_start start;
    int64_t start_ms;
    int64_t length_ms; /* 0: none */
};

bool clip_start_is_usable(struct clip_time own, struct clip_claim c);
/* @own is what the agent has observed or estimated. The result never ends after
 * it, because nothing is recorded after it has arrived. */
struct clip_time clip_time_decide(struct clip_time own, struct clip_claim c);

#endif
