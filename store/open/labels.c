#include "store/open/labels.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "meta/meta.h"
#include "store/objects/storage_class.h"
#include "store/open/layout.h"
#include "store/store.h"

/* Warns if the data survives the loss of a server or zone @before a change, but
 * not @after it. */
static void warn(const struct map_survival *before,
                 const struct map_survival *after, char out[LABELS_WARNING_MAX])
{
    const char *unit = before->nodes > 0 && after->nodes == 0   ? "server"
                       : before->zones > 0 && after->zones == 0 ? "zone"
                                                                : NULL;

    out[0] = '\0';
    if (unit != NULL) {
        snprintf(out, LABELS_WARNING_MAX,
                 "some data will no longer survive the loss of a %s. Spread "
                 "the drives reserved for storage classes over more %ss, and "
                 "do the same with the unreserved drives",
                 unit, unit);
    }
}

/* ---- labels ---- */

struct labelling {
    const uint16_t *ids;
    size_t count;
    const char *label;
    char *warning;
};

static int set_labels(void *arg, struct map_list *l,
                      const struct map_drive *drives, size_t count,
                      struct err *err)
{
    const struct labelling *w = arg;
    struct map_survival before = map_label_forecast(l, drives, count), after;
    int rc = map_label_set(l, w->ids, w->count, w->label, drives, count, err);

    if (rc == 0) {
        after = map_label_forecast(l, drives, count);
        warn(&before, &after, w->warning);
    }
    return rc;
}

int labels_set(struct store *store, const uint16_t *ids, size_t count,
               const char *label, char warning[LABELS_WARNING_MAX],
               struct err *err)
{
    struct labelling w = {ids, count, label, warning};

    warning[0] = '\0';
    if (meta_format(store->meta) < LABELS_FORMAT) {
        return err_set(
            err, ERR_PRECONDITION,
            "drive labels are unavailable until all servers are upgraded");
    }
    return layout_edit(store, set_labels, &w, false, err);
}

struct search {
    const char *label;
    bool *used;
};

static int find_label(void *arg, struct map_list *l,
                      const struct map_drive *drives, size_t count,
                      struct err *err)
{
    const struct search *s = arg;

    (void)err;
    *s->used = false;
    for (size_t i = 0; i < count && !*s->used; i++) {
        *s->used = strcmp(map_label_of(l, drives[i].id), s->label) == 0;
    }
    return 0;
}

int labels_have(struct store *store, const char *label, bool *used,
                struct err *err)
{
    return layout_edit(store, find_label, &(struct search){label, used}, true,
                       err);
}

/* ---- reservations ---- */

struct reserving {
    struct store *store;
    const struct map_class *more; /* a class that is not stored yet, or NULL */
};

/* The classes are read after the layout. So if another server adds a class and
 * reserves its drives meanwhile, this edit fails and is repeated. */
static int reserve(void *arg, struct map_list *l,
                   const struct map_drive *drives, size_t count,
                   struct err *err)
{
    const struct reserving *w = arg;
    struct map_class wanted[META_CLASSES_MAX + 1];
    struct classes all = {0};
    size_t n = 0;
    int rc = classes_read(w->store, false, &all, err);

    for (size_t i = 0; i < all.count && n < META_CLASSES_MAX; i++) {
        const struct storage_class *c = &all.items[i];
        if (c->label[0] != '\0') {
            wanted[n++] = (struct map_class){c->label, c->policy};
        }
    }
    if (w->more != NULL) {
        wanted[n++] = *w->more;
    }
    rc = rc == 0 ? map_label_reserve(l, wanted, n, drives, count, err) : rc;
    classes_free(&all);
    return rc;
}

struct checking {
    struct reserving reserving;
    char *warning;
};

static int check_class(void *arg, struct map_list *l,
                       const struct map_drive *drives, size_t count,
                       struct err *err)
{
    struct checking *w = arg;
    struct map_survival before = map_label_forecast(l, drives, count), after;
    int rc = reserve(&w->reserving, l, drives, count, err);

    if (rc == 0) {
        after = map_label_forecast(l, drives, count);
        warn(&before, &after, w->warning);
    }
    return rc;
}

int labels_check_class(struct store *store, const struct map_class *c,
                       char warning[LABELS_WARNING_MAX], struct err *err)
{
    struct checking w = {{store, c}, warning};

    warning[0] = '\0';
    return layout_edit(store, check_class, &w, true, err);
}

int labels_follow_classes(struct store *store, struct err *err)
{
    struct buf layout = {0};
    uint32_t epoch;
    int rc = meta_layout(store->meta, &epoch, &layout, err);

    if (rc == 0 && map_list_has_labels(layout.data, layout.len)) {
        rc = layout_edit(store, reserve, &(struct reserving){store, NULL},
                         false, err);
    }
    buf_free(&layout);
    return rc;
}
