#include "store/documents/reseal_stamp.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/number.h"
#include "base/text.h"

static constexpr char BYPASS[] = " bypass";

struct reseal_stamp reseal_stamp_parse(const char *text)
{
    struct reseal_stamp s = {};
    size_t len = text != nullptr ? strcspn(text, " ") : 0;

    if (len == 0 || !text_u64_n(text, len, &s.time_ms) ||
        s.time_ms >= INT64_MAX) {
        return (struct reseal_stamp){};
    }
    s.bypassed = strcmp(text + len, BYPASS) == 0;
    return s.bypassed || text[len] == '\0' ? s : (struct reseal_stamp){};
}

struct reseal_stamp reseal_stamp_of(const void *attrs, size_t len)
{
    char *text = s3_attrs_get(attrs, len, RESEAL_STAMP_ATTR);
    const struct reseal_stamp s = reseal_stamp_parse(text);

    free(text);
    return s;
}

const char *reseal_stamp_text(struct reseal_stamp s,
                              char out[RESEAL_STAMP_TEXT])
{
    CHECK(s.time_ms != 0);
    snprintf(out, RESEAL_STAMP_TEXT, "%" PRIu64 "%s", s.time_ms,
             s.bypassed ? BYPASS : "");
    return out;
}

struct reseal_stamp reseal_stamp_next(struct reseal_stamp old, uint64_t now_ms,
                                      bool bypassed)
{
    return (struct reseal_stamp){larger_u64(now_ms, old.time_ms + 1), bypassed};
}

/* The ETags decide between two reseals of the same millisecond. */
bool reseal_stamp_wins(struct reseal_stamp s, const char *etag,
                       struct reseal_stamp old, const char *old_etag)
{
    if (s.time_ms != old.time_ms) {
        return s.time_ms > old.time_ms;
    }
    return s.time_ms != 0 && strcmp(etag, old_etag) > 0;
}
