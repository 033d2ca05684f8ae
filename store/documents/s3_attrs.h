/* s3_attrs.h: an object's stored headers and metadata.
 *
 * The catalogue stores these headers (kept_headers.h) as an object's opaque
 * "attrs": u8 version (1), then a lower-case name and a value for each
 * (put_text in wire.h).
 *
 * The stored headers are content-type, cache-control, content-disposition,
 * content-encoding (without aws-chunked), content-language, expires,
 * x-amz-website-redirect-location, x-amz-storage-class, x-amz-meta-*, and the
 * checksum (x-amz-checksum-<algorithm>, x-amz-checksum-type). Names that begin
 * with "godwit-" are never returned to clients: they hold the data key of
 * SSE-C, and the object's access control list.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_S3_ATTRS_H
#define GODWIT_STORE_S3_ATTRS_H

#include <stdbool.h>
#include <stddef.h>

#include "crypto/digest.h"

struct acl;
struct buf;

#define S3_ATTRS_HIDDEN "godwit-" /* prefix of attrs that clients never see */
#define S3_CHECKSUM_TEXT 96       /* fits SHA-512 in base64, "-10000" and NUL */

/* Start an attribute list, and append one attribute to it. */
void s3_attrs_begin(struct buf *out);
void s3_attrs_add(struct buf *out, const char *name, const char *value);

/* Calls @fn for each attribute, until it returns false or the list is damaged.
 */
void s3_attrs_each(const void *attrs, size_t len,
                   bool (*fn)(void *arg, const char *name, const char *value),
                   void *arg);
/* Returns a copy of one value, which the caller frees, or NULL. */
char *s3_attrs_get(const void *attrs, size_t len, const char *name);
/* An object's ACL (policy/acl.h) is always its first attribute, so it is found
 * without a search. */
void s3_attrs_add_acl(struct buf *out, const struct acl *acl);
bool s3_attrs_has_acl(const void *attrs, size_t len);
/* Decodes the ACL into the empty @out. Returns false if it is missing or
 * damaged. */
bool s3_attrs_acl(const void *attrs, size_t len, struct acl *out);
/* Copies the ACL, if there is one, to a list that was just started. */
void s3_attrs_copy_acl(const void *attrs, size_t len, struct buf *out);
/* Appends all attributes except the ACL to the started list @out. Checksums are
 * included only with @with_checksum. */
void s3_attrs_copy(const void *attrs, size_t len, bool with_checksum,
                   struct buf *out);

/* Like s3_attrs_copy, but also leaves out encryption, storage class and website
 * redirect. */
void s3_attrs_copy_plain(const void *attrs, size_t len, bool with_checksum,
                         struct buf *out);
/* Appends only the storage class and the website redirect. */
void s3_attrs_copy_own(const void *attrs, size_t len, struct buf *out);

#define S3_CLASS_STANDARD "STANDARD"
/* Returns true if @name is one of S3's storage classes. */
bool s3_attrs_is_class(const char *name);
/* Appends <StorageClass> with the requested class, or STANDARD. */
void s3_attrs_show_class(const void *attrs, size_t len, struct buf *xml);

/* Convert a digest kind to its header, such as "x-amz-checksum-crc32c", and
 * back. */
const char *s3_checksum_header(enum digest_kind kind);
bool s3_checksum_kind(const char *header, enum digest_kind *out);
/* Finds the checksum in @attrs, or returns false. A composite @value ends in
 * "-N". */
bool s3_attrs_checksum(const void *attrs, size_t len, enum digest_kind *kind,
                       char value[S3_CHECKSUM_TEXT]);

#endif
