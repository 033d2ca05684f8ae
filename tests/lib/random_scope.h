/* random_scope.h: seeded keys and patterns, and a matcher to compare with. */
#ifndef GODWIT_TESTS_RANDOM_SCOPE_H
#define GODWIT_TESTS_RANDOM_SCOPE_H

#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/s3/key_scope.h"

constexpr size_t RANDOM_NAME_MAX = 64;

/* The names sort just before and after one another's slash. The first ones are
 * plain, and may be in a pattern. */
static inline const char *random_folder(unsigned *seed, bool is_plain)
{
    static const char *const names[] = {"a",   "a",  "b", "a-", "a0", "a.~",
                                        "a.é", "ab", "*", "",   "a*"};

    return names[(size_t)rand_r(seed) % (is_plain ? 8 : 11)];
}

/* It is never empty, and serves as a prefix too. */
static inline void random_path(unsigned *seed, char out[RANDOM_NAME_MAX])
{
    out[0] = '\0';
    for (int folders = rand_r(seed) % 5; folders > 0; folders--) {
        strcat(strcat(out, random_folder(seed, false)), "/");
    }
    strcat(out, random_folder(seed, out[0] == '\0'));
}

static inline void random_pattern(unsigned *seed, char out[RANDOM_NAME_MAX])
{
    int folders = 1 + rand_r(seed) % 3, star = rand_r(seed) % folders;

    out[0] = '\0';
    for (int i = 0; i < folders; i++) {
        bool is_star = i == star || rand_r(seed) % 3 == 0;

        strcat(strcat(out, is_star ? "*" : random_folder(seed, true)), "/");
    }
}

/* Says what the manual says, as a regular expression. */
static inline void model_compile(struct key_scope s, regex_t *out)
{
    struct buf text = {};

    buf_char(&text, '^');
    for (const char *p = s.text; *p != '\0'; p++) {
        if (*p == '*' && s.is_pattern) {
            buf_str(&text, "[^/]+");
        } else {
            buf_printf(&text, strchr("*.", *p) != nullptr ? "\\%c" : "%c", *p);
        }
    }
    CHECK(regcomp(out, (char *)text.data, REG_EXTENDED | REG_NOSUB) == 0);
    buf_free(&text);
}

static inline bool model_has(const regex_t *model, const char *key)
{
    return regexec(model, key, 0, nullptr, 0) == 0;
}

#endif
