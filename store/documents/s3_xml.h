/* s3_xml.h: reads and writes S3's XML documents.
 *
 * Parsing has the limits of client/xml_walk.h, and ignores unknown elements.
 * For a bad document, the functions that parse return ERR_BAD_INPUT, with the
 * line and the reason. If an element asks for an unsupported feature, they
 * return ERR_UNSUPPORTED, with the element's name.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_S3_XML_H
#define GODWIT_STORE_S3_XML_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/digest.h"
#include "meta/command/command.h"

struct buf;
struct err;

/* ---- writing ---- */

void xml_open(struct buf *b, const char *name);
void xml_close(struct buf *b, const char *name);
/* Appends <name>text</name>, with the text escaped. Control bytes that XML 1.0
 * forbids become character references, as on S3. */
void xml_text(struct buf *b, const char *name, const char *text);
void xml_u64(struct buf *b, const char *name, uint64_t v);
void xml_bool(struct buf *b, const char *name, bool v);
/* Appends an element @name that holds a time in ISO 8601 format. As in S3, the
 * time is rounded down to whole seconds, because clients compare it with the
 * Last-Modified header, which has no fractions of a second. */
void xml_time(struct buf *b, const char *name, uint64_t time_ms);
void xml_escape(struct buf *b, const char *text, size_t len);
/* Appends <name>"etag"</name>, with the quotes escaped as S3 does. */
void xml_etag(struct buf *b, const char *name, const char *etag);
/* Appends an element @name with the <ID> and <DisplayName> of @owner. The ID
 * is a canonical user id of 64 hex digits. The owner @root is shown as "root",
 * unless @root is NULL. */
void xml_owner(struct buf *b, const char *name, const char *owner,
               const char *root);
/* Like xml_owner, but without the enclosing element. */
void xml_owner_fields(struct buf *b, const char *owner, const char *root);

/* Appends an element such as <ChecksumCRC32C>value</ChecksumCRC32C>. */
void xml_checksum(struct buf *b, enum digest_kind kind, const char *value);

/* ---- reading ---- */

struct xml_delete {
    bool quiet;
    size_t count;
    char **keys;
    char **etags;    /* entries may be NULL */
    char **versions; /* entries may be NULL */
};
/* Parses a <Delete> document with 1..META_DELETE_MAX objects. */
int xml_read_delete(const void *p, size_t len, struct xml_delete *out,
                    struct err *err);
void xml_delete_free(struct xml_delete *d);

struct s3_wanted_part {
    uint32_t number;
    const char *etag;
};

struct xml_complete {
    size_t count;
    struct s3_wanted_part *parts; /* etags without quotes; owned */
    /* The checksum of each part, or NULL for a part without one. It has the
     * form "x-amz-checksum-crc32:VALUE", as in struct meta_part. */
    char **checks;
};
/* Parses a <CompleteMultipartUpload> document with 1..META_PARTS_MAX parts, and
 * keeps their order. Returns ERR_BAD_PART if it has no part. */
int xml_read_complete(const void *p, size_t len, struct xml_complete *out,
                      struct err *err);
void xml_complete_free(struct xml_complete *c);

#endif
