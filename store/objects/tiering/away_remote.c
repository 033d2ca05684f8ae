#include "store/objects/tiering/away_remote.h"

#include <pthread.h>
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
#include "base/units.h"
#include "base/wire.h"
#include "client/s3_client.h"
#include "meta/tables/replication/meta_link.h"
#include "object/object_bytes.h"
#include "store/keys/remote.h"
#include "store/objects/tiering/away.h"
#include "store/store.h"

/* A request fails when nothing has moved for this long. */
#define STALL_MS 30000
#define READERS 16 /* reads from one remote that run at once */
/* Reads from one remote, or copies from all, that may wait for their turn. */
#define WAITING_MAX 4096
/* Read buffers may take one part in this many of the memory pool. */
#define POOL_PARTS 8
/* Each copy fills a chunk, so there is one for this many of --workers. */
#define WORKERS_PER_COPIER 4

struct client {
    struct list_node node;
    char *remote;
    struct buf settings; /* the address and the key that it was made with */
    struct s3_client *s3;
    unsigned users;
    bool outdated; /* it is freed when its last user is done */
};

/* What belongs to the name of a remote or of a place. */
struct named {
    struct list_node node;
    char *name;
    struct workers *workers;     /* of a remote */
    uint64_t day, bytes;         /* of a place */
    _Atomic uint64_t trusted_ms; /* of the prefix of a class */
};

struct away {
    pthread_mutex_t mutex; /* guards all below */
    struct list_node clients, remotes, places;
    bool left;
    size_t buffer_bytes;
    struct workers *copiers; /* NULL before the first copy */
    void (*on_read)(void *arg, const struct meta_away *a);
    void *on_read_arg;
};

struct away *away_new(void)
{
    struct away *away = mem_alloc(sizeof *away);

    CHECK(pthread_mutex_init(&away->mutex, NULL) == 0);
    list_init(&away->clients);
    list_init(&away->remotes);
    list_init(&away->places);
    return away;
}

static void client_free(struct client *c)
{
    list_remove(&c->node);
    s3_client_free(c->s3);
    buf_free(&c->settings);
    free(c->remote);
    free(c);
}

static void named_free_all(struct list_node *list)
{
    struct list_node *node;

    while ((node = list_pop(list)) != NULL) {
        struct named *n = LIST_OF(node, struct named, node);
        workers_free(n->workers);
        free(n->name);
        free(n);
    }
}

void away_leave(struct away *away)
{
    struct list_node remotes;
    struct workers *copiers;

    list_init(&remotes);
    pthread_mutex_lock(&away->mutex);
    away->left = true;
    LIST_EACH (node, &away->clients) {
        s3_client_break(LIST_OF(node, struct client, node)->s3);
    }
    list_move(&remotes, &away->remotes);
    copiers = away->copiers;
    away->copiers = NULL;
    pthread_mutex_unlock(&away->mutex);
    workers_free(copiers);
    named_free_all(&remotes);
}

void away_free(struct away *away)
{
    workers_free(away->copiers);
    named_free_all(&away->remotes);
    named_free_all(&away->places);
    LIST_EACH_SAFE (node, &away->clients) {
        client_free(LIST_OF(node, struct client, node));
    }
    pthread_mutex_destroy(&away->mutex);
    free(away);
}

/* ---- clients ---- */

static void put_settings(const struct meta_remote *r, struct buf *out)
{
    put_text(out, r->url);
    put_text(out, r->region);
    put_text(out, r->access_key);
    put_blob(out, r->secret, r->secret_len);
    put_blob(out, r->ca, strlen(r->ca));
}

/* Takes the client of @remote that has these settings, and retires any other.
 * The mutex is held. */
static struct s3_client *take_client(struct away *away, const char *remote,
                                     const struct buf *settings)
{
    struct s3_client *found = NULL;

    LIST_EACH_SAFE (node, &away->clients) {
        struct client *c = LIST_OF(node, struct client, node);
        if (c->outdated || strcmp(c->remote, remote) != 0) {
            continue;
        }
        if (found == NULL && c->settings.len == settings->len &&
            memcmp(c->settings.data, settings->data, settings->len) == 0) {
            c->users++;
            found = c->s3;
        } else if (c->users > 0) {
            c->outdated = true;
        } else {
            client_free(c);
        }
    }
    return found;
}

/* Makes a client, which takes over @settings. */
static int add_client(struct store *store, const struct meta_remote *r,
                      struct buf *settings, struct s3_client **out,
                      struct err *err)
{
    struct away *away = store->away;
    struct client *c;
    int rc = remote_client(store, r, STALL_MS, out, err);

    if (rc != 0) {
        return rc;
    }
    c = mem_alloc(sizeof *c);
    c->remote = mem_strdup(r->name);
    c->settings = *settings;
    *settings = (struct buf){0};
    c->s3 = *out;
    c->users = 1;
    pthread_mutex_lock(&away->mutex);
    list_push(&away->clients, &c->node);
    if (away->left) {
        s3_client_break(c->s3);
    }
    pthread_mutex_unlock(&away->mutex);
    return 0;
}

int away_client_get(struct store *store, const char *remote,
                    struct s3_client **out, struct err *err)
{
    struct meta_remote r = {0};
    struct buf settings = {0};
    struct s3_client *found;
    int rc = meta_remote_get(store->meta, remote, &r, err);

    if (rc != 0) {
        return rc;
    }
    put_settings(&r, &settings);
    pthread_mutex_lock(&store->away->mutex);
    found = take_client(store->away, remote, &settings);
    pthread_mutex_unlock(&store->away->mutex);
    if (found != NULL) {
        *out = found;
    } else {
        rc = add_client(store, &r, &settings, out, err);
    }
    buf_free(&settings);
    meta_remote_free(&r);
    return rc;
}

void away_client_put(struct store *store, struct s3_client *client)
{
    pthread_mutex_lock(&store->away->mutex);
    LIST_EACH_SAFE (node, &store->away->clients) {
        struct client *c = LIST_OF(node, struct client, node);
        if (c->s3 == client && --c->users == 0 && c->outdated) {
            client_free(c);
        }
    }
    pthread_mutex_unlock(&store->away->mutex);
}

static int discard(void *arg, const void *p, size_t len, struct err *err)
{
    (void)arg;
    (void)p;
    (void)len;
    (void)err;
    return 0;
}

int away_read_byte(struct s3_client *client, const char *bucket,
                   const char *key, const char *version, uint64_t offset,
                   struct err *err)
{
    const struct s3_get get = {.bucket = bucket,
                               .key = key,
                               .version = version,
                               .offset = offset,
                               .length = 1,
                               .sink = discard};

    return s3_client_get_object(client, &get, err);
}

int away_confirm_absent(struct s3_client *client, const char *bucket,
                        const char *key, const char *version, struct err *err)
{
    int rc = away_read_byte(client, bucket, key, version, 0, err);

    if (rc == 0) {
        return err_set(err, ERR_IO,
                       "HEAD reports an object as missing, but GET returns it");
    }
    return rc == ERR_NO_KEY ? 0 : rc;
}

/* ---- threads ---- */

/* Finds the entry of @name, or adds it. The mutex is held. */
static struct named *named_in(struct list_node *list, const char *name)
{
    struct named *n;

    LIST_EACH (node, list) {
        n = LIST_OF(node, struct named, node);
        if (strcmp(n->name, name) == 0) {
            return n;
        }
    }
    n = mem_alloc(sizeof *n);
    n->name = mem_strdup(name);
    list_push(list, &n->node);
    return n;
}

struct workers *away_workers(struct store *store, const char *remote)
{
    struct away *away = store->away;
    struct workers *workers = store->workers;

    pthread_mutex_lock(&away->mutex);
    if (!away->left) {
        struct named *n = named_in(&away->remotes, remote);
        if (n->workers == NULL) {
            n->workers = workers_new("remote read", READERS, WAITING_MAX);
        }
        workers = n->workers;
    }
    pthread_mutex_unlock(&away->mutex);
    return workers;
}

struct workers *away_copiers(struct store *store)
{
    unsigned threads =
        (unsigned)(store->options->workers + WORKERS_PER_COPIER - 1) /
        WORKERS_PER_COPIER;
    struct away *away = store->away;
    struct workers *workers;

    pthread_mutex_lock(&away->mutex);
    if (!away->left && away->copiers == NULL) {
        away->copiers = workers_new("remote copy", threads, WAITING_MAX);
    }
    workers = away->left ? store->workers : away->copiers;
    pthread_mutex_unlock(&away->mutex);
    return workers;
}

/* ---- memory ---- */

bool away_buffer_new(struct store *store, size_t least, size_t wanted,
                     struct object_bytes *out)
{
    struct away *away = store->away;
    bool made;

    pthread_mutex_lock(&away->mutex);
    made =
        (wanted > least &&
         away->buffer_bytes + wanted <= pool_budget(store->pool) / POOL_PARTS &&
         object_bytes_new(store->objects, wanted, true, out)) ||
        object_bytes_new(store->objects, least, false, out);
    away->buffer_bytes += made ? out->room : 0;
    pthread_mutex_unlock(&away->mutex);
    return made;
}

void away_buffer_free(struct store *store, struct object_bytes *b)
{
    if (b->p == NULL) {
        return;
    }
    pthread_mutex_lock(&store->away->mutex);
    store->away->buffer_bytes -= b->room;
    pthread_mutex_unlock(&store->away->mutex);
    object_bytes_free(store->objects, b);
}

/* ---- what is read ---- */

uint64_t away_spend(struct store *store, const char *place, uint64_t bytes)
{
    uint64_t day = clock_real_ms() / DAY_MS, sum;
    struct named *n;

    pthread_mutex_lock(&store->away->mutex);
    n = named_in(&store->away->places, place);
    sum = n->bytes = (n->day == day ? n->bytes : 0) + bytes;
    n->day = day;
    pthread_mutex_unlock(&store->away->mutex);
    return sum;
}

_Atomic uint64_t *away_rules_trust(struct store *store, const char *prefix)
{
    struct named *n;

    pthread_mutex_lock(&store->away->mutex);
    n = named_in(&store->away->places, prefix);
    pthread_mutex_unlock(&store->away->mutex);
    return &n->trusted_ms;
}

void away_on_read(struct store *store,
                  void (*fn)(void *arg, const struct meta_away *a), void *arg)
{
    pthread_mutex_lock(&store->away->mutex);
    store->away->on_read = fn;
    store->away->on_read_arg = arg;
    pthread_mutex_unlock(&store->away->mutex);
}

void away_note_read(struct store *store, const struct meta_away *a)
{
    pthread_mutex_lock(&store->away->mutex);
    if (store->away->on_read != NULL) {
        store->away->on_read(store->away->on_read_arg, a);
    }
    pthread_mutex_unlock(&store->away->mutex);
}
