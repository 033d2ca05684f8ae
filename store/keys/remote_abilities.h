/* remote_abilities.h: what a remote's bucket cannot keep, in the remote's
 * record. All sets are of enum s3_lack.
 *
 * A bucket can gain an ability at any time. So a job asks again when it begins,
 * and reads the record for each version.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_REMOTE_ABILITIES_H
#define GODWIT_STORE_REMOTE_ABILITIES_H

#include "client/s3_abilities.h"

struct store;

/* Returns what @bucket is known to lack, without a request to the remote. */
unsigned remote_lacks(struct store *store, const char *remote,
                      const char *bucket);
/* Records that, of the flags in @which, exactly those in @lacks hold. */
int remote_record_lacks(struct store *store, const char *remote,
                        const char *bucket, unsigned which, unsigned lacks,
                        struct err *err);
/* Asks the remote about the flags in @which, and records its answers. */
int remote_probe_lacks(struct store *store, struct s3_client *client,
                       const char *remote, const char *bucket, unsigned which,
                       struct err *err);

#endif
