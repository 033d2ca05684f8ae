/* The loop: proposals into the log, what is committed out of it. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "meta/command/command.h"
#include "meta/damage/meta_repair.h"
#include "meta/damage/meta_stops.h"
#include "meta/db/meta_era.h"
#include "meta/disk/meta_stop.h"
#include "meta/meta_core.h"
#include "meta/meta_net_internal.h"
#include "meta/raft/raft_entry.h"
#include "meta/read/meta_internal.h"
#include "meta/space/meta_room.h"
#include "meta/space/meta_shrink.h"
#include "meta/space/meta_trim.h"

#define ELECTION_MS 1000
#define HEARTBEAT_MS 100 /* also how often free space is looked at */
#define CLUSTER_ELECTION_MS 500
#define CLUSTER_HEARTBEAT_MS 50
#define FLIGHTS_MAX 4       /* entries in the log's hands at once */
#define FORWARDS_MAX 4      /* entries with the leader at once */
#define LEADERLESS_MS 10000 /* then what was proposed is refused */
#define LEAVING_MS 500      /* ... by a server that is about to stop */

struct raft_core_view meta_raft(const struct meta *m)
{
    struct raft_core_view v;

    raft_core_see(raft_driver_core(m->driver), &v);
    return v;
}

/* ---- proposing: the loop ---- */

/* With little room. A key of a few bytes to delete costs pages of the WAL. */
#define BATCH_BYTES_LOW 4096

/* Take what is queued, within the bounds of an entry; NULL when nothing is. */
static struct meta_entry *take_queued(struct meta *m)
{
    struct meta_entry *e = NULL;
    struct meta_proposal *p, **tail;
    size_t bytes = 0;
    size_t most = atomic_load(&m->room) == META_ROOM ? COMMAND_BATCH_BYTES_MAX
                                                     : BATCH_BYTES_LOW;

    pthread_mutex_lock(&m->queue_mutex);
    if (m->queue != NULL) {
        e = mem_alloc(sizeof *e);
        tail = &e->proposals;
        while ((p = m->queue) != NULL && e->count < COMMAND_BATCH_MAX &&
               (e->count == 0 || bytes + p->command_len <= most)) {
            m->queue = p->next;
            *tail = p;
            tail = &p->next;
            bytes += p->command_len;
            e->count++;
        }
        *tail = NULL;
        if (m->queue == NULL) {
            m->queue_tail = &m->queue;
        }
        m->queue_count -= e->count;
        m->queue_bytes -= bytes;
        e->len = command_batch_size(e->count, bytes);
    }
    pthread_mutex_unlock(&m->queue_mutex);
    return e;
}

/* Nobody waits any more for what was proposed before @before_us and is in the
 * log's hands: it may be stored there already, or may be later. */
static void answer_flights(struct meta *m, uint64_t before_us, const char *why)
{
    for (struct meta_entry *f = m->flights; f != NULL; f = f->next) {
        if (f->proposals != NULL && f->proposals->queued_us < before_us) {
            struct meta_entry *e = mem_alloc(sizeof *e);
            e->proposals = f->proposals;
            f->proposals = NULL;
            f->count = 0;
            meta_refuse_entry(m, e, ERR_UNKNOWN, why);
        }
    }
}

void meta_refuse_waiting(struct meta *m, const struct err *why)
{
    struct meta_entry *e;

    while ((e = take_queued(m)) != NULL) {
        meta_refuse_entry(m, e, ERR_FULL, why->text);
    }
    answer_flights(m, UINT64_MAX, why->text);
}

/* The first in flight, when it is of @index or above. */
static struct meta_entry *take_flight(struct meta *m)
{
    struct meta_entry *e = m->flights;

    m->flights = e->next;
    if (m->flights == NULL) {
        m->flights_tail = &m->flights;
    }
    m->flight_count--;
    return e;
}

/* Another leader decides on the entries from @index on. */
static void lose_flights(struct meta *m, uint64_t index)
{
    struct meta_entry *lost, **at = &m->flights;

    while (*at != NULL && (*at)->index < index) {
        at = &(*at)->next;
    }
    lost = *at;
    *at = NULL;
    m->flights_tail = at;
    while (lost != NULL) {
        struct meta_entry *next = lost->next;
        m->flight_count--;
        meta_refuse_entry(m, lost, ERR_UNKNOWN, err_text(ERR_UNKNOWN));
        lost = next;
    }
}

static bool far_behind(struct meta *m)
{
    bool behind;

    pthread_mutex_lock(&m->apply_mutex);
    behind = m->behind_bytes > META_BEHIND_BYTES_MAX;
    pthread_mutex_unlock(&m->apply_mutex);
    return behind;
}

/* False: this member does not lead, or not for long. */
static bool propose_entry(struct meta *m, struct meta_entry *e)
{
    struct raft_entry *logged =
        raft_entry_new(RAFT_ENTRY_COMMAND, NULL, e->len);
    uint8_t *at = command_batch_head(logged->data, e->count);

    for (struct meta_proposal *p = e->proposals; p != NULL; p = p->next) {
        at = command_batch_put(at, p->command, p->command_len);
    }
    e->index = raft_driver_propose(m->driver, &logged, 1);
    if (e->index == 0) {
        raft_entry_free(logged);
        meta_requeue(m, e);
        return false;
    }
    e->logged = logged;
    e->next = NULL;
    *m->flights_tail = e;
    m->flights_tail = &e->next;
    m->flight_count++;
    return true;
}

void meta_requeue(struct meta *m, struct meta_entry *e)
{
    struct meta_proposal **tail = &e->proposals;

    while (*tail != NULL) {
        tail = &(*tail)->next;
    }
    pthread_mutex_lock(&m->queue_mutex);
    if (m->queue == NULL) {
        m->queue_tail = tail;
    }
    for (struct meta_proposal *p = e->proposals; p != NULL; p = p->next) {
        m->queue_bytes += p->command_len;
    }
    *tail = m->queue;
    m->queue = e->proposals;
    m->queue_count += e->count;
    pthread_mutex_unlock(&m->queue_mutex);
    free(e);
}

/* Not the leader: to the one who is. What finds none waits for the next tick.
 */
static void forward(struct meta *m)
{
    struct meta_entry *e = NULL;

    while (meta_net_forwards(m->net_calls) < FORWARDS_MAX &&
           (e = take_queued(m)) != NULL) {
        if (!meta_net_forward(m->net_calls, e)) {
            meta_requeue(m, e);
            return;
        }
    }
}

/* What has waited too long for a leader, or for a majority that stores it. */
static void refuse_late(struct meta *m)
{
    struct meta_entry *late = mem_alloc(sizeof *late);
    struct meta_proposal **tail = &late->proposals;
    uint64_t now = clock_mono_us();
    uint64_t wait_ms =
        meta_readers_ended(m->readers) ? LEAVING_MS : LEADERLESS_MS;

    pthread_mutex_lock(&m->queue_mutex);
    while (m->queue != NULL && now > m->queue->queued_us + wait_ms * 1000) {
        struct meta_proposal *p = m->queue;
        m->queue = p->next;
        m->queue_count--;
        m->queue_bytes -= p->command_len;
        *tail = p;
        tail = &p->next;
    }
    *tail = NULL;
    if (m->queue == NULL) {
        m->queue_tail = &m->queue;
    }
    pthread_mutex_unlock(&m->queue_mutex);
    meta_refuse_entry(m, late, ERR_UNAVAILABLE, err_text(ERR_UNAVAILABLE));
    answer_flights(
        m, now > wait_ms * 1000 ? now - wait_ms * 1000 : 0,
        "a majority of the servers did not store the change in time");
}

bool meta_entry_is_due(const struct meta *m)
{
    return m->queue_count >= m->flying_count ||
           m->queue_bytes >= m->flying_bytes;
}

/* Tells those who propose how much is in flight. Returns true if the next entry
 * may follow. */
static bool weigh_flights(struct meta *m)
{
    bool due;

    pthread_mutex_lock(&m->queue_mutex);
    m->flying_count = m->flying_bytes = 0;
    for (const struct meta_entry *f = m->flights; f != NULL; f = f->next) {
        m->flying_count += f->count;
        m->flying_bytes += f->len;
    }
    due = meta_entry_is_due(m);
    pthread_mutex_unlock(&m->queue_mutex);
    return due && m->flight_count < FLIGHTS_MAX;
}

static void pump(struct meta *m)
{
    struct meta_entry *e;

    CHECK_ON_LOOP(m->loop);
    if (m->raft_closed) {
        return;
    }
    if (meta_raft(m).state != RAFT_LEADER) {
        weigh_flights(m);
        if (m->net != NULL) {
            forward(m);
        }
        return; /* the next tick comes here again */
    }
    while (weigh_flights(m) && !far_behind(m) && !meta_raft(m).handing_over &&
           !m->is_yielding && !atomic_load(&m->stalled) &&
           (e = take_queued(m)) != NULL) {
        m->idle_ticks = 0;
        if (!propose_entry(m, e)) {
            return;
        }
    }
}

/* ---- struct raft_io: the loop ---- */

static uint64_t io_now(void *arg)
{
    (void)arg;
    return clock_mono_ms();
}

static void io_save(void *arg, const struct raft_vote *v)
{
    raft_store_save(((struct meta *)arg)->store, v);
}

static void io_cut(void *arg, uint64_t index)
{
    struct meta *m = arg;

    lose_flights(m, index);
    raft_store_cut(m->store, index);
}

static void io_append(void *arg, struct raft_entry *const *entries,
                      size_t count, uint64_t term)
{
    raft_store_append(((struct meta *)arg)->store, entries, count, term);
}

static void io_install(void *arg, const struct raft_base *base)
{
    struct meta *m = arg;

    lose_flights(m, 0);
    m->given = base->index;
    raft_store_install(m->store, base);
}

static void io_put(void *arg, const struct raft_base *base, uint64_t cut)
{
    raft_store_put(((struct meta *)arg)->store, base, cut);
}

static void io_load(void *arg, uint64_t index, size_t count)
{
    raft_store_load(((struct meta *)arg)->store, index, count);
}

/* As others see it. */
static void show_state(struct meta *m)
{
    struct raft_core_view v = meta_raft(m);

    m->leading = v.state == RAFT_LEADER;
    meta_show_forgot(m, v.forgot);
    pthread_mutex_lock(&m->apply_mutex);
    m->is_leader = m->leading;
    m->leader_server = (uint32_t)v.leader;
    /* A single server needs no election to serve reads, and it cannot hold one
     * while its disk is read-only. */
    if (v.leader != 0 || m->net == NULL) {
        m->leaderless_since_ms = 0;
    } else if (m->leaderless_since_ms == 0) {
        m->leaderless_since_ms = clock_mono_ms();
    }
    m->term = v.term;
    if (v.settled && m->given == v.commit && !m->ready) {
        m->ready = true;
        pthread_cond_broadcast(&m->apply_done);
    }
    pthread_mutex_unlock(&m->apply_mutex);
}

void meta_show_leader(struct meta *m)
{
    struct raft_core_view v = meta_raft(m);

    if (v.term != m->term || v.leader != m->leader_server ||
        v.forgot != (m->forgot_since_ms != 0)) {
        show_state(m);
    }
}

/* What has no commands the database counts when a snapshot is taken. */
static void io_apply(void *arg, struct raft_entry *logged)
{
    struct meta *m = arg;
    struct meta_entry *e = NULL;

    m->given = logged->index;
    meta_post_pump(m);
    if (logged->type != RAFT_ENTRY_COMMAND) {
        show_state(m);
        return;
    }
    if (m->flights != NULL && m->flights->index == logged->index) {
        e = take_flight(m);
        /* What is applied is what was proposed, or others would be answered. */
        CHECK(e->logged == logged);
    } else {
        e = mem_alloc(sizeof *e);
        e->index = logged->index;
        e->logged = raft_entry_ref(logged);
    }
    e->data = logged->data;
    e->len = logged->len;
    meta_hand_over(m, e);
}

static void io_fetch(void *arg, uint64_t from, uint64_t index)
{
    struct meta *m = arg;

    /* The copy may hold what is in flight, and answers nobody. */
    lose_flights(m, 0);
    meta_copy_fetch(m->copy, (uint32_t)from, index);
}

static void io_changed(void *arg, enum raft_outcome outcome)
{
    meta_changed(arg, outcome);
}

static void io_handed_over(void *arg, enum raft_outcome outcome)
{
    meta_handed_over(arg, outcome);
}

static void io_wrong(void *arg, const char *why)
{
    const struct meta *m = arg;

    if (strcmp(why, RAFT_CORE_DIVERGED) == 0) {
        meta_era_mark(m->dir, META_ERA_DIVERGED, NULL);
        meta_stop("the catalogue has diverged", RAFT_CORE_DIVERGED
                  ", probably because another server was rolled back. This "
                  "server's copy is unchanged. To keep it, run \"godwit "
                  "catalogue recover\" here and \"godwit catalogue rejoin\" on "
                  "the others. To give it up, run \"godwit "
                  "catalogue rejoin\" here");
    }
    meta_stop("raft", why);
}

static const struct raft_io io = {.now_ms = io_now,
                                  .save = io_save,
                                  .cut = io_cut,
                                  .append = io_append,
                                  .install = io_install,
                                  .put = io_put,
                                  .load = io_load,
                                  .send = meta_net_send,
                                  .confirm = meta_net_confirm,
                                  .ask_target = meta_net_ask_target,
                                  .apply = io_apply,
                                  .fetch = io_fetch,
                                  .read = meta_net_read,
                                  .changed = io_changed,
                                  .handed_over = io_handed_over,
                                  .wrong = io_wrong};

/* ---- after each change: the loop ---- */

void meta_on_pump(struct loop_call *call)
{
    struct meta *m = LIST_OF(call, struct meta, pump_call);

    meta_net_committed(m->net_calls);
    pump(m);
    if (!m->raft_closed) {
        /* A follower that catches up takes entries no faster than it applies
         * them, or they would all be in its memory. */
        raft_store_slow(m->store, !m->leading && far_behind(m));
        meta_trim_check(m);
    }
}

/* ---- time: the loop ---- */

bool meta_leads_alone(const struct meta *m)
{
    return m->net == NULL ||
           (m->leading && raft_servers_voters(raft_core_servers(
                              raft_driver_core(m->driver))) == 1);
}

static void on_tick(struct loop_timer *t)
{
    struct meta *m = LIST_OF(t, struct meta, tick);

    CHECK_OBJ(m, META_MAGIC);
    loop_timer_set(m->loop, t,
                   m->net != NULL ? CLUSTER_HEARTBEAT_MS : HEARTBEAT_MS);
    meta_pass_time(m);
    show_state(m);
    meta_room_check(m);
    if (m->net != NULL) {
        if (raft_store_last(m->store) > 0) {
            atomic_store(&m->era, atomic_load(&m->db_era));
        }
        meta_show_members(m);
        meta_show_lag(m);
        refuse_late(m);
        meta_abandon_forwards(m->net_calls);
        meta_net_tick(m->net_calls);
        meta_copy_tick(m->copy);
        meta_stops_tick(m);
    }
    meta_trim_tick(m);
    meta_post_pump(m);
    meta_check_erased(m);
    meta_repair_tick(m->repair);
    meta_shrink_tick(m->shrink);
}

/* ---- starting and ending ---- */

void meta_open_raft(struct meta *m)
{
    struct raft_core_options o = {
        .id = m->server,
        .election_ms = m->net != NULL ? CLUSTER_ELECTION_MS : ELECTION_MS,
        .heartbeat_ms = m->net != NULL ? CLUSTER_HEARTBEAT_MS : HEARTBEAT_MS,
        .seed = rng_u64(),
        .alone = m->net == NULL};
    struct raft_core_saved saved = *raft_store_saved(m->store);

    meta_recall(m, &saved);
    meta_trim_open(m);
    m->given = raft_store_snapshot_index(m->store);
    m->driver = raft_driver_new(&o, &saved, &io, m);
    if (m->net != NULL) {
        meta_show_members(m);
    }
    raft_store_start(m->store, m->driver);
    loop_timer_init(&m->tick, on_tick);
    loop_timer_set(m->loop, &m->tick, 0);
    meta_pass_time(m); /* alone: hands over what the log has */
}

void meta_close_raft(struct meta *m)
{
    m->raft_closed = true;
    loop_timer_clear(&m->tick);
    lose_flights(m, 0);
    meta_changed(m, RAFT_UNKNOWN);
    meta_handed_over(m, RAFT_REFUSED);
    if (m->net != NULL) {
        meta_net_close(m->net_calls); /* who asked for it waits no more */
    }
}
