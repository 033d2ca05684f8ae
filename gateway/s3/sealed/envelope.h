/* envelope.h: objects that came sealed, to whom.
 *
 * What begins as an envelope (docs/internals/SEAL.md) or a file of age has an
 * attr that says so (policy/object_facts.h), for policies that want nothing
 * else. It is what the bytes say of themselves: only opening them proves it.
 *
 * Threads: any; the envelope_of_* functions may wait for drives.
 */
#ifndef GODWIT_GATEWAY_ENVELOPE_H
#define GODWIT_GATEWAY_ENVELOPE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct access_bucket;
struct buf;
struct meta_object;
struct meta_upload;
struct request;
struct s3_wanted_part;

/* Append the attr, if the object that begins with @p has one. */
void envelope_attr(const void *p, size_t len, struct buf *attrs);
/* The same of an upload that @r completes with @first as its first part, where
 * a policy or a reseal asks for it; of what cannot be read none. */
void envelope_of_upload(struct request *r, const struct meta_upload *upload,
                        const struct s3_wanted_part *first, struct buf *attrs);
/* The same for a copy of @source, whose data key is @key or NULL. A source
 * without the attr is read where a policy asks for it. */
void envelope_of_copy(struct request *r, const struct meta_object *source,
                      const uint8_t *key, struct buf *attrs);
/* Returns true if a rule of end-to-end sealing in @bucket, which may be NULL,
 * refuses the object @key for which envelope_attr has given @attr. Apply judges
 * that again, but by then the bytes are on a disk. It does not wait. */
bool envelope_is_refused(const struct access_bucket *bucket, const char *key,
                         const struct buf *attr);
/* The same for the object of @r, by the rules that this server has now and not
 * those of the request's beginning. It returns true if it cannot read them. */
bool envelope_is_refused_now(const struct request *r, const struct buf *attr);
/* Returns true if such a rule refuses @r a copy of @source; see
 * envelope_of_copy. */
bool envelope_refuses_copy(struct request *r, const struct meta_object *source,
                           const uint8_t *key);

#endif
