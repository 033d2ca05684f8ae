#include "meta/tables/replication/command_site.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "meta/tables/replication/command_link.h"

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

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct site_item *)a)->name,
                  ((const struct site_item *)b)->name);
}

struct site_item *site_find(const struct site_items *items, const char *name)
{
    const struct site_item key = {.name = (char *)name};

    return items->count > 0
               ? bsearch(&key, items->list, items->count, sizeof key, by_name)
               : NULL;
}

void site_sort(struct site_items *items)
{
    if (items->count > 0) {
        qsort(items->list, items->count, sizeof *items->list, by_name);
    }
}

struct site_item *site_copy(const struct site_item *item,
                            struct site_items *out)
{
    struct site_item *copy = site_items_add(out, item->name);

    copy->stamp = item->stamp;
    if (item->value.len > 0) {
        buf_append(&copy->value, item->value.data, item->value.len);
    }
    return copy;
}

bool site_exists(const struct site_item *item)
{
    return item != NULL && item->value.len > 0;
}

const char *site_text(const struct site_item *item)
{
    return site_exists(item) ? (const char *)item->value.data + 1 : "";
}

const char *site_subject(const struct site_item *item)
{
    const char *end_of_kind = strchr(item->name, '\n');

    return end_of_kind != NULL ? end_of_kind + 1 : "";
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

static void take_item(struct wire_reader *r, struct site_items *out)
{
    char *name = get_text(r, SITE_NAME_MAX);
    struct site_item *item = site_items_add(out, name != NULL ? name : "");
    struct command_bytes value;

    free(name);
    item->stamp = get_u64(r);
    value.p = get_blob(r, VALUE_MAX, &value.len);
    if (value.len > 0) {
        buf_append(&item->value, value.p, value.len);
    }
    item->local = get_u8(r) != 0;
    if (item->local) {
        item->seen = get_u64(r);
        item->trouble = get_text(r, META_OWED_TROUBLE_MAX);
    }
    if (item->name[0] == '\0' || item->stamp > REPLICA_TIME_MAX ||
        (item->local && item->trouble == NULL)) {
        wire_fail(r);
    }
}

bool site_items_decode(const void *p, size_t len, struct site_items *out)
{
    struct wire_reader r;

    wire_init(&r, p, len);
    while (wire_ok(&r) && r.left > 0) {
        take_item(&r, out);
    }
    return wire_ok(&r);
}

bool command_site_items_are_valid(const void *encoded)
{
    const struct command_bytes *bytes = encoded;
    struct site_items items = {.count = 0};
    bool valid = site_items_decode(bytes->p, bytes->len, &items);

    site_items_free(&items);
    return valid;
}
