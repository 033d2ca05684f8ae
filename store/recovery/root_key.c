/* The job "root-key" notices if the root key's source has lost the key, or if
 * a restore has brought back a retired key. */
#include "base/monitor/alarm.h"
#include "meta/tables/keys/meta_retired.h"
#include "store/jobs/jobs.h"
#include "store/keys/root_check.h"
#include "store/keys/root_file.h"
#include "store/store.h"

#define LOOK_MS 2000

struct watch {
    struct store *store;
    struct job *job;
};

static const struct alarm_kind retired_alarm ALARM_IS_ADVICE = {
    "root-key-retired", "A restore has brought back an earlier root key.",
    "After you resume, run `godwit kms root rotate`, copy the new key to a "
    "safe place, and make a new backup."};

static void watch_retired(struct store *store)
{
    uint64_t retired_ms;

    if (meta_retired_ms(store->meta, &retired_ms, NULL) != 0) {
        return;
    }
    if (retired_ms == 0) {
        alarm_clear(&retired_alarm, 0);
        return;
    }
    alarm_raise(&retired_alarm, 0,
                "A rotation had replaced this key. It now encrypts new backups "
                "and signs temporary credentials again.");
}

static uint64_t root_key_round(void *state)
{
    const struct watch *w = state;
    struct store *store = w->store;
    uint64_t check_ms = store->options->master_key_check_ms;

    root_file_watch(store);
    watch_retired(store);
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
