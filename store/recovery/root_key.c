/* The job "root-key" notices if the root key's source has lost the key. */
#include "store/jobs/jobs.h"
#include "store/keys/root_check.h"
#include "store/keys/root_file.h"
#include "store/store.h"

#define LOOK_MS 2000

struct watch {
    struct store *store;
    struct job *job;
};

static uint64_t root_key_round(void *state)
{
    const struct watch *w = state;
    struct store *store = w->store;
    uint64_t check_ms = store->options->master_key_check_ms;

    root_file_watch(store);
    root_check_if_due(store, job_is_requested(w->job));
    return check_ms != 0 && check_ms < LOOK_MS ? check_ms : LOOK_MS;
}

const struct job_kind root_key_job = {
    JOB_NAME("root-key"),
    .purpose = "checks that the root key's source still has the key",
    .place = JOB_EVERY_SERVER,
    JOB_STATE(struct watch),
    .round = root_key_round,
};
