#include "store/documents/s3_lifecycle_read.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/units.h"
#include "store/documents/config_judge.h"
#include "store/documents/s3_tree.h"

#define NEWER_NONCURRENT_MAX 100 /* AWS */
#define DAYS_MAX INT32_MAX

/* ---- numbers and dates ---- */

/* Days of an action; a number that is not positive has words of its own. */
static enum s3_error take_days(const struct s3_node *parent, const char *name,
                               const char *action, uint32_t *out,
                               struct err *err)
{
    const struct s3_node *n = s3_node_child(parent, name);
    char *word = NULL;
    uint64_t v = 0;
    bool negative;

    if (n == NULL) {
        return S3_OK;
    }
    if (s3_node_word(n, &word, err) != 0) {
        return S3_MalformedXML;
    }
    negative = word[0] == '-' && text_u64(word + 1, &v);
    if (!negative && (!text_u64(word, &v) || v > DAYS_MAX)) {
        free(word);
        return s3_config_malformed(err);
    }
    free(word);
    if (negative || v == 0) {
        err_set(err, ERR_BAD_INPUT,
                "'%s' for %s action must be a positive integer", name, action);
        return S3_InvalidArgument;
    }
    *out = (uint32_t)v;
    return S3_OK;
}

/* 2026-11-23T00:00:00.000Z or 2026-11-23. */
static enum s3_error take_date(const struct s3_node *n, uint64_t *out,
                               struct err *err)
{
    char *word = NULL;
    char *full;
    bool ok;

    if (s3_node_word(n, &word, err) != 0) {
        return S3_MalformedXML;
    }
    full = strlen(word) == 10 ? mem_printf("%sT00:00:00Z", word)
                              : mem_strdup(word);
    ok = text_parse_iso8601(full, out);
    free(full);
    free(word);
    if (!ok) {
        return s3_config_malformed(err);
    }
    return *out % DAY_MS == 0 ? S3_OK
                              : s3_refuse(err, S3_InvalidArgument,
                                          "'Date' must be at midnight GMT");
}

static enum s3_error take_size(const struct s3_node *parent, const char *name,
                               bool *has, uint64_t *out, struct err *err)
{
    const struct s3_node *n = s3_node_child(parent, name);

    *has = n != NULL;
    return n == NULL || s3_node_u64(n, out, err) == 0
               ? S3_OK
               : s3_config_malformed(err);
}

/* ---- filters ---- */

static enum s3_error take_tags(const struct s3_node *parent,
                               struct s3_lifecycle_rule *r, struct err *err)
{
    const struct s3_node *n = s3_node_child(parent, "Tag");

    for (; n != NULL; n = s3_node_again(n)) {
        struct s3_tag tag;
        enum s3_error e = s3_tag_read(n, &tag, err);
        if (e != S3_OK) {
            return e;
        }
        if (s3_tags_value(&r->tags, tag.key) != NULL) {
            free(tag.key);
            free(tag.value);
            return s3_refuse(err, S3_InvalidRequest,
                             "Duplicate Tag Keys are not allowed.");
        }
        r->tags.list = mem_realloc(
            r->tags.list, (r->tags.count + 1) * sizeof r->tags.list[0]);
        r->tags.list[r->tags.count++] = tag;
    }
    return S3_OK;
}

/* What stands in <Filter>, or in its <And>. */
static enum s3_error take_predicates(const struct s3_node *n,
                                     struct s3_lifecycle_rule *r,
                                     struct err *err)
{
    const struct s3_node *prefix = s3_node_child(n, "Prefix");
    enum s3_error e =
        prefix != NULL ? s3_prefix_read(prefix, &r->prefix, err) : S3_OK;

    if (e == S3_OK) {
        e = take_tags(n, r, err);
    }
    if (e == S3_OK) {
        e = take_size(n, "ObjectSizeGreaterThan", &r->has_greater,
                      &r->greater_than, err);
    }
    if (e == S3_OK) {
        e = take_size(n, "ObjectSizeLessThan", &r->has_less, &r->less_than,
                      err);
    }
    if (e == S3_OK && r->has_greater && r->has_less &&
        r->less_than <= r->greater_than) {
        return s3_refuse(err, S3_InvalidRequest,
                         "'ObjectSizeLessThan' has to be a value greater than "
                         "'ObjectSizeGreaterThan'.");
    }
    return e;
}

static enum s3_error take_filter(const struct s3_node *n,
                                 struct s3_lifecycle_rule *r, struct err *err)
{
    static const char *const in_filter[] = {
        "Prefix", "Tag", "ObjectSizeGreaterThan", "ObjectSizeLessThan",
        "And",    NULL};
    static const char *const in_and[] = {
        "Prefix", "*Tag", "ObjectSizeGreaterThan", "ObjectSizeLessThan", NULL};
    const struct s3_node *both = s3_node_child(n, "And");

    if (s3_node_check(n, in_filter, err) != 0) {
        return S3_MalformedXML;
    }
    if (n->children > 1) {
        return s3_refuse(err, S3_MalformedXML,
                         "several conditions of a Filter belong into an And");
    }
    if (both == NULL) {
        return take_predicates(n, r, err);
    }
    if (s3_node_check(both, in_and, err) != 0 || both->children < 2) {
        return s3_config_malformed(err);
    }
    return take_predicates(both, r, err);
}

/* ---- actions ---- */

static enum s3_error take_expiration(const struct s3_node *n,
                                     struct s3_lifecycle_rule *r,
                                     struct err *err)
{
    static const char *const names[] = {"Days", "Date",
                                        "ExpiredObjectDeleteMarker", NULL};
    const struct s3_node *date = s3_node_child(n, "Date");
    const struct s3_node *marker =
        s3_node_child(n, "ExpiredObjectDeleteMarker");
    enum s3_error e;

    if (s3_node_check(n, names, err) != 0) {
        return S3_MalformedXML;
    }
    if (n->children != 1) {
        return s3_refuse(err, S3_MalformedXML,
                         "Expiration needs exactly one of Days, Date and "
                         "ExpiredObjectDeleteMarker");
    }
    e = take_days(n, "Days", "Expiration", &r->days, err);
    if (e == S3_OK && date != NULL) {
        r->has_date = true;
        e = take_date(date, &r->date_ms, err);
    }
    if (e == S3_OK && marker != NULL) {
        r->has_expired_marker = true;
        if (s3_node_bool(marker, &r->expired_marker, err) != 0) {
            e = s3_config_malformed(err);
        }
    }
    if (e == S3_OK && marker != NULL && r->tags.count > 0) {
        e = s3_refuse(
            err, S3_InvalidRequest,
            "ExpiredObjectDeleteMarker cannot be specified with Tags.");
    }
    return e;
}

static enum s3_error take_noncurrent(const struct s3_node *n,
                                     struct s3_lifecycle_rule *r,
                                     struct err *err)
{
    static const char *const names[] = {"!NoncurrentDays",
                                        "NewerNoncurrentVersions", NULL};
    enum s3_error e;

    if (s3_node_check(n, names, err) != 0) {
        return S3_MalformedXML;
    }
    e = take_days(n, "NoncurrentDays", "NoncurrentVersionExpiration",
                  &r->noncurrent_days, err);
    if (e == S3_OK) {
        e = take_days(n, "NewerNoncurrentVersions",
                      "NoncurrentVersionExpiration", &r->newer_noncurrent, err);
    }
    if (e == S3_OK && r->newer_noncurrent > NEWER_NONCURRENT_MAX) {
        e = s3_refuse(err, S3_InvalidArgument,
                      "'NewerNoncurrentVersions' must be at most 100");
    }
    return e;
}

static enum s3_error take_abort(const struct s3_node *n,
                                struct s3_lifecycle_rule *r, struct err *err)
{
    static const char *const names[] = {"!DaysAfterInitiation", NULL};

    if (s3_node_check(n, names, err) != 0) {
        return S3_MalformedXML;
    }
    if (r->tags.count > 0) {
        return s3_refuse(err, S3_InvalidRequest,
                         "AbortIncompleteMultipartUpload cannot be specified "
                         "with Tags.");
    }
    if (r->has_greater || r->has_less) {
        return s3_refuse(err, S3_InvalidRequest,
                         "AbortIncompleteMultipartUpload cannot be specified "
                         "with Object Size.");
    }
    return take_days(n, "DaysAfterInitiation", "AbortIncompleteMultipartUpload",
                     &r->abort_days, err);
}

/* Returns false if no storage class can have this name. */
static bool take_class(const struct s3_node *n, struct s3_transition *t)
{
    char *word = NULL;
    bool good =
        s3_node_word(n, &word, NULL) == 0 && s3_lifecycle_is_class_name(word);

    if (good) {
        memcpy(t->class, word, strlen(word) + 1);
    }
    free(word);
    return good;
}

/* Days of a transition may be 0: at once. */
static enum s3_error take_transition(const struct s3_node *n,
                                     struct s3_transition *t, struct err *err)
{
    static const char *const of_current[] = {"Days", "Date", "!StorageClass",
                                             NULL};
    static const char *const of_noncurrent[] = {
        "!NoncurrentDays", "NewerNoncurrentVersions", "!StorageClass", NULL};
    const struct s3_node *date = s3_node_child(n, "Date");
    const struct s3_node *days =
        s3_node_child(n, t->noncurrent ? "NoncurrentDays" : "Days");
    uint64_t v = 0;
    enum s3_error e = S3_OK;

    if (s3_node_check(n, t->noncurrent ? of_noncurrent : of_current, err) !=
            0 ||
        (date != NULL) == (days != NULL) ||
        !take_class(s3_node_child(n, "StorageClass"), t)) {
        return s3_config_malformed(err);
    }
    if (date != NULL) {
        t->has_date = true;
        return take_date(date, &t->date_ms, err);
    }
    if (s3_node_u64(days, &v, NULL) != 0 || v > DAYS_MAX) {
        return s3_refuse(err, S3_InvalidArgument,
                         "'Days' in Transition action must be nonnegative");
    }
    t->days = (uint32_t)v;
    if (t->noncurrent) {
        e = take_days(n, "NewerNoncurrentVersions",
                      "NoncurrentVersionTransition", &t->newer, err);
    }
    return e;
}

/* All of one kind. What expires must have been there before. */
static enum s3_error take_transitions(const struct s3_node *rule,
                                      const char *name, bool noncurrent,
                                      struct s3_lifecycle_rule *r,
                                      struct err *err)
{
    uint32_t last = noncurrent ? r->noncurrent_days : r->days;
    const struct s3_node *n = s3_node_child(rule, name);
    enum s3_error e = S3_OK;

    for (; n != NULL && e == S3_OK; n = s3_node_again(n)) {
        struct s3_transition t = {.noncurrent = noncurrent};
        e = take_transition(n, &t, err);
        if (e == S3_OK && !t.has_date && last > 0 && last <= t.days) {
            err_set(err, ERR_BAD_INPUT,
                    "'%s' in the Expiration action must be greater than '%s' "
                    "in the Transition action",
                    noncurrent ? "NoncurrentDays" : "Days",
                    noncurrent ? "NoncurrentDays" : "Days");
            e = S3_InvalidArgument;
        }
        if (e == S3_OK) {
            r->transitions = mem_realloc(r->transitions,
                                         (r->transition_count + 1) * sizeof t);
            r->transitions[r->transition_count++] = t;
        }
    }
    return e;
}

static enum s3_error take_actions(const struct s3_node *n,
                                  struct s3_lifecycle_rule *r, struct err *err)
{
    static const struct {
        const char *name;
        enum s3_error (*take)(const struct s3_node *n,
                              struct s3_lifecycle_rule *r, struct err *err);
    } rows[] = {{"Expiration", take_expiration},
                {"NoncurrentVersionExpiration", take_noncurrent},
                {"AbortIncompleteMultipartUpload", take_abort}};
    size_t actions = 0;
    enum s3_error e;

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct s3_node *action = s3_node_child(n, rows[i].name);
        e = action != NULL ? rows[i].take(action, r, err) : S3_OK;
        if (e != S3_OK) {
            return e;
        }
        actions += action != NULL;
    }
    e = take_transitions(n, "Transition", false, r, err);
    if (e == S3_OK) {
        e = take_transitions(n, "NoncurrentVersionTransition", true, r, err);
    }
    if (e != S3_OK) {
        return e;
    }
    return actions + r->transition_count > 0
               ? S3_OK
               : s3_refuse(err, S3_InvalidRequest,
                           "At least one action needs to be specified in "
                           "a rule.");
}

/* ---- rules ---- */

static enum s3_error take_head(const struct s3_node *n,
                               struct s3_lifecycle_rule *r, struct err *err)
{
    static const char *const names[] = {"ID",
                                        "!Status",
                                        "Prefix",
                                        "Filter",
                                        "Expiration",
                                        "NoncurrentVersionExpiration",
                                        "AbortIncompleteMultipartUpload",
                                        "*Transition",
                                        "*NoncurrentVersionTransition",
                                        NULL};
    const struct s3_node *id = s3_node_child(n, "ID");
    const char *text = "";

    if (s3_node_check(n, names, err) != 0 ||
        s3_node_text(s3_node_child(n, "Status"), &text, err) != 0) {
        return S3_MalformedXML;
    }
    r->enabled = strcmp(text, "Enabled") == 0;
    if (!r->enabled && strcmp(text, "Disabled") != 0) {
        return s3_refuse(err, S3_MalformedXML,
                         "Status must be Enabled or Disabled");
    }
    text = "";
    if (id != NULL && s3_node_text(id, &text, err) != 0) {
        return s3_config_malformed(err);
    }
    if (strlen(text) > S3_LIFECYCLE_ID_MAX) {
        return s3_refuse(err, S3_InvalidArgument,
                         "ID length should not exceed allowed limit of 255");
    }
    r->id = text[0] != '\0' ? mem_strdup(text) : NULL;
    return S3_OK;
}

static enum s3_error take_rule(const struct s3_node *n,
                               struct s3_lifecycle_rule *r, struct err *err)
{
    const struct s3_node *prefix = s3_node_child(n, "Prefix");
    const struct s3_node *filter = s3_node_child(n, "Filter");
    enum s3_error e = take_head(n, r, err);

    if (e != S3_OK) {
        return e;
    }
    if ((prefix != NULL) == (filter != NULL)) {
        return s3_refuse(
            err, S3_MalformedXML,
            "a Rule needs either a Filter, which may be empty, or a Prefix");
    }
    r->old_form = prefix != NULL;
    e = prefix != NULL ? s3_prefix_read(prefix, &r->prefix, err)
                       : take_filter(filter, r, err);
    return e == S3_OK ? take_actions(n, r, err) : e;
}

static enum s3_error take_rules(const struct s3_node *root,
                                struct s3_lifecycle *out, struct err *err)
{
    static const char *const names[] = {"*!Rule", NULL};
    const struct s3_node *n = s3_node_child(root, "Rule");
    enum s3_error e = S3_OK;

    if (s3_node_check(root, names, err) != 0) {
        return S3_MalformedXML;
    }
    if (root->children > S3_LIFECYCLE_RULES_MAX) {
        return s3_refuse(err, S3_InvalidRequest,
                         "The number of lifecycle rules must not exceed the "
                         "allowed limit of 1000 rules");
    }
    out->rules = mem_calloc(root->children, sizeof out->rules[0]);
    for (; n != NULL && e == S3_OK; n = s3_node_again(n)) {
        e = take_rule(n, &out->rules[out->count++], err);
    }
    return e;
}

enum s3_error s3_lifecycle_take(const void *p, size_t len,
                                struct s3_lifecycle *out, struct err *err)
{
    struct s3_node *root;
    enum s3_error e;

    if (s3_tree_read(p, len, "LifecycleConfiguration", &root, err) != 0) {
        return s3_config_unreadable(err);
    }
    e = take_rules(root, out, err);
    s3_tree_free(root);
    return e;
}
