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
/* A recorder creates a file within this time of the moment in its name. */
#define CLIP_NAME_ERROR_MS 10000

struct clip_time {
    int64_t begin_ms, end_ms;
    bool is_exact;
};

enum clip_start {
    CLIP_START_NONE,
    CLIP_START_UNSURE, /* by a clock whose distance from ours is not known */
    CLIP_START_SURE,
    CLIP_START_NAMED, /* in the name, by the device's own clock */
};

/* What a header or a keep rule declares. */
struct clip_claim {
    enum clip_start start;
    int64_t start_ms;
    int64_t length_ms; /* 0: none */
};

enum clip_writing {
    CLIP_UNSEEN,
    CLIP_STEADY, /* the agent saw the file grow from its beginning to its end */
    CLIP_PAUSED, /* for a part of that time, the agent did not see it grow */
};

struct clip_facts {
    struct clip_time own; /* what the agent has observed or estimated */
    enum clip_writing writing;
    struct clip_claim claim;
};

/* The first case that applies decides.
 *
 *     case            period                                exact
 *     UNDATED         the agent's own                       as that is
 *     UNUSABLE_START  the agent's own                       unless it is named
 *     WRONG_ZONE      the agent's own                       no
 *     CONTRADICTED    from the earlier start to the end     no
 *     DOUBTFUL        from the earlier start to the end     no
 *     OPEN_ENDED      from the start to the agent's end     as that is
 *     ACROSS_BOOT     the declared one                      no
 *     DECLARED        the declared one                      yes
 */
enum clip_case {
    CLIP_UNDATED,
    CLIP_UNUSABLE_START, /* it lies in the future, or over a year back */
    CLIP_WRONG_ZONE,     /* the name is early by whole quarters of an hour */
    CLIP_CONTRADICTED,   /* the file was begun at another time than it names */
    CLIP_DOUBTFUL,       /* the clock is unsure, or the recording has paused */
    CLIP_OPEN_ENDED,     /* no length is declared */
    CLIP_ACROSS_BOOT,    /* the device was off for a part of it */
    CLIP_DECLARED,
};

bool clip_start_is_usable(struct clip_time own, struct clip_claim c);
enum clip_case clip_case_of(const struct clip_facts *f);
/* The result never ends after the agent's own time, because nothing is recorded
 * after it has arrived. */
struct clip_time clip_time_decide(const struct clip_facts *f);
/* A recorder cuts only at keyframes, so its clips vary around their declared
 * length. Returns where the clip @t ends if the next one begins at @next_ms. */
int64_t clip_time_reach(struct clip_time t, int64_t next_ms);

#endif
