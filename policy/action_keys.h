/* action_keys.h: the condition keys that each action has.
 *
 * A request has no value for a key that this table does not give its action.
 * tests/reference.py writes the table into docs/reference/ACCESS.md.
 *
 * Source: AWS Service Authorization Reference; AWS IAM User Guide, "AWS global
 * condition context keys". Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_ACTION_KEYS_H
#define GODWIT_POLICY_ACTION_KEYS_H

#include <stdbool.h>
#include <stdint.h>

/* An upload needs the other four actions for what it carries along. */
#define OF_UPLOADS                                                            \
    "s3:PutObject s3:PutObjectAcl s3:PutObjectTagging s3:PutObjectRetention " \
    "s3:PutObjectLegalHold"
#define OF_ACLS \
    OF_UPLOADS " s3:PutObjectVersionAcl s3:PutBucketAcl s3:CreateBucket"
#define OF_ENCRYPTION OF_UPLOADS " s3:ReplicateObject"
#define OF_NEW_TAGS OF_UPLOADS " s3:PutObjectVersionTagging"
#define OF_LISTINGS "s3:ListBucket s3:ListBucketVersions"
#define OF_PREFIXES OF_LISTINGS " s3:ListBucketMultipartUploads"
#define OF_VERSIONS                              \
    "s3:GetObjectVersion* s3:PutObjectVersion* " \
    "s3:DeleteObjectVersion* "                   \
    "s3:*ObjectRetention s3:*ObjectLegalHold s3:BypassGovernanceRetention"
#define OF_TAGGED                                                  \
    "s3:GetObject s3:GetObjectAttributes s3:*ObjectAcl "           \
    "s3:*ObjectTagging s3:GetObjectVersion* s3:*ObjectVersionAcl " \
    "s3:*ObjectVersionTagging"
#define OF_TOKENS "sts:AssumeRoleWithWebIdentity sts:TagSession"
#define OF_SESSIONS "sts:AssumeRole " OF_TOKENS
#define OF_TAGGING                                                  \
    "s3:CreateBucket s3:TagResource iam:CreateUser iam:CreateRole " \
    "iam:CreatePolicy iam:CreateOpenIDConnectProvider iam:Tag* " OF_TOKENS
#define OF_PRINCIPALS                                                 \
    "iam:*User iam:*UserPolicy iam:*UserPolicies iam:ListUserTags "   \
    "iam:*AccessKey iam:ListAccessKeys iam:GetAccessKeyLastUsed "     \
    "iam:*LoginProfile iam:ListMFADevices iam:ListSSHPublicKeys "     \
    "iam:ListSigningCertificates iam:ListServiceSpecificCredentials " \
    "iam:*Role iam:*RolePolicy iam:*RolePolicies iam:ListRoleTags "   \
    "iam:UpdateRoleDescription " OF_SESSIONS
#define OF_ENTITIES                                                 \
    OF_PRINCIPALS                                                   \
    " iam:CreatePolicy iam:GetPolicy iam:DeletePolicy "             \
    "iam:TagPolicy iam:UntagPolicy iam:ListEntitiesForPolicy "      \
    "iam:*PolicyVersion iam:ListPolicyVersions iam:ListPolicyTags " \
    "iam:*Provider iam:*ProviderThumbprint iam:*ProviderTags"
#define KEY_NAME_SSE "s3:x-amz-server-side-encryption"
/* A master key has this ARN in policies, however a request or a policy names
 * it. */
#define MASTER_KEY_ARN "arn:aws:kms:::key/"

/* X(name in C, key, actions with spaces between them). A key or an action may
 * have one '*', which stands for any text. The first row that fits a key
 * counts. The rows from KEY_PREFIX to KEY_INVENTORY_FIELDS describe what an
 * operation of S3 does (gateway/access/s3_effect.h). */
#define ACTION_KEYS(X)                                                    \
    X(SOURCE_IP, "aws:SourceIp", "*")                                     \
    X(SECURE_TRANSPORT, "aws:SecureTransport", "*")                       \
    X(USER_AGENT, "aws:UserAgent", "*")                                   \
    X(REFERER, "aws:Referer", "*")                                        \
    X(CURRENT_TIME, "aws:CurrentTime", "*")                               \
    X(EPOCH_TIME, "aws:EpochTime", "*")                                   \
    X(REQUESTED_REGION, "aws:RequestedRegion", "*")                       \
    X(VIA_SERVICE, "aws:ViaAWSService", "*")                              \
    X(IS_SERVICE, "aws:PrincipalIsAWSService", "*")                       \
    X(PRINCIPAL_TYPE, "aws:PrincipalType", "*")                           \
    X(PRINCIPAL_ARN, "aws:PrincipalArn", "*")                             \
    X(PRINCIPAL_ACCOUNT, "aws:PrincipalAccount", "*")                     \
    X(PRINCIPAL_TAG, "aws:PrincipalTag/*", "*")                           \
    X(USER_NAME, "aws:username", "*")                                     \
    X(USER_ID, "aws:userid", "*")                                         \
    X(TOKEN_TIME, "aws:TokenIssueTime", "*")                              \
    X(MULTI_FACTOR, "aws:MultiFactorAuthPresent", "*")                    \
    X(PROVIDER, "aws:FederatedProvider", "*")                             \
    X(RESOURCE_ACCOUNT, "aws:ResourceAccount", "s3:* iam:* sts:*")        \
    X(SOURCE_ARN, "aws:SourceArn", "s3:PutObject")                        \
    X(SOURCE_ACCOUNT, "aws:SourceAccount", "s3:PutObject")                \
    X(INCIDENTAL, "godwit:incidental",                                    \
      "s3:*Tagging s3:PutObjectAcl s3:ListBucket")                        \
    X(S3_ACCOUNT, "s3:ResourceAccount", "s3:*")                           \
    X(TLS_VERSION, "s3:TlsVersion", "s3:*")                               \
    X(AUTH_TYPE, "s3:authType", "s3:*")                                   \
    X(SIGNATURE_VERSION, "s3:signatureversion", "s3:*")                   \
    X(SIGNATURE_AGE, "s3:signatureAge", "s3:*")                           \
    X(CONTENT_SHA256, "s3:x-amz-content-sha256", "s3:*")                  \
    X(EXISTING_TAG, "s3:ExistingObjectTag/*", OF_TAGGED)                  \
    X(PREFIX, "s3:prefix", OF_PREFIXES)                                   \
    X(DELIMITER, "s3:delimiter", OF_PREFIXES)                             \
    X(MAX_KEYS, "s3:max-keys", OF_LISTINGS)                               \
    X(VERSION, "s3:versionid", OF_VERSIONS)                               \
    X(IF_MATCH, "s3:if-match",                                            \
      OF_UPLOADS " s3:DeleteObject s3:DeleteObjectVersion")               \
    X(IF_NONE_MATCH, "s3:if-none-match", OF_UPLOADS)                      \
    X(CREATES, "s3:ObjectCreationOperation", OF_UPLOADS)                  \
    X(COPY_SOURCE, "s3:x-amz-copy-source", OF_UPLOADS)                    \
    X(DIRECTIVE, "s3:x-amz-metadata-directive", OF_UPLOADS)               \
    X(METADATA, "s3:x-amz-meta-*", OF_UPLOADS)                            \
    X(CLASS, "s3:x-amz-storage-class", OF_UPLOADS)                        \
    X(REDIRECT, "s3:x-amz-website-redirect-location", OF_UPLOADS)         \
    X(LOCK_MODE, "s3:object-lock-mode", OF_UPLOADS)                       \
    X(LOCK_UNTIL, "s3:object-lock-retain-until-date", OF_UPLOADS)         \
    X(LOCK_DAYS, "s3:object-lock-remaining-retention-days", OF_UPLOADS)   \
    X(HOLD, "s3:object-lock-legal-hold", OF_UPLOADS)                      \
    X(NEW_TAG, "s3:RequestObjectTag/*", OF_NEW_TAGS)                      \
    X(NEW_TAG_KEYS, "s3:RequestObjectTagKeys", OF_NEW_TAGS)               \
    X(SSE, KEY_NAME_SSE, OF_ENCRYPTION)                                   \
    X(SSE_KEY, KEY_NAME_SSE "-aws-kms-key-id", OF_ENCRYPTION)             \
    X(SSE_CLIENT, KEY_NAME_SSE "-customer-algorithm", OF_ENCRYPTION)      \
    X(ACL, "s3:x-amz-acl", OF_ACLS)                                       \
    X(GRANT_READ, "s3:x-amz-grant-read", OF_ACLS)                         \
    X(GRANT_WRITE, "s3:x-amz-grant-write", OF_ACLS)                       \
    X(GRANT_READ_ACP, "s3:x-amz-grant-read-acp", OF_ACLS)                 \
    X(GRANT_WRITE_ACP, "s3:x-amz-grant-write-acp", OF_ACLS)               \
    X(GRANT_ALL, "s3:x-amz-grant-full-control", OF_ACLS)                  \
    X(OWNERSHIP, "s3:x-amz-object-ownership",                             \
      "s3:CreateBucket s3:PutBucketOwnershipControls")                    \
    X(LOCATION, "s3:LocationConstraint", "s3:CreateBucket")               \
    X(REQUEST_TAG, "aws:RequestTag/*", OF_TAGGING)                        \
    X(TAG_KEYS, "aws:TagKeys", OF_TAGGING " s3:UntagResource iam:Untag*") \
    X(INVENTORY_FIELDS, "s3:InventoryAccessibleOptionalFields",           \
      "s3:PutInventoryConfiguration")                                     \
    X(OTHER_HEADER, "s3:x-amz-*", "s3:*")                                 \
    X(RESOURCE_TAG, "aws:ResourceTag/*", OF_ENTITIES)                     \
    X(IAM_TAG, "iam:ResourceTag/*", OF_PRINCIPALS)                        \
    X(POLICY_ARN, "iam:PolicyARN", "iam:Attach* iam:Detach*")             \
    X(SESSION_NAME, "sts:RoleSessionName", OF_SESSIONS)                   \
    X(EXTERNAL_ID, "sts:ExternalId", "sts:AssumeRole")                    \
    X(JWT_ISS, "jwt:iss", "*")                                            \
    X(JWT_SUB, "jwt:sub", "*")                                            \
    X(JWT_AUD, "jwt:aud", "*")                                            \
    X(JWT_NAME, "jwt:preferred_username", "*")                            \
    X(JWT_EMAIL, "jwt:email", "*")                                        \
    X(JWT_UPN, "jwt:upn", "*")                                            \
    X(JWT_OID, "jwt:oid", "*")                                            \
    X(LDAP_USER, "ldap:user", "*")                                        \
    X(LDAP_NAME, "ldap:username", "*")

enum action_key {
#define X(id, name, actions) KEY_##id,
    ACTION_KEYS(X)
#undef X
        KEY_UNKNOWN
};

/* A set of keys has a bit for each row. The rows from the 64th on share one, so
 * a set may hold more keys than were put in. */
static inline uint64_t action_key_bit(enum action_key key)
{
    return (uint64_t)1 << (key < 63 ? key : 63);
}

/* Returns the row of the key @name, in any case, or KEY_UNKNOWN. */
enum action_key action_key_find(const char *name);
/* Returns the key of a row, as the table spells it. */
const char *action_key_name(enum action_key key);
/* Returns true if a request for @action, such as "s3:GetObject", can ever have
 * a value for the key @name. The case of both is ignored. */
bool action_has_key(const char *action, const char *name);

#endif
