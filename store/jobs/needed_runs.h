/* needed_runs.h: the one list of the runs that the store must keep.
 *
 * The list has the runs of living versions and of unfinished uploads, and those
 * of deleted data for as long as --gc-delay lets a recovery bring them back.
 * Whatever repairs, moves or counts shards asks this module, most of it through
 * object/object_copy.h. The answers are in object/run_need.h.
 *
 * Absence from the list never permits a deletion. The evidence for that is in
 * "What may be deleted" in docs/internals/ARCHITECTURE.md.
 *
 * The catalogue does not record why a run became garbage, and a purge removes
 * all garbage alike (store/erase/purge.c). So an erasure takes all earlier
 * garbage off the list when it finishes or gets an interim receipt. Once the
 * catalogue has forgotten a run, only a drive that the purge could not reach
 * has its shards. So in a store that has ever erased anything, every unknown
 * run counts as erased.
 *
 * Threads: any that may wait for the catalogue.
 */
#ifndef GODWIT_STORE_NEEDED_RUNS_H
#define GODWIT_STORE_NEEDED_RUNS_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/tables/erasures/meta_purge.h"
#include "meta/tables/objects/meta_manifests.h"
#include "meta/tables/objects/meta_runs.h"
#include "object/run_need.h"

struct err;
struct store;

/* All that the answer for one run depends on. */
struct run_facts {
    struct meta_run run;
    struct meta_run_garbage garbage; /* if the run is known, but not named */
    struct meta_erasing erasing;     /* unless the run is named */
    uint64_t now_ms, gc_delay_ms;
};

/* Decides whether the store must keep a run. It is a pure function. */
enum run_need needed_runs_decide(const struct run_facts *facts);

/* Gives the answer for the run with the id @hi, @lo. It asks another server
 * only before it calls a run erased that this server's copy does not know.
 * @store is a struct store, as the object store passes it. */
int needed_runs_find(void *store, uint64_t hi, uint64_t lo, enum run_need *out,
                     struct err *err);
/* Returns true if the run is live in the current catalogue, so that its loss is
 * an alarm. It also does so if there is no answer. */
bool needed_runs_is_live(void *store, uint64_t hi, uint64_t lo);

/* Calls @fn with the manifest of every live run, as meta_scan_manifests does.
 */
int needed_runs_scan_live(struct store *store, meta_scan_fn fn, void *arg,
                          struct err *err);
/* Calls @fn with every manifest whose run may be RUN_DELETED. Such a run can
 * leave the list at any moment, so @fn must ask before it acts. */
int needed_runs_scan_deleted(struct store *store, meta_scan_fn fn, void *arg,
                             struct err *err);

#endif
