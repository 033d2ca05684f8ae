#include "store/open/labels.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "meta/meta.h"
#include "store/objects/tiering/storage_class.h"
#include "store/open/layout.h"
#include "store/store.h"

/* An edit of the layout, and the place for its warning. */
struct warned {
    map_list_edit *edit;
    void *arg;
    char *warning;
};

/* Warns if the data survives the loss of a server or zone before the edit, but
 * not after it. */
static int edit_and_warn(void *arg, struct map_list *l,
                         const struct map_drive *drives, size_t count,
                         struct err *err)
{
    const struct warned *w = arg;
    struct map_survival before = map_label_forecast(l, drives, count), after;
    const char *unit;
    int rc = w->edit(w->arg, l, drives, count, err);

    if (rc != 0) {
        return rc;
    }
    after = map_label_forecast(l, drives, count);
    unit = before.nodes > 0 && after.nodes == 0   ? "server"
           : before.zones > 0 && after.zones == 0 ? "zone"
                                                  : NULL;
    w->warning[0] = '\0';
    if (unit != NULL) {
        snprintf(w->warning, LABELS_WARNING_MAX,
                 "some data will no longer survive the loss of a %s. Spread "
                 "the drives reserved for storage classes over more %ss, and "
                 "do the same with the unreserved drives",
                 unit, unit);
    }
    return 0;
}

/* ---- labels ---- */

struct labelling {
    const uint16_t *ids;
    size_t count;
    const char *label;
};

static int set_labels(void *arg, struct map_list *l,
                      const struct map_drive *drives, size_t count,
                      struct err *err)
{
    const struct labelling *w = arg;

    return map_label_set(l, w->ids, w->count, w->label, drives, count, err);
}

int labels_set(struct store *store, const uint16_t *ids, size_t count,
               const char *label, char warning[LABELS_WARNING_MAX],
               struct err *err)
{
    struct labelling labelling = {ids, count, label};
    struct warned w = {set_labels, &labelling, warning};

    warning[0] = '\0';
    return layout_edit(store, edit_and_warn, &w, false, err);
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

int labels_check_class(struct store *store, const struct map_class *c,
                       char warning[LABELS_WARNING_MAX], struct err *err)
{
    struct warned w = {reserve, &(struct reserving){store, c}, warning};

    warning[0] = '\0';
    return layout_edit(store, edit_and_warn, &w, true, err);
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
