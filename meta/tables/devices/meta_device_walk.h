/* meta_device_walk.h: goes through the devices by name, a page at a time.
 *
 * Threads: a walk belongs to its caller.
 */
#ifndef GODWIT_META_META_DEVICE_WALK_H
#define GODWIT_META_META_DEVICE_WALK_H

#include "meta/tables/devices/meta_device.h"

#define DEVICE_WALK_PAGE 1000

struct device_walk {
    struct meta *meta;
    struct err *err;
    bool local;        /* it reads the local, possibly stale copy */
    const char *after; /* the walk begins after this name */
    size_t page_max;
    struct meta_device *page;
    size_t count, at;
    int rc;
};

/* Change @local, @after and @page_max only before the first step. */
struct device_walk device_walk(struct meta *m, struct err *err);
/* Returns the next device, which is valid until the next call. Returns NULL at
 * the end, and after an error. */
const struct meta_device *device_walk_next(struct device_walk *w);
/* Frees the walk, and returns its error. */
int device_walk_close(struct device_walk *w);

#endif
