/* iam_policy.h: an access policy as iam_read.c compiles it from its documents
 * and as iam.c judges requests by it. For these two files only.
 */
#ifndef GODWIT_POLICY_IAM_POLICY_H
#define GODWIT_POLICY_IAM_POLICY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "policy/condition.h"
#include "policy/pattern.h"

#define KNOWN_MAX 256 /* conditions whose outcome a decision remembers */
#define KEYS_MAX 16   /* keys that sieves look at */

struct patterns {
    struct pattern *items;
    size_t count;
    bool negated; /* NotAction, NotResource */
};

enum who { EVERYONE, ACCOUNT, PRINCIPAL, CANONICAL, FEDERATED, NOBODY };

struct principal {
    enum who who;
    char *id;
};

struct statement {
    char *label;
    bool deny;
    bool any_owner; /* an Allow with IAM_SID_ANY_OWNER */
    bool has_principal;
    bool not_principal;
    struct principal *principals;
    size_t principal_count;
    struct patterns actions, resources;
    size_t *conditions; /* indexes of the policy's */
    size_t condition_count;
};

/* Statements often share a condition: each is kept, and judged, once. */
struct shared {
    struct condition *condition;
    char *text; /* version, operator, key and values */
    uint32_t hash;
};

/* What rules a statement out without a look at it; the lengths 0: nothing. Of
 * statements with one action and one resource, as most have. */
struct sieve {
    uint32_t action, head, tail, behind; /* hashes (pattern.h), */
    uint16_t action_len, head_len, tail_len, behind_len; /* of so many bytes */
    uint16_t variable;  /* that @behind follows: its key, plus 1; 0: none */
    uint16_t condition; /* index of its first one, plus 1; 0: none */
    uint16_t key;       /* ... which holds this one, plus 1, to a text; or 0 */
    uint32_t text;      /* hash of that */
};

struct iam_policy {
    struct statement *statements; /* as written */
    size_t count;
    struct sieve *sieves; /* as order */
    struct shared *shared;
    size_t shared_count;
    const char *keys[KEYS_MAX]; /* that sieves look at */
    size_t key_count;
    const struct statement **order; /* denials first */
    size_t denials;
    uint64_t asks; /* iam_asks */
};

#endif
