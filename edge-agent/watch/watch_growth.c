#include "edge-agent/watch/watch_growth.h"

bool watch_growth_look(struct watch_growth *g, uint64_t size,
                       uint64_t changed_ns)
{
    /* A recorder may also trim a file that it has allocated in advance, and
     * then closes it. So only a shorter file that grows again counts. */
    bool is_truncated = g->has_shrunk && size > g->size;
    bool is_idle = size == g->size && changed_ns == g->changed_ns;

    g->idle_looks = is_idle ? g->idle_looks + 1 : 0;
    g->has_paused |= g->idle_looks >= WATCH_PAUSE_MS / WATCH_LOOK_MS;
    g->has_paused &= !is_truncated;
    g->has_shrunk = size < g->size || (g->has_shrunk && !is_truncated);
    g->size = size;
    g->changed_ns = changed_ns;
    return is_truncated;
}

enum watch_open_plan watch_growth_plan(uint64_t size, uint64_t idle_ms)
{
    if (size == 0) {
        return idle_ms < WATCH_EMPTY_STOP_MS ? WATCH_WAIT : WATCH_PASS_OVER;
    }
    return idle_ms < WATCH_STOP_MS ? WATCH_WAIT : WATCH_COPY;
}
