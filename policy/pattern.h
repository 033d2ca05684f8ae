/* pattern.h: compiled patterns of policies: literals, '*', '?', ${variables}.
 *
 * Most mismatches occur in a pattern's literal prefix, so that is compared
 * first, as plain bytes.
 *
 * Threads: never changed once made; any may match.
 */
#ifndef GODWIT_POLICY_PATTERN_H
#define GODWIT_POLICY_PATTERN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;

#define PATTERN_WILD 1 /* '*' and '?' are wildcards */
#define PATTERN_VARS 2 /* ${...} is a variable */
#define PATTERN_FOLD 4 /* ASCII case does not count; given in lower case */

struct pattern {
    char *literal; /* up to the first wildcard or variable */
    size_t literal_len;
    uint16_t *rest; /* bytes, or a code from 256; NULL: none */
    size_t rest_len;
    char **vars;     /* keys, in lower case */
    char **defaults; /* NULL: none */
    size_t var_count;
    int flags;
    size_t tail_len; /* literal bytes behind the last wildcard or variable */
};

/* Returns the value of a variable, or NULL if it has none. */
typedef const char *pattern_value_fn(void *arg, const char *key);

/* Compiles a pattern. Returns ERR_BAD_INPUT for a malformed variable, and
 * ERR_LIMIT if it is too long. */
int pattern_make(struct pattern *p, const char *s, int flags, struct err *err);
void pattern_free(struct pattern *p);

/* Returns true if @s matches. If a needed variable has no value, it returns
 * false and sets *@unknown, unless that is NULL. */
bool pattern_match(const struct pattern *p, const char *s, size_t len,
                   pattern_value_fn *value, void *arg, bool *unknown);
/* The hash and length of a literal that every matching text contains. Both are
 * 0 if there is none. */
struct pattern_part {
    uint32_t hash;
    uint16_t len;
};
/* pattern_head returns the literal prefix, and pattern_tail the literal suffix,
 * which a fully literal pattern lacks. If a variable follows the prefix,
 * pattern_behind sets *@key to its name and returns the literal after it;
 * otherwise *@key is NULL. */
struct pattern_part pattern_head(const struct pattern *p);
struct pattern_part pattern_tail(const struct pattern *p);
struct pattern_part pattern_behind(const struct pattern *p, const char **key);

/* Adds one byte to a hash that starts at 0. A collision only costs a
 * comparison. The hash is a polynomial, so that of bytes i to j is hash(first
 * j) - hash(first i) * BASE^(j - i). */
#define PATTERN_HASH_BASE 16777619u

static inline uint32_t pattern_hash_step(uint32_t h, uint8_t c)
{
    return h * PATTERN_HASH_BASE + c + 1;
}

/* Returns true if the pattern has no wildcards and no variables. */
bool pattern_is_literal(const struct pattern *p);

#endif
