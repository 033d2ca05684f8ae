#include "store/remotes/moves/move_erased.h"

#include <stdlib.h>
#include <string.h>

#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_ledger.h"
#include "store/erase/erase_coverage.h"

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
    struct erase_evidence evidence = {.kind = EVIDENCE_OLD_STORE,
                                      .key = key,
                                      .version = name,
                                      .time_ms = time_ms};
    struct buf attrs = {0};
    const struct meta_identity v = {.bucket = e->bucket,
                                    .key = key,
                                    .version = name,
                                    .modified_ms = time_ms};
    struct meta_erase_date date;
    uint64_t id = 0;

    /* If the ledger cannot be read now, the catalogue still refuses it. */
    if (e->meta != NULL && meta_ledger_find(e->meta, &v, &id, NULL) == 0 &&
        id != LEDGER_ELSEWHERE &&
        meta_erase_date(e->meta, id, time_ms, &date, nullptr) == 0 &&
        !date.is_former) {
        return id;
    }
    id = 0;
    if (e->count > 0 && facts != NULL) {
        move_facts_attrs(facts, &attrs);
        evidence.attrs = attrs.data;
        evidence.attrs_len = attrs.len;
    }
    for (size_t i = 0; id == 0 && i < e->count; i++) {
        if (erase_coverage(&e->list[i], &evidence) == ERASE_COVERS) {
            id = e->list[i].id;
        }
    }
    buf_free(&attrs);
    return id;
}

bool move_erasures_may_cover(const struct move_erasures *e, const char *key,
                             uint64_t name, uint64_t time_ms)
{
    const struct erase_evidence evidence = {.kind = EVIDENCE_OLD_STORE,
                                            .key = key,
                                            .version = name,
                                            .time_ms = time_ms,
                                            .attrs_unknown = true};

    return erase_coverage_of_all(e->list, e->count, &evidence) !=
               ERASE_SPARES ||
           move_erasures_find(e, key, name, time_ms, NULL) != 0;
}
