#include "edge-agent/intake/clip_time.h"

#include <stdlib.h>

#define ZONE_STEP_MS (15 * 60 * 1000)
/* What a recorder on the device has left over arrives within this time of the
 * boot. A later clip may be that of a machine that was not off. */
#define LEFTOVER_MS (10 * 60 * 1000)

bool clip_start_is_usable(struct clip_time own, struct clip_claim c)
{
    return c.start != CLIP_START_NONE && c.start_ms <= own.end_ms &&
           own.end_ms - c.start_ms <= CLIP_DELAY_MAX_MS;
}

static bool is_in_wrong_zone(const struct clip_facts *f)
{
    int64_t early_ms = f->own.begin_ms - f->claim.start_ms + CLIP_NAME_ERROR_MS;

    /* A file that is written much faster than it plays is a copy. */
    return early_ms >= ZONE_STEP_MS &&
           early_ms % ZONE_STEP_MS <= 2 * CLIP_NAME_ERROR_MS &&
           f->own.end_ms - f->own.begin_ms >= f->claim.length_ms / 2;
}

enum clip_case clip_case_of(const struct clip_facts *f)
{
    const struct clip_claim c = f->claim;
    bool is_named = c.start == CLIP_START_NAMED;
    bool is_seen = f->writing != CLIP_UNSEEN;

    if (c.start == CLIP_START_NONE) {
        return CLIP_UNDATED;
    }
    if (!clip_start_is_usable(f->own, c)) {
        return CLIP_UNUSABLE_START;
    }
    if (is_named && is_seen && is_in_wrong_zone(f)) {
        return CLIP_WRONG_ZONE;
    }
    if (is_seen && c.length_ms == 0 &&
        llabs(f->own.begin_ms - c.start_ms) > CLIP_NAME_ERROR_MS) {
        return CLIP_CONTRADICTED;
    }
    if (c.start == CLIP_START_UNSURE ||
        (is_named && f->writing == CLIP_PAUSED)) {
        return CLIP_DOUBTFUL;
    }
    if (c.length_ms == 0) {
        return CLIP_OPEN_ENDED;
    }
    if (is_named && c.start_ms < 0 && c.start_ms + c.length_ms > 0 &&
        f->own.end_ms >= 0 && f->own.end_ms < c.length_ms + LEFTOVER_MS) {
        return CLIP_ACROSS_BOOT;
    }
    return CLIP_DECLARED;
}

struct clip_time clip_time_decide(const struct clip_facts *f)
{
    const enum clip_case which = clip_case_of(f);
    const struct clip_claim c = f->claim;
    struct clip_time t = f->own;

    t.is_exact &= f->writing != CLIP_PAUSED;
    switch (which) {
        case CLIP_UNDATED:
        case CLIP_UNUSABLE_START:
            if (!f->own.is_exact &&
                c.length_ms > 0) { /* A length is no date. */
                t.begin_ms = t.end_ms - c.length_ms;
            }
            t.is_exact &= c.start != CLIP_START_NAMED;
            break;
        case CLIP_WRONG_ZONE:
            t.is_exact = false;
            break;
        case CLIP_CONTRADICTED:
        case CLIP_DOUBTFUL:
            t.begin_ms = c.start_ms < t.begin_ms ? c.start_ms : t.begin_ms;
            t.is_exact = false;
            break;
        case CLIP_OPEN_ENDED:
            t.begin_ms = c.start_ms;
            break;
        case CLIP_ACROSS_BOOT:
        case CLIP_DECLARED:
            t.begin_ms = c.start_ms;
            if (c.start_ms + c.length_ms < t.end_ms) {
                t.end_ms = c.start_ms + c.length_ms;
            }
            t.is_exact = which == CLIP_DECLARED;
            break;
    }
    return t;
}

int64_t clip_time_reach(struct clip_time t, int64_t next_ms)
{
    bool reaches =
        next_ms > t.end_ms && next_ms - t.end_ms <= (t.end_ms - t.begin_ms) / 2;

    return reaches ? next_ms : t.end_ms;
}
