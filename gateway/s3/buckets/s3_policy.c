/* A bucket's policy, its status, and what is blocked for the public; who owns
 * what is put.
 *
 * Source: AWS S3 API Reference, PutBucketPolicy, GetBucketPolicyStatus,
 * PutPublicAccessBlock, PutBucketOwnershipControls and their Get and Delete.
 */

#include "base/json/json_tree.h"
#include "base/log.h"
#include "gateway/access/policy_door.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "policy/iam.h"
#include "policy/iam_statement.h"
#include "store/documents/config_judge.h"
#include "store/documents/minio_bucket_policy.h"
#include "store/documents/s3_tree.h"
#include "store/documents/s3_xml.h"
#include "store/identity/access.h"
#include "store/identity/minio_original.h"
#include "store/identity/minio_view.h"
#include "store/store.h"

/* ---- judges of s3_config.c ---- */

enum s3_error s3_public_access_judge(const void *p, size_t len, struct buf *out,
                                     struct err *err)
{
    static const char *const names[] = {"BlockPublicAcls", "IgnorePublicAcls",
                                        "BlockPublicPolicy",
                                        "RestrictPublicBuckets", NULL};
    struct s3_node *root;
    int rc = s3_tree_read(p, len, "PublicAccessBlockConfiguration", &root, err);
    unsigned set;

    if (rc != 0) {
        return s3_config_unreadable(err);
    }
    rc = s3_node_check(root, names, err);
    for (const struct s3_node *n = root->first; n != NULL && rc == 0;
         n = n->next) {
        bool on;
        rc = s3_node_bool(n, &on, err);
    }
    s3_tree_free(root);
    if (rc != 0) {
        return s3_config_malformed(err);
    }
    /* All four are given back, also those that were not said. */
    set = access_block_of(p, len);
    buf_str(out,
            "<PublicAccessBlockConfiguration "
            "xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">");
    for (size_t i = 0; names[i] != NULL; i++) {
        xml_bool(out, names[i], (set >> i & 1) != 0);
    }
    xml_close(out, "PublicAccessBlockConfiguration");
    return S3_OK;
}

enum s3_error s3_ownership_judge(const void *p, size_t len, struct buf *out,
                                 struct err *err)
{
    enum access_ownership ownership;
    const struct s3_node *rule, *what = NULL;
    struct s3_node *root;
    bool good;
    int rc = s3_tree_read(p, len, "OwnershipControls", &root, err);

    if (rc != 0) {
        return s3_config_unreadable(err);
    }
    rule = s3_node_child(root, "Rule");
    what = rule != NULL ? s3_node_child(rule, "ObjectOwnership") : NULL;
    good = what != NULL && access_ownership_parse(what->text, &ownership) &&
           root->children == 1 && rule->children == 1;
    if (good) {
        s3_tree_write(root, out);
    }
    s3_tree_free(root);
    return good ? S3_OK : s3_config_malformed(err);
}

/* ---- the policy ---- */

static void set_policy(struct request *r, const void *text, size_t len)
{
    struct err err = {{0}};
    int rc = request_configure(r, r->bucket, META_CONFIG_POLICY,
                               bytes_at(text, len), &err);

    if (request_ok(r, rc, &err)) {
        reply(r, 204);
    }
}

static int compile(const struct request *r, const struct meta_config *there,
                   const struct buf *text, struct iam_policy **out,
                   struct err *err)
{
    return iam_read_new(
        r->bucket, (struct iam_text){there->value, there->len, NULL},
        (struct iam_text){text->data, text->len, NULL}, out, err);
}

/* Writes what is to be stored to @text. If that is nothing, *@out is not set.
 */
static int read_policy(const struct request *r, const struct meta_config *there,
                       struct buf *text, struct iam_policy **out,
                       struct err *err)
{
    int rc = compile(r, there, &r->document, out, err);

    if (rc == 0) {
        buf_append(text, r->document.data, r->document.len);
        return 0;
    }
    if (!dialect_is_minio(r) ||
        !minio_bucket_policy_normalize(&r->document, r->bucket, text)) {
        return rc;
    }
    return text->len > 0 ? compile(r, there, text, out, err) : 0;
}

/* Writes the translation of the valid policy @text to @out. */
static int read_for_minio(struct request *r, const struct buf *text,
                          struct buf *out, struct err *err)
{
    struct json_tree *tree = NULL;
    int rc = json_tree_read(text->data, text->len, &tree, err);

    if (rc != 0) {
        return rc;
    }
    rc = minio_original_keep(json_tree_root(tree), r->bucket, out, err);
    if (rc == 0) {
        rc = policy_door_validate_minio(r, json_tree_root(tree), err);
    }
    json_tree_free(tree);
    return rc;
}

/* Under the name minio, a new policy has MinIO's meaning, unless the users that
 * the present one binds would lose by that. Godwit's own command and console
 * write AWS's language, unless they were shown MinIO's. */
static bool is_written_for_minio(const struct request *r,
                                 const struct meta_config *there)
{
    [[gnu::cleanup(buf_free)]] struct buf original = {};

    if (!dialect_is_minio(r)) {
        return false;
    }
    if (there->value == nullptr) {
        return !dialect_is_godwit(r);
    }
    return dialect_is_godwit(r)
               ? minio_original_show(r->bucket, there->value, there->len,
                                     &original)
               : !minio_original_concerns_users(there->value, there->len);
}

/* Returns true if the caller sees translated statements as MinIO had them. */
static bool sees_views(const struct request *r)
{
    return dialect_is_mc(r) || (dialect_is_minio(r) && !dialect_is_godwit(r));
}

/* Replaces @text and *@policy where they have MinIO's meaning: wholly if they
 * were written for MinIO, and else in the views that are written back. */
static int translate(struct request *r, const struct meta_config *there,
                     struct buf *text, struct iam_policy **policy,
                     struct err *err)
{
    bool wholly = is_written_for_minio(r, there);
    struct buf translated = {0};
    int rc = 0;

    if (*policy == NULL ||
        (wholly && minio_original_is_translation(text->data, text->len))) {
        return 0;
    }
    if (wholly) {
        rc = read_for_minio(r, text, &translated, err);
    } else if (sees_views(r)) {
        rc = minio_view_merge(r->bucket, there->value, there->len, text,
                              &translated, err);
    }
    if (rc != 0 || (!wholly && translated.len == 0)) {
        buf_free(&translated);
        return rc;
    }
    buf_free(text);
    *text = translated;
    iam_free(*policy);
    *policy = NULL;
    return text->len > 0 ? compile(r, there, text, policy, err) : 0;
}

/* Validates the document as it was sent. Godwit's command sees to the
 * principals itself, because `apply` and `move` bring the users later. Returns
 * false if an error reply was sent. */
static bool passes_door(struct request *r, const struct meta_config *there)
{
    const struct new_policy policy = {
        .p = r->document.data,
        .len = r->document.len,
        .was = there->value,
        .was_len = there->len,
        .for_minio = is_written_for_minio(r, there),
        .is_planned = dialect_is_command(r)};
    struct err err = {{0}};
    int rc = policy_door_validate(r, &policy, &err);

    if (rc == ERR_BAD_INPUT) {
        return reply_refuse(r, S3_MalformedPolicy, "%s", err.text);
    }
    return request_ok(r, rc, &err);
}

void s3_put_bucket_policy(struct request *r)
{
    struct meta_bucket bucket = {0};
    const struct meta_config *block = &bucket.config[META_CONFIG_PUBLIC_ACCESS];
    const struct meta_config *there = &bucket.config[META_CONFIG_POLICY];
    struct iam_policy *policy = NULL;
    struct buf text = {0};
    struct err err = {{0}};

    if (!request_bucket(r, &bucket)) {
        return;
    }
    if (r->document.len == 0 && dialect_is_minio(r)) {
        reply_error(r, S3_MissingContentLength, "the policy is empty");
    } else if (read_policy(r, there, &text, &policy, &err) != 0 ||
               translate(r, there, &text, &policy, &err) != 0) {
        reply_error(r, S3_MalformedPolicy, "%s", err.text);
    } else if (policy == NULL) {
        set_policy(r, "", 0);
    } else if ((access_block_of(block->value, block->len) &
                ACCESS_BLOCK_POLICY) != 0 &&
               iam_is_public(policy)) {
        reply_error(r, S3_AccessDenied,
                    "public policies are blocked by the "
                    "BlockPublicPolicy block public access setting");
    } else if (passes_door(r, there)) {
        policy_door_warn(r, r->document.data, r->document.len);
        set_policy(r, text.data, text.len);
    }
    buf_free(&text);
    iam_free(policy);
    meta_bucket_free(&bucket);
}

void s3_delete_bucket_policy(struct request *r)
{
    set_policy(r, "", 0);
}

static void show_status(struct request *r, const struct meta_config *c)
{
    struct buf *b = reply_xml(r, 200, "PolicyStatus");
    struct iam_policy *policy = NULL;

    if (c->value != NULL) {
        iam_read(IAM_RESOURCE, r->bucket, c->value, c->len, &policy, NULL);
    }
    xml_bool(b, "IsPublic", policy != NULL && iam_is_public(policy));
    xml_close(b, "PolicyStatus");
    iam_free(policy);
}

/* Returns false if the caller is to see the policy @c as it is stored. */
static bool show_untranslated(struct request *r, const struct meta_config *c)
{
    if (dialect_is_minio(r) &&
        minio_original_show(r->bucket, c->value, c->len, &r->reply_body)) {
        reply_header(r, MINIO_ORIGINAL_HEADER, "1");
        return true;
    }
    return sees_views(r) &&
           minio_view_show(r->bucket, c->value, c->len, &r->reply_body);
}

/* It also answers GetBucketPolicyStatus. */
void s3_get_bucket_policy(struct request *r)
{
    struct meta_bucket bucket = {0};
    const struct meta_config *c = &bucket.config[META_CONFIG_POLICY];

    if (!request_bucket(r, &bucket)) {
        /* replied */
    } else if (r->op == S3_OP_GetBucketPolicyStatus &&
               (c->value != NULL || dialect_is_minio(r))) {
        show_status(r, c);
    } else if (c->value == NULL) {
        reply_error(r, S3_NoSuchBucketPolicy, NULL);
    } else {
        reply_json(r);
        if (!show_untranslated(r, c)) {
            buf_append(&r->reply_body, c->value, c->len);
        }
    }
    meta_bucket_free(&bucket);
    request_done(r);
}
