#include "store/documents/config_judge.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "store/documents/s3_tags.h"
#include "store/documents/s3_tree.h"

enum s3_error s3_config_malformed(struct err *err)
{
    err_set(err, ERR_BAD_INPUT, "%s", s3_error_message(S3_MalformedXML));
    return S3_MalformedXML;
}

enum s3_error s3_config_unreadable(struct err *err)
{
    err_wrap(err, ERR_BAD_INPUT, "%s Reason",
             s3_error_message(S3_MalformedXML));
    return S3_MalformedXML;
}

enum s3_error s3_prefix_read(const struct s3_node *n, char **out,
                             struct err *err)
{
    const char *text = "";

    if (n != NULL && s3_node_text(n, &text, err) != 0) {
        return s3_config_malformed(err);
    }
    if (strlen(text) > META_KEY_MAX) {
        return s3_refuse(err, S3_InvalidRequest,
                         "The maximum size of a prefix is 1024.");
    }
    *out = mem_strdup(text);
    return S3_OK;
}

size_t config_document_len(const void *p, size_t len)
{
    return len > 0 ? strnlen(p, len) : 0;
}

struct command_bytes config_author(const void *p, size_t len)
{
    size_t at = config_document_len(p, len) + 1;

    return at < len ? (struct command_bytes){(const uint8_t *)p + at, len - at}
                    : (struct command_bytes){(const uint8_t *)"", 0};
}

enum s3_error s3_tagging_judge(const void *p, size_t len, struct buf *out,
                               struct err *err)
{
    struct s3_tags t = {0};
    enum s3_error e = s3_tags_read(p, len, S3_TAGS_BUCKET_MAX, &t, err);

    if (e == S3_OK && t.count > 0) {
        s3_tags_write(&t, out);
    }
    s3_tags_free(&t);
    return e;
}

/* A document of one word. S3_OK: it is @taken, and kept; @other is known too,
 * and refused as @why says (NULL: taken too). */
static enum s3_error judge_word(const void *p, size_t len, const char *root,
                                const char *name, const char *taken,
                                const char *other, const char *why,
                                struct buf *out, struct err *err)
{
    const char *const names[] = {name, NULL};
    const struct s3_node *child;
    struct s3_node *tree;
    char *word = NULL;
    enum s3_error e;

    if (s3_tree_read(p, len, root, &tree, err) != 0) {
        return s3_config_unreadable(err);
    }
    child = s3_node_child(tree, name);
    if (child == NULL || s3_node_check(tree, names, err) != 0 ||
        s3_node_word(child, &word, err) != 0) {
        e = s3_config_malformed(err);
    } else if (strcmp(word, taken) == 0 ||
               (why == NULL && strcmp(word, other) == 0)) {
        s3_tree_write(tree, out);
        e = S3_OK;
    } else if (strcmp(word, other) == 0) {
        err_set(err, ERR_UNSUPPORTED, "%s", why);
        e = S3_NotImplemented;
    } else {
        e = s3_config_malformed(err);
    }
    free(word);
    s3_tree_free(tree);
    return e;
}

enum s3_error s3_accelerate_judge(const void *p, size_t len, struct buf *out,
                                  struct err *err)
{
    return judge_word(p, len, "AccelerateConfiguration", "Status", "Suspended",
                      "Enabled",
                      "Transfer acceleration is not implemented, because this "
                      "store has no separate accelerated endpoint",
                      out, err);
}

enum s3_error s3_request_payment_judge(const void *p, size_t len,
                                       struct buf *out, struct err *err)
{
    return judge_word(p, len, "RequestPaymentConfiguration", "Payer",
                      "BucketOwner", "Requester", NULL, out, err);
}
