#include "meta/tables/replication/destinations.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/tables/replication/command_link.h"

#define RECORD_FORMAT 1
#define NAME_MAX_BYTES (META_REMOTE_URL_MAX + 1 + META_BUCKET_MAX)

bool link_destinations_have(const struct link_destinations *p, const char *name)
{
    for (size_t i = 0; i < p->count; i++) {
        if (strcmp(p->items[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

void link_destinations_add(struct link_destinations *p, const char *name,
                           uint64_t since_ms)
{
    if (!link_destinations_have(p, name)) {
        p->items = mem_realloc(p->items, (p->count + 1) * sizeof *p->items);
        p->items[p->count++] =
            (struct link_destination){mem_strdup(name), since_ms};
    }
}

void link_destinations_free(struct link_destinations *p)
{
    for (size_t i = 0; i < p->count; i++) {
        free(p->items[i].name);
    }
    free(p->items);
    *p = (struct link_destinations){.count = 0};
}

int link_destinations_decode(const struct buf *record,
                             struct link_destinations *out, struct err *err)
{
    struct wire_reader in;
    uint32_t count;

    *out = (struct link_destinations){.count = 0};
    if (record->len == 0) {
        return 0;
    }
    wire_init(&in, record->data, record->len);
    if (get_u8(&in) != RECORD_FORMAT) {
        wire_fail(&in);
    }
    count = get_u32(&in);
    for (uint32_t i = 0; i < count && wire_ok(&in); i++) {
        uint64_t since_ms = get_u64(&in);
        char *name = get_text(&in, NAME_MAX_BYTES);
        if (name != NULL) {
            link_destinations_add(out, name, since_ms);
        }
        free(name);
    }
    return wire_ok(&in) ? 0
                        : err_set(err, ERR_CORRUPT,
                                  "the record of the bucket's destinations is "
                                  "malformed");
}

void link_destinations_encode(const struct link_destinations *p,
                              struct buf *out)
{
    put_u8(out, RECORD_FORMAT);
    put_u32(out, (uint32_t)p->count);
    for (size_t i = 0; i < p->count; i++) {
        put_u64(out, p->items[i].since_ms);
        put_text(out, p->items[i].name);
    }
}
