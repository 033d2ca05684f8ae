/* storage_class.h: the storage classes that an operator has defined.
 *
 * A class stores its objects either on this store's drives or in a bucket of
 * another S3 store (a *remote*). A class on the drives has its own erasure
 * code, and may be restricted to some zones or to drives with a given label.
 * The location of a class never changes. The catalogue holds each class as a
 * JSON document.
 *
 * Its document is a JSON object with version (1), state (open, emptying or
 * empty) and trouble. A class on the drives also has ec, drives (zones, sorted,
 * with commas), label and realm. A remote one has remote, bucket, prefix,
 * piece_bytes, keep_ms, read_max, check_ms, checked_ms and rules_unread (the
 * remote refuses to show its lifecycle rules). The key in its manifests is the
 * prefix, the partition in 2 hex digits, and "/".
 *
 * Threads: any. Reading may block unless @local is true.
 */
#ifndef GODWIT_STORE_STORAGE_CLASS_H
#define GODWIT_STORE_STORAGE_CLASS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "erasure/map.h"
#include "meta/tables/classes/command_away.h"

struct buf;
struct json_writer;
struct store;

/* The longest list of zones, in bytes: 16 names of 63 bytes, with commas. */
#define CLASS_ZONES_MAX 1024
#define CLASS_PREFIX_MAX 47

enum class_state {
    CLASS_OPEN,     /* it takes objects */
    CLASS_EMPTYING, /* objects are being moved out of the class */
    CLASS_EMPTY,
};

struct storage_class {
    char name[META_CLASS_NAME_MAX + 1];
    enum class_state state;
    /* Why the last attempt to move an object failed, or "". */
    char trouble[ERR_TEXT_SIZE];
    /* The class's JSON document as read from the catalogue, or NULL for a new
     * class. */
    const char *document;

    /* These fields are for a class on the drives. */
    struct ec_policy policy;
    /* The zones that may store the data, sorted and separated by commas. ""
     * allows all zones. */
    char zones[CLASS_ZONES_MAX + 1];
    /* The label of the drives that are reserved for the class, or "". */
    char label[MAP_LABEL_MAX + 1];
    /* A hash that identifies the set of drives that the class uses, as selected
     * by @zones or @label. The layout (erasure/map.h) refers to that set by
     * this hash. */
    uint32_t realm;

    /* The following fields apply to a class at a remote. For a class on the
     * drives, @remote is "". */
    char remote[META_REMOTE_NAME_MAX + 1];
    char bucket[META_AWAY_BUCKET_MAX + 1];
    /* A random prefix for all keys that the class writes to the remote
     * bucket. */
    char prefix[CLASS_PREFIX_MAX + 1];
    uint64_t piece_bytes; /* a power of two */
    /* How long data stays at the remote after no object refers to it any
     * more. */
    uint64_t keep_ms;
    /* How many bytes per day each server may read from the remote. 0 means no
     * limit. */
    uint64_t read_max;
    /* The interval at which the remote bucket is compared with the
     * catalogue. */
    uint64_t check_ms;
    /* When the remote bucket was last compared with the catalogue. Setting this
     * to 0 requests a comparison now. */
    uint64_t checked_ms;
    bool rules_unread; /* the remote has refused to show its lifecycle rules */
};

struct classes {
    struct storage_class *items; /* in name order */
    size_t count;
};

static inline bool class_is_remote(const struct storage_class *c)
{
    return c->remote[0] != '\0';
}

/* Reads all storage classes. If @local is true, it reads this server's copy of
 * the catalogue, without waiting. Free the result with classes_free, which also
 * accepts a zeroed struct. */
int classes_read(struct store *store, bool local, struct classes *out,
                 struct err *err);
void classes_free(struct classes *all);
/* Returns the class called @name, or NULL. @all may be NULL. */
struct storage_class *classes_find(const struct classes *all, const char *name);
/* Returns a hash that changes when a class is added or removed, or starts or
 * stops accepting objects. Returns 0 if there are no classes or @all is
 * NULL. */
uint64_t classes_digest(const struct classes *all);
/* Returns true if the class exists and accepts objects. @local is as in
 * classes_read. */
bool class_is_open(struct store *store, const char *name, bool local);

/* Writes the members of the class's document into the open object. */
void class_put_members(const struct storage_class *c, struct json_writer *w);
/* Appends the catalogue command that stores the class @c, or that removes it if
 * @remove is true. The command fails with ERR_PRECONDITION if the class has
 * changed since it was read. */
void class_command(const struct storage_class *c, bool remove, struct buf *out);
/* Changes @c, and returns true if it is to be stored. */
typedef bool class_change_fn(struct storage_class *c, const void *arg);
/* Reads the class @name, and stores what @change makes of it. If another writer
 * comes first, @change gets that writer's result. Returns ERR_NOT_FOUND if
 * there is no such class. */
int class_update(struct store *store, const char *name, class_change_fn *change,
                 const void *arg, struct err *err);

#endif
