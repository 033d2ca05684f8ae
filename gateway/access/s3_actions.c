#include "gateway/access/s3_actions.h"

#include <stdbool.h>
#include <stddef.h>

#include "gateway/http/request.h"
#include "gateway/http/s3_absent.h"

/* The actions that take the place of others when a version is named. */
static const char *const of_versions[] = {
    [S3_OP_GetObjectAcl] = "s3:GetObjectVersionAcl",
    [S3_OP_PutObjectAcl] = "s3:PutObjectVersionAcl",
    [S3_OP_GetObject] = "s3:GetObjectVersion",
    [S3_OP_HeadObject] = "s3:GetObjectVersion",
    [S3_OP_ListObjectAnnotations] = "s3:GetObjectVersion",
    [S3_OP_GetObjectAttributes] = "s3:GetObjectVersionAttributes",
    [S3_OP_DeleteObject] = "s3:DeleteObjectVersion",
    [S3_OP_GetObjectTagging] = "s3:GetObjectVersionTagging",
    [S3_OP_PutObjectTagging] = "s3:PutObjectVersionTagging",
    [S3_OP_DeleteObjectTagging] = "s3:DeleteObjectVersionTagging",
};
#define OF_VERSIONS (sizeof of_versions / sizeof of_versions[0])

static const char *action_of(size_t op, bool version)
{
    return version && op < OF_VERSIONS && of_versions[op] != NULL
               ? of_versions[op]
               : s3_operation((enum s3_op)op)->action;
}

const char *s3_action_of(const struct request *r)
{
    switch (r->op) {
        case S3_OP_GetBucketAbsent:
            return s3_absent_of(r)->get_action;
        case S3_OP_DeleteBucketAbsent:
            return s3_absent_of(r)->delete_action;
        default:
            return action_of(r->op, request_param(r, "versionId") != NULL);
    }
}

const char *s3_action_at(size_t i)
{
    static const char *const others[] = {"s3:BypassGovernanceRetention",
                                         "s3:ReplicateDelete",
                                         "s3:ReplicateTags"};
    const size_t count = sizeof others / sizeof others[0];

    for (size_t op = 0; op < S3_OPS_COUNT; op++) {
        if (action_of(op, false) == NULL) {
            continue;
        }
        if (i < 2) {
            return action_of(op, i == 1);
        }
        i -= 2;
    }
    return i < count ? others[i] : s3_absent_action_at(i - count);
}
