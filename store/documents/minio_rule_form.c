#include "store/documents/minio_rule_form.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/names.h"
#include "store/documents/s3_tree.h"

/* ---- editing a tree ---- */

static struct s3_node *child(struct s3_node *parent, const char *name)
{
    return (struct s3_node *)s3_node_child(parent, name);
}

static struct s3_node *attach(struct s3_node *parent, struct s3_node *n)
{
    CHECK(n->next == NULL);
    *(parent->last != NULL ? &parent->last->next : &parent->first) = n;
    parent->last = n;
    parent->children++;
    return n;
}

static struct s3_node *add(struct s3_node *parent, const char *name,
                           const char *text)
{
    struct s3_node *n = mem_alloc(sizeof *n);

    n->name = mem_strdup(name);
    n->text = mem_strdup(text);
    return attach(parent, n);
}

/* Moves the children for which @chosen is true to @to, or frees them if @to is
 * NULL. */
static void move_children(struct s3_node *from, struct s3_node *to,
                          bool (*chosen)(const struct s3_node *n))
{
    struct s3_node *n = from->first, *next;

    from->first = from->last = NULL;
    from->children = 0;
    for (; n != NULL; n = next) {
        next = n->next;
        n->next = NULL;
        if (!chosen(n)) {
            attach(from, n);
        } else if (to != NULL) {
            attach(to, n);
        } else {
            s3_tree_free(n);
        }
    }
}

/* ---- what says nothing ---- */

/* MinIO reads into Go's types, whose zero values stand for what is missing. */
static bool is_unset(const struct s3_node *n)
{
    static const char *const groups[] = {
        "And", "Tag", "Key", "Value", "AbortIncompleteMultipartUpload", NULL};
    static const char *const numbers[] = {
        "ObjectSizeLessThan", "ObjectSizeGreaterThan",
        "NewerNoncurrentVersions", "DaysAfterInitiation", NULL};

    if (n->children > 0) {
        return false;
    }
    if (names_have(groups, n->name)) {
        bool is_text = names_have(STRINGS("Key", "Value"), n->name);

        return n->text[is_text ? 0 : strspn(n->text, " \t\r\n")] == '\0';
    }
    if (names_have(numbers, n->name)) {
        return strcmp(n->text, "0") == 0;
    }
    if (strcmp(n->name, "ExpiredObjectAllVersions") == 0) {
        return strcmp(n->text, "false") == 0;
    }
    return strcmp(n->name, "ExpiryUpdatedAt") == 0;
}

static void drop_unset(struct s3_node *n)
{
    for (struct s3_node *c = n->first; c != NULL; c = c->next) {
        drop_unset(c);
    }
    move_children(n, NULL, is_unset);
    if (strcmp(n->name, "Tag") == 0 && child(n, "Key") != NULL &&
        child(n, "Value") == NULL) {
        add(n, "Value", "");
    }
}

/* ---- one rule ---- */

static bool is_prefix(const struct s3_node *n)
{
    return strcmp(n->name, "Prefix") == 0;
}

static bool is_condition(const struct s3_node *n)
{
    return strcmp(n->name, "And") != 0;
}

/* Gathers all conditions in the Filter, inside an And if they are several. */
static void normalize_filter(struct s3_node *rule)
{
    struct s3_node *filter = child(rule, "Filter"), *all;

    if (filter == NULL) {
        filter = add(rule, "Filter", "");
    }
    all = child(filter, "And");
    if (all == NULL) {
        all = add(filter, "And", "");
    }
    move_children(filter, all, is_condition);
    move_children(rule, all, is_prefix);
    if (all->children < 2) {
        move_children(all, filter, is_condition);
        move_children(filter, NULL, is_unset);
    }
}

/* MinIO can keep a number of versions, whatever their age. The nearest rule of
 * AWS keeps the others for one more day. */
static void normalize_noncurrent(struct s3_node *action)
{
    struct s3_node *former = child(action, "MaxNoncurrentVersions");

    if (former != NULL) {
        free(former->name);
        former->name = mem_strdup("NewerNoncurrentVersions");
    }
    if (child(action, "NewerNoncurrentVersions") != NULL &&
        child(action, "NoncurrentDays") == NULL) {
        add(action, "NoncurrentDays", "1");
    }
}

static bool is_abort(const struct s3_node *n)
{
    return strcmp(n->name, "AbortIncompleteMultipartUpload") == 0;
}

static void normalize_rule(struct s3_node *rule)
{
    struct s3_node *filter;

    drop_unset(rule);
    normalize_filter(rule);
    normalize_noncurrent(child(rule, "NoncurrentVersionExpiration"));
    /* An upload is matched by its prefix alone. MinIO ignores this action. */
    filter = child(rule, "Filter");
    if (filter->first != NULL && !is_prefix(filter->first)) {
        move_children(rule, NULL, is_abort);
    }
}

/* A rule that AWS accepts keeps its meaning, whatever rules stand beside it. */
static bool is_standard(const struct s3_node *root, const struct s3_node *rule)
{
    struct s3_node top = *root, alone = *rule;
    struct buf document = {0}, stored = {0};
    bool accepted;

    alone.next = NULL;
    top.first = &alone;
    s3_tree_write(&top, &document);
    accepted =
        s3_lifecycle_judge(document.data, document.len, &stored, NULL) == S3_OK;
    buf_free(&stored);
    buf_free(&document);
    return accepted;
}

enum s3_error minio_rule_form_judge(const void *p, size_t len, struct buf *out,
                                    struct err *err)
{
    enum s3_error e = s3_lifecycle_judge(p, len, out, err);
    struct s3_node *root = NULL;
    struct buf normal = {0};

    if (e == S3_OK ||
        s3_tree_read(p, len, "LifecycleConfiguration", &root, NULL) != 0) {
        return e;
    }
    move_children(root, NULL, is_unset);
    for (struct s3_node *rule = root->first; rule != NULL; rule = rule->next) {
        if (!is_standard(root, rule)) {
            normalize_rule(rule);
        }
    }
    s3_tree_write(root, &normal);
    e = s3_lifecycle_judge(normal.data, normal.len, out, err);
    buf_free(&normal);
    s3_tree_free(root);
    return e;
}
