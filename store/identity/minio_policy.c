#include "store/identity/minio_policy.h"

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

/* What is being written. */
struct rewriting {
    struct buf text;
    bool keeps_admin; /* MinIO's actions of administration */
    bool dropped;     /* an allowed action was left out */
};

/* A Deny keeps Godwit's own actions of administration too, or a user could use
 * them to take the Deny away. */
static size_t admin_actions(const struct json_node *actions, bool denies,
                            const char **out)
{
    static const char *const all[] = {"admin:*", "godwit:*", "iam:*", "sts:*"};
    size_t count = 0;

    _Static_assert(sizeof all / sizeof all[0] <= COVERS + 1, "room in @out");
    for (const struct json_node *a = first_of(actions); a != NULL;
         a = next_of(actions, a)) {
        for (size_t i = 0; i < (denies ? sizeof all / sizeof all[0] : 1); i++) {
            if (matches(all[i], a->text)) {
                out[count++] = a->text;
            } else if (denies && strcmp(a->text, "*") == 0) {
                out[count++] = all[i];
            }
        }
    }
    return count;
}

static bool is_copied(const char *member, bool of_admin)
{
    /* A Sid need not be unique among several policies. */
    return strcmp(member, "Effect") != 0 && strcmp(member, "Action") != 0 &&
           strcmp(member, "Sid") != 0 &&
           !(of_admin && strstr(member, "Resource") != NULL);
}

/* Appends @s with these actions and a comma, unless there are none. Actions of
 * administration concern no resource. */
static void put_with(struct buf *out, const struct json_node *s,
                     const char **actions, size_t count, bool of_admin)
{
    if (count == 0) {
        return;
    }
    buf_char(out, '{');
    put_json_member(out, "Effect", json_tree_member(s, "Effect")->text, false);
    for (const struct json_node *m = s->first; m != NULL; m = m->next) {
        if (is_copied(m->name, of_admin)) {
            put_json_text(out, m->name);
            buf_char(out, ':');
            put_value(out, m);
            buf_char(out, ',');
        }
    }
    buf_str(out, of_admin ? "\"Resource\":\"*\",\"Action\":" : "\"Action\":");
    put_sorted(out, actions, count);
    buf_str(out, "},");
}

static int put_statement(struct rewriting *w, const struct json_node *s,
                         struct err *err)
{
    const struct json_node *actions = json_tree_member(s, "Action");
    const struct json_node *effect = json_tree_member(s, "Effect");
    const char **kept;
    bool left_out = false;

    if (actions == NULL || effect == NULL) {
        return err_set(err, ERR_BAD_INPUT, "%s",
                       json_tree_member(s, "NotAction") != NULL
                           ? "the policy uses NotAction, which would match "
                             "different actions in Godwit than in MinIO"
                           : "a statement has no Action or no Effect");
    }
    kept = mem_calloc((actions->count + 1) * (COVERS + 1), sizeof *kept);
    put_with(&w->text, s, kept, s3_actions(actions, kept, &left_out), false);
    if (w->keeps_admin) {
        put_with(
            &w->text, s, kept,
            admin_actions(actions, strcmp(effect->text, "Deny") == 0, kept),
            true);
    }
    w->dropped = w->dropped || (left_out && strcmp(effect->text, "Allow") == 0);
    free(kept);
    return 0;
}

static int put_statements(struct rewriting *w, const struct json_node *policy,
                          struct err *err)
{
    static const char *const foreign[] = {"aws:groups", "aws:userid"};
    const struct json_node *all =
        policy != NULL ? json_tree_member(policy, "Statement") : NULL;
    size_t from = w->text.len;
    int rc = 0;

    if (all == NULL) {
        return err_set(err, ERR_BAD_INPUT, "%s",
                       policy == NULL
                           ? "the policy is missing from MinIO's export"
                           : "it has no Statement");
    }
    for (const struct json_node *s = first_of(all); s != NULL && rc == 0;
         s = next_of(all, s)) {
        rc = put_statement(w, s, err);
    }
    for (size_t i = 0; i < 2 && rc == 0; i++) {
        if (strcasestr((char *)w->text.data + from, foreign[i]) != NULL) {
            rc = err_set(err, ERR_BAD_INPUT,
                         "the policy uses %s, which has a different value in "
                         "Godwit than in MinIO",
                         foreign[i]);
        }
    }
    return rc;
}

#define HEAD "{\"Version\":\"2012-10-17\",\"Statement\":["

/* Closes the document, and appends it to @out if it compiles. */
static int finish(struct buf *text, struct buf *out, struct err *err)
{
    struct iam_policy *compiled = NULL;

    if (text->data[text->len - 1] == ',') {
        text->len--;
    } else {
        buf_str(text, NOTHING);
    }
    buf_str(text, "]}");
    if (iam_read(IAM_IDENTITY, NULL, text->data, text->len, &compiled, err) !=
        0) {
        return ERR_BAD_INPUT;
    }
    buf_append(out, text->data, text->len);
    iam_free(compiled);
    return 0;
}

int minio_policy_join(const struct json_node *policies, const char *names,
                      struct buf *out, bool *dropped, struct err *err)
{
    char *list = mem_strdup(names), *rest = list, *name;
    struct rewriting w = {.keeps_admin = false};
    int rc = 0;

    buf_str(&w.text, HEAD);
    while (rc == 0 && (name = strtok_r(rest, ", ", &rest)) != NULL) {
        rc = put_statements(&w, json_tree_member(policies, name), err);
        if (rc != 0) {
            err_wrap(err, rc, "policy %s", name);
        }
    }
    if (rc == 0 && finish(&w.text, out, err) != 0) {
        rc = err_wrap(err, ERR_BAD_INPUT, "policy %s", names);
    }
    *dropped = *dropped || w.dropped;
    buf_free(&w.text);
    free(list);
    return rc;
}

int minio_policy_rewrite(const struct json_node *policy, struct buf *out,
                         struct err *err)
{
    struct rewriting w = {.keeps_admin = true};
    int rc;

    buf_str(&w.text, HEAD);
    rc = put_statements(&w, policy, err);
    if (rc == 0) {
        rc = finish(&w.text, out, err);
    }
    buf_free(&w.text);
    return rc == 0 ? 0 : err_wrap(err, rc, "policy");
}
