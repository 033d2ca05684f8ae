#include "store/documents/public_read.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "policy/iam.h"
#include "policy/iam_statement.h"

#define EMPTY "{\"Version\":\"2012-10-17\"}"
#define ACTION "s3:GetObject"
#define RESOURCE "arn:aws:s3:::%s/*"

/* Returns true for @text, and for a list of only that. */
static bool is_only(const struct json_node *n, const char *text)
{
    const struct json_node *first = json_tree_first(n);

    return json_is_text(first, "", text) && json_tree_next(n, first) == NULL;
}

static bool is_the_statement(const struct json_node *s, const char *bucket)
{
    const struct json_node *who = json_at(s, "Principal");
    char *resource = mem_printf(RESOURCE, bucket);
    bool is = s->count == 4u + (json_at(s, "Sid") != NULL) &&
              json_is_text(s, "Effect", "Allow") &&
              (is_only(who, "*") ||
               (is_only(json_at(who, "AWS"), "*") && who->count == 1)) &&
              is_only(json_at(s, "Action"), ACTION) &&
              is_only(json_at(s, "Resource"), resource);

    free(resource);
    return is;
}

static void put_statement(struct json_writer *w, const char *bucket,
                          enum public_reach reach)
{
    json_write_object(w, NULL);
    if (reach == PUBLIC_ALL_OBJECTS) {
        json_write_text(w, "Sid", IAM_SID_ANY_OWNER);
    }
    json_write_text(w, "Effect", "Allow");
    json_write_text(w, "Principal", "*");
    json_write_text(w, "Action", ACTION);
    json_write_textf(w, "Resource", RESOURCE, bucket);
    json_write_end(w);
}

static enum public_reach reach_of(const struct json_node *s, const char *bucket)
{
    if (!is_the_statement(s, bucket)) {
        return PUBLIC_NOTHING;
    }
    return json_is_text(s, "Sid", IAM_SID_ANY_OWNER) ? PUBLIC_ALL_OBJECTS
                                                     : PUBLIC_OWN_OBJECTS;
}

/* Writes the policy @root to @out, which is empty. Returns the reach that it
 * had. */
static enum public_reach rewrite(const struct json_node *root,
                                 const char *bucket, enum public_reach reach,
                                 struct buf *out)
{
    const struct json_node *all = iam_statement_list(root);
    struct json_writer w = json_write_start(out);
    enum public_reach had = PUBLIC_NOTHING;
    bool on = reach != PUBLIC_NOTHING, any = on;

    for (const struct json_node *m = root->first; m != NULL; m = m->next) {
        if (m != all) {
            json_write_raw(&w, m->name, "%.*s", (int)m->raw_len, m->raw);
        }
    }
    json_write_array(&w, "Statement");
    for (const struct json_node *s = json_tree_first(all); s != NULL;
         s = json_tree_next(all, s)) {
        enum public_reach own = reach_of(s, bucket);
        had = own > had ? own : had;
        if (on || own == PUBLIC_NOTHING) {
            json_write_raw(&w, NULL, "%.*s", (int)s->raw_len, s->raw);
            any = true;
        }
    }
    if (had < reach) {
        put_statement(&w, bucket, reach);
    }
    json_write_finish(&w);
    if (!any) {
        buf_clear(out);
    }
    return had;
}

static int edit(const char *bucket, const char *policy, enum public_reach reach,
                enum public_reach *had, struct buf *out, struct err *err)
{
    const char *text = policy != NULL ? policy : EMPTY;
    struct json_tree *tree = NULL;
    int rc = json_tree_read(text, strlen(text), &tree, err);

    if (rc == 0 && json_tree_root(tree)->kind != JSON_OBJECT) {
        rc = err_set(err, ERR_CORRUPT, "it is not an object");
    }
    if (rc == 0) {
        *had = rewrite(json_tree_root(tree), bucket, reach, out);
    }
    json_tree_free(tree);
    return rc == 0 ? 0 : err_wrap(err, ERR_CORRUPT, "the bucket's policy");
}

int public_read_of(const char *bucket, const char *policy,
                   struct public_read *out, struct err *err)
{
    struct iam_policy *others = NULL;
    struct buf rest = {0};
    enum public_reach had = PUBLIC_NOTHING;
    int rc = edit(bucket, policy, PUBLIC_NOTHING, &had, &rest, err);

    out->on = had != PUBLIC_NOTHING;
    out->any_owner = had == PUBLIC_ALL_OBJECTS;
    if (rc == 0 && rest.len > 0) {
        rc = iam_read(IAM_RESOURCE, bucket, rest.data, rest.len, &others, err);
    }
    out->otherwise = others != NULL && iam_is_public(others);
    iam_free(others);
    buf_free(&rest);
    return rc;
}

int public_read_set(const char *bucket, const char *policy,
                    enum public_reach reach, struct buf *out, struct err *err)
{
    struct iam_policy *checked = NULL;
    enum public_reach had;
    int rc = edit(bucket, policy, reach, &had, out, err);

    if (rc == 0 && out->len > 0 &&
        iam_read_new(bucket, (struct iam_text){NULL, 0, NULL},
                     (struct iam_text){out->data, out->len, NULL}, &checked,
                     err) != 0) {
        rc = err_wrap(err, ERR_PRECONDITION,
                      "the store would refuse the bucket's changed policy");
    }
    iam_free(checked);
    return rc;
}
