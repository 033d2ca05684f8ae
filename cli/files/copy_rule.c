#include "cli/files/copy_rule.h"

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

bool copy_rule_proves_apart(struct copy_answer source,
                            struct copy_answer target, uint64_t written_ms)
{
    CHECK(target.presence != PRESENCE_UNASKED);
    if (target.presence == PRESENCE_ABSENT) {
        return written_ms == 0;
    }
    if (source.presence != PRESENCE_PRESENT || source.is_echo ||
        target.is_echo) {
        return false;
    }
    /* The write would have given one object a later time. */
    if (target.presence == PRESENCE_DENIED) {
        return source.time_ms != 0 && source.time_ms / 1000 < written_ms / 1000;
    }
    return source.size != target.size || source.time_ms != target.time_ms ||
           strcmp(source.etag, target.etag) != 0;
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
