#include "store/documents/s3_names.h"

#include <string.h>

#include "base/text.h"
#include "meta/command/command.h"

#define NAMES(a) (sizeof(a) / sizeof(a)[0])

static bool alphanumeric(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
}

/* Four runs of digits with dots between. */
static bool looks_like_ipv4(const char *s)
{
    unsigned runs = 0;

    while (*s >= '0' && *s <= '9') {
        s += strspn(s, "0123456789");
        runs++;
        if (*s != '.') {
            break;
        }
        s++;
    }
    return *s == '\0' && runs == 4;
}

static const char *reserved(const char *name)
{
    static const char *const heads[] = {"xn--", "sthree-", "amzn-s3-demo-"};
    static const char *const tails[] = {"-s3alias", "--ol-s3", ".mrap",
                                        "--x-s3", "--table-s3"};

    for (size_t i = 0; i < NAMES(heads); i++) {
        if (text_starts(name, heads[i])) {
            return "the bucket name begins with a reserved prefix";
        }
    }
    for (size_t i = 0; i < NAMES(tails); i++) {
        if (text_ends(name, tails[i])) {
            return "the bucket name ends with a reserved suffix";
        }
    }
    return NULL;
}

static const char *bad_bucket_name(const char *name)
{
    size_t len = strlen(name);

    if (len < 3 || len > META_BUCKET_MAX) {
        return "a bucket name must have 3 to 63 characters";
    }
    for (size_t i = 0; i < len; i++) {
        if (!alphanumeric(name[i]) && name[i] != '.' && name[i] != '-') {
            return "a bucket name may have only lower-case letters, digits, "
                   "dots and hyphens";
        }
    }
    if (!alphanumeric(name[0]) || !alphanumeric(name[len - 1])) {
        return "a bucket name must begin and end with a letter or digit";
    }
    if (strstr(name, "..") != NULL || strstr(name, ".-") != NULL ||
        strstr(name, "-.") != NULL) {
        return "a bucket name must not have a dot next to another dot or a "
               "hyphen";
    }
    if (looks_like_ipv4(name)) {
        return "a bucket name must not be formatted as an IP address";
    }
    return reserved(name);
}

bool s3_bucket_name_valid(const char *name, const char **why)
{
    const char *bad = bad_bucket_name(name);

    if (bad != NULL) {
        *why = bad;
    }
    return bad == NULL;
}

bool s3_key_valid(const char *key, size_t len, const char **why)
{
    if (len == 0) {
        *why = "the key is empty";
    } else if (len > META_KEY_MAX) {
        *why = "the key has more than 1024 bytes";
    } else if (memchr(key, '\0', len) != NULL) {
        *why = "the key has a NUL byte";
    } else if (!text_utf8(key, len)) {
        *why = "the key is not UTF-8";
    } else {
        return true;
    }
    return false;
}
