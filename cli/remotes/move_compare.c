#include "cli/remotes/move_compare.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "cli/remotes/move_report.h"
#include "policy/iam.h"
#include "policy/narrow.h"
#include "store/identity/minio_policy.h"

#define ADVICE "make it private here, or cut over with --allow-wider-access"

/* ---- public access ---- */

static bool has_public_grant(const char *acl)
{
    return strstr(acl, "/groups/global/") != NULL;
}

/* Sets *@what to the setting that makes the bucket public here, or to NULL. */
static int find_public_here(const struct move_bucket *b, const char **what,
                            struct err *err)
{
    char *status = NULL, *acl = NULL, *block = NULL;
    int rc = move_read_own_setting(b, "policyStatus", &status, err);

    *what = NULL;
    if (rc == 0) {
        rc = move_read_own_setting(b, "acl", &acl, err);
    }
    if (rc == 0) {
        rc = move_read_own_setting(b, "publicAccessBlock", &block, err);
    }
    if (rc == 0) {
        const struct iam_text flags = {.p = block, .len = strlen(block)};
        if (strcasestr(status, "<IsPublic>true<") != NULL &&
            !narrow_restricts_public_buckets(flags)) {
            *what = "policy";
        } else if (has_public_grant(acl) &&
                   !narrow_ignores_public_acls(flags)) {
            *what = "ACL";
        }
    }
    free(block);
    free(acl);
    free(status);
    return rc;
}

static bool is_public_policy(const char *bucket, const char *document,
                             bool of_minio)
{
    struct json_tree *tree = json_tree_of(document);
    struct iam_policy *policy = NULL;
    struct err invalid = {{0}};
    struct buf text = {0};
    bool is;

    if (tree != NULL && of_minio) {
        (void)minio_policy_of_bucket(json_tree_root(tree), bucket, &text,
                                     &invalid);
    } else if (tree != NULL) {
        buf_str(&text, document);
    }
    is = text.len > 0 &&
         iam_read(IAM_RESOURCE, NULL, text.data, text.len, &policy, &invalid) ==
             0 &&
         iam_is_public(policy);
    iam_free(policy);
    buf_free(&text);
    json_tree_free(tree);
    return is;
}

static int is_public_there(const struct move_bucket *b, bool *is,
                           struct err *err)
{
    char *policy = NULL, *acl = NULL;
    bool of_minio = false;
    int rc = move_read_setting(b, "policy", &policy, &of_minio, err);

    *is = rc == 0 && is_public_policy(b->name, policy, of_minio);
    if (rc == 0 && !*is) {
        rc = move_read_setting(b, "acl", &acl, NULL, err);
        *is = has_public_grant(acl);
    }
    free(acl);
    free(policy);
    return rc;
}

int move_compare_public(const struct move_bucket *b, struct err *err)
{
    const char *what;
    bool there = false;

    /* A user who may move buckets need not have these rights. */
    if (find_public_here(b, &what, err) != 0) {
        move_report_warning(
            "%s: it is not known whether the bucket is public here: %s",
            b->name, err->text);
        return 0;
    }
    if (what == NULL) {
        return 0;
    }
    if (is_public_there(b, &there, err) != 0) {
        return err_wrap(
            err, ERR_PRECONDITION,
            "the bucket's %s makes it public here, and the old "
            "store does not say whether it is public there; " ADVICE,
            what);
    }
    return there ? 0
                 : err_set(err, ERR_PRECONDITION,
                           "the bucket's %s makes it public here, but it is "
                           "private in the old store; " ADVICE,
                           what);
}

/* ---- other settings ---- */

/* A bucket has a setting if its document contains @sign. */
static const struct row {
    const char *sub, *sign, *what;
} rows[] = {
    {"versioning", "<Status>", "versioning"},
    {"object-lock", "<ObjectLockEnabled>", "Object Lock"},
    {"object-lock", "<DefaultRetention>", "a default retention"},
    {"policy", "{", "a policy"},
    {"cors", "<CORSRule", "CORS rules"},
    {"tagging", "<Tag>", "tags"},
    {"website", "<WebsiteConfiguration", "a website"},
    {"encryption", "<SSEAlgorithm>", "default encryption"},
    {"lifecycle", "<Rule",
     "lifecycle rules, which also act on the old objects,"},
    {"notification", "<Event>", "event notifications"},
    {"replication", "<Rule", "replication"},
};

/* A setting that cannot be read is no evidence of a difference. */
static bool is_only_here(const struct move_bucket *b, const struct row *r)
{
    char *here = NULL, *there = NULL;
    struct err unread = {{0}};
    bool is = move_read_own_setting(b, r->sub, &here, &unread) == 0 &&
              strstr(here, r->sign) != NULL &&
              move_read_setting(b, r->sub, &there, NULL, &unread) == 0 &&
              strstr(there, r->sign) == NULL;

    free(there);
    free(here);
    return is;
}

void move_compare_settings(const struct move_bucket *b)
{
    struct err err = {{0}};

    for (const struct row *r = rows; r < rows + sizeof rows / sizeof *r; r++) {
        if (is_only_here(b, r)) {
            move_report_warning(
                "%s: the bucket has %s here, but not in the old store", b->name,
                r->what);
        }
    }
    if (move_compare_public(b, &err) != 0) {
        move_report_warning("%s: %s", b->name, err.text);
    }
}
