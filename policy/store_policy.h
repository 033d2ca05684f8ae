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
 * docs/operate/POLICY.md explains the fields, and docs/policy.schema.json is
 * the schema. Unknown fields are refused, because enforcing only part of a
 * policy would be unsafe.
 *
 * A rule has a literal "prefix" or a "pattern" (base/s3/key_scope.h).
 *
 * All rules that match a key apply, and for each setting the
 * strictest value wins. So the order of the rules does not matter, and adding a
 * rule never weakens the protection of any object. If the most specific rule
 * won instead, a new rule for a longer prefix could silently remove the
 * protection that a general rule gives.
 *
 * Every server evaluates policies when it applies Raft commands to the
 * catalogue (meta/tables/buckets/apply_policy.c), and all must get the same
 * result. So the meaning of a version 1 policy must never change.
 *
 * Pure functions. Threads: any; a policy is never changed once read.
 */
#ifndef GODWIT_POLICY_STORE_POLICY_H
#define GODWIT_POLICY_STORE_POLICY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/s3/key_scope.h"
#include "erasure/geometry.h"
#include "policy/object_facts.h"
#include "policy/version_lock.h"

struct err;

#define STORE_POLICY_BYTES_MAX (32 << 10)
#define STORE_POLICY_RULES_MAX 100
#define STORE_POLICY_NAME_MAX 64
/* The maximum number of entries in a rule's list of users or of purposes. */
#define STORE_POLICY_WORDS_MAX 64
#define STORE_POLICY_WORD_MAX 128
/* The maximum number of names in each list of the policy's "redact" field. That
 * field says which metadata fields and JSON members a device must remove from
 * an object. */
#define STORE_POLICY_REDACT_MAX 32
/* The maximum size of the policy's whole "redact" field, encoded as JSON. */
#define STORE_POLICY_REDACT_BYTES 1024
/* The maximum number of public keys that a rule may list. An object cannot be
 * encrypted to more recipients than this. */
#define STORE_POLICY_RECIPIENTS_MAX 8
/* The format (meta/format.h) from which rules and erasures have patterns. */
constexpr uint32_t STORE_PATTERNS_FORMAT = 15;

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

/* The audit level that a rule demands. The level determines which requests are
 * written to the audit log, and it applies even if the store's own audit level
 * is lower. The values match those in meta/tables/audit/audit_entry.h. */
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
    char *name;
    struct key_scope keys; /* its prefix or pattern, whose text it owns */
    /* A key that only those rules match which match all of @keys. For a prefix,
     * it is that prefix. */
    char *sample;
    /* The shortest and the longest time for which an object version is kept. 0
     * means that the rule sets no such limit. */
    uint64_t minimum_ms, maximum_ms;
    enum store_mode mode; /* applies to the minimum */
    bool hold;
    bool versions_said;
    uint32_t versions; /* noncurrent versions to keep per key */
    enum store_end at_end;
    /* The kind of encryption that objects must have. */
    enum store_sealing sealing;
    /* With STORE_SEALING_CLUSTER, the master key to use; NULL allows any. */
    char *key;
    /* If the rule requires STORE_SEALING_END_TO_END, an object may be encrypted
     * only to the public keys whose ids are listed here. An empty list allows
     * any key. */
    uint8_t recipients[STORE_POLICY_RECIPIENTS_MAX][OBJECT_RECIPIENT];
    size_t recipient_count;
    /* If the rule requires STORE_SEALING_CLUSTER, only the users in this list
     * may decrypt objects. If the list is empty, every user who may read an
     * object may also decrypt it. */
    struct store_words openers;
    /* An upload must name one of these purposes, unless the list is empty. */
    struct store_words purposes;
    /* True if object keys must be encrypted. This applies to the part of each
     * key that follows the rule's prefix (a sealed name, see
     * docs/internals/SEAL.md). */
    bool names_sealed;
    enum store_telling telling;
    /* When a version reaches the age @recode_ms, it is rewritten with the
     * erasure code @recode. If @recode_ms is 0, the rule does not rewrite
     * versions. */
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
    /* @data lists the zones in which the bucket's shards must be stored (data
     * residency). An empty list allows any zone. @realm is a hash of these zone
     * names, or 0 if the list is empty (erasure/map.h). */
    struct store_zones data;
    uint32_t realm;
    /* The zones in which the cluster's servers are allowed to run. An empty
     * list allows any zone. The policy document has three lists of zones, named
     * "catalogue", "keys" and "repair". This field is their intersection,
     * because every server has the whole catalogue and may take part in
     * repairs, and so must satisfy all three lists. */
    struct store_zones servers;
    bool catalogue_confined, keys_confined; /* the document has these lists */
    bool strict; /* they also bind what is sent to remotes and event targets */
    /* The name of the metadata field that identifies the person whose data an
     * object contains (the data subject), or NULL. */
    char *subject;
    /* Lists the metadata fields and JSON members that an edge device must
     * remove before it encrypts an object. The value is canonical JSON of the
     * form {"metadata":[...],"json":[...]}, or NULL if there is nothing to
     * remove. */
    char *redact;
    struct store_rule *rules;
    size_t count;
    /* A hash of all rules that change the erasure code of old versions, or 0 if
     * there are no such rules. */
    uint32_t recodes;
};

/* Parses a policy. Returns ERR_BAD_INPUT for an invalid policy, with a message
 * that gives the path of the wrong field, as in "rules[1].retention.minimum:
 * ...". Returns ERR_LIMIT if a limit is exceeded. */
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
/* Finds all rules that match @key, and stores their combined effect
 * in @out. If @p is NULL, no rule applies. */
void store_policy_care(const struct store_policy *p, const void *key,
                       size_t key_len, struct store_care *out);

/* Returns what the rules lock of a version of @key that was written at
 * @modified_ms. @p may be NULL. */
struct version_lock store_policy_lock(const struct store_policy *p,
                                      const void *key, size_t key_len,
                                      uint64_t modified_ms);
/* Returns the part of the hold and minimum of @rule that the policy @new, which
 * may be NULL, lacks. The times are ages. */
struct version_lock store_policy_unlocks(const struct store_rule *rule,
                                         const struct store_policy *new);
/* Returns true if there is such a part. */
bool store_policy_ends_lock(const struct store_rule *rule,
                            const struct store_policy *new);

/* The facts about an object version that the rules need, taken from the
 * catalogue. */
struct store_version {
    const char *key;
    uint64_t modified_ms;
    bool is_marker;
    struct version_lock own; /* its Object Lock settings */
    bool is_latest;
    /* For a noncurrent version, the number of newer noncurrent versions. */
    size_t newer;
    uint64_t since_ms; /* when a noncurrent version was replaced */
    /* How many of @newer are delete markers. They take the place of no version
     * with data among those that a rule keeps. */
    size_t newer_markers;
};
enum store_kept { STORE_KEPT_NOT, STORE_KEPT_HOLD, STORE_KEPT_RETENTION };
/* What the policy decides for an object version: whether it must be kept, when
 * it expires, and when its erasure code changes. A legal hold takes precedence
 * over retention, and retention takes precedence over expiry and over requests
 * to erase the version. */
struct store_verdict {
    enum store_kept kept;
    uint64_t until_ms; /* end of the retention */
    /* The retention mode. If both a rule and the version's own Object Lock set
     * a retention, the mode comes from the retention that ends later. */
    enum store_mode mode;
    /* The rule that prevents the version's deletion. It is NULL if the deletion
     * is prevented by the version's own Object Lock settings, or is not
     * prevented at all. */
    const struct store_rule *kept_by;
    uint64_t ends_ms; /* when the version expires; 0: never */
    enum store_end at_end;
    const struct store_rule *ended_by;
    /* When the version is due to be rewritten with the erasure code of the rule
     * @recoded_by. */
    uint64_t recode_ms;
    /* The rule that changes the version's erasure code, or NULL if the version
     * keeps the bucket's erasure code. */
    const struct store_rule *recoded_by;
};
/* Applies the policy to the object version @v, and stores in @out whether it
 * must be kept, when it expires and when its erasure code changes. @now_ms is
 * the cluster's current time. */
void store_policy_judge(const struct store_policy *p,
                        const struct store_version *v, uint64_t now_ms,
                        struct store_verdict *out);

/* Returns the rule that sets the erasure code for an object version with the
 * key @key and the age @age_ms. Each rule that changes the erasure code applies
 * from a certain age. Among the rules that already apply to the version, the
 * function returns the rule with the highest starting age. If the version is
 * too young for every rule, the function returns the rule that will apply
 * first. Returns NULL if no such rule matches @key. */
const struct store_rule *store_policy_recode(const struct store_policy *p,
                                             const void *key, size_t key_len,
                                             uint64_t age_ms);

/* Checks that the object described by @f is encrypted as the rules for @key
 * require. Returns the first rule that the object violates, or NULL. */
const struct store_rule *store_policy_unsealed(const struct store_policy *p,
                                               const void *key, size_t key_len,
                                               const struct object_facts *f);
/* Checks an object's declared purpose (@f->purpose) against the rules for @key.
 * Returns the first rule that does not allow this purpose, or NULL if all rules
 * allow it. */
const struct store_rule *store_policy_aimless(const struct store_policy *p,
                                              const void *key, size_t key_len,
                                              const struct object_facts *f);
/* Checks @key against the rules that require encrypted object names. Such a
 * rule is violated if the part of @key after the rule's prefix does not look
 * encrypted. Returns the first violated rule, or NULL if there is none. */
const struct store_rule *store_policy_readable(const struct store_policy *p,
                                               const void *key, size_t key_len);
/* Returns true if @pattern names a folder that the rules require to be sealed,
 * in a way that no sealed name can match. */
bool store_policy_hides(const struct store_policy *p, const char *pattern);
/* Returns the first rule that forbids @user to decrypt the object @key, or NULL
 * if no rule does. With @below, @key is a prefix. @user is NULL for an
 * anonymous request. */
const struct store_rule *store_policy_closed(const struct store_policy *p,
                                             const char *key, bool below,
                                             const char *user);
/* Returns true if @new, which may be NULL, lets somebody decrypt the keys below
 * the prefix of @rule whom its policy @old does not. */
bool store_policy_opens_more(const struct store_rule *rule,
                             const struct store_policy *old,
                             const struct store_policy *new);
/* Returns true if the server must encrypt an upload of @key even though the
 * client did not ask for encryption. *@master is then the master key to use, or
 * NULL for the default key.
 *
 * The server must encrypt every upload to the bucket, whatever its prefix, in
 * two cases:
 * - A rule requires "at-rest" or "cluster" encryption. Encrypting the objects
 *   outside that rule's prefix as well costs nothing.
 * - The policy restricts data to certain zones. A small unencrypted object
 *   would leave those zones, because such an object is stored in the catalogue,
 *   which is on every server. Encrypted objects are never stored in the
 *   catalogue. */
bool store_policy_seals(const struct store_policy *p, const char *key,
                        const char **master);
/* Returns the audit level that the rules demand for requests on the object
 * @key. For a request on the bucket itself, pass NULL as @key; the result is
 * then the highest level of any rule. */
enum store_telling store_policy_telling(const struct store_policy *p,
                                        const char *key);
/* Returns true if any rule makes versions expire. */
bool store_policy_ends(const struct store_policy *p);
bool store_policy_has_patterns(const struct store_policy *p);
/* Returns true if any rule requires Object Lock. */
bool store_policy_locks(const struct store_policy *p);
/* Checks whether replacing the policy @old with @new would shorten or remove a
 * retention in compliance mode. Returns the rule of @old that would be
 * weakened, or NULL. @new is NULL if the policy is being removed. */
const struct store_rule *store_policy_weakens(const struct store_policy *old,
                                              const struct store_policy *new);

const char *store_mode_text(enum store_mode mode);       /* "compliance" */
const char *store_end_text(enum store_end end);          /* "erase" */
const char *store_sealing_text(enum store_sealing what); /* "end-to-end" */

#endif
