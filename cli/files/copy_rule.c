#include "cli/files/copy_rule.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/names.h"
#include "base/text.h"
#include "client/http_response.h"

/* A user who names a marker without -r probably means what is below it. So a
 * marker never becomes a file, and never replaces an object. */
enum marker_step copy_rule_marker(enum marker_target target, enum presence key)
{
    if (target != MARKER_TO_OBJECT) {
        return target == MARKER_TO_STREAM ? MARKER_COPY : MARKER_REFUSE;
    }
    CHECK(key != PRESENCE_UNASKED);
    if (key == PRESENCE_PRESENT) {
        return MARKER_REFUSE;
    }
    /* Not every store accepts a condition, so it is sent only if needed. */
    return key == PRESENCE_DENIED ? MARKER_COPY_IF_ABSENT : MARKER_COPY;
}

/* Passes over all but ASCII letters and digits. A letter with a combining
 * accent (from U+0300) counts as the composed one, which is not ASCII. */
static const unsigned char *next_plain(const unsigned char *at)
{
    while (*at != '\0' &&
           (*at >= 0x80 || !isalnum(*at) || at[1] == 0xcc || at[1] == 0xcd)) {
        at++;
    }
    return at;
}

bool copy_rule_keys_alike(const char *a, const char *b)
{
    const unsigned char *x = next_plain((const unsigned char *)a);
    const unsigned char *y = next_plain((const unsigned char *)b);

    if (strstr(a, "..") != NULL || strstr(b, "..") != NULL) {
        return true;
    }
    while (*x != '\0' && tolower(*x) == tolower(*y)) {
        x = next_plain(x + 1);
        y = next_plain(y + 1);
    }
    return *x == '\0' && *y == '\0';
}

/* rclone can give each spelling of one object another time. So the times decide
 * only for a user who may not list, and who may be repeating a move. */
static bool may_be_one_object(struct copy_names n)
{
    if (!n.is_twin || (n.target == SPELLING_OWN && n.source == SPELLING_OWN)) {
        return false;
    }
    return n.target == SPELLING_OTHER || n.source == SPELLING_OTHER ||
           (n.has_same_time && !n.keeps_source);
}

enum copy_start copy_rule_start(struct copy_names n)
{
    if (may_be_one_object(n)) {
        return START_ONTO_ITSELF;
    }
    return n.target == SPELLING_OTHER && !n.keeps_source ? START_NAME_TAKEN
                                                         : START_WRITE;
}

/* What the user may not read does not keep the source, because a target that
 * may only be written could then take no move. */
enum move_verdict copy_rule_remove(struct move_evidence e)
{
    const unsigned differs = e.compared.differs, unknown = e.compared.unknown;

    CHECK(e.name != SPELLING_ABSENT);
    if ((differs & COPY_MISSING) != 0) {
        return MOVE_KEEP_MISSING;
    }
    if (e.name == SPELLING_OTHER) {
        return MOVE_KEEP_UNLISTED;
    }
    if ((differs & COPY_BYTES) != 0) {
        return MOVE_KEEP_BYTES;
    }
    if (e.has_rival && (unknown & COPY_BYTES) != 0) {
        return MOVE_KEEP_RIVAL;
    }
    /* A copy that may be in the clear does not replace an encrypted source. */
    if (((differs | unknown) & COPY_ENCRYPTION) != 0) {
        return MOVE_KEEP_ENCRYPTION;
    }
    if ((differs & COPY_METADATA) != 0) {
        return MOVE_KEEP_METADATA;
    }
    if ((differs & COPY_TAGS) != 0) {
        return MOVE_KEEP_TAGS;
    }
    CHECK(differs == 0);
    return MOVE_REMOVE;
}

/* ---- metadata ---- */

/* Stores give these types to an object that has none. */
static bool is_default_type(const char *type)
{
    return names_have_any_case(
        STRINGS("application/octet-stream", "binary/octet-stream"), type);
}

/* A store or a proxy may add a parameter, such as a character set. */
static bool is_same_type(const char *a, const char *b)
{
    size_t len = strcspn(a, "; ");

    return strcspn(b, "; ") == len && strncasecmp(a, b, len) == 0;
}

static bool is_same_date(const char *a, const char *b)
{
    uint64_t a_ms, b_ms;

    return text_parse_http_date(a, &a_ms) && text_parse_http_date(b, &b_ms) &&
           a_ms == b_ms;
}

/* A signature folds spaces, and stores rewrite the spaces in lists. */
static bool is_same_but_for_spaces(const char *a, const char *b)
{
    for (;; a++, b++) {
        a += strspn(a, " \t");
        b += strspn(b, " \t");
        if (*a != *b || *a == '\0') {
            return *a == *b;
        }
    }
}

/* S3 returns a value that is not ASCII as RFC 2047 says. */
static bool is_encoded(const char *value)
{
    return text_starts(value, "=?") && text_ends(value, "?=");
}

enum header_verdict copy_rule_header(const struct http_header *source,
                                     const char *copy)
{
    const char *value = source->value;
    bool is_type = text_ieq(source->name, "content-type");
    bool is_date = text_ieq(source->name, "expires");
    /* Some stores keep this word, which only described the upload's framing. */
    bool is_framing = text_ieq(source->name, "content-encoding") &&
                      strstr(value, "aws-chunked") != NULL;

    if (value[0] == '\0' || (is_type && is_default_type(value)) ||
        (is_framing && strchr(value, ',') == NULL)) {
        return HEADER_KEPT;
    }
    if (copy == NULL) {
        return HEADER_LOST;
    }
    if (is_same_but_for_spaces(value, copy) ||
        (is_type && is_same_type(value, copy)) ||
        (is_date && is_same_date(value, copy))) {
        return HEADER_KEPT;
    }
    /* A store or a proxy may compute Expires anew for each answer. */
    if (is_date || is_framing || is_encoded(value) || is_encoded(copy)) {
        return HEADER_UNKNOWN;
    }
    return HEADER_LOST;
}
