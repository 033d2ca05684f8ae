/* s3_ops.h: the operations of the gateway. Those below /-/ come from
 * admin_routes.h, and all others from the table here.
 *
 * X(operation, body, handler): the handler answers the request; where it runs
 * and how it gets its body follows from the body kind:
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
#define STS_OPS(X)                                    \
    X(Sts, XML, sts_post)                             \
    X(AssumeRole, XML, sts_post)                      \
    X(AssumeRoleWithWebIdentity, XML, sts_post)       \
    X(AssumeRoleWithLDAPIdentity, XML, sts_post)      \
    X(AssumeRoleWithAuthorizationCode, XML, sts_post) \
    X(EndSession, XML, sts_post)                      \
    X(GetSessionToken, XML, sts_post)                 \
    X(GetCallerIdentity, XML, sts_post)

/* Users of accounts: iam_api.c. */
#define IAM_OPS(X) X(Iam, XML, iam_post)

/* Of who may what with a bucket: s3_policy.c. */
#define S3_POLICY_OPS(X)                                            \
    X(GetBucketPolicy, FAST, s3_get_bucket_policy)                  \
    X(PutBucketPolicy, XML, s3_put_bucket_policy)                   \
    X(DeleteBucketPolicy, NONE, s3_delete_bucket_policy)            \
    X(GetBucketPolicyStatus, FAST, s3_get_bucket_policy_status)     \
    X(GetPublicAccessBlock, FAST, s3_get_bucket_config)             \
    X(PutPublicAccessBlock, XML, s3_put_bucket_config)              \
    X(DeletePublicAccessBlock, NONE, s3_delete_bucket_config)       \
    X(GetBucketOwnershipControls, FAST, s3_get_bucket_config)       \
    X(PutBucketOwnershipControls, XML, s3_put_bucket_config)        \
    X(DeleteBucketOwnershipControls, NONE, s3_delete_bucket_config) \
    X(GetBucketEncryption, FAST, s3_get_bucket_config)              \
    X(PutBucketEncryption, XML, s3_put_bucket_config)               \
    X(DeleteBucketEncryption, NONE, s3_delete_bucket_config)

/* Access control lists: s3_grants.h. */
#define S3_ACL_OPS(X)                        \
    X(GetBucketAcl, FAST, s3_get_bucket_acl) \
    X(PutBucketAcl, XML, s3_put_bucket_acl)  \
    X(GetObjectAcl, FAST, s3_get_object_acl) \
    X(PutObjectAcl, XML, s3_put_object_acl)

/* Documents of a bucket: s3_config.c. */
#define S3_CONFIG_OPS(X)                                              \
    X(GetBucketTagging, FAST, s3_get_bucket_config)                   \
    X(PutBucketTagging, XML, s3_put_bucket_config)                    \
    X(DeleteBucketTagging, NONE, s3_delete_bucket_config)             \
    X(GetBucketCors, FAST, s3_get_bucket_config)                      \
    X(PutBucketCors, XML, s3_put_bucket_config)                       \
    X(DeleteBucketCors, NONE, s3_delete_bucket_config)                \
    X(GetBucketLifecycleConfiguration, FAST, s3_get_bucket_config)    \
    X(PutBucketLifecycleConfiguration, XML, s3_put_bucket_config)     \
    X(DeleteBucketLifecycle, NONE, s3_delete_bucket_config)           \
    X(GetBucketLogging, FAST, s3_get_bucket_config)                   \
    X(PutBucketLogging, XML, s3_put_bucket_config)                    \
    X(GetBucketNotificationConfiguration, FAST, s3_get_bucket_config) \
    X(PutBucketNotificationConfiguration, XML, s3_put_bucket_config)  \
    X(GetBucketReplication, FAST, s3_get_bucket_config)               \
    X(PutBucketReplication, XML, s3_put_bucket_config)                \
    X(DeleteBucketReplication, NONE, s3_delete_bucket_config)         \
    X(GetBucketAccelerateConfiguration, FAST, s3_get_bucket_config)   \
    X(PutBucketAccelerateConfiguration, XML, s3_put_bucket_config)    \
    X(GetBucketRequestPayment, FAST, s3_get_bucket_config)            \
    X(PutBucketRequestPayment, XML, s3_put_bucket_config)             \
    X(GetBucketWebsite, FAST, s3_get_bucket_config)                   \
    X(PutBucketWebsite, XML, s3_put_bucket_config)                    \
    X(DeleteBucketWebsite, NONE, s3_delete_bucket_config)

/* Inventory configurations: s3_inventory.c. */
#define S3_INVENTORY_OPS(X)                                         \
    X(GetBucketInventoryConfiguration, NONE, s3_get_inventory)      \
    X(PutBucketInventoryConfiguration, XML, s3_put_inventory)       \
    X(ListBucketInventoryConfigurations, NONE, s3_list_inventories) \
    X(DeleteBucketInventoryConfiguration, NONE, s3_delete_inventory)

/* Tags by another API: s3_control.h. */
#define S3_CONTROL_OPS(X)                                   \
    X(ListTagsForResource, NONE, s3_list_tags_for_resource) \
    X(TagResource, XML, s3_tag_resource)                    \
    X(UntagResource, NONE, s3_untag_resource)

#define S3_OPS_TABLE(X)                                     \
    X(ListBuckets, NONE, s3_list_buckets)                   \
    X(CreateBucket, XML, s3_create_bucket)                  \
    X(HeadBucket, FAST, s3_head_bucket)                     \
    X(DeleteBucket, NONE, s3_delete_bucket)                 \
    X(GetBucketLocation, FAST, s3_get_bucket_location)      \
    X(GetBucketVersioning, FAST, s3_get_bucket_versioning)  \
    X(PutBucketVersioning, XML, s3_put_bucket_versioning)   \
    S3_ACL_OPS(X)                                           \
    X(GetBucketAbsent, FAST, s3_get_bucket_absent)          \
    X(DeleteBucketAbsent, FAST, s3_delete_bucket_absent)    \
    S3_CONFIG_OPS(X)                                        \
    S3_INVENTORY_OPS(X)                                     \
    S3_POLICY_OPS(X)                                        \
    X(ListObjects, NONE, s3_list_objects)                   \
    X(ListObjectsV2, NONE, s3_list_objects_v2)              \
    X(ListObjectVersions, NONE, s3_list_object_versions)    \
    X(FindObjects, NONE, s3_find_objects)                   \
    X(Calendar, NONE, s3_calendar)                          \
    X(ListMultipartUploads, NONE, s3_list_uploads)          \
    X(DeleteObjects, XML, s3_delete_objects)                \
    X(PutObject, OBJECT, s3_put_object)                     \
    X(CopyObject, NONE, s3_copy_object)                     \
    X(GetObject, FAST, s3_get_object)                       \
    X(HeadObject, FAST, s3_get_object)                      \
    X(GetObjectAttributes, NONE, s3_get_object_attributes)  \
    X(RestoreObject, XML, s3_restore_object)                \
    X(Replica, XML, s3_replica)                             \
    X(Reseal, XML, s3_reseal)                               \
    X(DeleteObject, FAST, s3_delete_object)                 \
    X(GetObjectTagging, FAST, s3_get_object_tagging)        \
    X(PutObjectTagging, XML, s3_put_object_tagging)         \
    X(DeleteObjectTagging, NONE, s3_delete_object_tagging)  \
    X(GetObjectLockConfiguration, FAST, s3_get_object_lock) \
    X(PutObjectLockConfiguration, XML, s3_put_object_lock)  \
    X(GetObjectRetention, FAST, s3_get_retention)           \
    X(PutObjectRetention, XML, s3_put_retention)            \
    X(GetObjectLegalHold, FAST, s3_get_legal_hold)          \
    X(PutObjectLegalHold, XML, s3_put_legal_hold)           \
    X(CreateMultipartUpload, NONE, s3_create_upload)        \
    X(UploadPart, OBJECT, s3_put_part)                      \
    X(UploadPartCopy, NONE, s3_copy_part)                   \
    X(ListParts, NONE, s3_list_parts)                       \
    X(CompleteMultipartUpload, XML, s3_complete_upload)     \
    X(AbortMultipartUpload, NONE, s3_abort_upload)          \
    X(PostObject, OBJECT, s3_put_object)                    \
    X(Website, FAST, s3_website)                            \
    X(Preflight, FAST, s3_preflight)                        \
    S3_CONTROL_OPS(X)                                       \
    STS_OPS(X)                                              \
    IAM_OPS(X)                                              \
    X(MinioAdmin, XML, minio_admin)

#define X(op, body, handler) S3_OP_##op,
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

#define X(op, body, handler) void handler(struct request *r);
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
    const char *method, *path; /* NULL unless it is a route below /-/ */
    unsigned flags;            /* ROUTE_* */
    int (*admin)(struct request *r, struct err *err); /* only of ADMIN_ROUTES */
};

/* Never NULL for a value of the table. */
const struct s3_operation *s3_operation(enum s3_op op);

static inline bool s3_op_has(enum s3_op op, unsigned flag)
{
    return (s3_operation(op)->flags & flag) != 0;
}

#endif
