#include "meta/command/command_site.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "meta/command/command_internal.h"
#include "meta/command/command_link.h"

#define VALUE_MAX (2 * META_CONFIG_MAX)

struct site_item *site_items_add(struct site_items *items, const char *name)
{
    if (items->count == items->room) {
        items->room = 2 * items->room + 16;
        items->list =
            mem_realloc(items->list, items->room * sizeof *items->list);
    }
    items->list[items->count] = (struct site_item){.name = mem_strdup(name)};
    return &items->list[items->count++];
}

void site_items_free(struct site_items *items)
{
    for (size_t i = 0; i < items->count; i++) {
        free(items->list[i].name);
        free(items->list[i].trouble);
        buf_wipe(&items->list[i].value);
    }
    free(items->list);
    *items = (struct site_items){.count = 0};
}

void site_item_encode(const struct site_item *item, struct buf *out)
{
    put_text(out, item->name);
    put_u64(out, item->stamp);
    put_blob(out, item->value.data, item->value.len);
    put_u8(out, item->local);
    if (item->local) {
        put_u64(out, item->seen);
        put_text(out, item->trouble != NULL ? item->trouble : "");
    }
}

static char *take_text(struct decoder *d, size_t min, size_t max)
{
    struct command_bytes b = decode_text(d, "item", min, max, false);

    return mem_strndup(b.len > 0 ? (const char *)b.p : "", b.len);
}

static void take_item(struct decoder *d, struct site_items *out)
{
    char *name = take_text(d, 1, SITE_NAME_MAX);
    struct site_item *item = site_items_add(out, name);
    struct command_bytes value;

    free(name);
    item->stamp = get_u64(&d->r);
    value = decode_blob(d, "item", VALUE_MAX);
    if (wire_ok(&d->r) && value.len > 0) {
        buf_append(&item->value, value.p, value.len);
    }
    item->local = get_u8(&d->r) != 0;
    if (item->local) {
        item->seen = get_u64(&d->r);
        item->trouble = take_text(d, 0, META_OWED_TROUBLE_MAX);
    }
    if (item->stamp > REPLICA_TIME_MAX) {
        wire_fail(&d->r);
    }
}

bool site_items_decode(const void *p, size_t len, struct site_items *out)
{
    struct decoder d = {.field = NULL};

    if (len == 0) {
        return true;
    }
    wire_init(&d.r, p, len);
    while (wire_ok(&d.r) && d.r.left > 0) {
        take_item(&d, out);
    }
    return wire_ok(&d.r);
}

void command_site_items(struct buf *out, bool clear, const struct buf *encoded)
{
    command_put_head(out, COMMAND_SITE_ITEMS);
    put_u8(out, clear);
    put_blob(out, encoded->data, encoded->len);
}

void decode_site(struct decoder *d, struct command *c)
{
    struct site_items items = {.count = 0};

    c->force = get_u8(&d->r) != 0;
    c->content = decode_blob(d, "items", META_COMMAND_MAX);
    if (wire_ok(&d->r) &&
        !site_items_decode(c->content.p, c->content.len, &items)) {
        wire_fail(&d->r);
    }
    site_items_free(&items);
}
