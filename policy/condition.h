/* condition.h: one operator over one key of a policy's Condition.
 *
 * Source: AWS IAM User Guide, "IAM JSON policy elements: Condition operators".
 * Threads: never changed once made; any may judge.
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

/* What the conditions of one decision share: {0} at its start. */
struct condition_cache {
    const char *ip_text; /* NULL: none was read */
    bool ip_good;
    struct condition_ip ip;
    const char *key; /* the last that was looked up, and what was found */
    const struct iam_key *found;
};

/* What the context says of a key, in lower case; NULL: nothing. */
const struct iam_key *condition_key(const struct iam_request *q,
                                    const char *name);

/* What @value, one of the context's, is called too; NULL: nothing else. */
const char *condition_other(const struct iam_request *q, const char *value);

/* @operator: "ForAnyValue:StringLikeIfExists"; @values: a scalar or an array
 * of them. @vars: are ${variables} understood? */
int condition_make(const char *operator, const char * key,
                   const struct json_node *values, bool vars,
                   struct condition **out, struct err *err);
void condition_free(struct condition *c);

/* @unknown is set when a negated operator holds only because a variable had no
 * value. */
bool condition_holds(const struct condition *c, const struct iam_request *q,
                     struct condition_cache *cache, pattern_value_fn *value,
                     void *arg, bool *unknown);

/* Does it hold only where a key has one certain text? Gives the key, in lower
 * case, and the hash of that text (pattern_hash_step). */
bool condition_is_exact(const struct condition *c, const char **key,
                        uint32_t *hash);

/* Does it hold the asker to fixed networks, accounts, VPCs or ARNs, as S3's
 * meaning of "public" wants? */
bool condition_confines(const struct condition *c);

#endif
