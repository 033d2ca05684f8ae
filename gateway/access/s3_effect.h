/* s3_effect.h: what an operation will do, as policies see it.
 *
 * An effect is an action, a bucket or object, and values of condition keys
 * (policy/action_keys.h). A key that is a header has the header's value, valid
 * or not, and none without it. Other values say what will happen. A parameter
 * that the operation ignores gives none, nor does a bucket's default.
 * docs/reference/ACCESS.md, "Condition keys", has the rules.
 *
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_S3_EFFECT_H
#define GODWIT_GATEWAY_S3_EFFECT_H

#include "base/buf.h"
#include "meta/command/command.h"
#include "policy/action_keys.h"

struct acl;
struct meta_object;
struct meta_upload;
struct request;
struct s3_tags;

struct s3_effect {
    const char *action, *bucket;
    const char *key;          /* NULL: the bucket itself */
    const struct buf *values; /* may be NULL */
};

struct s3_value {
    enum action_key key;
    const char *name, *text; /* the name is in lower case */
    /* It is another way to say what other values say. An effect must be allowed
     * both without and with such values. */
    bool implied;
};
/* Reads the value at *@at, which begins as 0. Returns false at the end. */
bool s3_values_next(const struct buf *values, size_t *at, struct s3_value *out);

/* These append to @values. A NULL @text is no value. Values of one key that
 * follow each other form a list. */
void s3_values_add(struct buf *values, enum action_key key, const char *text);
/* @each is a key for single tags, and @all one for their names or KEY_UNKNOWN.
 */
void s3_values_tags(struct buf *values, enum action_key each,
                    enum action_key all, const struct s3_tags *tags);
void s3_values_retention(struct buf *values, enum meta_lock_mode mode,
                         uint64_t until_ms, uint64_t now_ms);
/* Implies the canned ACL and the grants that the @acl in a body amounts to. */
void s3_values_acl(struct buf *values, const struct acl *acl);
/* The x-amz- headers of @r that have no key of their own. */
void s3_values_other_headers(struct buf *values, const struct request *r);
/* A file of the archive that @r uploads. */
void s3_values_member(struct buf *values, const struct request *r,
                      const struct buf *attrs);
/* An object that a device delivers in a batch, with these @attrs. */
void s3_values_delivery(struct buf *values, const struct request *r,
                        const struct buf *attrs);

/* Returns the values of the operation's effect on its own bucket or object, as
 * far as its headers and parameters tell them. A handler appends the rest, and
 * then calls s3_require_effect. */
struct buf *s3_effect_of(struct request *r);
/* Returns the keys, as in struct iam_request, that only the handler of @r can
 * state. Returns NULL if there are none. */
const char *const *s3_effect_open_keys(const struct request *r);
/* Adds the metadata and the tags that a copy takes from its @source. */
void s3_effect_copy(struct request *r, const struct meta_object *source);
/* The first appends what a new multipart upload declares to its @attrs. The
 * second makes that the effect of a part or of the completion. */
void s3_effect_declare(struct request *r, struct buf *attrs);
void s3_effect_upload(struct request *r, const struct meta_upload *upload);

#endif
