#include "meta/tables/objects/version_name.h"

#include <stdio.h>
#include <string.h>

#include "base/wire.h"
#include "crypto/digest.h"

#define DIGITS 16
#define FOREIGN_MIN 20 /* anything shorter is more likely a mistake */
#define LOW_BITS (META_VERSION_HASHED - 1)
#define COMMAND_BITS 1023 /* count the versions of one command */

/* Each x stands for a digit of the name. The end is "godwit" in ASCII. */
static const char uuid[] = "xxxxxxxx-xxxx-4xxx-8x00-676f64776974";
static const char number[] = "xxxxxxxxxxxxxxxx";

static bool matches(const char *pattern, const char *text, size_t len,
                    uint64_t *out)
{
    static const char digits[] = "0123456789abcdef";

    *out = 0;
    if (len != strlen(pattern)) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        const char *digit = memchr(digits, text[i], DIGITS);
        if (pattern[i] == 'x' ? digit == NULL : pattern[i] != text[i]) {
            return false;
        }
        if (pattern[i] == 'x') {
            *out = *out << 4 | (uint64_t)(digit - digits);
        }
    }
    return true;
}

static bool is_foreign(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        char c = text[i];
        if (!(c >= '0' && c <= '9') && !(c >= 'a' && c <= 'z') &&
            !(c >= 'A' && c <= 'Z') && memchr("._-+/=", c, 6) == NULL) {
            return false;
        }
    }
    return len >= FOREIGN_MIN && len <= META_VERSION_ID_MAX;
}

static uint64_t hash_of(const char *text, size_t len)
{
    uint8_t sum[DIGEST_MAX];

    digest_of(DIGEST_SHA256, text, len, sum);
    return META_VERSION_SHARED | META_VERSION_HASHED |
           (load_u64(sum) & LOW_BITS);
}

static bool is_shared(uint64_t name)
{
    return name >= META_VERSION_SHARED && name < META_VERSION_NUMBER;
}

uint64_t version_name_of(const char *text, size_t len)
{
    uint64_t name;

    if (len == strlen("null") && memcmp(text, "null", len) == 0) {
        return META_VERSION_NULL;
    }
    if (matches(number, text, len, &name)) {
        if (name <= META_VERSION_NULL || name >= META_VERSION_MARKER) {
            return 0;
        }
        return name < META_VERSION_SHARED ? name : hash_of(text, len);
    }
    if (matches(uuid, text, len, &name) && is_shared(name)) {
        return name;
    }
    return is_foreign(text, len) ? hash_of(text, len) : 0;
}

const char *version_name_text(uint64_t name, char out[META_VERSION_ID_MAX + 1])
{
    const char *pattern = name == META_VERSION_NULL ? "null"
                          : is_shared(name)         ? uuid
                                                    : number;
    char digits[DIGITS + 1];
    size_t next = 0;

    snprintf(digits, sizeof digits, "%016llx", (unsigned long long)name);
    memcpy(out, pattern, strlen(pattern) + 1);
    for (char *p = out; *p != '\0'; p++) {
        if (*p == 'x') {
            *p = digits[next++];
        }
    }
    return out;
}

bool version_name_is_hashed(uint64_t name)
{
    return is_shared(name) && (name & META_VERSION_HASHED) != 0;
}

static uint64_t offset_of(uint64_t site)
{
    return site & LOW_BITS & ~(uint64_t)COMMAND_BITS;
}

uint64_t version_name_shared(uint64_t site, uint64_t n)
{
    return META_VERSION_SHARED | ((n + offset_of(site)) & LOW_BITS);
}

uint64_t version_name_number(uint64_t site, uint64_t name)
{
    return (name - offset_of(site)) & LOW_BITS;
}
