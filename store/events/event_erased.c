#include "store/events/event_erased.h"

#include <stdlib.h>
#include <string.h>

#include "meta/meta.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_erase.h"
#include "store/erase/erase_coverage.h"

#define PAGE 100 /* requests */

static enum erase_coverage coverage_of(const struct meta_erase *e,
                                       const struct event_object *o)
{
    const struct erase_evidence event = {
        .kind = EVIDENCE_EVENT, .key = o->key, .time_ms = o->time_ms};

    if (o->key == NULL || strcmp(o->bucket, e->bucket) != 0) {
        return ERASE_SPARES;
    }
    return erase_coverage(e, &event);
}

static int find_in(struct meta *m, const struct meta_erase *e,
                   struct event_object *objects, size_t count, struct err *err)
{
    struct meta_erased *list = NULL;
    size_t listed = 0;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < count; i++) {
        struct event_object *o = &objects[i];
        enum erase_coverage coverage = coverage_of(e, o);
        if (o->erased || coverage == ERASE_SPARES) {
            continue;
        }
        o->erased = coverage == ERASE_COVERS;
        if (!o->erased && list == NULL && e->versions > 0) {
            rc = meta_erased_list(m, e->id, &list, &listed, err);
        }
        for (size_t j = 0; j < listed && !o->erased; j++) {
            o->erased = strcmp(list[j].key, o->key) == 0;
        }
    }
    meta_erased_free(list, listed);
    return rc;
}

int event_find_erased(struct meta *m, struct event_object *objects,
                      size_t count, struct err *err)
{
    size_t got = count > 0 ? PAGE : 0;
    uint64_t after = 0;
    int rc = 0;

    while (rc == 0 && got == PAGE) {
        struct meta_erase *list = NULL;
        got = 0;
        rc = meta_erase_list(m, after, PAGE, &list, &got, err);
        for (size_t i = 0; i < got; i++) {
            rc = rc == 0 ? find_in(m, &list[i], objects, count, err) : rc;
            after = list[i].id;
            meta_erase_free(&list[i]);
        }
        free(list);
    }
    return rc;
}
