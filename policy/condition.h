/* condition.h: one test in a policy's Condition: an operator and a key.
 *
 * Source: AWS IAM User Guide, "IAM JSON policy elements: Condition operators".
 * Threads: any may evaluate a condition, which is immutable.
 */
#ifndef GODWIT_POLICY_CONDITION_H
#define GODWIT_POLICY_CONDITION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "policy/iam.h"
#include "policy/pattern.h"

struct err;
struct json_node;
struct condition;

struct condition_ip {
    uint8_t bytes[16];
    int family; /* AF_INET or AF_INET6 */
    unsigned bits;
};

/* Parses an address or a network, such as "10.0.0.0/8". An IPv4-mapped IPv6
 * address becomes IPv4. Returns false if @s is neither. */
bool condition_ip_parse(const char *s, struct condition_ip *out);
/* Returns true if the network @net contains @a. */
bool condition_ip_within(const struct condition_ip *net,
                         const struct condition_ip *a);

/* A cache shared by the conditions of one decision. It must start zeroed. */
struct condition_cache {
    const char *ip_text; /* the last address parsed, or NULL */
    bool ip_good;
    struct condition_ip ip;
    const char *key; /* the last key looked up, and the result of that lookup */
    const struct iam_key *found;
};

/* Looks up the lower-case key @name in the request's context. Returns NULL if
 * it is absent. */
const struct iam_key *condition_key(const struct iam_request *q,
                                    const char *name);

/* Returns an alias of the context value @value, such as a second ARN of the
 * same principal, or NULL if it has none. */
const char *condition_other(const struct iam_request *q, const char *value);

/* Compiles a condition. @operator is a name such as
 * "ForAnyValue:StringLikeIfExists", and @values a scalar or an array. @vars
 * enables ${variables}. */
int condition_make(const char *operator, const char * key,
                   const struct json_node *values, bool vars,
                   struct condition **out, struct err *err);
void condition_free(struct condition *c);

/* Evaluates a condition. If a negated operator uses a policy variable that has
 * no value, the result is unreliable, and *@unknown is set. */
bool condition_holds(const struct condition *c, const struct iam_request *q,
                     struct condition_cache *cache, pattern_value_fn *value,
                     void *arg, bool *unknown);

/* Returns true if the condition holds only when one key has one exact value. It
 * then sets *@key to that key in lower case, and *@hash to the value's hash
 * (pattern_hash_step). */
bool condition_is_exact(const struct condition *c, const char **key,
                        uint32_t *hash);

/* Returns true if the condition limits callers to fixed networks, accounts,
 * VPCs or ARNs, so that S3 does not count the statement as public. */
bool condition_confines(const struct condition *c);

#endif
