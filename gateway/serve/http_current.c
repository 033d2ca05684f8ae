/* A request is judged by this server's copy of the catalogue, so it first waits
 * until that copy is known to be current (meta_current.h). If that cannot be
 * established, the request gets only what needs no leader, such as the status.
 */
#include <stdlib.h>

#include "base/mem.h"
#include "gateway/http/request.h"
#include "gateway/serve/http_internal.h"
#include "meta/members/meta_fitness.h"
#include "meta/meta_current.h"
#include "store/store.h"

/* The status must not wait long for a leader whose absence it is to report. */
#define BRIEF_WAIT_MS 1000

struct wait {
    struct request *r; /* held until the barrier has ended */
    struct loop_call ended;
    struct loop_timer timeout;
    const char *failure;
};

static void go_on(struct request *r, const char *doubt)
{
    if (r->at == REQUEST_CATCHING_UP) {
        r->doubt = doubt;
        r->has_caught_up = doubt == NULL;
        request_move(r, REQUEST_LINE);
    }
}

static void on_timeout(struct loop_timer *t)
{
    go_on(LIST_OF(t, struct wait, timeout)->r, "the leader has not answered");
}

static void on_ended(struct loop_call *call)
{
    struct wait *w = LIST_OF(call, struct wait, ended);

    loop_timer_clear(&w->timeout);
    go_on(w->r, w->failure);
    request_release(w->r);
    free(w);
}

/* Runs on a thread of the catalogue. */
static void on_barrier(void *arg, const char *failure)
{
    struct wait *w = arg;

    w->failure = failure;
    loop_post(w->r->http->loop, &w->ended);
}

bool http_await_current(struct request *r, bool needs_leader)
{
    struct meta *m = r->store->meta;
    struct wait *w;

    if (!atomic_load(&r->store->ready) ||
        !raft_fitness_serves(meta_fitness(m)) ||
        (!needs_leader && meta_is_leaderless(m, BRIEF_WAIT_MS))) {
        r->doubt = "this server's copy of the catalogue is not current";
        return false;
    }
    w = mem_alloc(sizeof *w);
    w->r = r;
    w->ended.fn = on_ended;
    loop_timer_init(&w->timeout, on_timeout);
    if (!needs_leader) {
        loop_timer_set(r->http->loop, &w->timeout, BRIEF_WAIT_MS);
    }
    request_hold(r);
    request_move(r, REQUEST_CATCHING_UP);
    meta_barrier_then(meta_partition(m, 0), on_barrier, w);
    return true;
}
