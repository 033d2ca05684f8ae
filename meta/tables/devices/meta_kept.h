/* meta_kept.h: reads what devices keep, and the fetches (command_fetch.h).
 *
 * Threads: any. The *_local functions read the local, possibly stale copy.
 */
#ifndef GODWIT_META_META_KEPT_H
#define GODWIT_META_META_KEPT_H

#include "meta/tables/devices/command_fetch.h"

struct err;
struct meta;

/* What a device has last said. It is forgotten when the device enrols anew. */
struct meta_kept {
    char *holdings;       /* JSON; NULL until it has reported them */
    uint64_t reported_ms; /* of the holdings */
    uint64_t objects;
    /* When it last reported more refused triggers, or more damage; or 0. */
    uint64_t refused_ms, damaged_ms;
    char mark[META_FETCH_TEXT_MAX + 1]; /* of the erasures that it confirms */
};
/* @out is zeroed if the device has said nothing, and after a failure. */
int meta_kept_get(struct meta *m, uint64_t number, struct meta_kept *out,
                  struct err *err);
int meta_kept_local(struct meta *m, uint64_t number, struct meta_kept *out,
                    struct err *err);
void meta_kept_free(struct meta_kept *k);

/* Gives the numbers of the devices whose requests, settings or state have
 * changed in the local copy since *@cursor, and moves the cursor on. It begins
 * at 0. A device is named from its first state or request on. Without changes
 * this costs one search in an index. The caller frees *@numbers. */
int meta_orders_changed(struct meta *m, uint64_t *cursor, uint64_t **numbers,
                        size_t *count, struct err *err);

/* What a fetch asks for. */
struct meta_order {
    uint64_t id, since_ms, until_ms;
    char prefix[META_FETCH_TEXT_MAX + 1];
    bool urgent, uncertain, again;
    bool cancelled;
    bool of_group;
    uint64_t created_ms;
};
/* Gives the unfinished requests to a device, oldest first, and then the
 * cancelled ones that it has not confirmed. The caller frees *@out. */
int meta_orders_local(struct meta *m, const char *device, size_t max,
                      struct meta_order **out, size_t *count, struct err *err);

struct meta_fetch_member {
    char name[META_DEVICE_MAX + 1];
    enum fetch_state state;
    uint64_t reported_ms;
    char *progress; /* JSON; "" until the device has answered */
};

struct meta_fetch {
    struct meta_order order;
    uint64_t seq; /* later fetches have higher ones */
    char target[META_DEVICE_MAX + 1];
    bool triggered;
    char reason[META_FETCH_TEXT_MAX + 1];
    char *user, *user_arn;
    /* These count devices. Skipped ones are in the group, but no members. */
    uint64_t waiting, delivering, done, cancelled, failed, skipped, incomplete;
    uint64_t delivered_objects, delivered_bytes, pending_objects, pending_bytes;
    uint64_t uncertain_objects;
    uint64_t estimated; /* devices whose answer has an estimate */
    struct meta_fetch_member *members; /* some of them, by name */
    size_t member_count;
};

/* A text that is "" selects all. */
struct meta_fetch_query {
    const char *user_arn;
    /* With an id, it reads that fetch, and @max members after this name. */
    uint64_t id;
    const char *after;
    /* Otherwise it reads @max fetches below this seq, newest first. Each has
     * only the member that is its target, or else @device. */
    uint64_t before;
    const char *device, *group;
    size_t max;
};
int meta_fetches(struct meta *m, const struct meta_fetch_query *q,
                 struct meta_fetch **out, size_t *count, struct err *err);
void meta_fetches_free(struct meta_fetch *list, size_t count);

#endif
