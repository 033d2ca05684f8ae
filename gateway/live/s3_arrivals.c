/* GET /BUCKET?arrivals: lists the objects of readings that were stored between
 * two places (arrival_place.h), or the newest of each folder.
 * docs/internals/WIRE.md has the parameters and the answer.
 */
#include <stdlib.h>

#include "base/check.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "fleet/live.h"
#include "fleet/readings_name.h"
#include "gateway/http/request.h"
#include "gateway/live/arrival_place.h"
#include "meta/tables/history/meta_timeline.h"
#include "meta/tables/objects/meta_arrivals.h"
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
    /* The newest object of the present folder, which is not written yet. */
    struct meta_arrival newest;
    size_t newest_stem_len;
};

static void put_object(struct page *p, const struct meta_arrival *row)
{
    json_write_object(&p->json, nullptr);
    json_write_text(&p->json, "key", row->key);
    json_write_u64(&p->json, "size", row->size_bytes);
    json_write_u64(&p->json, "received_ms", row->modified_ms);
    json_write_end(&p->json);
    p->count++;
}

static void put_newest(struct page *p)
{
    if (p->newest.key != nullptr) {
        put_object(p, &p->newest);
        free((char *)p->newest.key);
        p->newest.key = nullptr;
    }
}

static void note_newest(struct page *p, const struct meta_arrival *row,
                        size_t stem_len)
{
    if (p->newest.key != nullptr &&
        (p->newest_stem_len != stem_len ||
         memcmp(p->newest.key, row->key, stem_len) != 0)) {
        put_newest(p);
    }
    if (p->newest.key == nullptr || row->order > p->newest.order) {
        free((char *)p->newest.key);
        p->newest = *row;
        p->newest.key = mem_strdup(row->key);
        p->newest_stem_len = stem_len;
    }
}

/* A sealed name shows only its folder, and sorts at random there. */
static bool visit(void *arg, const struct meta_arrival *row, struct buf *leap)
{
    struct page *p = arg;
    struct readings_name name;
    bool is_plain;

    if (row->modified_ms < p->since_ms ||
        !arrival_window_has(&p->window, row->order, row->modified_ms)) {
        return true;
    }
    is_plain = readings_name_parse(row->key, &name);
    if (!is_plain && !s3_attrs_has(row->attrs, row->attrs_len, "content-type",
                                   LIVE_CONTENT_TYPE)) {
        return true;
    }
    if (!p->wants_newest) {
        put_object(p, row);
    } else if (is_plain) {
        note_newest(p, row, name.stem_len);
        /* A longer leap could pass over a folder with a name such as "2/". */
        buf_printf(leap, "%.*s1232", (int)(name.stem_len + YEAR_LEN), row->key);
    } else {
        const char *slash = strrchr(row->key, '/');

        note_newest(p, row, slash != nullptr ? (size_t)(slash - row->key) : 0);
    }
    return p->count < PAGE_OBJECTS_MAX;
}

/* Reads on in one partition, so the page may be empty. */
static int walk(struct request *r, struct page *p, struct err *err)
{
    const struct meta_arrivals asked = {
        .bucket = r->bucket,
        .prefix = request_param_text(r, "prefix"),
        .rows_max = PAGE_ROWS_MAX,
        .visit = visit,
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

static int find_present(struct store *store, struct arrival_place *out,
                        struct err *err)
{
    out->store = replica_store(store->cluster_id);
    out->time_ms = store_date_ms(store);
    out->partitions = meta_partitions(store->meta);
    for (unsigned i = 0; i < out->partitions; i++) {
        int rc = meta_position(meta_partition(store->meta, i),
                               &out->positions[i], err);
        if (rc != 0) {
            return rc;
        }
    }
    out->era = meta_point_now(store->meta, 0).era;
    return 0;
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
    return (!p->has_since || read_place(r, "since", &p->since)) &&
           request_param_u64(r, "since-ms", 0, 0, INT64_MAX, &p->since_ms) &&
           read_progress(r, p);
}

static int write_page(struct request *r, struct page *p, struct err *err)
{
    struct buf place = {};
    uint64_t erasures = 0;
    int rc = meta_erasures_mark(r->store->meta, r->bucket, &erasures, err);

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

    if (request_bucket(r, nullptr) &&
        request_ok(r, find_present(r->store, &p.until, &err), &err) &&
        read_page(r, &p)) {
        (void)request_ok(r, write_page(r, &p, &err), &err);
    }
    CHECK(r->status != 0 && p.newest.key == nullptr);
    buf_free(&p.after);
}
