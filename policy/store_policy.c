#include "policy/store_policy.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/text.h"
#include "crypto/seal/seal_name.h"

static bool is_about(const struct store_rule *r, const void *key, size_t len)
{
    return key_scope_match(r->keys, key, len, nullptr);
}

bool store_policy_admits(const struct store_policy *p, const void *zone,
                         size_t len)
{
    for (size_t i = 0; i < p->servers.count; i++) {
        const char *name = p->servers.names[i];
        if (strlen(name) == len && memcmp(name, zone, len) == 0) {
            return true;
        }
    }
    return p->servers.count == 0;
}

static void add_rule(struct store_care *c, const struct store_rule *r)
{
    if (r->hold && c->hold_by == NULL) {
        c->hold_by = r;
    }
    if (r->minimum_ms > c->minimum_ms) {
        c->minimum_ms = r->minimum_ms;
        c->minimum_by = r;
    }
    c->mode = r->mode > c->mode ? r->mode : c->mode;
    if (r->maximum_ms != 0 &&
        (c->maximum_ms == 0 || r->maximum_ms < c->maximum_ms)) {
        c->maximum_ms = r->maximum_ms;
        c->maximum_by = r;
    }
    if (r->maximum_ms != 0 && r->at_end > c->at_end) {
        c->at_end = r->at_end;
    }
    if (r->versions_said &&
        (c->versions_by == NULL || r->versions < c->versions)) {
        c->versions = r->versions;
        c->versions_by = r;
    }
}

void store_policy_care(const struct store_policy *p, const void *key,
                       size_t key_len, struct store_care *out)
{
    *out = (struct store_care){.minimum_ms = 0};
    for (size_t i = 0; p != NULL && i < p->count; i++) {
        if (is_about(&p->rules[i], key, key_len)) {
            add_rule(out, &p->rules[i]);
        }
    }
}

static struct version_lock lock_of(const struct store_care *c,
                                   uint64_t modified_ms)
{
    uint64_t until_ms = modified_ms + c->minimum_ms;

    return (struct version_lock){
        .hold = c->hold_by != NULL,
        .compliance_ms = c->mode == STORE_MODE_COMPLIANCE ? until_ms : 0,
        .governance_ms = c->mode == STORE_MODE_GOVERNANCE ? until_ms : 0};
}

struct version_lock store_policy_lock(const struct store_policy *p,
                                      const void *key, size_t key_len,
                                      uint64_t modified_ms)
{
    struct store_care care;

    store_policy_care(p, key, key_len, &care);
    return lock_of(&care, modified_ms);
}

/* No key of a rule is locked less than its sample. */
struct version_lock store_policy_unlocks(const struct store_rule *rule,
                                         const struct store_policy *new)
{
    struct store_care alone = {.minimum_ms = 0};

    add_rule(&alone, rule);
    return version_lock_beyond(
        lock_of(&alone, 0),
        store_policy_lock(new, rule->sample, strlen(rule->sample), 0), 0);
}

bool store_policy_ends_lock(const struct store_rule *rule,
                            const struct store_policy *new)
{
    static const struct version_lock none;

    return version_lock_exceeds(store_policy_unlocks(rule, new), none, 0);
}

static void judge_kept(const struct store_care *c,
                       const struct store_version *v, uint64_t now_ms,
                       struct store_verdict *out)
{
    struct version_lock all =
        version_lock_union(v->own, lock_of(c, v->modified_ms));
    uint64_t until_ms = version_lock_until(all, false, now_ms);

    if (all.hold) {
        out->kept = STORE_KEPT_HOLD;
        out->kept_by = v->own.hold ? NULL : c->hold_by;
    } else if (until_ms != 0) {
        bool own = until_ms == version_lock_until(v->own, false, now_ms);
        out->kept = STORE_KEPT_RETENTION;
        out->until_ms = until_ms;
        out->mode = until_ms == all.compliance_ms ? STORE_MODE_COMPLIANCE
                                                  : STORE_MODE_GOVERNANCE;
        out->kept_by = own ? NULL : c->minimum_by;
    }
}

/* Does @a decide before @b at @age_ms? Names differ, so one always does. */
static bool recodes_first(const struct store_rule *a,
                          const struct store_rule *b, uint64_t age_ms)
{
    bool due = a->recode_ms <= age_ms;

    if (due != (b->recode_ms <= age_ms)) {
        return due;
    }
    if (a->recode_ms != b->recode_ms) {
        return (a->recode_ms > b->recode_ms) == due;
    }
    return strcmp(a->name, b->name) < 0;
}

const struct store_rule *store_policy_recode(const struct store_policy *p,
                                             const void *key, size_t key_len,
                                             uint64_t age_ms)
{
    const struct store_rule *first = NULL;

    for (size_t i = 0; p != NULL && i < p->count; i++) {
        const struct store_rule *r = &p->rules[i];
        if (r->recode_ms > 0 && is_about(r, key, key_len) &&
            (first == NULL || recodes_first(r, first, age_ms))) {
            first = r;
        }
    }
    return first;
}

static bool is_surplus(const struct store_care *c,
                       const struct store_version *v)
{
    size_t uncounted = v->is_marker ? 0 : v->newer_markers;

    return !v->is_latest && c->versions_by != NULL &&
           v->newer >= c->versions + uncounted;
}

void store_policy_judge(const struct store_policy *p,
                        const struct store_version *v, uint64_t now_ms,
                        struct store_verdict *out)
{
    struct store_care c;

    *out = (struct store_verdict){.kept = STORE_KEPT_NOT};
    store_policy_care(p, v->key, strlen(v->key), &c);
    if (!v->is_marker) {
        judge_kept(&c, v, now_ms, out);
        out->recoded_by = store_policy_recode(
            p, v->key, strlen(v->key),
            now_ms > v->modified_ms ? now_ms - v->modified_ms : 0);
    }
    if (out->recoded_by != NULL) {
        out->recode_ms = v->modified_ms + out->recoded_by->recode_ms;
    }
    if (c.maximum_by != NULL) {
        out->ends_ms = v->modified_ms + c.maximum_ms;
        out->at_end = c.at_end;
        out->ended_by = c.maximum_by;
    }
    if (is_surplus(&c, v) &&
        (out->ends_ms == 0 || v->since_ms < out->ends_ms)) {
        out->ends_ms = v->since_ms;
        out->at_end = STORE_END_DELETE;
        out->ended_by = c.versions_by;
    }
}

/* Is each recipient of the envelope one that the rule names? */
static bool is_for(const struct store_rule *r, const struct object_facts *f)
{
    const size_t hex = 2 * OBJECT_RECIPIENT;
    uint8_t id[OBJECT_RECIPIENT];
    size_t at = 0;
    bool known = f->recipients_len > 0;

    while (known && at < f->recipients_len) {
        known = f->recipients_len - at >= hex &&
                text_unhex(f->recipients + at, hex, id, sizeof id);
        bool named = false;
        for (size_t i = 0; known && i < r->recipient_count; i++) {
            named = named || memcmp(r->recipients[i], id, sizeof id) == 0;
        }
        known = known && named;
        at += hex + 1; /* and a comma */
    }
    return known;
}

static bool is_sealed(const struct store_rule *r, const struct object_facts *f)
{
    switch (r->sealing) {
        case STORE_SEALING_NONE:
            return true;
        case STORE_SEALING_AT_REST:
            return f->by_cluster || f->by_client || f->envelope;
        case STORE_SEALING_CLUSTER:
            return f->by_cluster &&
                   (r->key == NULL ||
                    (strlen(r->key) == f->master_len &&
                     memcmp(r->key, f->master, f->master_len) == 0));
        case STORE_SEALING_END_TO_END:
            return f->envelope && (r->recipient_count == 0 || is_for(r, f));
    }
    CHECK(false);
    return false;
}

const struct store_rule *store_policy_unsealed(const struct store_policy *p,
                                               const void *key, size_t key_len,
                                               const struct object_facts *f)
{
    for (size_t i = 0; p != NULL && i < p->count; i++) {
        const struct store_rule *r = &p->rules[i];
        if (is_about(r, key, key_len) && !is_sealed(r, f)) {
            return r;
        }
    }
    return NULL;
}

static bool has_word(const struct store_words *w, const char *text, size_t len)
{
    for (size_t i = 0; text != NULL && i < w->count; i++) {
        if (strlen(w->items[i]) == len && memcmp(w->items[i], text, len) == 0) {
            return true;
        }
    }
    return w->count == 0;
}

const struct store_rule *store_policy_aimless(const struct store_policy *p,
                                              const void *key, size_t key_len,
                                              const struct object_facts *f)
{
    for (size_t i = 0; p != NULL && i < p->count; i++) {
        const struct store_rule *r = &p->rules[i];
        if (is_about(r, key, key_len) &&
            !has_word(&r->purposes, f->purpose, f->purpose_len)) {
            return r;
        }
    }
    return NULL;
}

const struct store_rule *store_policy_readable(const struct store_policy *p,
                                               const void *key, size_t key_len)
{
    for (size_t i = 0; p != NULL && i < p->count; i++) {
        const struct store_rule *r = &p->rules[i];
        size_t above;
        if (r->names_sealed && key_scope_match(r->keys, key, key_len, &above) &&
            !seal_name_formed((const char *)key + above, key_len - above)) {
            return r;
        }
    }
    return NULL;
}

/* A folder's sealed name depends on the folders above it, so below a star not
 * even a sealed name stands for more than one folder. */
static bool may_be_sealed(const char *sample)
{
    static const char stars[] = {KEY_SAMPLE_ANY, '/', '\0'};
    const char *star = strchr(sample, KEY_SAMPLE_ANY);
    size_t len = star != nullptr ? (size_t)(star - sample) : strlen(sample);

    return seal_name_formed(sample, len) &&
           sample[len + strspn(sample + len, stars)] == '\0';
}

bool store_policy_hides(const struct store_policy *p, const char *pattern)
{
    char *sample = key_scope_sample(key_pattern(pattern), key_prefix(""));
    bool hides = false;

    CHECK(sample != nullptr);
    for (size_t i = 0; p != nullptr && i < p->count && !hides; i++) {
        size_t above;
        hides =
            p->rules[i].names_sealed &&
            key_scope_match(p->rules[i].keys, sample, strlen(sample), &above) &&
            !may_be_sealed(sample + above);
    }
    free(sample);
    return hides;
}

const struct store_rule *store_policy_closed(const struct store_policy *p,
                                             const char *key, bool below,
                                             const char *user)
{
    size_t user_len = user != NULL ? strlen(user) : 0;

    for (size_t i = 0; p != NULL && i < p->count; i++) {
        const struct store_rule *r = &p->rules[i];
        if (!has_word(&r->openers, user, user_len) &&
            (below ? key_scope_overlaps(r->keys, key_prefix(key))
                   : key_scope_has(r->keys, key))) {
            return r;
        }
    }
    return NULL;
}

/* Like locks, no key of a rule is protected less than its sample. */
bool store_policy_opens_more(const struct store_rule *rule,
                             const struct store_policy *old,
                             const struct store_policy *new)
{
    const char *sample = rule->sample;

    if (rule->openers.count == 0) {
        return false;
    }
    if (store_policy_closed(new, sample, false, NULL) == NULL) {
        return true;
    }
    for (size_t i = 0; i < new->count; i++) {
        const struct store_words *users = &new->rules[i].openers;
        for (size_t k = 0; k < users->count; k++) {
            if (store_policy_closed(old, sample, false, users->items[k]) !=
                    NULL &&
                store_policy_closed(new, sample, false, users->items[k]) ==
                    NULL) {
                return true;
            }
        }
    }
    return false;
}

bool store_policy_seals(const struct store_policy *p, const char *key,
                        const char **master)
{
    bool seals = p != NULL && p->realm != 0;

    *master = NULL;
    for (size_t i = 0; p != NULL && i < p->count; i++) {
        const struct store_rule *r = &p->rules[i];
        seals = seals || r->sealing == STORE_SEALING_AT_REST ||
                r->sealing == STORE_SEALING_CLUSTER;
        if (r->key != NULL && *master == NULL &&
            is_about(r, key, strlen(key))) {
            *master = r->key;
        }
    }
    return seals;
}

enum store_telling store_policy_telling(const struct store_policy *p,
                                        const char *key)
{
    enum store_telling most = STORE_TELLING_UNSAID;

    for (size_t i = 0; p != NULL && i < p->count; i++) {
        const struct store_rule *r = &p->rules[i];
        if (r->telling > most &&
            (key == NULL || is_about(r, key, strlen(key)))) {
            most = r->telling;
        }
    }
    return most;
}

bool store_policy_ends(const struct store_policy *p)
{
    for (size_t i = 0; p != NULL && i < p->count; i++) {
        if (p->rules[i].maximum_ms > 0 || p->rules[i].versions_said) {
            return true;
        }
    }
    return false;
}

bool store_policy_has_patterns(const struct store_policy *p)
{
    for (size_t i = 0; p != nullptr && i < p->count; i++) {
        if (p->rules[i].keys.is_pattern) {
            return true;
        }
    }
    return false;
}

bool store_policy_locks(const struct store_policy *p)
{
    for (size_t i = 0; p != NULL && i < p->count; i++) {
        if (p->rules[i].minimum_ms > 0 || p->rules[i].hold) {
            return true;
        }
    }
    return false;
}

/* Returns the rule whose compliance minimum for @key @new lacks, or NULL. */
static const struct store_rule *weakened_at(const struct store_policy *old,
                                            const struct store_policy *new,
                                            const char *key)
{
    struct store_care was, is;

    store_policy_care(old, key, strlen(key), &was);
    store_policy_care(new, key, strlen(key), &is);
    if (was.mode == STORE_MODE_COMPLIANCE &&
        (is.mode != STORE_MODE_COMPLIANCE || is.minimum_ms < was.minimum_ms)) {
        return was.minimum_by;
    }
    return nullptr;
}

/* A key may have its mode from @rule and its minimum from another rule. With
 * patterns, neither of the two need contain the other. */
static const struct store_rule *weakened_in_overlaps(
    const struct store_policy *old, const struct store_policy *new,
    const struct store_rule *rule)
{
    const struct store_rule *weakened = nullptr;

    for (size_t i = 0; i < old->count && weakened == nullptr; i++) {
        const struct store_rule *other = &old->rules[i];
        if (other->minimum_ms > rule->minimum_ms) {
            char *sample = key_scope_sample(rule->keys, other->keys);
            weakened =
                sample != nullptr ? weakened_at(old, new, sample) : nullptr;
            free(sample);
        }
    }
    return weakened;
}

/* A key's compliance minimum comes from at most two rules, and no key that they
 * share is locked less than their sample. So the samples stand for all keys. */
const struct store_rule *store_policy_weakens(const struct store_policy *old,
                                              const struct store_policy *new)
{
    const struct store_rule *weakened = nullptr;

    for (size_t i = 0; old != nullptr && i < old->count && weakened == nullptr;
         i++) {
        const struct store_rule *rule = &old->rules[i];

        weakened = weakened_at(old, new, rule->sample);
        if (weakened == nullptr && rule->mode == STORE_MODE_COMPLIANCE) {
            weakened = weakened_in_overlaps(old, new, rule);
        }
    }
    return weakened;
}
