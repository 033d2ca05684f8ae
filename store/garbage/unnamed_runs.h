/* unnamed_runs.h: proves that no manifest in the catalogue names certain runs.
 *
 * The table "run" only counts the manifests. If a disk has lost a write to that
 * table, a run can lack its row while an object still needs it. So the shards
 * of an unknown run are deleted only after all manifests have been read.
 *
 * Threads: a job's; calls block.
 */
#ifndef GODWIT_STORE_UNNAMED_RUNS_H
#define GODWIT_STORE_UNNAMED_RUNS_H

#include <stdbool.h>

#include "base/buf.h"

struct err;
struct job;
struct meta;
struct shard_key;

/* A set that starts zeroed. */
struct unnamed_runs {
    struct buf runs; /* struct meta_run */
    bool proved;
};

/* Adds the run of the shard @key to a set that is not proved yet. The set takes
 * 24 MiB at most, and ignores further runs. */
void unnamed_runs_add(struct unnamed_runs *u, const struct shard_key *key);
/* Reads the manifests of all versions, parts and garbage. A run that was
 * committed meanwhile leaves the set. Returns ERR_CORRUPT if a manifest is
 * invalid, or names a run of the set that the table "run" lacks. Returns
 * ERR_CLOSED if @job, which may be NULL, is stopped. After any error, nothing
 * is proved. */
int unnamed_runs_prove(struct unnamed_runs *u, struct meta *meta,
                       struct job *job, struct err *err);
/* Returns true if it is proved that no manifest names the run of @key. */
bool unnamed_runs_has(const struct unnamed_runs *u,
                      const struct shard_key *key);
/* Makes @u an empty set again. */
void unnamed_runs_free(struct unnamed_runs *u);

#endif
