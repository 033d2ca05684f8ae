/* copy_compare.h: decides whether a key is the same in two stores.
 *
 * Links, sites, migrations and mv all decide by these rules. The caller gathers
 * what each store shows, and says which version is the copy of which, because
 * each protocol names versions in its own way. What to do about a difference is
 * also left to the caller.
 *
 * Each aspect is equal, different or unknown. Both "equal" and "different" need
 * evidence. These are none: what was not read, an ETag that depends on parts or
 * on encryption, an unverified checksum, and a time that a store sets itself.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_COPY_COMPARE_H
#define GODWIT_STORE_COPY_COMPARE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/s3_abilities.h"

/* The ways in which a copy can differ, the gravest first. */
enum copy_aspect {
    COPY_MISSING = 1 << 0, /* a version or a delete marker has no copy */
    COPY_BYTES = 1 << 1,
    COPY_CURRENT = 1 << 2,    /* the stores serve different versions */
    COPY_ENCRYPTION = 1 << 3, /* only the source is encrypted */
    COPY_METADATA = 1 << 4,
    COPY_RETENTION = 1 << 5, /* the copy's ends earlier, or is milder */
    COPY_TAGS = 1 << 6,
    COPY_HOLD = 1 << 7,
    COPY_ORDER = 1 << 8, /* the copy lies below that of an older version */
    COPY_TIME = 1 << 9,
    COPY_STRICTER = 1 << 10, /* the copy's retention is stricter */
    COPY_EXTRA = 1 << 11,    /* only the target has a version */
};
#define COPY_LOCKS (COPY_RETENTION | COPY_STRICTER | COPY_HOLD)

enum copy_lock { COPY_UNLOCKED, COPY_GOVERNANCE, COPY_COMPLIANCE };

/* What a store shows of one version. All strings are borrowed. */
struct copy_version {
    /* The aspects whose fields were read. COPY_RETENTION includes
     * COPY_STRICTER. Leave COPY_TIME out for a store that moves its times. */
    unsigned known;
    bool is_marker;
    /* In the source, this is the version's copy in the target, or NULL. */
    const struct copy_version *copy;

    /* These fields belong to COPY_BYTES. */
    uint64_t size_bytes;
    const char *etag;    /* with or without quotes, or NULL */
    bool etag_is_opaque; /* encryption may make it differ from the MD5 */
    /* A digest of all bytes and the name of its algorithm, or NULL. Godwit must
     * have computed or verified it, or have sent it with the bytes. */
    const char *digest_name, *digest;
    /* Godwit has uploaded this copy, and the store has confirmed the checksum
     * of each part. */
    bool is_confirmed;

    bool is_encrypted;
    const char *metadata; /* in any form that both sides share; NULL is "" */
    const char *tags;     /* as in x-amz-tagging, in any order; NULL is "" */
    enum copy_lock lock;
    uint64_t retain_ms;
    bool hold;
    uint64_t time_ms;
};

/* The versions of a key in one store. The current one is the first. */
struct copy_key {
    const struct copy_version *versions;
    size_t count;
};

struct copy_terms {
    unsigned aspects; /* those to compare; no other is in a result */
    /* These are sets of enum s3_lack. What a store lacks counts as read, and as
     * absent. */
    unsigned source_lacks, target_lacks;
    bool keeps_etags; /* a copy gets its source's ETag, whatever its parts */
    uint64_t now_ms;  /* a retention that has ended by then counts as none */
};

/* Sets of enum copy_aspect. The copy is equal if the first two are empty. */
struct copy_result {
    unsigned differs, unknown;
    unsigned unsupported; /* those of @differs that the target cannot keep */
};

/* Compares a key, in time proportional to its versions. Unless @each is NULL,
 * it gets the result for each version of @source. COPY_CURRENT and COPY_EXTRA
 * concern the whole key, and are only in the returned result. */
struct copy_result copy_compare(const struct copy_terms *terms,
                                struct copy_key source, struct copy_key target,
                                struct copy_result *each);
/* Does the part of that which concerns one version. @copy may be NULL. */
struct copy_result copy_compare_version(const struct copy_terms *terms,
                                        const struct copy_version *source,
                                        const struct copy_version *copy);

/* These two describe the gravest of @aspects, which is not empty: by a noun
 * such as "tags", and by a clause such as "its tags differ". */
const char *copy_aspect_name(unsigned aspects);
const char *copy_difference_text(unsigned aspects);

#endif
