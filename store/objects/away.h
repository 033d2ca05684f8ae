/* away.h: bodies and parts whose bytes are stored in a remote's bucket.
 *
 * meta/command/command_away.h describes their manifests. store_get.h reads them
 * like any others, and the catalogue counts them (meta/read/meta_away.h).
 *
 * Plain bytes are requested by version id and ETag, and the object's size is
 * compared. If their MD5 is known, a read of all of them fails before its last
 * bytes when it differs. They are never encrypted by this store, even if the
 * version's attributes have a data key (sse.h); away_bring_back encrypts them
 * with that key.
 *
 * Threads: any that may block, unless a function says otherwise.
 */
#ifndef GODWIT_STORE_AWAY_H
#define GODWIT_STORE_AWAY_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/command/command_away.h"

struct buf;
struct err;
struct meta_object;
struct meta_part;
struct sse;
struct store;
struct store_put;

/* Appends the manifest of plain bytes to @out, for a struct meta_content whose
 * size is @a->bytes. Set place, remote, bucket, key, bytes and the plain fields
 * of @a; this chooses its id. Empty objects and parts have no manifest. Any
 * thread may call it. */
void away_plain_manifest(struct meta_away *a, struct buf *out);

/* Gives @a a new random id. */
void away_choose_id(struct meta_away *a);

/* Lets the caller pace or stop a long transfer. */
struct away_pace {
    /* Called after each @bytes that were moved. If it returns false, the
     * transfer ends with ERR_CLOSED. */
    bool (*moved)(void *arg, uint64_t bytes);
    void *arg;
};

/* Like run_copy (run_copy.h), by the rules of @bucket. The bytes are encrypted
 * with @sse, unless it is NULL. */
int away_copy(struct store *store, const char *bucket,
              const struct meta_part *run, struct sse *sse,
              const struct away_pace *pace, struct store_put **put,
              struct meta_content *content, struct err *err);

/* Copies the plain bytes of @o that are away to the drives, by the rules of
 * @bucket, and makes its body refer to them. @o was read with its content, and
 * @pace may be NULL. Each part is committed by itself, so a later call goes on
 * where this one failed. It returns 0 if nothing plain is away any more, even
 * if the version was deleted meanwhile. Errors: ERR_CORRUPT if the remote has
 * lost the bytes or has other ones; ERR_LOCKED if it has archived them;
 * ERR_UNAVAILABLE if it does not answer or refuses; and those of store_put.h.
 */
int away_bring_back(struct store *store, const char *bucket,
                    const struct meta_object *o, const struct away_pace *pace,
                    struct err *err);

/* Makes each later read by store_get.h of plain bytes call @fn with their
 * manifest, so that they can be brought back first. @fn must not block. After a
 * call with NULL has returned, the earlier @fn is no longer running. */
void away_on_read(struct store *store,
                  void (*fn)(void *arg, const struct meta_away *a), void *arg);

#endif
