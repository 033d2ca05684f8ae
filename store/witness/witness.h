/* witness.h: keeps the marks on this server's drives (store/open/marks.h), and
 * stops deletion when they do not fit the catalogue.
 *
 * A drive whose marks the catalogue lacks is recorded there as a doubt
 * (meta/tables/history/command_doubt.h), so that the other servers stop too.
 * There is one exception. If the only voter starts with such a catalogue, and
 * no restore explains it, the server records nothing and refuses all changes.
 * The operator can then put the right catalogue back without losing a write.
 *
 * Threads: any but an event loop.
 */
#ifndef GODWIT_STORE_WITNESS_H
#define GODWIT_STORE_WITNESS_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct object_orphans;
struct store;
struct witness;

struct witness *witness_new(struct store *store);
void witness_free(struct witness *w);

/* Compares the drives with the catalogue, and begins a timeline. Call it once
 * the catalogue is current, and before serving requests. Call it again after
 * an error, and when a drive arrives late. With @mirror_ahead, the drives'
 * mirror has changes that the catalogue lacks, which may be too recent for the
 * marks. */
int witness_begin(struct witness *w, bool mirror_ahead, struct err *err);

/* Implements store_may_delete. */
bool witness_permits(struct witness *w, struct err *why);
/* Returns true if changes are refused because the catalogue was rolled back. */
bool witness_refuses_changes(struct witness *w);
/* As access_admit_others, but a rollback also admits only root. So does the
 * undoing of a restore that had taken changes, until the operator resumes. */
[[nodiscard]] int witness_admit_others(struct witness *w, struct err *err);
/* Brings the marks and the alarms up to date now. */
void witness_look(struct witness *w);

/* One complete search of a drive for orphans. */
struct witness_sweep {
    const struct object_orphans *found;
    uint64_t forgotten_before; /* meta_runs_forgotten when the search began */
};
/* Returns true if the orphans that were found may be deleted. Otherwise they
 * are reported as kept. */
bool witness_permits_orphans(struct witness *w, const struct witness_sweep *s);

#endif
