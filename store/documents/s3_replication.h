/* s3_replication.h: a bucket's replication configuration, which says which
 * objects are replicated to another store.
 *
 * All rules of a ReplicationConfiguration must have the same destination. In
 * the destination's ARN, the region field holds the name of a *remote*, which
 * is another store that the operator has registered
 * (meta/tables/replication/command_link.h):
 *
 *     arn:aws:s3:REMOTE::BUCKET
 *     arn:minio:replication::REMOTE:BUCKET
 *
 * If several rules match an object, the one with the highest priority applies.
 *
 * <Godwit> is an extension of S3's schema. It holds the settings of struct
 * s3_link_options:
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

#include "meta/tables/replication/command_link.h"
#include "store/documents/config_judge.h"
#include "store/documents/s3_tags.h"

#define S3_REPLICATION_RULES_MAX 1000 /* AWS */

struct s3_replication_rule {
    bool enabled;
    bool markers; /* also replicate delete markers */
    /* If true, deleting a specific version also deletes its replica. */
    bool removals;
    /* Also replicate the objects that existed before replication was set up. */
    bool existing;
    bool skips_kms; /* leave out the objects with SSE-KMS */
    uint64_t priority;
    char *prefix; /* "" for none */
    /* The KMS key with which the remote encrypts the replicas of encrypted
     * objects. If the field is NULL, the remote uses SSE-S3 (AES256). */
    char *kms_key;
    struct s3_tags tags;
};

#define S3_REPLICATION_RATE_MIN 1024

struct s3_link_options {
    /* True if replication is two-way. The remote store then accepts this
     * bucket's changes only as long as it is configured to replicate its own
     * changes back to this bucket. */
    bool both;
    /* True if this replication link is managed by a site group, which is a set
     * of clusters that replicate all their buckets to each other
     * (store/remotes/sites/site_state.h). */
    bool group;
    /* This field is used only in a site group of three clusters, which
     * replicate to each other in a ring. Each cluster queues its changes for
     * both the next and the previous cluster in the ring. The field holds the
     * name under which the previous cluster is registered as a remote store.
     * The changes in the bucket's second replication queue are sent to that
     * remote. Outside such a ring, the field is "". */
    char previous[META_REMOTE_NAME_MAX + 1];
    /* The replication rate limit in bytes per second. 0 means no limit. */
    uint64_t rate;
    /* The replication link sends changes only from the start of @from_hour to
     * the start of @to_hour, in UTC. If the two hours are equal, the link sends
     * at all times. */
    unsigned from_hour, to_hour;
};

struct s3_replication {
    char remote[META_REMOTE_NAME_MAX + 1];
    char bucket[META_BUCKET_MAX + 1];
    bool ordered;      /* command_link_is_ordered */
    uint64_t since_ms; /* when replication was set up for the bucket */
    bool disabled;     /* all rules are */
    bool existing;     /* an enabled rule asks for existing objects */
    bool skips_kms;    /* some rule does */
    bool changed;      /* these are not the first rules of the link */
    /* In either case the bucket must be scanned, for existing objects or for
     * those that earlier rules have skipped. This field is the id of that scan,
     * or 0 if no scan is needed. */
    uint64_t walk;
    bool scanned;   /* command_link_is_scanned */
    unsigned flags; /* command_link_flags */
    struct s3_link_options options;
    struct s3_replication_rule *rules;
    size_t count;
    uint8_t *author; /* config_author; NULL if there is none */
    size_t author_len;
};

/* Validates a <ReplicationConfiguration>, and converts it to the form that is
 * stored in the bucket's setting META_CONFIG_REPLICATION. config_judge.h
 * describes the arguments. */
s3_config_judge s3_replication_judge;

/* The same for rules that a client puts. It also refuses an enabled rule under
 * which the link would send what the rule excludes. Earlier releases have
 * stored such rules, and those must stay readable. */
s3_config_judge s3_replication_judge_new;

/* Decodes a stored replication configuration into @out. Returns false if it is
 * invalid. Free @out with s3_replication_free. */
bool s3_replication_read(const void *value, size_t len,
                         struct s3_replication *out);
void s3_replication_free(struct s3_replication *r);

enum s3_link_kind {
    S3_LINK_NONE, /* or the configuration is invalid */
    S3_LINK_PLAIN,
    S3_LINK_OF_GROUP, /* a site group manages it */
};
/* Says which kind of link the stored configuration @value describes. */
enum s3_link_kind s3_link_kind_of(const void *value, size_t len);

/* Returns the id of the bucket scan that adds existing objects to the
 * replication queue @queue, or 0 if that queue needs no scan. Existing objects
 * are those that were written before the replication rules were set. */
uint64_t s3_replication_walk(const struct s3_replication *r,
                             enum meta_queue_kind queue);

/* Describes a simple replication configuration. It has a single rule, which
 * also replicates existing objects and delete markers. */
struct s3_link_plan {
    const char *remote, *bucket, *prefix;
    bool removals;
    bool skips_markers, skips_existing;
    struct s3_link_options options;
};
/* Appends the ReplicationConfiguration for @plan. */
void s3_replication_write(const struct s3_link_plan *plan, struct buf *out);
/* Appends the XML document of the stored configuration @value to @out, with the
 * destination changed to the bucket @bucket at the remote @remote. */
void s3_replication_redirect(const struct buf *value, const char *remote,
                             const char *bucket, struct buf *out);
/* AWS's SDKs drop the elements <Godwit> and <DeleteReplication> from what they
 * read. If the valid configuration @value has neither, this gives it those of
 * the valid one @before. Rules are matched by their IDs. */
void s3_replication_keep_extensions(struct buf *value, const void *before,
                                    size_t before_len);

/* Parses a range of hours, such as "22-6", into from_hour and to_hour of @out.
 * Returns false if @text is invalid. */
bool s3_link_hours_parse(const char *text, struct s3_link_options *out);
/* Returns true if @now_ms is within the hours in which the link may send. */
bool s3_link_is_open(const struct s3_link_options *o, uint64_t now_ms);

/* Returns the replication rule that applies to the object @key, or NULL if the
 * object is not replicated. @tags holds the object's tags as they are
 * stored. */
const struct s3_replication_rule *s3_replication_rule_of(
    const struct s3_replication *r, const char *key, const void *tags,
    size_t tags_len);

enum s3_cover {
    S3_COVER_NONE,
    S3_COVER_PAUSED, /* only a disabled rule covers it */
    S3_COVER_ENABLED,
};
/* Returns the rule that covers a version of @key with @tags, or NULL. It is a
 * disabled one only if no enabled rule matches. @is_kms says that the version
 * has SSE-KMS. */
const struct s3_replication_rule *s3_replication_covering(
    const struct s3_replication *r, const char *key, const void *tags,
    size_t tags_len, bool is_marker, bool is_kms);
/* Returns false if @rule is NULL, or leaves out a version of this time because
 * it is older than the link. */
bool s3_replication_wants(const struct s3_replication *r,
                          const struct s3_replication_rule *rule,
                          uint64_t modified_ms);
/* Says whether the rules may have covered a deleted version of @key, whose tags
 * are gone. With @removal, only rules that replicate deletions count, and only
 * if no enabled rule that keeps replicas can apply in their place. */
enum s3_cover s3_replication_covered(const struct s3_replication *r,
                                     const char *key, bool removal);
/* Returns true if the deletion of a version of @key must be replicated now.
 * Pass true for @erased if an erasure removed the version. That is replicated
 * whenever the version may have been: also under a disabled rule, and for any
 * key once the rules have changed. */
bool s3_replication_removes(const struct s3_replication *r, const char *key,
                            bool erased);

#endif
