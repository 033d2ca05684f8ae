#include "cli/proxy/plain_view.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "cli/frame/parallel.h"
#include "cli/proxy/plain_list.h"
#include "cli/proxy/sealed_object.h"
#include "cli/transfer/objects.h"
#include "crypto/digest.h"
#include "meta/meta.h"

/* The sizes of 65,536 objects take 3 MiB. */
#define SIZE_SETS 8192
#define SIZE_WAYS 8
/* Further threads that all listings share, to hide the store's latency. */
#define HELPERS_MAX 15u
/* A listing asks again for the sizes that it could not read, after pauses that
 * double. It stops asking when failures have taken its threads this long. */
#define PAUSE_FIRST_MS 100
#define PAUSE_LAST_MS 1600
#define WASTED_MAX_MS 120000

enum certainty { SIZE_UNKNOWN, SIZE_CLAIMED, SIZE_PROVED };

struct size {
    uint64_t bytes;
    enum certainty certainty;
    char etag[PLAIN_ETAG_TEXT];
};

struct plain_view {
    struct s3_client *client, *hasty;
    const struct unseal_identities *identities;
    const struct seal_names *names;
    pthread_mutex_t mutex;                   /* guards the rest */
    size_t helpers;                          /* in use */
    struct size sizes[SIZE_SETS][SIZE_WAYS]; /* each set has its newest first */
};

/* ---- sizes ---- */

static struct size *set_of(struct plain_view *v, const char *etag)
{
    return v->sizes[crc64nvme(0, etag, strlen(etag)) % SIZE_SETS];
}

static struct size recall(struct plain_view *v, const char *etag)
{
    const struct size *set = set_of(v, etag);
    struct size found = {.certainty = SIZE_UNKNOWN};

    strcpy(found.etag, etag);
    pthread_mutex_lock(&v->mutex);
    for (size_t i = 0; i < SIZE_WAYS; i++) {
        if (set[i].certainty > found.certainty &&
            strcmp(set[i].etag, etag) == 0) {
            found = set[i];
        }
    }
    pthread_mutex_unlock(&v->mutex);
    return found;
}

static void remember(struct plain_view *v, const struct size *size)
{
    struct size *set = set_of(v, size->etag);

    pthread_mutex_lock(&v->mutex);
    memmove(set + 1, set, (SIZE_WAYS - 1) * sizeof *set);
    set[0] = *size;
    pthread_mutex_unlock(&v->mutex);
}

/* ---- objects ---- */

struct opened {
    struct sealed_object *object;
    struct size size;
};

static int find_size(struct plain_view *v, const char *bucket,
                     enum certainty needed, struct opened *o, struct err *err)
{
    char etag[PLAIN_ETAG_TEXT];
    int rc = 0;

    plain_list_etag(bucket, sealed_object_stored(o->object), etag);
    o->size = recall(v, etag);
    if (o->size.certainty >= needed) {
        return 0;
    }
    if (needed == SIZE_CLAIMED &&
        sealed_object_claimed_size(o->object, &o->size.bytes)) {
        o->size.certainty = SIZE_CLAIMED;
    } else {
        rc = sealed_object_measure(o->object, &o->size.bytes, err);
        o->size.certainty = SIZE_PROVED;
    }
    if (rc == 0) {
        remember(v, &o->size);
    }
    return rc;
}

static int open_sized(struct plain_view *v, struct readonly_name name,
                      enum certainty needed, struct opened *out,
                      struct err *err)
{
    char *key;
    int rc;

    if (objects_stored_key(v->names, name.key, &key, err) != 0) {
        return ERR_NO_KEY; /* too long to seal */
    }
    name.key = key;
    rc = sealed_object_open(needed == SIZE_CLAIMED ? v->hasty : v->client,
                            v->identities, &name, &out->object, err);
    free(key);
    if (rc != 0) {
        return rc;
    }
    rc = find_size(v, name.bucket, needed, out, err);
    if (rc != 0) {
        sealed_object_close(out->object);
    }
    return rc;
}

static int open_object(void *arg, const struct readonly_name *name,
                       struct meta_object *row, void **object, struct err *err)
{
    const struct buf *attrs;
    struct opened o;
    int rc = open_sized(arg, *name, SIZE_PROVED, &o, err);

    if (rc != 0) {
        return rc;
    }
    attrs = sealed_object_attrs(o.object);
    *row = (struct meta_object){
        .size_bytes = o.size.bytes,
        .modified_ms = sealed_object_stored(o.object)->time_ms,
        .attrs = mem_dup(attrs->data, attrs->len),
        .attrs_len = attrs->len};
    strcpy(row->etag, o.size.etag);
    *object = mem_dup(&o, sizeof o);
    return 0;
}

static int read_object(void *object, const struct readonly_range *range,
                       readonly_sink *sink, void *sink_arg, struct err *err)
{
    struct opened *o = object;

    return sealed_object_read(o->object, o->size.bytes, range, sink, sink_arg,
                              err);
}

static void close_object(void *object)
{
    struct opened *o = object;

    sealed_object_close(o->object);
    free(o);
}

/* ---- listings ---- */

struct sizing {
    struct plain_view *view;
    const char *bucket;
    struct meta_list page;
    bool *is_settled;         /* for each entry */
    atomic_bool has_failures; /* in this round */
    atomic_uint wasted_ms;
};

/* Returns true if another attempt would fail alike. */
static bool is_unreadable(int rc)
{
    return rc == ERR_DENIED || rc == ERR_MISMATCH || rc == ERR_NO_KEY ||
           rc == ERR_BAD_INPUT;
}

static int read_size(const struct sizing *s, struct meta_list_entry *e)
{
    const struct readonly_name name = {.bucket = s->bucket, .key = e->name};
    struct opened o = {.size = recall(s->view, e->etag)};
    struct err ignored = {{0}};
    int rc;

    if (o.size.certainty != SIZE_UNKNOWN) {
        e->size_bytes = o.size.bytes;
        return 0;
    }
    if (s->wasted_ms >= WASTED_MAX_MS) {
        return ERR_TIMEOUT;
    }
    rc = open_sized(s->view, name, SIZE_CLAIMED, &o, &ignored);
    if (rc != 0) {
        return rc;
    }
    /* It may have been replaced since it was listed. */
    e->size_bytes = o.size.bytes;
    e->modified_ms = sealed_object_stored(o.object)->time_ms;
    strcpy(e->etag, o.size.etag);
    sealed_object_close(o.object);
    return 0;
}

static void size_entry(void *arg, size_t index)
{
    struct sizing *s = arg;
    uint64_t start_ms = clock_elapsed_ms();
    int rc;

    if (s->page.entries[index].is_prefix || s->is_settled[index]) {
        return;
    }
    rc = read_size(s, &s->page.entries[index]);
    s->is_settled[index] = rc == 0 || is_unreadable(rc);
    if (!s->is_settled[index]) {
        s->has_failures = true;
        s->wasted_ms += (unsigned)(clock_elapsed_ms() - start_ms);
    }
}

static void size_page(struct plain_view *v, struct sizing *s)
{
    size_t helpers;

    pthread_mutex_lock(&v->mutex);
    helpers = smaller_u64(HELPERS_MAX - v->helpers, s->page.count);
    v->helpers += helpers;
    pthread_mutex_unlock(&v->mutex);
    s->has_failures = false;
    parallel_each(s->page.count, 1 + helpers, size_entry, s);
    pthread_mutex_lock(&v->mutex);
    v->helpers -= helpers;
    pthread_mutex_unlock(&v->mutex);
}

/* Sizes the page of the query @q. If that fails for some objects while the
 * store still lists, the trouble is theirs, and they keep their stored size. */
static int settle_sizes(struct sizing *s, const struct meta_list_query *q,
                        struct err *err)
{
    struct plain_view *v = s->view;
    struct meta_list_query probe = *q;

    probe.max = 1;
    size_page(v, s);
    for (uint64_t ms = PAUSE_FIRST_MS; s->has_failures && ms <= PAUSE_LAST_MS;
         ms *= 2) {
        struct meta_list one = {0};
        int rc;

        clock_sleep_ms(ms);
        rc = plain_list(v->client, v->names, &probe, &one, err);
        if (rc != 0) {
            return rc;
        }
        meta_list_free(&one);
        size_page(v, s);
    }
    return 0;
}

static int list_objects(void *arg, const struct meta_list_query *q,
                        struct meta_list *out, struct err *err)
{
    struct plain_view *v = arg;
    struct sizing s = {.view = v, .bucket = q->bucket};
    int rc = plain_list(v->client, v->names, q, &s.page, err);

    if (rc != 0) {
        return rc;
    }
    s.is_settled = mem_calloc(s.page.count + 1, sizeof *s.is_settled);
    rc = settle_sizes(&s, q, err);
    free(s.is_settled);
    if (rc != 0) {
        meta_list_free(&s.page);
        return rc;
    }
    *out = s.page;
    return 0;
}

static int list_buckets(void *arg, struct meta_list *out, struct err *err)
{
    struct plain_view *v = arg;
    struct s3_buckets all = {0};
    int rc = s3_client_list_buckets(v->client, &all, err);

    if (rc != 0) {
        return rc;
    }
    *out = (struct meta_list){
        .entries = mem_calloc(all.count + 1, sizeof *out->entries),
        .count = all.count};
    for (size_t i = 0; i < all.count; i++) {
        out->entries[i].name = mem_strdup(all.items[i].name);
        out->entries[i].modified_ms = all.items[i].time_ms;
    }
    s3_buckets_free(&all);
    return 0;
}

static int check_bucket(void *arg, const char *bucket, struct err *err)
{
    struct plain_view *v = arg;

    return s3_client_head_bucket(v->client, bucket, err);
}

/* ---- the view ---- */

struct plain_view *plain_view_new(struct s3_client *client,
                                  struct s3_client *hasty,
                                  const struct unseal_identities *identities,
                                  const struct seal_names *names)
{
    struct plain_view *v = mem_alloc(sizeof *v);

    v->client = client;
    v->hasty = hasty;
    v->identities = identities;
    v->names = names;
    CHECK(pthread_mutex_init(&v->mutex, NULL) == 0);
    return v;
}

void plain_view_free(struct plain_view *v)
{
    CHECK(v->helpers == 0);
    pthread_mutex_destroy(&v->mutex);
    free(v);
}

struct readonly_source plain_view_source(struct plain_view *v)
{
    return (struct readonly_source){.arg = v,
                                    .buckets = list_buckets,
                                    .check_bucket = check_bucket,
                                    .list = list_objects,
                                    .open = open_object,
                                    .read = read_object,
                                    .close = close_object};
}
