#include "cli/remotes/move_compare.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "cli/remotes/move_report.h"
#include "cli/transfer/buckets.h"
#include "policy/iam.h"
#include "policy/iam_statement.h"
#include "policy/narrow.h"
#include "store/identity/minio_policy.h"
#include "store/remotes/moves/move_freeze.h"

#define OVERRIDE "add --allow-wider-access"
#define ADVICE "make it private here, or " OVERRIDE

/* ---- public access ---- */

static bool has_public_grant(const char *acl)
{
    return strstr(acl, "/groups/global/") != NULL;
}

struct public_by {
    bool policy, acl;
};

static int find_public_here(const struct move_bucket *b, struct public_by *out,
                            struct err *err)
{
    char *status = NULL, *acl = NULL, *block = NULL;
    int rc = move_read_own_setting(b, "policyStatus", &status, err);

    if (rc == 0) {
        rc = move_read_own_setting(b, "acl", &acl, err);
    }
    if (rc == 0) {
        rc = move_read_own_setting(b, "publicAccessBlock", &block, err);
    }
    if (rc == 0) {
        const struct iam_text flags = {.p = block, .len = strlen(block)};
        out->policy = strcasestr(status, "<IsPublic>true<") != NULL &&
                      !narrow_restricts_public_buckets(flags);
        out->acl = has_public_grant(acl) && !narrow_ignores_public_acls(flags);
    }
    free(block);
    free(acl);
    free(status);
    return rc;
}

static bool is_public_policy(const struct buf *text)
{
    struct iam_policy *policy = NULL;
    const bool is = text->len > 0 &&
                    iam_read(IAM_RESOURCE, NULL, text->data, text->len, &policy,
                             &(struct err){{0}}) == 0 &&
                    iam_is_public(policy);

    iam_free(policy);
    return is;
}

/* Appends the policy that has here the effect that @document has there. */
static void translate(const char *bucket, const char *document, bool of_minio,
                      struct buf *out)
{
    struct json_tree *tree = json_tree_of(document);

    if (tree != NULL && of_minio) {
        (void)minio_policy_of_bucket(json_tree_root(tree), bucket, out,
                                     &(struct err){{0}});
    } else if (tree != NULL) {
        buf_str(out, document);
    }
    json_tree_free(tree);
}

/* Adds to @set those statements of @policy that concern everyone and have the
 * @effect. It leaves out the Denies of writes, which may be a freeze. */
static void add_public(const char *policy, const char *effect, struct buf *set)
{
    struct json_tree *tree = json_tree_of(policy);
    const struct json_node *root = json_tree_root(tree);
    const struct json_node *version = json_at(root, "Version");

    IAM_EACH_STATEMENT (s, root) {
        struct buf one = {0};
        struct json_writer w;

        if (!json_is_text(s, "Effect", effect) || !narrow_is_for_everyone(s) ||
            move_freeze_is_deny_of_writes(s)) {
            continue;
        }
        w = json_write_start(&one);
        json_write_text(&w, "Version", version != NULL ? version->text : "");
        buf_append(json_write_value(&w, "Statement"), s->raw, s->raw_len);
        json_write_finish(&w);
        narrow_add(set, (const char *)one.data);
        buf_free(&one);
    }
    json_tree_free(tree);
}

/* A script that runs again may write the old store's policy in its own form, or
 * add that form to the translation. So the grants of both @forms count, and the
 * Denies of either one are enough. */
static bool publishes_more(const char *here, const char *const forms[2],
                           struct buf *words)
{
    struct buf own = {0};
    bool more = true;

    add_public(here, "Allow", &own);
    add_public(here, "Deny", &own);
    for (size_t i = 0; i < 2 && more; i++) {
        struct buf there = {0};

        add_public(forms[0], "Allow", &there);
        add_public(forms[1], "Allow", &there);
        add_public(forms[i], "Deny", &there);
        buf_clear(words);
        more =
            narrow_find_excess(&own, &there, true, words) != NARROW_NO_EXCESS;
        buf_free(&there);
    }
    buf_free(&own);
    return more;
}

enum move_public move_compare_policies(const char *bucket, const char *here,
                                       const char *there, bool of_minio,
                                       struct buf *words)
{
    enum move_public outcome = MOVE_PUBLIC_NOT_THERE;
    struct buf translation = {0};

    translate(bucket, there, of_minio, &translation);
    if (is_public_policy(&translation)) {
        const char *const forms[] = {(const char *)translation.data, there};
        outcome = publishes_more(here, forms, words) ? MOVE_PUBLIC_MORE_HERE
                                                     : MOVE_PUBLIC_WITHIN;
    }
    buf_free(&translation);
    return outcome;
}

struct public_there {
    enum move_public policy;
    bool acl;
};

static int find_public_there(const struct move_bucket *b, struct public_by here,
                             const char *own_policy, struct public_there *out,
                             struct buf *words, struct err *err)
{
    char *policy = NULL, *acl = NULL;
    bool of_minio = false;
    int rc = move_read_setting(b, "policy", &policy, &of_minio, err);

    out->policy =
        move_compare_policies(b->name, own_policy, policy, of_minio, words);
    if (rc == 0 && (here.acl || out->policy == MOVE_PUBLIC_NOT_THERE)) {
        rc = move_read_setting(b, "acl", &acl, NULL, err);
        out->acl = has_public_grant(acl);
    }
    free(acl);
    free(policy);
    return rc;
}

static int refuse_wider(const struct move_bucket *b, struct public_by here,
                        const char *own_policy, struct err *err)
{
    const char *what = here.policy ? "policy" : "ACL";
    struct public_there there = {.acl = false};
    struct buf words = {0};
    int rc = find_public_there(b, here, own_policy, &there, &words, err);

    if (rc != 0) {
        rc = err_wrap(err, ERR_PRECONDITION,
                      "the bucket's %s makes it public here, and the old "
                      "store does not say whether it is public there; " ADVICE,
                      what);
    } else if (there.policy == MOVE_PUBLIC_NOT_THERE && !there.acl) {
        rc = err_set(err, ERR_PRECONDITION,
                     "the bucket's %s makes it public here, but it is "
                     "private in the old store; " ADVICE,
                     what);
    } else if (here.acl && !there.acl) {
        /* An ACL covers the whole bucket, and a policy may cover a part. */
        rc = err_set(err, ERR_PRECONDITION,
                     "the bucket's ACL makes it public here, but not in the "
                     "old store; make that ACL private, or " OVERRIDE);
    } else if (here.policy && there.policy == MOVE_PUBLIC_MORE_HERE) {
        rc = err_set(err, ERR_PRECONDITION,
                     "the bucket's policy allows everyone %.160s here, but not "
                     "on the same terms in the old store; restrict it here, "
                     "or " OVERRIDE,
                     words.len > 0 ? (const char *)words.data : "something");
    }
    buf_free(&words);
    return rc;
}

int move_compare_public(const struct move_bucket *b, struct err *err)
{
    struct public_by here = {.policy = false};
    char *policy = NULL;
    int rc = find_public_here(b, &here, err);

    if (rc == 0 && here.policy) {
        rc = move_read_own_setting(b, "policy", &policy, err);
    }
    if (rc != 0) {
        err_wrap(err, rc, "it is not known whether the bucket is public here%s",
                 rc == ERR_DENIED ? "; get the right, or " OVERRIDE : "");
    } else if (here.policy || here.acl) {
        rc = refuse_wider(b, here, policy != NULL ? policy : "", err);
    }
    free(policy);
    return rc;
}

static bool has_public_policy_there(const struct move_bucket *b)
{
    struct buf translation = {0};
    char *policy = NULL;
    bool of_minio = false, has;

    /* A policy that cannot be read is not copied either. */
    (void)move_read_setting(b, "policy", &policy, &of_minio,
                            &(struct err){{0}});
    translate(b->name, policy, of_minio, &translation);
    has = is_public_policy(&translation);
    buf_free(&translation);
    free(policy);
    return has;
}

int move_compare_private(const struct move_bucket *b, struct err *err)
{
    struct public_by here = {.policy = false};
    struct err unread = {{0}};
    int rc = buckets_check_empty(b->client, b->name, &unread);

    if (rc == 0 || rc == ERR_NO_BUCKET ||
        (find_public_here(b, &here, &unread) == 0 && here.policy) ||
        !has_public_policy_there(b)) {
        return 0;
    }
    return err_set(
        err, ERR_PRECONDITION,
        "the bucket may have private objects here, and the old store's "
        "policy is public; to accept that, run godwit move start "
        "%s %s --force",
        b->remote, b->name);
}

/* ---- the spelling of a policy ---- */

static bool is_same_value(const struct json_node *a, const struct json_node *b);

/* Returns the value of the member @m. For {"AWS":"*"} that is "*". */
static const struct json_node *value_of(const struct json_node *m)
{
    const struct json_node *aws = json_tree_member(m, "AWS");

    return aws != NULL && m->count == 1 ? aws : m;
}

/* mc writes an empty Sid, and MinIO leaves it out. */
static bool has_members_of(const struct json_node *a, const struct json_node *b)
{
    for (const struct json_node *m = b->first; m != NULL; m = m->next) {
        const struct json_node *own = json_tree_member(a, m->name);
        const bool is_empty = m->kind == JSON_STRING && m->text[0] == '\0';

        if (own == NULL && is_empty && strcmp(m->name, "Sid") == 0) {
            continue;
        }
        if (own == NULL || !is_same_value(value_of(own), value_of(m))) {
            return false;
        }
    }
    return true;
}

static bool is_same_item(const struct json_node *a, const struct json_node *b)
{
    if (a->kind != b->kind || a->kind == JSON_ARRAY) {
        return false;
    }
    if (a->kind == JSON_OBJECT) {
        return has_members_of(a, b) && has_members_of(b, a);
    }
    return strcmp(a->text, b->text) == 0;
}

static bool has_items_of(const struct json_node *a, const struct json_node *b)
{
    for (const struct json_node *item = json_tree_first(b); item != NULL;
         item = json_tree_next(b, item)) {
        const struct json_node *own = json_tree_first(a);

        while (own != NULL && !is_same_item(own, item)) {
            own = json_tree_next(a, own);
        }
        if (own == NULL) {
            return false;
        }
    }
    return true;
}

/* Each list of a policy is a set, and a single value is a list of one. */
static bool is_same_value(const struct json_node *a, const struct json_node *b)
{
    return has_items_of(a, b) && has_items_of(b, a);
}

bool move_compare_is_same_policy(const char *here, const char *there)
{
    struct json_tree *a = json_tree_of(here), *b = json_tree_of(there);
    const bool same = a != NULL && b != NULL &&
                      is_same_item(json_tree_root(a), json_tree_root(b));

    json_tree_free(b);
    json_tree_free(a);
    return same;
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
    for (const struct row *r = rows; r < rows + sizeof rows / sizeof *r; r++) {
        if (is_only_here(b, r)) {
            move_report_warning(
                "%s: the bucket has %s here, but not in the old store", b->name,
                r->what);
        }
    }
}
