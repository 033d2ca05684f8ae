#include "store/objects/store_get.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/tables/classes/away_slice.h"
#include "meta/tables/objects/meta_runs.h"
#include "object/object_get.h"
#include "store/objects/sse.h"
#include "store/objects/tiering/away_get.h"
#include "store/objects/tiering/away_loss.h"
#include "store/objects/tiering/away_remote.h"
#include "store/store.h"

/* Segments of a sealed run that are read at once, and at most opened at once,
 * whoever wants more: with their tags they fit into a buffer of 1 MiB. */
#define AHEAD_SEGMENTS 15
#define SEALED_TAKE_MAX (AHEAD_SEGMENTS * AEAD_SEGMENT)
/* An I/O loop can copy the rows of this many parts in about a millisecond. */
#define LOOP_PARTS_MAX 2000

static void close_remote(struct store_get *s)
{
    away_get_close(s->away);
    s->away = NULL;
}

/* A reader of sealed bytes stays, because it may have fetched the next part. */
static void close_run(struct store_get *s)
{
    if (s->get != NULL) {
        object_get_close(s->get);
        s->get = NULL;
    }
    if (s->away != NULL && !away_get_place(s->away)->sealed) {
        close_remote(s);
    }
    aead_stream_free(s->stream);
    s->stream = NULL;
    if (s->ahead.p != NULL) {
        object_bytes_free(s->store->objects, &s->ahead);
    }
    s->ahead_at = 0;
    s->bytes = NULL;
    s->segment_left = 0;
    s->has_failed_to_open = false;
}

static int open_remote(struct store_get *s, const struct meta_away *a,
                       uint64_t offset, uint64_t length, struct err *err)
{
    enum away_reader client = s->begun ? AWAY_GOES_ON : AWAY_FOR_CLIENT;

    if (s->away == NULL || offset > 0 ||
        !away_get_continue(s->away, a, length)) {
        int rc;
        close_remote(s);
        rc = away_get_open(s->store, a, offset, length,
                           s->for_store ? AWAY_FOR_STORE : client, &s->away,
                           err);
        if (rc != 0) {
            return rc;
        }
    }
    if (away_slice_is(a)) {
        away_get_read_ahead(s->away, s->left - s->run_left);
    }
    return 0;
}

/* Opens a range of the run's stored bytes. They are at the remote of @a unless
 * that is NULL or has a restored copy that can be read. */
static int open_stored(struct store_get *s, const struct meta_away *a,
                       const struct command_bytes *manifest, uint64_t offset,
                       uint64_t length, struct err *err)
{
    int rc;

    if (a != NULL && (a->copy.len == 0 || s->avoids_copies)) {
        return open_remote(s, a, offset, length, err);
    }
    close_remote(s);
    rc = object_get_open(s->store->objects, manifest->p, manifest->len, offset,
                         length, &s->get, err);
    /* Bytes that are decrypted here are checked by their tags. */
    if (rc == 0 && s->is_copy && s->stream == NULL) {
        object_get_check_first(s->get);
    }
    return rc;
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
        s->has_failed_to_open = true;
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

/* Returns the manifest of the current run. It is NULL for inline bytes. */
static struct command_bytes current_manifest(const struct store_get *s)
{
    if (s->object->parts > 0 || s->part.manifest != NULL) {
        return (struct command_bytes){s->part.manifest, s->part.manifest_len};
    }
    return (struct command_bytes){s->object->manifest, s->object->manifest_len};
}

static struct pin_run current_run(const struct store_get *s)
{
    struct command_bytes manifest = current_manifest(s);

    return read_plan_run(manifest.p, manifest.len);
}

/* Sets s->part to the part that holds s->offset. The catalogue goes before the
 * plan, because the run that it names cannot be given up as garbage. */
static int find_part(struct store_get *s, struct err *err)
{
    struct meta *meta = s->store->meta;
    uint64_t body = s->object->body, end = s->offset + s->left;
    struct meta_part planned = {0};
    bool is_planned = read_plan_seek(&s->plan, s->offset, &planned);
    int rc;

    meta_part_free(&s->part);
    rc = meta_part_at(meta, body, s->offset, &s->part, is_planned ? NULL : err);
    if (rc != 0 && is_planned) {
        s->part = planned;
        return 0;
    }
    meta_part_free(&planned);
    if (rc != 0 || s->for_store || s->begun || s->plan.count > 0 ||
        end <= s->part.offset + s->part.size_bytes) {
        return rc;
    }
    return read_plan_load(&s->plan, meta, body, s->part.number, end, err);
}

/* Open the run that holds s->offset. */
static int open_run(struct store_get *s, struct err *err)
{
    const struct meta_object *o = s->object;
    const uint8_t *inline_bytes = o->inline_bytes;
    struct command_bytes manifest;
    uint64_t start = 0;
    uint64_t size = o->size_bytes;

    close_run(s);
    if (o->parts > 0) {
        int rc = find_part(s, err);
        if (rc != 0) {
            return rc;
        }
        inline_bytes = s->part.inline_bytes;
        start = s->part.offset;
        size = s->part.size_bytes;
    }
    manifest = current_manifest(s);
    if (s->pin != NULL) {
        pin_advance(s->pin, current_run(s), s->plan.passed);
    }
    if (s->offset < start || s->offset - start >= size ||
        (manifest.p == NULL && inline_bytes == NULL)) {
        return err_set(err, ERR_CORRUPT,
                       "the object has no data at offset %llu",
                       (unsigned long long)s->offset);
    }
    s->run_left = size - (s->offset - start);
    s->run_left = s->run_left > s->left ? s->left : s->run_left;
    s->run_offset = s->offset - start;
    s->run_size = size;
    if (manifest.p == NULL) {
        s->bytes = inline_bytes + (s->offset - start);
        return 0;
    }
    return open_manifest(s, &manifest, err);
}

static void advance(struct store_get *s, size_t n)
{
    s->begun = s->begun || n > 0;
    s->offset += n;
    s->left -= n;
    s->run_left -= n;
    /* A read that ends with its first bytes does not pay for a pin. */
    if (n == 0 || s->left == 0 || s->for_store) {
        return;
    }
    if (s->pin == NULL) {
        s->pin = pin_new(s->store->objects, current_run(s), s->plan.runs,
                         s->plan.count);
    } else {
        pin_renew(s->pin);
    }
}

static int take_from_run(struct store_get *s, size_t max,
                         struct object_bytes *out, struct err *err)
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

/* A pin gives way to an erasure and to a lack of space. If the object was only
 * recoded or tiered, another run has the same bytes. Returns true if the read
 * has changed over to such a run. */
static bool follow_moved_run(struct store_get *s)
{
    const struct meta_object *o = s->object;
    struct meta *meta = s->store->meta;
    struct pin_run old = current_run(s), now;
    struct meta_part moved = {0};
    int rc;

    /* Another store's bytes get a new key when they come to the drives. */
    if (s->for_store || o->body == 0 ||
        (s->away != NULL && !away_get_place(s->away)->sealed)) {
        return false;
    }
    rc = o->parts > 0 ? meta_part_at(meta, o->body, s->offset, &moved, NULL)
                      : meta_body_manifest(meta, o->body, &moved.manifest,
                                           &moved.manifest_len, NULL);
    now = read_plan_run(moved.manifest, moved.manifest_len);
    if (rc != 0 || (now.hi == old.hi && now.lo == old.lo)) {
        meta_part_free(&moved);
        return false;
    }
    close_run(s);
    meta_part_free(&s->part);
    s->part = moved;
    s->run_left = 0;
    return true;
}

/* A segment that fails to open may have come from a wrong shard. All earlier
 * segments were right, so the read can go on once that shard is known. Returns
 * true if it is, and the run will be opened again. */
static bool avoid_wrong_shard(struct store_get *s)
{
    if (!s->has_failed_to_open || s->get == NULL ||
        !object_get_dispute(s->get)) {
        return false;
    }
    close_run(s);
    s->run_left = 0;
    return true;
}

/* A checksum that fails after the first bytes also covers some of those. No
 * other run can make up for them, unless their tags have vouched for them. */
static bool may_have_given_wrong_bytes(const struct store_get *s, int rc)
{
    return rc == ERR_CORRUPT && s->begun && s->get != NULL && s->stream == NULL;
}

/* Returns true if the read is in a restored copy, and the catalogue still names
 * the same bytes at their remote. */
static bool has_original(const struct store_get *s)
{
    struct command_bytes manifest = current_manifest(s);
    enum meta_away_loss loss;
    struct meta_away a;

    return s->get != NULL &&
           command_away_decode(manifest.p, manifest.len, &a) &&
           away_loss_get(s->store, &a, &loss, NULL) == 0;
}

/* Returns true if the remote has given the bytes. Its error is of no use: for
 * archived bytes, it would ask for a restore that has already been made. */
static bool take_original(struct store_get *s, size_t max,
                          struct object_bytes *out)
{
    close_run(s);
    s->run_left = 0;
    s->avoids_copies = true;
    return take_from_run(s, max, out, &(struct err){{0}}) == 0;
}

int store_get_take(struct store_get *s, size_t max, struct object_bytes *out,
                   struct err *err)
{
    int rc = take_from_run(s, max, out, err);

    if (rc == 0 || may_have_given_wrong_bytes(s, rc)) {
        return rc;
    }
    if (!avoid_wrong_shard(s) && !follow_moved_run(s)) {
        return has_original(s) && take_original(s, max, out) ? 0 : rc;
    }
    if (err != NULL) {
        err->text[0] = '\0';
    }
    return take_from_run(s, max, out, err);
}

/* Estimates whether the plan is too long to be loaded by an I/O loop. */
static bool has_long_plan(const struct store_get *s)
{
    const struct meta_object *o = s->object;

    return !s->begun && o->parts > LOOP_PARTS_MAX &&
           s->left / LOOP_PARTS_MAX > o->size_bytes / o->parts;
}

size_t store_get_now(struct store_get *s, void *out, size_t max)
{
    size_t n;

    if (s->left == 0 || s->key != NULL || has_long_plan(s)) {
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
    close_remote(s);
    meta_part_free(&s->part);
    pin_free(s->pin);
    s->pin = NULL;
    read_plan_close(&s->plan);
    if (s->segment != NULL) {
        mem_wipe(s->segment, SSE_SEALED);
        free(s->segment);
        s->segment = NULL;
    }
}
