/* recode_version.h: rewrites the runs of one version by a bucket's rule, for
 * the job recode (recode.h).
 *
 * Threads: the job's.
 */
#ifndef GODWIT_STORE_RECODE_VERSION_H
#define GODWIT_STORE_RECODE_VERSION_H

#include <stdbool.h>
#include <stdint.h>

#include "object/object_put.h"

struct bucket_rule;
struct err;
struct job;
struct meta_list_entry;
struct metric;
struct store;

struct recoder {
    struct store *store;
    struct job *job;
    struct metric *runs;
    bool compress_known; /* RECODED says that compression is as it is */
    bool is_short;       /* a run that does not fit is not even begun */

    /* Output: */
    uint64_t runs_recoded;
    bool stuck; /* new shards do not get to all drives */
    struct object_put_how last_put;
};

/* Returns ERR_PRECONDITION if the version must be looked at again. If the job
 * is being stopped, it may return 0 although parts are left. */
int recode_version(struct recoder *r, const char *bucket,
                   const struct meta_list_entry *e,
                   const struct bucket_rule *rule, struct err *err);

#endif
