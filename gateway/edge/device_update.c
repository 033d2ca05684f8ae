#include "gateway/edge/device_update.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "fleet/rollout.h"
#include "gateway/edge/device_terms.h"
#include "meta/tables/devices/meta_device.h"
#include "store/objects/sse.h"
#include "store/objects/store_get.h"
#include "store/store.h"

/* ---- offers in the defaults of a group ---- */

void device_offer_free(struct device_offer *o)
{
    free(o->bucket);
    free(o->key);
    free(o->etag);
    *o = (struct device_offer){.bucket = NULL};
}

static const struct json_node *find_offer(const struct json_tree *defaults,
                                          const char *arch)
{
    return json_tree_member(json_at(json_tree_root(defaults), "updates"), arch);
}

bool device_offer_read(const char *defaults, const char *arch,
                       struct device_offer *out)
{
    struct json_tree *tree = json_tree_of(defaults);
    const struct json_node *offer = find_offer(tree, arch);
    bool found = release_parse(json_text_or(offer, "release", ""),
                               &out->release, NULL) == 0;

    if (found) {
        out->id = json_u64_or(offer, "id", 0);
        out->share = json_u64_or(offer, "share", 0);
        out->bucket = mem_strdup(json_text_or(offer, "bucket", ""));
        out->key = mem_strdup(json_text_or(offer, "key", ""));
        out->etag = mem_strdup(json_text_or(offer, "etag", ""));
    }
    json_tree_free(tree);
    return found;
}

static void put_offer(const struct device_offer *o, struct json_writer *w)
{
    struct buf line = {0};

    release_format(&o->release, &line);
    json_write_object(w, o->release.arch);
    json_write_u64(w, "id", o->id);
    json_write_u64(w, "share", o->share);
    json_write_text(w, "bucket", o->bucket);
    json_write_text(w, "key", o->key);
    json_write_text(w, "etag", o->etag);
    json_write_text(w, "release", (const char *)line.data);
    json_write_end(w);
    buf_free(&line);
}

void device_offers_put(const char *terms, const char *old,
                       const struct device_offer *change, struct buf *out)
{
    struct json_tree *own = json_tree_of(terms), *offers = json_tree_of(old);
    const struct json_node *m = own != NULL ? json_tree_root(own)->first : NULL;
    struct json_writer w = json_write_start(out);
    bool any = false;

    for (; m != NULL; m = m->next) {
        if (device_terms_has(m->name)) {
            device_copy_member(&w, m);
        }
    }
    for (m = offers != NULL ? json_tree_root(offers)->first : NULL; m != NULL;
         m = m->next) {
        if (!device_terms_has(m->name) && strcmp(m->name, "updates") != 0) {
            device_copy_member(&w, m);
        }
    }
    for (const char *const *arch = release_archs; *arch != NULL; arch++) {
        bool changed = change != NULL && change->release.arch == *arch;
        const struct json_node *kept = find_offer(offers, *arch);
        if (changed ? change->share == 0 : kept == NULL) {
            continue;
        }
        if (!any) {
            json_write_object(&w, "updates");
            any = true;
        }
        if (changed) {
            put_offer(change, &w);
        } else {
            device_copy_member(&w, kept);
        }
    }
    json_write_finish(&w);
    json_tree_free(own);
    json_tree_free(offers);
}

static bool is_held(const char *defaults, const char *arch,
                    const struct json_node *report)
{
    struct json_tree *tree = json_tree_of(defaults);
    bool held = report != NULL &&
                rollout_holds_back(json_tree_root(tree), arch, report);

    json_tree_free(tree);
    return held;
}

int device_offer_find(struct store *store, const struct meta_device *d,
                      const struct json_node *report, const char *arch,
                      struct device_offer *out, struct err *err)
{
    struct meta_device_group g = {.policy = NULL};
    struct device_offer o = {.bucket = NULL};
    char *group = device_setting(d, "group");
    int rc = *group != '\0' && release_arch(arch) != NULL
                 ? meta_device_group_get(store->meta, group, &g, err)
                 : ERR_NOT_FOUND;

    if (rc == 0 && device_offer_read(g.defaults, arch, &o) &&
        release_is_in_share(d->name, o.share) &&
        !is_held(g.defaults, arch, report)) {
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

int device_read_object(struct store *store, const struct meta_object *object,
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
        rc = device_read_object(store, &object, 0, object.size_bytes, &file,
                                err);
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
        rc = device_read_object(store, &object,
                                object.size_bytes - o->release.size + offset,
                                len, out, err);
    }
    meta_object_free(&object);
    return rc;
}
