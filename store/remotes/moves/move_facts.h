/* move_facts.h: the metadata, tags and locks of a version, in a form that is
 * the same whether they come from another store's headers or the catalogue.
 *
 * Pure functions. Threads: any; facts belong to their caller.
 */
#ifndef GODWIT_STORE_MOVE_FACTS_H
#define GODWIT_STORE_MOVE_FACTS_H

#include "meta/meta.h"
#include "store/documents/copy_compare.h"

/* Zero it, add the headers, and finish it. */
struct move_facts {
    struct move_header {
        char *name, *value;
    } * headers; /* those that S3 stores with an object, ordered by name */
    size_t header_count;
    struct buf tags; /* as the catalogue stores them, ordered by key */
    enum meta_lock_mode lock;
    uint64_t retain_ms;
    bool hold;
    bool has_event_hold; /* of AWS; it is not copied */
    bool encrypted;      /* by the store's own keys */
    bool etag_is_odd;    /* the encryption makes the ETag differ from the MD5 */
    bool archived;       /* it must be restored before it can be read */
    bool had_system_tags; /* which AWS sets, and which are left out */
    /* The KMS key and the storage class, or NULL. Neither is copied. */
    char *kms_key, *class;
    char *checksum_name, *checksum; /* of all bytes, or NULL */
};

/* Takes a response header, whose name may be in any case, or x-amz-tagging. It
 * ignores those that are not about the object. */
void move_facts_add(struct move_facts *f, const char *name, const char *value);
/* Orders the headers and tags. Returns ERR_BAD_INPUT if this store cannot keep
 * the facts. */
int move_facts_finish(struct move_facts *f, struct err *err);
/* Fills the zeroed @out from a version of this store. */
int move_facts_of(const struct meta_object *o, struct move_facts *out,
                  struct err *err);
void move_facts_free(struct move_facts *f); /* and zeroes it */

/* Appends the attrs of the version (s3_attrs.h), without encryption. */
void move_facts_attrs(const struct move_facts *f, struct buf *out);
/* Appends the attrs of @o, but with the headers and the checksum of @f. */
void move_facts_amend(const struct move_facts *f, const struct meta_object *o,
                      struct buf *out);

/* Compares metadata, tags and locks, and returns the set of enum copy_aspect
 * that differ. The old store's checksum counts only as a header to be kept. */
unsigned move_facts_differ(const struct move_facts *there,
                           const struct move_facts *here);

#endif
