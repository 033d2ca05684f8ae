#include "node/shard_server.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/threads/pool.h"
#include "base/threads/workers.h"
#include "crypto/digest.h"
#include "net/net.h"
#include "node/peers.h"
#include "node/shard_relay.h"
#include "node/shard_wire.h"

#define TASK_MAGIC 0x4b534154u
/* Buffers of gets come in powers of two, so that the pool has few classes. */
#define BUFFER_BYTES_MIN ((size_t)65536)
/* Up to so much of the page cache is read by the thread that encrypts it. It is
 * the most that a client's GET asks for at once. */
#define NOW_BYTES_MAX POOL_HUGE_PAGE
#define COUNTERS 256 /* drives with the same rest share one */

/* The bytes of one budget that wait for drives. A drive that hangs keeps its
 * bytes, so it may have only three quarters of what the others leave. */
struct waiting {
    size_t budget;
    atomic_size_t bytes;
    atomic_size_t drive_bytes[COUNTERS];
};

struct shard_server {
    struct net *net;
    struct peers *peers;
    struct pool *pool;       /* of gets */
    atomic_size_t put_bytes; /* that wait for drives */
    atomic_size_t drive_bytes[COUNTERS];
    atomic_size_t background_bytes;
    struct waiting gets, background;
    atomic_ullong refused;
    struct shard_relay relay;

    pthread_mutex_t mutex; /* guards all below */
    pthread_cond_t cond;
    size_t tasks; /* not answered */
    bool stopping;
    struct workers *verifiers[COUNTERS]; /* by drive; NULL until needed */
};

/* The memory of a get, until its answer has been sent. */
struct reply_bytes {
    struct shard_server *server;
    uint8_t *p;
    size_t size;
    bool background;
};

/* A question that a drive or a worker holds. */
struct task {
    uint32_t magic;
    struct shard_server *server;
    struct net_request *request;
    struct shard_store *store;
    struct shard_ask ask;
    struct reply_bytes *bytes; /* of a get or a send */
    union {
        struct shard_put put;
        struct shard_get get;
        struct shard_delete del;
        struct shard_examine examine;
        struct work work;
    };
};

/* ---- answers ---- */

static void answer(struct shard_server *s, struct net_request *r, int status,
                   const struct err *err, const void *head, size_t head_len)
{
    net_reply(s->net, r, status, status != 0 ? err->text : NULL, head, head_len,
              NULL, 0, NULL, NULL);
}

static void refuse(struct shard_server *s, struct net_request *r, int status,
                   const struct err *err)
{
    atomic_fetch_add(&s->refused, 1);
    answer(s, r, status, err, NULL, 0);
}

/* False when the server stops. */
static bool task_enter(struct shard_server *s)
{
    bool ok;

    pthread_mutex_lock(&s->mutex);
    ok = !s->stopping;
    s->tasks += ok;
    pthread_mutex_unlock(&s->mutex);
    return ok;
}

static void task_leave(void *server)
{
    struct shard_server *s = server;

    pthread_mutex_lock(&s->mutex);
    if (--s->tasks == 0) {
        pthread_cond_broadcast(&s->cond);
    }
    pthread_mutex_unlock(&s->mutex);
}

static void task_free(struct task *t)
{
    struct shard_server *s = t->server;

    t->magic = 0;
    free(t);
    task_leave(s);
}

/* Counts @bytes in any case. False: they are too many. */
static bool count_background(struct shard_server *s, size_t bytes)
{
    return atomic_fetch_add(&s->background_bytes, bytes) + bytes <=
           SHARD_SERVER_BACKGROUND_MAX;
}

static struct waiting *waiting_of(struct shard_server *s,
                                  const struct shard_ask *a)
{
    return a->background ? &s->background : &s->gets;
}

/* Counts @bytes of a get or a background put in any case. Returns false if its
 * drive has more than its share. */
static bool begin_waiting(struct shard_server *s, const struct shard_ask *a,
                          size_t bytes)
{
    struct waiting *w = waiting_of(s, a);
    size_t all = atomic_fetch_add(&w->bytes, bytes) + bytes;
    size_t own =
        atomic_fetch_add(&w->drive_bytes[a->drive % COUNTERS], bytes) + bytes;
    size_t left = all < w->budget ? w->budget - all : 0;
    struct shard_store *second;
    uint16_t id;

    return own <= 3 * left || !peers_at(s->peers, 1, &id, &second);
}

static void end_waiting(struct shard_server *s, const struct shard_ask *a,
                        size_t bytes)
{
    struct waiting *w = waiting_of(s, a);

    atomic_fetch_sub(&w->drive_bytes[a->drive % COUNTERS], bytes);
    CHECK(atomic_fetch_sub(&w->bytes, bytes) >= bytes);
}

/* ---- put, delete ---- */

/* False: too many wait, for this drive or for all. */
static bool count_in(struct shard_server *s, const struct shard_ask *a)
{
    atomic_size_t *own = &s->drive_bytes[a->drive % COUNTERS];
    size_t all;

    if (a->background) {
        bool has_share = begin_waiting(s, a, a->length);

        return count_background(s, a->length) && has_share;
    }
    all = atomic_fetch_add(&s->put_bytes, a->length) + a->length;
    return atomic_fetch_add(own, a->length) + a->length <=
               SHARD_SERVER_DRIVE_MAX &&
           all <= SHARD_SERVER_PUTS_MAX;
}

static void count_out(struct shard_server *s, const struct shard_ask *a)
{
    if (a->background) {
        end_waiting(s, a, a->length);
        atomic_fetch_sub(&s->background_bytes, a->length);
        return;
    }
    atomic_fetch_sub(&s->drive_bytes[a->drive % COUNTERS], a->length);
    atomic_fetch_sub(&s->put_bytes, a->length);
}

static void on_put(struct shard_put *put, int status, const struct err *err)
{
    struct task *t = LIST_OF(put, struct task, put);

    CHECK_OBJ(t, TASK_MAGIC);
    count_out(t->server, &t->ask);
    answer(t->server, t->request, status, err, NULL, 0);
    task_free(t);
}

static int begin_put(struct task *t, struct err *err)
{
    struct net_request *r = t->request;
    int rc = shard_ask_check_body(&t->ask, r->body_len, r->body_crc, err);

    if (rc != 0) {
        return rc;
    }
    if (!count_in(t->server, &t->ask)) {
        count_out(t->server, &t->ask);
        return err_set(err, ERR_BUSY, "shard put: too many bytes are queued");
    }
    t->put = (struct shard_put){.key = t->ask.key,
                                .group = t->ask.group,
                                .data = r->body,
                                .length = t->ask.length,
                                .checksum = {true, t->ask.body_crc},
                                .frees = t->ask.frees,
                                .background = t->ask.background,
                                .done = on_put};
    shard_store_put(t->store, &t->put);
    return 0;
}

static void on_deleted(struct shard_delete *del, int status,
                       const struct err *err)
{
    struct task *t = LIST_OF(del, struct task, del);

    CHECK_OBJ(t, TASK_MAGIC);
    answer(t->server, t->request, status, err, NULL, 0);
    task_free(t);
}

static int begin_delete(struct task *t)
{
    t->del = (struct shard_delete){.key = t->ask.key, .done = on_deleted};
    shard_store_delete(t->store, &t->del);
    return 0;
}

/* ---- get, send ---- */

static void bytes_free(void *arg)
{
    struct reply_bytes *x = arg;

    if (x->background) {
        mem_pages_free(x->p, x->size);
        atomic_fetch_sub(&x->server->background_bytes, x->size);
    } else if (x->p != NULL) {
        pool_put(x->server->pool, x->p, x->size);
    }
    free(x);
}

/* Returns NULL if too much is in use. Otherwise the bytes count as waiting. */
static struct reply_bytes *bytes_new(struct shard_server *s,
                                     const struct shard_ask *a)
{
    struct reply_bytes *x = mem_alloc(sizeof *x);

    *x = (struct reply_bytes){.server = s, .background = a->background};
    if (a->background) {
        x->size = a->length;
        x->p = count_background(s, x->size) ? mem_pages(x->size) : NULL;
    } else {
        x->size = BUFFER_BYTES_MIN;
        while (x->size < a->length) {
            x->size *= 2;
        }
        x->p = pool_get(s->pool, x->size);
    }
    if (!begin_waiting(s, a, x->size) || x->p == NULL) {
        end_waiting(s, a, x->size);
        bytes_free(x);
        return NULL;
    }
    return x;
}

/* Give the bytes to the net, with what they are. */
static void send_bytes(struct task *t)
{
    struct shard_server *s = t->server;
    struct shard_info info = {.length = t->ask.offset + t->ask.length};
    uint8_t head[SHARD_GOT_BYTES];
    struct shard_got got;

    /* One that was deleted this moment is shown as if it ended here. */
    shard_store_stat(t->store, &t->ask.key, &info);
    got = (struct shard_got){info.group, info.length, t->get.checksum.crc32c};
    if (!t->get.checksum.is_known) {
        got.body_crc = crc32c(0, t->bytes->p, t->ask.length);
    }
    shard_got_encode(&got, head);
    net_reply_body_crc(t->request, got.body_crc);
    if (t->ask.background) {
        net_reply_in_background(t->request);
    }
    net_reply(s->net, t->request, 0, NULL, head, sizeof head, t->bytes->p,
              t->ask.length, bytes_free, t->bytes);
}

static void on_sent(struct shard_put *put, int status, const struct err *err)
{
    struct task *t = LIST_OF(put, struct task, put);

    CHECK_OBJ(t, TASK_MAGIC);
    bytes_free(t->bytes);
    /* The caller must not take the target's error for one of this drive. */
    answer(t->server, t->request, status != 0 ? ERR_IO : 0, err, NULL, 0);
    task_free(t);
}

static void put_on_target(struct task *t)
{
    const struct shard_checksum checksum = t->get.checksum;

    t->put = (struct shard_put){.key = t->ask.key,
                                .group = t->ask.group,
                                .data = t->bytes->p,
                                .length = t->ask.length,
                                .checksum = checksum,
                                .background = true,
                                .done = on_sent};
    peers_put(t->server->peers, t->ask.target, &t->put);
}

static void on_got(struct shard_get *get, int status, const struct err *err)
{
    struct task *t = LIST_OF(get, struct task, get);
    struct shard_server *s = t->server;

    CHECK_OBJ(t, TASK_MAGIC);
    end_waiting(s, &t->ask, t->bytes->size);
    if (status == 0 && t->ask.verb == SHARD_SEND) {
        put_on_target(t);
        return;
    }
    if (status == 0) {
        send_bytes(t);
    } else {
        bytes_free(t->bytes);
        answer(s, t->request, status, err, NULL, 0);
    }
    task_free(t);
}

static int begin_get(struct task *t, struct err *err)
{
    t->bytes = bytes_new(t->server, &t->ask);
    if (t->bytes == NULL) {
        return err_set(err, ERR_BUSY, "shard get: too many bytes are queued");
    }
    t->get = (struct shard_get){.key = t->ask.key,
                                .offset = t->ask.offset,
                                .length = t->ask.length,
                                .out = t->bytes->p,
                                .background = t->ask.background,
                                .done = on_got};
    if (t->ask.length <= NOW_BYTES_MAX &&
        shard_store_get_now(t->store, &t->get)) {
        on_got(&t->get, 0, NULL);
    } else {
        shard_store_get(t->store, &t->get);
    }
    return 0;
}

/* ---- examine ---- */

static void on_examined(struct shard_examine *e, int status,
                        const struct err *err)
{
    struct task *t = LIST_OF(e, struct task, examine);
    uint8_t head[SHARD_DIGEST_BYTES] = {0};

    CHECK_OBJ(t, TASK_MAGIC);
    if (status == 0) {
        shard_digest_encode(&t->ask, &e->digest, head);
    }
    answer(t->server, t->request, status, err, head,
           status == 0 ? sizeof head : 0);
    task_free(t);
}

static int begin_examine(struct task *t)
{
    t->examine = (struct shard_examine){.key = t->ask.key,
                                        .only_header = t->ask.only_header,
                                        .done = on_examined};
    shard_store_examine(t->store, &t->examine);
    return 0;
}

/* ---- verify ---- */

static bool is_late(const struct net_request *r)
{
    return clock_mono_ms() >= r->deadline_ms;
}

static int late(const struct task *t, struct err *err)
{
    return err_set(err, ERR_TIMEOUT, "shard %s: its deadline has passed",
                   shard_verb_name((uint8_t)t->ask.verb));
}

static void run_verify(struct work *w)
{
    struct task *t = LIST_OF(w, struct task, work);
    struct shard_server *s = t->server;
    struct shard_info info = {.key = t->ask.key};
    uint8_t head[SHARD_INFO_BYTES];
    struct err err = {{0}};
    int rc;

    CHECK_OBJ(t, TASK_MAGIC);
    if (is_late(t->request)) {
        refuse(s, t->request, late(t, &err), &err);
        task_free(t);
        return;
    }
    rc = peers_verify(s->peers, t->ask.drive, &t->ask.key, &info, &err);
    shard_info_encode(SHARD_VERIFY, &info, head);
    answer(s, t->request, rc, &err, head, info.length > 0 ? sizeof head : 0);
    task_free(t);
}

/* Each drive has its own workers, because a drive that hangs keeps them. */
static struct workers *verifiers_of(struct shard_server *s, uint16_t drive)
{
    struct workers **own = &s->verifiers[drive % COUNTERS];

    pthread_mutex_lock(&s->mutex);
    if (*own == NULL) {
        *own = workers_new("shard-verify", SHARD_SERVER_VERIFIERS,
                           SHARD_SERVER_VERIFIES_MAX);
    }
    pthread_mutex_unlock(&s->mutex);
    return *own;
}

static int begin_verify(struct task *t, struct err *err)
{
    t->work = (struct work){.fn = run_verify};
    if (!workers_run(verifiers_of(t->server, t->ask.drive), &t->work)) {
        return err_set(err, ERR_BUSY,
                       "shard verify: too many requests are queued");
    }
    return 0;
}

/* ---- what is answered at once ---- */

static int stat_shard(struct task *t, struct err *err)
{
    struct shard_info info;
    uint8_t head[SHARD_INFO_BYTES];
    int rc =
        peers_stat(t->server->peers, t->ask.drive, &t->ask.key, &info, err);

    if (rc == 0) {
        shard_info_encode(SHARD_STAT, &info, head);
        answer(t->server, t->request, 0, NULL, head, sizeof head);
    }
    return rc;
}

static int list_shards(struct task *t, struct err *err)
{
    const struct shard_ask *a = &t->ask;
    struct shard_info *shards = mem_calloc(a->max, sizeof *shards);
    struct shard_page page;
    struct buf head = {0};
    int rc =
        peers_list(t->server->peers, a->drive, a->group,
                   a->from_start ? NULL : &a->key, shards, a->max, &page, err);

    if (rc == 0) {
        shard_page_encode(&page, &head);
        answer(t->server, t->request, 0, NULL, head.data, head.len);
        buf_free(&head);
    }
    free(shards);
    return rc;
}

static void all_stats(struct shard_server *s, struct net_request *r)
{
    struct shard_store_stats *all = mem_calloc(SHARD_STATS_MAX, sizeof *all);
    struct shard_store *store;
    struct buf head = {0}, body = {0};
    uint16_t drive;
    size_t n = 0;

    while (n < SHARD_STATS_MAX && peers_at(s->peers, n, &drive, &store)) {
        peers_local_stats(s->peers, store, &all[n]);
        all[n++].drive = drive;
    }
    shard_stats_encode(all, n, &head);
    shard_stats_encode_body(all, n, &body);
    net_reply(s->net, r, 0, NULL, head.data, head.len, body.data, body.len,
              free, body.data);
    buf_free(&head);
    free(all);
}

/* ---- questions ---- */

/* 0: the task is on its way, or done and *@ended. */
static int begin(struct task *t, bool *ended, struct err *err)
{
    int rc;

    switch (t->ask.verb) {
        case SHARD_PUT:
            return begin_put(t, err);
        case SHARD_GET:
        case SHARD_SEND:
            return begin_get(t, err);
        case SHARD_DELETE:
            return begin_delete(t);
        case SHARD_VERIFY:
            return begin_verify(t, err);
        case SHARD_EXAMINE:
            return begin_examine(t);
        case SHARD_STAT:
            rc = stat_shard(t, err);
            break;
        default:
            rc = list_shards(t, err);
            break;
    }
    *ended = true;
    return rc;
}

static int judge(struct shard_server *s, const struct net_request *r,
                 struct task *t, struct err *err)
{
    int rc = shard_ask_decode(r->type, r->head, r->head_len, &t->ask, err);

    if (rc == 0 && t->ask.verb != SHARD_PUT) { /* a put's: when it is begun */
        rc = shard_ask_check_body(&t->ask, r->body_len, r->body_crc, err);
    }
    if (rc != 0) {
        return rc;
    }
    if (is_late(r)) {
        return late(t, err);
    }
    t->store = peers_store(s->peers, t->ask.drive);
    if (t->store == NULL && t->ask.verb != SHARD_STATS) {
        return err_set(err, ERR_UNAVAILABLE, "drive %u is not on this server",
                       (unsigned)t->ask.drive);
    }
    return 0;
}

static void serve(struct shard_server *s, struct net_request *r)
{
    struct task *t = mem_alloc(sizeof *t);
    struct err err = {{0}};
    bool ended = false;
    int rc;

    t->magic = TASK_MAGIC;
    t->server = s;
    t->request = r;
    rc = judge(s, r, t, &err);
    if (rc == 0 && t->ask.verb == SHARD_STATS) {
        all_stats(s, r);
        ended = true;
    } else if (rc == 0) {
        rc = begin(t, &ended, &err);
    }
    if (rc != 0) {
        refuse(s, r, rc, &err);
    }
    if (rc != 0 || ended) {
        task_free(t);
    }
}

static void relay(struct shard_server *s, struct net_request *r)
{
    struct err err = {{0}};
    int rc = shard_relay_pass_on(&s->relay, r, &err);

    if (rc != 0) {
        refuse(s, r, rc, &err);
        task_leave(s);
    }
}

static void on_request(void *arg, struct net_request *r)
{
    static const struct err stranger = {
        "shard: only servers of the cluster may make this request"};
    static const struct err stopping = {"shard: the server is stopping"};
    struct shard_server *s = arg;

    if (r->server == 0) {
        refuse(s, r, ERR_DENIED, &stranger);
    } else if (!task_enter(s)) {
        refuse(s, r, ERR_CLOSED, &stopping);
    } else if (r->type & SHARD_RELAYED) {
        relay(s, r);
    } else {
        serve(s, r);
    }
}

/* ---- life ---- */

struct shard_server *shard_server_new(struct net *n, struct peers *p)
{
    struct shard_server *s = mem_alloc(sizeof *s);

    s->net = n;
    s->peers = p;
    s->relay = (struct shard_relay){
        .net = n, .peers = p, .on_replied = task_leave, .arg = s};
    s->pool = pool_new(SHARD_SERVER_GETS_MAX);
    s->gets.budget = SHARD_SERVER_GETS_MAX;
    s->background.budget = SHARD_SERVER_BACKGROUND_MAX;
    CHECK(pthread_mutex_init(&s->mutex, NULL) == 0);
    CHECK(pthread_cond_init(&s->cond, NULL) == 0);
    net_serve(n, NET_SHARD, on_request, s);
    return s;
}

void shard_server_stop(struct shard_server *s)
{
    pthread_mutex_lock(&s->mutex);
    s->stopping = true;
    while (s->tasks > 0) {
        pthread_cond_wait(&s->cond, &s->mutex);
    }
    pthread_mutex_unlock(&s->mutex);
}

void shard_server_free(struct shard_server *s)
{
    if (s == NULL) {
        return;
    }
    CHECK(s->stopping);
    for (unsigned i = 0; i < COUNTERS; i++) {
        if (s->verifiers[i] != NULL) {
            workers_free(s->verifiers[i]);
        }
    }
    pool_free(s->pool);
    pthread_cond_destroy(&s->cond);
    pthread_mutex_destroy(&s->mutex);
    free(s);
}

uint64_t shard_server_refused(struct shard_server *s)
{
    return atomic_load(&s->refused);
}
