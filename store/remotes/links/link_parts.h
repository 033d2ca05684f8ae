/* link_parts.h: in which parts a link sends an object, and how it recognizes a
 * replica that was assembled from parts.
 *
 * A replica keeps the parts of its source if the remote takes them. But S3
 * takes no part below 5 MiB except the last, while devices send parts of 1 MiB.
 * Such an object is sent in standard parts, which every store takes.
 *
 * Source: AWS, "Amazon S3 multipart upload limits"; Cloudflare R2, "Multipart
 * upload".
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_LINK_PARTS_H
#define GODWIT_STORE_LINK_PARTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/documents/copy_compare.h"

struct s3_info;

/* The traits of a list of parts for which a store may refuse it. */
enum {
    LINK_PARTS_SMALL = 1, /* one before the last is below 5 MiB */
    LINK_PARTS_UNEQUAL =
        2,               /* they differ, and not only by a shorter last one */
    LINK_PARTS_HUGE = 4, /* one is too large for a request */
};

struct link_parts {
    uint64_t *sizes; /* free() */
    uint32_t count;
};

/* Returns the LINK_PARTS_* flags of @parts. */
unsigned link_parts_traits(const struct link_parts *parts);
/* Returns the trait that a store refuses with the error @rc, or 0. */
unsigned link_parts_refused_by(int rc);
/* Returns parts without any of those traits for an object of @size_bytes. */
struct link_parts link_parts_standard(uint64_t size_bytes);

/* Gets the CRC64NVME of a run's bytes from its @manifest, which may be NULL.
 * Returns false unless the run has exactly @size_bytes, and keeps them in its
 * own chunks without compression. */
bool link_run_crc64(const uint8_t *manifest, size_t manifest_len,
                    uint64_t size_bytes, uint64_t *out);

/* What the catalogue knows of a version's bytes. */
struct link_content {
    uint64_t size_bytes;
    const char *etag;
    const uint8_t *attrs;
    size_t attrs_len;
    bool is_foreign; /* its checksum may be another store's unverified claim */
};

/* Returns true if @etag has the form of the MD5 of a whole object. */
bool link_etag_is_md5(const char *etag);

enum link_replica_origin {
    LINK_UPLOADED, /* by a link to a plain store, which computes its ETag */
    LINK_ORIGINAL, /* a migration has taken its ETag from there */
    LINK_AT_MINIO, /* it was given its ETag, which any encryption hides */
};
/* Compares the bytes of @source with those of the replica that a HEAD has
 * described. Each store computes the ETag of parts in its own way, so the
 * evidence for those is the checksum that confirmed each part, the size, and
 * the checksum of the whole if both stores have one. */
struct copy_result link_compare_content(const struct link_content *source,
                                        const struct s3_info *replica,
                                        enum link_replica_origin origin);

#endif
