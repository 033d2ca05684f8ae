#include "store/objects/store_get.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/tables/classes/command_away.h"
#include "object/object_get.h"
#include "store/objects/away_get.h"
#include "store/objects/away_remote.h"
#include "store/objects/sse.h"
#include "store/store.h"

/* Segments of a sealed run that are read at once, and at most opened at once,
 * whoever wants more: with their tags they fit into a buffer of 1 MiB. */
#define AHEAD_SEGMENTS 15
#define SEALED_TAKE_MAX (AHEAD_SEGMENTS * AEAD_SEGMENT)

static void close_run(struct store_get *s)
{
    if (s->get != NULL) {
        object_get_close(s->get);
        s->get = NULL;
    }
    away_get_close(s->away);
    s->away = NULL;
    meta_part_free(&s->part);
    aead_stream_free(s->stream);
    s->stream = NULL;
    if (s->ahead.p != NULL) {
        object_bytes_free(s->store->objects, &s->ahead);
    }
    s->ahead_at = 0;
    s->bytes = NULL;
    s->segment_left = 0;
}

/* Opens a range of the run's stored bytes. They are at the remote of @a unless
 * that is NULL or has a restored copy. */
static int open_stored(struct store_get *s, const struct meta_away *a,
                       const struct command_bytes *manifest, uint64_t offset,
                       uint64_t length, struct err *err)
{
    if (a == NULL || a->copy.len > 0) {
        return object_get_open(s->store->objects, manifest->p, manifest->len,
                               offset, length, &s->get, err);
    }
    return away_get_open(s->store, a, offset, length,
                         s->for_store ? AWAY_FOR_STORE
                         : s->begun   ? AWAY_GOES_ON
                                      : AWAY_FOR_CLIENT,
                         &s->away, err);
}

static int take_stored(struct store_get *s, size_t max,
                       struct object_bytes *out, struct err *err)
{
    return s->away != NULL ? away_get_take(s->away, max, out, err)
                           : object_get_take(s->get, max, out, err);
}

/* The key of the run at hand: the object's, or its part's. */
static int start_stream(struct store_get *s, struct err *err)
{
    static const uint8_t prefix[AEAD_PREFIX] = {0};
    uint8_t key[AEAD_KEY];

    if (s->object->parts == 0) {
        s->stream = aead_stream_new(s->key, prefix);
    } else if (sse_part_key(s->key, s->part.check, key)) {
        s->stream = aead_stream_new(key, prefix);
        mem_wipe(key, sizeof key);
    } else {
        return err_set(err, ERR_CORRUPT,
                       "the salt of an encrypted part is missing");
    }
    if (s->segment == NULL) {
        s->segment = mem_alloc(SSE_SEALED);
    }
    return 0;
}

/* Open the segments of a run that hold s->run_left bytes from s->run_offset. */
static int open_sealed(struct store_get *s, const struct meta_away *a,
                       const struct command_bytes *manifest, struct err *err)
{
    uint64_t first = s->run_offset / AEAD_SEGMENT;
    uint64_t last = (s->run_offset + s->run_left - 1) / AEAD_SEGMENT;
    uint64_t end = (last + 1) * SSE_SEALED;
    uint64_t sealed = sse_sealed_bytes(s->run_size);
    int rc = start_stream(s, err);

    if (rc != 0) {
        return rc;
    }
    end = end < sealed ? end : sealed;
    return open_stored(s, a, manifest, first * SSE_SEALED,
                       end - first * SSE_SEALED, err);
}

/* Opens s->run_left bytes from s->run_offset of the run with this manifest. */
static int open_manifest(struct store_get *s,
                         const struct command_bytes *manifest, struct err *err)
{
    struct meta_away decoded;
    const struct meta_away *a = NULL;

    if (command_is_away(manifest->p, manifest->len)) {
        if (!command_away_decode(manifest->p, manifest->len, &decoded)) {
            return err_set(err, ERR_CORRUPT, "manifest: it is damaged");
        }
        a = &decoded;
    }
    /* Another store's bytes are not encrypted with our key. */
    if (s->key != NULL && (a == NULL || a->sealed)) {
        return open_sealed(s, a, manifest, err);
    }
    return open_stored(s, a, manifest, s->run_offset, s->run_left, err);
}

/* Gives the next @len bytes of the run as they lie: where they were read to, or
 * in s->segment when they come in pieces. */
static int take_segment(struct store_get *s, size_t len, const uint8_t **out,
                        struct err *err)
{
    size_t have = 0;

    while (have < len) {
        size_t left = s->ahead.len - s->ahead_at;
        size_t n = left < len - have ? left : len - have;
        if (n == len) {
            *out = s->ahead.p + s->ahead_at;
            s->ahead_at += n;
            return 0;
        }
        if (n > 0) {
            memcpy(s->segment + have, s->ahead.p + s->ahead_at, n);
            s->ahead_at += n;
            have += n;
        } else {
            int rc;
            object_bytes_free(s->store->objects, &s->ahead);
            s->ahead_at = 0;
            rc = take_stored(s, AHEAD_SEGMENTS * SSE_SEALED, &s->ahead, err);
            if (rc != 0) {
                return rc;
            }
            if (s->ahead.len == 0) {
                return err_set(err, ERR_CORRUPT,
                               "the encrypted data is too short");
            }
        }
    }
    *out = s->segment;
    return 0;
}

/* Read the segment that holds s->run_offset and open it: to @whole when that is
 * not NULL, else to where s->bytes shows what is wanted of it. */
static int next_segment(struct store_get *s, uint8_t *whole, struct err *err)
{
    uint64_t number = s->run_offset / AEAD_SEGMENT;
    uint64_t start = number * AEAD_SEGMENT;
    uint64_t rest = s->run_size - start;
    size_t plain = rest < AEAD_SEGMENT ? (size_t)rest : AEAD_SEGMENT;
    size_t skip = (size_t)(s->run_offset - start);
    const uint8_t *sealed = s->segment;
    int rc = take_segment(s, plain + AEAD_TAG, &sealed, err);

    if (rc != 0) {
        return rc;
    }
    if (aead_stream_open(s->stream, (uint32_t)number, plain < AEAD_SEGMENT,
                         sealed, plain + AEAD_TAG,
                         whole != NULL ? whole : s->segment, err) != 0) {
        return err_wrap(err, ERR_CORRUPT, "segment %llu",
                        (unsigned long long)number);
    }
    s->bytes = s->segment + skip;
    s->segment_left = whole != NULL ? 0 : plain - skip;
    return 0;
}

/* Fill @out to @max bytes of a sealed run, which has them. Whole segments are
 * opened where they go, parts of one by way of s->segment. */
static int take_sealed(struct store_get *s, size_t max,
                       struct object_bytes *out, struct err *err)
{
    while (out->len < max) {
        size_t wanted = max - out->len;
        size_t n = s->segment_left;
        int rc = 0;
        if (n == 0 && s->run_offset % AEAD_SEGMENT == 0 &&
            wanted >= AEAD_SEGMENT) {
            rc = next_segment(s, out->p + out->len, err);
            n = AEAD_SEGMENT;
        } else {
            if (n == 0) {
                rc = next_segment(s, NULL, err);
            }
            n = s->segment_left < wanted ? s->segment_left : wanted;
            if (rc == 0) {
                memcpy(out->p + out->len, s->bytes, n);
                s->bytes += n;
                s->segment_left -= n;
            }
        }
        if (rc != 0) {
            return rc;
        }
        out->len += n;
        s->run_offset += n;
    }
    return 0;
}

/* Open the run that holds s->offset. */
static int open_run(struct store_get *s, struct err *err)
{
    const struct meta_object *o = s->object;
    const uint8_t *inline_bytes = o->inline_bytes;
    const uint8_t *manifest = o->manifest;
    size_t manifest_len = o->manifest_len;
    uint64_t start = 0;
    uint64_t size = o->size_bytes;

    close_run(s);
    if (o->parts > 0) {
        int rc =
            meta_part_at(s->store->meta, o->body, s->offset, &s->part, err);
        if (rc != 0) {
            return rc;
        }
        inline_bytes = s->part.inline_bytes;
        manifest = s->part.manifest;
        manifest_len = s->part.manifest_len;
        start = s->part.offset;
        size = s->part.size_bytes;
    }
    if (s->offset < start || s->offset - start >= size ||
        (manifest == NULL && inline_bytes == NULL)) {
        return err_set(err, ERR_CORRUPT,
                       "the object has no data at offset %llu",
                       (unsigned long long)s->offset);
    }
    s->run_left = size - (s->offset - start);
    s->run_left = s->run_left > s->left ? s->left : s->run_left;
    s->run_offset = s->offset - start;
    s->run_size = size;
    if (manifest == NULL) {
        s->bytes = inline_bytes + (s->offset - start);
        return 0;
    }
    return open_manifest(s, &(struct command_bytes){manifest, manifest_len},
                         err);
}

static void advance(struct store_get *s, size_t n)
{
    s->begun = s->begun || n > 0;
    s->offset += n;
    s->left -= n;
    s->run_left -= n;
}

int store_get_take(struct store_get *s, size_t max, struct object_bytes *out,
                   struct err *err)
{
    int rc = 0;

    *out = (struct object_bytes){0};
    if (s->left == 0) {
        return 0;
    }
    if (s->run_left == 0) {
        rc = open_run(s, err);
        if (rc != 0) {
            s->run_left = 0;
            return rc;
        }
    }
    max = max < s->run_left ? max : (size_t)s->run_left;
    if (s->stream != NULL) {
        max = max < SEALED_TAKE_MAX ? max : SEALED_TAKE_MAX;
        if (!object_bytes_new(s->store->objects, max, false, out)) {
            return err_set(err, ERR_NOMEM, "no memory for a read");
        }
        rc = take_sealed(s, max, out, err);
        if (rc != 0) {
            object_bytes_free(s->store->objects, out);
        }
    } else if (s->bytes == NULL) {
        rc = take_stored(s, max, out, err);
    } else if (object_bytes_new(s->store->objects, max, false, out)) {
        memcpy(out->p, s->bytes, max);
        s->bytes += max;
        out->len = max;
    } else {
        rc = err_set(err, ERR_NOMEM, "no memory for a read");
    }
    if (rc != 0) {
        return rc;
    }
    if (out->len == 0) {
        return err_set(err, ERR_CORRUPT,
                       "the stored data is shorter than the object");
    }
    advance(s, out->len);
    return 0;
}

size_t store_get_now(struct store_get *s, void *out, size_t max)
{
    size_t n;

    if (s->left == 0 || s->key != NULL) {
        return 0;
    }
    if (s->run_left == 0 && open_run(s, NULL) != 0) {
        s->run_left = 0;
        return 0;
    }
    n = max < s->run_left ? max : (size_t)s->run_left;
    if (s->bytes != NULL) {
        memcpy(out, s->bytes, n);
        s->bytes += n;
    } else {
        n = s->get != NULL ? object_get_now(s->get, out, n) : 0;
    }
    advance(s, n);
    return n;
}

struct workers *store_get_workers(struct store_get *s)
{
    if (s->left > 0 && s->run_left == 0 && open_run(s, NULL) != 0) {
        s->run_left = 0; /* store_get_take tries again, and reports the error */
    }
    return s->away != NULL
               ? away_workers(s->store, away_get_place(s->away)->remote)
               : s->store->workers;
}

void store_get_close(struct store_get *s)
{
    close_run(s);
    if (s->segment != NULL) {
        mem_wipe(s->segment, SSE_SEALED);
        free(s->segment);
        s->segment = NULL;
    }
}
