/* standing.h: whether this is the live store, or a copy that must change
 * nothing outside itself (store_may_send).
 *
 * A store is not live while a doubt pauses deletion, as after a restore, and
 * while the catalogue has a doubt about DOUBT_OF_STANDING. The latter is raised
 * for a drill, and by a server whose data folder is not the one that last ran
 * (DATA/home).
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_STANDING_H
#define GODWIT_STORE_STANDING_H

#include <stdbool.h>

struct err;
struct json_writer;
struct store;

/* The catalogue stores the last two as the evidence of that doubt. */
enum standing {
    STANDING_LIVE,
    STANDING_RESTORED,
    STANDING_COPIED,
    STANDING_DRILL
};

/* Finds out whether the data folder is a copy. Call it before the jobs start.
 * Returns ERR_PRECONDITION for a drill that has the live store's own drives. */
int standing_begin(struct store *store, struct err *err);
/* Tells the catalogue if it is, and brings the alarm up to date. Only the
 * witness calls it. */
void standing_look(struct store *store);
/* Returns what that has last found. An event loop may call it. */
bool standing_is_drill(void);
/* A drive has arrived, so the live store's next look visits the drives. */
void standing_meet_drive(void);

/* With @adopt, records on this server's drives that they serve its data folder.
 * Without, it fails if one serves another data folder, and is not a copy. */
int standing_visit_drives(struct store *store, bool adopt, struct err *err);

/* In a drill, lets go of each drive of the live store that has arrived since
 * the start, and returns true if there was one. */
bool standing_release_live_drives(struct store *store);
/* Reads this server's copy of the catalogue. */
int standing_get(struct store *store, enum standing *out, struct err *err);
/* Makes the store a drill, or with STANDING_LIVE ends the doubt about its
 * standing. */
int standing_declare(struct store *store, enum standing standing,
                     struct err *err);

/* Writes the member "standing", and as "outside" the remotes and event targets
 * that a store of this standing leaves alone. */
void standing_json(struct store *store, enum standing standing,
                   struct json_writer *w);

#endif
