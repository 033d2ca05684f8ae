#include "store/objects/tiering/away_get.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/number.h"
#include "base/text.h"
#include "base/wire.h"
#include "client/s3_client.h"
#include "crypto/md5_queue.h"
#include "meta/tables/classes/away_slice.h"
#include "object/object_bytes.h"
#include "store/keys/master_keys.h"
#include "store/objects/sse.h"
#include "store/objects/tiering/away.h"
#include "store/objects/tiering/away_loss.h"
#include "store/objects/tiering/away_outage.h"
#include "store/objects/tiering/away_remote.h"
#include "store/objects/tiering/storage_class.h"
#include "store/store.h"

/* A client's first request is small, so that the first byte comes soon. Later
 * ones grow, so that fewer round trips are needed. */
#define WINDOW_MIN ((size_t)1 << 20)
#define WINDOW_MAX ((size_t)8 << 20)
#define ATTEMPTS 2
#define WRAPPED (sizeof(uint32_t) + MASTER_WRAPPED)

struct away_get {
    struct store *store;
    struct meta_away a; /* the whole, if a slice is read */
    uint8_t wrapped[WRAPPED];
    enum away_reader reader;
    uint64_t at, left;          /* the bytes that are still to be fetched */
    uint64_t next, due;         /* the bytes that are still to be returned */
    struct s3_client *client;   /* NULL before the first request */
    struct aead_stream *stream; /* for sealed bytes */
    bool hashing;               /* all bytes are read, and their MD5 is known */
    struct digest md5;
    bool is_queued; /* @queued has the window, for @md5 */
    struct md5_bytes queued;
    size_t window_bytes;        /* for the next request */
    struct object_bytes window; /* fetched and checked */
    size_t window_at;           /* the next byte to return */
    bool absent; /* the last request found no such key or bucket */
};

/* ---- pieces ---- */

uint64_t away_pieces(const struct meta_away *a)
{
    return ((a->bytes - 1) >> a->piece_shift) + 1;
}

uint64_t away_piece_bytes(const struct meta_away *a, uint64_t i)
{
    uint64_t rest = a->bytes - (i << a->piece_shift);
    uint64_t whole = (uint64_t)1 << a->piece_shift;

    return rest < whole ? rest : whole;
}

char *away_piece_key(const struct meta_away *a, uint64_t i)
{
    char id[2 * META_AWAY_ID + 1];

    return mem_printf("%s%s-%08llx", a->key, text_hex(a->id, sizeof a->id, id),
                      (unsigned long long)i);
}

/* ---- one request ---- */

struct fetch {
    struct away_get *g;
    struct s3_get get;
    uint64_t object_bytes; /* the size that the remote's object must have */
    const char *etag;      /* ... and its ETag, without quotes, or NULL */
};

static bool has_etag(const struct s3_info *info, const char *etag)
{
    const char *sent = info->etag != NULL ? info->etag : "";

    sent += sent[0] == '"';
    return strcspn(sent, "\"") == strlen(etag) && text_starts(sent, etag);
}

static int check_head(void *arg, const struct s3_info *info, struct err *err)
{
    const struct fetch *f = arg;

    if (info->size != f->object_bytes) {
        return err_set(err, ERR_MISMATCH,
                       "the remote's copy has %llu bytes instead of %llu",
                       (unsigned long long)info->size,
                       (unsigned long long)f->object_bytes);
    }
    if (f->etag != NULL && !has_etag(info, f->etag)) {
        return err_set(err, ERR_MISMATCH,
                       "the remote's copy no longer has the ETag %s", f->etag);
    }
    return 0;
}

/* The client never delivers more than was asked for. */
static int gather(void *arg, const void *p, size_t len, struct err *err)
{
    struct object_bytes *window = &((struct fetch *)arg)->g->window;

    (void)err;
    memcpy(window->p + window->len, p, len);
    window->len += len;
    return 0;
}

/* Maps an error of the S3 client to one of away_get_take. */
static int meaning_of(int rc, const struct err *err)
{
    if (text_starts(err->text, "InvalidObjectState")) {
        return ERR_LOCKED;
    }
    return rc == ERR_NO_KEY || rc == ERR_NO_BUCKET || rc == ERR_PRECONDITION ||
                   rc == ERR_RANGE || rc == ERR_MISMATCH
               ? ERR_CORRUPT
               : ERR_UNAVAILABLE;
}

/* Gets the data key and the client, before the first request. */
static int prepare(struct away_get *g, struct err *err)
{
    static const uint8_t prefix[AEAD_PREFIX];
    uint8_t key[MASTER_KEY];
    int rc = 0;

    if (g->a.sealed && g->stream == NULL) {
        rc = master_keys_open(g->store, MASTER_S3, load_u32(g->wrapped), true,
                              g->wrapped + sizeof(uint32_t), key, err);
        g->stream = rc == 0 ? aead_stream_new(key, prefix) : NULL;
        mem_wipe(key, sizeof key);
    }
    if (!g->a.sealed && g->reader != AWAY_FOR_STORE) {
        away_note_read(g->store, &g->a);
    }
    if (rc == 0) {
        rc = away_client_get(g->store, g->a.remote, &g->client, err);
    }
    return rc == 0 ? 0 : ERR_UNAVAILABLE;
}

static int request_window(struct fetch *f, struct err *err)
{
    struct away_get *g = f->g;
    int rc = ERR_CLOSED;

    f->get.bucket = g->a.bucket;
    f->get.begin = check_head;
    f->get.sink = gather;
    f->get.arg = f;
    for (int i = 0;
         i < ATTEMPTS && (rc == ERR_CLOSED || rc == ERR_BUSY || rc == ERR_IO);
         i++) {
        g->window.len = 0;
        rc = s3_client_get_object(g->client, &f->get, err);
    }
    return rc;
}

/* Fills the window with the bytes that @f->get names. */
static int fetch(struct fetch *f, struct err *err)
{
    struct away_get *g = f->g;
    int rc = g->client == NULL ? prepare(g, err) : 0;

    if (rc == 0) {
        rc = request_window(f, err);
    }
    metric_add(metric_counter("godwit_away_read_bytes_total", NULL,
                              "Bytes of objects read from remotes."),
               g->window.len);
    if (g->a.sealed && g->reader != AWAY_FOR_STORE) {
        away_spend(g->store, g->a.place, g->window.len);
    }
    /* A transition that fails has an alarm of its own. */
    if (!g->a.sealed || g->reader != AWAY_FOR_STORE) {
        away_outage_note(g->store, &g->a, &f->get, rc, err);
    }
    g->absent = rc == ERR_NO_KEY || rc == ERR_NO_BUCKET;
    return rc == 0 ? 0 : meaning_of(rc, err);
}

/* ---- the next window ---- */

static int fill_plain(struct away_get *g, size_t room, struct err *err)
{
    const struct meta_away *a = &g->a;
    /* No If-Match: some stores compare it with the newest version's ETag. */
    struct fetch f = {
        .g = g,
        .get = {.key = a->key,
                .version = a->version[0] != '\0' ? a->version : NULL,
                .offset = a->offset + g->at,
                .length = g->left < room ? g->left : room},
        .object_bytes = a->object_bytes,
        .etag = a->etag[0] != '\0' ? a->etag : NULL};

    return fetch(&f, err);
}

static void await_hash(struct away_get *g)
{
    if (g->is_queued) {
        md5_end(&g->queued);
        g->is_queued = false;
    }
}

/* A window stays in the MD5 queue until the next one has been fetched. So a
 * migration has a window of each transfer there, and all are hashed in the time
 * of one. The last window is checked before any of its bytes is returned. */
static int hash_window(struct away_get *g, struct err *err)
{
    uint8_t sum[DIGEST_MAX];

    CHECK(!g->is_queued);
    md5_begin(&g->queued, &g->md5, g->window.p, g->window.len);
    g->is_queued = true;
    if (g->window.len < g->left) {
        return 0;
    }
    await_hash(g);
    g->hashing = false;
    digest_final(&g->md5, sum);
    return memcmp(sum, g->a.md5, sizeof g->a.md5) == 0
               ? 0
               : err_set(err, ERR_CORRUPT, "the bytes do not match their MD5");
}

/* Decrypts the window, which begins with segment @number, in place. */
static int open_segments(struct away_get *g, uint64_t number, struct err *err)
{
    uint64_t last = (g->a.bytes - 1) / AEAD_SEGMENT;
    struct object_bytes *w = &g->window;
    size_t plain = 0;

    for (size_t at = 0; at < w->len; at += SSE_SEALED, number++) {
        size_t len = w->len - at < SSE_SEALED ? w->len - at : SSE_SEALED;
        if (aead_stream_open(g->stream, (uint32_t)number, number == last,
                             w->p + at, len, w->p + at, NULL) != 0) {
            return err_set(err, ERR_CORRUPT,
                           "segment %llu differs from what was stored",
                           (unsigned long long)number);
        }
        memmove(w->p + plain, w->p + at, len - AEAD_TAG);
        plain += len - AEAD_TAG;
    }
    w->len = plain;
    return 0;
}

static int fill_sealed(struct away_get *g, size_t room, struct err *err)
{
    uint64_t piece = g->at >> g->a.piece_shift;
    uint64_t in_piece = g->at - (piece << g->a.piece_shift);
    uint64_t size = sse_sealed_bytes(away_piece_bytes(&g->a, piece));
    uint64_t begin = in_piece / AEAD_SEGMENT * SSE_SEALED;
    size_t skip = (size_t)(in_piece % AEAD_SEGMENT);
    uint64_t segments = (skip + g->left - 1) / AEAD_SEGMENT + 1;
    char *key = away_piece_key(&g->a, piece);
    struct fetch f = {
        .g = g, .get = {.key = key, .offset = begin}, .object_bytes = size};
    int rc;

    segments = segments < room / SSE_SEALED ? segments : room / SSE_SEALED;
    f.get.length = segments * SSE_SEALED < size - begin ? segments * SSE_SEALED
                                                        : size - begin;
    rc = fetch(&f, err);
    free(key);
    if (rc == 0) {
        rc = open_segments(g, g->at / AEAD_SEGMENT, err);
    }
    g->window_at = skip;
    if (g->window.len > skip + g->left) {
        g->window.len = skip + (size_t)g->left;
    }
    return rc;
}

static int fetch_window(struct away_get *g, struct err *err)
{
    /* The range may begin and end inside a segment. */
    uint64_t need = sse_sealed_bytes(g->left) + 2 * SSE_SEALED;
    size_t wanted = need < g->window_bytes ? (size_t)need : g->window_bytes;
    size_t least = wanted < WINDOW_MIN ? wanted : WINDOW_MIN;

    if (!away_buffer_new(g->store, least, wanted, &g->window)) {
        return err_set(err, ERR_NOMEM, "no memory for a read");
    }
    return g->a.sealed ? fill_sealed(g, g->window.room, err)
                       : fill_plain(g, g->window.room, err);
}

static int fill(struct away_get *g, struct err *err)
{
    struct object_bytes previous = g->window;
    int rc;

    if (!g->is_queued) {
        away_buffer_free(g->store, &previous);
    }
    g->window = (struct object_bytes){0};
    g->window_at = 0;
    rc = fetch_window(g, err);
    await_hash(g);
    away_buffer_free(g->store, &previous);
    if (rc == 0 && g->hashing) {
        rc = hash_window(g, err);
    }
    if (rc != 0) {
        away_buffer_free(g->store, &g->window);
        g->window_at = 0;
        return rc;
    }
    g->at += g->window.len - g->window_at;
    g->left -= g->window.len - g->window_at;
    g->window_bytes *= g->window_bytes < WINDOW_MAX ? 2 : 1;
    return 0;
}

static void record_loss(const struct away_get *g)
{
    struct err err = {{0}};

    if (away_loss_set(g->store, &g->a,
                      g->absent ? META_AWAY_MISSING : META_AWAY_DAMAGED,
                      &err) != 0) {
        log_line(LOG_WARN, "could not record a loss at a remote", "class",
                 g->a.place, "err", err.text, NULL);
    }
}

/* A client learns what went wrong, and the operator learns where. */
static int report(const struct away_get *g, int rc, const struct err *why,
                  struct err *err)
{
    if (g->reader == AWAY_FOR_STORE) {
        return err_set(err, rc, "remote %s: %s", g->a.remote, why->text);
    }
    if (rc == ERR_LOCKED) {
        return err_set(err, rc, "the object is archived; restore it first");
    }
    metric_add(metric_counter("godwit_away_read_errors_total", NULL,
                              "Failed reads of objects from remotes."),
               1);
    log_line(rc == ERR_CORRUPT ? LOG_ERROR : LOG_WARN,
             "could not read an object from a remote", "remote", g->a.remote,
             "bucket", g->a.bucket, "err", why->text, NULL);
    return err_set(
        err, rc, "the store that holds the object's data %s",
        rc == ERR_CORRUPT ? "has lost or changed it" : "is not available");
}

/* ---- reading ---- */

int away_get_open(struct store *store, const struct meta_away *a,
                  uint64_t offset, uint64_t length, enum away_reader reader,
                  struct away_get **out, struct err *err)
{
    struct away_get *g;

    if (offset > a->bytes || length > a->bytes - offset) {
        return err_set(err, ERR_RANGE,
                       "the range of %llu bytes at offset %llu extends past "
                       "the end at %llu",
                       (unsigned long long)length, (unsigned long long)offset,
                       (unsigned long long)a->bytes);
    }
    if (a->sealed && a->wrapped.len != WRAPPED) {
        return err_set(err, ERR_CORRUPT, "manifest: its data key is damaged");
    }
    g = mem_alloc(sizeof *g);
    g->store = store;
    g->a = *a;
    g->a.copy = g->a.wrapped = (struct command_bytes){0};
    if (a->sealed) {
        memcpy(g->wrapped, a->wrapped.p, WRAPPED);
    }
    g->reader = reader;
    g->window_bytes = WINDOW_MIN;
    if (away_slice_is(a)) {
        away_slice_widen(&g->a);
        offset += a->offset;
        g->window_bytes *= 2; /* so that a device's part takes one request */
    }
    if (reader == AWAY_FOR_STORE) { /* nobody waits for its first byte */
        g->window_bytes = WINDOW_MAX;
    }
    g->at = g->next = offset;
    g->left = g->due = length;
    g->hashing = a->has_md5 && length == a->bytes;
    if (g->hashing) {
        digest_init(&g->md5, DIGEST_MD5);
    }
    *out = g;
    return 0;
}

void away_get_read_ahead(struct away_get *g, uint64_t bytes)
{
    uint64_t end = g->next + g->due;

    CHECK(g->a.sealed);
    CHECK(end <= g->a.bytes);
    end += smaller_u64(bytes, g->a.bytes - end);
    if (end > g->at + g->left) {
        g->left = end - g->at;
    }
}

bool away_get_continue(struct away_get *g, const struct meta_away *a,
                       uint64_t length)
{
    if (!away_slice_is(a) || memcmp(a->id, g->a.id, sizeof a->id) != 0 ||
        a->object_bytes != g->a.bytes || g->due > 0 || a->offset != g->next ||
        length > a->bytes) {
        return false;
    }
    g->due = length;
    away_get_read_ahead(g, 0);
    return true;
}

/* Returns true if a new read must be refused for the class's daily limit. */
static bool is_over_limit(const struct away_get *g)
{
    struct classes all = {0};
    const struct storage_class *c;
    bool over;

    if (g->client != NULL || !g->a.sealed || g->reader != AWAY_FOR_CLIENT ||
        classes_read(g->store, true, &all, NULL) != 0) {
        return false;
    }
    c = classes_find(&all, g->a.place);
    over = c != NULL && c->read_max > 0 &&
           away_spend(g->store, c->name, 0) >= c->read_max;
    classes_free(&all);
    return over;
}

int away_get_take(struct away_get *g, size_t max, struct object_bytes *out,
                  struct err *err)
{
    struct err why = {{0}};
    size_t n;

    *out = (struct object_bytes){0};
    if (is_over_limit(g)) {
        return err_set(err, ERR_LIMIT,
                       "the storage class %s has reached its daily read limit",
                       g->a.place);
    }
    if (g->window_at == g->window.len && g->due > 0) {
        int rc = fill(g, &why);
        if (rc == ERR_CORRUPT && g->a.sealed) {
            record_loss(g);
        }
        if (rc != 0) {
            return report(g, rc, &why, err);
        }
    }
    n = (size_t)smaller_u64(g->window.len - g->window_at,
                            smaller_u64(max, g->due));
    if (n == 0) {
        return 0;
    }
    if (!object_bytes_new(g->store->objects, n, false, out)) {
        return err_set(err, ERR_NOMEM, "no memory for a read");
    }
    memcpy(out->p, g->window.p + g->window_at, n);
    out->len = n;
    g->window_at += n;
    g->next += n;
    g->due -= n;
    return 0;
}

int away_get_check(struct store *store, const struct meta_away *a,
                   uint64_t offset, uint64_t length,
                   const struct away_pace *pace, struct err *err)
{
    struct away_get *g = NULL;
    int rc = away_get_open(store, a, offset, length, AWAY_FOR_STORE, &g, err);

    while (rc == 0 && length > 0) {
        struct object_bytes b;
        rc = away_get_take(g, WINDOW_MIN, &b, err);
        if (rc == 0) {
            length -= b.len;
            if (pace != NULL && !pace->moved(pace->arg, b.len)) {
                rc = err_set(err, ERR_CLOSED, "the transfer was stopped");
            }
            object_bytes_free(store->objects, &b);
        }
    }
    away_get_close(g);
    return rc;
}

const struct meta_away *away_get_place(const struct away_get *g)
{
    return &g->a;
}

void away_get_close(struct away_get *g)
{
    if (g == NULL) {
        return;
    }
    if (g->is_queued) {
        md5_cancel(&g->queued);
    }
    away_buffer_free(g->store, &g->window);
    away_client_put(g->store, g->client);
    aead_stream_free(g->stream);
    digest_free(&g->md5);
    mem_wipe(g->wrapped, sizeof g->wrapped);
    free(g);
}
