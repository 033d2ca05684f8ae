/* s3_ops.h: every operation of the gateway, in one table.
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

/* Users: admin_users.c. */
#define ADMIN_USER_OPS(X)                         \
    X(AdminUsers, NONE, admin_users)              \
    X(AdminUserPut, XML, admin_user_put)          \
    X(AdminUserRemove, NONE, admin_user_remove)   \
    X(AdminKeys, NONE, admin_keys)                \
    X(AdminKeyPut, XML, admin_key_put)            \
    X(AdminKeyRemove, NONE, admin_key_remove)     \
    X(AdminGroups, NONE, admin_groups)            \
    X(AdminGroupPut, XML, admin_group_put)        \
    X(AdminGroupRemove, NONE, admin_group_remove) \
    X(AdminGroupJoin, NONE, admin_group_join)     \
    X(AdminGroupLeave, NONE, admin_group_leave)   \
    X(AdminMasterKeys, NONE, admin_master_keys)   \
    X(AdminMasterKeySet, NONE, admin_master_key_set)

/* The audit log: admin_audit.c. */
#define ADMIN_AUDIT_OPS(X)           \
    X(AdminAudit, NONE, admin_audit) \
    X(AdminAuditSet, NONE, admin_audit_set)

/* Devices: admin_devices.c, and the admin_device_*.c beside it. */
#define ADMIN_DEVICE_OPS(X)                                    \
    X(AdminDevices, NONE, admin_devices)                       \
    X(AdminDevicePut, XML, admin_device_put)                   \
    X(AdminDeviceRevoke, NONE, admin_device_revoke)            \
    X(AdminDeviceRemove, NONE, admin_device_remove)            \
    X(AdminDevicePolicy, XML, admin_device_policy)             \
    X(AdminDeviceMove, NONE, admin_device_move)                \
    X(AdminDeviceGroups, NONE, admin_device_groups)            \
    X(AdminDeviceGroupPut, XML, admin_device_group_put)        \
    X(AdminDeviceGroupRemove, NONE, admin_device_group_remove) \
    X(AdminDeviceUpdates, NONE, admin_device_updates)          \
    X(AdminDeviceUpdatePut, NONE, admin_device_update_put)     \
    X(AdminDeviceGroupCode, NONE, admin_device_group_code)

/* Erasures: admin_erase.c. */
#define ADMIN_ERASE_OPS(X)                        \
    X(AdminErasures, NONE, admin_erasures)        \
    X(AdminErase, NONE, admin_erase)              \
    X(AdminEraseCancel, NONE, admin_erase_cancel) \
    X(AdminEraseReceipt, NONE, admin_erase_receipt)

/* Targets of events: admin_events.c. */
#define ADMIN_EVENT_OPS(X)                            \
    X(AdminEvents, NONE, admin_events)                \
    X(AdminEventsRefused, NONE, admin_events_refused) \
    X(AdminEventRetry, NONE, admin_event_retry)       \
    X(AdminEventDrop, NONE, admin_event_drop)         \
    X(AdminEventTarget, XML, admin_event_target)      \
    X(AdminEventTargetRemove, NONE, admin_event_target_remove)

/* Other stores, and buckets that are linked to them: admin_remotes.c. */
#define ADMIN_LINK_OPS(X)                           \
    X(AdminRemotes, NONE, admin_remotes)            \
    X(AdminRemotePut, XML, admin_remote_put)        \
    X(AdminRemoteTrust, XML, admin_remote_trust)    \
    X(AdminRemoteRemove, NONE, admin_remote_remove) \
    X(AdminLinkCheck, NONE, admin_link_check)       \
    X(AdminLinks, NONE, admin_links)

/* Buckets that are moved in: admin_moves.c. */
#define ADMIN_MOVE_OPS(X)                     \
    X(AdminMoves, NONE, admin_moves)          \
    X(AdminMove, NONE, admin_move)            \
    X(AdminMoveProof, NONE, admin_move_proof) \
    X(AdminMoveSource, NONE, admin_move_source)

/* Storage classes: admin_classes.c. */
#define ADMIN_CLASS_OPS(X)                      \
    X(AdminClasses, NONE, admin_classes)        \
    X(AdminClassPut, NONE, admin_class_put)     \
    X(AdminClassEmpty, NONE, admin_class_empty) \
    X(AdminClassCheck, NONE, admin_class_check) \
    X(AdminClassRemove, NONE, admin_class_remove)

/* The site group: admin_sites.c. */
#define ADMIN_SITE_OPS(X)                     \
    X(AdminSite, NONE, admin_site)            \
    X(AdminSiteJoin, XML, admin_site_join)    \
    X(AdminSiteLeave, NONE, admin_site_leave) \
    X(AdminSiteOffer, NONE, admin_site_offer) \
    X(AdminSiteTake, XML, admin_site_take)    \
    X(AdminSiteInvite, XML, admin_site_invite)

/* Usage and limits: admin_usage.c. */
#define ADMIN_USAGE_OPS(X)           \
    X(AdminUsage, NONE, admin_usage) \
    X(AdminLimitSet, NONE, admin_limit_set)

/* Identity providers: admin_providers.c. */
#define ADMIN_PROVIDER_OPS(X)                           \
    X(AdminProviders, NONE, admin_providers)            \
    X(AdminProviderPut, XML, admin_provider_put)        \
    X(AdminProviderRemove, NONE, admin_provider_remove) \
    X(AdminProviderMap, XML, admin_provider_map)        \
    X(AdminProviderTest, XML, admin_provider_test)

/* Policies of the store's own: admin_policy.c. */
#define ADMIN_POLICY_OPS(X)                  \
    X(AdminPolicy, NONE, admin_policy)       \
    X(AdminPolicyPut, XML, admin_policy_put) \
    X(AdminPolicyRemove, NONE, admin_policy_remove)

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

/* Devices themselves: edge_enroll.c, edge_batch.c, edge_fleet.c. */
#define EDGE_OPS(X)                  \
    X(EdgeEnroll, XML, edge_enroll)  \
    X(EdgeRenew, XML, edge_renew)    \
    X(EdgeBatch, XML, edge_batch)    \
    X(EdgeReport, XML, edge_report)  \
    X(EdgeUpdate, NONE, edge_update) \
    X(EdgeSettings, NONE, edge_settings)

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
    X(Live, FAST, admin_live)                               \
    X(Preflight, FAST, s3_preflight)                        \
    X(Ready, FAST, admin_ready)                             \
    X(Metrics, NONE, admin_metrics)                         \
    X(Health, NONE, admin_health)                           \
    X(Console, FAST, admin_console)                         \
    X(Status, NONE, admin_status)                           \
    X(AdminExplain, NONE, admin_explain)                    \
    X(AdminAccessWho, NONE, admin_access_who)               \
    X(AdminAccessCan, NONE, admin_access_can)               \
    X(AdminLost, NONE, admin_lost)                          \
    X(AdminCatalogue, NONE, admin_catalogue)                \
    X(AdminCatalogueShrink, NONE, admin_catalogue_shrink)   \
    X(AdminFollow, NONE, admin_follow)                      \
    X(AdminFollowSet, NONE, admin_follow_set)               \
    X(AdminFollowStop, NONE, admin_follow_stop)             \
    X(AdminCatalogueResume, NONE, admin_catalogue_resume)   \
    X(AdminTokens, NONE, admin_tokens)                      \
    X(AdminTokenCreate, NONE, admin_token_create)           \
    X(AdminTokenRevoke, NONE, admin_token_revoke)           \
    X(AdminServer, NONE, admin_server)                      \
    X(AdminRebalance, NONE, admin_rebalance)                \
    X(AdminJob, NONE, admin_job)                            \
    X(AdminDrive, NONE, admin_drive)                        \
    X(AdminClock, NONE, admin_clock)                        \
    X(AdminClockSetBack, NONE, admin_clock_set_back)        \
    X(AdminBucket, NONE, admin_bucket)                      \
    X(AdminBucketSet, NONE, admin_bucket_set)               \
    ADMIN_USER_OPS(X)                                       \
    ADMIN_AUDIT_OPS(X)                                      \
    ADMIN_DEVICE_OPS(X)                                     \
    ADMIN_ERASE_OPS(X)                                      \
    ADMIN_EVENT_OPS(X)                                      \
    ADMIN_SITE_OPS(X)                                       \
    ADMIN_LINK_OPS(X)                                       \
    ADMIN_CLASS_OPS(X)                                      \
    ADMIN_USAGE_OPS(X)                                      \
    ADMIN_MOVE_OPS(X)                                       \
    ADMIN_PROVIDER_OPS(X)                                   \
    ADMIN_POLICY_OPS(X)                                     \
    S3_CONTROL_OPS(X)                                       \
    STS_OPS(X)                                              \
    IAM_OPS(X)                                              \
    X(MinioAdmin, XML, minio_admin)                         \
    EDGE_OPS(X)

enum s3_op {
    S3_OP_NONE,
#define X(op, body, handler) S3_OP_##op,
    S3_OPS_TABLE(X)
#undef X
        S3_OPS_COUNT
};

enum s3_body { S3_BODY_FAST, S3_BODY_NONE, S3_BODY_XML, S3_BODY_OBJECT };

struct request;

#define X(op, body, handler) void handler(struct request *r);
S3_OPS_TABLE(X)
#undef X

struct s3_operation {
    const char *name;
    enum s3_body body;
    void (*handler)(struct request *r);
};

/* Never NULL for a value of the table. */
const struct s3_operation *s3_operation(enum s3_op op);

#endif
