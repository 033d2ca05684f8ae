#include "gateway/s3/sealed/s3_reseal.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_bypass.h"
#include "gateway/access/s3_context.h"
#include "gateway/access/s3_effect.h"
#include "gateway/http/request.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/objects/command_reseal.h"
#include "meta/tables/replication/lock_setter.h"
#include "meta/tables/replication/meta_link.h"
#include "policy/store_policy.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/version_id.h"
#include "store/erase/erase_coverage.h"
#include "store/erase/erase_origins.h"
#include "store/identity/access.h"
#include "store/jobs/policy_walk.h"
#include "store/objects/sse.h"
#include "store/objects/tiering/class_plan.h"
#include "store/store.h"

#define UPLOAD_ATTR                                          \
    S3_ATTRS_HIDDEN "reseal" /* marks an upload for a reseal \
                              */

struct reseal {
    uint64_t version;
    struct meta_object old;
    bool bypass;
    bool needs_bypass;
};

bool s3_reseal_asked(const struct request *r)
{
    return request_header(r, RESEAL_HEADER) != NULL;
}

/* ---- may the version be resealed? ---- */

static bool read_header(struct request *r, uint64_t *version, const char **etag)
{
    const char *text = request_header(r, RESEAL_HEADER), *why;
    const char *space = text != NULL ? strchr(text, ' ') : NULL;
    char *id = space != NULL ? mem_strndup(text, (size_t)(space - text)) : NULL;
    bool good = id != NULL && version_id_parse(id, version, &why) &&
                r->op != S3_OP_PostObject;

    s3_values_add(s3_effect_of(r), KEY_VERSION, id);
    free(id);
    if (!good) {
        return reply_refuse(
            r, S3_InvalidArgument,
            RESEAL_HEADER
            ": must be a version id, a space and an ETag, and cannot "
            "be used with a form");
    }
    *etag = space + 1;
    return true;
}

/* The old bytes are lost at every store that the reseal reaches, even over a
 * link that replicates no deletions. So it needs the rights of an erasure that
 * a link brings. */
static bool judge_rights(struct request *r, bool *bypass)
{
    return s3_target_wait(r) &&
           s3_require(r, "s3:PutObject", r->bucket, r->key) &&
           s3_require(r, "s3:DeleteObjectVersion", r->bucket, r->key) &&
           s3_require(r, "s3:ReplicateObject", r->bucket, r->key) &&
           ((r->target->links == nullptr && !s3_is_replica(r)) ||
            s3_require(r, "s3:ReplicateDelete", r->bucket, r->key)) &&
           s3_bypass(r, bypass);
}

/* Returns why the bucket's link rules the reseal out, or nullptr. */
static const char *why_link_refuses(const struct request *r)
{
    if (r->target->links == nullptr) {
        return nullptr;
    }
    if (meta_format(r->store->meta) < LINK_FLAGS_FORMAT) {
        return "the bucket is linked, and its link carries reseals only when "
               "all servers run release 0.9.0 or later";
    }
    if (!s3_is_replica(r) &&
        request_header(r, RESEAL_LINKED_HEADER) == nullptr) {
        return "the bucket is linked, so its reseal needs a godwit command of "
               "release 0.9.0 or later, which also checks the replicas";
    }
    return nullptr;
}

static bool judge_bucket(struct request *r)
{
    struct buf move = {0};
    struct err err = {{0}};
    int rc = meta_record_get(r->store->meta, r->bucket, META_RECORD_MOVE, &move,
                             &err);
    const char *why = move.len > 0
                          ? "the bucket is being moved in: end the move first"
                          : why_link_refuses(r);

    buf_free(&move);
    return request_ok(r, rc, &err) &&
           (why == NULL || reply_refuse(r, S3_InvalidBucketState, "%s", why));
}

static bool read_version(struct request *r, const char *etag, struct reseal *x)
{
    struct err err = {{0}};
    int rc = meta_version_get(r->store->meta, r->bucket, r->key, x->version,
                              false, &x->old, &err);

    if (rc == ERR_NO_KEY || rc == ERR_NO_VERSION ||
        (rc == 0 && (x->old.is_marker || strcmp(x->old.etag, etag) != 0))) {
        return reply_refuse(r, S3_PreconditionFailed,
                            "the version has been deleted or replaced");
    }
    return request_ok(r, rc, &err);
}

/* The catalogue has the last word. This tells the reason, and tells it before
 * any byte is sent. */
static bool judge_locks(struct request *r, struct reseal *x)
{
    const struct version_lock lock = x->old.whole_lock;
    char date[TEXT_TIME_MAX];
    struct meta_stats stats;

    meta_stats(r->store->meta, &stats);
    x->needs_bypass = lock.governance_ms > stats.clock_ms;
    if (lock.hold) {
        reply_error(r, S3_AccessDenied, "the version is under a legal hold");
    } else if (lock.compliance_ms > stats.clock_ms) {
        reply_error(r, S3_AccessDenied,
                    "the version is retained in compliance mode until %s",
                    text_iso8601(lock.compliance_ms, date));
    } else if (x->needs_bypass && !x->bypass) {
        reply_error(r, S3_AccessDenied,
                    "the version is retained in governance mode until %s",
                    text_iso8601(lock.governance_ms, date));
    } else {
        return true;
    }
    r->rule = AUDIT_BY_LOCK;
    return false;
}

static bool validate_version(struct request *r, const char *etag,
                             struct reseal *x)
{
    return judge_rights(r, &x->bypass) && judge_bucket(r) &&
           read_version(r, etag, x) && judge_locks(r, x);
}

/* The caller frees @x->old, also after a failure. */
static bool judge(struct request *r, struct reseal *x)
{
    const char *etag;

    *x = (struct reseal){.version = 0};
    return read_header(r, &x->version, &etag) && validate_version(r, etag, x);
}

/* ---- attrs ---- */

/* Returns true for an attr that describes the stored bytes, and not the object.
 */
static bool is_of_bytes(const char *name)
{
    return text_starts(name, "x-amz-checksum-") ||
           text_starts(name, "x-amz-server-side-encryption") ||
           text_starts(name, S3_ATTRS_HIDDEN "sse-") ||
           strcmp(name, OBJECT_ENVELOPE) == 0 ||
           strcmp(name, ORIGINS_ATTR) == 0 ||
           strcmp(name, RESEAL_MARK_HEADER) == 0 ||
           strcmp(name, RESEAL_STAMP_ATTR) == 0 ||
           strcmp(name, CLASS_PLACED_ATTR) == 0 ||
           strcmp(name, CLASS_RESTORE_ATTR) == 0;
}

static bool copy_of_object(void *out, const char *name, const char *value)
{
    if (!is_of_bytes(name)) {
        s3_attrs_add(out, name, value);
    }
    return true;
}

static bool copy_of_bytes(void *out, const char *name, const char *value)
{
    if (is_of_bytes(name)) {
        s3_attrs_add(out, name, value);
    }
    return true;
}

static void begin_attrs(const struct meta_object *old, struct buf *out)
{
    s3_attrs_begin(out);
    s3_attrs_each(old->attrs, old->attrs_len, copy_of_object, out);
}

/* Returns why the new bytes, which a put would store with @fresh, cannot
 * replace those of @old; or NULL. A link chooses the encryption as it does for
 * a new replica. */
static const char *misfit(const struct request *r,
                          const struct meta_object *old,
                          const struct command_bytes *fresh)
{
    const char *mark = request_header(r, RESEAL_MARK_HEADER);
    struct object_facts facts;
    struct sse_how had, has;

    object_facts_read(fresh->p, fresh->len, &facts);
    sse_how_of(old->attrs, old->attrs_len, &had);
    sse_how_of(fresh->p, fresh->len, &has);
    if (!facts.envelope) {
        return "the new bytes of a reseal must be sealed";
    }
    if (had.kind != SSE_NONE && !s3_is_replica(r) &&
        (has.kind != had.kind || strcmp(has.name, had.name) != 0)) {
        return "a reseal must keep the version's server-side encryption";
    }
    return mark != NULL && strlen(mark) > RESEAL_MARK_MAX ? RESEAL_MARK_HEADER
               ": is too long"
                                                          : NULL;
}

/* A link's request has brought both already (kept_headers.h). */
static void add_mark_and_stamp(const struct request *r, const struct reseal *x,
                               struct buf *out)
{
    const char *mark = request_header(r, RESEAL_MARK_HEADER);
    const struct reseal_stamp stamp =
        reseal_stamp_next(reseal_stamp_of(x->old.attrs, x->old.attrs_len),
                          r->date_ms, x->needs_bypass);
    char text[RESEAL_STAMP_TEXT];

    if (s3_is_replica(r)) {
        return;
    }
    if (mark != NULL) {
        s3_attrs_add(out, RESEAL_MARK_HEADER, mark);
    }
    s3_attrs_add(out, RESEAL_STAMP_ATTR, reseal_stamp_text(stamp, text));
}

static bool replaces(struct reseal_stamp stamp, const char *etag,
                     const struct meta_object *old)
{
    return reseal_stamp_wins(
        stamp, etag, reseal_stamp_of(old->attrs, old->attrs_len), old->etag);
}

static const char *offered_etag(const struct request *r)
{
    const char *etag = request_header(r, REPLICA_ETAG_HEADER);

    return etag != nullptr ? etag : "";
}

/* Judges the request, and writes the version's new attrs to @out. */
static bool prepare(struct request *r, const struct command_bytes *fresh,
                    struct reseal *x, struct buf *out)
{
    if (!judge(r, x)) {
        return false;
    }
    const char *why = misfit(r, &x->old, fresh);

    if (why != NULL) {
        return reply_refuse(r, S3_InvalidRequest, "%s", why);
    }
    if (s3_is_replica(r) && !replaces(reseal_stamp_of(fresh->p, fresh->len),
                                      offered_etag(r), &x->old)) {
        return reply_refuse(r, S3_PreconditionFailed,
                            RESEAL_STAMP_HEADER
                            ": must be later than the version's last reseal");
    }
    begin_attrs(&x->old, out);
    s3_attrs_each(fresh->p, fresh->len, copy_of_bytes, out);
    add_mark_and_stamp(r, x, out);
    erase_origins_inherit(&x->old, true, out);
    return true;
}

/* ---- commands ---- */

static struct command_resealed as_read(const struct reseal *x)
{
    return (struct command_resealed){x->version, x->old.body,
                                     bytes_at(x->old.attrs, x->old.attrs_len)};
}

static void add_options(struct request *r, const struct reseal *x)
{
    struct command_more more = {.bypass = x->bypass,
                                .with_replicas = r->target->links != nullptr};

    if (s3_is_replica(r)) {
        more.lock_setter = request_header(r, REPLICA_LINK_HEADER) != nullptr
                               ? LOCK_BY_SHARED_CLIENT
                               : LOCK_BY_STORE;
    }
    command_add_more(&r->command, 0, &more);
    request_say_who(r);
}

bool s3_reseal_put(struct request *r, const struct command_object_put *put)
{
    struct command_object_reseal c = {.put = *put};
    struct buf attrs = {0};
    struct reseal x;
    bool good = prepare(r, &put->attrs, &x, &attrs);

    if (good) {
        c.put.attrs = bytes_of_buf(&attrs);
        c.old = as_read(&x);
        command_encode(&r->command, COMMAND_OBJECT_RESEAL, &c);
        add_options(r, &x);
    }
    meta_object_free(&x.old);
    buf_free(&attrs);
    return good;
}

bool s3_reseal_complete(struct request *r,
                        const struct command_upload_complete *complete)
{
    struct command_upload_reseal c = {.complete = *complete};
    struct buf attrs = {0};
    struct reseal x;
    bool good = prepare(r, &complete->attrs, &x, &attrs);

    if (good) {
        c.complete.attrs = bytes_of_buf(&attrs);
        c.old = as_read(&x);
        command_encode(&r->command, COMMAND_UPLOAD_RESEAL, &c);
        add_options(r, &x);
    }
    meta_object_free(&x.old);
    buf_free(&attrs);
    return good;
}

/* ---- uploads ---- */

/* An erasure aborts only the uploads that are older than its request, so none
 * may begin for a version that it has yet to remove. */
static bool judge_erasures(struct request *r, const struct reseal *x)
{
    const struct erase_evidence stored = {.kind = EVIDENCE_STORED,
                                          .key = r->key,
                                          .time_ms = x->old.modified_ms,
                                          .version = x->version,
                                          .attrs = x->old.attrs,
                                          .attrs_len = x->old.attrs_len};
    struct err err = {{0}};
    bool wanted = false;
    uint64_t *ids;
    size_t count;
    int rc = meta_erasures_since(r->store->meta, r->bucket, r->key,
                                 x->old.modified_ms, &ids, &count, &err);

    for (size_t i = 0; i < count && rc == 0 && !wanted; i++) {
        struct meta_erase e;
        rc = meta_erase_get(r->store->meta, ids[i], &e, &err);
        if (rc == 0) {
            wanted = erase_coverage(&e, &stored) == ERASE_COVERS;
            meta_erase_free(&e);
        }
    }
    free(ids);
    return request_ok(r, rc, &err) &&
           (!wanted ||
            reply_refuse(r, S3_AccessDenied, "the version is being erased"));
}

bool s3_reseal_upload_begin(struct request *r, struct buf *attrs)
{
    struct reseal x;
    bool good;

    if (!s3_reseal_asked(r)) {
        return true;
    }
    good = judge(r, &x) && judge_erasures(r, &x);
    if (good) {
        struct buf fresh = *attrs;

        *attrs = (struct buf){};
        begin_attrs(&x.old, attrs);
        s3_attrs_each(fresh.data, fresh.len, copy_of_bytes, attrs);
        buf_free(&fresh);
        s3_attrs_add(attrs, UPLOAD_ATTR, request_header(r, RESEAL_HEADER));
    }
    meta_object_free(&x.old);
    return good;
}

bool s3_reseal_upload_fits(struct request *r, const struct meta_upload *u)
{
    const char *now = request_header(r, RESEAL_HEADER);
    char *then = s3_attrs_get(u->attrs, u->attrs_len, UPLOAD_ATTR);
    bool fits = now != NULL && then != NULL ? strcmp(now, then) == 0
                                            : now == NULL && then == NULL;

    if (!fits) {
        reply_error(r, S3_InvalidRequest,
                    RESEAL_HEADER
                    ": must be the same as when the upload was created");
    }
    free(then);
    return fits;
}

/* ---- the question ---- */

static bool judge_recipients(struct request *r, const struct meta_object *old,
                             const char *to)
{
    struct object_facts facts;
    char *wants;

    object_facts_read(old->attrs, old->attrs_len, &facts);
    facts.envelope = true;
    facts.recipients = to;
    facts.recipients_len = strlen(facts.recipients);
    if (store_policy_unsealed(r->target->demands, r->key, strlen(r->key),
                              &facts) == NULL) {
        return true;
    }
    wants = policy_wants_sealing(r->store, r->bucket, r->key);
    reply_error(r, S3_AccessDenied, "%s", wants);
    free(wants);
    return false;
}

void s3_reseal(struct request *r)
{
    struct reseal x;

    if (judge(r, &x) &&
        judge_recipients(r, &x.old,
                         request_param_text(r, RESEAL_SUBRESOURCE))) {
        buf_str(reply_typed(r, 200, "text/plain"), RESEAL_YES);
    }
    meta_object_free(&x.old);
}

/* Returns why the offered bytes are not wanted, or nullptr. */
static const char *why_needless(const struct request *r,
                                const struct meta_object *o)
{
    const char *etag = offered_etag(r);

    if (o == nullptr || o->is_marker || o->is_erased) {
        return RESEAL_ABSENT;
    }
    if (strcmp(etag, o->etag) == 0) {
        return RESEAL_SAME;
    }
    return replaces(reseal_stamp_parse(request_header(r, RESEAL_STAMP_HEADER)),
                    etag, o)
               ? nullptr
               : RESEAL_LATER;
}

void s3_reseal_offered(struct request *r, const struct meta_object *o)
{
    const char *why = why_needless(r, o);
    char id[VERSION_ID_TEXT];

    if (why != nullptr) {
        buf_str(reply_typed(r, 200, "text/plain"), why);
        return;
    }
    struct reseal x = {.version =
                           o->version != 0 ? o->version : META_VERSION_NULL};

    if (validate_version(r, o->etag, &x) &&
        judge_recipients(r, &x.old, request_param_text(r, "to"))) {
        buf_printf(reply_typed(r, 200, "text/plain"), RESEAL_WANTED "%s %s",
                   version_id_shown(x.version, o->id, id), o->etag);
    }
    meta_object_free(&x.old);
}
