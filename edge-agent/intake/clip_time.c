#include "edge-agent/intake/clip_time.h"

bool clip_start_is_usable(struct clip_time own, struct clip_claim c)
{
    return c.start != CLIP_START_NONE && c.start_ms <= own.end_ms &&
           own.end_ms - c.start_ms <= CLIP_DELAY_MAX_MS;
}

struct clip_time clip_time_decide(struct clip_time own, struct clip_claim c)
{
    int64_t delay_ms = own.end_ms - c.start_ms;

    if (!clip_start_is_usable(own, c)) {
        if (!own.is_exact && c.length_ms > 0) { /* A length is no date. */
            own.begin_ms = own.end_ms - c.length_ms;
        }
        return own;
    }
    if (c.start == CLIP_START_UNSURE) {
        return (struct clip_time){
            c.start_ms < own.begin_ms ? c.start_ms : own.begin_ms, own.end_ms,
            false};
    }
    if (c.length_ms == 0) {
        return (struct clip_time){c.start_ms, own.end_ms, own.is_exact};
    }
    return (struct clip_time){
        c.start_ms,
        c.start_ms + (c.length_ms < delay_ms ? c.length_ms : delay_ms), true};
}
