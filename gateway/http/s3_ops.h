/* s3_ops.h: the operations of the gateway. Those below /-/ come from
 * admin_routes.h, and all others from the table here.
 *
 *   X(operation, body, handler, route, action, resource)
 *
 * The route is the method, what the path names, and the sub-resource or NULL.
 * An UNROUTED operation is recognized by other signs, such as a header. The
 * action is what policies must allow (s3_actions.h). The resource is its name
 * in the server access log; NULL stands for BUCKET or OBJECT.
 *
 * Where the handler runs and how it gets its body follows from the body kind:
 *
 *   FAST    no body; runs on the I/O loop and must not wait for drives or
 *           commits: it answers, proposes, or asks for a worker
 *           (request_in_worker). In a cluster, a read of the catalogue first
 *           asks the leader. So the handler runs on a worker there, except
 *           as runs_after_barrier in serve/http.c says
 *   NONE    no body; runs on a worker
 *   XML     a small document gathered in r->document; runs on a worker
 *   OBJECT  bytes of an object or part (s3_upload.h); the handler runs, on a
 *           worker or, for inline objects, on the loop, when all bytes are
 *           written and every digest was found right
 *
 * Source: AWS S3 API Reference, operations.
 */
#ifndef GODWIT_GATEWAY_S3_OPS_H
#define GODWIT_GATEWAY_S3_OPS_H

#include <stdbool.h>

#include "gateway/http/admin_routes.h"

/* Temporary credentials: sts.h. Sts is one of the others, before it is known
 * which. */
#define STS_OPS(X)                                                          \
    X(Sts, XML, sts_post, UNROUTED, NULL, NULL)                             \
    X(AssumeRole, XML, sts_post, UNROUTED, NULL, NULL)                      \
    X(AssumeRoleWithWebIdentity, XML, sts_post, UNROUTED, NULL, NULL)       \
    X(AssumeRoleWithLDAPIdentity, XML, sts_post, UNROUTED, NULL, NULL)      \
    X(AssumeRoleWithAuthorizationCode, XML, sts_post, UNROUTED, NULL, NULL) \
    X(EndSession, XML, sts_post, UNROUTED, NULL, NULL)                      \
    X(GetSessionToken, XML, sts_post, UNROUTED, NULL, NULL)                 \
    X(GetCallerIdentity, XML, sts_post, UNROUTED, NULL, NULL)

/* Users of accounts: iam_api.c. */
#define IAM_OPS(X) X(Iam, XML, iam_post, UNROUTED, NULL, NULL)

/* Of who may what with a bucket: s3_policy.c. */
#define S3_POLICY_OPS(X)                                                       \
    X(GetBucketPolicy, FAST, s3_get_bucket_policy, ON_BUCKET(GET, "policy"),   \
      "s3:GetBucketPolicy", "BUCKETPOLICY")                                    \
    X(PutBucketPolicy, XML, s3_put_bucket_policy, ON_BUCKET(PUT, "policy"),    \
      "s3:PutBucketPolicy", "BUCKETPOLICY")                                    \
    X(DeleteBucketPolicy, NONE, s3_delete_bucket_policy,                       \
      ON_BUCKET(DELETE, "policy"), "s3:DeleteBucketPolicy", "BUCKETPOLICY")    \
    X(GetBucketPolicyStatus, FAST, s3_get_bucket_policy,                       \
      ON_BUCKET(GET, "policyStatus"), "s3:GetBucketPolicyStatus",              \
      "POLICY_STATUS")                                                         \
    X(GetPublicAccessBlock, FAST, s3_get_bucket_config,                        \
      ON_BUCKET(GET, "publicAccessBlock"), "s3:GetBucketPublicAccessBlock",    \
      "PUBLIC_ACCESS_BLOCK")                                                   \
    X(PutPublicAccessBlock, XML, s3_put_bucket_config,                         \
      ON_BUCKET(PUT, "publicAccessBlock"), "s3:PutBucketPublicAccessBlock",    \
      "PUBLIC_ACCESS_BLOCK")                                                   \
    X(DeletePublicAccessBlock, NONE, s3_delete_bucket_config,                  \
      ON_BUCKET(DELETE, "publicAccessBlock"), "s3:PutBucketPublicAccessBlock", \
      "PUBLIC_ACCESS_BLOCK")                                                   \
    X(GetBucketOwnershipControls, FAST, s3_get_bucket_config,                  \
      ON_BUCKET(GET, "ownershipControls"), "s3:GetBucketOwnershipControls",    \
      "OWNERSHIP_CONTROLS")                                                    \
    X(PutBucketOwnershipControls, XML, s3_put_bucket_config,                   \
      ON_BUCKET(PUT, "ownershipControls"), "s3:PutBucketOwnershipControls",    \
      "OWNERSHIP_CONTROLS")                                                    \
    X(DeleteBucketOwnershipControls, NONE, s3_delete_bucket_config,            \
      ON_BUCKET(DELETE, "ownershipControls"), "s3:PutBucketOwnershipControls", \
      "OWNERSHIP_CONTROLS")                                                    \
    X(GetBucketEncryption, FAST, s3_get_bucket_config,                         \
      ON_BUCKET(GET, "encryption"), "s3:GetEncryptionConfiguration",           \
      "ENCRYPTION")                                                            \
    X(PutBucketEncryption, XML, s3_put_bucket_config,                          \
      ON_BUCKET(PUT, "encryption"), "s3:PutEncryptionConfiguration",           \
      "ENCRYPTION")                                                            \
    X(DeleteBucketEncryption, NONE, s3_delete_bucket_config,                   \
      ON_BUCKET(DELETE, "encryption"), "s3:PutEncryptionConfiguration",        \
      "ENCRYPTION")

/* Access control lists: s3_grants.h. */
#define S3_ACL_OPS(X)                                               \
    X(GetBucketAcl, FAST, s3_get_bucket_acl, ON_BUCKET(GET, "acl"), \
      "s3:GetBucketAcl", "ACL")                                     \
    X(PutBucketAcl, XML, s3_put_bucket_acl, ON_BUCKET(PUT, "acl"),  \
      "s3:PutBucketAcl", "ACL")                                     \
    X(GetObjectAcl, FAST, s3_get_object_acl, ON_KEY(GET, "acl"),    \
      "s3:GetObjectAcl", "ACL")                                     \
    X(PutObjectAcl, XML, s3_put_object_acl, ON_KEY(PUT, "acl"),     \
      "s3:PutObjectAcl", "ACL")

/* Documents of a bucket: s3_config.c. */
#define S3_CONFIG_OPS(X)                                                       \
    X(GetBucketTagging, FAST, s3_get_bucket_config, ON_BUCKET(GET, "tagging"), \
      "s3:GetBucketTagging", "TAGGING")                                        \
    X(PutBucketTagging, XML, s3_put_bucket_config, ON_BUCKET(PUT, "tagging"),  \
      "s3:PutBucketTagging", "TAGGING")                                        \
    X(DeleteBucketTagging, NONE, s3_delete_bucket_config,                      \
      ON_BUCKET(DELETE, "tagging"), "s3:PutBucketTagging", "TAGGING")          \
    X(GetBucketCors, FAST, s3_get_bucket_config, ON_BUCKET(GET, "cors"),       \
      "s3:GetBucketCORS", "CORS")                                              \
    X(PutBucketCors, XML, s3_put_bucket_config, ON_BUCKET(PUT, "cors"),        \
      "s3:PutBucketCORS", "CORS")                                              \
    X(DeleteBucketCors, NONE, s3_delete_bucket_config,                         \
      ON_BUCKET(DELETE, "cors"), "s3:PutBucketCORS", "CORS")                   \
    X(GetBucketLifecycleConfiguration, FAST, s3_get_bucket_config,             \
      ON_BUCKET(GET, "lifecycle"), "s3:GetLifecycleConfiguration",             \
      "LIFECYCLE")                                                             \
    X(PutBucketLifecycleConfiguration, XML, s3_put_bucket_config,              \
      ON_BUCKET(PUT, "lifecycle"), "s3:PutLifecycleConfiguration",             \
      "LIFECYCLE")                                                             \
    X(DeleteBucketLifecycle, NONE, s3_delete_bucket_config,                    \
      ON_BUCKET(DELETE, "lifecycle"), "s3:PutLifecycleConfiguration",          \
      "LIFECYCLE")                                                             \
    X(GetBucketLogging, FAST, s3_get_bucket_config, ON_BUCKET(GET, "logging"), \
      "s3:GetBucketLogging", "LOGGING_STATUS")                                 \
    X(PutBucketLogging, XML, s3_put_bucket_config, ON_BUCKET(PUT, "logging"),  \
      "s3:PutBucketLogging", "LOGGING_STATUS")                                 \
    X(GetBucketNotificationConfiguration, FAST, s3_get_bucket_config,          \
      ON_BUCKET(GET, "notification"), "s3:GetBucketNotification",              \
      "NOTIFICATION")                                                          \
    X(PutBucketNotificationConfiguration, XML, s3_put_bucket_config,           \
      ON_BUCKET(PUT, "notification"), "s3:PutBucketNotification",              \
      "NOTIFICATION")                                                          \
    X(GetBucketReplication, FAST, s3_get_bucket_config,                        \
      ON_BUCKET(GET, "replication"), "s3:GetReplicationConfiguration",         \
      "REPLICATION")                                                           \
    X(PutBucketReplication, XML, s3_put_bucket_config,                         \
      ON_BUCKET(PUT, "replication"), "s3:PutReplicationConfiguration",         \
      "REPLICATION")                                                           \
    X(DeleteBucketReplication, NONE, s3_delete_bucket_config,                  \
      ON_BUCKET(DELETE, "replication"), "s3:PutReplicationConfiguration",      \
      "REPLICATION")                                                           \
    X(GetBucketAccelerateConfiguration, FAST, s3_get_bucket_config,            \
      ON_BUCKET(GET, "accelerate"), "s3:GetAccelerateConfiguration", NULL)     \
    X(PutBucketAccelerateConfiguration, XML, s3_put_bucket_config,             \
      ON_BUCKET(PUT, "accelerate"), "s3:PutAccelerateConfiguration", NULL)     \
    X(GetBucketRequestPayment, FAST, s3_get_bucket_config,                     \
      ON_BUCKET(GET, "requestPayment"), "s3:GetBucketRequestPayment", NULL)    \
    X(PutBucketRequestPayment, XML, s3_put_bucket_config,                      \
      ON_BUCKET(PUT, "requestPayment"), "s3:PutBucketRequestPayment", NULL)    \
    X(GetBucketWebsite, FAST, s3_get_bucket_config, ON_BUCKET(GET, "website"), \
      "s3:GetBucketWebsite", NULL)                                             \
    X(PutBucketWebsite, XML, s3_put_bucket_config, ON_BUCKET(PUT, "website"),  \
      "s3:PutBucketWebsite", NULL)                                             \
    X(DeleteBucketWebsite, NONE, s3_delete_bucket_config,                      \
      ON_BUCKET(DELETE, "website"), "s3:DeleteBucketWebsite", NULL)

/* Inventory configurations: s3_inventory.c. */
#define S3_INVENTORY_OPS(X)                                                   \
    X(GetBucketInventoryConfiguration, NONE, s3_get_inventory,                \
      ON_BUCKET(GET, "inventory"), "s3:GetInventoryConfiguration", NULL)      \
    X(PutBucketInventoryConfiguration, XML, s3_put_inventory,                 \
      ON_BUCKET(PUT, "inventory"), "s3:PutInventoryConfiguration", NULL)      \
    X(ListBucketInventoryConfigurations, NONE, s3_list_inventories, UNROUTED, \
      "s3:GetInventoryConfiguration", NULL)                                   \
    X(DeleteBucketInventoryConfiguration, NONE, s3_delete_inventory,          \
      ON_BUCKET(DELETE, "inventory"), "s3:PutInventoryConfiguration", NULL)

/* Tags by another API: s3_control.h. */
#define S3_CONTROL_OPS(X)                                                   \
    X(ListTagsForResource, NONE, s3_list_tags_for_resource, UNROUTED,       \
      "s3:ListTagsForResource", "TAGGING")                                  \
    X(TagResource, XML, s3_tag_resource, UNROUTED, "s3:TagResource",        \
      "TAGGING")                                                            \
    X(UntagResource, NONE, s3_untag_resource, UNROUTED, "s3:UntagResource", \
      "TAGGING")

#define S3_OPS_TABLE(X)                                                        \
    X(ListBuckets, NONE, s3_list_buckets, ON_SERVICE(GET),                     \
      "s3:ListAllMyBuckets", NULL)                                             \
    X(CreateBucket, XML, s3_create_bucket, ON_BUCKET(PUT, NULL),               \
      "s3:CreateBucket", NULL)                                                 \
    X(HeadBucket, FAST, s3_head_bucket, ON_BUCKET(HEAD, NULL),                 \
      "s3:ListBucket", NULL)                                                   \
    X(DeleteBucket, NONE, s3_delete_bucket, ON_BUCKET(DELETE, NULL),           \
      "s3:DeleteBucket", NULL)                                                 \
    X(GetBucketLocation, FAST, s3_get_bucket_location,                         \
      ON_BUCKET(GET, "location"), "s3:GetBucketLocation", "LOCATION")          \
    X(GetBucketVersioning, FAST, s3_get_bucket_versioning,                     \
      ON_BUCKET(GET, "versioning"), "s3:GetBucketVersioning", "VERSIONING")    \
    X(PutBucketVersioning, XML, s3_put_bucket_versioning,                      \
      ON_BUCKET(PUT, "versioning"), "s3:PutBucketVersioning", "VERSIONING")    \
    S3_ACL_OPS(X)                                                              \
    X(GetBucketAbsent, FAST, s3_get_bucket_absent, UNROUTED, NULL, NULL)       \
    X(DeleteBucketAbsent, FAST, s3_delete_bucket_absent, UNROUTED, NULL, NULL) \
    S3_CONFIG_OPS(X)                                                           \
    S3_INVENTORY_OPS(X)                                                        \
    S3_POLICY_OPS(X)                                                           \
    X(ListObjects, NONE, s3_list_objects, ON_BUCKET(GET, NULL),                \
      "s3:ListBucket", NULL)                                                   \
    X(ListObjectsV2, NONE, s3_list_objects_v2, ON_BUCKET(GET, "list-type"),    \
      "s3:ListBucket", NULL)                                                   \
    X(ListObjectVersions, NONE, s3_list_object_versions,                       \
      ON_BUCKET(GET, "versions"), "s3:ListBucketVersions", "BUCKETVERSIONS")   \
    X(FindObjects, NONE, s3_find_objects, UNROUTED, "s3:ListBucket", NULL)     \
    X(Calendar, NONE, s3_calendar, UNROUTED, "s3:ListBucketVersions", NULL)    \
    X(ListArrivals, NONE, s3_arrivals, UNROUTED, "s3:ListBucket", NULL)        \
    X(GetLivePieces, FAST, s3_live, UNROUTED, "s3:ListBucket", NULL)           \
    X(ListMultipartUploads, NONE, s3_list_uploads, ON_BUCKET(GET, "uploads"),  \
      "s3:ListBucketMultipartUploads", "UPLOADS")                              \
    X(DeleteObjects, XML, s3_delete_objects, ON_BUCKET(POST, "delete"), NULL,  \
      "MULTI_OBJECT_DELETE")                                                   \
    X(PutObject, OBJECT, s3_put_object, ON_KEY(PUT, NULL), "s3:PutObject",     \
      NULL)                                                                    \
    X(CopyObject, NONE, s3_copy_object, UNROUTED, "s3:PutObject", NULL)        \
    X(GetObject, FAST, s3_get_object, ON_KEY(GET, NULL), "s3:GetObject", NULL) \
    X(HeadObject, FAST, s3_get_object, ON_KEY(HEAD, NULL), "s3:GetObject",     \
      NULL)                                                                    \
    X(GetObjectAttributes, NONE, s3_get_object_attributes,                     \
      ON_KEY(GET, "attributes"), "s3:GetObjectAttributes", NULL)               \
    X(RestoreObject, XML, s3_restore_object, ON_KEY(POST, "restore"),          \
      "s3:RestoreObject", NULL)                                                \
    X(Replica, XML, s3_replica, ON_KEY(POST, "godwit-replica"),                \
      "s3:ReplicateObject", NULL)                                              \
    X(Reseal, XML, s3_reseal, ON_KEY(POST, "godwit-reseal"),                   \
      "s3:ReplicateObject", NULL)                                              \
    X(ResealReplicas, XML, s3_reseal_replicas,                                 \
      ON_BUCKET(POST, "godwit-reseal"), "s3:ListBucketVersions", NULL)         \
    X(DeleteObject, FAST, s3_delete_object, ON_KEY(DELETE, NULL),              \
      "s3:DeleteObject", NULL)                                                 \
    X(GetObjectTagging, FAST, s3_get_object_tagging, ON_KEY(GET, "tagging"),   \
      "s3:GetObjectTagging", "OBJECT_TAGGING")                                 \
    X(PutObjectTagging, XML, s3_put_object_tagging, ON_KEY(PUT, "tagging"),    \
      "s3:PutObjectTagging", "OBJECT_TAGGING")                                 \
    X(DeleteObjectTagging, NONE, s3_delete_object_tagging,                     \
      ON_KEY(DELETE, "tagging"), "s3:DeleteObjectTagging", "OBJECT_TAGGING")   \
    X(ListObjectAnnotations, FAST, s3_list_annotations,                        \
      ON_KEY(GET, "annotation"), "s3:GetObject", NULL)                         \
    X(GetObjectLockConfiguration, FAST, s3_get_object_lock,                    \
      ON_BUCKET(GET, "object-lock"), "s3:GetBucketObjectLockConfiguration",    \
      "OBJECT_LOCK_CONFIGURATION")                                             \
    X(PutObjectLockConfiguration, XML, s3_put_object_lock,                     \
      ON_BUCKET(PUT, "object-lock"), "s3:PutBucketObjectLockConfiguration",    \
      "OBJECT_LOCK_CONFIGURATION")                                             \
    X(GetObjectRetention, FAST, s3_get_retention, ON_KEY(GET, "retention"),    \
      "s3:GetObjectRetention", "OBJECT_LOCK_RETENTION")                        \
    X(PutObjectRetention, XML, s3_put_retention, ON_KEY(PUT, "retention"),     \
      "s3:PutObjectRetention", "OBJECT_LOCK_RETENTION")                        \
    X(GetObjectLegalHold, FAST, s3_get_legal_hold, ON_KEY(GET, "legal-hold"),  \
      "s3:GetObjectLegalHold", "OBJECT_LOCK_LEGALHOLD")                        \
    X(PutObjectLegalHold, XML, s3_put_legal_hold, ON_KEY(PUT, "legal-hold"),   \
      "s3:PutObjectLegalHold", "OBJECT_LOCK_LEGALHOLD")                        \
    X(CreateMultipartUpload, NONE, s3_create_upload, ON_KEY(POST, "uploads"),  \
      "s3:PutObject", "UPLOADS")                                               \
    X(UploadPart, OBJECT, s3_put_part, ON_KEY(PUT, "uploadId"),                \
      "s3:PutObject", "PART")                                                  \
    X(UploadPartCopy, NONE, s3_copy_part, UNROUTED, "s3:PutObject", "PART")    \
    X(ListParts, NONE, s3_list_parts, ON_KEY(GET, "uploadId"),                 \
      "s3:ListMultipartUploadParts", "UPLOAD")                                 \
    X(CompleteMultipartUpload, XML, s3_complete_upload,                        \
      ON_KEY(POST, "uploadId"), "s3:PutObject", "UPLOAD")                      \
    X(AbortMultipartUpload, NONE, s3_abort_upload, ON_KEY(DELETE, "uploadId"), \
      "s3:AbortMultipartUpload", "UPLOAD")                                     \
    X(PostObject, OBJECT, s3_put_object, ON_BUCKET(POST, NULL),                \
      "s3:PutObject", NULL)                                                    \
    X(Website, FAST, s3_website, UNROUTED, "s3:GetObject", NULL)               \
    X(Preflight, FAST, s3_preflight, UNROUTED, NULL, "PREFLIGHT")              \
    S3_CONTROL_OPS(X)                                                          \
    STS_OPS(X)                                                                 \
    IAM_OPS(X)                                                                 \
    X(MinioAdmin, XML, minio_admin, UNROUTED, NULL, NULL)

#define X(op, body, handler, ...) S3_OP_##op,
#define ROUTE(method, path, op, handler, flags) S3_OP_##op,
enum s3_op {
    S3_OP_NONE,
    S3_OPS_TABLE(X) PLAIN_ROUTES(ROUTE) ADMIN_ROUTES(ROUTE) S3_OPS_COUNT
};
#undef X
#undef ROUTE

enum s3_body { S3_BODY_FAST, S3_BODY_NONE, S3_BODY_XML, S3_BODY_OBJECT };

struct err;
struct request;

#define X(op, body, handler, ...) void handler(struct request *r);
S3_OPS_TABLE(X)
#undef X
#define X(method, path, op, handler, flags) void handler(struct request *r);
PLAIN_ROUTES(X)
#undef X
#define X(method, path, op, handler, flags) \
    int handler(struct request *r, struct err *err);
ADMIN_ROUTES(X)
#undef X

/* Runs a route of ADMIN_ROUTES: checks what its flags require, calls its
 * handler, and replies. */
void admin_dispatch(struct request *r);

struct s3_operation {
    const char *name;
    enum s3_body body;
    void (*handler)(struct request *r);
    const char *action, *resource; /* only of S3_OPS_TABLE; may be NULL */
    const char *method, *path;     /* NULL unless it is a route below /-/ */
    unsigned flags;                /* ROUTE_* */
    int (*admin)(struct request *r, struct err *err); /* only of ADMIN_ROUTES */
};

/* Never NULL for a value of the table. */
const struct s3_operation *s3_operation(enum s3_op op);

static inline bool s3_op_has(enum s3_op op, unsigned flag)
{
    return (s3_operation(op)->flags & flag) != 0;
}

#endif
