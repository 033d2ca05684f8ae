/* Commands whose items go to several partitions. */
#include "base/mem.h"
#include "meta/command/command_decode.h"
#include "meta/command/partition.h"

uint16_t *command_place_items(const struct command_list *list,
                              const struct command_bytes *bucket,
                              unsigned partitions)
{
    uint16_t *of = mem_calloc(list->count + 1, sizeof *of);
    struct command_list rest = *list;

    for (size_t i = 0; i < list->count; i++) {
        const uint8_t *item = field_next_encoded(&rest).p;
        of[i] = (uint16_t)(bucket == NULL
                               ? partition_of_id(load_u64(item)) % partitions
                               : partition_of_key(bucket->p, bucket->len,
                                                  item + sizeof(uint32_t),
                                                  load_u32(item), partitions));
    }
    return of;
}

/* Leaves in @list only the items of @which, and puts their bytes into @room. */
static void select_items(struct command_list *list, const uint16_t *of,
                         unsigned which, struct buf *room)
{
    struct command_list rest = *list;

    list->count = 0;
    for (size_t i = 0; rest.count > 0; i++) {
        struct command_bytes item = field_next_encoded(&rest);
        if (of[i] == which) {
            put_bytes(room, item.p, item.len);
            list->count++;
        }
    }
    list->encoded = bytes_of_buf(room);
}

void command_select(struct buf *out, const struct command *c,
                    const uint16_t *of, unsigned which)
{
    struct buf items = {0}, versions = {0};
    struct command piece = *c;

    select_items((struct command_list *)command_field(&piece, AS_ITEMS), of,
                 which, &items);
    for (size_t i = 0; i < c->more.versions.len / sizeof(uint64_t); i++) {
        if (of[i] == which) {
            put_u64(&versions, command_u64(&c->more.versions, i));
        }
    }
    piece.more.versions = bytes_of_buf(&versions);
    command_encode_again(out, &piece);
    buf_free(&items);
    buf_free(&versions);
}

void command_erase_share(struct buf *out, const struct command_erase_some *some,
                         const char *bucket, const uint16_t *of, unsigned which,
                         bool kept)
{
    struct command_erase_share share = {bytes_of(bucket), kept, *some};
    struct buf items = {0};

    share.some.flags |= ERASE_SEES_COPIES;
    select_items(&share.some.items, of, which, &items);
    command_encode(out, COMMAND_ERASE_SHARE, &share);
    buf_free(&items);
}
