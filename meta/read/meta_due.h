/* meta_due.h: the index of when each key of a bucket is due to be checked.
 *
 * A bucket with expiry rules has two lists. The first holds the changed keys in
 * log order; apply adds a key whenever one of its versions is created, removed
 * or modified (meta/apply/apply_due.c). The second holds keys with the time
 * when their next version is due. The lifecycle job
 * (store/jobs/lifecycle_walk.h) reads the first list and writes the second. So
 * it finds due versions by index, whatever the size of the bucket, and scans
 * the whole bucket only when the rules change.
 *
 * Each function works on a single partition (meta_partition).
 * Threads: any.
 */
#ifndef GODWIT_META_META_DUE_H
#define GODWIT_META_META_DUE_H

#include <stddef.h>
#include <stdint.h>

#include "meta/meta.h"

/* Gets the number of the @count-th entry in the list of changed keys. If the
 * list is shorter, it gets the number of the last entry, or 0 if the list is
 * empty. */
int meta_due_changes(struct meta *one, const char *bucket, size_t count,
                     uint64_t *number, struct err *err);

enum meta_due_by { META_DUE_BY_TIME, META_DUE_BY_CHANGE };

/* A cursor that points past what was read. Zero it to start at the
 * beginning. */
struct meta_due_place {
    /* A due time or a change number, depending on the order of the listing. */
    uint64_t at;
    char key[META_KEY_MAX + 1];
    uint64_t version; /* 0 if all versions of the key were read */
};
/* Lists up to @max versions. Depending on @by, they belong to the keys whose
 * due time or change number is at most @until, ordered by that time or by their
 * last change. All versions of a key are listed, as by meta_list_versions. A
 * key that was put again later appears only at that later change. An empty list
 * means the end, and "truncated" means that the last key has more versions. */
int meta_due_list(struct meta *one, const char *bucket, enum meta_due_by by,
                  uint64_t until, size_t max, struct meta_due_place *place,
                  struct meta_list *out, struct err *err);

#endif
