/* sync_batch.c: small objects and deletes, many in one request. */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/units.h"
#include "crypto/seal/seal.h"
#include "edge-agent/spool/spool_reference.h"
#include "edge-agent/sync/sync_reference.h"
#include "edge-agent/sync/sync_upload.h"
#include "fleet/batch.h"

/* An envelope has a head and its segment's header beside what is spooled. */
#define SMALL_MAX (BATCH_OBJECT_MAX - 2 * BATCH_SEGMENT_MAX)

_Static_assert(SYNC_BATCH_OBJECTS <= BATCH_OBJECTS_MAX, "a batch is a batch");

/* ---- building ---- */

int sync_read_envelope(struct sync *s, uint64_t id, struct buf *out,
                       struct err *err)
{
    struct intake_envelope *e = NULL;
    bool more = true;
    uint64_t size;
    int code = intake_envelope_open(s->intake, id, &e, &size, err);

    while (code == 0 && more) {
        code = intake_envelope_next(e, out, &more, err);
    }
    intake_envelope_close(e);
    return code;
}

/* @key is "BUCKET/KEY", with a NUL; is cut in two. */
static int describe(const struct spool_object *o, char *key,
                    const struct intake_meta *meta, struct batch_object *out,
                    struct err *err)
{
    char *slash = strchr(key, '/');

    if (slash == NULL) {
        return err_set(
            err, ERR_CORRUPT,
            "the buffered object's name does not begin with a bucket");
    }
    *slash = '\0';
    out->bucket = key;
    out->key = slash + 1;
    out->sequence = o->id;
    out->time_ms = o->time_ms;
    out->class_id = o->class_id;
    out->flags = o->kind == SPOOL_DELETE ? BATCH_DELETE : 0;
    out->content_type = meta->content_type;
    out->pair_count = (uint8_t)meta->count;
    for (size_t i = 0; i < meta->count; i++) {
        out->pairs[i].name = meta->pairs[2 * i];
        out->pairs[i].value = meta->pairs[2 * i + 1];
    }
    return 0;
}

/* Returns ERR_LIMIT if the object needs an upload, because the cluster takes no
 * condition in a batch. */
static int add_condition(struct sync *s, const struct spool_object *o,
                         struct batch_object *out, struct err *err)
{
    bool is_renamed = sync_own_key_is_renamed(s, o->id);

    if (!is_renamed && !sync_own_key_is_conditional(s, o)) {
        return 0;
    }
    if (clock_mono_ms() < s->own_keys.unbatched_until_ms) {
        return ERR_LIMIT;
    }
    out->flags |= is_renamed ? BATCH_RENAMED : BATCH_IF_FREE;
    return is_renamed ? sync_object_mark(s, o, out->len, &out->mark, err) : 0;
}

static int add_object(struct flight *f, struct batch_writer *w, uint64_t id,
                      size_t *bytes, struct err *err)
{
    struct sync *s = f->sync;
    struct buf text = {0}, envelope = {0}, name = {0};
    struct intake_meta meta = {0};
    struct batch_object b = {0};
    struct spool_object o;
    char *key = NULL;
    int code = spool_get_checked(s->spool, id, &o, &text, err);

    if (code == 0 && o.kind == SPOOL_OBJECT) {
        code = intake_meta_read(&o, &meta, err);
        if (code == 0 && meta.header_count > 0) {
            code = ERR_LIMIT; /* a batch has no place for them; an upload has */
        }
        if (code == 0) {
            code = sync_read_envelope(s, id, &envelope, err);
        }
    }
    if (code == 0) {
        code = sync_object_name(s, &o, &name, err);
    }
    if (code == 0) {
        key = mem_strndup((char *)name.data, name.len);
        code = describe(&o, key, &meta, &b, err);
    }
    if (code == 0) {
        b.data = envelope.data;
        b.len = envelope.len;
        if (seal_is_envelope(b.data, b.len)) { /* not a file of age */
            b.flags |= BATCH_SEALED;
        }
        code = add_condition(s, &o, &b, err);
    }
    if (code == 0) {
        code = batch_add(w, &b, err);
    }
    if (code == 0) {
        f->has_condition |= (b.flags & (BATCH_IF_FREE | BATCH_RENAMED)) != 0;
        f->ids[f->count++] = id;
        sync_reference_charge(s, id, envelope.len, true);
        *bytes += envelope.len + text.len;
    }
    intake_meta_free(&meta);
    free(key);
    buf_free(&name);
    buf_free(&text);
    buf_free(&envelope);
    return code;
}

/* ---- the answer ---- */

/* Returns true if the object is to go once more. */
static bool settle_refusal(struct sync *s, uint64_t id, enum s3_verdict verdict,
                           const char *code, const char *why)
{
    if (sync_blame(s, id, verdict, code) == BLAME_OBJECT) {
        sync_rejected(s, id, why);
        return false;
    }
    sync_plan_end(&s->plan, id, true);
    return true;
}

/* The store takes no deletion of a former owner's object. It has that in its
 * audit log, and the deletion must not hold up the later objects of its key. */
static void settle_taken(struct sync *s, uint64_t id)
{
    [[gnu::cleanup(buf_free)]] struct buf text = {};
    struct spool_object o;
    struct err err;

    if (spool_reference_find(s->spool, id) != nullptr) {
        sync_reference_rename(s, id);
    } else if (spool_get(s->spool, id, &o, &text, &err) == 0 &&
               o.kind == SPOOL_DELETE) {
        tally_add(&s->refusals, o.key, o.key_len,
                  "it is a former owner's, and was not deleted");
        s->memory.refused++;
        sync_delivered(s, id);
    } else if (sync_own_key_is_renamed(s, id)) {
        sync_rejected(s, id, "another object has its name");
    } else {
        sync_own_key_taken(s, id);
        sync_plan_put_back(&s->plan, id);
    }
}

/* True when the object is to go once more. */
static bool settle(struct sync *s, uint64_t id, enum batch_status status)
{
    switch (status) {
        case BATCH_REPEATED:
            s->repeated++;
            sync_delivered(s, id);
            break;
        case BATCH_STORED:
            sync_delivered(s, id);
            break;
        case BATCH_DENIED:
            return settle_refusal(s, id, S3_VERDICT_SETTINGS, "AccessDenied",
                                  "the cluster denied access");
        case BATCH_BAD:
            return settle_refusal(s, id, S3_VERDICT_INVALID, "",
                                  "the cluster rejected the object as invalid");
        case BATCH_NAME_TAKEN:
            settle_taken(s, id);
            break;
        case BATCH_RETRY:
        case BATCH_STATUS_END:
            return settle_refusal(s, id, S3_VERDICT_RETRY, "", "");
    }
    return false;
}

/* Each object is answered, in the order sent. */
static int check_answer(const struct flight *f, const struct uplink_answer *a,
                        struct batch_answer *out, struct err *err)
{
    int code = batch_answer_open(out, a->body, a->body_len, err);

    if (code == 0 && out->count != f->count) {
        code =
            err_set(err, ERR_BAD_INPUT, "received %zu results for %zu objects",
                    out->count, f->count);
    }
    for (size_t i = 0; code == 0 && i < f->count; i++) {
        enum batch_status status;
        uint64_t sequence;
        batch_answer_row(out, i, &sequence, &status);
        if (sequence != f->ids[i]) {
            code = err_set(err, ERR_BAD_INPUT,
                           "the answer refers to objects that were not sent");
        }
    }
    return code;
}

/* Of f->ids[@i], once check_answer has passed. */
static enum batch_status status_of(const struct batch_answer *answer, size_t i)
{
    enum batch_status status;
    uint64_t sequence;

    batch_answer_row(answer, i, &sequence, &status);
    return status;
}

/* Returns an id that a copy of this device has used, or 0. Either the cluster
 * names it, or it was called a repeat although it never went out before. An
 * object that was shed meanwhile proves nothing, because another request may
 * have raised the floor above it. */
static uint64_t find_strange(const struct flight *f,
                             const struct uplink_answer *a,
                             const struct batch_answer *answer)
{
    if (sync_conflict(a) != 0) {
        return sync_conflict(a);
    }
    for (size_t i = 0; i < f->count; i++) {
        uint64_t sequence = f->ids[i];

        if (status_of(answer, i) == BATCH_REPEATED &&
            (f->sync->overtaken || (sequence >= f->fresh && !a->again)) &&
            spool_index_get(spool_held(f->sync->spool), sequence) != NULL) {
            return sequence;
        }
    }
    return 0;
}

static void settle_batch(struct flight *f, const struct batch_answer *answer,
                         const struct http_head *head)
{
    const char *reason = http_field(head, BATCH_REASON);
    bool aside = reason != NULL && http_field(head, BATCH_SET_ASIDE) != NULL;
    struct sync *s = f->sync;
    size_t count = f->count;
    size_t again = 0;

    s->batches++;
    f->count = 0;
    for (size_t i = 0; i < count; i++) {
        if (status_of(answer, i) == BATCH_RETRY && aside) {
            again +=
                settle_refusal(s, f->ids[i], S3_VERDICT_INVALID, "", reason);
        } else {
            again += settle(s, f->ids[i], status_of(answer, i));
        }
    }
    if (again < count) {
        sync_succeeded(s);
    }
    if (again > 0) {
        sync_failed(s, "the cluster cannot store %zu of %zu objects now%s%s",
                    again, count, reason != NULL ? ": " : "",
                    reason != NULL ? reason : "");
    }
    for (size_t i = 0; i < count && again > 0; i++) {
        if (status_of(answer, i) == BATCH_RETRY) {
            sync_put_off(s, f->ids[i]);
        }
    }
    sync_remember(s, false);
}

/* DATA is a copy: only what the cluster stored just now is ours for certain. */
static void keep_repeats(struct flight *f, const struct batch_answer *answer)
{
    for (size_t i = 0; i < f->count; i++) {
        bool stored = status_of(answer, i) == BATCH_STORED;

        (void)settle(f->sync, f->ids[i], stored ? BATCH_STORED : BATCH_RETRY);
    }
    f->count = 0;
}

/* An attempt without a connection does not explain a later repeat. */
static void note_went(struct flight *f)
{
    struct sync *s = f->sync;

    if (uplink_sent_bytes(f->uplink) > f->sent_before) {
        for (size_t i = 0; i < f->count; i++) {
            s->went = f->ids[i] > s->went ? f->ids[i] : s->went;
        }
    }
}

static void on_batch(void *arg, int code, const struct uplink_answer *a,
                     const char *why)
{
    struct flight *f = arg;
    struct sync *s = f->sync;
    struct batch_answer answer;
    struct err err = {{0}};
    uint64_t strange;

    buf_free(&f->body); /* the next one may be far away */
    note_went(f);
    if (code == 0 && a->status == 400 && f->has_condition) {
        /* The cluster is older than these flags, until somebody upgrades it. */
        s->own_keys.unbatched_until_ms = clock_mono_ms() + HOUR_MS;
        (void)sync_landed(f, code, a, why);
        sync_all_again(f);
    } else if (!sync_landed_as(f, code, a, why, 200)) {
        sync_all_again(f);
    } else if (check_answer(f, a, &answer, &err) != 0) {
        sync_failed(s, "%s: invalid answer to a batch: %s", s->url.authority,
                    err.text);
        sync_all_again(f);
    } else if ((strange = find_strange(f, a, &answer)) != 0) {
        sync_copied(s, strange);
        keep_repeats(f, &answer);
    } else {
        settle_batch(f, &answer, a->head);
    }
    sync_pump(s);
}

/* Larger ones go in parts; over a slow link those that a cut would cost much.
 */
static uint32_t small_max(const struct sync *s)
{
    return sync_is_slow(s) && 2 * s->request_max < SMALL_MAX
               ? (uint32_t)(2 * s->request_max)
               : SMALL_MAX;
}

/* ERR_LIMIT: it is not for a batch; ERR_FULL: for a later one. */
static int judge_size(const struct flight *f, size_t bytes,
                      const struct index_entry *e)
{
    uint32_t size = e->stored_size;
    struct sync *s = f->sync;

    if (size > small_max(s) || size > sync_reference_allowance(s, e->id)) {
        return ERR_LIMIT;
    }
    if (sync_traffic_invades(s, e->id, bytes + size)) {
        return f->count > 0 || sync_traffic_defer(s, size) ? ERR_FULL
                                                           : ERR_LIMIT;
    }
    return sync_is_slow(s) && f->count > 0 && bytes + size > s->request_max
               ? ERR_FULL
               : 0;
}

/* Fill the batch; the id of a large object that must go by itself, or 0. */
static uint64_t fill(struct flight *f, struct batch_writer *w,
                     uint8_t priority_min)
{
    struct sync *s = f->sync;
    size_t bytes = 0;
    uint64_t id = 0;

    while (f->count < SYNC_BATCH_OBJECTS &&
           bytes < sync_reference_request_max(s, id, s->request_max)) {
        const struct index_entry *e =
            sync_plan_next(&s->plan, spool_held(s->spool), priority_min,
                           s->large != NULL ? small_max(s) : UINT32_MAX);
        struct err err = {{0}};
        int code;
        if (e == NULL) {
            break;
        }
        id = e->id;
        code = sync_must_announce(s, e) ? ERR_LIMIT : judge_size(f, bytes, e);
        if (sync_drop_stray(s, id)) {
            continue;
        }
        if (code == 0) {
            code = add_object(f, w, id, &bytes, &err);
        }
        if (code == ERR_LIMIT && f->count == 0 && s->large == NULL) {
            return id;
        }
        if (code == ERR_LIMIT && s->large != NULL &&
            e->class_id < SPOOL_CLASSES) {
            sync_plan_note_rival(&s->plan, s->plan.order.priority[e->class_id]);
        }
        if (code == ERR_LIMIT || code == ERR_FULL) {
            sync_plan_put_back(&s->plan, id);
            break;
        }
        if (code != 0) {
            sync_unreadable(s, id, &err);
        }
        if (code == ERR_IO) {
            break; /* a disk may take seconds for each such read */
        }
    }
    return 0;
}

bool sync_batch_start(struct flight *f, uint8_t priority_min, uint64_t *large)
{
    struct sync *s = f->sync;
    struct batch_writer *w = batch_writer_new();
    struct uplink_request r = {.method = "POST", .path = "/-/edge/v1/batch"};
    struct err err = {{0}};

    f->count = 0;
    f->has_condition = false;
    sync_plan_batch(&s->plan);
    *large = fill(f, w, priority_min);
    if (f->count > 0 && spool_save_shed(s->spool, &err) != 0) {
        sync_all_again(f);
        sync_failed(s, "the spool: %s", err.text);
    }
    if (f->count > 0) {
        f->fresh = s->went > s->resized ? s->went + 1 : s->resized + 1;
        f->fresh = f->fresh > s->first_id ? f->fresh : s->first_id;
        for (size_t i = 0; i < f->count; i++) {
            sync_used(s, f->ids[i]);
            s->sent = f->ids[i] > s->sent ? f->ids[i] : s->sent;
        }
        buf_free(&f->body);
        batch_finish(w, sync_upload_floor(s), clock_real_ms(), &f->body);
        r.fields = sync_key_headers(s);
        r.body = f->body.data;
        r.body_len = f->body.len;
        sync_send(f, FLIGHT_BATCH, &r, on_batch);
    }
    batch_writer_free(w);
    return f->count > 0;
}
