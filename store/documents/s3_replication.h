/* s3_replication.h: which objects of a bucket go to another store.
 *
 * All rules of a ReplicationConfiguration must have the same destination. Its
 * ARN names the remote (meta/command/command_link.h) in the place of the
 * region:
 *
 *     arn:aws:s3:REMOTE::BUCKET
 *     arn:minio:replication::REMOTE:BUCKET
 *
 * If several rules match an object, the one with the highest priority applies.
 *
 * The element Godwit has the settings of struct s3_link_options:
 *
 *     <Godwit><Both>true</Both><Rate>1048576</Rate><Hours>22-6</Hours></Godwit>
 *
 * Source: AWS S3 User Guide, "Replication configuration file elements"; S3 API
 * Reference, PutBucketReplication.
 * Threads: any.
 */
#ifndef GODWIT_STORE_S3_REPLICATION_H
#define GODWIT_STORE_S3_REPLICATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command_link.h"
#include "store/documents/config_judge.h"
#include "store/documents/s3_tags.h"

#define S3_REPLICATION_RULES_MAX 1000 /* AWS */

struct s3_replication_rule {
    bool enabled;
    bool markers;  /* also replicate delete markers */
    bool removals; /* also replicate deletes by version id */
    bool existing; /* also replicate objects older than the rules */
    uint64_t priority;
    char *prefix;  /* "" for none */
    char *kms_key; /* the remote's key for encrypted objects; NULL: AES256 */
    struct s3_tags tags;
};

#define S3_REPLICATION_RATE_MIN 1024
/* The cluster format that the elements Godwit and ReplicaKmsKeyID need. */
#define S3_REPLICATION_FORMAT 8

struct s3_link_options {
    /* The link is two-way. The remote accepts changes only while it also
     * replicates back to this bucket. */
    bool both;
    bool group; /* a site group manages this link (store/sites/site_state.h) */
    /* In a group of three sites, the remote that leads to the previous site of
     * the ring. It gets the second queue. Otherwise "". */
    char previous[META_REMOTE_NAME_MAX + 1];
    uint64_t rate; /* bytes a second; 0: no limit */
    /* The link sends only from the start of @from_hour to the start of
     * @to_hour, in UTC. If the two are equal, it sends at all times. */
    unsigned from_hour, to_hour;
};

struct s3_replication {
    char remote[META_REMOTE_NAME_MAX + 1];
    char bucket[META_BUCKET_MAX + 1];
    bool ordered;      /* command_link_is_ordered */
    uint64_t since_ms; /* when the bucket was linked */
    uint64_t walk;     /* id of the scan for older objects; 0: none needed */
    bool has_options;  /* the document needs S3_REPLICATION_FORMAT */
    struct s3_link_options options;
    struct s3_replication_rule *rules;
    size_t count;
};

/* Validates the document (config_judge.h) and produces the value stored as
 * META_CONFIG_REPLICATION. */
s3_config_judge s3_replication_judge;

/* Decodes a stored value, or returns false. Free it with s3_replication_free.
 */
bool s3_replication_read(const void *value, size_t len,
                         struct s3_replication *out);
void s3_replication_free(struct s3_replication *r);

/* Returns the id of the walk that the @queue needs, or 0 if it needs none. */
uint64_t s3_replication_walk(const struct s3_replication *r,
                             enum meta_queue_kind queue);

/* A link with one rule, which covers existing objects and delete markers. */
struct s3_link_plan {
    const char *remote, *bucket, *prefix;
    bool removals;
    struct s3_link_options options;
};
/* Appends the ReplicationConfiguration for @plan. */
void s3_replication_write(const struct s3_link_plan *plan, struct buf *out);
/* Appends the document in the stored @value, with its destination changed to
 * @bucket at @remote. */
void s3_replication_redirect(const struct buf *value, const char *remote,
                             const char *bucket, struct buf *out);

/* Parses hours such as "22-6". Returns false if @text is invalid. */
bool s3_link_hours_parse(const char *text, struct s3_link_options *out);
/* Returns true if the link's hours let it send at @now_ms. */
bool s3_link_is_open(const struct s3_link_options *o, uint64_t now_ms);

/* Returns the rule for an object with these stored tags, or NULL if the object
 * is not replicated. */
const struct s3_replication_rule *s3_replication_rule_of(
    const struct s3_replication *r, const char *key, const void *tags,
    size_t tags_len);
/* Returns true if the removal of a version of @key is replicated. Its tags are
 * gone, so only prefixes count. An erasure is replicated under any rule, even a
 * disabled one, because the version may have been sent earlier. */
bool s3_replication_removes(const struct s3_replication *r, const char *key,
                            bool erased);

#endif
