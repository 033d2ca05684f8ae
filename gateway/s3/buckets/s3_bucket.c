/* Buckets: make, ask, remove; and what a bucket says of features that are off.
 *
 * GETs of a configuration that no one could have set answer
 * as S3 does for a bucket that never had one, so that tools which look first
 * work; setting it is refused by the router.
 *
 * Source: AWS S3 API Reference, CreateBucket, HeadBucket, DeleteBucket,
 * GetBucketLocation, GetBucketWebsite, GetBucketReplication,
 * ListBucketMetricsConfigurations and their like.
 */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_effect.h"
#include "gateway/access/s3_grants.h"
#include "gateway/http/request.h"
#include "gateway/http/s3_absent.h"
#include "gateway/s3/replicas/s3_link.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/objects/command_object.h"
#include "store/documents/config_judge.h"
#include "store/documents/s3_names.h"
#include "store/documents/s3_tags.h"
#include "store/documents/s3_tree.h"
#include "store/documents/s3_xml.h"
#include "store/identity/access.h"
#include "store/remotes/sites/site_state.h"
#include "store/store.h"

#define UPLOADS_AT_ONCE 1000

/* ---- CreateBucket ---- */

/* What the headers ask of the new bucket. */
struct wish {
    bool locked;
    const char *ownership; /* NULL: nothing is said */
    struct acl acl;        /* without an owner: nothing is said */
    struct s3_tags tags;
};

/* False: a reply was made. */
static bool take_wish(struct request *r, struct wish *w)
{
    const char *lock = request_header(r, "x-amz-bucket-object-lock-enabled");
    enum access_ownership kind = ACCESS_OBJECT_WRITER;

    w->ownership = request_header(r, "x-amz-object-ownership");
    if (lock != NULL && !text_ieq(lock, "false") && !text_ieq(lock, "true")) {
        return reply_refuse(
            r, S3_InvalidArgument,
            "x-amz-bucket-object-lock-enabled must be true or false");
    }
    w->locked = lock != NULL && text_ieq(lock, "true");
    if (w->ownership != NULL && !access_ownership_parse(w->ownership, &kind)) {
        return reply_refuse(
            r, S3_InvalidArgument,
            "x-amz-object-ownership: %.64s is not a valid value", w->ownership);
    }
    return s3_grants_bucket(r, s3_owner_name(r), kind == ACCESS_OWNER_ENFORCED,
                            &w->acl);
}

/* As regions are called: eu-west-1, us-gov-east-1, EU. */
static bool looks_like_region(const char *s)
{
    size_t len = strlen(s), dashes = 0;

    for (const char *p = s; *p != '\0'; p++) {
        if (*p == '-') {
            dashes++;
        } else if (*p < 'a' || *p > 'z') {
            return strcmp(s, "EU") == 0 ||
                   (dashes >= 2 && p == s + len - 1 && p[-1] == '-' &&
                    *p >= '1' && *p <= '9');
        }
    }
    return false;
}

/* The document may name a region that requests may be signed for. */
static enum s3_error judge_location(const struct store *store, const char *name,
                                    struct err *err)
{
    if (name[0] == '\0' || s3_is_region(store, name)) {
        return S3_OK;
    }
    if (!looks_like_region(name)) {
        err_set(err, ERR_BAD_INPUT, "%s",
                s3_error_message(S3_InvalidLocationConstraint));
        return S3_InvalidLocationConstraint;
    }
    err_set(err, ERR_BAD_INPUT,
            "The %.64s location constraint is incompatible for the region "
            "specific endpoint this request was sent to.",
            name);
    return S3_IllegalLocationConstraintException;
}

static enum s3_error read_document(struct request *r, struct wish *w,
                                   struct err *err)
{
    static const char *const names[] = {"LocationConstraint", "Location",
                                        "Bucket", "Tags", NULL};
    const struct s3_node *location, *tags;
    struct s3_node *root;
    char *name = NULL;
    enum s3_error e = S3_OK;

    if (s3_tree_read(r->document.data, r->document.len,
                     "CreateBucketConfiguration", &root, err) != 0) {
        return s3_config_unreadable(err);
    }
    location = s3_node_child(root, "LocationConstraint");
    tags = s3_node_child(root, "Tags");
    if (s3_node_check(root, names, err) != 0 ||
        (location != NULL && s3_node_word(location, &name, err) != 0)) {
        e = s3_config_malformed(err);
    } else if (s3_node_child(root, "Location") != NULL ||
               s3_node_child(root, "Bucket") != NULL) {
        err_set(err, ERR_UNSUPPORTED, "directory buckets are not implemented");
        e = S3_NotImplemented;
    } else if (name != NULL) {
        e = judge_location(r->store, name, err);
        s3_values_add(s3_effect_of(r), KEY_LOCATION,
                      name[0] != '\0' ? name : NULL);
    }
    if (e == S3_OK && tags != NULL) {
        e = s3_tags_take(tags, S3_TAGS_BUCKET_MAX, &w->tags, err);
    }
    free(name);
    s3_tree_free(root);
    return e;
}

/* What the document asks, if there is one. False: a reply was made. */
static bool take_document(struct request *r, struct wish *w)
{
    struct err err = {{0}};
    enum s3_error e = S3_OK;

    for (size_t i = 0; i < r->document.len; i++) {
        if (strchr(" \t\r\n", r->document.data[i]) == NULL) {
            e = read_document(r, w, &err);
            break;
        }
    }
    return e == S3_OK || reply_refuse(r, e, "%s", err.text);
}

/* Who may make a bucket, may it make this one? Its list was judged when it was
 * read. False: a reply was made. */
static bool may_wish(struct request *r, const struct wish *w)
{
    s3_values_tags(s3_effect_of(r), KEY_REQUEST_TAG, KEY_TAG_KEYS, &w->tags);
    return s3_require_effect(r) &&
           (w->ownership == NULL ||
            s3_require_new(r, "s3:PutBucketOwnershipControls")) &&
           (!w->locked ||
            (s3_require_new(r, "s3:PutBucketObjectLockConfiguration") &&
             s3_require_new(r, "s3:PutBucketVersioning"))) &&
           (w->tags.count == 0 || s3_require_new(r, "s3:TagResource"));
}

/* Is the bucket that is there already the asker's own? */
static bool owns_target(struct request *r)
{
    struct meta_bucket bucket = {0};
    bool own = meta_bucket_get(r->store->meta, r->bucket, &bucket, NULL) == 0 &&
               owner_same_account(bucket.owner, s3_owner_name(r));

    meta_bucket_free(&bucket);
    return own;
}

/* The bucket is new, without ownership controls and list. Until the last of
 * these is known it is private. */
static int grant_wish(struct request *r, const struct wish *w, struct err *err)
{
    struct buf value = {0};
    bool private = w->acl.owner[0] == '\0' || acl_is_private(&w->acl);
    int rc = 0;

    if (w->ownership != NULL) {
        buf_printf(&value,
                   "<OwnershipControls xmlns=\"http://s3.amazonaws.com/doc/"
                   "2006-03-01/\"><Rule><ObjectOwnership>%s</ObjectOwnership>"
                   "</Rule></OwnershipControls>",
                   w->ownership);
        rc = request_configure(r, r->bucket, META_CONFIG_OWNERSHIP,
                               bytes_of_buf(&value), err);
    }
    buf_clear(&value);
    if (rc == 0 && !private) {
        acl_encode(&w->acl, &value);
        rc = request_configure(r, r->bucket, META_CONFIG_ACL,
                               bytes_of_buf(&value), err);
    }
    buf_clear(&value);
    if (rc == 0 && w->tags.count > 0) {
        s3_tags_write(&w->tags, &value);
        rc = request_configure(r, r->bucket, META_CONFIG_TAGGING,
                               bytes_of_buf(&value), err);
    }
    buf_free(&value);
    return rc;
}

/* In a site group the bucket is versioned and linked before its first write. If
 * linking fails, the job "sites" does it. */
static int propose_bucket(struct request *r, const struct wish *w,
                          struct err *err)
{
    struct command_more more = {.locked = w->locked};
    struct site_state group = {.sites = NULL};
    const char *name = s3_owner_name(r);
    char *owner = mem_strndup(name, owner_account_len(name));
    int rc = site_state_read(r->store, false, &group, err);

    more.versioned = site_versions_new_buckets(&group);
    COMMAND(&r->command, BUCKET_CREATE, .bucket = bytes_of(r->bucket),
            .owner = bytes_of(owner), .time_ms = r->time_ms);
    if (more.locked || more.versioned) {
        command_add_more(&r->command, 0, &more);
    }
    if (rc == 0) {
        rc = request_propose_wait(r, NULL, err);
    }
    if (rc == 0 && group.next != NULL) {
        site_link(r->store, r->bucket, &group, &(struct err){{0}});
    }
    site_state_free(&group);
    free(owner);
    return rc;
}

static void create(struct request *r, const struct wish *w)
{
    struct err err = {{0}};
    int rc = propose_bucket(r, w, &err);

    if (rc == ERR_BUCKET_EXISTS && !owns_target(r)) {
        reply_error(r, S3_BucketAlreadyExists, NULL);
        return;
    }
    /* In us-east-1 AWS answers 200 to the owner who makes a bucket again, and
     * sets its ACL anew, but nothing else of it; who asks for a lock must not
     * think that an old bucket has it. A user from MinIO gets MinIO's answer,
     * which needs no right to the ACL. */
    if (rc == ERR_BUCKET_EXISTS && !w->locked && !r->user->imported &&
        strcmp(r->store->region, "us-east-1") == 0) {
        if (!s3_grants_again(r)) {
            return;
        }
        rc = 0;
    } else if (rc == 0) {
        rc = grant_wish(r, w, &err);
    }
    if (!request_ok(r, rc, &err)) {
        return;
    }
    reply(r, 200);
    reply_header(r, "Location", "/%s", r->bucket);
}

void s3_create_bucket(struct request *r)
{
    struct wish w = {.locked = false};
    const char *why = NULL;

    /* A name in the path was judged; one in the host was not. */
    if (!s3_bucket_name_valid(r->bucket, &why)) {
        reply_error(r, S3_InvalidBucketName, "%s", why);
        return;
    }
    if (take_wish(r, &w) && take_document(r, &w) && may_wish(r, &w)) {
        create(r, &w);
    }
    s3_tags_free(&w.tags);
    acl_free(&w.acl);
}

/* ---- HeadBucket, DeleteBucket ---- */

void s3_head_bucket(struct request *r)
{
    if (request_bucket(r, NULL)) {
        reply(r, 200);
        if (r->target == NULL) { /* else said before it was judged */
            reply_header(r, "x-amz-bucket-region", "%s", r->store->region);
        }
    }
    request_done(r);
}

/* Uploads that nobody completed do not keep a bucket in which nothing else is.
 * True: some were aborted. */
static bool abort_uploads(struct request *r)
{
    const struct meta_list_query query = {.bucket = r->bucket,
                                          .prefix = "",
                                          .delimiter = "",
                                          .after = "",
                                          .max = UPLOADS_AT_ONCE};
    struct meta *m = r->store->meta;
    struct meta_list versions = {0}, uploads = {0};
    bool some = meta_list_versions(m, &query, &versions, NULL) == 0 &&
                versions.count == 0 &&
                meta_list_uploads(m, &query, &uploads, NULL) == 0 &&
                uploads.count > 0;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < uploads.count; i++) {
        rc = request_abort_upload(r, uploads.entries[i].name,
                                  uploads.entries[i].upload, NULL);
        rc = rc == ERR_NO_UPLOAD ? 0 : rc; /* it ended by itself */
    }
    meta_list_free(&uploads);
    meta_list_free(&versions);
    return some && rc == 0;
}

void s3_delete_bucket(struct request *r)
{
    struct err err = {{0}};
    int rc;

    if (!s3_link_may_delete(r)) {
        return;
    }
    do {
        buf_clear(&r->command);
        COMMAND(&r->command, BUCKET_DELETE, .bucket = bytes_of(r->bucket));
        rc = request_propose_wait(r, NULL, &err);
    } while (rc == ERR_BUCKET_NOT_EMPTY && abort_uploads(r));
    if (request_ok(r, rc, &err)) {
        reply(r, 204);
    }
}

/* ---- what a bucket says of itself ---- */

void s3_get_bucket_location(struct request *r)
{
    struct buf *b;

    if (request_bucket(r, NULL)) {
        b = reply_xml(r, 200, "LocationConstraint");
        /* us-east-1 is the region without a name. */
        if (strcmp(r->store->region, "us-east-1") != 0) {
            xml_escape(b, r->store->region, strlen(r->store->region));
        }
        xml_close(b, "LocationConstraint");
    }
    request_done(r);
}

/* ---- what nobody can set ---- */

void s3_get_bucket_absent(struct request *r)
{
    const struct s3_absent *a = s3_absent_of(r);
    struct buf *b;

    if (!request_bucket(r, NULL)) {
        /* replied */
    } else if (a->list == NULL ||
               (a->error != S3_OK && request_param(r, "id") != NULL)) {
        reply_error(r, a->error, NULL);
    } else {
        b = reply_xml(r, 200, a->list);
        if (a->error != S3_OK) {
            xml_bool(b, "IsTruncated", false);
        } else {
            xml_text(b, "Status", "Disabled");
        }
        xml_close(b, a->list);
    }
    request_done(r);
}

void s3_delete_bucket_absent(struct request *r)
{
    const struct s3_absent *a = s3_absent_of(r);

    if (!request_bucket(r, NULL)) {
        /* replied */
    } else if (a->list == NULL) {
        reply(r, 204);
    } else {
        reply_error(r, a->error, NULL);
    }
    request_done(r);
}
