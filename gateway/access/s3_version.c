/* Versioning of buckets, and the names of versions.
 *
 * Source: AWS S3 API Reference, PutBucketVersioning, GetBucketVersioning.
 */
#include "gateway/access/s3_version.h"

#include <stdlib.h>
#include <string.h>

#include "base/names.h"
#include "base/text.h"
#include "gateway/access/s3_access.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "meta/tables/history/meta_timeline.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_tree.h"
#include "store/documents/s3_xml.h"
#include "store/remotes/links/link_destinations.h"
#include "store/remotes/links/link_erasure.h"
#include "store/store.h"

#define VERSION_HEADER "x-amz-version-id"

/* ---- version ids ---- */

bool s3_version_param(struct request *r, uint64_t *which)
{
    const char *why;

    if (!version_id_parse(request_param(r, "versionId"), which, &why)) {
        return reply_refuse(r, S3_InvalidArgument, "%s", why);
    }
    return true;
}

void s3_version_header(struct request *r, const char *name,
                       const struct meta_object *o)
{
    char text[VERSION_ID_TEXT];

    if (o->version != 0) {
        reply_header(r, name, "%s", version_id_shown(o->version, o->id, text));
    }
}

void s3_version_reply_read(struct request *r, const struct meta_object *o)
{
    s3_version_header(r, VERSION_HEADER, o);
}

/* A command's answer has only the hash of another store's id. The request
 * usually has its text; if not, the version's row has. */
static void reply_hashed(struct request *r, uint64_t name)
{
    const char *asked = request_param(r, "versionId");
    struct meta_object o = {.version = name};

    if (asked != NULL && version_name_of(asked, strlen(asked)) == name) {
        reply_header(r, VERSION_HEADER, "%s", asked);
        return;
    }
    if (!request_on_loop(r)) {
        meta_version_get(r->store->meta, r->bucket, r->key, name, false, &o,
                         NULL);
    }
    s3_version_reply_read(r, &o);
    meta_object_free(&o);
}

void s3_version_reply(struct request *r, uint64_t version)
{
    char text[VERSION_ID_TEXT];

    version &= ~META_VERSION_MARKER;
    if (version_name_is_hashed(version)) {
        reply_hashed(r, version);
    } else if (version != 0) {
        reply_header(r, VERSION_HEADER, "%s", version_id_text(version, text));
    }
}

void s3_version_reply_made(struct request *r, uint64_t version)
{
    if (version != META_VERSION_NULL) {
        s3_version_reply(r, version);
    }
}

void s3_version_reply_deleted(struct request *r, uint64_t version)
{
    if ((version & META_VERSION_MARKER) != 0) {
        reply_header(r, "x-amz-delete-marker", "true");
    }
    s3_version_reply(r, version);
}

static void reply_marker(struct request *r, uint64_t which,
                         const struct meta_object *o)
{
    char date[TEXT_TIME_MAX];

    reply_header(r, "x-amz-delete-marker", "true");
    s3_version_reply_read(r, o);
    if (which == META_VERSION_CURRENT) {
        reply_error(r, S3_NoSuchKey, NULL);
        return;
    }
    reply_header(r, "Last-Modified", "%s",
                 text_http_date(o->modified_ms, date));
    reply_header(r, "Allow", "DELETE");
    reply_error(r, S3_MethodNotAllowed, NULL);
}

/* It was read, or looked for in vain: may who asks be told, and have it? False:
 * a reply was made. */
static bool judge_read(struct request *r, int rc, const struct meta_object *o)
{
    bool missing =
        rc == ERR_NO_KEY || rc == ERR_NO_VERSION || (rc == 0 && o->is_marker);

    if (missing) {
        return s3_may_be_told(r, r->bucket, r->key);
    }
    return rc != 0 || s3_target_allowed(r, o);
}

bool s3_version_get(struct request *r, uint64_t which, bool with_content,
                    struct meta_object *out)
{
    struct meta_object o = {.attrs = NULL};
    struct err err = {{0}};
    int rc = meta_version_get(r->store->meta, r->bucket, r->key, which,
                              with_content, &o, &err);

    if (!judge_read(r, rc, &o)) {
        meta_object_free(&o);
        return false;
    }
    if (!request_ok(r, rc, &err)) {
        return false;
    }
    if (o.is_marker) {
        reply_marker(r, which, &o);
        meta_object_free(&o);
        return false;
    }
    *out = o;
    return true;
}

/* ---- PutBucketVersioning, GetBucketVersioning ---- */

/* Gives META_VERSIONING_*. False: a reply was made. */
static bool read_state(struct request *r, const struct s3_node *root,
                       uint8_t *state)
{
    static const char *const names[] = {"Status", "MfaDelete", NULL};
    const struct s3_node *status = s3_node_child(root, "Status");
    const struct s3_node *mfa = s3_node_child(root, "MfaDelete");
    struct err err = {{0}};
    char *text = NULL, *mfa_text = NULL;
    bool formed = s3_node_check(root, names, &err) == 0 &&
                  (status == NULL || s3_node_word(status, &text, &err) == 0) &&
                  (mfa == NULL || s3_node_word(mfa, &mfa_text, &err) == 0);
    bool good = false;

    if (formed && mfa_text != NULL && strcmp(mfa_text, "Enabled") == 0) {
        reply_error(r, S3_NotImplemented,
                    "MFA delete is not implemented; Object Lock protects "
                    "versions from being deleted");
    } else if (!formed ||
               (mfa_text != NULL &&
                !names_have(STRINGS("Disabled", ""), mfa_text)) ||
               (text != NULL && strcmp(text, "Enabled") != 0 &&
                strcmp(text, "Suspended") != 0)) {
        reply_error(
            r, S3_MalformedXML, "%s",
            err.text[0] != '\0' ? err.text : s3_error_message(S3_MalformedXML));
    } else if (text == NULL) {
        reply_error(r, S3_IllegalVersioningConfigurationException, NULL);
    } else {
        *state = strcmp(text, "Enabled") == 0 ? META_VERSIONING_ENABLED
                                              : META_VERSIONING_SUSPENDED;
        good = true;
    }

    free(text);
    free(mfa_text);
    return good;
}

static bool has_object_lock(const struct request *r)
{
    struct meta_bucket b = {.owner = NULL};
    bool has = meta_bucket_get(r->store->meta, r->bucket, &b, NULL) == 0 &&
               b.config[META_CONFIG_OBJECT_LOCK].len > 0;

    meta_bucket_free(&b);
    return has;
}

void s3_put_bucket_versioning(struct request *r)
{
    struct s3_node *root;
    struct err err = {{0}};
    uint8_t state;
    bool good;
    int rc;

    if (!request_read_xml(r, "VersioningConfiguration", &root)) {
        return;
    }
    good = read_state(r, root, &state);
    s3_tree_free(root);
    if (!good) {
        return;
    }
    rc = request_configure(r, r->bucket, META_CONFIG_VERSIONING,
                           bytes_at(&state, sizeof state), &err);
    if (rc == ERR_BUCKET_STATE) {
        if (has_object_lock(r)) {
            r->rule = AUDIT_BY_LOCK;
        }
        reply_error(
            r, dialect_error(r, S3_InvalidBucketState, S3_MinioBucketState),
            "An Object Lock or replication configuration is present "
            "on this bucket, so the versioning state cannot be "
            "changed.");
    } else if (request_ok(r, rc, &err)) {
        reply(r, 200);
    }
}

/* Tells another Godwit that it may send replicas
 * (gateway/s3/replicas/s3_replica.h). */
static void reply_site(struct request *r, const struct meta_bucket *bucket)
{
    reply_header(
        r, REPLICA_SITE_HEADER, "%llu",
        (unsigned long long)replica_site(r->store->cluster_id, bucket));
}

/* Gets the value of REPLICA_BACKLOG_HEADER, or NULL if none is to be sent. */
static int read_backlog(struct request *r, const char **out, bool *restored,
                        struct err *err)
{
    const char *age = request_header(r, REPLICA_AGE_HEADER);
    uint64_t age_ms, era = meta_point_now(r->store->meta, 0).era;
    uint64_t now_ms = store_date_ms(r->store);
    bool owes;
    int rc;

    *out = NULL;
    if (age == NULL) {
        return 0;
    }
    if (!text_u64(age, &age_ms)) {
        return err_set(err, ERR_BAD_INPUT,
                       REPLICA_AGE_HEADER ": must be a number of milliseconds");
    }
    *restored = era != 0 && (era >= now_ms || now_ms - era <= age_ms);
    rc = link_erasure_backlog(r->store, r->bucket, age_ms, &owes, err);
    if (rc == 0) {
        *out = owes ? "1" : "0";
    }
    return rc == ERR_PRECONDITION ? 0 : rc;
}

void s3_get_bucket_versioning(struct request *r)
{
    static const char root[] = "VersioningConfiguration";
    struct meta_bucket bucket = {0};
    const struct meta_config *c = &bucket.config[META_CONFIG_VERSIONING];
    struct err err = {{0}};
    const char *backlog = NULL;
    struct link_destinations onward = {.count = 0};
    bool restored = false;
    struct buf *b;
    int rc;

    if (request_header(r, REPLICA_AGE_HEADER) != NULL && request_on_loop(r)) {
        request_in_worker(r, s3_get_bucket_versioning); /* it reads much */
        return;
    }
    rc = meta_bucket_get(r->store->meta, r->bucket, &bucket, &err);
    if (rc == 0) {
        rc = read_backlog(r, &backlog, &restored, &err);
    }
    if (rc == 0 && request_header(r, REPLICA_AGE_HEADER) != NULL) {
        rc = link_destinations_get(r->store, r->bucket, &onward, &err);
    }
    if (request_ok(r, rc, &err)) {
        b = reply_xml(r, 200, root);
        if (c->len > 0) {
            xml_text(b, "Status",
                     c->value[0] == META_VERSIONING_ENABLED ? "Enabled"
                                                            : "Suspended");
        }
        xml_close(b, root);
        reply_site(r, &bucket);
        if (backlog != NULL) {
            reply_header_text(r, REPLICA_BACKLOG_HEADER, backlog);
            reply_header(r, REPLICA_CLOCK_HEADER, "%llu",
                         (unsigned long long)store_date_ms(r->store));
        }
        if (restored) {
            reply_header_text(r, REPLICA_RESTORED_HEADER, "1");
        }
        if (onward.count > 0) {
            reply_header(r, REPLICA_DESTINATIONS_HEADER, "%zu", onward.count);
        }
    }
    link_destinations_free(&onward);
    meta_bucket_free(&bucket);
    request_done(r);
}
