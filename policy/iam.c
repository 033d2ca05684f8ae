/* Judges requests by access policies, which iam_read.c compiled. */
#include "policy/iam.h"

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "policy/condition.h"
#include "policy/iam_policy.h"
#include "policy/pattern.h"

#define ACTION_MAX 64  /* bytes of an action that are hashed */
#define SIEVE_MAX 1200 /* of a resource: every S3 name fits */

enum known { NOT_YET, HOLDS, FAILS };
enum texts { NOT_ASKED, NONE, ONE, MANY }; /* that a key has */

struct asked {
    const struct iam_request *q;
    size_t action_len, resource_len;
    const struct iam_policy *policy;
    struct condition_cache cache;
    uint8_t known[KNOWN_MAX];  /* of the first conditions: enum known */
    uint8_t texts[KEYS_MAX];   /* of the policy's keys: enum texts */
    uint32_t text[KEYS_MAX];   /* hash of the first, */
    size_t text_len[KEYS_MAX]; /* and its bytes */
    /* Hashes of the first so many bytes, and powers of their base. */
    uint32_t action[ACTION_MAX + 1], resource[SIEVE_MAX + 1];
    uint32_t power[SIEVE_MAX + 1];
    size_t action_max, resource_max; /* bytes that were hashed */
};

static bool is_open(const struct iam_request *q, const char *key)
{
    for (size_t i = 0; q->open_keys != NULL && q->open_keys[i] != NULL; i++) {
        const char *part = q->open_keys[i];
        if (part[0] == ':' ? text_ends(key, part) : text_starts(key, part)) {
            return condition_key(q, key) == NULL;
        }
    }
    return false;
}

static const char *value_of(void *arg, const char *key)
{
    const struct iam_key *k = condition_key(arg, key);

    if (k == NULL) {
        return is_open(arg, key) ? pattern_anything : NULL;
    }
    return k->count == 1 ? k->values[0] : NULL;
}

/* Returns true if what is open counts as making @s apply. */
static bool is_assumed(const struct statement *s, const struct iam_request *q)
{
    return q->hopeful != s->deny;
}

static bool same(const char *a, const char *b)
{
    return b != NULL && b[0] != '\0' && strcmp(a, b) == 0;
}

static bool names_provider(const struct statement *s, const char *provider)
{
    bool hit = false;

    for (size_t i = 0; i < s->principal_count && !hit; i++) {
        hit = s->principals[i].who == FEDERATED &&
              same(s->principals[i].id, provider);
    }
    return hit;
}

static bool who_matches(const struct statement *s, const struct iam_request *q)
{
    /* A Deny exempts only those members of an account that it names. */
    bool of_account = s->deny && s->not_principal
                          ? !q->member
                          : !q->unbacked || s->deny || s->not_principal;
    bool hit = q->federated != NULL && names_provider(s, q->federated);
    bool any =
        q->open_principal != NULL && is_assumed(s, q) != s->not_principal;

    if (q->federated != NULL && !s->deny) {
        return hit && !s->not_principal;
    }
    for (size_t i = 0; i < s->principal_count && !hit; i++) {
        const struct principal *p = &s->principals[i];
        hit = p->who == EVERYONE ||
              (p->who == ACCOUNT && of_account && same(p->id, q->account)) ||
              (p->who == PRINCIPAL &&
               (same(p->id, q->principal) || same(p->id, q->other_principal) ||
                same(p->id, q->root_as_user) ||
                (any && text_starts(p->id, q->open_principal)))) ||
              (p->who == CANONICAL && of_account && same(p->id, q->canonical));
    }
    return hit != s->not_principal;
}

/* Hash every beginning of @s up to @max bytes. */
static size_t hash_all(uint32_t *out, const char *s, size_t len, size_t max)
{
    size_t n = len < max ? len : max;

    out[0] = 0;
    for (size_t i = 0; i < n; i++) {
        out[i + 1] = pattern_hash_step(out[i], (uint8_t)s[i]);
    }
    return n;
}

static bool is_unknown_address(const struct iam_request *q, const char *key)
{
    const struct iam_key *k =
        strcmp(key, "aws:sourceip") == 0 ? condition_key(q, key) : nullptr;

    return k != nullptr && strcmp(k->values[0], IAM_UNKNOWN_ADDRESS) == 0;
}

/* How many texts the @i-th key has; a->text is of the first. */
static enum texts ask_key(struct asked *a, size_t i)
{
    if (a->texts[i] == NOT_ASKED) {
        const struct iam_key *k = condition_key(a->q, a->policy->keys[i]);
        const char *text = k != NULL ? k->values[0] : "";
        uint32_t hash = 0;
        size_t len = 0;
        for (; text[len] != '\0'; len++) {
            hash = pattern_hash_step(hash, (uint8_t)text[len]);
        }
        a->text[i] = hash;
        a->text_len[i] = len;
        if (k == nullptr) {
            a->texts[i] = NONE;
        } else if (k->count > 1 || condition_other(a->q, text) != nullptr ||
                   is_unknown_address(a->q, k->name)) {
            a->texts[i] = MANY;
        } else {
            a->texts[i] = ONE;
        }
    }
    return a->texts[i];
}

static bool may_have(struct asked *a, size_t i, uint32_t hash)
{
    enum texts has = ask_key(a, i);

    return has == MANY || (has == ONE && a->text[i] == hash);
}

/* May the resource have @len bytes of this hash at @from? What is longer than
 * was hashed may. */
static inline bool has_part(const struct asked *a, size_t from, uint32_t hash,
                            size_t len)
{
    size_t to = from + len;

    if (to > a->resource_max) {
        return to <= a->resource_len;
    }
    return a->resource[to] - a->resource[from] * a->power[len] == hash;
}

/* ... behind the value of the variable? */
static bool fits_variable(const struct sieve *v, struct asked *a)
{
    size_t key = v->variable - 1u;

    return ask_key(a, key) != ONE || has_part(a, v->head_len + a->text_len[key],
                                              v->behind, v->behind_len);
}

/* May the statement behind @v apply? */
static bool passes(const struct sieve *v, struct asked *a)
{
    if (v->condition > 0 && a->known[v->condition - 1] == FAILS) {
        return false;
    }
    if (v->action_len <= a->action_max ? v->action != a->action[v->action_len]
                                       : v->action_len > a->action_len) {
        return false;
    }
    if (v->head_len <= a->resource_max ? v->head != a->resource[v->head_len]
                                       : v->head_len > a->resource_len) {
        return false;
    }
    if (v->tail_len > a->resource_len ||
        !has_part(a, a->resource_len - v->tail_len, v->tail, v->tail_len) ||
        (v->variable > 0 && !fits_variable(v, a))) {
        return false;
    }
    return v->key == 0 || may_have(a, v->key - 1u, v->text);
}

/* ---- statements ---- */

/* With @counts false, a match that rests on an open variable is none. */
static enum pattern_reach reach_of(const struct pattern *p,
                                   const struct asked *a, bool counts)
{
    const struct iam_request *q = a->q;
    bool open = false;
    enum pattern_reach r =
        q->all_keys || q->any_key
            ? pattern_reach(p, q->resource, value_of, (void *)q, &open)
        : pattern_match(p, q->resource, a->resource_len, value_of, (void *)q,
                        &open)
            ? PATTERN_ALL
            : PATTERN_NONE;

    return open && !counts ? PATTERN_NONE : r;
}

static bool reaches(const struct statement *s, const struct asked *a)
{
    const struct patterns *p = &s->resources;
    bool all = a->q->all_keys != s->deny; /* it must cover all keys, or any */
    const size_t spelt_len = s->deny ? 0 : a->q->spelt_len;
    enum pattern_reach best = PATTERN_NONE;

    if (p->negated && spelt_len > 0) {
        return false;
    }
    for (size_t i = 0; i < p->count && best != PATTERN_ALL; i++) {
        if (p->items[i].literal_len < spelt_len) {
            continue;
        }
        enum pattern_reach r =
            reach_of(&p->items[i], a, is_assumed(s, a->q) != p->negated);
        best = r > best ? r : best;
    }
    if (p->negated) {
        return all ? best == PATTERN_NONE : best != PATTERN_ALL;
    }
    return all ? best == PATTERN_ALL : best != PATTERN_NONE;
}

static bool holds(const struct statement *s, size_t i, struct asked *a)
{
    const struct condition *c = a->policy->shared[i].condition;
    bool open, yes;

    if (i < KNOWN_MAX && a->known[i] != NOT_YET) {
        return a->known[i] == HOLDS;
    }
    if (is_unknown_address(a->q, condition_key_name(c))) {
        return s->deny;
    }
    open = is_open(a->q, condition_key_name(c));
    yes = condition_holds(c, a->q, &a->cache, value_of, (void *)a->q, &open);
    if (i < KNOWN_MAX && !open) {
        a->known[i] = yes ? HOLDS : FAILS;
    }
    return open ? is_assumed(s, a->q) : yes;
}

static bool applies(const struct statement *s, struct asked *a)
{
    bool yes = false;

    for (size_t i = 0; i < s->actions.count && !yes; i++) {
        yes = pattern_match(&s->actions.items[i], a->q->action, a->action_len,
                            NULL, NULL, NULL);
    }
    yes = yes != s->actions.negated &&
          (s->resources.items == NULL || reaches(s, a)) &&
          (!s->has_principal || who_matches(s, a->q));
    for (size_t i = 0; i < s->condition_count && yes; i++) {
        yes = holds(s, s->conditions[i], a);
    }
    return yes;
}

struct iam_verdict iam_explain(const struct iam_policy *p,
                               const struct iam_request *q)
{
    bool many = q->all_keys || q->any_key || q->open_keys != NULL;
    MEM_UNZEROED struct asked a;

    a.q = q;
    a.policy = p;
    memset(a.known, NOT_YET, sizeof a.known);
    memset(a.texts, NOT_ASKED, sizeof a.texts);
    a.action_len = strlen(q->action);
    a.resource_len = strlen(q->resource);
    a.cache = (struct condition_cache){0};
    a.action_max = hash_all(a.action, q->action, a.action_len, ACTION_MAX);
    a.resource_max =
        hash_all(a.resource, q->resource, a.resource_len, SIEVE_MAX);
    a.power[0] = 1;
    for (size_t i = 0; i < a.resource_max; i++) {
        a.power[i + 1] = a.power[i] * PATTERN_HASH_BASE;
    }
    for (size_t i = 0; i < p->count; i++) {
        const struct statement *s = p->order[i];
        if ((many || passes(&p->sieves[i], &a)) && applies(s, &a)) {
            return (struct iam_verdict){s->deny ? IAM_DENY : IAM_ALLOW,
                                        s->label, s->any_owner};
        }
    }
    return (struct iam_verdict){.effect = IAM_NOTHING};
}

bool iam_is_public(const struct iam_policy *p)
{
    for (size_t i = p->denials; i < p->count; i++) {
        const struct statement *s = p->order[i];
        bool open = s->not_principal;
        for (size_t k = 0; k < s->principal_count && !open; k++) {
            open = s->principals[k].who == EVERYONE;
        }
        for (size_t k = 0; k < s->condition_count && open; k++) {
            open = !condition_confines(p->shared[s->conditions[k]].condition);
        }
        if (open) {
            return true;
        }
    }
    return false;
}
