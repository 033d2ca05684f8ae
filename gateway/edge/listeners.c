#include "gateway/edge/listeners.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/epoll.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/number.h"
#include "gateway/access/edge_auth.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/http_loop.h"
#include "gateway/http/request.h"
#include "gateway/live/live_hub.h"
#include "meta/tables/devices/meta_kept.h"
#include "meta/tables/devices/meta_kept_erasures.h"
#include "store/health/health.h"
#include "store/identity/access.h"
#include "store/store.h"

#define TICK_MS 250 /* between two looks at the catalogue */
/* Polls end in batches, because libmicrohttpd walks all suspended connections
 * whenever it resumes some. Each listener adds a millisecond between batches.
 */
#define SWEEP_MIN_MS 1000
#define SWEEP_MAX_MS 4000
/* A request to a large group must not put thousands of signatures ahead of the
 * deliveries that wait for the same workers. */
#define CHECKS_MAX 8
#define UNREADY_MS 10000 /* longer than an election, which is worth no move */
#define SLOTS 4093 /* a prime, because devices' numbers have equal low bits */

enum phase { QUEUED, CHECKING, HELD };

struct listener {
    struct listeners *all;
    struct request *request;
    uint64_t device, until_ms;
    bool is_live; /* It waits for a follower, and not for orders. */
    enum phase phase;
    bool changed; /* while it was being checked */
    bool evicted; /* it ends after its check, and so does its connection */
    uint64_t held_since_us;
    struct loop_fd hangup;
    struct loop_call call;
    struct work work;
    struct list_node in_slot, in_phase;
};

struct listeners {
    struct store *store;
    struct live_hub *hub;
    struct workers *workers;
    void (*check)(struct request *r);
    size_t max;
    struct metric *gauge;
    pthread_mutex_t start_mutex;
    struct loop *loop; /* NULL until the first poll */
    pthread_t thread;

    /* The rest belongs to that thread. */
    struct list_node *slots; /* by device */
    struct list_node queued, held;
    size_t count, live_count, checks;
    uint64_t hub_revision;
    struct loop_timer tick; /* set while there are listeners */
    uint64_t cursor, swept_ms;
    uint64_t erasure, erasure_ms; /* the newest one that woke all, and when */
    uint64_t unready_since_ms, unready_seen_ms;
    const char *refusal; /* why no poll is held now, or NULL */
};

static struct listener *find(struct listeners *all, uint64_t device,
                             bool is_live)
{
    LIST_EACH (node, &all->slots[device % SLOTS]) {
        struct listener *l = LIST_OF(node, struct listener, in_slot);
        if (l->device == device && l->is_live == is_live && !l->evicted) {
            return l;
        }
    }
    return NULL;
}

static void leave_phase(struct listener *l)
{
    list_remove(&l->in_phase);
    if (l->phase == HELD) {
        loop_remove_fd(l->all->loop, &l->hangup);
        /* The wait that the device asked for is no latency. */
        l->request->start_us += clock_mono_us() - l->held_since_us;
    }
}

/* Sends the reply of the last check. */
static void finish(struct listener *l)
{
    struct listeners *all = l->all;

    CHECK_ON_LOOP(all->loop);
    leave_phase(l);
    list_remove(&l->in_slot);
    all->count--;
    all->live_count -= l->is_live;
    metric_set(all->gauge, (int64_t)(all->count - all->live_count));
    if (all->count == 0) {
        loop_timer_clear(&all->tick);
    }
    if (l->evicted) {
        reply_header_text(l->request, "Connection", "close");
    }
    request_done(l->request);
    free(l);
}

/* Sends the device to another server. */
static void refuse(struct listener *l)
{
    reply_forget(l->request);
    l->request->pace.refused = true; /* no fault, and not logged */
    edge_error(l->request, 503, "%s", l->all->refusal);
    finish(l);
}

static void evict(struct listener *l)
{
    l->evicted = true;
    if (l->phase == HELD) {
        finish(l);
    }
}

static void on_hangup(struct loop_fd *f, uint32_t events)
{
    (void)events;
    evict(LIST_OF(f, struct listener, hangup));
}

static void enqueue(struct listener *l)
{
    leave_phase(l);
    l->phase = QUEUED;
    list_push(&l->all->queued, &l->in_phase);
}

static void hold(struct listener *l)
{
    l->phase = HELD;
    l->held_since_us = clock_mono_us();
    list_push(&l->all->held, &l->in_phase);
    loop_add_fd(l->all->loop, &l->hangup, EPOLLRDHUP);
}

/* ---- checks ---- */

static void start_checks(struct listeners *all)
{
    LIST_EACH_SAFE (node, &all->queued) {
        struct listener *l = LIST_OF(node, struct listener, in_phase);
        bool taken;

        if (all->refusal != NULL) {
            refuse(l);
            continue;
        }
        if (all->checks == CHECKS_MAX) {
            return;
        }
        leave_phase(l);
        l->phase = CHECKING;
        l->changed = false;
        all->checks++;
        taken = workers_run(all->workers, &l->work);
        CHECK(taken); /* their queue has no limit of its own */
    }
}

static void on_checked(struct loop_call *call)
{
    struct listener *l = LIST_OF(call, struct listener, call);
    struct listeners *all = l->all;

    CHECK(l->phase == CHECKING);
    all->checks--;
    if (l->request->status != 204 || l->evicted) {
        finish(l);
    } else if (l->changed) {
        enqueue(l);
    } else {
        hold(l);
    }
    start_checks(all);
}

static void check_in_worker(struct work *w)
{
    struct listener *l = LIST_OF(w, struct listener, work);

    reply_forget(l->request);
    l->all->check(l->request);
    l->call.fn = on_checked;
    loop_post(l->all->loop, &l->call);
}

/* ---- the thread ---- */

static void wake(struct listener *l)
{
    if (l->phase == HELD) {
        enqueue(l);
    } else {
        l->changed = true;
    }
}

static void wake_all(struct listeners *all, bool is_live)
{
    for (size_t i = 0; i < SLOTS; i++) {
        LIST_EACH (node, &all->slots[i]) {
            struct listener *l = LIST_OF(node, struct listener, in_slot);

            if (l->is_live == is_live) {
                wake(l);
            }
        }
    }
}

/* Only a check shows whom an erasure concerns. A stream of erasures causes at
 * most one check in a millisecond. */
static void wake_for_erasures(struct listeners *all, uint64_t now_ms)
{
    uint64_t newest = 0;

    if (now_ms < all->erasure_ms + all->count ||
        meta_newest_erasure_local(all->store->meta, &newest, NULL) != 0 ||
        newest == all->erasure) {
        return;
    }
    all->erasure = newest;
    all->erasure_ms = now_ms;
    wake_all(all, false);
}

static void wake_for_followers(struct listeners *all)
{
    uint64_t revision = live_hub_revision(all->hub);

    if (revision != all->hub_revision) {
        all->hub_revision = revision;
        wake_all(all, true);
    }
}

/* After a failure the cursor stays, so the next tick finds the same changes. */
static void wake_changed(struct listeners *all)
{
    uint64_t *devices = NULL;
    size_t count = 0;

    (void)meta_orders_changed(all->store->meta, &all->cursor, &devices, &count,
                              NULL);
    for (size_t i = 0; i < count; i++) {
        struct listener *l = find(all, devices[i], false);
        if (l != NULL) {
            wake(l);
        }
    }
    free(devices);
}

/* A server that is cut off would never hear of an order. */
static const char *find_refusal(struct listeners *all, uint64_t now_ms)
{
    if (atomic_load(&all->store->leaving)) {
        return "the server is stopping";
    }
    if (all->store->cluster == NULL || health_unready(all->store) == NULL) {
        all->unready_seen_ms = 0;
        return NULL;
    }
    if (now_ms - all->unready_seen_ms > UNREADY_MS) {
        all->unready_since_ms = now_ms;
    }
    all->unready_seen_ms = now_ms;
    return now_ms - all->unready_since_ms >= UNREADY_MS
               ? "the server is not ready"
               : NULL;
}

static void sweep(struct listeners *all, uint64_t now_ms)
{
    all->swept_ms = now_ms;
    loop_cork();
    LIST_EACH_SAFE (node, &all->held) {
        struct listener *l = LIST_OF(node, struct listener, in_phase);
        if (all->refusal != NULL) {
            refuse(l);
        } else if (l->until_ms <= now_ms) {
            finish(l);
        }
    }
    loop_uncork();
}

static void on_tick(struct loop_timer *t)
{
    struct listeners *all = LIST_OF(t, struct listeners, tick);
    uint64_t now = clock_mono_ms();
    uint64_t sweep_ms = smaller_u64(SWEEP_MIN_MS + all->count, SWEEP_MAX_MS);

    loop_timer_set(all->loop, t, TICK_MS);
    all->refusal = find_refusal(all, now);
    wake_changed(all);
    wake_for_erasures(all, now);
    wake_for_followers(all);
    if (all->refusal != NULL || now - all->swept_ms >= sweep_ms) {
        sweep(all, now);
    }
    start_checks(all);
}

static void on_arrival(struct loop_call *call)
{
    struct listener *l = LIST_OF(call, struct listener, call);
    struct listeners *all = l->all;
    struct listener *earlier = find(all, l->device, l->is_live);

    l->evicted =
        earlier == NULL && (all->count >= all->max ||
                            (l->is_live && all->live_count >= all->max / 2));
    all->live_count += l->is_live;
    if (all->count++ == 0) {
        all->refusal = find_refusal(all, clock_mono_ms());
        loop_timer_set(all->loop, &all->tick, TICK_MS);
    }
    metric_set(all->gauge, (int64_t)(all->count - all->live_count));
    if (earlier != NULL) {
        evict(earlier);
    }
    list_push(&all->slots[l->device % SLOTS], &l->in_slot);
    enqueue(l);
    start_checks(all);
}

/* It inherits the low priority of the devices' loop that starts it. */
static void *thread_main(void *loop)
{
    loop_run(loop, NULL, NULL);
    return NULL;
}

static void start_thread(struct listeners *all)
{
    all->slots = mem_calloc(SLOTS, sizeof *all->slots);
    for (size_t i = 0; i < SLOTS; i++) {
        list_init(&all->slots[i]);
    }
    all->loop = loop_new();
    CHECK(pthread_create(&all->thread, NULL, thread_main, all->loop) == 0);
    pthread_setname_np(all->thread, "listeners");
}

struct listeners *listeners_new(struct gateway *g, struct workers *workers,
                                size_t max, void (*check)(struct request *r))
{
    struct listeners *all = mem_alloc(sizeof *all);

    all->store = g->store;
    all->hub = g->live;
    all->workers = workers;
    all->max = max;
    all->check = check;
    all->gauge = metric_gauge(
        "godwit_devices_listening", NULL,
        "Devices that wait at this server for requests for their recordings.");
    CHECK(pthread_mutex_init(&all->start_mutex, NULL) == 0);
    list_init(&all->queued);
    list_init(&all->held);
    loop_timer_init(&all->tick, on_tick);
    return all;
}

void listeners_free(struct listeners *all)
{
    if (all == NULL) {
        return;
    }
    if (all->loop != NULL) {
        loop_stop(all->loop);
        pthread_join(all->thread, NULL);
        loop_free(all->loop);
    }
    CHECK(all->count == 0);
    pthread_mutex_destroy(&all->start_mutex);
    free(all->slots);
    free(all);
}

void listeners_hold(struct listeners *all, struct request *r, uint64_t wait_ms)
{
    struct listener *l = mem_alloc(sizeof *l);

    *l = (struct listener){.all = all,
                           .request = r,
                           .device = r->user->device,
                           .is_live = r->op == S3_OP_EdgeFollowed,
                           .until_ms = clock_mono_ms() + wait_ms,
                           .hangup = {r->conn->fd, on_hangup},
                           .call.fn = on_arrival,
                           .work.fn = check_in_worker};
    list_init(&l->in_phase);
    pthread_mutex_lock(&all->start_mutex);
    if (all->loop == NULL) {
        start_thread(all);
    }
    pthread_mutex_unlock(&all->start_mutex);
    loop_post(all->loop, &l->call);
}
