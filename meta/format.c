#include "meta/format.h"

#include "meta/command/command_decode.h"
#include "meta/tables/registry/meta_cluster.h"

/* The tests build a program of the next format out of this one (Makefile). */
#ifndef GODWIT_FORMAT
#define GODWIT_FORMAT 14
#endif

uint32_t format_own(void)
{
    return GODWIT_FORMAT;
}

const char *format_program(void)
{
    return GODWIT_VERSION;
}

uint32_t format_of_command(int type)
{
    return command_row(type)->format;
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
    return lowest > FORMAT_OLDEST ? lowest : FORMAT_OLDEST;
}
