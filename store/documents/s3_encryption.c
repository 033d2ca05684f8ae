/* PutBucketEncryption: how the objects of a bucket are sealed when a request
 * says nothing.
 *
 * Source: AWS S3 API Reference, PutBucketEncryption, GetBucketEncryption,
 * DeleteBucketEncryption.
 */
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/text.h"
#include "store/documents/config_judge.h"
#include "store/documents/s3_encryption.h"
#include "store/documents/s3_tree.h"
#include "store/keys/master_keys.h"

#define ALIAS "alias/"
#define ROOT "ServerSideEncryptionConfiguration"
#define BLOCKED "BlockedEncryptionTypes"

/* Releases before 0.5.0 take a document with this element for
 * one without a default, and would store plaintext. Other sites may run such a
 * program, so the element is stored inside an XML comment, which they skip. */
struct tags {
    const char *open, *close;
};
static const struct tags shown = {"<" BLOCKED ">", "</" BLOCKED ">"};
static const struct tags stored = {"<!--<" BLOCKED ">", "</" BLOCKED ">-->"};

/* Appends @document to @out, with the tags @from replaced by @to. */
static void retag(const char *document, size_t len, const struct tags *from,
                  const struct tags *to, struct buf *out)
{
    const char *open = memmem(document, len, from->open, strlen(from->open));
    const char *close = memmem(document, len, from->close, strlen(from->close));
    const char *inside, *rest;

    if (open == NULL || close == NULL || close < open) {
        buf_append(out, document, len);
        return;
    }
    inside = open + strlen(from->open);
    rest = close + strlen(from->close);
    buf_append(out, document, (size_t)(open - document));
    buf_str(out, to->open);
    buf_append(out, inside, (size_t)(close - inside));
    buf_str(out, to->close);
    buf_append(out, rest, len - (size_t)(rest - document));
}

bool s3_sse_key_name(const char *id, char name[META_MASTER_NAME_MAX + 1])
{
    const char *from = id;

    if (text_starts(id, "arn:")) {
        from = strstr(id, ":key/");
        from = from != NULL ? from + strlen(":key/") : strstr(id, ":" ALIAS);
        if (from == NULL) {
            return false;
        }
        from += from[0] == ':';
    }
    if (text_starts(from, ALIAS)) {
        from += strlen(ALIAS);
    }
    if (strcmp(from, "aws/s3") == 0) { /* AWS's own key for S3 */
        from = MASTER_S3;
    }
    if (!master_key_name_valid(from)) {
        return false;
    }
    memcpy(name, from, strlen(from) + 1);
    return true;
}

/* <ApplyServerSideEncryptionByDefault>. */
static enum s3_error read_default(const struct s3_node *by,
                                  struct s3_encryption *out, struct err *err)
{
    static const char *const names[] = {"!SSEAlgorithm", "KMSMasterKeyID",
                                        NULL};
    const struct s3_node *id;
    const char *text = "";

    if (s3_node_check(by, names, err) != 0 ||
        s3_node_text(s3_node_child(by, "SSEAlgorithm"), &text, err) != 0) {
        return s3_config_malformed(err);
    }
    if (strcmp(text, "aws:kms:dsse") == 0) {
        err_set(err, ERR_UNSUPPORTED, "aws:kms:dsse is not implemented");
        return S3_NotImplemented;
    }
    if (strcmp(text, "AES256") != 0 && strcmp(text, "aws:kms") != 0) {
        return s3_config_malformed(err);
    }
    out->kind = text[0] == 'A' ? SSE_S3 : SSE_KMS;
    memcpy(out->name, MASTER_S3, sizeof MASTER_S3);
    id = s3_node_child(by, "KMSMasterKeyID");
    if (id == NULL) {
        return S3_OK;
    }
    if (s3_node_text(id, &text, err) != 0) {
        return s3_config_malformed(err);
    }
    if (out->kind == SSE_S3) {
        err_set(err, ERR_BAD_INPUT,
                "a KMSMasterKeyID is not applicable if the default sse "
                "algorithm is not aws:kms or aws:kms:dsse");
        return S3_InvalidArgument;
    }
    if (!s3_sse_key_name(text, out->name)) {
        err_set(err, ERR_BAD_INPUT, "Invalid keyId '%.128s'", text);
        return S3_KMS_NotFoundException;
    }
    return S3_OK;
}

static enum s3_error read_blocked(const struct s3_node *blocked,
                                  struct s3_encryption *out, struct err *err)
{
    static const char *const names[] = {"*EncryptionType", NULL};
    bool says_none = false;

    if (s3_node_check(blocked, names, err) != 0) {
        return s3_config_malformed(err);
    }
    for (const struct s3_node *n = blocked->first; n != NULL; n = n->next) {
        if (n->first == NULL && strcmp(n->text, "SSE-C") == 0) {
            out->blocks_sse_c = true;
        } else if (n->first == NULL && strcmp(n->text, "NONE") == 0) {
            says_none = true;
        } else {
            return s3_refuse(err, S3_MalformedXML,
                             "EncryptionType: must be SSE-C or NONE");
        }
    }
    if (says_none && out->blocks_sse_c) {
        return s3_refuse(err, S3_InvalidArgument,
                         BLOCKED ": NONE cannot be combined with SSE-C");
    }
    return S3_OK;
}

static enum s3_error read_rule(const struct s3_node *root,
                               struct s3_encryption *out, struct err *err)
{
    static const char *const rules[] = {"!Rule", NULL};
    static const char *const names[] = {"ApplyServerSideEncryptionByDefault",
                                        "BucketKeyEnabled", BLOCKED, NULL};
    const struct s3_node *rule, *blocked, *by, *bucket_key;
    enum s3_error e = S3_OK;

    if (s3_node_check(root, rules, err) != 0) { /* AWS: one rule */
        return s3_config_malformed(err);
    }
    rule = s3_node_child(root, "Rule");
    if (s3_node_check(rule, names, err) != 0) {
        return s3_config_malformed(err);
    }
    blocked = s3_node_child(rule, BLOCKED);
    if (blocked != NULL) {
        e = read_blocked(blocked, out, err);
    }
    by = s3_node_child(rule, "ApplyServerSideEncryptionByDefault");
    if (e == S3_OK && by != NULL) {
        e = read_default(by, out, err);
    }
    bucket_key = s3_node_child(rule, "BucketKeyEnabled");
    if (e == S3_OK && bucket_key != NULL &&
        s3_node_bool(bucket_key, &out->bucket_key, err) != 0) {
        return s3_config_malformed(err);
    }
    if (out->kind != SSE_KMS) {
        out->bucket_key = false;
    }
    return e;
}

enum s3_error s3_encryption_judge(const void *p, size_t len, struct buf *out,
                                  struct err *err)
{
    struct s3_encryption encryption = {.kind = SSE_NONE};
    struct s3_node *root = NULL;
    enum s3_error e;

    if (s3_tree_read(p, len, ROOT, &root, err) != 0) {
        return s3_config_unreadable(err);
    }
    e = read_rule(root, &encryption, err);
    if (e == S3_OK) {
        struct buf document = {0};
        s3_tree_write(root, &document);
        retag((const char *)document.data, document.len, &shown, &stored, out);
        buf_free(&document);
    }
    s3_tree_free(root);
    return e;
}

void s3_encryption_read(const void *p, size_t len, struct s3_encryption *out)
{
    struct s3_node *root = NULL;
    struct buf document = {0};

    *out = (struct s3_encryption){.kind = SSE_NONE};
    if (len == 0) {
        return;
    }
    s3_encryption_show(p, len, &document);
    if (s3_tree_read(document.data, document.len, ROOT, &root, NULL) == 0 &&
        read_rule(root, out, NULL) != S3_OK) {
        *out = (struct s3_encryption){.kind = SSE_NONE};
    }
    s3_tree_free(root);
    buf_free(&document);
}

void s3_encryption_show(const void *p, size_t len, struct buf *out)
{
    retag(p, len, &stored, &shown, out);
}
