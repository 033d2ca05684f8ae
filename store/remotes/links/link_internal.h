/* link_internal.h: what the files behind link_transfer.h share.
 *
 * Threads: as link_transfer.h.
 */
#ifndef GODWIT_STORE_LINK_INTERNAL_H
#define GODWIT_STORE_LINK_INTERNAL_H

#include "client/http_response.h"
#include "store/remotes/links/link_transfer.h"

struct buf;
struct meta_list_entry;
struct meta_object;
struct meta_replica;
struct s3_info;
struct s3_versions;

#define LINK_SOURCE "x-amz-meta-godwit-source"
#define LINK_STILL_THERE \
    "the other store still has the replica after it confirmed the deletion"

/* ---- link_object.c ---- */

#define LINK_NAMING_MAX 10

/* What tells the remote which version a request is about. */
struct link_naming {
    struct http_header headers[LINK_NAMING_MAX];
    size_t count;
    const char *version; /* for the query, or NULL */
    /* The remote is a Godwit or MinIO. It reads the headers when an upload is
     * completed, and verifies checksums, so ETags need not be compared. */
    bool replica;
    bool takes_sealed;      /* it is a Godwit, which takes SSE-C objects */
    unsigned refused_parts; /* LINK_PARTS_* that no such store takes */
};

/* Uploads @o, in parts that the remote takes (link_parts.h). */
int link_send_object(const struct link_transfer *t, const struct meta_object *o,
                     const struct link_naming *naming, struct err *err);
/* Returns true if the ETag @there, with or without quotes, is @here. */
bool link_is_etag(const char *there, const char *here);
/* These read and set the record that a plain destination keeps no tags. A
 * replica without tags is better than none. */
bool link_omits_tags(const struct link_transfer *t);
void link_omit_tags(const struct link_transfer *t);
/* Aborts the upload that was kept for the owed version, if there is one. */
void link_abort_upload(const struct link_transfer *t);
/* Returns the retention mode of @o, or NULL if its retention has ended or it
 * has none. S3 refuses a date in the past. */
const char *link_retention(const struct meta_object *o);

/* ---- link_transfer.c ---- */

/* Returns the name that the version of an owed removal had. @r is its record.
 */
uint64_t link_removed_name(const struct link_transfer *t,
                           const struct meta_replica *r);
/* Reads the record of the owed version, whose time is @modified_ms. */
int link_read_replica(const struct link_transfer *t, uint64_t modified_ms,
                      struct meta_replica *out, struct err *err);
/* Reads the owed version. */
int link_read_version(const struct link_transfer *t, bool with_content,
                      struct meta_object *out, struct err *err);

/* ---- link_plain.c, link_minio.c, link_site.c ---- */

/* What the remote is to do with the replica of a removed version. If the hold
 * cannot be lifted, the removal is still tried, and its result counts. */
struct link_removal {
    bool lift;   /* first lift its legal hold */
    bool remove; /* otherwise it stays */
    bool bypass; /* remove it even from governance retention */
};

/* These send what is owed of the object or marker @o, and an owed removal, to a
 * plain S3 store, to a MinIO, or to the Godwit bucket that is @site. */
int link_plain_send(const struct link_transfer *t, const struct meta_object *o,
                    struct err *err);
int link_plain_remove(const struct link_transfer *t,
                      const struct link_removal *what, struct err *err);
int link_minio_send(const struct link_transfer *t, const struct meta_object *o,
                    struct err *err);
int link_minio_remove(const struct link_transfer *t,
                      const struct link_removal *what, struct err *err);
int link_site_send(const struct link_transfer *t, uint64_t site,
                   const struct meta_object *o, struct err *err);
int link_site_remove(const struct link_transfer *t,
                     const struct link_removal *what, struct err *err);

/* Returns true if the replica that a link has uploaded, and that @info
 * describes, has the bytes of @o. */
bool link_plain_is_intact(const struct s3_info *info,
                          const struct meta_object *o);
/* Sends the owed tags, retention and hold of @o to the remote's version @id. */
int link_plain_set(const struct link_transfer *t, const struct meta_object *o,
                   const char *id, struct err *err);
/* Does @what to the remote's version @id. Returns LINK_SKIPPED for an erased
 * delete marker that must stay (link_hide.h). */
int link_plain_drop(const struct link_transfer *t,
                    const struct link_removal *what, const char *id,
                    struct err *err);
/* Replaces @page, which is zeroed at first, by the next page of the remote's
 * versions of the owed key. Sets *@more to whether another may follow. */
int link_next_versions(const struct link_transfer *t, struct s3_versions *page,
                       bool *more, struct err *err);

/* For the check of a link (link_compare.h). */

/* Returns true if @source, a value of LINK_SOURCE, names this version. */
bool link_plain_is_source(const struct link_transfer *t, const char *source,
                          uint64_t name, uint64_t modified_ms);
/* Returns true if @info describes the version from which a migration has copied
 * the version @name. That original counts as its replica. @listed_id is the id
 * by which @info was asked for, or NULL. */
bool link_plain_is_original(const struct s3_info *info, const char *listed_id,
                            uint64_t name, uint64_t modified_ms);
/* Returns true if @source, which may be NULL, names a version of this store,
 * and then gets its name and time. */
bool link_plain_read_source(const struct store *store, const char *source,
                            uint64_t *name, uint64_t *modified_ms);
/* Returns false if @e is not sent because it has come back from the remote. */
bool link_plain_takes(const struct link_transfer *t,
                      const struct meta_list_entry *e, bool is_moved);
int link_minio_knows(const struct link_transfer *t, const struct meta_object *o,
                     bool *known, struct err *err);
/* Posts the query @pairs and a @body that is not empty about the version @o. */
int link_site_ask(const struct link_transfer *t, const struct meta_object *o,
                  const char *const *pairs, const struct buf *body,
                  struct buf *answer, struct err *err);

/* Asks a Godwit whether it would take the bytes of the resealed version @o, and
 * appends its answer (store/documents/reseal_stamp.h). */
[[nodiscard]] int link_site_offer(const struct link_transfer *t,
                                  const struct meta_object *o,
                                  struct buf *answer, struct err *err);

/* Appends the remote's versions of the owed key to @all (link_ask.c). Returns
 * ERR_LIMIT if they are too many. */
int link_list_key(const struct link_transfer *t, struct s3_versions *all,
                  struct err *err);

/* ---- link_keys.c ---- */

/* Returns ERR_UNSUPPORTED if the remote @site would not store an object of
 * @size_bytes under the owed key. */
int link_judge_key(const struct link_transfer *t, uint64_t site,
                   uint64_t size_bytes, struct err *err);
/* Returns true if MinIO cannot have an object with this key. */
bool link_minio_lacks_key(const char *key);

#endif
