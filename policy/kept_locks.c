#include "policy/kept_locks.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "policy/store_policy.h"

enum namesakes {
    NAMESAKE_IS_REFUSED, /* if it weakens a compliance minimum */
    NAMESAKE_MAY_LOWER,  /* also, it may lower a governance minimum */
    NAMESAKE_IS_OLDER,   /* it is an earlier state, and no mistake */
};

struct merge {
    enum namesakes namesakes;
    struct store_policy *old, *new;
    struct json_writer w;
    unsigned renamed; /* the last number in a name that was made up */
};

static const struct store_rule *find_rule(const struct store_policy *p,
                                          const char *name)
{
    for (size_t i = 0; p != NULL && i < p->count; i++) {
        if (strcmp(p->rules[i].name, name) == 0) {
            return &p->rules[i];
        }
    }
    return NULL;
}

static bool has_rule(const struct store_policy *p, const char *name)
{
    return find_rule(p, name) != NULL;
}

/* Where rules overlap, the longest minimum has the strictest mode. */
static bool overlaps_compliance(const struct store_policy *p,
                                struct key_scope keys)
{
    for (size_t i = 0; i < p->count; i++) {
        const struct store_rule *r = &p->rules[i];
        if (r->mode == STORE_MODE_COMPLIANCE &&
            key_scope_overlaps(keys, r->keys)) {
            return true;
        }
    }
    return false;
}

static bool is_lowered(const struct merge *m, const struct store_rule *rule)
{
    const struct store_rule *namesake = find_rule(m->new, rule->name);

    return namesake != NULL && namesake->minimum_ms != 0 &&
           namesake->minimum_ms < rule->minimum_ms &&
           key_scope_has(namesake->keys, rule->sample) &&
           !overlaps_compliance(m->old, rule->keys);
}

static bool is_kept(const struct merge *m, const struct store_rule *rule)
{
    return store_policy_ends_lock(rule, m->new) &&
           !(m->namesakes != NAMESAKE_IS_OLDER &&
             has_rule(m->new, rule->name) &&
             store_policy_unlocks(rule, m->new).compliance_ms != 0);
}

/* @n may be NULL. */
static void copy(struct json_writer *w, const struct json_node *n)
{
    if (n != NULL) {
        buf_append(json_write_value(w, n->name), n->raw, n->raw_len);
    }
}

static void write_name(struct merge *m, const char *own)
{
    char name[STORE_POLICY_NAME_MAX + 1];

    if (!has_rule(m->new, own)) {
        json_write_text(&m->w, "name", own);
        return;
    }
    do {
        snprintf(name, sizeof name, "kept-%u", ++m->renamed);
    } while (has_rule(m->old, name) || has_rule(m->new, name));
    json_write_text(&m->w, "name", name);
}

static void write_lock(struct merge *m, const struct json_node *rule,
                       bool with_minimum)
{
    json_write_object(&m->w, NULL);
    write_name(m, json_text_or(rule, "name", ""));
    copy(&m->w, json_at(rule, "about"));
    copy(&m->w, json_at(rule, "prefix"));
    copy(&m->w, json_at(rule, "pattern"));
    json_write_object(&m->w, "retention");
    copy(&m->w, json_at(rule, "retention.hold"));
    if (with_minimum) {
        copy(&m->w, json_at(rule, "retention.minimum"));
        copy(&m->w, json_at(rule, "retention.mode"));
    }
    json_write_end(&m->w);
    json_write_end(&m->w);
}

static void write_policy(struct merge *m, const char *present,
                         const struct json_node *next)
{
    struct json_tree *tree = json_tree_of(present);
    size_t i = 0;

    if (next == NULL) {
        copy(&m->w, json_at(json_tree_root(tree), "version"));
        copy(&m->w, json_at(json_tree_root(tree), "bucket"));
    }
    for (const struct json_node *n = next != NULL ? next->first : NULL;
         n != NULL; n = n->next) {
        if (strcmp(n->name, "rules") != 0) {
            copy(&m->w, n);
        }
    }
    json_write_array(&m->w, "rules");
    JSON_EACH (rule, next, "rules") {
        copy(&m->w, rule);
    }
    JSON_EACH (rule, json_tree_root(tree), "rules") {
        const struct store_rule *parsed = &m->old->rules[i++];
        if (is_kept(m, parsed)) {
            write_lock(m, rule, parsed->minimum_ms != 0);
        }
    }
    json_write_finish(&m->w);
    json_tree_free(tree);
}

/* Returns true if a minimum was lowered. */
static bool merge_locks(const char *present, const struct json_node *next,
                        enum namesakes namesakes, struct buf *out,
                        struct buf *lines)
{
    struct merge m = {.namesakes = namesakes};
    bool valid =
        store_policy_read(present, strlen(present), &m.old, NULL) == 0 &&
        (next == NULL ||
         store_policy_read(next->raw, next->raw_len, &m.new, NULL) == 0);
    size_t before = lines->len;
    bool lowered = false;

    for (size_t i = 0; valid && i < m.old->count; i++) {
        struct store_rule *rule = &m.old->rules[i];
        if (namesakes == NAMESAKE_MAY_LOWER &&
            is_lowered(&m, rule)) { /* only its hold can stay */
            rule->minimum_ms = 0;
            rule->mode = STORE_MODE_NONE;
            lowered = true;
        }
        if (is_kept(&m, rule)) {
            buf_printf(
                lines,
                "the %s of rule %s stays, although the file lacks it; use "
                "godwit policy apply to change it\n",
                store_policy_unlocks(rule, m.new).hold ? "hold" : "minimum",
                rule->name);
        }
    }
    if (lines->len > before) {
        m.w = json_write_start(out);
        write_policy(&m, present, next);
    } else if (next != NULL) {
        buf_append(out, next->raw, next->raw_len);
    }
    store_policy_free(m.old);
    store_policy_free(m.new);
    return lowered;
}

void kept_locks_add(const char *present, const struct json_node *next,
                    struct buf *out, struct buf *lines)
{
    (void)merge_locks(present, next, NAMESAKE_IS_REFUSED, out, lines);
}

bool kept_locks_add_declared(const char *present, const struct json_node *next,
                             struct buf *out, struct buf *lines)
{
    return merge_locks(present, next, NAMESAKE_MAY_LOWER, out, lines);
}

void kept_locks_add_to_older(const char *present, const struct json_node *older,
                             struct buf *out, struct buf *lines)
{
    (void)merge_locks(present, older, NAMESAKE_IS_OLDER, out, lines);
}
