/* reseal_stamp.h: the headers of a reseal (docs/internals/WIRE.md), and the
 * stamp by which stores agree on a version's bytes.
 *
 * Each reseal stamps the version with a time that is later than that of its
 * previous stamp, and a replica keeps the stamp of its source. Of two sets of
 * bytes, a store keeps those with the later stamp. So stores that exchange
 * reseals end up alike, in whatever order those arrive, and old bytes never
 * replace new ones.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_RESEAL_STAMP_H
#define GODWIT_STORE_RESEAL_STAMP_H

#include <stddef.h>
#include <stdint.h>

#include "store/documents/s3_attrs.h"

/* "VERSION ETAG": the version whose bytes are to be replaced. */
#define RESEAL_HEADER "x-amz-godwit-reseal"
/* No version has this ETag. So a store that does not know RESEAL_HEADER
 * refuses the write, and does not take it for a new version. */
#define RESEAL_NO_ETAG "\"reseal\""
/* A text that the client keeps with the new bytes, and gets back by GET. */
#define RESEAL_MARK_HEADER "x-amz-godwit-reseal-mark"
#define RESEAL_MARK_MAX 64
/* POST with this parameter asks whether a reseal would be accepted. Its value
 * is the attr OBJECT_ENVELOPE that the new bytes would have. */
#define RESEAL_SUBRESOURCE "godwit-reseal"
#define RESEAL_YES "resealable\n"
/* With this header, a client says that it will ask what has become of the
 * replicas. A linked bucket refuses a reseal without it. */
#define RESEAL_LINKED_HEADER "x-amz-godwit-reseal-linked"

/* Both have the time in milliseconds, which " bypass" may follow. */
#define RESEAL_STAMP_HEADER "x-amz-godwit-resealed"
#define RESEAL_STAMP_ATTR S3_ATTRS_HIDDEN "resealed"
constexpr size_t RESEAL_STAMP_TEXT = 32;

/* A store's answers when a link offers it a version's new bytes. The last is
 * followed by the value that RESEAL_HEADER must have. */
#define RESEAL_SAME "same"
#define RESEAL_ABSENT "absent"
#define RESEAL_LATER "later"
#define RESEAL_WANTED "wanted "

struct reseal_stamp {
    uint64_t time_ms; /* 0: the version has no stamp */
    bool bypassed;    /* the reseal needed a bypass of governance mode */
};

/* Returns a zeroed stamp if @text is nullptr or malformed. */
[[nodiscard]] struct reseal_stamp reseal_stamp_parse(const char *text);
[[nodiscard]] struct reseal_stamp reseal_stamp_of(const void *attrs,
                                                  size_t len);
const char *reseal_stamp_text(struct reseal_stamp s,
                              char out[RESEAL_STAMP_TEXT]);
/* Returns the stamp of a reseal at @now_ms of a version that has @old. */
[[nodiscard]] struct reseal_stamp reseal_stamp_next(struct reseal_stamp old,
                                                    uint64_t now_ms,
                                                    bool bypassed);
/* Returns true if the bytes with @s and @etag replace those with @old and
 * @old_etag. */
[[nodiscard]] bool reseal_stamp_wins(struct reseal_stamp s, const char *etag,
                                     struct reseal_stamp old,
                                     const char *old_etag);

#endif
