/* What the routes of this room take (gateway/http/admin_row.h). */
#include "gateway/admin/slice_inputs.h"
#include "gateway/http/admin_row.h"
#include "meta/tables/usage/command_usage.h"

/* clang-format off */

#define BUCKET IN_REQUIRED("bucket", "")

ADMIN_INPUTS(AdminBucket, PARAMS(BUCKET));

ADMIN_INPUTS(AdminBucketSet,
    PARAMS(
        BUCKET,
        IN_TEXT("ec", "Such as 4+2, 6+2+2, 1+2 or default"),
        IN_TEXT("compression", "zstd, off or default")));

ADMIN_INPUTS(AdminPolicy,
    PARAMS(
        BUCKET,
        IN_BOOLEAN("removal", "Add the notices that its removal would give"),
        IN_TEXT("key",
            "Say what the policy means for each version of this key")));

ADMIN_INPUTS(AdminPolicyPut,
    PARAMS(
        IN_BOOLEAN("dry-run",
            "Only say what it would mean. godwit:AdminPolicy is enough for "
            "that, but then versions are listed and counted only for a "
            "caller who may list them"),
        IN_TEXT("after",
            "The next of the previous answer, to get only more of what it "
            "lists", .with = "dry-run"),
        IN_BOOLEAN("copied",
            "The body is a policy as another store has stored it, and keeps "
            "that meaning"),
        IN_SLICE("dry-run")),
    .document = "docs/policy.schema.json");

ADMIN_INPUTS(AdminPolicyRemove, PARAMS(BUCKET));

#define LIMIT(name, about) IN_NUMBER(name, about, 0, META_UNLIMITED - 1)

ADMIN_INPUTS(AdminUsage);

ADMIN_INPUTS(AdminLimitSet,
    PARAMS(
        IN_TEXT("bucket", "Give either this or account"),
        IN_TEXT("account", "As /-/usage names it"),
        LIMIT("bytes", ""),
        LIMIT("objects", ""),
        IN_NUMBER("warn_at", "Percent of bytes or objects", 0, 100),
        LIMIT("requests", "Requests a second"),
        LIMIT("upload", "Bytes a second"),
        LIMIT("download", "Bytes a second")));

/* The route changes no bucket. The command validates these members and carries
 * them out, and the server checks what only it can know. */
#define OF_FILE(name) IN_ANY(name, "As in the file", .with = "bucket")
#define OF_BUCKET .with = "bucket", .without = "retain"

ADMIN_INPUTS(AdminApply,
    PARAMS(
        IN_TEXT("bucket", "Give either this or user", .without = "user"),
        IN_TEXT("user", "Its name in root's account"),
        IN_BOOLEAN("check", "Change nothing"),
        IN_BOOLEAN("more",
            "The request for another user follows, so a success does not wait "
            "until all servers have the change. The last request waits for "
            "all of them", .with = "user"),
        IN_TEXT("ec", "What the bucket is to get", OF_BUCKET),
        IN_TEXT("compression", "What the bucket is to get", OF_BUCKET),
        IN_BOOLEAN("unversioned", "The bucket is to have no versioning",
            OF_BUCKET),
        IN_BOOLEAN("applied",
            "Note that the bucket has got the values in the body",
            .with = "bucket", .without = "check"),
        IN_BOOLEAN("retain",
            "Give each version the governance retention that it would lose by "
            "the policy in the body", .with = "bucket", .without = "check"),
        IN_SLICE("retain")),
    MEMBERS(
        IN_ANY("policy",
            "Of a bucket, docs/policy.schema.json; of a user, the text of an "
            "IAM policy"),
        IN_OBJECT("keys", "", .is_list = true, .with = "user",
            MEMBERS(
                IN_REQUIRED("access_key", ""),
                IN_REQUIRED("secret_key", ""))),
        OF_FILE("versioning"),
        OF_FILE("object_lock"),
        OF_FILE("retention"),
        OF_FILE("encryption"),
        OF_FILE("kms_key"),
        OF_FILE("public_read"),
        OF_FILE("compression"),
        OF_FILE("ec"),
        OF_FILE("bucket_policy"),
        OF_FILE("cors"),
        OF_FILE("lifecycle")),
    .document = "With retain, the body is the bucket's next policy instead",
    .document_with = "retain");
