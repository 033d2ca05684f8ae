/* meta_due.h: the index that tells the lifecycle job which keys to check.
 *
 * A bucket with expiry rules has two lists.
 * - The list of changed keys is in log order. A key is added whenever one of
 *   its versions is created, removed or modified
 * (meta/tables/expiry/apply_due.c).
 * - The list of due keys holds each key's due time, which is when a rule next
 *   applies to one of the key's versions.
 *
 * The lifecycle job (store/expiry/lifecycle_walk.h) reads the first list and
 * writes the second. So the job finds due versions by index, whatever the size
 * of the bucket, and scans the whole bucket only when the rules change.
 *
 * Each function works on a single partition (meta_partition).
 * Threads: any.
 */
#ifndef GODWIT_META_META_DUE_H
#define GODWIT_META_META_DUE_H

#include <stddef.h>
#include <stdint.h>

#include "meta/meta.h"

/* The bucket's expiry index has a list of changed keys, in which each entry has
 * an increasing change number. This function sets *@number to the highest
 * change number among the first @count entries, or to 0 if the list is
 * empty. */
int meta_due_changes(struct meta *one, const char *bucket, size_t count,
                     uint64_t *number, struct err *err);

enum meta_due_by { META_DUE_BY_TIME, META_DUE_BY_CHANGE };

/* A cursor that records where meta_due_list continues. Zero it to start at the
 * beginning. */
struct meta_due_place {
    /* The position that the listing has reached. With META_DUE_BY_TIME, it is
     * the time at which the last listed key is due for a lifecycle check. With
     * META_DUE_BY_CHANGE, it is that key's number in the list of changed
     * keys. */
    uint64_t at;
    char key[META_KEY_MAX + 1];
    /* The last version of @key that was listed, or 0 if all its versions were
     * listed. */
    uint64_t version;
    /* With META_DUE_BY_CHANGE, the caller may set this to a position in the log
     * (meta_position). It then reads all changes before that position, but
     * perhaps no later one. */
    uint64_t horizon;
};
/* Lists up to @max versions that the lifecycle job must check, and advances the
 * cursor @place. All versions of each selected key are listed, as by
 * meta_list_versions.
 *
 * @by says how the keys are selected. META_DUE_BY_TIME selects the keys that
 * are due for a check at or before the time @until, earliest first.
 * META_DUE_BY_CHANGE reads the numbered list of changed keys in order, up to
 * entry number @until. A key that has changed again is listed only at the
 * position of its later change, unless that is beyond both @until and the
 * place's horizon.
 *
 * An empty list marks the end. @out->truncated is set if the last key in the
 * list has more versions than were listed. The next list then has only versions
 * of that key, so that a caller can stop between two keys. */
int meta_due_list(struct meta *one, const char *bucket, enum meta_due_by by,
                  uint64_t until, size_t max, struct meta_due_place *place,
                  struct meta_list *out, struct err *err);

#endif
