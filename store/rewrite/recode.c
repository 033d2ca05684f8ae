#include "store/rewrite/recode.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/backoff.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/monitor/metrics.h"
#include "base/text.h"
#include "base/units.h"
#include "crypto/digest.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/buckets/meta_residency.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/objects/meta_cursor.h"
#include "object/manifest.h"
#include "object/object_gc.h"
#include "object/object_get.h"
#include "object/object_put.h"
#include "object/object_space.h"
#include "object/object_store.h"
#include "policy/store_policy.h"
#include "store/documents/bucket_policy.h"
#include "store/jobs/jobs.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/store_put.h"
#include "store/objects/tiering/class_plan.h"
#include "store/rewrite/recode_note.h"
#include "store/rewrite/small_shards.h"
#include "store/store.h"

#define ROUND_MS 1000
#define PAGE 1000
/* Puts by the rules of before must have begun: no server keeps them longer. */
#define SETTLE_MS (2 * RULES_KEEP_MS)
/* Between counts of small shards: this long, and so many times a count. */
#define COUNT_REST_MS ((uint64_t)600000)
#define COUNT_REST_TIMES 1000
/* Before what failed is tried again; each time twice as long. */
#define FAILED_WAIT_MS ((uint64_t)10000)
#define FAILED_WAIT_MAX_MS (64 * FAILED_WAIT_MS)

/* A run for which a walk has found no space. */
struct shortage {
    char bucket[META_BUCKET_MAX + 1]; /* "": there is none */
    struct bucket_rule rule;          /* of that bucket */
    struct object_put_how put;
    struct err reason;
};

struct recode {
    struct store *store;
    struct job *job;
    pthread_mutex_t mutex; /* guards the next three */
    struct recode_progress progress;
    uint64_t began_ms;
    struct shortage shortage;       /* only the job's thread changes it */
    struct object_put_how last_put; /* the thread's, as are the next */
    uint64_t rest_until_ms;
    unsigned failures;    /* one after the other */
    bool compress_known;  /* RECODED says that compression is as it is */
    bool stuck;           /* new shards do not get to all drives */
    uint64_t now_ms;      /* the cluster's time as the round began */
    uint64_t aged_ms;     /* what came to its age by then is stored so */
    uint64_t ages_at_ms;  /* when to look for more: job_clock_ms */
    uint64_t count_at_ms; /* when to count the small shards: likewise */
    struct metric *runs;
};

/* ---- one run ---- */

/* The version that is being recoded. */
struct subject {
    const char *bucket, *key;
    uint64_t which;
    uint64_t body;  /* changes when the version parts from its copies */
    bool replaced;  /* it was deleted, or has another body now */
    bool is_placed; /* a storage class has chosen its code and drives */
};

static bool is_cut_small(const struct recode *r, const struct manifest *m)
{
    return small_shards_in(
        m, store_put_chunk_room(r->store, false, STORE_PUT_UNKNOWN));
}

/* Does the manifest not accord with the rule? */
static bool is_other(const struct recode *r, const struct manifest *m,
                     const struct bucket_rule *rule)
{
    if (!bucket_rule_fits(r->store, rule, m) ||
        (!rule->compress && m->shift > 0)) {
        return true;
    }
    return rule->compress && m->shift == 0 && !r->compress_known;
}

struct copy {
    struct recode *r;
    struct store_put *put;
    uint64_t bytes, crc64;
    struct meta_content content; /* the new one */
    bool suits_all; /* it is stored like the old one, so copies may have it */
};

/* Pace: as long for @bytes as --recode-rate has it. */
static void pace(struct recode *r, uint64_t bytes, uint64_t began_ms)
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

    rc = rc != 0
             ? rc
             : meta_version_get(m, v->bucket, v->key, v->which, false, &o, err);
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

static struct copy begin_copy(struct recode *r, const struct bucket_rule *rule,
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
    struct recode *r = c->r;
    int rc = check_anew(c, err);

    r->stuck = rc != 0;
    if (rc == 0) {
        rc = replace(c, v, part, old, err);
        metric_add(r->runs, rc == 0);
        pthread_mutex_lock(&r->mutex);
        r->progress.runs_recoded += rc == 0;
        pthread_mutex_unlock(&r->mutex);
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
static int recode_row(struct recode *r, struct subject *v, uint32_t part,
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
static int recode_run(struct recode *r, struct subject *v, uint32_t part,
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
    struct copy c = begin_copy(r, by, by->compress, bytes);
    int rc = write_anew(&c, manifest, len, bytes, err);

    c.suits_all = rule == NULL;
    if (rc != 0 || !is_gain(old, &c, by)) {
        store_put_close(c.put, false);
        return rc;
    }
    return end_copy(&c, v, part, old, err);
}

/* ---- one object ---- */

/* Returns ERR_PRECONDITION if the object must be looked at again. */
static int judge_run(struct recode *r, struct subject *v, uint32_t part,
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

static int recode_version(struct recode *r, const char *bucket,
                          const struct meta_list_entry *e,
                          const struct bucket_rule *rule, struct err *err)
{
    struct meta *m = r->store->meta;
    struct meta_object o = {0};
    struct subject v = {.bucket = bucket, .key = e->name, .which = e->version};
    struct class_marks marks;
    int rc = meta_listed_get(m, bucket, e, true, &o, err);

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

/* ---- one bucket ---- */

static int count_all(struct recode *r, const char *bucket, struct err *err)
{
    struct meta_cursor c = meta_cursor_versions(r->store->meta, bucket, "");
    const struct meta_list_entry *e;

    while (job_goes_on(r->job) && (e = meta_cursor_next(&c)) != NULL) {
        pthread_mutex_lock(&r->mutex);
        r->progress.objects++;
        r->progress.bytes += e->size_bytes;
        pthread_mutex_unlock(&r->mutex);
    }
    return meta_cursor_close(&c, 0, err);
}

struct pass {
    const char *bucket;
    const struct bucket_rule *rule;
    const struct store_policy *demands; /* may want another code from an age on;
                                           NULL: none */
    bool ages;  /* only what came to its age since the last walk for that */
    bool whole; /* nothing failed, nothing changed, it was not stopped */
};

/* By which rule is it to be stored? False: it need not be looked at. */
static bool rule_of(const struct recode *r, const struct pass *p,
                    const struct meta_list_entry *e, struct bucket_rule *out)
{
    uint64_t age_ms =
        r->now_ms > e->modified_ms ? r->now_ms - e->modified_ms : 0;
    const struct store_rule *by =
        store_policy_recode(p->demands, e->name, strlen(e->name), age_ms);
    bool aged = by != NULL && by->recode_ms <= age_ms;

    *out = *p->rule;
    if (aged) {
        out->policy = by->recode;
    }
    return !e->is_marker &&
           (!p->ages || (aged && e->modified_ms + by->recode_ms > r->aged_ms));
}

/* Since the pass began, the rule may have changed, or another bucket may have
 * taken the name. */
static bool is_rule_current(const struct recode *r, const struct pass *p)
{
    struct bucket_rule now;

    return bucket_rules_get(r->store, p->bucket, &now, NULL) == 0 &&
           ec_policy_same(now.policy, p->rule->policy) &&
           now.compress == p->rule->compress && now.realm == p->rule->realm &&
           now.recodes == p->rule->recodes;
}

static void set_shortage(struct recode *r, const struct shortage *shortage)
{
    pthread_mutex_lock(&r->mutex);
    r->shortage = *shortage;
    pthread_mutex_unlock(&r->mutex);
}

static bool has_space_for(const struct recode *r, unsigned times,
                          const struct object_put_how *put)
{
    return object_space_fits(r->store->objects, put->policy, put->realm,
                             times * put->background_bytes);
}

static void note_shortage(struct recode *r, const struct pass *p,
                          const struct err *reason)
{
    struct shortage found = {
        .rule = *p->rule, .put = r->last_put, .reason = *reason};

    snprintf(found.bucket, sizeof found.bucket, "%s", p->bucket);
    set_shortage(r, &found);
}

/* Ends the wait for space, if the run fits now or its bucket has another rule.
 * Returns true if it has ended. A run that only just fits may fail again near
 * its end, so it waits for the next walk after a failure. */
static bool end_shortage(struct recode *r)
{
    const struct shortage *s = &r->shortage;
    const struct pass p = {.bucket = s->bucket, .rule = &s->rule};

    if (s->bucket[0] == '\0' ||
        (is_rule_current(r, &p) && !has_space_for(r, 2, &s->put))) {
        return false;
    }
    set_shortage(r, &(struct shortage){0});
    return true;
}

/* Returns false if the pass must be given up. */
static bool recode_one(struct recode *r, struct pass *p,
                       const struct meta_list_entry *e)
{
    struct bucket_rule rule;
    struct err err = {{0}};
    int rc = 0;

    r->stuck = false;
    if (!is_rule_current(r, p)) {
        p->whole = false;
        return false;
    }
    if (rule_of(r, p, e, &rule)) {
        do {
            rc = recode_version(r, p->bucket, e, &rule, &err);
        } while (rc == ERR_PRECONDITION && job_goes_on(r->job));
    }

    if (rc == ERR_FULL && !has_space_for(r, 1, &r->last_put)) {
        note_shortage(r, p, &err);
    }
    if (rc != 0 && rc != ERR_CLOSED) {
        log_errf(LOG_WARN, "recode", "%s: %s", p->bucket, err.text);
    }
    p->whole = p->whole && rc == 0;
    pthread_mutex_lock(&r->mutex);
    r->progress.objects_done++;
    r->progress.bytes_done += e->size_bytes;
    r->progress.runs_failed += rc != 0;
    pthread_mutex_unlock(&r->mutex);
    job_did(r->job, e->size_bytes);
    /* What cannot be written now need not be tried with each object. */
    if (r->stuck || !is_rule_current(r, p) || !store_leads(r->store)) {
        p->whole = false;
        return false;
    }
    return true;
}

static int recode_all(struct recode *r, struct pass *p, struct err *err)
{
    struct meta_cursor c = meta_cursor_versions(r->store->meta, p->bucket, "");
    const struct meta_list_entry *e;

    while (job_goes_on(r->job) && (e = meta_cursor_next(&c)) != NULL) {
        if (!recode_one(r, p, e)) {
            meta_cursor_skip_rest(&c); /* p->whole is false */
        }
    }
    return meta_cursor_close(&c, 0, err);
}

static void begin(struct recode *r, const char *bucket)
{
    pthread_mutex_lock(&r->mutex);
    r->progress = (struct recode_progress){0};
    snprintf(r->progress.bucket, sizeof r->progress.bucket, "%s", bucket);
    r->began_ms = clock_mono_ms();
    pthread_mutex_unlock(&r->mutex);
}

/* Are there groups for each code that it may need? */
static bool knows_codes(const struct recode *r, const struct pass *p)
{
    struct object_store *objects = r->store->objects;
    uint32_t realm = p->rule->realm;
    bool known = object_store_knows(objects, p->rule->policy, realm);

    for (size_t i = 0; known && p->demands != NULL && i < p->demands->count;
         i++) {
        const struct store_rule *rule = &p->demands->rules[i];
        known = rule->recode_ms == 0 ||
                object_store_knows(objects, rule->recode, realm);
    }
    return known;
}

/* An object that cannot be read must not have the rest of its bucket written
 * anew every ten seconds. */
static void rest_after_failure(struct recode *r)
{
    r->rest_until_ms =
        job_clock_ms() +
        backoff_ms(r->failures++, FAILED_WAIT_MS, FAILED_WAIT_MAX_MS);
}

/* Records what a walk into the bucket's zones has left outside them. A bucket
 * that is empty now may have had small objects, too. */
static int mark_traces(struct recode *r, const struct meta_bucket *b,
                       const struct pass *p, struct err *err)
{
    char text[RECODE_NOTE_MAX];

    if (!meta_residency_is_due(recode_note_at(r->store, b, text),
                               p->rule->realm) ||
        (!p->whole && r->progress.runs_recoded == 0)) {
        return 0;
    }
    return meta_residency_moved(r->store->meta, r->progress.objects > 0, err);
}

static int recode_bucket(struct recode *r, const struct meta_bucket *b,
                         struct pass *p, struct err *err)
{
    const enum meta_config_kind noted = META_CONFIG_RECODED;
    int rc;

    if (!knows_codes(r, p)) {
        return err_set(err, ERR_UNAVAILABLE,
                       "this server has not received the new data layout yet");
    }
    r->compress_known = recode_note_has_compression(r->store, b, p->rule);
    begin(r, b->name);
    if (!p->ages) {
        job_rest(r->job, SETTLE_MS);
    }
    rc = count_all(r, b->name, err);
    if (rc == 0) {
        job_begin(r->job, r->progress.bytes, "rewriting %s", b->name);
        rc = recode_all(r, p, err);
    }
    if (rc == 0 && job_goes_on(r->job)) {
        rc = mark_traces(r, b, p, err);
    }
    p->whole = p->whole && rc == 0 && job_goes_on(r->job);
    if (p->whole && !p->ages && bucket_still_has(r->store, b, &noted, 1)) {
        char text[RECODE_NOTE_MAX];
        rc = recode_note_set(r->store, b->name, recode_note_of(p->rule, text),
                             err);
        log_errf(
            LOG_INFO, "recode",
            "the objects in bucket %s now match the bucket's storage settings",
            b->name);
    }
    if (p->whole && strcmp(r->shortage.bucket, b->name) == 0) {
        set_shortage(r, &(struct shortage){0}); /* that run was deleted */
    }
    if (p->whole) {
        r->failures = 0;
    } else {
        rest_after_failure(r);
    }
    if (r->progress.runs_recoded > 0 &&
        atomic_load(&r->store->shards_small) > 0) {
        r->count_at_ms = 0;
    }
    begin(r, "");
    return rc;
}

/* @ages: look for what came to its age, too. False: not all of it was done. */
static bool judge_bucket(struct recode *r, const char *name, bool ages)
{
    struct store *store = r->store;
    struct meta_bucket b = {0};
    struct bucket_rule rule;
    struct pass p = {.bucket = name, .rule = &rule, .whole = true};
    struct store_policy *demands;
    struct err err = {{0}};

    if (meta_bucket_get(store->meta, name, &b, NULL) == 0) {
        bucket_rule_of(store, &b, &rule);
        demands = policy_of_bucket(&b);
        p.demands = demands;
        p.ages = !recode_wanted(store, &b, &rule);
        if ((!p.ages || (ages && rule.recodes != 0)) &&
            recode_bucket(r, &b, &p, &err) != 0 && job_goes_on(r->job)) {
            log_errf(LOG_WARN, "recode", "%s: %s", name, err.text);
            if (p.whole) { /* it did not begin */
                rest_after_failure(r);
            }
            p.whole = false;
        }
        store_policy_free(demands);
    }
    meta_bucket_free(&b);
    return p.whole;
}

/* False: not all was done. */
static bool judge_buckets(struct recode *r, bool ages)
{
    char after[META_BUCKET_MAX + 1] = "";
    size_t count = PAGE;
    bool whole = true;

    while (count == PAGE && job_goes_on(r->job)) {
        struct meta_bucket *told = NULL;
        count = 0;
        if (meta_buckets_told(r->store->meta, after, PAGE, &told, &count,
                              NULL) != 0) {
            return false;
        }
        for (size_t i = 0; i < count; i++) {
            whole = job_goes_on(r->job) &&
                    judge_bucket(r, told[i].name, ages) && whole;
            snprintf(after, sizeof after, "%s", told[i].name);
            meta_bucket_free(&told[i]);
        }
        free(told);
    }
    return whole && job_goes_on(r->job);
}

static void round_of(struct recode *r)
{
    bool ages;

    r->now_ms = meta_clock_ms(r->store->meta);
    /* That needs a walk of the bucket, so it is done daily or on request. */
    ages = job_is_requested(r->job) ||
           (r->now_ms / DAY_MS != r->aged_ms / DAY_MS &&
            job_is_due(r->job, r->ages_at_ms));
    if (judge_buckets(r, ages) && ages) {
        r->aged_ms = r->now_ms;
    }
    if (ages) { /* what has failed waits for the next one, too */
        r->ages_at_ms =
            job_clock_ms() + r->store->options->lifecycle_interval_ms;
    }
}

static void count_small_shards(struct recode *r)
{
    uint64_t began_ms = clock_mono_ms(), rest_ms;
    struct small_shards found;

    if (small_shards_count(r->store, r->job, &found)) {
        /* Whoever sees the first count also sees its small shards. */
        atomic_store(&r->store->shards_small, found.small);
        atomic_store(&r->store->shards_counted, found.counted);
    }
    rest_ms = (clock_mono_ms() - began_ms) * COUNT_REST_TIMES;
    r->count_at_ms = job_clock_ms() + COUNT_REST_MS + rest_ms;
}

static uint64_t recode_round(void *state)
{
    struct recode *r = state;

    if (end_shortage(r)) {
        r->failures = 0;
        r->rest_until_ms = 0;
    }
    if (job_is_due(r->job, r->rest_until_ms)) {
        round_of(r);
    }
    if (job_is_due(r->job, r->count_at_ms)) {
        count_small_shards(r);
    }
    return ROUND_MS;
}

static void recode_begin(void *state)
{
    struct recode *r = state;

    r->runs = metric_counter("godwit_runs_recoded_total", NULL,
                             "Uploads whose chunks were rewritten to match "
                             "their bucket's settings.");
    CHECK(pthread_mutex_init(&r->mutex, NULL) == 0);
    r->store->recode = r;
}

static void recode_close(void *state)
{
    struct recode *r = state;

    r->store->recode = NULL;
    pthread_mutex_destroy(&r->mutex);
}

const struct job_kind recode_job = {
    JOB_NAME("recode"),
    .purpose = "rewrites objects when their bucket's erasure code changes",
    .place = JOB_LEADER,
    .may_run = jobs_may_delete,
    JOB_STATE(struct recode),
    .begin = recode_begin,
    .round = recode_round,
    .close = recode_close,
};

void recode_look(struct recode *r, struct recode_progress *out)
{
    uint64_t spent;
    bool leads;

    *out = (struct recode_progress){0};
    if (r == NULL) {
        return;
    }
    leads = store_leads(r->store);
    pthread_mutex_lock(&r->mutex);
    *out = r->progress;
    if (leads) {
        memcpy(out->waiting_bucket, r->shortage.bucket,
               sizeof out->waiting_bucket);
        out->waiting_reason = r->shortage.reason;
    }
    spent = clock_mono_ms() - r->began_ms;
    pthread_mutex_unlock(&r->mutex);
    if (out->bytes_done > 0 && out->bytes > out->bytes_done) {
        out->eta_s =
            spent * (out->bytes - out->bytes_done) / out->bytes_done / 1000;
    }
}
