#include "gateway/edge/device_parcel.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "fleet/rollout.h"
#include "gateway/edge/device_terms.h"
#include "gateway/edge/device_update.h"
#include "meta/meta.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/history/meta_timeline.h"
#include "store/objects/sse.h"
#include "store/store.h"

/* ---- offers in the defaults of a group ---- */

static struct parcel_offer read_offer(const struct json_node *n)
{
    return (struct parcel_offer){.id = json_u64_or(n, "id", 0),
                                 .serial = json_u64_or(n, "serial", 0),
                                 .share = json_u64_or(n, "share", 0),
                                 .size = json_u64_or(n, "size", 0),
                                 .era = json_u64_or(n, "era", 0),
                                 .has_sources = json_is_true(n, "sources"),
                                 .sha256 = json_text_or(n, "sha256", ""),
                                 .bucket = json_text_or(n, "bucket", ""),
                                 .prefix = json_text_or(n, "prefix", "")};
}

void device_parcels_read(const char *defaults, struct parcel_offers *out)
{
    *out = (struct parcel_offers){.defaults = json_tree_of(defaults)};
    JSON_EACH (n, json_tree_root(out->defaults), "parcels") {
        if (out->count == 0) {
            out->halted = read_offer(json_at(n, "halted"));
        }
        if (out->count < sizeof out->items / sizeof out->items[0]) {
            out->items[out->count++] = read_offer(n);
        }
    }
}

int device_parcels_of(struct store *store, const struct meta_device *d,
                      struct parcel_offers *out, struct err *err)
{
    struct meta_device_group g = {.policy = NULL};
    char *group = device_setting(d, "group");
    int rc =
        *group != '\0' ? meta_device_group_get(store->meta, group, &g, err) : 0;

    rc = rc == ERR_NOT_FOUND ? 0 : rc;
    if (rc == 0) {
        device_parcels_read(g.defaults, out);
    }
    meta_device_group_free(&g);
    free(group);
    return rc;
}

void device_parcels_free(struct parcel_offers *all)
{
    json_tree_free(all->defaults);
    *all = (struct parcel_offers){.count = 0};
}

/* Leaves the object open. */
static void begin_offer(const struct parcel_offer *o, const char *name,
                        struct json_writer *w)
{
    json_write_object(w, name);
    json_write_u64(w, "id", o->id);
    json_write_u64(w, "serial", o->serial);
    json_write_u64(w, "share", o->share);
    json_write_u64(w, "size", o->size);
    json_write_u64(w, "era", o->era);
    json_write_text(w, "sha256", o->sha256);
    json_write_text(w, "bucket", o->bucket);
    json_write_text(w, "prefix", o->prefix);
    if (o->has_sources) {
        json_write_bool(w, "sources", true);
    }
}

/* Returns the last parcel that went to all devices, or NULL. */
static const struct parcel_offer *last_to_all(const struct parcel_offers *all)
{
    for (size_t i = 0; i < all->count; i++) {
        if (all->items[i].share == 100) {
            return &all->items[i];
        }
    }
    return all->halted.serial != 0 ? &all->halted : NULL;
}

void device_parcels_put(const char *defaults, const struct parcel_offer *newest,
                        struct buf *out)
{
    struct json_writer w = json_write_start(out);
    const struct parcel_offer *last;
    struct parcel_offers old;

    device_parcels_read(defaults, &old);
    for (const struct json_node *m = json_tree_root(old.defaults)->first;
         m != NULL; m = m->next) {
        if (strcmp(m->name, "parcels") != 0) {
            device_copy_member(&w, m);
        }
    }
    json_write_array(&w, "parcels");
    begin_offer(newest, NULL, &w);
    last = newest->share < 100 ? last_to_all(&old) : NULL;
    if (last == &old.halted ||
        (last == old.items && rollout_holds_back(json_tree_root(old.defaults),
                                                 ROLLOUT_OF_PARCEL, NULL)) ||
        (last != NULL && last->serial == newest->serial)) {
        begin_offer(last, "halted", &w);
    } else if (last != NULL) {
        json_write_end(&w);
        begin_offer(last, NULL, &w);
    }
    json_write_finish(&w);
    device_parcels_free(&old);
}

const struct parcel_offer *device_parcel_for(const struct parcel_offers *all,
                                             const char *device,
                                             const struct json_node *report)
{
    const struct parcel_offer *newest = &all->items[0], *earlier = newest + 1;
    uint64_t serial = json_u64_or(report, "parcel_serial", 0);

    if (all->count > 0 && release_is_in_share(device, newest->share) &&
        (report == NULL || !rollout_holds_back(json_tree_root(all->defaults),
                                               ROLLOUT_OF_PARCEL, report))) {
        return newest;
    }
    return all->count > 1 && earlier->serial >= serial ? earlier : NULL;
}

static const struct parcel_offer *first_for(const struct parcel_offers *all,
                                            const char *device)
{
    const struct parcel_offer *offered = device_parcel_for(all, device, NULL);

    return offered != NULL ? offered : last_to_all(all);
}

/* ---- the objects ---- */

char *device_parcel_key(const struct parcel_offer *o, const char *sha256)
{
    return mem_printf("%s%s", o->prefix, sha256);
}

/* Gets the object of this digest, which must have @min to @max bytes. The
 * caller frees @out in any case. */
static int find_object(struct store *store, const struct parcel_offer *o,
                       const char *sha256, uint64_t min, uint64_t max,
                       struct meta_object *out, struct err *err)
{
    char *key = device_parcel_key(o, sha256);
    int rc = meta_object_get(store->meta, o->bucket, key, true, out, err);
    struct sse_how how;

    free(key);
    if (rc == 0) {
        sse_how_of(out->attrs, out->attrs_len, &how);
        if (out->size_bytes < min || out->size_bytes > max ||
            how.kind == SSE_C) {
            rc = ERR_NO_KEY;
        }
    }
    return rc == ERR_NO_BUCKET || rc == ERR_NO_KEY
               ? err_set(err, ERR_NOT_FOUND,
                         "the object %s is missing, or was replaced", sha256)
               : rc;
}

int device_parcel_load(struct store *store, const struct parcel_offer *o,
                       struct parcel *out, struct err *err)
{
    struct meta_object object = {.attrs = NULL};
    struct parcel p = {.serial = 0};
    struct buf text = {0};
    int rc = find_object(store, o, o->sha256, 1, PARCEL_TEXT_MAX, &object, err);

    if (rc == 0) {
        rc = device_read_object(store, &object, 0, object.size_bytes, &text,
                                err);
    }
    if (rc == 0 && parcel_parse(text.data, text.len, &p, err) != 0) {
        rc = err_wrap(err, ERR_NOT_FOUND, "the object %s", o->sha256);
    } else if (rc == 0 && strcmp(p.sha256, o->sha256) != 0) {
        rc = err_set(err, ERR_NOT_FOUND, "the object %s has another SHA-256",
                     o->sha256);
        parcel_free(&p);
    } else if (rc == 0) {
        *out = p;
    }
    buf_free(&text);
    meta_object_free(&object);
    return rc;
}

int device_parcel_load_first(struct store *store,
                             const struct parcel_offers *all,
                             const char *device, struct parcel *out,
                             struct err *err)
{
    const struct parcel_offer *o = first_for(all, device);
    const int rc = o != nullptr ? device_parcel_load(store, o, out, err) : 0;

    if (rc != ERR_NOT_FOUND) {
        return rc;
    }
    if (o->era == meta_point_now(store->meta, 0).era) {
        return 0;
    }
    return err_set(
        err, ERR_UNAVAILABLE,
        "the group's parcel is missing since a restore, and may have "
        "retired a key: send it again with godwit edge send");
}

int device_parcel_check_files(struct store *store, const struct parcel_offer *o,
                              const struct parcel *p, struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < p->file_count + (p->sources.size > 0) && rc == 0;
         i++) {
        const struct parcel_file *f =
            i < p->file_count ? &p->files[i] : &p->sources;
        struct meta_object object = {.attrs = NULL};
        rc = find_object(store, o, f->sha256, f->size, f->size, &object, err);
        meta_object_free(&object);
    }
    return rc;
}

/* Gives the size of the parcel or of its file with this digest. */
static int size_of(struct store *store, const struct parcel_offer *o,
                   const char *sha256, uint64_t *size, struct err *err)
{
    struct parcel p = {.serial = 0};
    int rc = device_parcel_load(store, o, &p, err);
    const struct parcel_file *f = parcel_find(&p, sha256);

    *size = f != NULL ? f->size : p.len;
    if (rc == 0 && f == NULL && strcmp(sha256, p.sha256) != 0) {
        rc = err_set(err, ERR_NOT_FOUND,
                     "this is not in the parcel that is offered to the device");
    }
    parcel_free(&p);
    return rc;
}

int device_parcel_fetch(struct store *store, const struct parcel_offer *o,
                        const char *sha256, uint64_t offset, uint64_t len,
                        struct buf *out, struct err *err)
{
    struct meta_object object = {.attrs = NULL};
    uint64_t size;
    int rc = size_of(store, o, sha256, &size, err);

    if (rc == 0 && (len == 0 || len > PARCEL_PIECE_MAX || offset > size ||
                    len > size - offset)) {
        rc = err_set(err, ERR_RANGE,
                     "offset, bytes: these parameters must select a range of 1 "
                     "to %u bytes within the parcel or file",
                     PARCEL_PIECE_MAX);
    }
    if (rc == 0) {
        rc = find_object(store, o, sha256, size, size, &object, err);
    }
    if (rc == 0) {
        rc = device_read_object(store, &object, offset, len, out, err);
    }
    meta_object_free(&object);
    return rc;
}
