#include "store/remotes/sites/site_erasures.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "base/wire.h"
#include "client/s3_client.h"
#include "meta/propose.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/erasures/meta_ledger.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/replication/meta_link.h"
#include "meta/tables/replication/meta_mend.h"
#include "meta/tables/users/revocation.h"
#include "policy/metadata.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_attrs.h"
#include "store/erase/erase_coverage.h"
#include "store/remotes/links/link_fate.h"
#include "store/remotes/sites/site_group.h"
#include "store/remotes/sites/site_state.h"
#include "store/store.h"

#define PAGE_VERSIONS 1000
#define PAGE_BYTES (256 << 10) /* well within the limit of a request's body */
#define CLOCK_PROBES 5         /* of which the fastest counts */

/* These are sent. If the sites differ, the highest one counts. */
enum verdict {
    VERDICT_UNKNOWN,
    VERDICT_ERASED_REVEALS, /* and the site serves another version of the key */
    VERDICT_ERASED,
    VERDICT_PRESENT
};

/* ---- a site that is asked ---- */

struct question {
    struct meta *meta;
    const char *bucket;
    uint64_t own_site; /* 0 if the bucket is gone */
    uint64_t asker_site, bound_since_ms, offset_ms;
    struct meta_erase *requests;
    size_t request_count;
};

static bool is_absent(int rc)
{
    return rc == ERR_NO_BUCKET || rc == ERR_NO_KEY || rc == ERR_NO_VERSION;
}

/* Most versions are here, which this server can see without its leader. */
static int find_fate(const struct question *q, const char *key,
                     const struct command_replica *name, enum meta_fate *out,
                     struct err *err)
{
    const struct meta_list_entry entry = {.name = (char *)key,
                                          .version = name->name};
    struct meta_object o = {0};
    int rc = meta_listed_get(q->meta, q->bucket, &entry, false, &o, err);
    bool is_here = rc == 0 && o.modified_ms == name->modified_ms;

    meta_object_free(&o);
    if (is_here || rc == ERR_NO_BUCKET) {
        *out = is_here ? META_FATE_PRESENT : META_FATE_MISSING;
        return 0;
    }
    return meta_fate_of(q->meta, q->bucket, key, name, out, err);
}

static bool is_covered(const struct question *q, struct erase_evidence v,
                       bool by_asker, enum meta_fate fate)
{
    if (by_asker) {
        v.kind = EVIDENCE_OFFERED;
        v.time_ms += q->offset_ms;
    } else {
        v.kind = link_fate_evidence(fate);
    }
    return erase_coverage_of_all(q->requests, q->request_count, &v) ==
           ERASE_COVERS;
}

static int classify(const struct question *q, const struct erase_evidence *v,
                    const struct command_replica *name, enum verdict *out,
                    struct err *err)
{
    const struct meta_identity id = {.bucket = q->bucket,
                                     .key = v->key,
                                     .version = v->version,
                                     .modified_ms = v->time_ms};
    enum meta_fate fate = META_FATE_PRESENT;
    struct meta_object current = {0};
    struct meta_erase_date date;
    int rc = find_fate(q, v->key, name, &fate, err);

    *out = fate == META_FATE_PRESENT ? VERDICT_PRESENT : VERDICT_UNKNOWN;
    if (rc != 0 || fate == META_FATE_PRESENT) {
        return rc;
    }
    rc = meta_ledger_date(q->meta, &id, &date, err);
    if (rc != 0 && rc != ERR_NOT_FOUND) {
        return rc;
    }
    if ((rc == ERR_NOT_FOUND || date.earliest_ms < v->bound_since_ms) &&
        !is_covered(q, *v, name->site == q->asker_site, fate)) {
        return 0;
    }
    rc = meta_object_get(q->meta, q->bucket, v->key, false, &current, err);
    *out =
        rc == 0 && !current.is_marker ? VERDICT_ERASED_REVEALS : VERDICT_ERASED;
    meta_object_free(&current);
    return is_absent(rc) ? 0 : rc;
}

static int answer_one(const struct question *q, struct wire_reader *in,
                      struct buf *out, struct err *err)
{
    char *key = get_text(in, META_KEY_MAX);
    struct erase_evidence v = {.key = key};
    struct command_replica name = {.here = q->own_site};
    enum verdict verdict = VERDICT_UNKNOWN;
    int rc;

    name.name = v.version = get_u64(in);
    name.modified_ms = v.time_ms = v.dated_ms = get_u64(in);
    name.site = get_u64(in);
    name.origin = get_u64(in);
    /* What was made here is only a replica at the asker. */
    v.bound_since_ms = name.site == q->own_site ? 0 : q->bound_since_ms;
    v.attrs = get_blob(in, META_ATTRS_MAX, &v.attrs_len);
    if (key == NULL || key[0] == '\0' || !wire_ok(in)) {
        rc = err_set(err, ERR_BAD_INPUT, "body: is not a list of versions");
    } else {
        rc = classify(q, &v, &name, &verdict, err);
    }
    put_u8(out, (uint8_t)verdict);
    free(key);
    return rc;
}

static int find_site(struct store *store, const char *name, uint64_t *out,
                     struct err *err)
{
    struct meta_bucket bucket = {0};
    int rc = meta_bucket_get(store->meta, name, &bucket, err);

    *out = rc == 0 ? replica_site(store->cluster_id, &bucket) : 0;
    meta_bucket_free(&bucket);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

int site_erasures_answer(struct store *store, const char *bucket, const void *p,
                         size_t len, struct buf *out, struct err *err)
{
    struct question q = {.meta = store->meta, .bucket = bucket};
    struct wire_reader in;
    bool has_erasures = false;
    int rc;

    put_u64(out, store_date_ms(store));
    wire_init(&in, p, len);
    q.asker_site = get_u64(&in);
    q.bound_since_ms = get_u64(&in);
    q.offset_ms = get_u64(&in);
    if (!wire_ok(&in)) {
        return err_set(err, ERR_BAD_INPUT, "body: is too short");
    }
    rc = meta_has_erasures(q.meta, bucket, &has_erasures, err);
    put_u8(out, has_erasures);
    if (rc != 0 || in.left == 0) {
        return rc;
    }
    rc = find_site(store, bucket, &q.own_site, err);
    if (rc == 0) {
        rc = meta_erase_of_bucket(meta_partition(q.meta, 0), bucket, 0,
                                  &q.requests, &q.request_count, err);
    }
    while (rc == 0 && in.left > 0) {
        rc = answer_one(&q, &in, out, err);
    }
    meta_erase_free_all(q.requests, q.request_count);
    return rc;
}

/* ---- the cluster that returns ---- */

struct peer {
    struct s3_client *client;
    char *url;
    uint64_t bound_since_ms;
    bool bound_by_own_clock; /* the cluster that joins dates the join */
    /* Its clock is at most this far ahead. So a write that followed an erasure
     * is never taken for an earlier one. */
    int64_t offset_ms;
    bool failed;
};

struct taking {
    const struct site_return *r;
    struct peer peers[SITES_MAX];
    size_t peer_count;
    struct err last_error; /* of a peer */
    uint64_t deadline_ms;

    /* Of the bucket at hand: */
    const char *bucket;
    uint64_t own_site;
    bool has_erasures;
    struct buf page;
    /* In the order of the listing: those that are to be erased, and then the
     * @unasked ones of @page. They own their keys. */
    struct command_doomed *versions;
    size_t count, unasked;
};

static void give_up_on(struct taking *t, struct peer *p, const char *why)
{
    p->failed = true;
    err_set(&t->last_error, ERR_UNAVAILABLE, "%s: %s", p->url, why);
}

/* Raises @verdicts to what @p says of the page. */
static void ask_peer(struct taking *t, struct peer *p, uint8_t *verdicts)
{
    struct buf body = {0}, answer = {0};
    struct err err = {{0}};
    struct wire_reader in;
    uint64_t sent_ms = store_date_ms(t->r->store);
    int64_t offset_ms;
    int rc;

    CHECK(t->unasked == 0 || p->offset_ms != INT64_MAX);
    put_u64(&body, t->own_site);
    put_u64(&body, p->bound_since_ms +
                       (p->bound_by_own_clock ? (uint64_t)p->offset_ms : 0));
    put_u64(&body, (uint64_t)p->offset_ms);
    buf_append(&body, t->page.data, t->page.len);
    rc = s3_client_tell(p->client, SITE_INVITE_PATH,
                        STRINGS("bucket", t->bucket), body.data, body.len,
                        &answer, &err);
    wire_init(&in, answer.data, answer.len);
    offset_ms = (int64_t)(get_u64(&in) - sent_ms);
    t->has_erasures |= get_u8(&in) != 0 && rc == 0;
    if (rc != 0) {
        give_up_on(t, p, err.text);
    } else if (!wire_ok(&in) || in.left != t->unasked ||
               offset_ms == INT64_MAX) {
        give_up_on(t, p, "its answer is malformed");
    } else if (offset_ms < p->offset_ms) {
        p->offset_ms = offset_ms;
    }
    for (size_t i = 0; i < t->unasked && !p->failed; i++) {
        uint8_t verdict = get_u8(&in);
        verdicts[i] = verdict > verdicts[i] ? verdict : verdicts[i];
    }
    buf_free(&body);
    buf_free(&answer);
}

/* Asks about the page, which may be empty, and drops the versions that stay. */
static int ask_all(struct taking *t, struct err *err)
{
    uint8_t verdicts[PAGE_VERSIONS] = {VERDICT_UNKNOWN};
    size_t first = t->count - t->unasked;

    CHECK(t->unasked <= t->count && t->unasked <= PAGE_VERSIONS);
    if (clock_mono_ms() >= t->deadline_ms ||
        atomic_load(&t->r->store->leaving)) {
        return err_set(err, ERR_BUSY, "the time ran out at the bucket %s",
                       t->bucket);
    }
    for (size_t i = 0; i < t->peer_count; i++) {
        if (!t->peers[i].failed) {
            ask_peer(t, &t->peers[i], verdicts);
        }
    }
    t->count = first;
    for (size_t i = 0; i < t->unasked; i++) {
        struct command_doomed v = t->versions[first + i];
        v.reveals = verdicts[i] == VERDICT_ERASED_REVEALS;
        if (v.reveals || verdicts[i] == VERDICT_ERASED) {
            t->versions[t->count++] = v;
        } else {
            free((void *)v.key.p);
        }
    }
    t->unasked = 0;
    buf_clear(&t->page);
    return 0;
}

static void drop_versions(struct taking *t, size_t count)
{
    CHECK(count <= t->count);
    for (size_t i = 0; i < count; i++) {
        free((void *)t->versions[i].key.p);
    }
    t->count -= count;
    if (t->count > 0) {
        memmove(t->versions, t->versions + count,
                t->count * sizeof *t->versions);
    }
}

/* A key's older versions must go first, so those of @next_key wait until all of
 * them are known. */
static int erase_before(struct taking *t, const char *next_key, struct err *err)
{
    struct command_doomed *items = mem_calloc(META_DELETE_MAX, sizeof *items);
    size_t ready = 0;
    int rc = 0;

    CHECK(t->unasked == 0);
    while (ready < t->count &&
           strcmp((const char *)t->versions[ready].key.p, next_key) != 0) {
        ready++;
    }
    for (size_t left = ready; left > 0 && rc == 0;) {
        size_t count = 0;
        while (left > 0 && count < META_DELETE_MAX) {
            items[count++] = t->versions[--left];
        }
        rc = PROPOSE(t->r->store->meta, err, LEDGER_ERASE,
                     .bucket = bytes_of(t->bucket), .time_ms = clock_real_ms(),
                     .items = COMMAND_LIST(items, count));
    }
    free(items);
    drop_versions(t, ready);
    return rc;
}

static int end_page(struct taking *t, const char *next_key, struct err *err)
{
    int rc = ask_all(t, err);

    if (rc != 0) {
        return rc;
    }
    return erase_before(t, next_key, err);
}

static bool copy_metadata(void *out, const char *name, const char *value)
{
    if (text_starts(name, METADATA_HEADER)) {
        s3_attrs_add(out, name, value);
    }
    return true;
}

static int add_to_page(struct taking *t, const struct meta_list_entry *e,
                       struct err *err)
{
    uint64_t number = e->version == META_VERSION_NULL ? e->version : e->order;
    struct meta_replica name = {.origin = number};
    struct buf metadata = {0};

    if (e->is_replica) {
        int rc = meta_replica_of(t->r->store->meta, t->bucket, e->name, number,
                                 e->modified_ms, &name, err);
        if (rc != 0) {
            return rc;
        }
    }
    s3_attrs_begin(&metadata);
    s3_attrs_each(e->attrs, e->attrs_len, copy_metadata, &metadata);
    put_text(&t->page, e->name);
    put_u64(&t->page, e->version);
    put_u64(&t->page, e->modified_ms);
    put_u64(&t->page, e->is_replica ? name.site : t->own_site);
    put_u64(&t->page, name.origin);
    put_blob(&t->page, metadata.data, metadata.len);
    buf_free(&metadata);
    t->versions = array_grow(t->versions, t->count, sizeof *t->versions);
    t->versions[t->count++] =
        (struct command_doomed){.key = bytes_of(mem_strdup(e->name)),
                                .version = e->version,
                                .modified_ms = e->modified_ms,
                                .request = LEDGER_ELSEWHERE};
    t->unasked++;
    return 0;
}

static int walk_bucket(struct taking *t, struct err *err)
{
    struct meta_cursor c =
        meta_cursor_versions(t->r->store->meta, t->bucket, "");
    const struct meta_list_entry *e;
    int rc = 0;

    while (rc == 0 && (e = meta_cursor_next(&c)) != NULL) {
        if (t->unasked == PAGE_VERSIONS || t->page.len >= PAGE_BYTES) {
            rc = end_page(t, e->name, err);
        }
        if (rc == 0) {
            rc = add_to_page(t, e, err);
        }
    }
    rc = meta_cursor_close(&c, rc, err);
    if (rc != 0) {
        return rc;
    }
    return end_page(t, "", err);
}

static int take_bucket(struct taking *t, const char *bucket, struct err *err)
{
    int rc;

    CHECK(t->count == 0);
    t->bucket = bucket;
    t->has_erasures = false;
    rc = find_site(t->r->store, bucket, &t->own_site, err);
    if (rc != 0 || t->own_site == 0) {
        return rc;
    }
    for (unsigned i = 0; i < CLOCK_PROBES; i++) {
        rc = ask_all(t, err);
        if (rc != 0 || !t->has_erasures) {
            return rc;
        }
    }
    return walk_bucket(t, err);
}

/* A bucket that has never had a link only shares its name with the group's. */
static int take_linked_buckets(struct taking *t, struct err *err)
{
    struct meta_link *links = NULL;
    size_t count = 0;
    int rc =
        meta_links(meta_partition(t->r->store->meta, 0), &links, &count, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = take_bucket(t, links[i].bucket, err);
    }
    meta_links_free(links, count);
    return rc;
}

/* Returns when @cluster first was a site, or UINT64_MAX if nobody knows. */
static uint64_t first_joined_ms(const struct site_return *r,
                                const char *cluster)
{
    const struct revocation_name name =
        revocation_name(REVOCATION_OF_CLUSTER, cluster, "", "");
    const struct site_item *fact = site_find(r->here, name.text);

    if (fact == NULL) {
        fact = site_find(r->there, name.text);
    }
    return fact != NULL ? fact->stamp : UINT64_MAX;
}

/* No erasure binds the data that a cluster has brought to its first join. */
static struct peer *add_peer(struct taking *t, const char *cluster,
                             const char *url)
{
    char own[SITE_CLUSTER_TEXT];
    uint64_t own_ms, peer_ms = first_joined_ms(t->r, cluster);

    CHECK(t->peer_count < SITES_MAX);
    site_own_cluster(t->r->store, own);
    own_ms = first_joined_ms(t->r, own);
    t->peers[t->peer_count] = (struct peer){
        .url = mem_strdup(url),
        .bound_since_ms = own_ms > peer_ms ? own_ms : peer_ms,
        .bound_by_own_clock = own_ms >= peer_ms && own_ms != UINT64_MAX,
        .offset_ms = INT64_MAX};
    return &t->peers[t->peer_count++];
}

/* It does not know this cluster's key yet, but it accepts its own. */
static void add_third_site(struct taking *t, struct site site)
{
    const struct site_items *items = t->r->there;
    const char *moved = site_text(site_find_note(items, SITE_ADDRESS, site.id));
    const char *ca = site_text(site_find_note(items, SITE_CA, site.id));
    struct err err = {{0}};
    struct peer *p;

    if (moved[0] != '\0') {
        site.url = moved;
    }
    p = add_peer(t, site.cluster, site.url);
    if (site_connect_as_itself(t->r->store, &site, ca, &p->client, &err) != 0) {
        give_up_on(t, p, err.text);
    }
}

void site_erasures_take(const struct site_return *r, struct err *missed)
{
    struct taking t = {
        .r = r, .deadline_ms = clock_mono_ms() + r->join->erasures_timeout_ms};
    struct err err = {{0}};

    add_peer(&t, r->cluster, r->join->url)->client = r->client;
    for (size_t i = 0; i < r->there->count && t.peer_count < SITES_MAX; i++) {
        struct site site;
        if (!site_read(&r->there->list[i], &site)) {
            continue;
        }
        if (site.member && strcmp(site.cluster, r->cluster) != 0) {
            add_third_site(&t, site);
        }
        site_fields_free(&site.fields);
    }
    *missed = take_linked_buckets(&t, &err) != 0 ? err : t.last_error;
    for (size_t i = 0; i < t.peer_count; i++) {
        s3_client_free(i > 0 ? t.peers[i].client : NULL);
        free(t.peers[i].url);
    }
    drop_versions(&t, t.count);
    free(t.versions);
    buf_free(&t.page);
}
