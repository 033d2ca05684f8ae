#include "gateway/edge/device_update.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "meta/read/meta_device.h"
#include "store/objects/sse.h"
#include "store/objects/store_get.h"
#include "store/store.h"

#define MEMBER ",\"updates\":"

/* ---- offers in the defaults of a group ---- */

void device_offer_free(struct device_offer *o)
{
    free(o->bucket);
    free(o->key);
    free(o->etag);
    *o = (struct device_offer){.bucket = NULL};
}

static const char *find_offer(const char *defaults, const char *arch,
                              size_t *len)
{
    const char *all = json_find(defaults, "updates", len);

    return all != NULL ? json_find(all, arch, len) : NULL;
}

bool device_offer_read(const char *defaults, const char *arch,
                       struct device_offer *out)
{
    size_t len;
    const char *json = find_offer(defaults, arch, &len);
    char *line = json_text(json != NULL ? json : "{}", "release");
    bool found = release_parse(line, &out->release, NULL) == 0;

    free(line);
    if (found) {
        out->id = json_u64(json, "id");
        out->share = json_u64(json, "share");
        out->bucket = json_text(json, "bucket");
        out->key = json_text(json, "key");
        out->etag = json_text(json, "etag");
    }
    return found;
}

static void put_offer(const struct device_offer *o, struct buf *b)
{
    buf_char(b, '{');
    put_json_u64(b, "id", o->id, false);
    put_json_u64(b, "share", o->share, false);
    put_json_member(b, "bucket", o->bucket, false);
    put_json_member(b, "key", o->key, false);
    put_json_member(b, "etag", o->etag, false);
    buf_str(b, "\"release\":\"");
    release_format(&o->release, b);
    buf_str(b, "\"}");
}

void device_offers_put(const char *terms, const char *old,
                       const struct device_offer *change, struct buf *out)
{
    size_t len = 0;
    const char *own = json_find(terms, "updates", &len);
    bool any = false;

    buf_append(out, terms,
               own != NULL ? (size_t)(own - terms) - strlen(MEMBER)
                           : strlen(terms) - strlen("}"));
    for (const char *const *arch = release_archs; *arch != NULL; arch++) {
        bool changed = change != NULL && change->release.arch == *arch;
        const char *kept = find_offer(old, *arch, &len);
        if (changed ? change->share == 0 : kept == NULL) {
            continue;
        }
        buf_printf(out, "%s\"%s\":", any ? "," : MEMBER "{", *arch);
        if (changed) {
            put_offer(change, out);
        } else {
            buf_append(out, kept, len);
        }
        any = true;
    }
    buf_str(out, any ? "}}" : "}");
}

int device_offer_find(struct store *store, const struct meta_device *d,
                      const char *arch, struct device_offer *out,
                      struct err *err)
{
    struct meta_device_group g = {.policy = NULL};
    struct device_offer o = {.bucket = NULL};
    char *group = json_text(d->settings, "group");
    int rc = *group != '\0' && release_arch(arch) != NULL
                 ? meta_device_group_get(store->meta, group, &g, err)
                 : ERR_NOT_FOUND;

    if (rc == 0 && device_offer_read(g.defaults, arch, &o) &&
        release_is_in_share(d->name, o.share)) {
        *out = o;
    } else if (rc == 0 || rc == ERR_NOT_FOUND) {
        device_offer_free(&o);
        rc = err_set(err, ERR_NOT_FOUND, "no update is offered to this device");
    }
    meta_device_group_free(&g);
    free(group);
    return rc;
}

/* ---- the object ---- */

static int read_bytes(struct store *store, const struct meta_object *object,
                      uint64_t offset, uint64_t len, struct buf *out,
                      struct err *err)
{
    struct store_get get = {
        .store = store, .object = object, .offset = offset, .left = len};
    uint8_t key[AEAD_KEY];
    struct sse_how how;
    int rc = 0;

    sse_how_of(object->attrs, object->attrs_len, &how);
    if (how.kind == SSE_C) {
        return err_set(err, ERR_BAD_INPUT,
                       "the object is encrypted with a key that only its "
                       "client has (SSE-C)");
    }
    if (how.kind != SSE_NONE) {
        rc = sse_unwrap(store, object->attrs, object->attrs_len, NULL, true,
                        key, err);
        get.key = key;
    }
    for (size_t got = 1; rc == 0 && got > 0;) {
        struct object_bytes bytes = {.p = NULL};
        rc = store_get_take(&get, RELEASE_PIECE_MAX, &bytes, err);
        got = rc == 0 ? bytes.len : 0;
        if (got > 0) {
            buf_append(out, bytes.p, got);
        }
        object_bytes_free(store->objects, &bytes);
    }
    store_get_close(&get);
    mem_wipe(key, sizeof key);
    return rc;
}

/* Parses a release file, and cuts @file off after its first line. */
static int parse_file(struct buf *file, struct release *out, struct err *err)
{
    uint8_t *end = file->len > 0 ? memchr(file->data, '\n', file->len) : NULL;
    uint8_t sum[PRIM_SHA256];
    size_t size;

    if (end == NULL || end - file->data > RELEASE_LINE_MAX ||
        memchr(file->data, '\0', (size_t)(end - file->data)) != NULL) {
        return release_parse("", out, err);
    }
    *end++ = '\0';
    if (release_parse((char *)file->data, out, err) != 0) {
        return ERR_BAD_INPUT;
    }
    size = file->len - (size_t)(end - file->data);
    prim_sha256(end, size, sum);
    return size == out->size && memcmp(sum, out->sha256, sizeof sum) == 0
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "the program in the release is incomplete or damaged");
}

int device_offer_inspect(struct store *store, struct device_offer *o,
                         struct err *err)
{
    struct meta_object object = {.attrs = NULL};
    struct buf file = {0};
    int rc =
        meta_object_get(store->meta, o->bucket, o->key, true, &object, err);

    if (rc == 0 && object.size_bytes <= RELEASE_LINE_MAX + RELEASE_SIZE_MAX) {
        rc = read_bytes(store, &object, 0, object.size_bytes, &file, err);
    }
    if (rc == 0) {
        rc = parse_file(&file, &o->release, err);
    }
    if (rc == 0) {
        o->etag = mem_strdup(object.etag);
    }
    buf_free(&file);
    meta_object_free(&object);
    return rc;
}

int device_offer_fetch(struct store *store, const struct device_offer *o,
                       uint64_t offset, size_t len, struct buf *out,
                       struct err *err)
{
    struct meta_object object = {.attrs = NULL};
    int rc =
        meta_object_get(store->meta, o->bucket, o->key, true, &object, err);

    if (rc == ERR_NO_BUCKET || rc == ERR_NO_KEY ||
        (rc == 0 && (strcmp(object.etag, o->etag) != 0 ||
                     object.size_bytes < o->release.size))) {
        rc = err_set(err, ERR_NOT_FOUND,
                     "the release's object was deleted or replaced");
    }
    if (rc == 0) {
        rc = read_bytes(store, &object,
                        object.size_bytes - o->release.size + offset, len, out,
                        err);
    }
    meta_object_free(&object);
    return rc;
}
