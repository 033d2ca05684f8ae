/* key_scope.h: the keys that a rule, an erasure or a reader is about.
 *
 * A scope is a literal prefix or a pattern. A pattern is a path of folders, of
 * which some are a lone star. A star stands for exactly one folder, whose name
 * is not empty. A scope says which of the two it is, because keys may contain
 * stars, and a stored prefix must keep its meaning.
 *
 * The catalogue applies commands by these functions, so what a pattern matches
 * must never change. They are safe for any text, but promise their results only
 * for patterns that key_pattern_validate accepts.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_BASE_KEY_SCOPE_H
#define GODWIT_BASE_KEY_SCOPE_H

#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

constexpr size_t KEY_SCOPE_MAX = 1024; /* bytes, as a key has in S3 */
/* The shape of a pattern has a bit for each, and one more. */
constexpr unsigned KEY_PATTERN_FOLDERS_MAX = 15;
/* In a sample, this stands for a star. It is no UTF-8, so no scope names it. */
constexpr char KEY_SAMPLE_ANY = '\xff';

struct key_scope {
    const char *text;
    bool is_pattern;
};

static inline struct key_scope key_prefix(const char *text)
{
    return (struct key_scope){text, false};
}

static inline struct key_scope key_pattern(const char *text)
{
    return (struct key_scope){text, true};
}

/* ---- prefixes and patterns ---- */

/* Returns "prefix" or "pattern", which is also the name of its field. */
[[nodiscard]] const char *key_scope_kind(struct key_scope s);
[[nodiscard]] bool key_scope_equals(struct key_scope a, struct key_scope b);
/* Returns the literal prefix that all keys of @s have. The caller frees it. */
[[nodiscard]] char *key_scope_head(struct key_scope s);

/* Returns true if @key is in @s. *@matched, unless that is nullptr, is then the
 * number of its bytes that @s accounts for. */
[[nodiscard]] bool key_scope_match(struct key_scope s, const void *key,
                                   size_t len, size_t *matched);
[[nodiscard]] bool key_scope_has(struct key_scope s, const char *key);

/* Returns true if some key is in both. */
[[nodiscard]] bool key_scope_overlaps(struct key_scope a, struct key_scope b);
/* Returns a sample of the keys that are in both, or nullptr if there are none.
 * A third scope has the sample exactly if it has all of those keys. A sample
 * without KEY_SAMPLE_ANY is the prefix that selects them. The caller frees it.
 */
[[nodiscard]] char *key_scope_sample(struct key_scope a, struct key_scope b);

/* ---- patterns ---- */

/* Returns true if a folder in @text is a lone star. */
[[nodiscard]] bool key_pattern_has_star(const char *text);
/* Returns ERR_BAD_INPUT, with the reason, unless @text is a pattern. */
[[nodiscard]] int key_pattern_validate(const char *text, struct err *err);

/* Tells a walk in the order of keys where to go on after @key, which @pattern
 * does not match. It puts a greater name into @next, below which no later key
 * matches. It returns false if no later key matches at all.
 *
 * So a walk takes at most two such steps for each name that stands where the
 * pattern has a star, however many keys it passes. */
[[nodiscard]] bool key_pattern_seek(const char *pattern, const void *key,
                                    size_t len, struct buf *next);
/* Does the same for S3's listings, which start after a name. Returns nullptr if
 * the listing should just go on, as it should if @key is in @s. The caller
 * frees the name. */
[[nodiscard]] char *key_scope_skip(struct key_scope s, const char *key);

/* A shape says how many folders a pattern has, and which are stars. It lets a
 * device match a pattern of which it has only a digest. Bit i is set if folder
 * i is a star, and so is the bit after those of the folders. */
[[nodiscard]] uint16_t key_pattern_shape(const char *pattern);
/* Appends the only pattern of that @shape which may match @key. Returns false
 * if none does. */
[[nodiscard]] bool key_pattern_of(const void *key, size_t len, uint16_t shape,
                                  struct buf *out);

#endif
