/* s3_config.c: documents that say what a bucket is to be.
 *
 * Each kind (META_CONFIG_*) has three operations: put a document, which is read
 * and held to AWS's rules and kept in the form in which it is given back; get;
 * and, for most, delete. A kind is a row in s3_config.c and a judge
 * (config_judge.h).
 *
 * Threads: as request.h.
 */
/* What a bucket is told to be: documents put, got and deleted.
 *
 * Source: AWS S3 API Reference, PutBucketTagging, PutBucketCors,
 * PutBucketLifecycleConfiguration, PutBucketLogging,
 * PutBucketNotificationConfiguration, PutBucketWebsite and their Get and
 * Delete.
 */

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_effect.h"
#include "gateway/access/s3_task.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "gateway/s3/replicas/s3_link.h"
#include "gateway/s3/s3_class.h"
#include "gateway/s3/s3_expiry.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/events/event.h"
#include "meta/tables/replication/command_link.h"
#include "store/documents/config_judge.h"
#include "store/documents/default_key.h"
#include "store/documents/minio_rule_form.h"
#include "store/documents/s3_encryption.h"
#include "store/documents/s3_replication.h"
#include "store/documents/s3_tags.h"
#include "store/documents/s3_tree.h"
#include "store/documents/s3_xml.h"
#include "store/identity/access.h"
#include "store/keys/master_keys.h"
#include "store/objects/sse.h"
#include "store/store.h"

/* Says which objects go to another storage class (CLASS_BYTES_MIN). Some tools
 * wait until they are told this. */
#define SMALLEST "x-amz-transition-default-minimum-object-size"
#define SMALLEST_ALL "all_storage_classes_128K"

#define NAMES(a) (sizeof(a) / sizeof(a)[0])

static const struct config {
    enum meta_config_kind kind;
    enum s3_op get, put, delete; /* NONE: there is none */
    s3_config_judge *judge;
    /* Of one that was never set: */
    enum s3_error absent; /* S3_OK: an empty document */
    const char *root, *inside;
} configs[] = {
    {META_CONFIG_TAGGING, S3_OP_GetBucketTagging, S3_OP_PutBucketTagging,
     S3_OP_DeleteBucketTagging, s3_tagging_judge, S3_NoSuchTagSet, NULL, NULL},
    {META_CONFIG_CORS, S3_OP_GetBucketCors, S3_OP_PutBucketCors,
     S3_OP_DeleteBucketCors, s3_cors_judge, S3_NoSuchCORSConfiguration, NULL,
     NULL},
    {META_CONFIG_LIFECYCLE, S3_OP_GetBucketLifecycleConfiguration,
     S3_OP_PutBucketLifecycleConfiguration, S3_OP_DeleteBucketLifecycle,
     s3_lifecycle_judge, S3_NoSuchLifecycleConfiguration, NULL, NULL},
    {META_CONFIG_LOGGING, S3_OP_GetBucketLogging, S3_OP_PutBucketLogging,
     S3_OP_NONE, s3_logging_judge, S3_OK, "BucketLoggingStatus", ""},
    {META_CONFIG_NOTIFICATION, S3_OP_GetBucketNotificationConfiguration,
     S3_OP_PutBucketNotificationConfiguration, S3_OP_NONE,
     s3_notification_judge, S3_OK, "NotificationConfiguration", ""},
    {META_CONFIG_REPLICATION, S3_OP_GetBucketReplication,
     S3_OP_PutBucketReplication, S3_OP_DeleteBucketReplication,
     s3_replication_judge_new, S3_ReplicationConfigurationNotFoundError, NULL,
     NULL},
    {META_CONFIG_ACCELERATE, S3_OP_GetBucketAccelerateConfiguration,
     S3_OP_PutBucketAccelerateConfiguration, S3_OP_NONE, s3_accelerate_judge,
     S3_OK, "AccelerateConfiguration", ""},
    {META_CONFIG_REQUEST_PAYMENT, S3_OP_GetBucketRequestPayment,
     S3_OP_PutBucketRequestPayment, S3_OP_NONE, s3_request_payment_judge, S3_OK,
     "RequestPaymentConfiguration", "<Payer>BucketOwner</Payer>"},
    {META_CONFIG_ENCRYPTION, S3_OP_GetBucketEncryption,
     S3_OP_PutBucketEncryption, S3_OP_DeleteBucketEncryption,
     s3_encryption_judge, S3_ServerSideEncryptionConfigurationNotFoundError,
     NULL, NULL},
    {META_CONFIG_PUBLIC_ACCESS, S3_OP_GetPublicAccessBlock,
     S3_OP_PutPublicAccessBlock, S3_OP_DeletePublicAccessBlock,
     s3_public_access_judge, S3_NoSuchPublicAccessBlockConfiguration, NULL,
     NULL},
    {META_CONFIG_OWNERSHIP, S3_OP_GetBucketOwnershipControls,
     S3_OP_PutBucketOwnershipControls, S3_OP_DeleteBucketOwnershipControls,
     s3_ownership_judge, S3_OwnershipControlsNotFoundError, NULL, NULL},
    {META_CONFIG_WEBSITE, S3_OP_GetBucketWebsite, S3_OP_PutBucketWebsite,
     S3_OP_DeleteBucketWebsite, s3_website_judge, S3_NoSuchWebsiteConfiguration,
     NULL, NULL},
};

static const struct config *config_of(enum s3_op op)
{
    for (size_t i = 0; i < NAMES(configs); i++) {
        const struct config *c = &configs[i];
        if (c->get == op || c->put == op || c->delete == op) {
            return c;
        }
    }
    CHECK(false);
    return NULL;
}

/* How many bytes stand before the document in what is kept. */
static size_t head_of(const struct config *c, const struct meta_config *value)
{
    struct command_bytes remote;

    switch (c->kind) {
        case META_CONFIG_NOTIFICATION:
            return event_rules_end(value->value, value->len);
        case META_CONFIG_REPLICATION:
            return command_link_remote(value->value, value->len, &remote);
        default:
            return 0;
    }
}

/* ---- handlers ---- */

void s3_get_bucket_config(struct request *r)
{
    const struct config *c = config_of(r->op);
    struct meta_bucket bucket = {0};
    const struct meta_config *value = &bucket.config[c->kind];
    struct buf *b;
    size_t begin;

    if (!request_bucket(r, &bucket)) {
        /* replied */
    } else if (value->value != NULL && c->kind == META_CONFIG_ENCRYPTION) {
        s3_encryption_show(value->value, value->len, reply_document(r, 200));
    } else if (value->value != NULL) {
        begin = head_of(c, value);
        if (c->kind == META_CONFIG_LIFECYCLE) {
            reply_header(r, SMALLEST, SMALLEST_ALL);
        }
        b = reply_document(r, 200);
        buf_append(
            b, value->value + begin,
            config_document_len(value->value + begin, value->len - begin));
    } else if (c->absent != S3_OK) {
        reply_error(r, c->absent, NULL);
    } else {
        b = reply_xml(r, 200, c->root);
        buf_str(b, c->inside);
        xml_close(b, c->root);
    }
    meta_bucket_free(&bucket);
    request_done(r);
}

/* The logs need a bucket to go to. False: a reply was made. */
static bool logging_target_exists(struct request *r, const struct buf *value)
{
    struct s3_logging *to = s3_logging_read(value->data, value->len);
    struct meta_bucket bucket = {0};
    struct err err = {{0}};
    int rc = 0;

    if (to != NULL) {
        rc = meta_bucket_get(r->store->meta, to->target, &bucket, &err);
        if (rc == 0 && !owner_same_account(bucket.owner, s3_target_owner(r))) {
            rc = ERR_NO_BUCKET; /* logs go to no one else's */
        }
        meta_bucket_free(&bucket);
        free(to);
    }
    if (rc == ERR_NO_BUCKET) {
        return reply_refuse(r, S3_InvalidTargetBucketForLogging, NULL);
    }
    return request_ok(r, rc, &err);
}

/* Where ACLs do not count, none may be in place that grants others anything.
 * False: a reply was made. */
static bool ownership_fits(struct request *r, const struct buf *value)
{
    struct meta_bucket bucket = {0};
    const struct meta_config *c = &bucket.config[META_CONFIG_ACL];
    struct acl acl = {.count = 0};
    enum access_ownership kind = access_ownership_of(value->data, value->len);
    bool good = true;

    s3_values_add(s3_effect_of(r), KEY_OWNERSHIP, access_ownerships[kind]);
    if (!s3_require_effect(r)) {
        return false;
    }
    if (kind != ACCESS_OWNER_ENFORCED) {
        return true;
    }
    if (!request_bucket(r, &bucket)) {
        return false;
    }
    if (c->value != NULL && acl_decode(c->value, c->len, &acl, NULL) == 0 &&
        acl_grants_others(&acl, s3_target_owner(r))) {
        reply_error(r, S3_InvalidBucketAclWithObjectOwnership, NULL);
        good = false;
    }
    acl_free(&acl);
    meta_bucket_free(&bucket);
    return good;
}

/* A default whose master key cannot be used would make every upload fail. The
 * key "s3" is created at its first use. Returns false after an error reply. */
static bool default_key_works(struct request *r, const struct buf *value)
{
    [[gnu::cleanup(meta_bucket_free)]] struct meta_bucket bucket = {};
    const struct meta_config *c = &bucket.config[META_CONFIG_ENCRYPTION];
    const char *later = request_header(r, DEFAULT_KEY_LATER_HEADER);
    struct s3_encryption was, next;
    struct err err = {};

    if (!request_bucket(r, &bucket)) {
        return false;
    }
    s3_encryption_read(c->value, c->len, &was);
    s3_encryption_read(value->data, value->len, &next);
    if (next.kind == SSE_NONE ||
        (next.kind == was.kind && strcmp(next.name, was.name) == 0) ||
        (later != nullptr && strcmp(later, "true") == 0)) {
        return true;
    }
    const char *name = next.name[0] != '\0' ? next.name : MASTER_S3;
    int rc = master_keys_check(r->store, name, true, &err);

    if (rc == ERR_NOT_FOUND) {
        return strcmp(name, MASTER_S3) == 0 ||
               reply_refuse(r, S3_KMS_NotFoundException,
                            "there is no master key %s; create it first", name);
    }
    if (rc == ERR_DENIED) {
        return reply_refuse(r, S3_KMS_DisabledException, "%s", err.text);
    }
    return request_ok(r, rc, &err);
}

/* An empty @value removes the task. Returns false if an error reply was sent.
 */
static bool task_fits(struct request *r, enum task_kind kind, struct buf *value)
{
    return value->len == 0 ||
           (s3_task_allowed(r, kind, value) && s3_task_sign(r, value, false));
}

/* Does @value fit the bucket, and what it names? False: a reply was made. */
static bool fits(struct request *r, const struct config *c, struct buf *value)
{
    switch (c->kind) {
        case META_CONFIG_LOGGING:
            return logging_target_exists(r, value) &&
                   task_fits(r, TASK_LOG, value);
        case META_CONFIG_NOTIFICATION:
            return task_fits(r, TASK_EVENTS, value);
        case META_CONFIG_LIFECYCLE:
            return s3_expiry_validate(r, value) && s3_class_rules_fit(r, value);
        case META_CONFIG_ENCRYPTION:
            return default_key_works(r, value);
        case META_CONFIG_OWNERSHIP:
            return ownership_fits(r, value);
        case META_CONFIG_REPLICATION:
            return s3_link_fits(r, value);
        default:
            return true;
    }
}

static void warn_of_read_events(const struct request *r,
                                const struct buf *value)
{
    static const char event[] = "<Event>" S3_EVENTS_OF_READS;

    if (value->len > 0 &&
        memmem(value->data, value->len, event, strlen(event)) != NULL) {
        log_line(LOG_WARN,
                 "a rule names " S3_EVENTS_OF_READS
                 " events, which Godwit does not send",
                 "bucket", r->bucket, NULL);
    }
}

/* A link takes over parts of the one that the bucket had @before. Clients
 * repeat a request that ends in ERR_BUSY. */
static int replace_link(struct request *r, const struct meta_bucket *before,
                        const struct buf *value, struct err *err)
{
    buf_clear(&r->command);
    meta_config_rewrite(&r->command, before, META_CONFIG_REPLICATION,
                        bytes_of_buf(value));
    int rc = request_propose_wait(r, nullptr, err);

    if (rc == 0) {
        s3_link_changed(r, before, value);
    }
    return rc == ERR_PRECONDITION
               ? err_set(err, ERR_BUSY,
                         "another request has changed the link; try again")
               : rc;
}

/* A @status of 204 means that the setting is deleted. */
static void set_config(struct request *r, const struct config *c,
                       struct buf *value, int status)
{
    bool is_link = c->kind == META_CONFIG_REPLICATION;
    [[gnu::cleanup(meta_bucket_free)]] struct meta_bucket before = {};
    struct err err = {{0}};

    if ((is_link &&
         !request_ok(r,
                     meta_bucket_get(r->store->meta, r->bucket, &before, &err),
                     &err)) ||
        (status != 204 && !fits(r, c, value))) {
        return;
    }
    int rc = is_link ? replace_link(r, &before, value, &err)
                     : request_configure(r, r->bucket, c->kind,
                                         bytes_of_buf(value), &err);

    if (rc == 0 && c->kind == META_CONFIG_LIFECYCLE && value->len > 0) {
        reply_header(r, SMALLEST, SMALLEST_ALL);
    }
    if (rc == 0 && c->kind == META_CONFIG_NOTIFICATION) {
        warn_of_read_events(r, value);
    }
    if (rc == ERR_NOT_FOUND && c->kind == META_CONFIG_NOTIFICATION) {
        reply_error(r, S3_InvalidArgument,
                    "Unable to validate the following destination "
                    "configurations: there is no such target (godwit event "
                    "target add)");
    } else if (rc == ERR_BUCKET_STATE) {
        reply_error(r, S3_InvalidRequest,
                    "Versioning must be 'Enabled' on the bucket to apply a "
                    "replication configuration");
    } else if (request_ok(r, rc, &err)) {
        reply(r, status);
    }
}

static s3_config_judge *judge_of(const struct request *r,
                                 const struct config *c)
{
    if (dialect_is_minio(r) && c->kind == META_CONFIG_LIFECYCLE) {
        return minio_rule_form_judge;
    }
    if (dialect_is_minio(r) && c->kind == META_CONFIG_NOTIFICATION) {
        return s3_notification_judge_minio;
    }
    return c->judge;
}

void s3_put_bucket_config(struct request *r)
{
    const struct config *c = config_of(r->op);
    struct buf value = {0};
    struct err err = {{0}};
    s3_config_judge *judge = judge_of(r, c);
    enum s3_error e = judge(r->document.data, r->document.len, &value, &err);

    if (e == S3_OK && value.len > META_CONFIG_MAX) {
        e = S3_MalformedXML;
        err_set(&err, ERR_LIMIT, "the document is too long: at most %d bytes",
                META_CONFIG_MAX);
    }
    if (e != S3_OK) {
        reply_error(r, e, "%s", err.text);
    } else {
        set_config(r, c, &value, 200);
    }
    buf_free(&value);
}

void s3_delete_bucket_config(struct request *r)
{
    struct buf none = {0};

    if (r->op != S3_OP_DeleteBucketReplication || s3_link_may_end(r)) {
        set_config(r, config_of(r->op), &none, 204);
    }
}
