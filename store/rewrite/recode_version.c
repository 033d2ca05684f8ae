#include "store/rewrite/recode_version.h"

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/monitor/metrics.h"
#include "crypto/digest.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/objects/meta_cursor.h"
#include "object/manifest.h"
#include "object/object_gc.h"
#include "object/object_get.h"
#include "object/object_space.h"
#include "object/object_store.h"
#include "store/jobs/job.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/store_put.h"
#include "store/objects/tiering/class_plan.h"
#include "store/rewrite/small_shards.h"
#include "store/store.h"

/* ---- one run ---- */

/* The version that is being recoded. */
struct subject {
    const char *bucket, *key;
    uint64_t which;
    uint64_t body;  /* changes when the version parts from its copies */
    bool replaced;  /* it was deleted, or has another body now */
    bool is_placed; /* a storage class has chosen its code and drives */
};

static bool is_cut_small(const struct recoder *r, const struct manifest *m)
{
    return small_shards_in(
        m, store_put_chunk_room(r->store, false, STORE_PUT_UNKNOWN));
}

/* Does the manifest not accord with the rule? */
static bool is_other(const struct recoder *r, const struct manifest *m,
                     const struct bucket_rule *rule)
{
    if (!bucket_rule_fits(r->store, rule, m) ||
        (!rule->compress && m->shift > 0)) {
        return true;
    }
    return rule->compress && m->shift == 0 && !r->compress_known;
}

struct copy {
    struct recoder *r;
    struct store_put *put;
    uint64_t bytes, crc64;
    struct meta_content content; /* the new one */
    bool suits_all; /* it is stored like the old one, so copies may have it */
};

/* Pace: as long for @bytes as --recode-rate has it. */
static void pace(struct recoder *r, uint64_t bytes, uint64_t began_ms)
{
    uint64_t rate = r->store->options->recode_rate_mib << 20;
    uint64_t should = bytes * 1000 / rate;
    uint64_t spent = clock_mono_ms() - began_ms;

    if (spent < should) {
        job_rest(r->job, should - spent);
    }
}

/* Read as many bytes as there is room for, and store them. */
static int copy_some(struct copy *c, struct object_get *get, uint64_t left,
                     struct err *err)
{
    uint64_t began = clock_mono_ms();
    size_t room, len = 0;
    uint8_t *to;
    int rc = store_put_room(c->put, &to, &room, err);

    if (rc == 0) {
        room = left < room ? (size_t)left : room;
        rc = object_get_read(get, to, room, &len, err);
    }
    if (rc == 0 && len == 0) {
        rc = err_set(err, ERR_CORRUPT,
                     "the stored data is shorter than the object");
    }
    if (rc != 0) {
        return rc;
    }
    c->crc64 = crc64nvme(c->crc64, to, len);
    c->bytes += len;
    rc = store_put_add(c->put, len, err);
    c->r->stuck = rc != 0;
    if (rc != 0) {
        return rc;
    }
    pace(c->r, len, began);
    return job_goes_on(c->r->job) ? 0 : err_set(err, ERR_CLOSED, "stopping");
}

static int write_anew(struct copy *c, const void *manifest, size_t len,
                      uint64_t bytes, struct err *err)
{
    struct object_get *get;
    int rc = object_get_open(c->r->store->objects, manifest, len, 0, bytes,
                             &get, err);

    while (rc == 0 && c->bytes < bytes) {
        rc = copy_some(c, get, bytes - c->bytes, err);
    }
    if (rc == 0) {
        rc = store_put_commit(c->put, bytes, &c->content, err);
        c->r->stuck = rc != 0;
    }
    object_get_close(get);
    return rc;
}

static void on_defect(void *arg, enum object_defect defect,
                      const struct shard_key *key, uint16_t drive,
                      const char *why)
{
    struct err *err = arg;

    (void)defect;
    (void)key;
    err_set(err, ERR_UNAVAILABLE,
            "could not verify a new shard on drive %u: %s", (unsigned)drive,
            why != NULL ? why : "it is missing");
}

/* Read what was written back, and look at every shard of it. */
static int check_anew(struct copy *c, struct err *err)
{
    struct store *store = c->r->store;
    uint64_t crc64 = 0, left = c->bytes;
    struct object_get *get;
    int rc = object_get_open(store->objects, c->content.manifest,
                             c->content.manifest_len, 0, c->bytes, &get, err);

    if (rc != 0) {
        return rc;
    }
    while (rc == 0 && left > 0) {
        struct object_bytes b;
        rc = object_get_take(get, (size_t)1 << 20, &b, err);
        if (rc == 0) {
            crc64 = crc64nvme(crc64, b.p, b.len);
            left -= b.len;
            object_bytes_free(store->objects, &b);
        }
    }
    object_get_close(get);
    if (rc == 0 && crc64 != c->crc64) {
        rc = err_set(err, ERR_CORRUPT,
                     "the new data does not read back correctly");
    }
    if (rc == 0 &&
        object_verify(store->objects, c->content.manifest,
                      c->content.manifest_len, false, on_defect, err) > 0) {
        rc = ERR_UNAVAILABLE;
    }
    return rc;
}

/* Does the new one accord better? When compression was tried for nothing, the
 * old one stays. */
static bool is_gain(const struct manifest *old, const struct copy *c,
                    const struct bucket_rule *rule)
{
    struct manifest now;
    bool gain;

    CHECK(manifest_decode(c->content.manifest, c->content.manifest_len, &now,
                          NULL) == 0);
    gain = bucket_rule_fits(c->r->store, rule, &now) &&
           (!bucket_rule_fits(c->r->store, rule, old) || now.shift > 0 ||
            old->shift > 0 || is_cut_small(c->r, old));
    manifest_free(&now);
    return gain;
}

/* Gives the version @o a body of its own, with the new run. */
static int replace_for_one(struct copy *c, struct subject *v,
                           const struct meta_object *o,
                           const struct command_body_recode *run,
                           struct err *err)
{
    struct meta_proposal answer = {0};
    struct buf command = {0};
    int rc;

    COMMAND(&command, VERSION_PLACE, .bucket = bytes_of(v->bucket),
            .key = bytes_of(v->key),
            .version = o->version != 0 ? o->version : META_VERSION_NULL,
            .body = v->body, .read_attrs = bytes_at(o->attrs, o->attrs_len),
            .attrs = bytes_at(o->attrs, o->attrs_len), .part = run->part,
            .run_hi = run->run_hi, .run_lo = run->run_lo,
            .manifest = run->content.bytes, .time_ms = run->time_ms);
    rc = meta_propose_wait(c->r->store->meta, &command, &answer, err);
    buf_wipe(&command);
    if (rc == 0) {
        v->body = answer.body;
    }
    /* The version may still need it, so the walk must be repeated. */
    return rc == ERR_PRECONDITION ? ERR_BUSY : rc;
}

/* @old NULL: the bytes stood in the row. A copy that shares the body may be in
 * a bucket with other settings, so it keeps the old run. */
static int replace(struct copy *c, struct subject *v, uint32_t part,
                   const struct manifest *old, struct err *err)
{
    struct meta *m = c->r->store->meta;
    const struct command_body_recode run = {
        .body = v->body,
        .part = part,
        .run_hi = old != NULL ? old->id_hi : 0,
        .run_lo = old != NULL ? old->id_lo : 0,
        .content = command_content(&c->content),
        .time_ms = clock_real_ms()};
    struct meta_object o = {0};
    uint64_t names = 0;
    int rc = meta_body_names(m, v->body, &names, err);

    rc = rc != 0 ? rc
                 : meta_version_get_whole(m, v->bucket, v->key, v->which, false,
                                          &o, err);
    if (rc == ERR_NO_KEY || rc == ERR_NO_VERSION ||
        (rc == 0 && o.body != v->body)) {
        v->replaced = true;
        rc = err_set(err, ERR_PRECONDITION, "the version was replaced");
    } else if (rc == 0 && names > 1 && !c->suits_all) {
        rc = replace_for_one(c, v, &o, &run, err);
    } else if (rc == 0) {
        rc = propose_fields(m, COMMAND_BODY_RECODE, &run, err);
    }
    meta_object_free(&o);
    return rc;
}

static struct copy begin_copy(struct recoder *r, const struct bucket_rule *rule,
                              bool compress, uint64_t bytes)
{
    struct object_put_how as = {.compress = compress,
                                .policy = rule->policy,
                                .realm = rule->realm,
                                .background_bytes = bytes};
    struct store_put_how how = {.size_bytes = bytes, .as = &as};

    r->last_put = as;
    return (struct copy){.r = r, .put = store_put_open(r->store, &how)};
}

/* What was written is good: let the catalogue name it. */
static int end_copy(struct copy *c, struct subject *v, uint32_t part,
                    const struct manifest *old, struct err *err)
{
    struct recoder *r = c->r;
    int rc = check_anew(c, err);

    r->stuck = rc != 0;
    if (rc == 0) {
        rc = replace(c, v, part, old, err);
        metric_add(r->runs, rc == 0);
        r->runs_recoded += rc == 0;
    }
    store_put_close(c->put, rc == 0 || rc == ERR_UNKNOWN);
    return rc;
}

static int write_row(struct copy *c, const void *bytes, size_t len,
                     struct err *err)
{
    int rc = store_put_write(c->put, bytes, len, err);

    c->crc64 = crc64nvme(0, bytes, len);
    c->bytes = len;
    return rc == 0 ? store_put_commit(c->put, len, &c->content, err) : rc;
}

/* Bytes that stand in the catalogue, and so on every server, go to drives of
 * the zones that the bucket keeps to. */
static int recode_row(struct recoder *r, struct subject *v, uint32_t part,
                      const void *bytes, uint64_t len,
                      const struct bucket_rule *rule, struct err *err)
{
    struct copy c;
    int rc;

    if (bytes == NULL || len == 0 || rule->realm == 0) {
        return 0;
    }
    c = begin_copy(r, rule, false, len);
    rc = write_row(&c, bytes, (size_t)len, err);
    if (rc != 0) {
        r->stuck = true;
        store_put_close(c.put, false);
        return rc;
    }
    rc = end_copy(&c, v, part, NULL, err);
    return rc == ERR_PRECONDITION ? 0 : rc;
}

/* Write one run anew: by @rule, or as it is stored now if that is NULL.
 * ERR_PRECONDITION: somebody replaced it meanwhile. */
static int recode_run(struct recoder *r, struct subject *v, uint32_t part,
                      const void *manifest, size_t len,
                      const struct manifest *old,
                      const struct bucket_rule *rule, struct err *err)
{
    const struct bucket_rule same = {
        .policy = old->policy,
        .realm = object_store_realm(r->store->objects, old->group),
        .compress = old->shift > 0};
    const struct bucket_rule *by = rule != NULL ? rule : &same;
    uint64_t bytes = manifest_bytes(old);
    struct copy c;
    int rc;

    if (r->is_short &&
        !object_space_fits(r->store->objects, by->policy, by->realm, bytes)) {
        return err_set(err, ERR_FULL, "an object waits for space");
    }
    c = begin_copy(r, by, by->compress, bytes);
    rc = write_anew(&c, manifest, len, bytes, err);
    c.suits_all = rule == NULL;
    if (rc != 0 || !is_gain(old, &c, by)) {
        store_put_close(c.put, false);
        return rc;
    }
    return end_copy(&c, v, part, old, err);
}

/* ---- one object ---- */

/* Returns ERR_PRECONDITION if the object must be looked at again. */
static int judge_run(struct recoder *r, struct subject *v, uint32_t part,
                     const void *manifest, size_t len,
                     const struct bucket_rule *rule, struct err *err)
{
    struct manifest m;
    bool shared = false;
    int rc;

    if (manifest == NULL || command_is_away(manifest, len)) {
        return 0;
    }
    rc = manifest_decode(manifest, len, &m, err);
    if (rc == 0) {
        shared = m.slice.bytes > 0;
        if (!v->is_placed && is_other(r, &m, rule)) {
            rc = recode_run(r, v, part, manifest, len, &m, rule, err);
        } else if (is_cut_small(r, &m)) {
            rc = recode_run(r, v, part, manifest, len, &m, NULL, err);
        }
        manifest_free(&m);
    }
    /* If it was overwritten or deleted, nothing is left to do. But compaction
     * moves a slice to a chunk with the same old code and zones. */
    return rc == ERR_PRECONDITION && !shared ? 0 : rc;
}

int recode_version(struct recoder *r, const char *bucket,
                   const struct meta_list_entry *e,
                   const struct bucket_rule *rule, struct err *err)
{
    struct meta *m = r->store->meta;
    struct meta_object o = {0};
    struct subject v = {.bucket = bucket, .key = e->name, .which = e->version};
    struct class_marks marks;
    int rc = meta_listed_get_whole(m, bucket, e, true, &o, err);

    if (rc != 0) {
        return rc == ERR_NO_KEY || rc == ERR_NO_VERSION ? 0 : rc;
    }
    v.body = o.body;
    /* A storage class overrides the bucket's code, but not its zones. */
    class_marks_read(o.attrs, o.attrs_len, &marks);
    v.is_placed = marks.placed[0] != '\0' && rule->realm == 0;
    rc = judge_run(r, &v, 0, o.manifest, o.manifest_len, rule, err);
    if (rc == 0) {
        rc = recode_row(r, &v, 0, o.inline_bytes, o.size_bytes, rule, err);
    }
    for (uint32_t n = 1;
         rc == 0 && !v.replaced && n <= o.parts && job_goes_on(r->job); n++) {
        struct meta_part part = {0};
        rc = meta_part_get(m, v.body, n, &part, err);
        if (rc == 0) {
            rc = judge_run(r, &v, part.number, part.manifest, part.manifest_len,
                           rule, err);
            rc = rc == 0 ? recode_row(r, &v, part.number, part.inline_bytes,
                                      part.size_bytes, rule, err)
                         : rc;
        } else if (rc == ERR_NOT_FOUND) { /* deleted meanwhile */
            rc = 0;
            n = o.parts;
        }
        meta_part_free(&part);
    }
    meta_object_free(&o);
    return v.replaced ? ERR_PRECONDITION : rc;
}
