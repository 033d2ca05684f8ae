#include "policy/s3_actions.h"

#include <stddef.h>
#include <string.h>
#include <strings.h>

#include "base/text.h"

const char *s3_action_name(size_t i)
{
    static const char *const names[] = {
        "AbortMultipartUpload",
        "AssociateAccessGrantsIdentityCenter",
        "BypassGovernanceRetention",
        "CreateAccessGrant",
        "CreateAccessGrantsInstance",
        "CreateAccessGrantsLocation",
        "CreateAccessPoint",
        "CreateAccessPointForObjectLambda",
        "CreateBucket",
        "CreateBucketMetadataTableConfiguration",
        "CreateJob",
        "CreateMultiRegionAccessPoint",
        "CreateStorageLensGroup",
        "DeleteAccessGrant",
        "DeleteAccessGrantsInstance",
        "DeleteAccessGrantsInstanceResourcePolicy",
        "DeleteAccessGrantsLocation",
        "DeleteAccessPoint",
        "DeleteAccessPointForObjectLambda",
        "DeleteAccessPointPolicy",
        "DeleteAccessPointPolicyForObjectLambda",
        "DeleteBucket",
        "DeleteBucketMetadataTableConfiguration",
        "DeleteBucketPolicy",
        "DeleteBucketWebsite",
        "DeleteJobTagging",
        "DeleteMultiRegionAccessPoint",
        "DeleteObject",
        "DeleteObjectTagging",
        "DeleteObjectVersion",
        "DeleteObjectVersionTagging",
        "DeleteStorageLensConfiguration",
        "DeleteStorageLensConfigurationTagging",
        "DeleteStorageLensGroup",
        "DescribeJob",
        "DescribeMultiRegionAccessPointOperation",
        "DissociateAccessGrantsIdentityCenter",
        "GetAccelerateConfiguration",
        "GetAccessGrant",
        "GetAccessGrantsInstance",
        "GetAccessGrantsInstanceForPrefix",
        "GetAccessGrantsInstanceResourcePolicy",
        "GetAccessGrantsLocation",
        "GetAccessPoint",
        "GetAccessPointConfigurationForObjectLambda",
        "GetAccessPointForObjectLambda",
        "GetAccessPointPolicy",
        "GetAccessPointPolicyForObjectLambda",
        "GetAccessPointPolicyStatus",
        "GetAccessPointPolicyStatusForObjectLambda",
        "GetAccountPublicAccessBlock",
        "GetAnalyticsConfiguration",
        "GetBucketAbac",
        "GetBucketAcl",
        "GetBucketCORS",
        "GetBucketLocation",
        "GetBucketLogging",
        "GetBucketMetadataTableConfiguration",
        "GetBucketNotification",
        "GetBucketObjectLockConfiguration",
        "GetBucketOwnershipControls",
        "GetBucketPolicy",
        "GetBucketPolicyStatus",
        "GetBucketPublicAccessBlock",
        "GetBucketRequestPayment",
        "GetBucketTagging",
        "GetBucketVersioning",
        "GetBucketWebsite",
        "GetDataAccess",
        "GetEncryptionConfiguration",
        "GetIntelligentTieringConfiguration",
        "GetInventoryConfiguration",
        "GetJobTagging",
        "GetLifecycleConfiguration",
        "GetMetricsConfiguration",
        "GetMultiRegionAccessPoint",
        "GetMultiRegionAccessPointPolicy",
        "GetMultiRegionAccessPointPolicyStatus",
        "GetMultiRegionAccessPointRoutes",
        "GetObject",
        "GetObjectAcl",
        "GetObjectAttributes",
        "GetObjectLegalHold",
        "GetObjectRetention",
        "GetObjectTagging",
        "GetObjectTorrent",
        "GetObjectVersion",
        "GetObjectVersionAcl",
        "GetObjectVersionAttributes",
        "GetObjectVersionForReplication",
        "GetObjectVersionTagging",
        "GetObjectVersionTorrent",
        "GetReplicationConfiguration",
        "GetStorageLensConfiguration",
        "GetStorageLensConfigurationTagging",
        "GetStorageLensDashboard",
        "GetStorageLensGroup",
        "InitiateReplication",
        "ListAccessGrants",
        "ListAccessGrantsInstances",
        "ListAccessGrantsLocations",
        "ListAccessPoints",
        "ListAccessPointsForObjectLambda",
        "ListAllMyBuckets",
        "ListBucket",
        "ListBucketMultipartUploads",
        "ListBucketVersions",
        "ListCallerAccessGrants",
        "ListJobs",
        "ListMultiRegionAccessPoints",
        "ListMultipartUploadParts",
        "ListStorageLensConfigurations",
        "ListStorageLensGroups",
        "ListTagsForResource",
        "ObjectOwnerOverrideToBucketOwner",
        "PauseReplication",
        "PutAccelerateConfiguration",
        "PutAccessGrantsInstanceResourcePolicy",
        "PutAccessPointConfigurationForObjectLambda",
        "PutAccessPointPolicy",
        "PutAccessPointPolicyForObjectLambda",
        "PutAccessPointPublicAccessBlock",
        "PutAccountPublicAccessBlock",
        "PutAnalyticsConfiguration",
        "PutBucketAbac",
        "PutBucketAcl",
        "PutBucketCORS",
        "PutBucketLogging",
        "PutBucketNotification",
        "PutBucketObjectLockConfiguration",
        "PutBucketOwnershipControls",
        "PutBucketPolicy",
        "PutBucketPublicAccessBlock",
        "PutBucketRequestPayment",
        "PutBucketTagging",
        "PutBucketVersioning",
        "PutBucketWebsite",
        "PutEncryptionConfiguration",
        "PutIntelligentTieringConfiguration",
        "PutInventoryConfiguration",
        "PutJobTagging",
        "PutLifecycleConfiguration",
        "PutMetricsConfiguration",
        "PutMultiRegionAccessPointPolicy",
        "PutObject",
        "PutObjectAcl",
        "PutObjectLegalHold",
        "PutObjectRetention",
        "PutObjectTagging",
        "PutObjectVersionAcl",
        "PutObjectVersionTagging",
        "PutReplicationConfiguration",
        "PutStorageLensConfiguration",
        "PutStorageLensConfigurationTagging",
        "ReplicateDelete",
        "ReplicateObject",
        "ReplicateTags",
        "RestoreObject",
        "SubmitMultiRegionAccessPointRoutes",
        "TagResource",
        "UntagResource",
        "UpdateAccessGrantsLocation",
        "UpdateBucketMetadataInventoryTableConfiguration",
        "UpdateBucketMetadataJournalTableConfiguration",
        "UpdateJobPriority",
        "UpdateJobStatus",
        "UpdateObjectEncryption",
        "UpdateStorageLensGroup"};

    return i < sizeof names / sizeof names[0] ? names[i] : nullptr;
}

const char *s3_action_spelling(const char *name)
{
    size_t i = 0;

    while (s3_action_name(i) != nullptr && !text_ieq(s3_action_name(i), name)) {
        i++;
    }
    return s3_action_name(i);
}

bool s3_action_is_known(const char *name)
{
    return s3_action_spelling(name) != NULL;
}

static bool begins_with_any(const char *name, const char *const *list,
                            size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (strncasecmp(name, list[i], strlen(list[i])) == 0) {
            return true;
        }
    }
    return false;
}

bool s3_action_is_of_objects(const char *name)
{
    static const char *const list[] = {
        "AbortMultipartUpload",
        "BypassGovernanceRetention",
        "DeleteObject",
        "GetObject",
        "ListMultipartUploadParts",
        "ObjectOwnerOverrideToBucketOwner",
        "PutObject",
        "ReplicateDelete",
        "ReplicateObject",
        "ReplicateTags",
        "RestoreObject",
        "UpdateObjectEncryption",
    };

    return begins_with_any(name, list, sizeof list / sizeof list[0]);
}

bool s3_action_is_of_buckets(const char *name)
{
    static const char *const list[] = {
        "CreateBucket",
        "DeleteBucket",
        "GetAccelerateConfiguration",
        "GetAnalyticsConfiguration",
        "GetBucket",
        "GetEncryptionConfiguration",
        "GetIntelligentTieringConfiguration",
        "GetInventoryConfiguration",
        "GetLifecycleConfiguration",
        "GetMetricsConfiguration",
        "GetReplicationConfiguration",
        "ListBucket",
        "PutAccelerateConfiguration",
        "PutAnalyticsConfiguration",
        "PutBucket",
        "PutEncryptionConfiguration",
        "PutIntelligentTieringConfiguration",
        "PutInventoryConfiguration",
        "PutLifecycleConfiguration",
        "PutMetricsConfiguration",
        "PutReplicationConfiguration",
    };

    return begins_with_any(name, list, sizeof list / sizeof list[0]);
}
