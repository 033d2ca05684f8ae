/* store_policy.h: a bucket's rules for retention, privacy and residency.
 *
 * Each bucket can have one JSON document, stored as its configuration
 * STORE_POLICY:
 *
 *     {"version":1, "bucket":"clinic", "rules":[
 *         {"name":"records", "prefix":"records/",
 *          "retention":{"minimum":"10y", "mode":"compliance"},
 *          "privacy":{"sealing":"cluster"}}]}
 *
 * docs/POLICY.md explains the fields, and docs/policy.schema.json is the
 * schema. Unknown fields are refused, because enforcing only part of a policy
 * would be unsafe.
 *
 * All rules whose prefix matches a key apply, and in each respect the strictest
 * wins. So their order does not matter, and adding a rule never releases
 * anything. If the most specific rule won instead, a new rule for a longer
 * prefix could silently release what a general rule protects.
 *
 * The catalogue evaluates policies when it applies commands
 * (meta/apply/apply_policy.c), so the meaning of version 1 must never change.
 *
 * Pure functions. Threads: any; a policy is never changed once read.
 */
#ifndef GODWIT_POLICY_STORE_POLICY_H
#define GODWIT_POLICY_STORE_POLICY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "erasure/geometry.h"
#include "policy/object_facts.h"

struct err;

#define STORE_POLICY_BYTES_MAX (32 << 10)
#define STORE_POLICY_RULES_MAX 100
#define STORE_POLICY_NAME_MAX 64
/* The most users or purposes in one list. */
#define STORE_POLICY_WORDS_MAX 64
#define STORE_POLICY_WORD_MAX 128
/* The most names in each list of what to redact. */
#define STORE_POLICY_REDACT_MAX 32
/* The total size of those lists, as JSON. */
#define STORE_POLICY_REDACT_BYTES 1024
#define STORE_POLICY_RECIPIENTS_MAX 8 /* the limit of a sealed object */

enum store_mode {
    STORE_MODE_NONE,
    STORE_MODE_GOVERNANCE, /* can be bypassed with permission */
    STORE_MODE_COMPLIANCE, /* cannot be bypassed or weakened */
};

enum store_end {
    STORE_END_DELETE,
    STORE_END_ERASE, /* erased, with a receipt */
};

enum store_sealing {
    STORE_SEALING_NONE,
    STORE_SEALING_AT_REST,    /* any encryption */
    STORE_SEALING_CLUSTER,    /* encrypted with one of the cluster's keys */
    STORE_SEALING_END_TO_END, /* encrypted by the client, before upload */
};

/* Which access decisions are audited, regardless of the store's own level. The
 * values match meta/command/audit_entry.h. */
enum store_telling {
    STORE_TELLING_UNSAID,
    STORE_TELLING_DENIED,
    STORE_TELLING_WRITES, /* writes and denied requests */
    STORE_TELLING_ALL,
};

struct store_words {
    char **items;
    size_t count;
};

struct store_rule {
    char *name, *prefix;
    /* Retention; 0 means not set. */
    uint64_t minimum_ms, maximum_ms;
    enum store_mode mode; /* applies to the minimum */
    bool hold;
    bool versions_said;
    uint32_t versions; /* noncurrent versions to keep per key */
    enum store_end at_end;
    /* Privacy. */
    enum store_sealing sealing;
    /* With STORE_SEALING_CLUSTER, the master key to use; NULL allows any. */
    char *key;
    /* With STORE_SEALING_END_TO_END, the only allowed recipients. An empty list
     * allows any. */
    uint8_t recipients[STORE_POLICY_RECIPIENTS_MAX][OBJECT_RECIPIENT];
    size_t recipient_count;
    /* With STORE_SEALING_CLUSTER, the only users who may decrypt. If the list
     * is empty, everyone who may read may also decrypt. */
    struct store_words openers;
    /* An upload must name one of these purposes, unless the list is empty. */
    struct store_words purposes;
    bool names_sealed; /* the key after the prefix must be sealed */
    enum store_telling telling;
    /* Versions that reach this age are rewritten with the erasure code @recode;
     * 0 means not set. */
    uint64_t recode_ms;
    struct ec_policy recode;
};

#define STORE_POLICY_ZONES_MAX 16

struct store_zones {
    char *names[STORE_POLICY_ZONES_MAX]; /* in ascending order */
    size_t count;
};

struct store_policy {
    char *bucket;
    /* Residency: the zones in which shards must be stored; empty means
     * anywhere. The realm is a hash of the names, or 0 if there are none
     * (erasure/map.h). */
    struct store_zones data;
    uint32_t realm;
    /* The zones in which every server must be; empty means anywhere. It is the
     * intersection of the policy's zone lists "catalogue", "keys" and "repair",
     * because every server has the whole catalogue and may take part in
     * repairs. */
    struct store_zones servers;
    char *subject; /* metadata field that names the data's subject, or NULL */
    /* What devices remove before sealing, as canonical JSON:
     * {"metadata":[...],"json":[...]}. NULL if nothing. */
    char *redact;
    struct store_rule *rules;
    size_t count;
    uint32_t recodes; /* a hash of all recode rules; 0 if there are none */
};

/* Parses a policy. ERR_BAD_INPUT names the field by its path, as in
 * "rules[1].retention.minimum: ...". Returns ERR_LIMIT if a limit is exceeded.
 */
int store_policy_read(const void *p, size_t len, struct store_policy **out,
                      struct err *err);
void store_policy_free(struct store_policy *p); /* accepts NULL */

/* Returns true if the policy allows a server of the cluster to be in this zone.
 */
bool store_policy_admits(const struct store_policy *p, const void *zone,
                         size_t len);

/* The combined effect of all rules on one key. Each field named *_by points to
 * the rule that decided the value, or is NULL if no rule did. */
struct store_care {
    uint64_t minimum_ms;
    enum store_mode mode;
    const struct store_rule *minimum_by, *hold_by;
    uint64_t maximum_ms; /* 0: none */
    enum store_end at_end;
    const struct store_rule *maximum_by;
    uint32_t versions;
    const struct store_rule *versions_by;
};
/* Combines the rules for @key. If @p is NULL, no rule applies. */
void store_policy_care(const struct store_policy *p, const void *key,
                       size_t key_len, struct store_care *out);

/* An object version, as the catalogue has it. */
struct store_version {
    const char *key;
    uint64_t modified_ms;
    bool is_marker, hold;
    enum store_mode mode; /* mode of the version's own retention */
    uint64_t retain_ms;   /* end of the version's own retention */
    bool is_latest;
    /* For a noncurrent version, the number of newer noncurrent versions. */
    size_t newer;
    uint64_t since_ms; /* when a noncurrent version was replaced */
};
enum store_kept { STORE_KEPT_NOT, STORE_KEPT_HOLD, STORE_KEPT_RETENTION };
/* What happens to a version. A hold overrides retention; retention overrides
 * expiry and erasure requests. */
struct store_verdict {
    enum store_kept kept;
    uint64_t until_ms;    /* end of the retention */
    enum store_mode mode; /* mode of the longest retention */
    /* The rule that retains the version, or NULL if the version's own Object
     * Lock does. */
    const struct store_rule *kept_by;
    uint64_t ends_ms; /* when the version expires; 0: never */
    enum store_end at_end;
    const struct store_rule *ended_by;
    uint64_t recode_ms; /* when recoded_by starts to apply */
    /* The recode rule; NULL if the bucket's erasure code applies. */
    const struct store_rule *recoded_by;
};
/* Decides what happens to @v. @now_ms is the cluster's time. */
void store_policy_judge(const struct store_policy *p,
                        const struct store_version *v, uint64_t now_ms,
                        struct store_verdict *out);

/* Returns the recode rule for a version of this age. That is the rule with the
 * highest age that the version has reached or, if it has reached none, the next
 * one due. Returns NULL if no rule will ever apply. */
const struct store_rule *store_policy_recode(const struct store_policy *p,
                                             const void *key, size_t key_len,
                                             uint64_t age_ms);

/* Returns the first rule that the object's sealing would violate, or NULL. */
const struct store_rule *store_policy_unsealed(const struct store_policy *p,
                                               const void *key, size_t key_len,
                                               const struct object_facts *f);
/* Returns the first rule that does not list the object's purpose, or NULL. */
const struct store_rule *store_policy_aimless(const struct store_policy *p,
                                              const void *key, size_t key_len,
                                              const struct object_facts *f);
/* Returns the first rule that @key violates by not being a sealed name, or
 * NULL. */
const struct store_rule *store_policy_readable(const struct store_policy *p,
                                               const void *key, size_t key_len);
/* Returns the first rule that forbids decrypting @key for @user, or NULL. A
 * NULL @user is anonymous. */
const struct store_rule *store_policy_closed(const struct store_policy *p,
                                             const char *key, const char *user);
/* Returns true if an upload that requests no encryption must be encrypted
 * anyway. *@master is then the master key to use, or NULL for the default one.
 * If any rule requires encryption, the whole bucket gets it, because that costs
 * nothing. Residency also implies encryption, because only unencrypted objects
 * are stored in the catalogue. */
bool store_policy_seals(const struct store_policy *p, const char *key,
                        const char **master);
/* Returns the audit level for requests on @key. A NULL @key means the bucket
 * itself, to which all rules apply. */
enum store_telling store_policy_telling(const struct store_policy *p,
                                        const char *key);
/* Returns true if any rule makes versions expire. */
bool store_policy_ends(const struct store_policy *p);
/* Returns true if any rule requires Object Lock. */
bool store_policy_locks(const struct store_policy *p);
/* Returns a compliance rule of @old that @new would weaken, or NULL. A NULL
 * @new removes the policy. */
const struct store_rule *store_policy_weakens(const struct store_policy *old,
                                              const struct store_policy *new);

const char *store_mode_text(enum store_mode mode);       /* "compliance" */
const char *store_end_text(enum store_end end);          /* "erase" */
const char *store_sealing_text(enum store_sealing what); /* "end-to-end" */

#endif
