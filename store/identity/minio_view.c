#include "store/identity/minio_view.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "policy/iam_statement.h"
#include "store/identity/access_judge.h"
#include "store/identity/minio_actions.h"
#include "store/identity/minio_policy.h"

#define CALLER_KEY "aws:PrincipalType"

/* ---- statements ---- */

struct statement {
    const struct json_node *node, *actions, *resources;
    char *terms; /* all but its actions and resources, in a canonical form */
    /* The same without the prefixes that an Allow lets be listed, because mc
     * adds and removes those. */
    char *loose_terms;
};

/* Statements, and the documents that they point into. */
struct statements {
    size_t count, document_count;
    struct statement *items;
    struct document {
        char *text;
        struct json_tree *tree;
    } * documents;
};

/* Appends a text that is the same for all spellings of the value @n. The values
 * of members called @blank, which may be NULL, are left out. */
static void put_canonical(const struct json_node *n, const char *blank,
                          struct buf *out)
{
    char **items = NULL;
    size_t count = 0, len;

    if (n == NULL) {
        return;
    }
    if (n->kind != JSON_ARRAY && n->kind != JSON_OBJECT) {
        json_write_quoted(out, n->kind == JSON_TRUE    ? "true"
                               : n->kind == JSON_FALSE ? "false"
                                                       : n->text);
        return;
    }
    for (const struct json_node *m = n->first; m != NULL; m = m->next) {
        struct buf item = {0};
        json_write_quoted(&item, m->name != NULL ? m->name : "");
        if (m->name == NULL) {
            buf_clear(&item);
            put_canonical(m, blank, &item);
        } else if (blank == NULL || strcmp(m->name, blank) != 0) {
            buf_char(&item, '(');
            put_canonical(m, blank, &item);
            buf_char(&item, ')');
        }
        items = array_grow(items, count, sizeof *items);
        items[count++] = (char *)buf_take(&item, &len);
    }
    if (count > 1) {
        qsort(items, count, sizeof *items, text_order);
    }
    for (size_t i = 0; i < count; i++) {
        buf_str(out, items[i]);
    }
    names_free(items, count);
}

static char *terms_of(const struct json_node *statement, const char *blank)
{
    const struct json_node *who = json_tree_member(statement, "Principal");
    const struct json_node *users = json_tree_member(who, "AWS");
    struct buf text = {0};
    size_t len;

    put_canonical(users != NULL && who->count == 1 ? users : who, NULL, &text);
    for (const char *const *name = STRINGS(
             "Effect", "NotPrincipal", "NotAction", "NotResource", "Condition");
         *name != NULL; name++) {
        buf_char(&text, '\n');
        put_canonical(json_tree_member(statement, *name), blank, &text);
    }
    return (char *)buf_take(&text, &len);
}

/* A statement with NotAction or NotResource has "" in the place of that list.
 */
static const struct json_node *list_of(const struct json_node *statement,
                                       const char *name)
{
    static const struct json_node none = {.kind = JSON_STRING, .text = ""};
    const struct json_node *list = json_tree_member(statement, name);

    return list != NULL ? list : &none;
}

#define EACH_ITEM(item, list)                                                \
    for (const struct json_node *item = json_tree_first(list); item != NULL; \
         item = json_tree_next(list, item))

static void add_statement(struct statements *all, const struct json_node *n)
{
    bool allows = json_is_text(n, "Effect", "Allow");

    all->items = array_grow(all->items, all->count, sizeof *all->items);
    all->items[all->count++] = (struct statement){
        n, list_of(n, "Action"), list_of(n, "Resource"), terms_of(n, NULL),
        terms_of(n, allows ? "s3:prefix" : NULL)};
}

/* Adds the statements of a policy. Returns its root, or NULL if it is no JSON.
 */
static const struct json_node *add_policy(struct statements *all,
                                          const void *text, size_t len)
{
    struct document d = {.text = mem_strndup(len > 0 ? text : "", len)};
    const struct json_node *list;

    if (json_tree_read(d.text, strlen(d.text), &d.tree, NULL) != 0) {
        free(d.text);
        return NULL;
    }
    all->documents = array_grow(all->documents, all->document_count, sizeof d);
    all->documents[all->document_count++] = d;
    list = iam_statement_list(json_tree_root(d.tree));
    EACH_ITEM (n, list) {
        add_statement(all, n);
    }
    return json_tree_root(d.tree);
}

static void statements_free(struct statements *all)
{
    for (size_t i = 0; i < all->count; i++) {
        free(all->items[i].terms);
        free(all->items[i].loose_terms);
    }
    for (size_t i = 0; i < all->document_count; i++) {
        json_tree_free(all->documents[i].tree);
        free(all->documents[i].text);
    }
    free(all->items);
    free(all->documents);
}

static void copy(struct json_writer *w, const char *name,
                 const struct json_node *n)
{
    buf_append(json_write_value(w, name), n->raw, n->raw_len);
}

/* Begins a policy like @root, and leaves its list of statements open. */
static struct json_writer begin_policy(const struct json_node *root,
                                       struct buf *out)
{
    struct json_writer w = json_write_start(out);

    for (const struct json_node *m = root->first; m != NULL; m = m->next) {
        if (strcmp(m->name, "Statement") != 0) {
            copy(&w, m->name, m);
        }
    }
    json_write_array(&w, "Statement");
    return w;
}

/* ---- grants ---- */

struct grant {
    const struct statement *of;
    const char *action, *resource;
};

static bool lists(const struct json_node *list, const char *text)
{
    EACH_ITEM (n, list) {
        if (strcmp(n->text, text) == 0) {
            return true;
        }
    }
    return false;
}

static bool has_grant(const struct statements *all, const struct grant *g,
                      bool loosely)
{
    for (size_t i = 0; i < all->count; i++) {
        const struct statement *s = &all->items[i];
        bool same = loosely ? strcmp(s->loose_terms, g->of->loose_terms) == 0
                            : strcmp(s->terms, g->of->terms) == 0;
        if (same && lists(s->actions, g->action) &&
            lists(s->resources, g->resource)) {
            return true;
        }
    }
    return false;
}

static bool covers(const struct statements *all, const struct statement *s)
{
    EACH_ITEM (action, s->actions) {
        EACH_ITEM (resource, s->resources) {
            const struct grant g = {s, action->text, resource->text};
            if (!has_grant(all, &g, false)) {
                return false;
            }
        }
    }
    return true;
}

/* ---- views ---- */

/* A stored policy, sorted out. */
struct sorted {
    const char *bucket;
    const struct json_node *root;
    struct statements stored, views;
    struct statements translated; /* the translations of the views */
    struct statements others;     /* those of @stored that are shown */
};

static bool is_mark(const struct json_node *op, const struct json_node *key)
{
    return (strcmp(op->name, "StringEquals") == 0 &&
            strcmp(key->name, CALLER_KEY) == 0) ||
           (strcmp(op->name, "Null") == 0 &&
            strcmp(key->name, ACCESS_INCIDENTAL) == 0);
}

static size_t own_keys(const struct json_node *op)
{
    size_t count = 0;

    for (const struct json_node *k = op->first; k != NULL; k = k->next) {
        count += !is_mark(op, k);
    }
    return count;
}

/* Writes the conditions, without those that a translation adds. */
static void put_own_conditions(struct json_writer *w,
                               const struct json_node *all)
{
    bool open = false;

    for (const struct json_node *op = all->first; op != NULL; op = op->next) {
        if (own_keys(op) == 0) {
            continue;
        }
        if (!open) {
            json_write_object(w, "Condition");
            open = true;
        }
        json_write_object(w, op->name);
        for (const struct json_node *k = op->first; k != NULL; k = k->next) {
            if (!is_mark(op, k)) {
                copy(w, k->name, k);
            }
        }
        json_write_end(w);
    }
    if (open) {
        json_write_end(w);
    }
}

/* Returns true if MinIO takes another of the @actions for @action too. */
static bool is_implied(const struct json_node *actions, const char *action)
{
    const struct minio_action *row;

    for (size_t i = 0; (row = minio_actions_row(i)) != NULL; i++) {
        if (strcmp(row->name, action) == 0 && strcmp(row->by, action) != 0 &&
            (row->traits & (MINIO_INCIDENTAL | MINIO_DENY_ONLY)) == 0 &&
            lists(actions, row->by)) {
            return true;
        }
    }
    return false;
}

/* Writes a policy with the one statement that @s may be the translation of. */
static void put_view(const struct statement *s, bool with_implied,
                     struct buf *out)
{
    struct json_writer w = json_write_start(out);

    json_write_array(&w, "Statement");
    json_write_object(&w, NULL);
    json_write_text(&w, "Effect", json_text_or(s->node, "Effect", ""));
    json_write_raw(&w, "Principal", "{\"AWS\":[\"*\"]}");
    json_write_array(&w, "Action");
    EACH_ITEM (action, s->actions) {
        if (with_implied || !is_implied(s->actions, action->text)) {
            json_write_text(&w, NULL, action->text);
        }
    }
    json_write_end(&w);
    for (const struct json_node *m = s->node->first; m != NULL; m = m->next) {
        if (names_have(STRINGS("Resource", "NotResource"), m->name)) {
            copy(&w, m->name, m);
        } else if (strcmp(m->name, "Condition") == 0) {
            put_own_conditions(&w, m);
        }
    }
    json_write_finish(&w);
}

static int translate(const char *bucket, const struct buf *policy,
                     struct buf *out, struct err *err)
{
    struct json_tree *tree = NULL;
    int rc = json_tree_read(policy->data, policy->len, &tree, err);

    if (rc == 0) {
        rc = minio_policy_of_bucket(json_tree_root(tree), bucket, out, err);
    }
    json_tree_free(tree);
    return rc;
}

static bool try_view(struct sorted *p, const struct statement *s,
                     bool with_implied)
{
    struct buf view = {0}, translation = {0};
    struct statements again = {.count = 0};
    bool exact;

    put_view(s, with_implied, &view);
    translate(p->bucket, &view, &translation, &(struct err){{0}});
    add_policy(&again, translation.data, translation.len);
    exact = again.count > 0 && covers(&again, s);
    for (size_t i = 0; i < again.count && exact; i++) {
        exact = covers(&p->stored, &again.items[i]);
    }
    if (exact) {
        add_policy(&p->views, view.data, view.len);
        add_policy(&p->translated, translation.data, translation.len);
    }
    statements_free(&again);
    buf_free(&view);
    buf_free(&translation);
    return exact;
}

static bool may_be_translated(const struct statement *s)
{
    const struct json_node *equals = json_at(s->node, "Condition.StringEquals");

    return json_tree_member(equals, CALLER_KEY) != NULL;
}

/* Returns false if there is no view. Call sorted_free in any case. */
static bool sort_out(const char *bucket, const void *stored, size_t len,
                     struct sorted *p)
{
    *p = (struct sorted){.bucket = bucket};
    p->root = add_policy(&p->stored, stored, len);
    for (size_t i = 0; i < p->stored.count; i++) {
        const struct statement *s = &p->stored.items[i];
        /* An implied action would stay when mc removes the one it knows. */
        if (may_be_translated(s) && !try_view(p, s, false)) {
            try_view(p, s, true);
        }
    }
    for (size_t i = 0; i < p->stored.count; i++) {
        if (!covers(&p->translated, &p->stored.items[i])) {
            add_statement(&p->others, p->stored.items[i].node);
        }
    }
    return p->views.count > 0;
}

static void sorted_free(struct sorted *p)
{
    statements_free(&p->others);
    statements_free(&p->translated);
    statements_free(&p->views);
    statements_free(&p->stored);
}

bool minio_view_show(const char *bucket, const void *stored, size_t len,
                     struct buf *out)
{
    struct sorted p;
    bool differs = sort_out(bucket, stored, len, &p);

    if (differs) {
        struct json_writer w = begin_policy(p.root, out);
        for (size_t i = 0; i < p.views.count; i++) {
            /* A set-up's script may have added the same statement again. */
            if (!covers(&p.others, &p.views.items[i])) {
                copy(&w, NULL, p.views.items[i].node);
            }
        }
        for (size_t i = 0; i < p.others.count; i++) {
            copy(&w, NULL, p.others.items[i].node);
        }
        json_write_finish(&w);
    }
    sorted_free(&p);
    return differs;
}

/* ---- what mc writes back ---- */

enum meaning { OF_MINIO, OF_AWS };

/* A grant that was stored with both meanings keeps both. */
static bool has_meaning(const struct sorted *p, const struct grant *g,
                        enum meaning meaning)
{
    bool of_view = has_grant(&p->views, g, true);

    return meaning == OF_MINIO ? of_view
                               : !of_view || has_grant(&p->others, g, true);
}

/* Returns how many actions of @s have that @meaning on @resource. Writes them
 * to @w, unless that is NULL. */
static size_t put_actions(const struct sorted *p, const struct statement *s,
                          const char *resource, enum meaning meaning,
                          struct json_writer *w)
{
    size_t count = 0;

    EACH_ITEM (action, s->actions) {
        const struct grant g = {s, action->text, resource};
        bool has = has_meaning(p, &g, meaning);
        if (has && w != NULL) {
            json_write_text(w, NULL, action->text);
        }
        count += has;
    }
    return count;
}

static void put_piece(const struct sorted *p, const struct statement *s,
                      const char *resource, enum meaning meaning,
                      struct json_writer *w)
{
    json_write_object(w, NULL);
    for (const struct json_node *m = s->node->first; m != NULL; m = m->next) {
        if (m == s->actions) {
            json_write_array(w, m->name);
            put_actions(p, s, resource, meaning, w);
            json_write_end(w);
        } else if (m == s->resources) {
            json_write_text(w, m->name, resource);
        } else if (strcmp(m->name, "Sid") != 0) { /* it must be unique */
            copy(w, m->name, m);
        }
    }
    json_write_end(w);
}

/* Writes the grants of @s that have that @meaning. */
static void put_grants(const struct sorted *p, const struct statement *s,
                       enum meaning meaning, struct json_writer *w)
{
    size_t actions = s->actions->kind == JSON_ARRAY ? s->actions->count : 1;
    bool whole = true;

    EACH_ITEM (resource, s->resources) {
        whole = whole &&
                put_actions(p, s, resource->text, meaning, NULL) == actions;
    }
    if (whole) {
        copy(w, NULL, s->node);
        return;
    }
    EACH_ITEM (resource, s->resources) {
        if (put_actions(p, s, resource->text, meaning, NULL) > 0) {
            put_piece(p, s, resource->text, meaning, w);
        }
    }
}

/* Adds the translation of the grants of @sent that came from views. */
static int translate_views(const struct sorted *p,
                           const struct statements *sent,
                           struct statements *out, struct err *err)
{
    struct buf of_views = {0}, translation = {0};
    struct json_writer w = json_write_start(&of_views);
    int rc;

    json_write_array(&w, "Statement");
    for (size_t i = 0; i < sent->count; i++) {
        put_grants(p, &sent->items[i], OF_MINIO, &w);
    }
    json_write_finish(&w);
    rc = translate(p->bucket, &of_views, &translation, err);
    add_policy(out, translation.data, translation.len);
    buf_free(&of_views);
    buf_free(&translation);
    return rc;
}

int minio_view_merge(const char *bucket, const void *stored, size_t len,
                     const struct buf *sent, struct buf *out, struct err *err)
{
    struct statements given = {.count = 0}, translated = {.count = 0};
    const struct json_node *root = NULL;
    struct sorted p;
    int rc = 0;

    if (sort_out(bucket, stored, len, &p)) {
        root = add_policy(&given, sent->data, sent->len);
        rc = translate_views(&p, &given, &translated, err);
    }
    if (root != NULL && translated.count > 0) {
        struct json_writer w = begin_policy(root, out);
        for (size_t i = 0; i < translated.count; i++) {
            copy(&w, NULL, translated.items[i].node);
        }
        for (size_t i = 0; i < given.count; i++) {
            put_grants(&p, &given.items[i], OF_AWS, &w);
        }
        json_write_finish(&w);
    }
    statements_free(&translated);
    statements_free(&given);
    sorted_free(&p);
    return rc;
}
