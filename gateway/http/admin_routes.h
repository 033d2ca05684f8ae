/* admin_routes.h: every route below /-/, in one row each.
 *
 *     X(method, path, operation, handler, flags)
 *
 * A row declares its handler and its S3_OP_ constant. The operation's name is
 * what logs, metrics and the audit log show. Unless a flag says otherwise, a
 * request must be signed, needs the right "godwit:" followed by that name, and
 * has no body. HEAD goes with GET.
 */
#ifndef GODWIT_GATEWAY_ADMIN_ROUTES_H
#define GODWIT_GATEWAY_ADMIN_ROUTES_H

enum route_flag {
    ROUTE_BODY = 1 << 0, /* its body is gathered in r->document */

    /* For ADMIN_ROUTES. */
    ROUTE_JSON = 1 << 1,     /* its body must be a JSON object: r->body */
    ROUTE_EARLY = 1 << 2,    /* it does not need a store that is ready */
    ROUTE_CLUSTER = 1 << 3,  /* a standalone server refuses it */
    ROUTE_ROOT_KEY = 1 << 4, /* it needs a permanent access key of root */
    ROUTE_OWN_KEYS = 1 << 5, /* with ?own, own_keys.h decides who may */

    /* For PLAIN_ROUTES. */
    ROUTE_PUBLIC = 1 << 6, /* it needs no signature, and is not audited */
    ROUTE_DEVICE = 1 << 7, /* it is for devices (edge_auth.h), at any address */
    ROUTE_ANY_ADDRESS = 1 << 8, /* also where the admin API is not served */
    ROUTE_SUBTREE = 1 << 9,     /* the paths below it belong to it */
    ROUTE_FAST = 1 << 10,       /* it runs on the I/O loop, also in a cluster */
};

/* The admin API. gateway/admin/admin.h describes its handlers. */
#define ADMIN_ROUTES(X)                                                        \
    X(GET, "/-/status", Status, admin_status, ROUTE_EARLY)                     \
    X(GET, "/-/trace", AdminTrace, admin_trace, ROUTE_EARLY)                   \
    X(GET, "/-/support", AdminSupport, admin_support, ROUTE_EARLY)             \
    X(GET, "/-/explain", AdminExplain, admin_explain, 0)                       \
    X(GET, "/-/access/who", AdminAccessWho, admin_access_who, 0)               \
    X(GET, "/-/access/can", AdminAccessCan, admin_access_can, 0)               \
    X(GET, "/-/lost", AdminLost, admin_lost, 0)                                \
    X(POST, "/-/lost", AdminHeal, admin_lost, 0)                               \
    X(GET, "/-/catalogue", AdminCatalogue, admin_catalogue, 0)                 \
    X(POST, "/-/catalogue", AdminCatalogueShrink, admin_catalogue_shrink, 0)   \
    X(GET, "/-/catalogue/follow", AdminFollow, admin_follow, 0)                \
    X(POST, "/-/catalogue/follow", AdminFollowSet, admin_follow_set, 0)        \
    X(DELETE, "/-/catalogue/follow", AdminFollowStop, admin_follow_stop, 0)    \
    X(POST, "/-/catalogue/resume", AdminCatalogueResume,                       \
      admin_catalogue_resume, 0)                                               \
    X(POST, "/-/catalogue/rehearse", AdminRehearse, admin_rehearse, 0)         \
    X(GET, "/-/tokens", AdminTokens, admin_tokens,                             \
      ROUTE_CLUSTER | ROUTE_EARLY)                                             \
    X(POST, "/-/tokens", AdminTokenCreate, admin_token_create,                 \
      ROUTE_CLUSTER | ROUTE_EARLY)                                             \
    X(DELETE, "/-/tokens", AdminTokenRevoke, admin_token_revoke,               \
      ROUTE_CLUSTER | ROUTE_EARLY)                                             \
    X(POST, "/-/servers", AdminServer, admin_server,                           \
      ROUTE_CLUSTER | ROUTE_EARLY)                                             \
    X(POST, "/-/rebalance", AdminRebalance, admin_rebalance,                   \
      ROUTE_CLUSTER | ROUTE_EARLY)                                             \
    X(POST, "/-/jobs", AdminJob, admin_job, 0)                                 \
    X(POST, "/-/jobs/run", AdminJobRun, admin_job_run, 0)                      \
    X(POST, "/-/drives", AdminDrive, admin_drive, ROUTE_EARLY)                 \
    X(GET, "/-/clock", AdminClock, admin_clock, 0)                             \
    X(POST, "/-/clock", AdminClockSetBack, admin_clock_set_back, 0)            \
    X(GET, "/-/buckets", AdminBucket, admin_bucket, 0)                         \
    X(POST, "/-/buckets", AdminBucketSet, admin_bucket_set, 0)                 \
    X(GET, "/-/users", AdminUsers, admin_users, 0)                             \
    X(POST, "/-/users", AdminUserPut, admin_user_put, ROUTE_JSON)              \
    X(DELETE, "/-/users", AdminUserRemove, admin_user_remove, ROUTE_EARLY)     \
    X(GET, "/-/keys", AdminKeys, admin_keys, ROUTE_OWN_KEYS)                   \
    X(POST, "/-/keys", AdminKeyPut, admin_key_put,                             \
      ROUTE_OWN_KEYS | ROUTE_JSON)                                             \
    X(DELETE, "/-/keys", AdminKeyRemove, admin_key_remove,                     \
      ROUTE_EARLY | ROUTE_OWN_KEYS)                                            \
    X(POST, "/-/apply", AdminApply, admin_apply, ROUTE_ROOT_KEY | ROUTE_JSON)  \
    X(GET, "/-/groups", AdminGroups, admin_groups, 0)                          \
    X(POST, "/-/groups", AdminGroupPut, admin_group_put, ROUTE_BODY)           \
    X(DELETE, "/-/groups", AdminGroupRemove, admin_group_remove, ROUTE_EARLY)  \
    X(POST, "/-/groups/members", AdminGroupJoin, admin_group_join, 0)          \
    X(DELETE, "/-/groups/members", AdminGroupLeave, admin_group_leave, 0)      \
    X(GET, "/-/master-keys", AdminMasterKeys, admin_master_keys, 0)            \
    X(POST, "/-/master-keys", AdminMasterKeySet, admin_master_key_set, 0)      \
    X(GET, "/-/audit", AdminAudit, admin_audit, 0)                             \
    X(POST, "/-/audit", AdminAuditSet, admin_audit_set, 0)                     \
    X(GET, "/-/devices", AdminDevices, admin_devices, 0)                       \
    X(POST, "/-/devices", AdminDevicePut, admin_device_put, ROUTE_JSON)        \
    X(POST, "/-/devices/revoke", AdminDeviceRevoke, admin_device_revoke, 0)    \
    X(POST, "/-/devices/approve", AdminDeviceApprove, admin_device_approve, 0) \
    X(GET, "/-/devices/metrics", AdminDeviceMetrics, admin_device_metrics, 0)  \
    X(DELETE, "/-/devices", AdminDeviceRemove, admin_device_remove, 0)         \
    X(POST, "/-/devices/policy", AdminDevicePolicy, admin_device_policy,       \
      ROUTE_BODY)                                                              \
    X(POST, "/-/devices/move", AdminDeviceMove, admin_device_move, 0)          \
    X(POST, "/-/devices/handover", AdminDeviceHandover, admin_device_handover, \
      ROUTE_JSON)                                                              \
    X(POST, "/-/devices/fetches", AdminFetch, admin_fetch, ROUTE_JSON)         \
    X(GET, "/-/devices/fetches", AdminFetches, admin_fetches, 0)               \
    X(DELETE, "/-/devices/fetches", AdminFetchCancel, admin_fetch_cancel, 0)   \
    X(GET, "/-/devices/kept", AdminKept, admin_kept, 0)                        \
    X(GET, "/-/devices/groups", AdminDeviceGroups, admin_device_groups, 0)     \
    X(POST, "/-/devices/groups", AdminDeviceGroupPut, admin_device_group_put,  \
      ROUTE_JSON)                                                              \
    X(DELETE, "/-/devices/groups", AdminDeviceGroupRemove,                     \
      admin_device_group_remove, 0)                                            \
    X(GET, "/-/devices/groups/updates", AdminDeviceUpdates,                    \
      admin_device_updates, 0)                                                 \
    X(POST, "/-/devices/groups/updates", AdminDeviceUpdatePut,                 \
      admin_device_update_put, 0)                                              \
    X(GET, "/-/devices/groups/parcels", AdminDeviceParcels,                    \
      admin_device_parcels, 0)                                                 \
    X(POST, "/-/devices/groups/parcels", AdminDeviceParcelPut,                 \
      admin_device_parcel_put, 0)                                              \
    X(GET, "/-/devices/groups/rollouts", AdminDeviceRollouts,                  \
      admin_device_rollouts, 0)                                                \
    X(POST, "/-/devices/groups/code", AdminDeviceGroupCode,                    \
      admin_device_group_code, 0)                                              \
    X(GET, "/-/erasures", AdminErasures, admin_erasures, 0)                    \
    X(POST, "/-/erasures", AdminErase, admin_erase, 0)                         \
    X(DELETE, "/-/erasures", AdminEraseCancel, admin_erase_cancel, 0)          \
    X(GET, "/-/erasures/receipt", AdminEraseReceipt, admin_erase_receipt, 0)   \
    X(GET, "/-/subject", AdminSubject, admin_subject, 0)                       \
    X(GET, "/-/events", AdminEvents, admin_events, 0)                          \
    X(GET, "/-/events/refused", AdminEventsRefused, admin_events_refused, 0)   \
    X(POST, "/-/events/refused", AdminEventRetry, admin_event_retry, 0)        \
    X(DELETE, "/-/events/refused", AdminEventDrop, admin_event_drop, 0)        \
    X(POST, "/-/events", AdminEventTarget, admin_event_target, ROUTE_JSON)     \
    X(DELETE, "/-/events", AdminEventTargetRemove, admin_event_target_remove,  \
      0)                                                                       \
    X(GET, "/-/site", AdminSite, admin_site, 0)                                \
    X(POST, "/-/site", AdminSiteJoin, admin_site_join,                         \
      ROUTE_ROOT_KEY | ROUTE_JSON)                                             \
    X(DELETE, "/-/site", AdminSiteLeave, admin_site_leave, ROUTE_ROOT_KEY)     \
    X(POST, "/-/site/rotate", AdminSiteRotate, admin_site_rotate,              \
      ROUTE_ROOT_KEY)                                                          \
    X(GET, "/-/site/rules", AdminSiteRules, admin_site_rules, ROUTE_ROOT_KEY)  \
    X(GET, "/-/site/devices", AdminSiteDevices, admin_site_devices,            \
      ROUTE_ROOT_KEY)                                                          \
    X(GET, "/-/site/items", AdminSiteOffer, admin_site_offer, ROUTE_ROOT_KEY)  \
    X(POST, "/-/site/items", AdminSiteTake, admin_site_take,                   \
      ROUTE_ROOT_KEY | ROUTE_BODY)                                             \
    X(POST, "/-/site/invite", AdminSiteInvite, admin_site_invite,              \
      ROUTE_ROOT_KEY | ROUTE_BODY)                                             \
    X(GET, "/-/remotes", AdminRemotes, admin_remotes, 0)                       \
    X(POST, "/-/remotes", AdminRemotePut, admin_remote_put, ROUTE_JSON)        \
    X(POST, "/-/remotes/ca", AdminRemoteTrust, admin_remote_trust, ROUTE_JSON) \
    X(POST, "/-/remotes/accept", AdminRemoteAccept, admin_remote_accept, 0)    \
    X(POST, "/-/remotes/bucket", AdminRemoteBucket, admin_remote_bucket, 0)    \
    X(DELETE, "/-/remotes", AdminRemoteRemove, admin_remote_remove, 0)         \
    X(POST, "/-/links/check", AdminLinkCheck, admin_link_check, 0)             \
    X(GET, "/-/links", AdminLinks, admin_links, 0)                             \
    X(GET, "/-/classes", AdminClasses, admin_classes, 0)                       \
    X(POST, "/-/classes", AdminClassPut, admin_class_put, 0)                   \
    X(POST, "/-/classes/empty", AdminClassEmpty, admin_class_empty, 0)         \
    X(POST, "/-/classes/check", AdminClassCheck, admin_class_check, 0)         \
    X(DELETE, "/-/classes", AdminClassRemove, admin_class_remove, 0)           \
    X(GET, "/-/usage", AdminUsage, admin_usage, 0)                             \
    X(POST, "/-/limits", AdminLimitSet, admin_limit_set, 0)                    \
    X(GET, "/-/moves", AdminMoves, admin_moves, 0)                             \
    X(POST, "/-/moves", AdminMove, admin_move, 0)                              \
    X(GET, "/-/moves/proof", AdminMoveProof, admin_move_proof, 0)              \
    X(GET, "/-/moves/source", AdminMoveSource, admin_move_source, 0)           \
    X(GET, "/-/providers", AdminProviders, admin_providers, 0)                 \
    X(POST, "/-/providers", AdminProviderPut, admin_provider_put, ROUTE_JSON)  \
    X(DELETE, "/-/providers", AdminProviderRemove, admin_provider_remove, 0)   \
    X(POST, "/-/providers/rules", AdminProviderMap, admin_provider_map,        \
      ROUTE_JSON)                                                              \
    X(POST, "/-/providers/test", AdminProviderTest, admin_provider_test,       \
      ROUTE_JSON)                                                              \
    X(GET, "/-/policy", AdminPolicy, admin_policy, 0)                          \
    X(POST, "/-/policy", AdminPolicyPut, admin_policy_put, ROUTE_BODY)         \
    X(DELETE, "/-/policy", AdminPolicyRemove, admin_policy_remove, 0)

/* Their handlers reply by themselves, like those of S3 (s3_ops.h). */
#define PLAIN_ROUTES(X)                                                        \
    X(GET, "/-/live", Live, admin_live,                                        \
      ROUTE_FAST | ROUTE_PUBLIC | ROUTE_ANY_ADDRESS)                           \
    X(GET, "/-/ready", Ready, admin_ready,                                     \
      ROUTE_FAST | ROUTE_PUBLIC | ROUTE_ANY_ADDRESS)                           \
    X(GET, "/-/metrics", Metrics, admin_metrics, ROUTE_PUBLIC)                 \
    X(GET, "/-/health", Health, admin_health, ROUTE_PUBLIC)                    \
    X(GET, "/-/console", Console, admin_console,                               \
      ROUTE_FAST | ROUTE_PUBLIC | ROUTE_SUBTREE)                               \
    X(POST, "/-/edge/v1/enroll", EdgeEnroll, edge_enroll,                      \
      ROUTE_DEVICE | ROUTE_BODY)                                               \
    X(POST, "/-/edge/v1/renew", EdgeRenew, edge_renew,                         \
      ROUTE_DEVICE | ROUTE_BODY)                                               \
    X(POST, "/-/edge/v1/batch", EdgeBatch, edge_batch,                         \
      ROUTE_DEVICE | ROUTE_BODY)                                               \
    X(POST, "/-/edge/v1/report", EdgeReport, edge_report,                      \
      ROUTE_DEVICE | ROUTE_BODY)                                               \
    X(POST, "/-/edge/v1/kept", EdgeKept, edge_kept, ROUTE_DEVICE | ROUTE_BODY) \
    X(GET, "/-/edge/v1/listen", EdgeListen, edge_listen, ROUTE_DEVICE)         \
    X(GET, "/-/edge/v1/live", EdgeFollowed, edge_live, ROUTE_DEVICE)           \
    X(POST, "/-/edge/v1/live", EdgeLive, edge_live, ROUTE_DEVICE | ROUTE_BODY) \
    X(GET, "/-/edge/v1/update", EdgeUpdate, edge_update, ROUTE_DEVICE)         \
    X(GET, "/-/edge/v1/parcel", EdgeParcel, edge_parcel, ROUTE_DEVICE)         \
    X(GET, "/-/edge/v1/settings", EdgeSettings, edge_settings, ROUTE_DEVICE)

#endif
