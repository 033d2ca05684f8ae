/* s3_inventory.h: the inventory configurations of a bucket.
 *
 * A bucket's configurations are all stored in its record META_RECORD_INVENTORY,
 * ordered by id. docs/internals/DISK.md gives the record's format.
 *
 * Source: AWS S3 API Reference, PutBucketInventoryConfiguration.
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_S3_INVENTORY_H
#define GODWIT_STORE_S3_INVENTORY_H

#include "base/wire.h"
#include "store/documents/s3_encryption.h"
#include "store/documents/s3_error.h"

struct buf;
struct err;

#define S3_INVENTORY_ID_MAX 64
/* The most inventory configurations that a bucket may have, as on AWS. */
#define S3_INVENTORIES_MAX 1000
/* The maximum length of the key prefix under which inventory reports are
 * written. The limit leaves room in each key for the text that follows the
 * prefix. */
#define S3_INVENTORY_PREFIX_MAX 800

/* The optional fields of an inventory report, in the order of their columns. */
#define S3_INVENTORY_FIELDS(X)      \
    X(Size)                         \
    X(LastModifiedDate)             \
    X(ETag)                         \
    X(StorageClass)                 \
    X(IsMultipartUploaded)          \
    X(ReplicationStatus)            \
    X(EncryptionStatus)             \
    X(ObjectLockRetainUntilDate)    \
    X(ObjectLockMode)               \
    X(ObjectLockLegalHoldStatus)    \
    X(IntelligentTieringAccessTier) \
    X(BucketKeyStatus)              \
    X(ChecksumAlgorithm)

enum s3_inventory_field {
#define X(name) INVENTORY_##name,
    S3_INVENTORY_FIELDS(X)
#undef X
        INVENTORY_FIELDS
};
extern const char *const s3_inventory_fields[INVENTORY_FIELDS];

struct s3_inventory {
    char id[S3_INVENTORY_ID_MAX + 1];
    bool enabled, all_versions, weekly;
    uint32_t fields;               /* a bit for each enum s3_inventory_field */
    char filter[META_KEY_MAX + 1]; /* only keys with this prefix are listed */
    /* The following fields say where the reports are written. */
    char bucket[META_BUCKET_MAX + 1];
    /* The id of the account that must own the destination bucket, or "" if any
     * account may own it. */
    char account[13];
    char prefix[S3_INVENTORY_PREFIX_MAX + 1];
    struct s3_encryption encryption; /* SSE_NONE: the bucket's default */
};

/* Parses an <InventoryConfiguration> into @out. If @stored is not NULL, the
 * function also appends the document's stored form to @stored. Otherwise @p is
 * a stored form, which may have an author (config_judge.h). Returns S3_OK,
 * or an S3 error with its message in @err. */
enum s3_error s3_inventory_read(const void *p, size_t len,
                                struct s3_inventory *out, struct buf *stored,
                                struct err *err);

/* Returns the key PREFIX/BUCKET/ID/@name, which the caller frees. */
char *s3_inventory_key(const char *bucket, const struct s3_inventory *c,
                       const char *name);

/* Returns the start of the next day in UTC, or with @weekly the start of the
 * next Sunday. */
uint64_t s3_inventory_next_ms(bool weekly, uint64_t now_ms);

/* One inventory configuration, as stored in the bucket's record. */
struct s3_inventory_entry {
    char id[S3_INVENTORY_ID_MAX + 1];
    uint64_t due_ms;         /* when the next inventory report is due */
    const uint8_t *document; /* with its author */
    size_t len;
};
/* Reads the next entry from @r, a reader of the record. Returns false at the
 * end. The entry points into the record. */
bool s3_inventory_next(struct wire_reader *r, struct s3_inventory_entry *out);
/* Finds the entry @id. Returns false if there is none. */
bool s3_inventory_find(const struct buf *record, const char *id,
                       struct s3_inventory_entry *out);
/* Appends an updated copy of @record to @out. @entry is added to the copy, and
 * replaces any entry with the same id. If @entry has no document, the entry
 * with that id is removed instead. Returns the number of entries in the
 * copy. */
size_t s3_inventory_set(const struct buf *record,
                        const struct s3_inventory_entry *entry,
                        struct buf *out);

#endif
