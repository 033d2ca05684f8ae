/* storage_class.h: the storage classes that an operator has defined.
 *
 * A class stores its objects either on the drives, with its own erasure code
 * and optionally only in some zones or on labelled drives, or in a bucket of a
 * remote. The location of a class never changes. The catalogue holds each class
 * as a JSON document (docs/DISK.md).
 *
 * Threads: any; reading may block unless it is local.
 */
#ifndef GODWIT_STORE_STORAGE_CLASS_H
#define GODWIT_STORE_STORAGE_CLASS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "erasure/map.h"
#include "meta/command/command_away.h"

struct buf;
struct store;

#define CLASS_ZONES_MAX 1024 /* bytes: 16 zones of 63, with commas */
#define CLASS_PREFIX_MAX 47

enum class_state {
    CLASS_OPEN,     /* it takes objects */
    CLASS_EMPTYING, /* its objects are being moved out */
    CLASS_EMPTY,
};

struct storage_class {
    char name[META_CLASS_NAME_MAX + 1];
    enum class_state state;
    char trouble[ERR_TEXT_SIZE]; /* why the last move failed, or "" */
    const char *document; /* the JSON as it was read; NULL for a new class */

    /* These fields are for a class on the drives. */
    struct ec_policy policy;
    char zones[CLASS_ZONES_MAX + 1]; /* sorted, with commas; "": any */
    char label[MAP_LABEL_MAX + 1];   /* its reserved drives' label, or "" */
    uint32_t realm; /* identifies the zones or the label (erasure/map.h) */

    /* These fields are for a class at a remote. Otherwise @remote is "". */
    char remote[META_REMOTE_NAME_MAX + 1];
    char bucket[META_AWAY_BUCKET_MAX + 1];
    /* A random prefix, with which all keys of the class begin. */
    char prefix[CLASS_PREFIX_MAX + 1];
    uint64_t piece_bytes; /* a power of two */
    uint64_t keep_ms;     /* how long released bytes stay at the remote */
    uint64_t read_max;    /* bytes a day that each server may read; 0: any */
    uint64_t check_ms;    /* time between comparisons with the remote */
    /* When the last comparison ended; 0 requests one now. */
    uint64_t checked_ms;
};

struct classes {
    struct storage_class *items; /* in name order */
    size_t count;
};

static inline bool class_is_remote(const struct storage_class *c)
{
    return c->remote[0] != '\0';
}

/* Reads all classes; with @local from this server's copy of the catalogue,
 * without waiting. Free them with classes_free, which accepts a zeroed
 * struct. */
int classes_read(struct store *store, bool local, struct classes *out,
                 struct err *err);
void classes_free(struct classes *all);
/* Returns the class called @name, or NULL. @all may be NULL. */
struct storage_class *classes_find(const struct classes *all, const char *name);
/* Returns a digest of which classes there are and which are open, or 0 if there
 * is none. @all may be NULL. */
uint64_t classes_digest(const struct classes *all);
/* Returns true if the class exists and accepts objects. @local is as in
 * classes_read. */
bool class_is_open(struct store *store, const char *name, bool local);

/* Appends the JSON members of the class's document, each followed by a
 * comma. */
void class_put_members(const struct storage_class *c, struct buf *out);
/* Appends the command that stores @c or, with @remove, removes it. The command
 * fails with ERR_PRECONDITION if the class has changed since it was read. */
void class_command(const struct storage_class *c, bool remove, struct buf *out);
/* Reads the class @name and stores it again if @change returns true. Returns
 * ERR_NOT_FOUND if there is no such class, and ERR_PRECONDITION if another
 * writer changed it in between. */
int class_update(struct store *store, const char *name,
                 bool (*change)(struct storage_class *c, const void *arg),
                 const void *arg, struct err *err);

#endif
