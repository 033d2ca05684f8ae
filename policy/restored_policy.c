#include "policy/restored_policy.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "policy/iam_statement.h"
#include "policy/store_policy.h"

struct parts {
    const struct json_node *rest, *privacy; /* two policies; each may be null */
    bool adds;                              /* @rest keeps its own privacy */
};

/* @n may be null. */
static void copy(struct json_writer *w, const char *name,
                 const struct json_node *n)
{
    if (n != nullptr) {
        buf_append(json_write_value(w, name), n->raw, n->raw_len);
    }
}

static void copy_members_but(struct json_writer *w, const struct json_node *n,
                             const char *one, const char *other)
{
    for (const struct json_node *m = n->first; m != nullptr; m = m->next) {
        if (strcmp(m->name, one) != 0 && strcmp(m->name, other) != 0) {
            copy(w, m->name, m);
        }
    }
}

/* ---- Godwit policies ---- */

static const struct json_node *find_rule(const struct json_node *policy,
                                         const char *name)
{
    JSON_EACH (rule, policy, "rules") {
        if (json_is_text(rule, "name", name)) {
            return rule;
        }
    }
    return nullptr;
}

static struct key_scope keys_of(const struct json_node *rule)
{
    const char *pattern = json_text_or(rule, "pattern", nullptr);

    return pattern != nullptr ? key_pattern(pattern)
                              : key_prefix(json_text_or(rule, "prefix", ""));
}

/* Returns the rule of @policy with the name and the keys of @rule. */
static const struct json_node *find_same(const struct json_node *policy,
                                         const struct json_node *rule)
{
    const struct json_node *same =
        find_rule(policy, json_text_or(rule, "name", ""));

    return key_scope_equals(keys_of(same), keys_of(rule)) ? same : nullptr;
}

/* Returns the privacy that goes into @rule, which is one of @p->rest. */
static const struct json_node *privacy_for(const struct parts *p,
                                           const struct json_node *rule)
{
    return json_at(p->adds ? rule : find_same(p->privacy, rule), "privacy");
}

static size_t write_older_rules(struct json_writer *w, const struct parts *p)
{
    size_t count = 0;

    JSON_EACH (rule, p->rest, "rules") {
        const struct json_node *privacy = privacy_for(p, rule);
        if (privacy == nullptr && json_at(rule, "retention") == nullptr &&
            json_at(rule, "recode") == nullptr) {
            continue;
        }
        json_write_object(w, nullptr);
        copy_members_but(w, rule, "privacy", "");
        copy(w, "privacy", privacy);
        json_write_end(w);
        count++;
    }
    return count;
}

static size_t write_later_rules(struct json_writer *w, const struct parts *p)
{
    unsigned renamed = 0;
    size_t count = 0;

    JSON_EACH (rule, p->privacy, "rules") {
        char name[STORE_POLICY_NAME_MAX + 1];
        if (json_at(rule, "privacy") == nullptr ||
            (!p->adds && find_same(p->rest, rule) != nullptr)) {
            continue;
        }
        snprintf(name, sizeof name, "%s", json_text_or(rule, "name", ""));
        for (bool is_own = true;
             find_rule(p->rest, name) != nullptr ||
             (!is_own && find_rule(p->privacy, name) != nullptr);
             is_own = false) {
            snprintf(name, sizeof name, "privacy-%u", ++renamed);
        }
        json_write_object(w, nullptr);
        json_write_text(w, "name", name);
        copy(w, "prefix", json_at(rule, "prefix"));
        copy(w, "pattern", json_at(rule, "pattern"));
        copy(w, "privacy", json_at(rule, "privacy"));
        json_write_end(w);
        count++;
    }
    return count;
}

static void write_parts(const struct parts *p, struct buf *out)
{
    const struct json_node *redact = json_at(p->privacy, "redact");
    struct json_writer w = json_write_start(out);

    if (redact == nullptr && p->adds) {
        redact = json_at(p->rest, "redact");
    }
    if (p->rest != nullptr) {
        copy_members_but(&w, p->rest, "rules", "redact");
    } else {
        copy(&w, "version", json_at(p->privacy, "version"));
        copy(&w, "bucket", json_at(p->privacy, "bucket"));
    }
    copy(&w, "redact", redact);
    json_write_array(&w, "rules");
    size_t rules = write_older_rules(&w, p);
    rules += write_later_rules(&w, p);
    json_write_finish(&w);
    if (rules == 0 && redact == nullptr &&
        json_at(p->rest, "subject") == nullptr &&
        json_at(p->rest, "residency") == nullptr) {
        buf_clear(out);
    }
}

static void write_texts(const char *rest, const char *privacy, bool adds,
                        struct buf *out)
{
    struct json_tree *a = json_tree_of(rest), *b = json_tree_of(privacy);

    CHECK(out->len == 0);
    write_parts(&(struct parts){json_tree_root(a), json_tree_root(b), adds},
                out);
    json_tree_free(a);
    json_tree_free(b);
}

/* Compares the privacy of two policies, or else their rest. */
static bool have_same(bool privacy, const char *a, const char *b)
{
    struct buf x = {}, y = {};

    write_texts(privacy ? "" : a, privacy ? a : "", false, &x);
    write_texts(privacy ? "" : b, privacy ? b : "", false, &y);
    const bool same =
        x.len == y.len && (x.len == 0 || memcmp(x.data, y.data, x.len) == 0);
    buf_free(&x);
    buf_free(&y);
    return same;
}

bool restored_policy_same_privacy(const char *a, const char *b)
{
    return have_same(true, a, b);
}

/* Where a document as its author wrote it will do, that is the result. */
void restored_policy_compose(const char *older, const char *later, bool adds,
                             struct buf *out)
{
    if (have_same(true, older, later)) {
        buf_str(out, older);
    } else if (!adds && have_same(false, older, later)) {
        buf_str(out, later);
    } else {
        write_texts(older, later, adds, out);
    }
}

/* ---- bucket policies ---- */

static size_t write_denies(struct json_writer *w,
                           const struct json_node *policy)
{
    size_t count = 0;

    IAM_EACH_STATEMENT (statement, policy) {
        if (iam_statement_denies(statement)) {
            copy(w, nullptr, statement);
            count++;
        }
    }
    return count;
}

void restored_policy_denies(const char *older, const char *later,
                            struct buf *out)
{
    struct json_tree *a = json_tree_of(older), *b = json_tree_of(later);
    const struct json_node *version = json_at(json_tree_root(b), "Version");

    CHECK(out->len == 0);
    struct json_writer w = json_write_start(out);
    copy(&w, "Version",
         version != nullptr ? version : json_at(json_tree_root(a), "Version"));
    json_write_array(&w, "Statement");
    size_t count = write_denies(&w, json_tree_root(a));
    if (strcmp(older, later) != 0) {
        count += write_denies(&w, json_tree_root(b));
    }
    json_write_finish(&w);
    if (count == 0) {
        buf_clear(out);
    }
    json_tree_free(a);
    json_tree_free(b);
}
