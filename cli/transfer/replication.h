/* replication.h: finds out which deletions a bucket passes on to its replica.
 *
 * Source: AWS S3 API Reference, GetBucketReplication; DeleteReplication is
 * MinIO's extension.
 * Threads: any; it blocks its caller.
 */
#ifndef GODWIT_CLI_REPLICATION_H
#define GODWIT_CLI_REPLICATION_H

#include <stdbool.h>

struct err;
struct s3_client;

/* Disabled rules count too, because their changes stay in the backlog. */
struct replication {
    bool markers;           /* delete markers are replicated */
    bool removals;          /* the permanent deletion of a version is */
    bool markers_elsewhere; /* by a rule that leads to another bucket */
    bool of_site_group;
};

/* Reads the rules of @bucket that lead to a bucket called @to, or all rules if
 * @to is NULL. *@out is all false if there are none, and after an error. */
int replication_read(struct s3_client *c, const char *bucket, const char *to,
                     struct replication *out, struct err *err);

#endif
