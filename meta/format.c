#include "meta/format.h"

#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "meta/tables/registry/meta_cluster.h"

/* The tests build programs of other formats out of this one (Makefile). */
#ifndef GODWIT_FORMAT
#define GODWIT_FORMAT 15
#endif

uint32_t format_own(void)
{
    return GODWIT_FORMAT;
}

const char *format_program(void)
{
    return GODWIT_VERSION;
}

uint32_t format_oldest(void)
{
    return GODWIT_FORMAT < FORMAT_OLDEST ? GODWIT_FORMAT : FORMAT_OLDEST;
}

const char *format_release(uint32_t format)
{
    /* Only builds between two releases had the other formats. */
    static const char *const releases[FORMAT_OLDEST + 1] = {
        [2] = "0.1.0",  [8] = "0.2.0",  [9] = "0.3.0",  [10] = "0.4.0",
        [11] = "0.5.0", [12] = "0.6.0", [13] = "0.7.0", [14] = "0.8.0"};

    CHECK(format <= FORMAT_OLDEST);
    CHECK(releases[FORMAT_OLDEST] != nullptr);
    while (releases[format] == nullptr) {
        format++;
    }
    return releases[format];
}

int format_check_version(const char *version, struct err *err)
{
    const char *oldest = format_release(format_oldest());

    if (strverscmp(version, oldest) >= 0) {
        return 0;
    }
    return err_set(err, ERR_VERSION,
                   "godwit %s cannot run in one cluster with godwit %s, which "
                   "needs %s or later",
                   version, format_program(), oldest);
}

uint32_t format_of_cluster(const struct meta_registry *r)
{
    uint32_t lowest = 0;

    for (size_t i = 0; i < r->server_count; i++) {
        const struct meta_server *s = &r->servers[i];
        if (s->state != META_SERVER_REMOVED &&
            (lowest == 0 || s->format < lowest)) {
            lowest = s->format;
        }
    }
    if (lowest == 0) {
        return format_own();
    }
    return lowest > format_oldest() ? lowest : format_oldest();
}
