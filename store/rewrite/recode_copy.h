/* recode_copy.h: has the job recode (recode.h) look at a copy that shares bytes
 * which are not stored as the copy's bucket demands. The completion of a
 * multipart upload counts as a copy of its parts.
 *
 * Such a copy may land behind the place of a walk, which must then not count as
 * complete. So another walk is asked for twice: before the commit, because the
 * server may stop after it, and after the commit, because it may take longer
 * than a walk, and the bucket may have got another rule meanwhile.
 *
 * Threads: any that may wait for the catalogue.
 */
#ifndef GODWIT_STORE_RECODE_COPY_H
#define GODWIT_STORE_RECODE_COPY_H

#include <stdbool.h>

#include "store/objects/bucket_rules.h"

struct meta_object;
struct meta_part;

struct recode_copy {
    struct store *store;
    const char *bucket;      /* of the copy */
    struct bucket_rule rule; /* by which the source was judged */
    bool is_misfit;          /* the source is not known to follow that rule */
    bool has_asked;          /* for a walk */
};

/* @source was read with its content. @bucket must outlive the result. */
struct recode_copy recode_copy_judge(struct store *store, const char *bucket,
                                     const struct meta_object *source);
/* Notes a further @run of the source, which was read with its content. */
void recode_copy_add(struct recode_copy *c, const struct meta_part *run);
/* Call these before and after the commit of a copy that shares the bytes. For
 * an upload, @source_bucket is "". */
int recode_copy_begin(struct recode_copy *c, const char *source_bucket,
                      struct err *err);
void recode_copy_end(const struct recode_copy *c);

#endif
