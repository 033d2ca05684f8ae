/* move_source.h: reads a bucket of the old store. It never changes anything
 * there.
 *
 * Threads: any may share a source; all calls block.
 */
#ifndef GODWIT_STORE_MOVE_SOURCE_H
#define GODWIT_STORE_MOVE_SOURCE_H

#include <stdatomic.h>

#include "client/s3_client.h"
#include "store/remotes/links/link_remote.h"
#include "store/remotes/moves/move_facts.h"

struct store_policy;

struct move_source {
    struct s3_client *client;
    const char *bucket;
    bool locked;        /* the bucket has Object Lock */
    bool doubts_rights; /* see move_source_try_rights */
    bool restored;      /* from a backup, since the move began */
    enum remote_kind kind;
    /* Its listing of versions may skip keys, as that of SeaweedFS does. */
    bool may_skip;
    /* It is set once the store has shown that it keeps no tags. */
    atomic_bool *lacks_tags;
    /* Its rules, if they were copied with their locks; otherwise NULL. */
    struct store_policy *rules;
};

/* Returns true if the error @rc of a request says that the old store will not
 * answer it, however often it is asked. */
bool move_source_refuses(int rc);

/* Lists the keys after @after, each with all its versions (move_history.h).
 * That is about 1,000 versions, or one key that has more. Sets *@more if keys
 * follow. ETags come without quotes. The id is "" if the store cannot list
 * versions, or gives ids without versioning. Free @out with s3_versions_free.
 * Returns MOVE_ERR_UNORDERED if the store pages in another order than that of
 * the keys. */
#define MOVE_ERR_UNORDERED ERR_PART_ORDER
int move_source_page(const struct move_source *s, const char *after,
                     struct s3_versions *out, bool *more, struct err *err);

/* Appends one answer to ListObjectsV2 to @all, in the store's order. *@token
 * says where it begins, and is replaced by the next token, or by NULL at the
 * end and after a failure. */
int move_source_objects(const struct move_source *s, char **token,
                        struct s3_versions *all, struct err *err);

/* Lists the versions of @key alone, like move_source_page. If the store has the
 * object but lists no version of it, the result is the object, or
 * ERR_BAD_INPUT if the bucket has versioning and the object is no folder. */
int move_source_key(const struct move_source *s, const char *key,
                    struct s3_versions *out, struct err *err);

/* Stores omit locks and tags from their answers, without an error, if the key
 * may not read them. This asks for those of one version of @page. If that
 * fails, it drops the listed headers, and move_source_describe asks for those
 * of each version. Call it while no version is being described. */
void move_source_try_rights(struct move_source *s, struct s3_versions *page);

/* A version as the old store describes it now. A null version may have been
 * replaced since it was listed. */
struct move_version {
    uint64_t size_bytes, modified_ms;
    char etag[META_ETAG_MAX + 1];
    struct move_facts facts; /* the caller frees them, even after a failure */
    struct buf bytes;        /* empty, unless move_small.h has read them */
};
/* Returns true if the listing has told all about @v but Expires and its
 * checksum. */
bool move_source_is_listed(const struct s3_version *v);
/* Describes @v, which is no delete marker, in the zeroed @out. Returns
 * ERR_NO_KEY if it has been deleted. With @listed it sends no request, and uses
 * the headers that MinIO has listed. */
int move_source_describe(const struct move_source *s,
                         const struct s3_version *v, bool listed,
                         struct move_version *out, struct err *err);

/* Gets the sizes of the parts of @v, which the caller frees. *@count is 0 if it
 * has none, or if the store does not tell them. */
int move_source_parts(const struct move_source *s, const struct s3_version *v,
                      const struct move_version *now, uint64_t **sizes,
                      unsigned *count, struct err *err);

/* Sets *@lacks if the old store says that it has no version @id of @key, or no
 * current object if @id is NULL. */
int move_source_lacks(const struct move_source *s, const char *key,
                      const char *id, bool *lacks, struct err *err);

/* Returns the id by which to ask for @v, or NULL. */
const char *move_source_id(const struct s3_version *v);
/* Returns false for a null version. */
bool move_source_has_id(const struct s3_version *v);

#endif
