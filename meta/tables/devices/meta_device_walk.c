#include "meta/tables/devices/meta_device_walk.h"

#include <stdlib.h>

struct device_walk device_walk(struct meta *m, struct err *err)
{
    return (struct device_walk){
        .meta = m, .err = err, .after = "", .page_max = DEVICE_WALK_PAGE};
}

const struct meta_device *device_walk_next(struct device_walk *w)
{
    if (w->at == w->count && w->after != NULL) {
        struct meta_device *page = NULL;
        size_t count = 0;
        w->rc = w->local ? meta_devices_local(w->meta, w->after, w->page_max,
                                              &page, &count, w->err)
                         : meta_devices(w->meta, w->after, w->page_max, &page,
                                        &count, w->err);
        device_walk_close(w); /* only now, because @after points into it */
        w->page = page;
        w->count = count;
        w->after = count == w->page_max ? page[count - 1].name : NULL;
    }
    return w->at < w->count ? &w->page[w->at++] : NULL;
}

int device_walk_close(struct device_walk *w)
{
    while (w->count > 0) {
        meta_device_free(&w->page[--w->count]);
    }
    free(w->page);
    w->at = 0;
    return w->rc;
}
