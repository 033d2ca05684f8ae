/* spool_reference.h: objects in the delivery queue whose bytes lie elsewhere.
 *
 * A reference has one of the spool's ids and an entry in its index, so it is
 * delivered like any object, and holds down the floor. But it has no record.
 * Therefore it needs no room, is never shed, and sheds nothing. spool_find and
 * spool_next pass over it.
 *
 * The owner saves the list of references before it adds them, and adds them
 * again after each start, before anything is delivered.
 *
 * Copying a kept object into the spool would double the wear, and a record
 * would let a full spool stop an urgent request. The ring has the object's
 * state, so overlapping requests deliver it once.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SPOOL_REFERENCE_H
#define GODWIT_EDGE_SPOOL_REFERENCE_H

#include "edge-agent/spool/spool.h"

struct spool_reference {
    uint64_t id;
    uint64_t object; /* the owner's number for it */
    uint64_t stored_size;
    /* Its period, as it was known when it got its id. The cluster compares a
     * repeat's time with the first, so a corrected clock must not change it. */
    uint64_t begin_ms, end_ms;
    bool dated;
    uint32_t hash; /* spool_hash of its key */
    uint8_t class_id;
    bool urgent;    /* budgets, hours and metered links do not hold it back */
    bool limited;   /* it counts against the allowance */
    bool in_doubt;  /* the cluster may have stored it */
    bool renamed;   /* another object has its key at the cluster */
    bool withdrawn; /* it is about to be dropped, and must not be sent */
};

/* The callbacks fail as spool_get and spool_stream_* do. */
struct spool_references {
    struct spool_reference *items; /* in the order of their ids */
    size_t count;
    bool paused;              /* none may be sent */
    uint64_t allowance_bytes; /* what may still be sent of the limited ones */

    int (*get)(void *arg, const struct spool_reference *r,
               struct spool_object *out, struct buf *text, struct err *err);
    /* Appends the run at *@at, which begins at 0, and advances that. */
    int (*read)(void *arg, const struct spool_reference *r, uint64_t *at,
                struct buf *out, bool *more, struct err *err);
    /* @bytes of @r go into a request. With @completes, that may store it. */
    void (*charge)(void *arg, struct spool_reference *r, uint64_t bytes,
                   bool completes);
    /* Is called before such a request leaves the device, and before a drop by
     * the owner is acknowledged. */
    int (*commit)(void *arg, struct err *err);
    /* For spool_drop: takes @r off the list. Returns false if its fate cannot
     * be recorded. It is then set aside, and keeps its id. */
    bool (*drop)(void *arg, struct spool_reference *r, enum spool_fate fate);
    void *arg;
};

/* Keeps @list, which may be NULL, and adds its items to the index. Their ids
 * must have been taken, and must not be held. */
void spool_reference_attach(struct spool *s, struct spool_references *list);
/* Returns the attached list, or NULL. */
struct spool_references *spool_reference_list(const struct spool *s);
/* Returns NULL if @id is not that of a reference. */
struct spool_reference *spool_reference_find(const struct spool *s,
                                             uint64_t id);
/* Durably uses up @count ids, from *@first on. */
int spool_take_ids(struct spool *s, size_t count, uint64_t *first,
                   struct err *err);
/* Adds an item of the list. No object may have ended since its id was taken. */
void spool_reference_add(struct spool *s, const struct spool_reference *r);

#endif
