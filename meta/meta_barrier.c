/* The barrier that reads in a cluster begin with, in its blocking and its
 * asynchronous form. meta_net_read.c does the work. */
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/threads/latch.h"
#include "meta/meta_core.h"
#include "meta/meta_current.h"
#include "meta/meta_net_internal.h"
#include "meta/read/meta_internal.h"

struct waiter {
    struct latch latch;
    const char *failure;
};

static _Thread_local bool skips_barriers;
static _Thread_local struct {
    struct meta *first; /* NULL: there is no doubt */
    uint64_t revision;
} doubt;

static bool is_alone(struct meta *m)
{
    return meta_first(m)->net_calls == NULL;
}

void meta_barrier_then(struct meta *m,
                       void (*done)(void *arg, const char *failure), void *arg)
{
    CHECK_OBJ(m, META_MAGIC);
    if (is_alone(m)) {
        done(arg, NULL);
    } else if (m->groups != NULL) {
        meta_net_barrier(m->groups->group, m->groups->count, done, arg);
    } else {
        meta_net_barrier(&m, 1, done, arg);
    }
}

static void wake(void *arg, const char *failure)
{
    struct waiter *w = arg;

    w->failure = failure;
    latch_signal(&w->latch);
}

static int wait_for_barrier(struct meta *m, struct err *err)
{
    struct waiter w;

    latch_init(&w.latch);
    meta_barrier_then(m, wake, &w);
    meta_await(&w.latch, 1); /* the loop has deadlines */
    return w.failure == NULL ? 0
                             : err_set(err, ERR_UNAVAILABLE, "%s", w.failure);
}

int meta_settle_doubt(struct err *err)
{
    int rc;

    if (doubt.first == NULL) {
        return 0;
    }
    rc = wait_for_barrier(doubt.first, err);
    if (rc != 0) {
        return rc;
    }
    if (atomic_load(&doubt.first->access_revision) != doubt.revision) {
        return err_set(err, ERR_UNAVAILABLE,
                       "this server has only just caught up with changes of "
                       "access rights; repeat the request");
    }
    doubt.first = NULL;
    return 0;
}

int meta_barrier(struct meta *m, struct err *err)
{
    int rc;

    CHECK_OBJ(m, META_MAGIC);
    if (skips_barriers || is_alone(m)) {
        return 0;
    }
    rc = meta_settle_doubt(err);
    if (rc != 0) {
        return rc;
    }
    return wait_for_barrier(m, err);
}

void meta_doubt_access(struct meta *m, uint64_t revision)
{
    doubt.first = m != NULL ? meta_first(m) : NULL;
    doubt.revision = revision;
}

static void on_renewed(void *arg, const char *failure)
{
    struct meta_net *n = arg;

    (void)failure;
    atomic_store(&n->is_renewing, false);
}

bool meta_is_current(struct meta *m)
{
    struct meta_net *n = meta_first(m)->net_calls;
    uint64_t vouched_ms, age_ms;

    if (n == NULL) {
        return true;
    }
    vouched_ms = atomic_load(&n->vouched_ms);
    age_ms = clock_elapsed_ms() - vouched_ms;
    if (vouched_ms == 0 || age_ms >= META_CURRENT_MS) {
        return false;
    }
    if (age_ms >= META_CURRENT_MS / 2 &&
        !atomic_exchange(&n->is_renewing, true)) {
        meta_net_barrier(&n->m, 1, on_renewed, n);
    }
    return true;
}

bool meta_is_leaderless(struct meta *m, uint64_t ms)
{
    struct meta *first = meta_first(m);
    uint64_t since_ms;

    pthread_mutex_lock(&first->apply_mutex);
    since_ms = first->leaderless_since_ms;
    pthread_mutex_unlock(&first->apply_mutex);
    return since_ms != 0 && clock_mono_ms() - since_ms > ms;
}

void meta_skip_barriers(bool skip)
{
    skips_barriers = skip;
}
