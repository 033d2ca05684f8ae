#include "store/events/event_erased.h"

#include <stdlib.h>
#include <string.h>

#include "meta/meta.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_erase.h"
#include "store/erase/erase_walk.h"

#define PAGE 100 /* requests */

static bool may_cover(const struct meta_erase *e, const struct event_object *o)
{
    return !o->erased && o->key != NULL && strcmp(o->bucket, e->bucket) == 0 &&
           (e->done_ms == 0 || o->time_ms <= e->done_ms);
}

/* This also covers objects that had been deleted before the request. */
static bool names(const struct meta_erase *e, char *key)
{
    return (e->selector == META_ERASE_KEY ||
            e->selector == META_ERASE_PREFIX) &&
           e->state != META_ERASE_CANCELLED &&
           erase_selects(e, &(struct meta_list_entry){.name = key});
}

static int find_in(struct meta *m, const struct meta_erase *e,
                   struct event_object *objects, size_t count, struct err *err)
{
    struct meta_erased *list = NULL;
    size_t listed = 0;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < count; i++) {
        struct event_object *o = &objects[i];
        if (!may_cover(e, o)) {
            continue;
        }
        o->erased = names(e, o->key);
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
