#include "store/identity/minio_actions.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/json/json_tree.h"
#include "base/names.h"
#include "base/text.h"
#include "policy/pattern.h"
#include "policy/s3_actions.h"

#define ROW(name, by, scope, traits)        \
    {                                       \
        "s3:" name, "s3:" by, scope, traits \
    }
#define BUCKET(name) ROW(name, name, MINIO_ON_BUCKET, 0)
#define OBJECT(name, traits) ROW(name, name, MINIO_ON_OBJECT, traits)
#define BUCKET_BY(name, by) ROW(name, by, MINIO_ON_BUCKET, 0)
#define OBJECT_BY(name, by, traits) ROW(name, by, MINIO_ON_OBJECT, traits)
#define SETTING(name) BUCKET("Get" name), BUCKET("Put" name)
/* MinIO lacks these settings, or has empty ones behind these two actions. */
#define LIKE_POLICY(name, scope)                  \
    ROW("Get" name, "GetBucketPolicy", scope, 0), \
        ROW("Put" name, "PutBucketPolicy", scope, 0)
#define TAGGING(verb, traits)                                        \
    OBJECT(verb "ObjectTagging", traits),                            \
        OBJECT_BY(verb "ObjectVersionTagging", verb "ObjectTagging", \
                  MINIO_IDLE_NAME | (traits))

static const struct minio_action rows[] = {
    BUCKET("ListAllMyBuckets"),
    BUCKET("CreateBucket"),
    BUCKET("DeleteBucket"),
    BUCKET("GetBucketLocation"),
    ROW("ListBucket", "ListBucket", MINIO_ON_BUCKET, MINIO_ALSO_INCIDENTAL),
    BUCKET("ListBucketVersions"),
    BUCKET_BY("ListBucketVersions", "ListBucket"),
    BUCKET("ListBucketMultipartUploads"),
    SETTING("BucketPolicy"),
    BUCKET("DeleteBucketPolicy"),
    BUCKET("GetBucketPolicyStatus"),
    SETTING("BucketCORS"),
    ROW("PutBucketCORS", "DeleteBucketCors", MINIO_ON_BUCKET, MINIO_DENY_ONLY),
    SETTING("BucketNotification"),
    SETTING("BucketObjectLockConfiguration"),
    SETTING("BucketVersioning"),
    SETTING("EncryptionConfiguration"),
    SETTING("LifecycleConfiguration"),
    SETTING("ReplicationConfiguration"),
    SETTING("BucketTagging"),
    BUCKET_BY("ListTagsForResource", "GetBucketTagging"),
    BUCKET_BY("TagResource", "PutBucketTagging"),
    BUCKET_BY("UntagResource", "PutBucketTagging"),
    LIKE_POLICY("AccelerateConfiguration", MINIO_ON_BUCKET),
    LIKE_POLICY("AnalyticsConfiguration", MINIO_ON_BUCKET),
    LIKE_POLICY("BucketAbac", MINIO_ON_BUCKET),
    LIKE_POLICY("BucketAcl", MINIO_ON_BUCKET),
    LIKE_POLICY("BucketLogging", MINIO_ON_BUCKET),
    LIKE_POLICY("BucketOwnershipControls", MINIO_ON_BUCKET),
    LIKE_POLICY("BucketPublicAccessBlock", MINIO_ON_BUCKET),
    LIKE_POLICY("BucketRequestPayment", MINIO_ON_BUCKET),
    LIKE_POLICY("BucketWebsite", MINIO_ON_BUCKET),
    BUCKET_BY("DeleteBucketWebsite", "PutBucketPolicy"),
    LIKE_POLICY("IntelligentTieringConfiguration", MINIO_ON_BUCKET),
    LIKE_POLICY("InventoryConfiguration", MINIO_ON_BUCKET),
    LIKE_POLICY("MetricsConfiguration", MINIO_ON_BUCKET),

    ROW("GetObjectAcl", "GetBucketPolicy", MINIO_ON_OBJECTS_BUCKET, 0),
    ROW("PutObjectAcl", "PutBucketPolicy", MINIO_ON_OBJECTS_BUCKET,
        MINIO_ALSO_INCIDENTAL),
    LIKE_POLICY("ObjectVersionAcl", MINIO_ON_OBJECTS_BUCKET),

    OBJECT("GetObject", MINIO_STORED_TAGS),
    OBJECT_BY("GetObjectVersion", "GetObject", MINIO_STORED_TAGS),
    OBJECT("GetObjectAttributes", 0),
    OBJECT("GetObjectVersionAttributes", 0),
    OBJECT("PutObject", MINIO_SENT_TAGS),
    OBJECT("AbortMultipartUpload", 0),
    OBJECT("ListMultipartUploadParts", 0),
    OBJECT("DeleteObject", 0),
    OBJECT_BY("DeleteObjectVersion", "DeleteObject", MINIO_IDLE_NAME),
    TAGGING("Get", MINIO_STORED_TAGS | MINIO_ALSO_INCIDENTAL),
    TAGGING("Put", MINIO_SENT_TAGS | MINIO_ALSO_INCIDENTAL),
    TAGGING("Delete", MINIO_STORED_TAGS),
    OBJECT("GetObjectRetention", 0),
    OBJECT("PutObjectRetention", MINIO_LOCK),
    OBJECT("GetObjectLegalHold", 0),
    OBJECT("PutObjectLegalHold", MINIO_LOCK),
    OBJECT("BypassGovernanceRetention", MINIO_LOCK),
    OBJECT("RestoreObject", 0),
    OBJECT("ReplicateObject", 0),
    OBJECT("ReplicateDelete", 0),
    OBJECT("ReplicateTags", 0),

    OBJECT_BY("PutObjectTagging", "PutObject", MINIO_INCIDENTAL),
    OBJECT_BY("PutObjectAcl", "PutObject", MINIO_INCIDENTAL),
    OBJECT_BY("GetObjectTagging", "GetObject", MINIO_INCIDENTAL),
    OBJECT_BY("GetObjectVersionTagging", "GetObject", MINIO_INCIDENTAL),
};

const struct minio_action *minio_actions_row(size_t i)
{
    return i < sizeof rows / sizeof rows[0] ? &rows[i] : NULL;
}

static bool matches(const char *pattern, const char *action)
{
    struct pattern p;
    bool hit;

    if (strpbrk(pattern, "*?") == NULL) {
        return text_ieq(pattern, action);
    }
    if (pattern_make(&p, pattern, PATTERN_WILD | PATTERN_FOLD, NULL) != 0) {
        return false;
    }
    hit = pattern_match(&p, action, strlen(action), NULL, NULL, NULL);
    pattern_free(&p);
    return hit;
}

static bool any(const struct json_node *actions,
                bool (*test)(const char *text, const char *action),
                const char *action)
{
    for (const struct json_node *a = json_tree_first(actions); a != NULL;
         a = json_tree_next(actions, a)) {
        if (test(a->text, action)) {
            return true;
        }
    }
    return false;
}

/* MinIO takes the exact name s3:GetObjectVersion for s3:GetObject too. */
static bool match_in_minio(const struct json_node *actions, const char *action)
{
    return any(actions, matches, action) ||
           (strcmp(action, "s3:GetObject") == 0 &&
            any(actions, text_ieq, "s3:GetObjectVersion"));
}

bool minio_actions_cover(const struct json_node *actions, bool deny,
                         const struct minio_action *row)
{
    if (deny) {
        return (row->traits & MINIO_INCIDENTAL) == 0 &&
               (match_in_minio(actions, row->by) ||
                any(actions, matches, row->name));
    }
    if ((row->traits & MINIO_DENY_ONLY) != 0) {
        return false;
    }
    /* This is the only operation for which MinIO checks s3:GetObjectVersion. */
    if (strcmp(row->name, "s3:GetObjectVersionAttributes") == 0 &&
        !any(actions, matches, "s3:GetObjectVersion")) {
        return false;
    }
    /* A name that MinIO does not know has its usual meaning. */
    return match_in_minio(actions, row->by) ||
           ((row->traits & (MINIO_IDLE_NAME | MINIO_INCIDENTAL)) == 0 &&
            any(actions, text_ieq, row->name));
}

/* ---- spelling ---- */

/* MinIO's actions that no row has. A space follows each name. */
static const char more_of_s3[] =
    "ForceDeleteBucket GetObjectVersionForReplication HeadBucket "
    "ListenBucketNotification ListenNotification PutObjectFanOut "
    "ResetBucketReplicationState ";
static const char of_admin[] =
    "AddUserToGroup AttachUserOrGroupPolicy BandwidthMonitor CancelBatchJob "
    "ConfigUpdate ConsoleLog CreatePolicy CreateServiceAccount CreateUser "
    "DataUsageInfo Decommission DeletePolicy DeleteUser DescribeBatchJob "
    "DisableGroup DisableUser EnableGroup EnableUser ExportBucketMetadata "
    "ExportIAM ForceUnlock GenerateBatchJob GetBucketQuota GetBucketTarget "
    "GetGroup GetPolicy GetUser Heal ImportBucketMetadata ImportIAM "
    "InspectData KMSCreateKey KMSKeyStatus LicenseInfo ListBatchJobs "
    "ListGroups ListServiceAccounts ListTemporaryAccounts ListTier "
    "ListUserPolicies ListUsers OBDInfo Profiling Prometheus Rebalance "
    "RemoveServiceAccount RemoveUserFromGroup ReplicationDiff ServerInfo "
    "ServerTrace ServerUpdate ServiceFreeze ServiceRestart ServiceStop "
    "SetBucketQuota SetBucketTarget SetTier SiteReplicationAdd "
    "SiteReplicationDisable SiteReplicationInfo SiteReplicationOperation "
    "SiteReplicationRemove SiteReplicationResync StartBatchJob StorageInfo "
    "TopLocksInfo UpdatePolicyAssociation UpdateServiceAccount ";

static bool matches_one_of(const char *pattern, const char *service,
                           const char *names)
{
    char action[64];

    for (; *names != '\0'; names = strchr(names, ' ') + 1) {
        snprintf(action, sizeof action, "%s:%.*s", service,
                 (int)strcspn(names, " "), names);
        if (matches(pattern, action)) {
            return true;
        }
    }
    return false;
}

bool minio_actions_exist(const char *action)
{
    /* The names within these services are not checked. */
    for (const char *const *service =
             STRINGS("kms:", "sts:", "iam:", "godwit:");
         *service != NULL; service++) {
        if (strncasecmp(action, *service, strlen(*service)) == 0) {
            return true;
        }
    }
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (matches(action, rows[i].name) || matches(action, rows[i].by)) {
            return true;
        }
    }
    return (strncasecmp(action, "s3:", 3) == 0 &&
            s3_action_is_known(action + 3)) ||
           matches_one_of(action, "s3", more_of_s3) ||
           matches_one_of(action, "admin", of_admin);
}
