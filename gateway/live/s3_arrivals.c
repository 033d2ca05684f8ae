/* GET /BUCKET?arrivals: lists the objects of readings that were stored between
 * two places (arrival_place.h), or the newest of each folder.
 * docs/internals/WIRE.md has the parameters and the answer.
 */
#include <stdlib.h>

#include "base/check.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/number.h"
#include "base/text.h"
#include "crypto/seal/seal_name.h"
#include "fleet/edge_policy.h"
#include "fleet/live.h"
#include "fleet/reading_line.h"
#include "fleet/readings_name.h"
#include "gateway/http/request.h"
#include "gateway/live/arrival_newest.h"
#include "gateway/live/arrival_now.h"
#include "gateway/live/arrival_place.h"
#include "gateway/live/live_pattern.h"
#include "meta/tables/devices/meta_kept_erasures.h"
#include "meta/tables/history/meta_timeline.h"
#include "meta/tables/objects/meta_arrivals.h"
#include "policy/metadata.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_attrs.h"
#include "store/store.h"

/* A follower looks for live pieces only between two pages, so a page is read in
 * about 10 ms, and its objects are fetched in about 100. */
constexpr size_t PAGE_ROWS_MAX = 20'000;
constexpr size_t PAGE_OBJECTS_MAX = 250;
constexpr size_t YEAR_LEN = 4;

struct page {
    struct json_writer json;
    struct arrival_place since, until;
    bool has_since, wants_newest;
    uint64_t since_ms, partition;
    struct buf after;
    struct arrival_window window;
    size_t count;
    /* The present folder, and its objects that are not written yet. */
    struct buf folder;
    struct arrival_newest newest;
};

/* ---- rows ---- */

/* What a row's name and metadata show. */
struct facts {
    uint64_t taken_ms; /* by its device; 0 if it is not a device's */
    bool is_gathered, is_watched, has_lines;
    bool begins_group;
    /* Of a plain name that has a time. Those of its folder sort by that. */
    bool is_timed;
    size_t folder_len;
};

static bool take_attr(void *arg, const char *name, const char *value)
{
    struct facts *f = arg;

    if (strcmp(name, METADATA_HEADER METADATA_OWN "device-time") == 0) {
        (void)text_parse_rfc3339(value, &f->taken_ms);
    }
    f->is_gathered |= strcmp(name, METADATA_HEADER EDGE_READINGS) == 0;
    f->is_watched |= strcmp(name, METADATA_HEADER GATHER_WATCHED) == 0;
    f->has_lines |= strcmp(name, "content-type") == 0 &&
                    strcmp(value, LIVE_CONTENT_TYPE) == 0;
    f->begins_group |= strcmp(name, METADATA_HEADER EDGE_INDEX) == 0 ||
                       (strcmp(name, METADATA_HEADER EDGE_FIRST_LINE) == 0 &&
                        live_first_line(value, nullptr) == 0);
    return true;
}

/* Returns false unless the page lists such a row. A delete marker is empty. A
 * sealed name shows only its folder. */
static bool examine(const struct page *p, const struct meta_arrival *row,
                    struct facts *out)
{
    struct readings_name name;

    if (row->size_bytes == 0 || row->modified_ms < p->since_ms ||
        !arrival_window_has(&p->window, row->order, row->modified_ms)) {
        return false;
    }
    s3_attrs_each(row->attrs, row->attrs_len, take_attr, out);
    if (readings_name_parse(row->key, &name)) {
        out->is_timed = true;
        out->folder_len = name.stem_len;
        return true;
    }
    out->is_timed = readings_name_parse_message(row->key, &name);
    out->folder_len = (size_t)(name_last(row->key) - row->key);
    return out->has_lines ||
           (out->taken_ms != 0 && !out->is_watched &&
            row->size_bytes <= GATHER_SMALL + GATHER_SEAL_BYTES);
}

/* A single reading under a key of its own says nothing of the other keys. */
static bool is_part(const struct meta_arrival *row, const struct facts *f)
{
    if (f->is_gathered) {
        return !f->begins_group;
    }
    return !f->is_timed && !seal_name_formed(row->key, strlen(row->key));
}

/* ---- pages ---- */

static void put_object(struct page *p, const char *key, uint64_t size_bytes,
                       uint64_t modified_ms)
{
    json_write_object(&p->json, nullptr);
    json_write_text(&p->json, "key", key);
    json_write_u64(&p->json, "size", size_bytes);
    json_write_u64(&p->json, "received_ms", modified_ms);
    json_write_end(&p->json);
    p->count++;
}

static void put_newest(struct page *p)
{
    for (size_t i = 0; i < p->newest.count; i++) {
        const struct arrival *a = &p->newest.items[i];

        put_object(p, a->key, a->size_bytes, a->modified_ms);
    }
    arrival_newest_clear(&p->newest);
}

static bool is_in_folder(const struct page *p, const struct meta_arrival *row,
                         const struct facts *f)
{
    return p->folder.len == f->folder_len &&
           (f->folder_len == 0 ||
            memcmp(p->folder.data, row->key, f->folder_len) == 0);
}

/* A backlog may arrive in any order, so the device's time counts, unless that
 * is ahead. */
static bool note_newest(struct page *p, const struct meta_arrival *row,
                        const struct facts *f)
{
    struct arrival a = {.key = (char *)row->key,
                        .size_bytes = row->size_bytes,
                        .modified_ms = row->modified_ms,
                        .taken_ms = row->modified_ms,
                        .order = row->order,
                        .is_part = is_part(row, f)};

    if (f->taken_ms != 0) {
        a.taken_ms = smaller_u64(f->taken_ms, row->modified_ms);
    }
    return arrival_newest_add(&p->newest, a);
}

static bool look_back(void *arg, const struct meta_arrival *row)
{
    struct page *p = arg;
    struct facts f = {};

    return !examine(p, row, &f) || !is_in_folder(p, row, &f) ||
           note_newest(p, row, &f);
}

static bool visit(void *arg, const struct meta_arrival *row, struct buf *leap)
{
    struct page *p = arg;
    struct facts f = {};

    if (!examine(p, row, &f)) {
        return true;
    }
    if (!p->wants_newest) {
        put_object(p, row->key, row->size_bytes, row->modified_ms);
        return p->count < PAGE_OBJECTS_MAX;
    }
    if (!is_in_folder(p, row, &f)) {
        put_newest(p);
        buf_clear(&p->folder);
        buf_append(&p->folder, row->key, f.folder_len);
    }
    (void)note_newest(p, row, &f);
    if (f.is_timed) {
        /* A longer leap could pass over a folder with a name such as "2/". */
        buf_printf(leap, "%.*s1232", (int)(f.folder_len + YEAR_LEN), row->key);
    }
    return p->count < PAGE_OBJECTS_MAX;
}

/* Reads on in one partition, so the page may be empty. */
static int walk(struct request *r, struct page *p, struct err *err)
{
    const struct meta_arrivals asked = {
        .bucket = r->bucket,
        .prefix = request_param_text(r, "prefix"),
        .pattern = request_param(r, "pattern"),
        .rows_max = PAGE_ROWS_MAX,
        .visit = visit,
        .look_back = look_back,
        .arg = p};
    unsigned partition = (unsigned)p->partition;
    int rc = 0;

    p->window = arrival_window_of(p->has_since ? &p->since : nullptr, &p->until,
                                  partition);
    if (arrival_window_is_empty(&p->window)) {
        buf_clear(&p->after);
    } else {
        rc = meta_arrivals_walk(meta_partition(r->store->meta, partition),
                                &asked, &p->after, err);
    }
    put_newest(p);
    p->partition += p->after.len == 0;
    return rc;
}

/* Returns false after an error reply. */
static bool read_place(struct request *r, const char *name,
                       struct arrival_place *out)
{
    if (!arrival_place_read(request_param_text(r, name), out)) {
        return reply_refuse(r, S3_InvalidArgument,
                            "%s: must be the place of an earlier answer", name);
    }
    return out->store == replica_store(r->store->cluster_id) ||
           reply_refuse(r, S3_InvalidArgument,
                        "%s: this place is in another store", name);
}

/* A walk that began before a restore begins anew. */
static bool read_progress(struct request *r, struct page *p)
{
    struct arrival_place begun;

    if (request_param(r, "until") == nullptr) {
        return true;
    }
    if (!read_place(r, "until", &begun)) {
        return false;
    }
    if (begun.era != p->until.era || begun.partitions != p->until.partitions) {
        return true;
    }
    p->until = begun;
    buf_str(&p->after, request_param_text(r, "after"));
    return request_param_u64(r, "partition", 0, 0, begun.partitions - 1,
                             &p->partition);
}

static bool read_page(struct request *r, struct page *p)
{
    const char *what = request_param_text(r, "arrivals");
    uint64_t depth;

    p->wants_newest = strcmp(what, "newest") == 0;
    p->has_since = request_param(r, "since") != nullptr;
    if (strcmp(what, "none") == 0) {
        p->partition = p->until.partitions;
        return true;
    }
    if (!p->wants_newest && strcmp(what, "all") != 0) {
        return reply_refuse(r, S3_InvalidArgument,
                            "arrivals: must be all, newest or none");
    }
    if (!request_param_u64(r, "depth", 1, 1, ARRIVAL_NEWEST_MAX, &depth)) {
        return false;
    }
    p->newest.depth = (size_t)depth;
    return (!p->has_since || read_place(r, "since", &p->since)) &&
           request_param_u64(r, "since-ms", 0, 0, INT64_MAX, &p->since_ms) &&
           read_progress(r, p);
}

static int write_page(struct request *r, struct page *p, struct err *err)
{
    struct buf place = {};
    uint64_t erasure = 0, erasures = 0;
    /* The mark is read last, so that it covers the erasures up to that id. */
    int rc = meta_newest_erasure_local(r->store->meta, &erasure, err);

    if (rc == 0) {
        rc = meta_erasures_mark(r->store->meta, r->bucket, &erasures, err);
    }
    p->json = json_write_start(&r->reply_body);
    json_write_array(&p->json, "objects");
    if (rc == 0 && p->partition < p->until.partitions) {
        rc = walk(r, p, err);
    }
    if (rc != 0) {
        return rc;
    }
    json_write_end(&p->json);
    arrival_place_write(&p->until, &place);
    json_write_text(&p->json, "place", (const char *)place.data);
    json_write_u64(&p->json, "time_ms", p->until.time_ms);
    json_write_u64(&p->json, "erasures", erasures);
    json_write_u64(&p->json, "newest_erasure", erasure);
    if (p->partition < p->until.partitions) {
        buf_str(&p->after, "");
        json_write_u64(&p->json, "partition", p->partition);
        json_write_text(&p->json, "after", (const char *)p->after.data);
    }
    buf_free(&place);
    reply_json_finish(r, 200, &p->json);
    return 0;
}

void s3_arrivals(struct request *r)
{
    struct page p = {};
    struct err err = {};

    if (request_bucket(r, nullptr) && live_pattern_validate(r) &&
        request_ok(r, arrival_now(r->store, &p.until, &err), &err) &&
        read_page(r, &p)) {
        (void)request_ok(r, write_page(r, &p, &err), &err);
    }
    CHECK(r->status != 0 && p.newest.count == 0);
    buf_free(&p.folder);
    buf_free(&p.after);
}
