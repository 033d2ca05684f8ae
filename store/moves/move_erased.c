#include "store/moves/move_erased.h"

#include <stdlib.h>
#include <string.h>

#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_ledger.h"
#include "store/erase/erase_walk.h"

int move_erasures_read(struct meta *m, const char *bucket, uint64_t first,
                       struct move_erasures *out, struct err *err)
{
    uint64_t after = first > 0 ? first - 1 : 0;
    struct meta_erase *list = NULL;
    size_t count = 0;
    /* The other partitions have only what was done. */
    int rc = meta_erase_list(meta_partition(m, 0), after, INT32_MAX, &list,
                             &count, err);

    if (rc != 0) {
        return rc;
    }
    *out = (struct move_erasures){
        .meta = m,
        .bucket = bucket,
        .list = list,
        .next = (count > 0 ? list[count - 1].id : after) + 1};
    for (size_t i = 0; i < count; i++) {
        if (list[i].selector != META_ERASE_POLICY &&
            list[i].state != META_ERASE_CANCELLED &&
            strcmp(list[i].bucket, bucket) == 0) {
            list[out->count++] = list[i];
        } else {
            meta_erase_free(&list[i]);
        }
    }
    return 0;
}

void move_erasures_free(struct move_erasures *e)
{
    for (size_t i = 0; i < e->count; i++) {
        meta_erase_free(&e->list[i]);
    }
    free(e->list);
    *e = (struct move_erasures){.list = NULL};
}

int move_erasures_first(struct meta *m, const char *bucket, uint64_t *first,
                        struct err *err)
{
    struct move_erasures all = {.list = NULL};
    int rc = move_erasures_read(m, bucket, 1, &all, err);
    size_t i = 0;

    while (i < all.count && all.list[i].state == META_ERASE_DONE) {
        i++;
    }
    if (rc == 0) {
        *first = i < all.count ? all.list[i].id : all.next;
    }
    move_erasures_free(&all);
    return rc;
}

uint64_t move_erasures_find(const struct move_erasures *e, const char *key,
                            uint64_t name, uint64_t time_ms,
                            const struct move_facts *facts)
{
    struct meta_list_entry entry = {.name = (char *)key, .version = name};
    struct buf attrs = {0};
    const struct meta_identity v = {.bucket = e->bucket,
                                    .key = key,
                                    .version = name,
                                    .modified_ms = time_ms};
    uint64_t id = 0;

    /* If the ledger cannot be read now, the catalogue still refuses it. */
    if (e->meta != NULL && meta_ledger_find(e->meta, &v, &id, NULL) == 0 &&
        id != LEDGER_ELSEWHERE) {
        return id;
    }
    if (e->count > 0 && facts != NULL) {
        move_facts_attrs(facts, &attrs);
        entry.attrs = attrs.data;
        entry.attrs_len = attrs.len;
    }
    for (size_t i = 0; id == 0 && i < e->count; i++) {
        const struct meta_erase *one = &e->list[i];
        /* Only the null version can be written again under its id. */
        bool was_there =
            time_ms <= one->created_ms ||
            (one->selector == META_ERASE_VERSION && name != META_VERSION_NULL);
        id = was_there && erase_selects(one, &entry) ? one->id : 0;
    }
    buf_free(&attrs);
    return id;
}

bool move_erasures_may_cover(const struct move_erasures *e, const char *key,
                             uint64_t name, uint64_t time_ms)
{
    for (size_t i = 0; i < e->count; i++) {
        const struct meta_erase *one = &e->list[i];
        if ((one->selector == META_ERASE_SUBJECT ||
             one->selector == META_ERASE_DEVICE) &&
            time_ms <= one->created_ms) {
            return true;
        }
    }
    return move_erasures_find(e, key, name, time_ms, NULL) != 0;
}
