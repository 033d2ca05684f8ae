#include "policy/policy_slips.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "policy/store_policy.h"

struct search {
    const struct store_policy *policy, *present;
    const char *folder; /* the bucket's name and a slash */
    policy_slip_fn *fn;
    void *arg;
};

/* ---- prefixes ---- */

static bool has_url_escape(const char *text)
{
    uint8_t byte;

    for (const char *p = strchr(text, '%'); p != NULL; p = strchr(p + 1, '%')) {
        if (text_unhex(p + 1, strnlen(p + 1, 2), &byte, 1)) {
            return true;
        }
    }
    return false;
}

#define NO_VARIABLES "no variable in it is expanded, so write its value"

static bool has_variable(const char *text)
{
    return strstr(text, "${") != nullptr || strstr(text, "{{") != nullptr;
}

/* Returns what follows the parts of an address that are no part of a key. */
static const char *skip_address(const char *prefix, const char *folder)
{
    if (text_starts(prefix, "s3://") || text_starts(prefix, "arn:aws:s3:::")) {
        prefix += text_starts(prefix, "s3://") ? strlen("s3://") : 0;
        prefix += strcspn(prefix, "/");
        return prefix + strspn(prefix, "/");
    }
    prefix += text_starts(prefix, "./");
    prefix += strspn(prefix, "/");
    return prefix + (text_starts(prefix, folder) ? strlen(folder) : 0);
}

/* Appends what to write for @prefix, and nothing if it looks right. */
static void correct_prefix(const struct search *s, const char *prefix,
                           struct buf *advice)
{
    const char *key = skip_address(prefix, s->folder);
    size_t len = strcspn(key, "*");

    if (has_variable(prefix)) {
        buf_str(advice, NO_VARIABLES);
    } else if (key_pattern_validate(key, nullptr) == 0) {
        buf_str(advice, "its * is no wildcard, so write \"pattern\": ");
        json_write_quoted(advice, key);
        buf_str(advice, " instead");
    } else if (key[len + strspn(key + len, "*")] != '\0') {
        buf_str(advice,
                "its * is no wildcard; only a \"pattern\" such as "
                "\"fleet/*/cam/\" has those, for whole folders");
    } else if (key != prefix || key[len] == '*' || has_url_escape(key)) {
        struct buf meant = {};

        if (!text_uri_decode(&meant, key, len)) {
            buf_clear(&meant);
            buf_append(&meant, key, len);
        }
        buf_str(advice, "it is taken literally, so write ");
        json_write_quoted(advice, meant.len > 0 ? (char *)meant.data : "");
        buf_free(&meant);
    } else if (store_policy_readable(s->policy, prefix, strlen(prefix)) !=
               nullptr) {
        buf_str(advice,
                "names are sealed there, so leave it out, or write the "
                "sealed name of the folder as godwit ls shows it");
    }
}

static void correct_pattern(const struct search *s, const char *pattern,
                            struct buf *advice)
{
    const char *key = skip_address(pattern, s->folder);

    if (has_variable(pattern)) {
        buf_str(advice, NO_VARIABLES);
    } else if (key != pattern) {
        buf_str(advice, "it begins where keys do, so write ");
        json_write_quoted(advice, key);
    } else if (has_url_escape(pattern)) {
        buf_str(advice, "it is no URL, so write its % escapes as characters");
    } else if (store_policy_hides(s->policy, pattern)) {
        buf_str(advice,
                "names are sealed there, and no pattern can name a sealed "
                "folder");
    }
}

static bool is_in_own_folder(const struct search *s, struct key_scope keys)
{
    if (!text_starts(keys.text, s->folder) ||
        strpbrk(keys.text, keys.is_pattern ? "{%" : "*{%") != nullptr) {
        return false;
    }
    return keys.is_pattern
               ? !store_policy_hides(s->policy, keys.text)
               : store_policy_readable(s->policy, keys.text,
                                       strlen(keys.text)) == nullptr;
}

static int find_in_prefix(const struct search *s, const struct store_rule *rule,
                          const struct store_rule *old, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf advice = {};
    [[gnu::cleanup(buf_free)]] struct buf text = {};

    if (old != nullptr && (old->hold || !rule->hold) &&
        (old->minimum_ms != 0 || rule->minimum_ms == 0)) {
        return 0;
    }
    if (rule->keys.is_pattern) {
        correct_pattern(s, rule->keys.text, &advice);
    } else {
        correct_prefix(s, rule->keys.text, &advice);
    }
    if (advice.len == 0) {
        return 0;
    }
    buf_printf(&text, "rules[%td].%s: ", rule - s->policy->rules,
               key_scope_kind(rule->keys));
    json_write_quoted(&text, rule->keys.text);
    buf_printf(&text, " would match no key: %s", (char *)advice.data);
    /* A bucket that has a folder of its own name can get more keys in it. */
    const struct key_scope unless =
        is_in_own_folder(s, rule->keys) ? key_prefix(s->folder) : rule->keys;

    return s->fn(s->arg, &(struct policy_slip){(char *)text.data, unless}, err);
}

/* ---- durations ---- */

static int find_in_durations(const struct search *s,
                             const struct json_node *written,
                             const struct store_rule *rule,
                             const struct store_rule *old, struct err *err)
{
    const struct store_rule *was =
        old != nullptr ? old : &(struct store_rule){};
    const struct {
        const char *path;
        uint64_t ms, old_ms;
    } durations[] = {{"retention.minimum", rule->minimum_ms, was->minimum_ms},
                     {"retention.maximum", rule->maximum_ms, was->maximum_ms},
                     {"recode.after", rule->recode_ms, was->recode_ms}};

    for (size_t i = 0; i < sizeof durations / sizeof durations[0]; i++) {
        const char *spelt = json_text_or(written, durations[i].path, "");
        unsigned long long n = durations[i].ms / 60000;

        if (!text_ends(spelt, "m") || durations[i].ms == durations[i].old_ms) {
            continue;
        }
        /* Twelve months are rounded up to whole days, as a year is. */
        char *text = mem_printf(
            "rules[%td].%s: m can mean minutes or months; write \"%llumin\" "
            "for minutes, or \"%llud\" for months",
            rule - s->policy->rules, durations[i].path, n,
            (n * 1461 + 47) / 48);
        int rc = s->fn(s->arg, &(struct policy_slip){.text = text}, err);

        free(text);
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

/* ---- what another rule removes earlier ---- */

struct overridden {
    const struct store_rule *maximum_by, *versions_by; /* or NULL */
};

/* A minimum that is as long as the rule's maximum keeps its objects anyway. */
static struct overridden overridden_in(const struct store_policy *policy,
                                       const struct store_rule *rule)
{
    struct overridden o = {};
    struct store_care all;

    store_policy_care(policy, rule->sample, strlen(rule->sample), &all);
    if (all.maximum_ms < rule->maximum_ms &&
        all.minimum_ms < rule->maximum_ms) {
        o.maximum_by = all.maximum_by;
    }
    if (rule->versions_said && all.versions < rule->versions) {
        o.versions_by = all.versions_by;
    }
    return o;
}

static int tell_overridden(const struct search *s,
                           const struct store_rule *rule, const char *field,
                           const struct store_rule *by, const char *or_else,
                           struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf text = {};

    buf_printf(&text,
               "rules[%td].retention.%s: has no effect, because the rule ",
               rule - s->policy->rules, field);
    json_write_quoted(&text, by->name);
    buf_printf(
        &text,
        " removes the same objects earlier; narrow that rule's prefix, or %s",
        or_else);
    return s->fn(s->arg, &(struct policy_slip){.text = (char *)text.data}, err);
}

static int find_overridden(const struct search *s,
                           const struct store_rule *rule,
                           const struct store_rule *old, struct err *err)
{
    const struct overridden is = overridden_in(s->policy, rule);
    const struct overridden was =
        old != nullptr ? overridden_in(s->present, old) : (struct overridden){};

    if (is.maximum_by != nullptr &&
        (was.maximum_by == nullptr || old->maximum_ms != rule->maximum_ms ||
         is.maximum_by->maximum_ms < was.maximum_by->maximum_ms)) {
        int rc =
            tell_overridden(s, rule, "maximum", is.maximum_by,
                            "give this rule a minimum of the same length", err);

        if (rc != 0) {
            return rc;
        }
    }
    if (is.versions_by != nullptr &&
        (was.versions_by == nullptr || old->versions != rule->versions ||
         is.versions_by->versions < was.versions_by->versions)) {
        return tell_overridden(s, rule, "versions", is.versions_by,
                               "leave this field out", err);
    }
    return 0;
}

/* ---- rules ---- */

/* Returns the rule of the present policy that @rule continues, or NULL. A lock
 * that godwit apply keeps may have got another name (kept_locks.h). */
static const struct store_rule *find_old(const struct store_policy *present,
                                         const struct store_rule *rule)
{
    for (size_t i = 0; present != nullptr && i < present->count; i++) {
        const struct store_rule *old = &present->rules[i];
        bool is_kept = text_starts(rule->name, "kept-") &&
                       old->hold == rule->hold &&
                       old->minimum_ms == rule->minimum_ms;

        if (key_scope_equals(old->keys, rule->keys) &&
            (is_kept || strcmp(old->name, rule->name) == 0)) {
            return old;
        }
    }
    return nullptr;
}

static int find_in_rules(const struct search *s, const struct json_node *root,
                         struct err *err)
{
    size_t i = 0;

    JSON_EACH (written, root, "rules") {
        CHECK(i < s->policy->count); /* both were read from the same text */
        const struct store_rule *rule = &s->policy->rules[i++];
        const struct store_rule *old = find_old(s->present, rule);
        int rc = find_in_prefix(s, rule, old, err);

        if (rc != 0) {
            return rc;
        }
        rc = find_in_durations(s, written, rule, old, err);
        if (rc != 0) {
            return rc;
        }
        rc = find_overridden(s, rule, old, err);
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

int policy_slips_each(const void *stored, size_t len,
                      const struct store_policy *present, policy_slip_fn *fn,
                      void *arg, struct err *err)
{
    struct store_policy *policy;
    struct json_tree *tree;
    int rc = store_policy_read(stored, len, &policy, err);

    if (rc != 0) {
        return rc;
    }
    CHECK(json_tree_read(stored, len, &tree, err) == 0);
    char *folder = mem_printf("%s/", policy->bucket);

    rc = find_in_rules(&(struct search){policy, present, folder, fn, arg},
                       json_tree_root(tree), err);
    free(folder);
    json_tree_free(tree);
    store_policy_free(policy);
    return rc;
}
