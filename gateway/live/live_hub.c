#include "gateway/live/live_hub.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/wire.h"
#include "cluster/cluster.h"
#include "fleet/readings_name.h"
#include "gateway/http/request.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_kept_erasures.h"
#include "meta/tables/registry/meta_cluster.h"
#include "meta/tables/users/meta_user.h"
#include "net/net.h"
#include "store/jobs/job.h"
#include "store/store.h"

/* An interest outlasts the restart of its follower. */
constexpr uint64_t LEASE_MS = 60'000;
constexpr uint64_t TELL_MS = 2'000; /* A restarted server learns so soon. */
constexpr uint64_t SWEEP_MS = 10'000;
constexpr uint64_t TICK_MS = 100; /* of the job, while anybody follows */
constexpr uint64_t SEND_TIMEOUT_MS = 10'000;
constexpr size_t MESSAGE_ENOUGH_BYTES = 256 << 10;
/* If more come at once, all pieces are dropped. */
constexpr size_t ERASURES_MAX = 256;
/* For all other servers together. Their connections also carry Raft. */
constexpr size_t SENDING_BYTES_MAX = 32 << 20;

/* The numbers are sent to other servers. */
enum message_type : uint8_t { MESSAGE_INTERESTS = 1, MESSAGE_PIECES = 2 };

struct waiter {
    struct list_node node;
    struct live_interest wanted;
    uint64_t until_ms;
    struct request *request;
    void (*then)(struct request *r);
};

struct live_hub {
    struct store *store;
    uint64_t id;
    struct metric *gauge;
    atomic_uint_least64_t revision;
    atomic_uint_least64_t applied_erasure; /* to the pieces that it then had */
    atomic_size_t sending_bytes;

    pthread_mutex_t mutex; /* guards the next four */
    struct job *job;       /* nullptr unless it runs */
    struct live_memory *memory;
    struct list_node waiters;
    bool must_tell;

    /* The rest belongs to the job. */
    uint64_t told_ms, swept_ms, swept_erasure, swept_access;
};

/* ---- to other servers ---- */

struct message {
    struct net_call call;
    struct live_hub *hub;
    uint8_t body[];
};

static void on_sent(struct net_call *call)
{
    struct message *m = LIST_OF(call, struct message, call);

    atomic_fetch_sub(&m->hub->sending_bytes, call->body_len);
    buf_free(&call->reply_head);
    buf_free(&call->reply_body);
    free(m);
}

static void send_message(struct live_hub *h, uint32_t server,
                         enum message_type type, const struct buf *body)
{
    struct message *m;

    CHECK(server != LIVE_SELF);
    if (body->len == 0 ||
        atomic_load(&h->sending_bytes) + body->len > SENDING_BYTES_MAX) {
        return;
    }
    atomic_fetch_add(&h->sending_bytes, body->len);
    m = mem_alloc(sizeof *m + body->len);
    memcpy(m->body, body->data, body->len);
    m->hub = h;
    m->call = (struct net_call){.service = NET_LIVE,
                                .type = type,
                                .body = m->body,
                                .body_len = body->len,
                                .background = true,
                                .timeout_ms = SEND_TIMEOUT_MS,
                                .done = on_sent};
    net_call(cluster_net(h->store->cluster), server, &m->call);
}

/* ---- waiting ---- */

/* Moves the waiters that @p concerns to @woken, or without @p those whose time
 * is up at @now_ms. */
static void wake(struct live_hub *h, const struct live_piece *p,
                 uint64_t now_ms, struct list_node *woken)
{
    LIST_EACH_SAFE (node, &h->waiters) {
        struct waiter *w = LIST_OF(node, struct waiter, node);

        if (p != nullptr ? live_interest_covers(&w->wanted, p)
                         : w->until_ms <= now_ms) {
            list_remove(node);
            list_push(woken, node);
        }
    }
}

static void resume(struct list_node *woken)
{
    LIST_EACH_SAFE (node, woken) {
        struct waiter *w = LIST_OF(node, struct waiter, node);

        request_in_worker(w->request, w->then);
        free(w);
    }
}

void live_hub_await(struct live_hub *h, const struct live_query *q,
                    uint64_t until_ms, struct request *r,
                    void (*then)(struct request *r))
{
    struct waiter *w = mem_alloc(sizeof *w);
    struct list_node woken;
    bool waits;

    *w = (struct waiter){.wanted = {.bucket = q->bucket, .prefix = q->prefix},
                         .until_ms = until_ms,
                         .request = r,
                         .then = then};
    list_init(&woken);
    pthread_mutex_lock(&h->mutex);
    waits = h->job != nullptr && live_memory_sequence(h->memory) <= q->after;
    list_push(waits ? &h->waiters : &woken, &w->node);
    pthread_mutex_unlock(&h->mutex);
    resume(&woken);
}

/* ---- interests ---- */

static int follow(struct live_hub *h, const struct live_interest *i,
                  bool *is_new)
{
    int rc;

    pthread_mutex_lock(&h->mutex);
    rc = live_memory_follow(h->memory, i, is_new);
    if (rc == 0 && *is_new) {
        atomic_fetch_add(&h->revision, 1);
        h->must_tell |= i->server == LIVE_SELF;
        job_wake(h->job);
    }
    pthread_mutex_unlock(&h->mutex);
    return rc;
}

int live_hub_follow(struct live_hub *h, const char *bucket, const char *prefix,
                    bool *is_new, struct err *err)
{
    const struct live_interest i = {.server = LIVE_SELF,
                                    .bucket = bucket,
                                    .prefix = prefix,
                                    .until_ms = clock_mono_ms() + LEASE_MS};

    if (follow(h, &i, is_new) != 0) {
        return err_set(err, ERR_BUSY, "%zu prefixes are followed already",
                       LIVE_INTERESTS_MAX);
    }
    return 0;
}

bool live_hub_is_followed(struct live_hub *h, const char *bucket,
                          const char *prefix)
{
    bool is_followed;

    pthread_mutex_lock(&h->mutex);
    is_followed = live_memory_is_followed(h->memory, bucket, prefix);
    pthread_mutex_unlock(&h->mutex);
    return is_followed;
}

uint64_t live_hub_revision(struct live_hub *h)
{
    return atomic_load(&h->revision);
}

uint64_t live_hub_id(const struct live_hub *h)
{
    return h->id;
}

static void hear_interests(struct live_hub *h, uint32_t server,
                           struct wire_reader *in)
{
    while (wire_ok(in) && !wire_done(in)) {
        uint64_t lasts_ms = smaller_u64(get_u32(in), LEASE_MS);
        char *bucket = get_text(in, META_BUCKET_MAX);
        char *prefix = get_text(in, META_KEY_MAX);
        bool is_new;

        if (bucket != nullptr && prefix != nullptr) {
            const struct live_interest i = {
                .server = server,
                .bucket = bucket,
                .prefix = prefix,
                .until_ms = clock_mono_ms() + lasts_ms};
            (void)follow(h, &i, &is_new);
        }
        free(bucket);
        free(prefix);
    }
}

/* ---- pieces ---- */

/* Returns true if @all[@at] is the first interest of its server to cover @p. */
static bool is_first_to_cover(const struct live_interest *all, size_t at,
                              const struct live_piece *p)
{
    for (size_t i = 0; i < at; i++) {
        if (all[i].server == all[at].server &&
            live_interest_covers(&all[i], p)) {
            return false;
        }
    }
    return true;
}

static void forward(struct live_hub *h, const struct live_piece *p)
{
    size_t count;
    const struct live_interest *all = live_memory_interests(h->memory, &count);
    struct buf body = {};

    for (size_t i = 0; i < count; i++) {
        if (all[i].server == LIVE_SELF || !live_interest_covers(&all[i], p) ||
            !is_first_to_cover(all, i, p)) {
            continue;
        }
        if (body.len == 0) {
            live_piece_write(&body, p);
        }
        send_message(h, all[i].server, MESSAGE_PIECES, &body);
    }
    buf_free(&body);
}

void live_hub_publish(struct live_hub *h, struct live_piece *p)
{
    struct list_node woken;

    if (meta_newest_erasure_local(h->store->meta, &p->erasure, nullptr) != 0) {
        return;
    }
    p->outlived = p->erasure;
    list_init(&woken);
    pthread_mutex_lock(&h->mutex);
    live_memory_add(h->memory, p, true, clock_mono_ms());
    wake(h, p, 0, &woken);
    forward(h, p);
    pthread_mutex_unlock(&h->mutex);
    resume(&woken);
}

static void hear_pieces(struct live_hub *h, struct wire_reader *in)
{
    struct list_node woken;
    struct live_piece p;

    list_init(&woken);
    pthread_mutex_lock(&h->mutex);
    while (live_piece_read(in, &p)) {
        live_memory_add(h->memory, &p, false, clock_mono_ms());
        wake(h, &p, 0, &woken);
    }
    pthread_mutex_unlock(&h->mutex);
    resume(&woken);
}

static void on_message(void *arg, struct net_request *r)
{
    struct live_hub *h = arg;
    struct wire_reader in;
    int status = 0;

    wire_init(&in, r->body, r->body_len);
    if (r->type == MESSAGE_INTERESTS) {
        hear_interests(h, r->server, &in);
    } else if (r->type == MESSAGE_PIECES) {
        hear_pieces(h, &in);
    } else {
        status = ERR_UNSUPPORTED;
    }
    net_reply(cluster_net(h->store->cluster), r, status, nullptr, nullptr, 0,
              nullptr, 0, nullptr, nullptr);
}

/* After a failure, the pieces have not outlived @newest, and nobody gets them.
 */
static void apply_erasures(struct live_hub *h, uint64_t newest)
{
    struct meta_erase *erasures = nullptr;
    size_t count = 0;
    uint64_t after;

    pthread_mutex_lock(&h->mutex);
    after = live_memory_outlived(h->memory);
    pthread_mutex_unlock(&h->mutex);
    if (after < newest &&
        meta_later_erasures_local(h->store->meta, after, ERASURES_MAX,
                                  &erasures, &count, nullptr) == 0) {
        pthread_mutex_lock(&h->mutex);
        live_memory_erase(h->memory, after, erasures, count);
        pthread_mutex_unlock(&h->mutex);
        meta_erase_free_all(erasures, count);
    }
    atomic_store(&h->applied_erasure, newest);
}

void live_hub_tell_deletion(struct live_hub *h, const char *bucket,
                            const char *key)
{
    if (atomic_load(&h->revision) == 0 ||
        !readings_name_suggests_readings(key)) {
        return;
    }
    pthread_mutex_lock(&h->mutex);
    live_memory_note_deletion(h->memory, bucket, key);
    pthread_mutex_unlock(&h->mutex);
}

int live_hub_read(struct live_hub *h, struct live_query *q, struct buf *out,
                  struct err *err)
{
    int rc = meta_newest_erasure_local(h->store->meta, &q->erasure, err);

    if (rc != 0) {
        return rc;
    }
    if (q->erasure != atomic_load(&h->applied_erasure)) {
        apply_erasures(h, q->erasure);
    }
    pthread_mutex_lock(&h->mutex);
    q->after = live_memory_read(h->memory, q, clock_mono_ms(), out);
    pthread_mutex_unlock(&h->mutex);
    return 0;
}

/* ---- the job ---- */

static void tell_interests(struct live_hub *h, uint64_t now_ms)
{
    struct meta_registry registry = {};
    const struct live_interest *all;
    struct buf body = {};
    size_t count;

    pthread_mutex_lock(&h->mutex);
    all = live_memory_interests(h->memory, &count);
    for (size_t i = 0; i < count; i++) {
        if ((h->must_tell || now_ms - h->told_ms >= TELL_MS) &&
            all[i].server == LIVE_SELF && all[i].until_ms > now_ms) {
            put_u32(&body, (uint32_t)(all[i].until_ms - now_ms));
            put_text(&body, all[i].bucket);
            put_text(&body, all[i].prefix);
        }
    }
    h->must_tell = false;
    pthread_mutex_unlock(&h->mutex);
    if (body.len > 0 &&
        meta_registry_local(h->store->meta, &registry, nullptr) == 0) {
        h->told_ms = now_ms;
    }
    for (size_t i = 0; i < registry.server_count; i++) {
        const struct meta_server *s = &registry.servers[i];

        if (s->state != META_SERVER_REMOVED &&
            s->id != cluster_server(h->store->cluster)) {
            send_message(h, s->id, MESSAGE_INTERESTS, &body);
        }
    }
    meta_registry_free(&registry);
    buf_free(&body);
}

/* Sends the pieces that came before another server's interest. */
static void catch_up_servers(struct live_hub *h)
{
    const struct live_interest *i;

    pthread_mutex_lock(&h->mutex);
    while ((i = live_memory_take_new(h->memory)) != nullptr) {
        struct live_query q = {.bucket = i->bucket,
                               .prefix = i->prefix,
                               .age_max_ms = UINT64_MAX,
                               .wants_own = true,
                               .enough_bytes = MESSAGE_ENOUGH_BYTES};

        while (q.after < live_memory_sequence(h->memory)) {
            struct buf body = {};

            q.after = live_memory_read(h->memory, &q, clock_mono_ms(), &body);
            send_message(h, i->server, MESSAGE_PIECES, &body);
            buf_free(&body);
        }
    }
    pthread_mutex_unlock(&h->mutex);
}

/* They are pieces of no device, so no more fit into the memory at once. */
static void publish_deletions(struct live_hub *h)
{
    for (size_t n = 0; n < LIVE_DEVICE_PIECES_MAX; n++) {
        struct live_piece p = {.kind = LIVE_DELETION, .device = ""};
        const struct live_interest *i;

        pthread_mutex_lock(&h->mutex);
        i = live_memory_take_deletion(h->memory);
        if (i != nullptr) {
            p.bucket = mem_strdup(i->bucket);
            p.key = mem_strdup(i->prefix);
        }
        pthread_mutex_unlock(&h->mutex);
        if (p.key == nullptr) {
            return;
        }
        live_hub_publish(h, &p);
        free((char *)p.bucket);
        free((char *)p.key);
    }
}

/* A device whose row cannot be read loses its pieces too. */
static void drop_revoked(struct live_hub *h)
{
    uint64_t *numbers;
    size_t count;

    pthread_mutex_lock(&h->mutex);
    numbers = live_memory_devices(h->memory, &count);
    pthread_mutex_unlock(&h->mutex);
    for (size_t i = 0; i < count; i++) {
        struct meta_device d = {};

        if (meta_device_local(h->store->meta, numbers[i], &d, nullptr) != 0 ||
            d.state != META_DEVICE_ENROLLED) {
            pthread_mutex_lock(&h->mutex);
            live_memory_drop_device(h->memory, numbers[i]);
            pthread_mutex_unlock(&h->mutex);
        }
        meta_device_free(&d);
    }
    free(numbers);
}

/* The regular sweep also finds what was on its way during a change. */
static void sweep(struct live_hub *h, uint64_t now_ms)
{
    uint64_t access = meta_access_revision(h->store->meta), erasure = 0;

    if (meta_newest_erasure_local(h->store->meta, &erasure, nullptr) != 0) {
        erasure = UINT64_MAX;
    }
    if (erasure == h->swept_erasure && access == h->swept_access &&
        now_ms - h->swept_ms < SWEEP_MS) {
        return;
    }
    h->swept_erasure = erasure;
    h->swept_access = access;
    h->swept_ms = now_ms;
    apply_erasures(h, erasure);
    pthread_mutex_lock(&h->mutex);
    live_memory_sweep(h->memory, erasure, clock_mono_ms());
    pthread_mutex_unlock(&h->mutex);
    drop_revoked(h);
}

static uint64_t live_round(void *state)
{
    struct live_hub *h = state;
    uint64_t now_ms = clock_mono_ms();
    struct list_node woken;
    size_t interests;

    if (h->store->cluster != nullptr) {
        tell_interests(h, now_ms);
        catch_up_servers(h);
    }
    if (atomic_load(&h->store->ready) && atomic_load(&h->revision) > 0) {
        sweep(h, now_ms);
        publish_deletions(h);
    }
    list_init(&woken);
    pthread_mutex_lock(&h->mutex);
    wake(h, nullptr, now_ms, &woken);
    (void)live_memory_interests(h->memory, &interests);
    metric_set(h->gauge, (int64_t)live_memory_bytes(h->memory));
    pthread_mutex_unlock(&h->mutex);
    resume(&woken);
    return interests > 0 ? TICK_MS : LEASE_MS;
}

static const struct job_kind live_job = {
    JOB_NAME("live"),
    .purpose = "passes live readings to followers, and clears them from memory",
    .place = JOB_EVERY_SERVER,
    .always = true,
    .round = live_round,
};

/* ---- life ---- */

struct live_hub *live_hub_new(struct store *store)
{
    struct live_hub *h = mem_alloc(sizeof *h);

    h->store = store;
    h->id = rng_u64();
    h->memory = live_memory_new();
    h->gauge = metric_gauge(
        "godwit_live_bytes", nullptr,
        "Bytes of sealed readings that this server holds for followers.");
    list_init(&h->waiters);
    CHECK(pthread_mutex_init(&h->mutex, nullptr) == 0);
    if (store->cluster != nullptr) {
        net_serve(cluster_net(store->cluster), NET_LIVE, on_message, h);
    }
    return h;
}

void live_hub_start(struct live_hub *h)
{
    pthread_mutex_lock(&h->mutex);
    CHECK(h->job == nullptr);
    h->job = job_start(&live_job, h, nullptr);
    pthread_mutex_unlock(&h->mutex);
}

void live_hub_leave(struct live_hub *h)
{
    struct list_node woken;
    struct job *job;

    list_init(&woken);
    pthread_mutex_lock(&h->mutex);
    job = h->job;
    h->job = nullptr;
    wake(h, nullptr, UINT64_MAX, &woken);
    pthread_mutex_unlock(&h->mutex);
    resume(&woken);
    job_stop(job);
}

void live_hub_free(struct live_hub *h)
{
    if (h == nullptr) {
        return;
    }
    CHECK(h->job == nullptr && list_empty(&h->waiters));
    live_memory_free(h->memory);
    pthread_mutex_destroy(&h->mutex);
    free(h);
}
