#include "cli/minio_policy.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "policy/iam.h"
#include "policy/json_tree.h"

static const struct {
    const char *action, *of_versions;
} covers[] = {{"s3:GetObject", "s3:GetObjectVersion"},
              {"s3:DeleteObject", "s3:DeleteObjectVersion"},
              {"s3:ListBucket", "s3:ListBucketVersions"}};
#define COVERS (sizeof covers / sizeof covers[0])

/* A policy needs a statement, and a user without a policy may create buckets.
 * No bucket can have this name. */
#define NOTHING                                                           \
    "{\"Sid\":\"AllowsNothing\",\"Effect\":\"Deny\",\"Action\":\"s3:*\"," \
    "\"Resource\":\"arn:aws:s3:::-\"}"

/* A list, or a single value that stands for one. */
static const struct json_node *first_of(const struct json_node *n)
{
    return n != NULL && n->kind == JSON_ARRAY ? n->first : n;
}

static const struct json_node *next_of(const struct json_node *list,
                                       const struct json_node *item)
{
    return list->kind == JSON_ARRAY ? item->next : NULL;
}

static int by_text(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void put_sorted(struct buf *out, const char **texts, size_t count)
{
    qsort(texts, count, sizeof *texts, by_text);
    buf_char(out, '[');
    for (size_t i = 0; i < count; i++) {
        buf_str(out, i > 0 ? "," : "");
        put_json_text(out, texts[i]);
    }
    buf_char(out, ']');
}

/* IAM takes a list of texts wherever it takes a text, number or boolean. */
static void put_value(struct buf *out, const struct json_node *n)
{
    const char **texts;
    size_t count = 0;

    if (n->kind == JSON_OBJECT) {
        buf_char(out, '{');
        for (const struct json_node *m = n->first; m != NULL; m = m->next) {
            put_json_text(out, m->name);
            buf_char(out, ':');
            put_value(out, m);
            buf_str(out, m->next != NULL ? "," : "");
        }
        buf_char(out, '}');
        return;
    }
    texts = mem_calloc(n->count + 1, sizeof *texts);
    for (const struct json_node *i = first_of(n); i != NULL;
         i = next_of(n, i)) {
        texts[count++] = i->kind == JSON_TRUE    ? "true"
                         : i->kind == JSON_FALSE ? "false"
                                                 : i->text;
    }
    put_sorted(out, texts, count);
    free(texts);
}

static bool matches(const char *pattern, const char *action)
{
    return fnmatch(pattern, action, FNM_CASEFOLD) == 0;
}

/* Fills @out, which has room for COVERS + 1 for each action. Returns how many
 * there are. */
static size_t s3_actions(const struct json_node *actions, const char **out,
                         bool *dropped)
{
    size_t count = 0;

    for (const struct json_node *a = first_of(actions); a != NULL;
         a = next_of(actions, a)) {
        const char *action = strcmp(a->text, "*") == 0 ? "s3:*" : a->text;
        if (strncasecmp(action, "s3:", 3) != 0) {
            *dropped = true;
            continue;
        }
        out[count++] = action;
        for (size_t i = 0; i < COVERS; i++) {
            if (matches(action, covers[i].action) &&
                !matches(action, covers[i].of_versions)) {
                out[count++] = covers[i].of_versions;
            }
        }
    }
    return count;
}

/* Appends the statement and a comma, unless it has no action of S3. */
static int put_statement(struct buf *out, const struct json_node *s,
                         bool *dropped, struct err *err)
{
    const struct json_node *actions = json_tree_member(s, "Action");
    const struct json_node *effect = json_tree_member(s, "Effect");
    const char **kept;
    bool left_out = false;
    size_t count;

    if (actions == NULL || effect == NULL) {
        return err_set(err, ERR_BAD_INPUT, "%s",
                       json_tree_member(s, "NotAction") != NULL
                           ? "NotAction would cover other actions here"
                           : "a statement has no Action or no Effect");
    }
    kept = mem_calloc((actions->count + 1) * (COVERS + 1), sizeof *kept);
    count = s3_actions(actions, kept, &left_out);
    *dropped = *dropped || (left_out && strcmp(effect->text, "Allow") == 0);
    if (count > 0) {
        buf_char(out, '{');
        put_json_member(out, "Effect", effect->text, false);
        for (const struct json_node *m = s->first; m != NULL; m = m->next) {
            /* A Sid need not be unique among several policies. */
            if (m != effect && m != actions && strcmp(m->name, "Sid") != 0) {
                put_json_text(out, m->name);
                buf_char(out, ':');
                put_value(out, m);
                buf_char(out, ',');
            }
        }
        buf_str(out, "\"Action\":");
        put_sorted(out, kept, count);
        buf_str(out, "},");
    }
    free(kept);
    return 0;
}

static int put_statements(struct buf *out, const struct json_node *policy,
                          bool *dropped, struct err *err)
{
    static const char *const foreign[] = {"aws:groups", "aws:userid"};
    const struct json_node *all =
        policy != NULL ? json_tree_member(policy, "Statement") : NULL;
    size_t from = out->len;
    int rc = 0;

    if (all == NULL) {
        return err_set(err, ERR_BAD_INPUT, "it is not in the export");
    }
    for (const struct json_node *s = first_of(all); s != NULL && rc == 0;
         s = next_of(all, s)) {
        rc = put_statement(out, s, dropped, err);
    }
    for (size_t i = 0; i < 2 && rc == 0; i++) {
        if (strcasestr((char *)out->data + from, foreign[i]) != NULL) {
            rc = err_set(err, ERR_BAD_INPUT, "%s has another value here",
                         foreign[i]);
        }
    }
    return rc;
}

int minio_policy_join(const struct json_node *policies, const char *names,
                      struct buf *out, bool *dropped, struct err *err)
{
    char *list = mem_strdup(names), *rest = list, *name;
    struct iam_policy *compiled = NULL;
    struct buf text = {0};
    int rc = 0;

    buf_str(&text, "{\"Version\":\"2012-10-17\",\"Statement\":[");
    while (rc == 0 && (name = strtok_r(rest, ", ", &rest)) != NULL) {
        rc = put_statements(&text, json_tree_member(policies, name), dropped,
                            err);
        if (rc != 0) {
            err_wrap(err, rc, "policy %s", name);
        }
    }
    if (text.data[text.len - 1] == ',') {
        text.len--;
    } else {
        buf_str(&text, NOTHING);
    }
    buf_str(&text, "]}");
    if (rc == 0 && iam_read(IAM_IDENTITY, NULL, text.data, text.len, &compiled,
                            err) != 0) {
        rc = err_wrap(err, ERR_BAD_INPUT, "policy %s", names);
    }
    if (rc == 0) {
        buf_append(out, text.data, text.len);
    }
    iam_free(compiled);
    buf_free(&text);
    free(list);
    return rc;
}
