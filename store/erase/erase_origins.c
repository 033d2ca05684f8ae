#include "store/erase/erase_origins.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/erasures/meta_ledger.h"
#include "meta/tables/objects/meta_cursor.h"

/* A version's own body, and then its origins from the newest on. */
struct lineage {
    uint64_t bodies[1 + ORIGINS_MAX];
    size_t count;
};

static struct lineage lineage_of(const struct meta_object *o)
{
    char *text = s3_attrs_get(o->attrs, o->attrs_len, ORIGINS_ATTR);
    struct lineage l = {.bodies = {o->body}, .count = 1};

    for (const char *at = text; at != NULL && l.count <= ORIGINS_MAX;
         l.count++) {
        size_t len = strcspn(at, ",");
        if (!text_u64_n(at, len, &l.bodies[l.count])) {
            break;
        }
        at = at[len] != '\0' ? at + len + 1 : NULL;
    }
    free(text);
    return l;
}

void erase_origins_inherit(const struct meta_object *source, bool stored_anew,
                           struct buf *attrs)
{
    const struct lineage l = lineage_of(source);
    size_t first = stored_anew ? 0 : 1;
    struct buf text = {0}, attr = {0};

    for (size_t i = first; i < l.count && i < first + ORIGINS_MAX; i++) {
        buf_printf(&text, "%s%llu", i > first ? "," : "",
                   (unsigned long long)l.bodies[i]);
    }
    if (text.len > 0) {
        s3_attrs_add(&attr, ORIGINS_ATTR, (const char *)text.data);
    }
    /* A copy whose headers fill all the space must not fail for this. */
    if (attrs->len + attr.len <= META_ATTRS_MAX) {
        buf_append(attrs, attr.data, attr.len);
    }
    buf_free(&text);
    buf_free(&attr);
}

/* Leaves @out alone unless the version is about to be erased. */
static int read_lineage(struct meta *m, const char *bucket,
                        const struct command_erased *item, struct lineage *out,
                        struct err *err)
{
    const struct meta_list_entry entry = {.name = (char *)item->key.p,
                                          .version = item->version};
    struct meta_object o = {0};
    int rc = meta_listed_get_whole(m, bucket, &entry, false, &o, err);

    if (rc == 0 && o.modified_ms == item->modified_ms && !o.hold &&
        o.retain_ms <= meta_clock_ms(m)) {
        *out = lineage_of(&o);
    }
    meta_object_free(&o);
    return rc == ERR_NO_BUCKET || rc == ERR_NO_KEY || rc == ERR_NO_VERSION ? 0
                                                                           : rc;
}

/* Appends the unused origins of @l to @bodies. If a body stays in use, all
 * earlier ones are also the origins of a version that nobody has erased. */
static int find_unused(struct meta *m, const struct lineage *l,
                       uint64_t erased_refs, uint64_t *bodies, size_t *count,
                       struct err *err)
{
    for (size_t i = 0; i < l->count; i++) {
        uint64_t refs = 0;
        int rc = meta_body_refs(m, l->bodies[i], &refs, err);
        if (rc != 0 || refs > (i == 0 ? erased_refs : 0)) {
            return rc;
        }
        if (i > 0) {
            bodies[(*count)++] = l->bodies[i];
        }
    }
    return 0;
}

int erase_origins_record(struct meta *m, const struct meta_erase *e,
                         const struct command_erased *items, size_t count,
                         struct err *err)
{
    struct lineage *all = mem_calloc(count + 1, sizeof *all);
    uint64_t *unused = mem_calloc(count * ORIGINS_MAX + 1, sizeof *unused);
    size_t unused_count = 0;
    int rc = 0;

    CHECK(count <= META_DELETE_MAX);
    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = read_lineage(m, e->bucket, &items[i], &all[i], err);
    }
    for (size_t i = 0; i < count && rc == 0; i++) {
        uint64_t erased_refs = 0;
        if (all[i].count <= 1) {
            continue;
        }
        for (size_t j = 0; j < count; j++) {
            erased_refs += all[j].bodies[0] == all[i].bodies[0];
        }
        rc = find_unused(m, &all[i], erased_refs, unused, &unused_count, err);
    }
    if (rc == 0) {
        rc = meta_ledger_add_bodies(m, unused, unused_count, e->id, err);
    }
    free(unused);
    free(all);
    return rc;
}
