/* sync_own_key.h: keeps a watched file from replacing another object.
 *
 * The agent deletes the files that it has stored, so an object is often the
 * only copy. Such a file is therefore delivered on the condition that its key
 * is free. If the store refuses it, it goes again under its own key, which has
 * its time and its nonce (struct intake_what) before the extension. No other
 * object has that key, so no condition is needed there.
 *
 * In the place of a former owner, the cluster applies that condition to every
 * object (fleet/handover.h), so any of them may get an own key.
 *
 * Nothing of this is saved. After a restart the object tries its first key
 * again, and gets the same answer. The cluster recognizes a repeat before it
 * tests the condition, and the object has the same mark under both keys.
 *
 * Another S3 store knows no repeats, and may ignore the condition. So the agent
 * first asks for the key's metadata, where it also recognizes its own nonce. If
 * it may not ask, a repeat is stored under both keys.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SYNC_OWN_KEY_H
#define GODWIT_EDGE_SYNC_OWN_KEY_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

struct s3_outcome;
struct spool_object;
struct sync;
struct uplink_answer;

/* ---- pure functions ---- */

enum own_key_state : uint8_t {
    OWN_KEY_UNTRIED,
    OWN_KEY_FREE,      /* A look at another store has found no obstacle. */
    OWN_KEY_REFUSED,   /* The condition has failed there; a look is due. */
    OWN_KEY_RENAMED,   /* The object goes under its own key. */
    OWN_KEY_DELIVERED, /* The first key has this very object. */
};

/* What another store has said of an object's first key. */
struct own_key_look {
    int status;
    bool has_same_nonce;
    bool was_refused;
    bool lacks_conditions; /* The store does not implement them. */
};

/* Returns OWN_KEY_UNTRIED if the store is to be asked again later. */
[[nodiscard]] enum own_key_state own_key_decide(struct own_key_look look);
/* Appends the own key of an object whose first key is @key. */
void own_key_make(const char *key, size_t len, uint64_t time_ms, uint64_t nonce,
                  struct buf *out);

/* ---- for sync*.c ---- */

/* Starts zeroed. */
struct own_keys {
    struct buf entries; /* of the objects that are not untried */
    size_t prune_bytes; /* at this length, those of delivered ones go */
    char *file;         /* the identity of the file that FILE_ID stands for */
    bool lacks_conditions;
    /* Until then, the cluster is taken to know no conditions in batches. */
    uint64_t unbatched_until_ms;
};
void own_keys_free(struct own_keys *k);

/* Returns true if @o goes under its first key, and must not replace anything.
 */
[[nodiscard]] bool sync_own_key_is_conditional(const struct sync *s,
                                               const struct spool_object *o);
[[nodiscard]] bool sync_own_key_is_renamed(const struct sync *s, uint64_t id);
enum own_key_request { OWN_KEY_PUT, OWN_KEY_CREATE, OWN_KEY_COMPLETE };
/* Appends the fields that a request for @o needs, if that is conditional. */
void sync_own_key_put_fields(const struct sync *s, const struct spool_object *o,
                             enum own_key_request request, struct buf *out);
/* Notes that the condition of @id has failed. The caller gives it back to the
 * plan. */
void sync_own_key_taken(struct sync *s, uint64_t id);
/* Returns true if the refusal of a conditional request for @id concerns its
 * condition, and notes that. The caller then gives it back to the plan. */
[[nodiscard]] bool sync_own_key_heed(struct sync *s, uint64_t id,
                                     const struct uplink_answer *a,
                                     const struct s3_outcome *o);
/* Renames @o if the upload on record in @slot goes to its own key. */
void sync_own_key_resume(struct sync *s, const struct spool_object *o,
                         unsigned slot);
/* Call before a file that bypasses the spool is addressed. */
void sync_own_key_open_file(struct sync *s, const char *identity);

/* Returns true if another store must be asked before @o is sent. */
[[nodiscard]] bool sync_own_key_needs_look(const struct sync *s,
                                           const struct spool_object *o);
/* Notes the answer to a HEAD of the first key of @id, or the failure. */
[[nodiscard]] enum own_key_state sync_own_key_looked(
    struct sync *s, uint64_t id, uint64_t nonce, const struct uplink_answer *a);

#endif
