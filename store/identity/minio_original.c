#include "store/identity/minio_original.h"

#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/names.h"
#include "policy/iam.h"
#include "policy/iam_statement.h"
#include "store/identity/minio_policy.h"

/* Writes the member @m of a valid policy as MinIO shows it, which is with a
 * list wherever one may stand. @in_condition is true below a Condition. */
static void put_member(struct json_writer *w, const struct json_node *m,
                       bool in_condition)
{
    const char *name = m->name != NULL ? m->name : "";
    bool is_list =
        m->kind == JSON_ARRAY ||
        (in_condition && m->kind != JSON_OBJECT && m->name != NULL) ||
        names_have(
            STRINGS("Statement", "Action", "Resource", "NotResource", "AWS"),
            name);

    if (strcmp(name, "Principal") == 0 && m->kind == JSON_STRING) {
        json_write_raw(w, name, "{\"AWS\":[\"*\"]}");
    } else if (is_list) {
        json_write_array(w, m->name);
        for (const struct json_node *n = json_tree_first(m); n != NULL;
             n = json_tree_next(m, n)) {
            struct json_node item = *n;
            item.name = NULL;
            put_member(w, &item, in_condition);
        }
        json_write_end(w);
    } else if (m->kind == JSON_OBJECT) {
        json_write_object(w, m->name);
        for (const struct json_node *n = m->first; n != NULL; n = n->next) {
            put_member(w, n, in_condition || strcmp(name, "Condition") == 0);
        }
        json_write_end(w);
    } else {
        buf_append(json_write_value(w, m->name), m->raw, m->raw_len);
    }
}

/* Appends the document @translation with @original as its first member. */
static void put_both(const char *original, const struct buf *translation,
                     struct buf *out)
{
    buf_str(out, "{\"Id\":");
    json_write_quoted(out, original);
    buf_char(out, ',');
    buf_append(out, translation->data + 1, translation->len - 1);
}

int minio_original_keep(const struct json_node *policy, const char *bucket,
                        struct buf *out, struct err *err)
{
    struct buf translation = {0}, original = {0};
    struct json_writer w = {.out = &original};
    size_t start = out->len;
    int rc = minio_policy_of_bucket(policy, bucket, &translation, err);

    if (translation.len > 0) {
        put_member(&w, policy, false);
        put_both((const char *)original.data, &translation, out);
    }
    buf_free(&translation);
    buf_free(&original);
    if (out->len - start > IAM_RESOURCE_BYTES_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "the policy and its translation together exceed %d "
                       "bytes; list several resources in one statement",
                       IAM_RESOURCE_BYTES_MAX);
    }
    return rc;
}

static bool is_original(const char *text, const char *bucket,
                        const void *stored, size_t len)
{
    struct json_tree *tree = NULL;
    struct buf translation = {0}, both = {0};
    bool same;

    if (json_tree_read(text, strlen(text), &tree, NULL) != 0) {
        return false;
    }
    minio_policy_of_bucket(json_tree_root(tree), bucket, &translation,
                           &(struct err){{0}});
    if (translation.len > 0) {
        put_both(text, &translation, &both);
    }
    same =
        both.len > 0 && both.len == len && memcmp(both.data, stored, len) == 0;
    buf_free(&both);
    buf_free(&translation);
    json_tree_free(tree);
    return same;
}

bool minio_original_show(const char *bucket, const void *stored, size_t len,
                         struct buf *out)
{
    struct json_tree *tree = NULL;
    const char *text;
    bool has;

    if (json_tree_read(stored, len, &tree, NULL) != 0) {
        return false;
    }
    text = json_text_or(json_tree_root(tree), "Id", "");
    has = text[0] == '{' && is_original(text, bucket, stored, len);
    if (has) {
        buf_str(out, text);
    }
    json_tree_free(tree);
    return has;
}

static bool is_translated(const struct json_node *statement)
{
    return json_is_text(statement, "Condition.StringEquals.aws:PrincipalType",
                        "Anonymous");
}

bool minio_original_is_translation(const void *text, size_t len)
{
    struct json_tree *tree = NULL;
    const struct json_node *all;
    bool is = true;

    if (json_tree_read(text, len, &tree, NULL) != 0) {
        return false;
    }
    all = iam_statement_list(json_tree_root(tree));
    for (const struct json_node *s = json_tree_first(all); is && s != NULL;
         s = json_tree_next(all, s)) {
        is = is_translated(s);
    }
    json_tree_free(tree);
    return is;
}

bool minio_original_concerns_users(const void *stored, size_t len)
{
    struct json_tree *tree = nullptr;
    bool does = false;

    if (json_tree_read(stored, len, &tree, nullptr) != 0) {
        return true;
    }
    IAM_EACH_STATEMENT (s, json_tree_root(tree)) {
        does |= !is_translated(s) &&
                (iam_statement_denies(s) || !iam_statement_names_everyone(s));
    }
    json_tree_free(tree);
    return does;
}
