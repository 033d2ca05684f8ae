#include "store/objects/bundle.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/threads/latch.h"
#include "base/threads/loop.h"
#include "base/threads/pool.h"
#include "base/threads/workers.h"
#include "crypto/digest.h"
#include "meta/format.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/objects/command_bundle.h"
#include "meta/tables/objects/command_object.h"
#include "object/manifest.h"
#include "object/object_put.h"
#include "object/object_store.h"
#include "store/objects/run_end.h"
#include "store/store.h"

/* Each writer takes a worker, and a server has this many by default. */
#define WRITERS_MAX 32
#define BUFFER_MIN ((uint32_t)16 << 10)
#define WATCH_EVERY_MS (BUNDLE_STALL_MS / 4)

struct writer {
    struct work work;
    struct bundler *bundler;
    bool busy;
    struct bundle_kind kind; /* of what it writes */
    uint64_t began_ms;       /* when it began to write that */
};

struct bundler {
    struct store *store;
    pthread_mutex_t mutex; /* guards all below */
    struct list_node waiting;
    uint64_t waiting_bytes;
    struct writer writers[WRITERS_MAX];
    /* The watcher starts a writer when the others hang and no body arrives. */
    pthread_t watcher;
    pthread_cond_t wake;
    bool has_watcher; /* it starts when the first body has to wait */
    bool watching;    /* it needs no signal to look at the queue again */
    bool stopping;
};

struct bundle {
    struct store *store;
    struct object_put *put;
    struct manifest manifest;
    unsigned partition;
    atomic_uint refs;
    atomic_uint refused; /* bytes that nobody got */
    atomic_bool stored;  /* somebody did */
};

bool bundle_wanted(const struct store *store, uint64_t bytes)
{
    uint64_t max = store->options != NULL ? store->options->bundle_bytes : 0;

    return bytes >= BUNDLE_BODY_MIN && bytes <= max;
}

/* ---- writing ---- */

/* The bodies one after the other, in a buffer for @room bytes of the pool; NULL
 * when that has none at hand. */
static uint8_t *join(const struct store *store, struct list_node *group,
                     uint32_t room)
{
    uint8_t *chunk =
        pool_get(store->pool, object_buffer_bytes(store->objects, room));
    uint32_t at = 0;

    for (struct list_node *n = group->next; n != group && chunk != NULL;
         n = n->next) {
        struct bundle_body *b = LIST_OF(n, struct bundle_body, node);
        memcpy(chunk + at, b->bytes, b->len);
        b->slice = (struct manifest_slice){
            at, b->len,
            b->crc64 != NULL ? *b->crc64 : crc64nvme(0, chunk + at, b->len)};
        at += b->len;
    }
    return chunk;
}

/* Write the chunk and wait for it. */
static int write_chunk(struct store *store, struct list_node *group,
                       const struct bundle_fill *fill, struct object_put *put,
                       struct buf *manifest, struct err *err)
{
    uint32_t room = BUFFER_MIN;
    uint8_t *chunk;
    int rc;

    while (room < fill->bytes) {
        room *= 2;
    }
    chunk = join(store, group, room);
    if (chunk == NULL) {
        return err_set(err, ERR_BUSY, "no buffer is free");
    }
    rc = object_put_write(put, chunk, room, fill->bytes, NULL, err);
    if (rc != 0) {
        pool_put(store->pool, chunk, object_buffer_bytes(store->objects, room));
        return rc;
    }
    return object_put_commit(put, fill->bytes, manifest, err);
}

static int write_group(struct store *store, struct list_node *group,
                       const struct bundle_fill *fill, struct bundle **out,
                       struct err *err)
{
    const struct object_put_how how = {.compress = fill->kind.compress,
                                       .policy = fill->kind.policy,
                                       .realm = fill->kind.realm};
    struct object_put *put = object_put_open_as(store->objects, &how);
    struct buf manifest = {0};
    struct bundle *b;
    int rc = write_chunk(store, group, fill, put, &manifest, err);

    if (rc != 0) {
        object_put_abort(put);
        buf_free(&manifest);
        return rc;
    }
    b = mem_alloc(sizeof *b);
    b->store = store;
    b->put = put;
    b->partition = fill->kind.partition;
    atomic_store(&b->refs, fill->count);
    CHECK(manifest_decode(manifest.data, manifest.len, &b->manifest, NULL) ==
          0);
    buf_free(&manifest);
    *out = b;
    return 0;
}

/* ---- turns ---- */

/* Take the one who waited for the longest time, and who may go along. False:
 * nobody waits, and the writer rests. */
static bool gather(struct writer *w, struct list_node *group,
                   struct bundle_fill *fill)
{
    struct bundler *b = w->bundler;

    list_init(group);
    pthread_mutex_lock(&b->mutex);
    LIST_EACH_SAFE (n, &b->waiting) {
        struct bundle_body *body = LIST_OF(n, struct bundle_body, node);
        if (bundle_fill_add(fill, &body->kind, body->len)) {
            list_remove(n);
            list_push(group, n);
        }
    }
    w->busy = fill->count > 0;
    w->kind = fill->kind;
    w->began_ms = clock_mono_ms();
    b->waiting_bytes -= fill->bytes;
    pthread_mutex_unlock(&b->mutex);
    return fill->count > 0;
}

static void tell(struct list_node *group, struct bundle *bundle, int status,
                 const struct err *err)
{
    while (!list_empty(group)) {
        struct bundle_body *body =
            LIST_OF(list_pop(group), struct bundle_body, node);
        body->bundle = bundle;
        body->done(body, status, err);
    }
}

/* Write until nobody waits. */
static void write_all(struct writer *w)
{
    struct list_node group;
    struct bundle_fill fill = {.bytes = 0};

    while (gather(w, &group, &fill)) {
        struct bundle *bundle = NULL;
        struct err err = {{0}};
        int rc = 0;
        if (fill.count > 1 ||
            LIST_OF(group.next, struct bundle_body, node)->always) {
            rc = write_group(w->bundler->store, &group, &fill, &bundle, &err);
            loop_cork(); /* one wake-up for each loop, not for each body */
            tell(&group, bundle, rc, &err);
            loop_uncork();
        } else {
            tell(&group, NULL, 0, &err);
        }
        fill = (struct bundle_fill){.bytes = 0};
    }
}

static void write_in_worker(struct work *work)
{
    write_all(LIST_OF(work, struct writer, work));
}

/* Lock held: who writes for a body that has come; NULL: it waits for those who
 * write already. */
static struct writer *choose_writer(struct bundler *b,
                                    const struct bundle_kind *kind,
                                    uint64_t now_ms)
{
    struct writer *free = NULL;
    unsigned same = 0;

    for (unsigned i = 0; i < WRITERS_MAX; i++) {
        struct writer *w = &b->writers[i];
        same += w->busy && now_ms <= w->began_ms + BUNDLE_STALL_MS &&
                bundle_kind_same(&w->kind, kind);
        free = w->busy ? free : w;
    }
    return bundle_starts(same, b->waiting_bytes) ? free : NULL;
}

static void occupy(struct writer *w, const struct bundle_kind *kind,
                   uint64_t now_ms)
{
    w->busy = true;
    w->kind = *kind;
    w->began_ms = now_ms;
}

/* Starts a writer for the oldest body if the writes before it have stalled. The
 * lock is held and a body waits, so a writer is busy and the workers exist. */
static void relieve(struct bundler *b)
{
    const struct bundle_body *oldest =
        LIST_OF(b->waiting.next, struct bundle_body, node);
    uint64_t now_ms = clock_mono_ms();
    struct writer *w = choose_writer(b, &oldest->kind, now_ms);

    if (w != NULL && workers_run(b->store->workers, &w->work)) {
        occupy(w, &oldest->kind, now_ms);
    }
}

static void *watcher_main(void *arg)
{
    struct bundler *b = arg;

    pthread_mutex_lock(&b->mutex);
    while (!b->stopping) {
        if (!b->watching) {
            pthread_cond_wait(&b->wake, &b->mutex);
            continue;
        }
        latch_cond_wait(&b->wake, &b->mutex, WATCH_EVERY_MS);
        b->watching = !list_empty(&b->waiting);
        if (b->watching) {
            relieve(b);
        }
    }
    pthread_mutex_unlock(&b->mutex);
    return NULL;
}

/* Makes the watcher look at the queue until it is empty. The lock is held. */
static void watch(struct bundler *b)
{
    if (!b->has_watcher &&
        pthread_create(&b->watcher, NULL, watcher_main, b) == 0) {
        pthread_setname_np(b->watcher, "bundler");
        b->has_watcher = true;
    }
    if (!b->watching) {
        b->watching = true;
        pthread_cond_signal(&b->wake);
    }
}

bool bundle_put(struct bundler *b, struct bundle_body *body, bool works)
{
    uint64_t now_ms = clock_mono_ms();
    struct writer *w;
    bool taken = true;

    pthread_mutex_lock(&b->mutex);
    list_push(&b->waiting, &body->node);
    b->waiting_bytes += body->len;
    w = choose_writer(b, &body->kind, now_ms);
    if (w != NULL && !works) {
        taken = workers_run(b->store->workers, &w->work);
    }
    if (w != NULL && taken) {
        occupy(w, &body->kind, now_ms);
    } else if (!taken) {
        b->waiting_bytes -= body->len;
        list_remove(&body->node);
    }
    /* A new writer takes the oldest body, and that may be another one. */
    if (taken && (w == NULL || b->waiting.next != &body->node)) {
        watch(b);
    }
    pthread_mutex_unlock(&b->mutex);
    if (w != NULL && works) {
        write_all(w);
    }
    return taken;
}

struct bundler *bundler_new(struct store *store)
{
    struct bundler *b = mem_alloc(sizeof *b);

    b->store = store;
    CHECK(pthread_mutex_init(&b->mutex, NULL) == 0);
    latch_cond_init(&b->wake);
    list_init(&b->waiting);
    for (unsigned i = 0; i < WRITERS_MAX; i++) {
        b->writers[i].bundler = b;
        b->writers[i].work.fn = write_in_worker;
    }
    return b;
}

void bundler_free(struct bundler *b)
{
    if (b == NULL) {
        return;
    }
    pthread_mutex_lock(&b->mutex);
    CHECK(list_empty(&b->waiting));
    b->stopping = true;
    pthread_cond_signal(&b->wake);
    pthread_mutex_unlock(&b->mutex);
    if (b->has_watcher) {
        pthread_join(b->watcher, NULL);
    }
    pthread_cond_destroy(&b->wake);
    pthread_mutex_destroy(&b->mutex);
    free(b);
}

/* ---- the end ---- */

void bundle_manifest(const struct bundle_body *body, struct buf *out)
{
    struct manifest m = body->bundle->manifest; /* all share it */

    m.slice = body->slice;
    manifest_encode(&m, out);
}

/* Of the chunk that others have, some bytes are nobody's. */
static void note_hole(struct bundle *b)
{
    struct buf manifest = {0}, command = {0};
    struct meta_content content;

    b->manifest.slice =
        (struct manifest_slice){.bytes = atomic_load(&b->refused)};
    manifest_encode(&b->manifest, &manifest);
    content = (struct meta_content){.size_bytes = b->manifest.slice.bytes,
                                    .manifest = manifest.data,
                                    .manifest_len = manifest.len};
    COMMAND(&command, BUNDLE_HOLE,
            .partition_id = partition_mark(0, b->partition),
            .content = command_content(&content), .time_ms = clock_real_ms());
    buf_free(&manifest);
    /* One that was not noted stays until all goes. */
    propose_later(b->store->meta, &command);
}

void bundle_close(struct bundle *b, uint32_t len, bool stored)
{
    if (stored) {
        atomic_store(&b->stored, true);
    } else {
        atomic_fetch_add(&b->refused, len);
    }
    if (atomic_fetch_sub(&b->refs, 1) > 1) {
        return;
    }
    run_end_put(b->store, b->put, atomic_load(&b->stored));
    if (atomic_load(&b->stored) && atomic_load(&b->refused) > 0) {
        note_hole(b);
    }
    manifest_free(&b->manifest);
    free(b);
}
