/* meta_cursor.h: walks the objects, versions or uploads of a bucket in order.
 *
 *     struct meta_cursor c = meta_cursor_versions(meta, bucket, prefix);
 *     while (rc == 0 && (entry = meta_cursor_next(&c)) != NULL) {
 *         rc = visit(entry, err);
 *     }
 *     return meta_cursor_close(&c, rc, err);
 *
 * The cursor reads a page at a time and holds no transaction in between, so the
 * bucket may change during a walk. An entry may then be seen twice, but none
 * that exists throughout is left out.
 *
 * Erasure, expiry and replication rely on complete walks. So meta_cursor_close
 * returns 0 only if the caller has had every entry, or has said that it needs
 * no more.
 *
 * Threads: any that may block; a cursor belongs to one.
 */
#ifndef GODWIT_META_CURSOR_H
#define GODWIT_META_CURSOR_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "base/s3/key_scope.h"
#include "meta/meta.h"

struct meta_cursor {
    /* The caller may change these before the first read, for example to start
     * after a key. Bucket and prefix must outlive the cursor. */
    struct meta_list_query query;
    /* If set, this is called before each page is read. An error ends the
     * walk. */
    int (*before_page)(void *arg, struct err *err);
    void *arg;

    /* Private. */
    struct meta *meta;
    int (*list)(struct meta *m, const struct meta_list_query *q,
                struct meta_list *out, struct err *err);
    struct meta_list page;
    size_t at;                   /* in @page */
    struct meta_list_entry last; /* name, version and upload of its end */
    bool more;                   /* pages follow */
    int rc;
    struct err err;
};

/* These read nothing yet. @m is the whole catalogue or one partition. */
struct meta_cursor meta_cursor_objects(struct meta *m, const char *bucket,
                                       const char *prefix);
struct meta_cursor meta_cursor_versions(struct meta *m, const char *bucket,
                                        const char *prefix);
struct meta_cursor meta_cursor_uploads(struct meta *m, const char *bucket,
                                       const char *prefix);

/* Limits @c, which has read nothing yet, to the keys of @scope. Its text must
 * outlive the cursor. */
void meta_cursor_limit(struct meta_cursor *c, struct key_scope scope);

/* Returns the next entry, or NULL at the end or after an error. The entry is
 * valid until the next call that reads from @c. */
const struct meta_list_entry *meta_cursor_next(struct meta_cursor *c);
/* Like meta_cursor_next, but stays before the entry. */
const struct meta_list_entry *meta_cursor_peek(struct meta_cursor *c);
/* Like meta_cursor_next, but sets *@page to all remaining entries of a page,
 * which the cursor still owns. Returns false if there are none. */
bool meta_cursor_next_page(struct meta_cursor *c, struct meta_list *page);
/* Moves the next entry to the end of @list, which must be zeroed or filled only
 * by this function. Returns false if there is no entry. */
bool meta_cursor_move_to(struct meta_cursor *c, struct meta_list *list);

/* Returns the error that has ended the reading, or 0. */
int meta_cursor_error(const struct meta_cursor *c, struct err *err);
/* Returns true if no entry is left. It reads nothing. */
bool meta_cursor_at_end(const struct meta_cursor *c);
/* Says that the caller does not need the remaining entries. An earlier error
 * stays. */
void meta_cursor_skip_rest(struct meta_cursor *c);
/* Frees @c, and returns the result of the walk: the caller's own error @rc if
 * that is not 0, or the error that ended the reading, or ERR_BUSY if entries
 * are left. */
int meta_cursor_close(struct meta_cursor *c, int rc, struct err *err)
    __attribute__((warn_unused_result));

/* Like meta_version_get, for an entry @e that this server has listed. It does
 * not ask the cluster's leader again, which takes a hundred times as long as
 * the read. So the result is as new as the listing, but may lack later writes.
 */
int meta_listed_get(struct meta *m, const char *bucket,
                    const struct meta_list_entry *e, bool with_content,
                    struct meta_object *out, struct err *err);
int meta_listed_get_whole(struct meta *m, const char *bucket,
                          const struct meta_list_entry *e, bool with_content,
                          struct meta_object *out, struct err *err);

/* Calls @fn for each bucket. If @fn returns an error, the function stops and
 * returns that error. ERR_NO_BUCKET is ignored, because a bucket may be deleted
 * at any time. */
int meta_each_bucket(struct meta *m,
                     int (*fn)(void *arg, const char *bucket, struct err *err),
                     void *arg, struct err *err);

/* Sets *@has to whether a key in @scope has a version or a delete marker. A
 * bucket that does not exist has none. */
[[nodiscard]] int meta_scope_has_versions(struct meta *m, const char *bucket,
                                          struct key_scope scope, bool *has,
                                          struct err *err);
/* Sets *@empty to whether @bucket has no version and no delete marker. */
int meta_bucket_is_empty(struct meta *m, const char *bucket, bool *empty,
                         struct err *err);

#endif
