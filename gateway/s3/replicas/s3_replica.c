#include "gateway/s3/replicas/s3_replica.h"

#include <string.h>

#include "base/decimal.h"
#include "base/err.h"
#include "base/log.h"
#include "base/names.h"
#include "base/number.h"
#include "base/text.h"
#include "crypto/base64.h"
#include "crypto/requests/sigv4.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_context.h"
#include "gateway/access/s3_effect.h"
#include "gateway/http/request.h"
#include "gateway/s3/s3_more.h"
#include "gateway/s3/sealed/s3_reseal.h"
#include "meta/tables/erasures/meta_ledger.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/replication/lock_setter.h"
#include "meta/tables/replication/meta_link.h"
#include "meta/tables/replication/meta_reseal.h"
#include "policy/store_policy.h"
#include "store/documents/minio_replica.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_replication.h"
#include "store/documents/s3_tags.h"
#include "store/documents/version_id.h"
#include "store/erase/eraser.h"
#include "store/identity/access.h"
#include "store/identity/accounts.h"
#include "store/objects/sse.h"
#include "store/remotes/links/link_erasure.h"
#include "store/remotes/links/link_transfer.h"
#include "store/store.h"

#define CLOCKS_APART_MS ((uint64_t)15 * 60 * 1000)
#define BYPASS "s3:BypassGovernanceRetention"

/* ---- the name ---- */

/* A namesake's bucket counts as none, so the sender owes it no deletions, and
 * can delete its own. */
static bool validate_epoch(struct request *r, const char *account)
{
    const char *epoch = request_header(r, REPLICA_EPOCH_HEADER);
    struct meta_account own;
    struct err err = {};

    if (epoch == nullptr) {
        return true;
    }
    if (!request_ok(r, accounts_read(r->store, account, &own, &err), &err)) {
        return false;
    }
    return strcmp(epoch, DECIMAL(own.epoch)) == 0 ||
           reply_refuse(r, S3_NoSuchBucket,
                        "the destination bucket belongs to another account of "
                        "the same name");
}

/* A link that goes both ways ends when either side removes it. In a site group,
 * two owners' buckets of one name must never exchange objects. */
static bool judge_link(struct request *r, const struct meta_bucket *bucket)
{
    const struct meta_config *c = &bucket->config[META_CONFIG_REPLICATION];
    const char *link = request_header(r, REPLICA_LINK_HEADER);
    struct s3_replication rules;
    bool good;

    if (link == NULL) {
        return true;
    }
    good = s3_replication_read(c->value, c->len, &rules) &&
           rules.options.both &&
           strcmp(link, link_header_value(r->store, bucket, &rules)) == 0;
    s3_replication_free(&rules);
    if (!good) {
        return reply_refuse(
            r, S3_AccessDenied,
            "the destination bucket has no link back to the source bucket");
    }
    return validate_epoch(r, link);
}

bool s3_replica_site(struct request *r, uint64_t *here)
{
    struct meta_bucket bucket = {0};
    bool good;

    if (!request_bucket(r, &bucket)) {
        return false;
    }
    *here = replica_site(r->store->cluster_id, &bucket);
    good = judge_link(r, &bucket);
    meta_bucket_free(&bucket);
    return good;
}

static bool is_from_site(const struct request *r)
{
    const char *link = request_header(r, REPLICA_LINK_HEADER);

    return link != NULL && strcmp(link, REPLICA_BOTH) != 0;
}

static void name_setter(struct request *r, struct command_more *more)
{
    const char *bypass = request_param(r, "bypass");
    enum lock_setter setter = LOCK_BY_STORE;

    if (bypass != NULL && strcmp(bypass, LOCK_BYPASS_OF_RULE) == 0) {
        setter = LOCK_BY_RULE;
    } else if (request_header(r, REPLICA_LINK_HEADER) != NULL) {
        setter = LOCK_BY_SHARED_CLIENT;
    }
    more->lock_setter = (uint8_t)setter;
}

static bool take_name(struct request *r, struct command_more *more)
{
    struct command_replica *out = &more->replica;
    const char *text = request_header(r, REPLICA_HEADER);
    const char *id = request_header(r, REPLICA_ID_HEADER);

    if (text == NULL || !replica_name_parse(text, out)) {
        return reply_refuse(r, S3_InvalidArgument,
                            REPLICA_HEADER
                            ": must be SITE/NUMBER/MILLISECONDS");
    }
    if (id != NULL && !replica_keep_id(id, out)) {
        return reply_refuse(r, S3_InvalidArgument,
                            REPLICA_ID_HEADER ": is not a valid version id");
    }
    if (out->site == REPLICA_SITE_FOREIGN && out->name != 0) {
        out->origin = out->name;
    }
    more->ordered = true;
    return s3_replica_site(r, &out->here);
}

/* Later writes are dated after a replica, so it must not be in the future. */
bool s3_replica_judge_time(struct request *r, const char *field, uint64_t ms)
{
    if (ms > r->time_ms + SIGV4_SKEW_MAX_MS) {
        return reply_refuse(
            r, S3_InvalidArgument,
            "%s: the time in this field is more than 15 minutes ahead "
            "of the receiving store's clock",
            field);
    }
    return true;
}

const char *s3_replica_etag(const struct request *r, const char *computed)
{
    const char *etag =
        !s3_is_replica(r)
            ? NULL
            : request_header(
                  r, s3_minio_asked(r) ? MINIO_ETAG : REPLICA_ETAG_HEADER);

    return etag != NULL && etag[0] != '\0' ? etag : computed;
}

static bool judge_etag(struct request *r)
{
    const char *etag = s3_replica_etag(r, "");

    if (etag[0] != '\0' && !name_is_plain(etag, "-", META_ETAG_MAX)) {
        return reply_refuse(
            r, S3_InvalidArgument,
            "the ETag of a replica must have at most %d letters, "
            "digits and hyphens",
            META_ETAG_MAX);
    }
    return true;
}

/* A composite checksum ends in "-" and the number of its parts. */
static bool is_checksum(const char *text)
{
    uint8_t raw[S3_CHECKSUM_TEXT];
    enum digest_kind kind;
    const char *value;
    size_t end, len;
    uint64_t parts;

    if (!sse_part_check(text, &kind, &value) || strlen(value) >= sizeof raw) {
        return false;
    }
    end = strcspn(value, "-");
    return base64_read(value, end, raw, &len) && len == digest_size(kind) &&
           (value[end] == '\0' || text_u64(value + end + 1, &parts));
}

bool s3_replica_judge_checksum(struct request *r)
{
    const char *text = request_header(r, REPLICA_CHECKSUM_HEADER);

    if (text != NULL && !is_checksum(text)) {
        return reply_refuse(r, S3_InvalidArgument,
                            REPLICA_CHECKSUM_HEADER ": must be HEADER:BASE64");
    }
    return true;
}

bool s3_replica_checksum(const struct request *r, struct buf *attrs)
{
    const char *text = request_header(r, REPLICA_CHECKSUM_HEADER), *value;
    enum digest_kind kind;

    if (text == NULL || !s3_is_replica(r) ||
        !sse_part_check(text, &kind, &value)) {
        return false;
    }
    s3_attrs_add(attrs, s3_checksum_header(kind), value);
    s3_attrs_add(attrs, "x-amz-checksum-type",
                 strchr(value, '-') != NULL ? "COMPOSITE" : "FULL_OBJECT");
    return true;
}

/* A bucket that was created again is a new one. But the sites of a group have
 * one bucket, and one that was away must not bring erased versions back. */
static bool readmit(struct request *r, struct command_more *more)
{
    struct meta *m = r->store->meta;
    struct err err = {};
    int rc = is_from_site(r)
                 ? 0
                 : meta_ledger_readmit(m, r->bucket, r->key, more, &err);

    return request_ok(r, rc, &err);
}

/* The sides of a two-way link have the same locks. MinIO does not say which
 * kind its link is, so any link here counts as the way back. */
static bool is_one_way(const struct request *r)
{
    return s3_minio_asked(r) ? r->target == NULL || r->target->links == NULL
                             : request_header(r, REPLICA_LINK_HEADER) == NULL;
}

bool s3_replica_take(struct request *r, const char *minio_id,
                     struct command_more *more)
{
    if (!s3_is_replica(r)) {
        return true;
    }
    if (!s3_require(r, "s3:ReplicateObject", r->bucket, r->key) ||
        !judge_etag(r) || !s3_replica_judge_checksum(r)) {
        return false;
    }
    more->default_lock =
        is_one_way(r) && meta_format(r->store->meta) >= LINK_FLAGS_FORMAT;
    if (s3_minio_asked(r)) {
        return s3_minio_take(r, minio_id, more) && readmit(r, more);
    }
    if (is_from_site(r)) {
        name_setter(r, more);
    }
    return take_name(r, more) && readmit(r, more) &&
           s3_replica_judge_time(r, REPLICA_HEADER, more->replica.modified_ms);
}

/* The erasure leaves a record of the version, which then counts as known, and
 * queues its erasure for the site that sent it. */
static int erase_unseen(struct request *r, const struct command_replica *name,
                        struct err *err)
{
    struct command_more more = {.replica = *name};
    struct buf command = {0};
    int rc;

    more.replica.how = REPLICA_ERASE;
    COMMAND(&command, OBJECT_DELETE, .bucket = bytes_of(r->bucket),
            .key = bytes_of(r->key), .time_ms = r->date_ms);
    command_add_more(&command, 0, &more);
    rc = meta_propose_wait(r->store->meta, &command, NULL, err);
    buf_free(&command);
    return rc == ERR_RETAINED ? 0 : rc;
}

/* The time on the way makes the version seem younger, so a write that followed
 * an erasure is never taken for an earlier one. */
bool s3_replica_heed_erasures(struct request *r,
                              const struct command_replica *name,
                              const void *attrs, size_t attrs_len)
{
    const char *age =
        name->site != 0 ? request_header(r, REPLICA_AGE_HEADER) : NULL;
    struct meta_list_entry e = {.name = (char *)r->key,
                                .version = name->name,
                                .attrs = (uint8_t *)attrs,
                                .attrs_len = attrs_len};
    struct err err = {{0}};
    uint64_t age_ms;
    bool covered;
    int rc;

    if (age == NULL) {
        return true;
    }
    if (!text_u64(age, &age_ms)) {
        return reply_refuse(r, S3_InvalidArgument,
                            REPLICA_AGE_HEADER
                            ": must be a number of milliseconds");
    }
    e.modified_ms = age_ms < r->date_ms ? r->date_ms - age_ms : 0;
    rc = link_erasure_covers(r->store, r->bucket, &e, &covered, &err);
    if (rc == 0 && covered) {
        rc = erase_unseen(r, name, &err);
    }
    return request_ok(r, rc, &err);
}

bool s3_replica_reply_known(struct request *r, int rc)
{
    if (rc != ERR_EXISTS || !s3_is_replica(r)) {
        return false;
    }
    reply_error(r, S3_PreconditionFailed,
                REPLICA_HEADER ": this version has already been replicated");
    return true;
}

/* ---- changes other than new objects ---- */

static void reply_known(struct request *r, int rc, bool known,
                        const struct err *err)
{
    if (request_ok(r, rc, err)) {
        buf_str(reply_typed(r, 200, "text/plain"),
                known ? REPLICA_KNOWN : REPLICA_UNKNOWN);
    }
}

static void propose(struct request *r)
{
    struct err err = {{0}};
    int rc = request_change_wait(r, &r->proposal, &err);

    reply_known(r, rc == ERR_EXISTS ? 0 : rc,
                rc == ERR_EXISTS || r->proposal.body != 0, &err);
}

/* The site that made a version asks for it even if a third site has passed it
 * on, and only that site can tell its age. */
static void ask(struct request *r, struct command_more *more)
{
    const struct command_replica *name = &more->replica;
    struct meta_object o = {0};
    struct err err = {{0}};
    bool known = false;
    /* It may have come by another route, such as a move. */
    bool here = name->name >= META_VERSION_SHARED &&
                meta_version_get(r->store->meta, r->bucket, r->key, name->name,
                                 false, &o, NULL) == 0 &&
                o.modified_ms == name->modified_ms;

    if (!here || s3_replica_heed_erasures(r, name, o.attrs, o.attrs_len)) {
        int rc = meta_replica_known(r->store->meta, r->bucket, r->key, name,
                                    &known, &err);
        reply_known(r, rc, known || here, &err);
    }
    meta_object_free(&o);
}

static void offer_reseal(struct request *r, struct command_more *more)
{
    struct meta_object o = {};
    struct err err = {};
    int rc = meta_replica_get(r->store->meta, r->bucket, r->key, &more->replica,
                              &o, &err);

    if (rc == ERR_NO_VERSION || request_ok(r, rc, &err)) {
        s3_reseal_offered(r, rc == 0 ? &o : nullptr);
    }
    meta_object_free(&o);
}

static void delete_one(struct request *r, struct command_more *more)
{
    if (more->replica.how != REPLICA_MARKER ||
        (s3_replica_judge_time(r, REPLICA_HEADER, more->replica.modified_ms) &&
         s3_replica_heed_erasures(r, &more->replica, NULL, 0) &&
         readmit(r, more))) {
        COMMAND(&r->command, OBJECT_DELETE, .bucket = bytes_of(r->bucket),
                .key = bytes_of(r->key), .time_ms = r->date_ms);
        command_add_more(&r->command, 0, more);
        propose(r);
    }
}

static void set(struct request *r, enum command_type type,
                const struct command_more *more)
{
    command_object_set(&r->command, type, r->bucket, r->key, more, r->time_ms);
    propose(r);
}

static bool take_stamp(struct request *r, struct command_more *more)
{
    uint64_t *stamp = &more->replica.stamp;

    return request_param_u64(r, "stamp", 0, 1, REPLICA_STAMP_MAX, stamp) &&
           s3_replica_judge_time(r, "stamp", *stamp >> REPLICA_STAMP_SHIFT);
}

static void set_tags(struct request *r, struct command_more *more)
{
    struct s3_tags tags = {0};
    struct buf stored = {0};
    struct err err = {{0}};
    enum s3_error e =
        s3_tags_stored(r->document.data, r->document.len, &tags, &err);

    if (e != S3_OK) {
        reply_error(r, e, "%s", err.text);
    } else if (take_stamp(r, more)) {
        s3_tags_write_query(&tags, &stored);
        more->tags = bytes_of_buf(&stored);
        set(r, COMMAND_OBJECT_TAGS, more);
    }
    buf_free(&stored);
    s3_tags_free(&tags);
}

static void set_lock(struct request *r, enum command_type type,
                     const char *action, struct command_more *more)
{
    name_setter(r, more);
    s3_more_state(r, type, more);
    if (s3_require(r, action, r->bucket, r->key)) {
        set(r, type, more);
    }
}

static void set_hold(struct request *r, struct command_more *more)
{
    uint64_t on;

    if (request_param_u64(r, "on", 0, 0, 1, &on) && take_stamp(r, more)) {
        more->hold = on != 0;
        set_lock(r, COMMAND_OBJECT_HOLD, "s3:PutObjectLegalHold", more);
    }
}

/* The catalogue ignores a retention whose sender has not heard of a bypass here
 * (apply_retention.c). The source of a one-way link never will, so its
 * retention gets the stamp of that bypass, under which it can only add to the
 * lock. */
static bool outlast_bypass(struct request *r, struct command_replica *name)
{
    struct err err = {{0}};
    uint64_t bypass = 0;
    int rc;

    if (request_header(r, REPLICA_LINK_HEADER) != NULL ||
        name->site == name->here) {
        return true;
    }
    rc = meta_replica_bypassed_here(r->store->meta, r->bucket, r->key, name,
                                    &bypass, &err);
    name->stamp = larger_u64(name->stamp, bypass);
    return request_ok(r, rc, &err);
}

static void set_retention(struct request *r, struct command_more *more)
{
    const char *mode = request_param(r, "mode");

    if (mode == NULL || !s3_lock_mode_parse(mode, &more->lock)) {
        reply_error(r, S3_InvalidArgument,
                    "mode: must be GOVERNANCE or COMPLIANCE");
    } else if (request_param_u64(r, "until", 0, 1, INT64_MAX,
                                 &more->retain_ms) &&
               take_stamp(r, more) &&
               (more->replica.stamp <= REPLICA_NEVER_WEAKENED ||
                s3_require(r, BYPASS, r->bucket, r->key)) &&
               outlast_bypass(r, &more->replica)) {
        set_lock(r, COMMAND_OBJECT_RETAIN, "s3:PutObjectRetention", more);
    }
}

/* Returns true if a rule of this store is about to erase the version @name. The
 * sender's clock may be ahead, as far as a signature allows. */
static bool is_due_for_erasure(struct request *r,
                               const struct command_replica *name)
{
    struct meta_object o = {0};
    struct store_care care;
    bool is_here;

    store_policy_care(r->target != NULL ? r->target->demands : NULL, r->key,
                      strlen(r->key), &care);
    if (care.maximum_by == NULL || care.at_end != STORE_END_ERASE ||
        name->modified_ms + care.maximum_ms > r->date_ms + CLOCKS_APART_MS) {
        return false;
    }
    is_here = name->name < META_VERSION_SHARED ||
              meta_version_get(r->store->meta, r->bucket, r->key, name->name,
                               false, &o, NULL) == 0;
    meta_object_free(&o);
    return is_here;
}

/* The other store's rule has come first, and left this one's nothing to find.
 * But only an erasure wipes the bytes from the drives here. */
static void erase_by_rule(struct request *r)
{
    struct err err = {{0}};

    if (eraser_ask_ended(r->store, r->bucket, &err) != 0) {
        log_errf(LOG_WARN, "erasure", "%s: %s", r->bucket, err.text);
    }
}

/* The request can name any version, so it needs what DeleteObject would. */
static void delete_for_good(struct request *r, struct command_more *more)
{
    if (s3_require(r, "s3:DeleteObjectVersion", r->bucket, r->key)) {
        bool is_due = more->replica.how == REPLICA_ERASE &&
                      is_due_for_erasure(r, &more->replica);

        more->bypass =
            request_param(r, "bypass") != NULL &&
            s3_may_cause(r, &(struct s3_effect){BYPASS, r->bucket, r->key,
                                                s3_effect_of(r)});
        name_setter(r, more);
        delete_one(r, more);
        if (is_due && r->status == 200) {
            erase_by_rule(r);
        }
    }
}

/* A migration keeps a version's id, but neither its site nor the milliseconds
 * of its time. So a migrated copy and its original have different replica
 * names. Returns true if @name and @o, which has its id, are such a pair. */
static bool is_twin(const struct request *r, const struct command_replica *name,
                    const struct meta_object *o)
{
    const char *etag = request_header(r, REPLICA_ETAG_HEADER);
    bool foreign = name->site == REPLICA_SITE_FOREIGN;

    if ((!foreign && !o->is_moved) ||
        o->modified_ms / 1000 != name->modified_ms / 1000) {
        return false;
    }
    if (foreign && o->is_replica && name->name == META_VERSION_NULL) {
        return false; /* one of them has overwritten the other */
    }
    if (name->how == REPLICA_MARKER) {
        return o->is_marker;
    }
    return etag == NULL || strcmp(etag, o->etag) == 0;
}

/* Replaces a @name that is unknown here by that of its twin, if it has one. */
static int name_twin(struct request *r, struct command_replica *name,
                     struct err *err)
{
    struct meta *m = r->store->meta;
    struct meta_object o = {0};
    struct meta_replica own = {.site = 0};
    bool known = true;
    int rc;

    if (name->name == 0) {
        return 0;
    }
    rc = meta_version_get_whole(m, r->bucket, r->key, name->name, false, &o,
                                err);
    if (rc == 0 && name->site != name->here && is_twin(r, name, &o)) {
        rc = meta_replica_known(m, r->bucket, r->key, name, &known, err);
    }
    if (rc == 0 && !known) {
        rc = meta_replica_of(m, r->bucket, r->key, o.number, o.modified_ms,
                             &own, err);
    }
    if (rc == 0 && !known) {
        name->site = own.site != 0 ? own.site : name->here;
        name->origin = own.origin;
        name->modified_ms = o.modified_ms;
    }
    meta_object_free(&o);
    return rc == ERR_NO_KEY || rc == ERR_NO_VERSION ? 0 : rc;
}

/* s3_authorize has already required s3:ReplicateObject. */
static const struct change {
    const char *name, *action;
    enum command_replica_how how;
    void (*run)(struct request *r, struct command_more *more);
} changes[] = {
    {"ask", NULL, 0, ask},
    {"fate", NULL, 0, s3_replica_fate},
    {"expect", NULL, 0, s3_replica_expect},
    {"check", NULL, 0, s3_replica_check},
    {"marker", "s3:ReplicateDelete", REPLICA_MARKER, delete_one},
    {"remove", "s3:ReplicateDelete", REPLICA_REMOVE, delete_for_good},
    {"erase", "s3:ReplicateDelete", REPLICA_ERASE, delete_for_good},
    {"tags", "s3:ReplicateTags", 0, set_tags},
    {"hold", NULL, 0, set_hold},
    {"retention", NULL, 0, set_retention},
    {"reseal", NULL, 0, offer_reseal},
};

void s3_replica(struct request *r)
{
    const char *name = request_param(r, REPLICA_SUBRESOURCE);
    struct err err = {{0}};

    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        const struct change *c = &changes[i];
        struct command_more more = {.replica.how = (uint8_t)c->how};
        if (strcmp(name, c->name) != 0) {
            continue;
        }
        if ((c->action == NULL ||
             s3_require(r, c->action, r->bucket, r->key)) &&
            take_name(r, &more) &&
            request_ok(r, name_twin(r, &more.replica, &err), &err)) {
            const struct command_replica *v = &more.replica;
            char id[VERSION_ID_TEXT];
            s3_values_add(s3_effect_of(r), KEY_VERSION,
                          version_id_shown(v->origin, v->id, id));
            c->run(r, &more);
        }
        if (c->how == REPLICA_ERASE && r->status == 200) {
            s3_replica_erased(r, &more);
        }
        return;
    }
    reply_error(r, S3_InvalidArgument,
                REPLICA_SUBRESOURCE
                ": must be ask, fate, expect, check, marker, remove, erase, "
                "tags, hold, retention or reseal");
}
