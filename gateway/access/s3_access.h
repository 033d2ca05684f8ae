/* s3_access.h: asks policy/decision.h what a request needs, and replies.
 *
 * Some answers depend on the object's ACL or tags. Such an operation goes ahead
 * until its object's row has been read (s3_target_allowed). Whoever may not
 * list a key gets the same answer whether it is missing or forbidden.
 *
 * Other answers depend on a body, a copy's source or an upload. Such an
 * operation goes ahead if any of these could be allowed, until its handler has
 * stated its effect (s3_effect.h, s3_require_effect).
 *
 * A request counts towards rate limits from the moment when it is allowed.
 *
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_S3_ACCESS_H
#define GODWIT_GATEWAY_S3_ACCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gateway/http/s3_permit.h"

struct access_bucket;
struct buf;
struct meta_object;
struct request;
struct s3_effect;

/* With --minio-admin no bucket can be given this name, because the paths of
 * MinIO's admin API begin with it. */
#define S3_MINIO_BUCKET "minio"

/* An object that is to be read, and what was said to that before it was. */
struct s3_reading {
    struct access_bucket *from; /* NULL: of root, and not known here */
    const char *action, *bucket, *key;
    const struct buf *values; /* s3_effect.h */
    struct s3_permit permit;
};

/* Judge the request's operation; false: a reply was made (AccessDenied). */
bool s3_authorize(struct request *r);
/* Judges it again, with all that its handler has stated. False: a reply was
 * made. */
bool s3_require_effect(struct request *r);
/* Returns true if the caller may do @action, such as "godwit:Status", to the
 * cluster. It sends no reply. */
bool s3_may_administer(struct request *r, const char *action);
/* Returns true if a policy of the caller has a Deny for that @action. */
bool s3_is_forbidden(struct request *r, const char *action);
/* Call it before anything that gives out credentials or permissions. Returns
 * false, after an error reply, if the caller's key has a policy of its own,
 * which it could otherwise escape. */
bool s3_require_full_key(struct request *r);
/* May it do @action to all buckets, or to one that is to be made? False: a
 * reply was made. */
bool s3_require_new(struct request *r, const char *action);
/* Without s3:ListAllMyBuckets, MinIO lists the buckets that a user may list or
 * locate. The first returns true if ListBuckets must do so for this caller: an
 * imported one, or any in MinIO's place. The second judges one bucket. */
bool s3_sees_only_usable(struct request *r);
bool s3_is_usable(struct request *r, const char *bucket);
/* May it do @action ("s3:GetObject") to an object (@key NULL: to the bucket)?
 * For operations that touch more than their target. */
bool s3_may(struct request *r, const char *action, const char *bucket,
            const char *key);
/* The same for an effect with values. */
bool s3_may_cause(struct request *r, const struct s3_effect *e);
/* May it put an object as @e says, and set its list (@with_acl)? */
bool s3_may_put(struct request *r, const struct s3_effect *e, bool with_acl);
/* As s3_may, with the values of the operation's own effect. False: a reply was
 * made. */
bool s3_require(struct request *r, const char *action, const char *bucket,
                const char *key);
/* PutObjectTagging and DeleteObjectTagging, which s3_authorize leaves open.
 * False: a reply was made. */
bool s3_require_tagging(struct request *r, uint64_t which);
/* Of another object that is to be read, the source of a copy: @a->bucket and
 * @a->key. Gives the rest (access_bucket_free(@a->from)). False: a reply was
 * made. */
bool s3_require_read(struct request *r, bool version, struct s3_reading *a);
/* It was read, @o: may it be? Of an erased version, nobody may read more than
 * its locks. False: a reply was made. */
bool s3_object_allowed(struct request *r, const struct s3_reading *a,
                       const struct meta_object *o);
/* A copy keeps the tags of its source @o: may who asks read them, and give them
 * to the copy? False: a reply was made. */
bool s3_tags_allowed(struct request *r, const struct s3_reading *source,
                     const struct meta_object *o);
/* As s3_object_allowed, of the operation's own object. */
bool s3_target_allowed(struct request *r, const struct meta_object *o);
/* May the caller do @action to an object of the request's bucket, whose row is
 * @o? It sends no reply. */
bool s3_listed_allowed(struct request *r, const char *action, const char *key,
                       const struct meta_object *o);
/* The same with the @values (s3_effect.h) that reading it would have. */
bool s3_listed_allowed_with(struct request *r, const char *action,
                            const char *key, const struct meta_object *o,
                            const struct buf *values);
/* Returns true if the caller may list the whole bucket, or with @key or its
 * folder as the prefix. It sends no reply. */
bool s3_may_list_key(struct request *r, const char *bucket, const char *key);
/* There is no such key, or version, in @bucket: may that be told? False: a
 * reply was made. */
bool s3_may_be_told(struct request *r, const char *bucket, const char *key);
/* May it set the ACL of the bucket or object that it makes? Unless that ACL
 * shares an object, whoever lets it be made may be silent on that. False: a
 * reply was made. */
bool s3_require_acl(struct request *r);
/* Returns true if the request is to be served as if it had no ACL. That is so
 * under the name minio for a public ACL on the new bucket or object @e, and for
 * every anonymous upload, unless the bucket @b blocks public ACLs. @b is NULL
 * for a new bucket. */
bool s3_drops_acl(struct request *r, const struct access_bucket *b,
                  const struct s3_effect *e);
/* Worker: see that r->target is there, which root is let in without. False: a
 * reply was made. */
bool s3_target_wait(struct request *r);

/* Is it the owner of the bucket, or root? */
bool s3_is_owner(struct request *r, const char *owner);
/* The owner name (store/documents/owner_id.h) of the caller's account. */
const char *s3_owner_name(const struct request *r);
/* Root's owner name is an access key id. Returns it for xml_owner to hide, or
 * NULL if the caller is root. */
const char *s3_hidden_root(const struct request *r);
/* Who owns the bucket in question. */
const char *s3_target_owner(const struct request *r);
#endif
