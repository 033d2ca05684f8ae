#include "edge-agent/source/syslog_message.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/text.h"

#define PRIORITY_MAX 191
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

/* Returns the size of "<PRI>" at @p, or 0. */
static size_t read_priority(const char *p, size_t len, int *out)
{
    const char *end = len > 2 ? memchr(p, '>', len < 5 ? len : 5) : NULL;
    uint64_t value;

    if (end == NULL || *p != '<' ||
        !text_u64_n(p + 1, (size_t)(end - p) - 1, &value) ||
        value > PRIORITY_MAX) {
        return 0;
    }
    *out = (int)value;
    return (size_t)(end - p) + 1;
}

/* Returns the size of the structured data at @p, or 0 if it is malformed. */
static size_t measure_data(const char *p, size_t len)
{
    size_t at = 0;

    if (len > 0 && *p == '-') {
        return 1;
    }
    while (at < len && p[at] == '[') {
        bool quoted = false;
        for (; at < len && (quoted || p[at] != ']'); at++) {
            if (quoted && p[at] == '\\') {
                at++;
            } else if (p[at] == '"') {
                quoted = !quoted;
            }
        }
        if (at++ >= len) {
            return 0;
        }
    }
    return at;
}

/* Parses what follows "<PRI>1 ". Returns false if it is malformed. */
static bool read_fields(const char *p, const char *end,
                        struct syslog_message *out)
{
    for (int f = 0; f <= SYSLOG_DATA; f++) {
        size_t left = (size_t)(end - p);
        const char *space = memchr(p, ' ', left);
        size_t len = f == SYSLOG_DATA ? measure_data(p, left)
                     : space != NULL  ? (size_t)(space - p)
                                      : 0;
        if (len == 0 || (len < left && p[len] != ' ')) {
            return false;
        }
        out->fields[f].text = p;
        out->fields[f].len = len == 1 && *p == '-' ? 0 : len;
        p += len + (len < left);
    }
    if (end - p >= 3 && memcmp(p, BYTE_ORDER_MARK, 3) == 0) {
        p += 3;
    }
    out->fields[SYSLOG_MESSAGE].text = p;
    out->fields[SYSLOG_MESSAGE].len = (size_t)(end - p);
    return true;
}

void syslog_parse(const char *p, size_t len, struct syslog_message *out)
{
    int priority = -1;
    size_t at;

    while (len > 0 && (p[len - 1] == '\n' || p[len - 1] == '\0')) {
        len--;
    }
    at = read_priority(p, len, &priority);
    *out = (struct syslog_message){.priority = priority};
    if (at == 0 || len - at < 2 || memcmp(p + at, "1 ", 2) != 0 ||
        !read_fields(p + at + 2, p + len, out)) {
        *out = (struct syslog_message){.priority = priority};
        out->fields[SYSLOG_MESSAGE].text = p + at;
        out->fields[SYSLOG_MESSAGE].len = len - at;
    }
}
