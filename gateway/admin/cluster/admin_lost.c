/* GET /-/lost?bucket=B&prefix=P: versions that cannot be read, as too many of
 * their shards are gone, or a remote does not serve them. Each one is read.
 * A POST first tries to fetch each of them from a replica. The unfinished
 * uploads follow the versions, because their parts are live data too
 * (store/jobs/needed_runs.h), and so keep the store critical when they are
 * lost.
 *
 * A call looks for a few seconds and gives where the next goes on: "next" holds
 * its key and version, to be sent as &key= and &version=; null at the end.
 * Among the uploads, that version is UPLOAD_CURSOR and the upload's id.
 */

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/text.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "meta/tables/objects/command_bundle.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/objects/meta_cursor.h"
#include "store/documents/version_id.h"
#include "store/objects/readable.h"
#include "store/remotes/links/link_heal.h"
#include "store/store.h"

#define PAGE 1000
#define CALL_MS 3000
#define UPLOAD_CURSOR "upload:"
#define UPLOAD_ID_TEXT (2 * META_UPLOAD_ID + 1)

struct lost {
    struct request *r;
    const char *bucket;
    uint64_t end_ms;
    uint64_t looked, healed, unread;
    bool has_next;                  /* the member "next" is written */
    uint8_t good[COMMAND_RUN_SIZE]; /* the shared chunk that was checked last */
};

/* ---- one version ---- */

static void put_lost(struct lost *l, const struct meta_list_entry *e,
                     bool silent, const char *why)
{
    struct json_writer *w = l->r->json;
    char version[VERSION_ID_TEXT];

    json_write_object(w, NULL);
    json_write_text(w, "key", e->name);
    json_write_text(w, "version", version_id_shown(e->version, e->id, version));
    json_write_u64(w, "bytes", e->size_bytes);
    json_write_u64(w, "modified_ms", e->modified_ms);
    json_write_bool(w, "silent", silent);
    json_write_text(w, "why", why);
    json_write_end(w);
}

/* Neighbours often share a chunk, which needs to be read only once. */
static int check(struct lost *l, const struct meta_list_entry *e, bool *silent,
                 struct err *err)
{
    struct meta_object o = {0};
    int rc =
        meta_listed_get_whole(l->r->store->meta, l->bucket, e, true, &o, err);
    bool shares =
        command_is_slice(&(struct command_bytes){o.manifest, o.manifest_len});

    *silent = false;
    if (rc == 0 &&
        (!shares || memcmp(l->good, o.manifest, sizeof l->good) != 0)) {
        rc = readable_check(l->r->store, &o, UINT64_MAX, true, silent, err);
    }
    if (rc == 0 && shares) {
        memcpy(l->good, o.manifest, sizeof l->good);
    }
    meta_object_free(&o);
    if (rc == ERR_NO_KEY || rc == ERR_NO_VERSION || rc == ERR_NOT_FOUND) {
        return 0; /* deleted since it was listed */
    }
    return rc;
}

static int look(struct lost *l, const struct meta_list_entry *e,
                struct err *err)
{
    bool silent;
    int rc = check(l, e, &silent, err);

    l->looked++;
    if (rc == ERR_UNAVAILABLE && strcmp(l->r->method, "POST") == 0) {
        struct link_heal h = {l->r->store, l->bucket, e, .force = true};
        rc = link_heal(&h, err) != 0 ? rc : check(l, e, &silent, err);
        l->healed += rc == 0 && h.healed;
    }
    if (rc == ERR_UNAVAILABLE || rc == ERR_CORRUPT) {
        put_lost(l, e, silent, err->text);
        rc = 0;
    }
    l->unread += rc == ERR_LOCKED;
    return rc == ERR_LOCKED ? 0 : rc;
}

/* ---- one upload ---- */

static void put_lost_upload(struct lost *l, const struct meta_list_entry *e,
                            uint32_t part, bool silent, const char *why)
{
    struct json_writer *w = l->r->json;
    char id[UPLOAD_ID_TEXT];

    json_write_object(w, NULL);
    json_write_text(w, "key", e->name);
    json_write_text(w, "upload_id", text_hex(e->upload, META_UPLOAD_ID, id));
    json_write_u64(w, "part", part);
    json_write_bool(w, "silent", silent);
    json_write_text(w, "why", why);
    json_write_end(w);
}

/* Reports the first of the @count @parts that cannot be read, if any. */
static bool report_lost_part(struct lost *l, const struct meta_list_entry *e,
                             const struct meta_part *parts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct err why = {{0}};
        bool silent = false;
        if (readable_check_part(l->r->store, &parts[i], &silent, &why) != 0) {
            put_lost_upload(l, e, parts[i].number, silent, why.text);
            return true;
        }
    }
    return false;
}

static int look_at_upload(struct lost *l, const struct meta_list_entry *e,
                          struct err *err)
{
    uint32_t after = 0;
    bool goes_on = true;

    while (goes_on) {
        struct meta_part *parts = NULL;
        size_t count = 0;
        int rc = meta_upload_parts(l->r->store->meta, e->upload, after, PAGE,
                                   true, &parts, &count, err);
        if (rc != 0) {
            return rc == ERR_NO_UPLOAD ? 0 : rc; /* it has ended meanwhile */
        }
        goes_on = !report_lost_part(l, e, parts, count) && count == PAGE;
        for (size_t i = 0; i < count; i++) {
            after = parts[i].number;
            meta_part_free(&parts[i]);
        }
        free(parts);
    }
    return 0;
}

/* ---- a call ---- */

static void put_next(struct lost *l, const char *key, const char *prefix,
                     const char *version)
{
    struct json_writer *w = l->r->json;

    json_write_object(w, "next");
    json_write_text(w, "key", key);
    json_write_textf(w, "version", "%s%s", prefix, version);
    json_write_end(w);
    l->has_next = true;
}

static int look_at_version(struct lost *l, const struct meta_list_entry *e,
                           struct err *err)
{
    return !e->is_marker && e->size_bytes > 0 ? look(l, e, err) : 0;
}

/* Writes the array @name, with what @look_at finds among the entries of @page
 * until time is up. Returns the last of those entries if more are left, and
 * otherwise NULL. It does nothing after an error in *@rc. */
static const struct meta_list_entry *look_at_page(
    struct lost *l, const char *name, const struct meta_list *page,
    int (*look_at)(struct lost *l, const struct meta_list_entry *e,
                   struct err *err),
    int *rc, struct err *err)
{
    size_t i = 0;

    json_write_array(l->r->json, name);
    while (i < page->count && *rc == 0 &&
           (i == 0 || clock_mono_ms() < l->end_ms)) {
        *rc = look_at(l, &page->entries[i++], err);
    }
    json_write_end(l->r->json);
    if (*rc != 0 || (i == page->count && !page->truncated)) {
        return NULL;
    }
    return &page->entries[i - 1];
}

/* Without a query @q, the array stays empty. */
static int list_versions(struct lost *l, const struct meta_list_query *q,
                         struct err *err)
{
    struct meta_list page = {0};
    int rc =
        q != NULL ? meta_list_versions(l->r->store->meta, q, &page, err) : 0;
    const struct meta_list_entry *e =
        look_at_page(l, "lost", &page, look_at_version, &rc, err);
    char version[VERSION_ID_TEXT];

    if (e != NULL) {
        put_next(l, e->name, "", version_id_shown(e->version, e->id, version));
    }
    meta_list_free(&page);
    return rc;
}

static int list_uploads(struct lost *l, const struct meta_list_query *q,
                        struct err *err)
{
    struct meta_list page = {0};
    int rc =
        q != NULL ? meta_list_uploads(l->r->store->meta, q, &page, err) : 0;
    const struct meta_list_entry *e =
        look_at_page(l, "lost_uploads", &page, look_at_upload, &rc, err);
    char id[UPLOAD_ID_TEXT];

    if (e != NULL) {
        put_next(l, e->name, UPLOAD_CURSOR,
                 text_hex(e->upload, META_UPLOAD_ID, id));
    }
    meta_list_free(&page);
    return rc;
}

static bool parse_upload_cursor(const char *text, uint8_t id[META_UPLOAD_ID])
{
    const size_t len = strlen(UPLOAD_CURSOR);

    return text != NULL && strncmp(text, UPLOAD_CURSOR, len) == 0 &&
           text_unhex(text + len, strlen(text + len), id, META_UPLOAD_ID);
}

int admin_lost(struct request *r, struct err *err)
{
    const char *key = admin_param(r, "key"), *why = NULL;
    const char *version = admin_param(r, "version");
    struct lost l = {.r = r,
                     .bucket = admin_param(r, "bucket"),
                     .end_ms = clock_mono_ms() + CALL_MS};
    struct meta_list_query versions = {.bucket = l.bucket,
                                       .prefix = admin_param_text(r, "prefix"),
                                       .delimiter = "",
                                       .after = "",
                                       .max = PAGE};
    struct meta_list_query uploads = versions;
    uint8_t upload[META_UPLOAD_ID];
    bool is_at_uploads = key != NULL && parse_upload_cursor(version, upload);
    int rc;

    if (is_at_uploads) {
        uploads.after = key;
        uploads.after_upload = upload;
    } else if (key != NULL) {
        versions.after = key;
        if (!version_id_parse(version, &versions.after_version, &why)) {
            return err_set(err, ERR_BAD_INPUT, "version: %s", why);
        }
    }
    rc = list_versions(&l, is_at_uploads ? NULL : &versions, err);
    if (rc == 0) {
        rc = list_uploads(&l, l.has_next ? NULL : &uploads, err);
    }
    json_write_u64(r->json, "looked", l.looked);
    json_write_u64(r->json, "healed", l.healed);
    json_write_u64(r->json, "unread", l.unread);
    if (!l.has_next) {
        json_write_raw(r->json, "next", "null");
    }
    return rc;
}
