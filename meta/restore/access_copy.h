/* access_copy.h: reads the users, keys and devices of surviving catalogues.
 *
 * They are the evidence from which revoked.h decides.
 *
 * A restore that revives users is *tentative* until the operator accepts it.
 * Another restore then goes by the catalogue that it replaced, and takes from
 * the tentative one only what was changed there. One fact in the ledger tells
 * whether a catalogue's last restore has revived users.
 *
 * A restore that was undone stays tentative. Its catalogue is of a later era
 * than the one in use, but lacks all that was withdrawn since.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_ACCESS_COPY_H
#define GODWIT_META_ACCESS_COPY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/restore/edits.h"
#include "meta/tables/replication/meta_site.h"

struct buf;
struct err;
struct meta_db;
struct meta_master_key;
struct meta_rebuild;
struct survivor;

/* What one catalogue says about access. */
struct access_copy {
    const char *dir; /* of a survivor */
    uint64_t era, applied;
    bool descends;  /* from the new catalogue */
    bool is_in_use; /* it is the server's own, or the newest state of a copy */
    bool is_tentative;
    struct site_items present, stored;
    struct site_items devices, revoked_devices; /* named "NUMBER\nNAME" */
    struct edits edits; /* of a survivor, since the new catalogue */
    /* Its last rotation of the root key, and meta_retired.h; 0 if none. */
    uint64_t rotation_entry, rotation_ms, retired_ms;
    bool encrypts; /* its secrets, with these master keys: */
    struct meta_master_key *masters;
    size_t master_count;
};

struct survivors {
    const struct meta_rebuild *rebuild;
    const char *made;
    struct access_copy *copies;
    size_t count;
};

/* The caller frees @out, even after a failure. */
int access_copy_read(struct survivor *s, struct access_copy *out,
                     struct err *err);
void access_copy_free(struct access_copy *copy);
bool access_copy_is_newer(const struct access_copy *a,
                          const struct access_copy *b);

/* Adds the catalogue in @dir, unless it is unreadable or of another store. It
 * keeps @dir. */
void survivors_add(struct survivors *r, const char *dir, bool is_in_use);
/* Call this after the last survivors_add. Tentative copies lose the facts that
 * their restores have made. */
void survivors_discount_revivals(struct survivors *r);
/* Appends the fact for the new catalogue, which is @base, if it needs one. */
void survivors_note_revival(const struct survivors *r,
                            const struct access_copy *base,
                            struct site_items *facts);
/* Returns the newest copy that descends from the new catalogue and is not
 * tentative, or NULL. */
const struct access_copy *survivors_heir(const struct survivors *r);
/* Returns true for the heir, and for a tentative copy that descends and is not
 * older than an heir. */
bool survivors_is_latest(const struct survivors *r,
                         const struct access_copy *copy);
/* Returns true for a copy of another history whose edits the heir lacks. */
bool survivors_is_branch(const struct survivors *r,
                         const struct access_copy *copy);
/* Returns true if a copy shows that @enrolment, the name of an item among the
 * devices of the new catalogue, has ended. */
bool survivors_end_device(const struct survivors *r, const char *enrolment);
/* If a copy has replaced the root key of @base, which is @db, this keeps the
 * sessions from before that ended, and appends a line to @report. */
int survivors_keep_root_retired(const struct survivors *r,
                                const struct access_copy *base,
                                struct meta_db *db, struct buf *report,
                                struct err *err);

#endif
