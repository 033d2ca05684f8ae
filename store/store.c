#include "store/store.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/threads/latch.h"
#include "cluster/cluster.h"
#include "meta/damage/meta_damage.h"
#include "meta/meta.h"
#include "object/object_store.h"
#include "store/erase/erase_again.h"
#include "store/expiry/lifecycle.h"
#include "store/identity/access.h"
#include "store/identity/credentials.h"
#include "store/identity/issuer.h"
#include "store/identity/session.h"
#include "store/jobs/jobs.h"
#include "store/jobs/timekeeper.h"
#include "store/keys/master_keys.h"
#include "store/keys/root_source.h"
#include "store/limits/rates.h"
#include "store/logs/audit.h"
#include "store/logs/server_log.h"
#include "store/mirror/mirror.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/bundle.h"
#include "store/objects/tiering/away_remote.h"
#include "store/open/drive_set.h"
#include "store/open/folders.h"
#include "store/open/open.h"
#include "store/open/self_test.h"
#include "store/recovery/revoke_again.h"
#include "store/remotes/guard/expiry_gate.h"
#include "store/usage/rates_job.h"
#include "store/witness/standing.h"
#include "store/witness/witness.h"

#define ERASE_LOOK_MS 20

bool store_leads(const struct store *store)
{
    struct meta_stats stats;

    if (store->cluster == NULL) {
        return true;
    }
    meta_stats(store->meta, &stats);
    return stats.leader;
}

bool store_may_delete(struct store *store, struct err *why)
{
    return witness_permits(store->witness, why);
}

bool store_may_expire(struct store *store, struct job *job,
                      const struct meta_bucket *bucket, uint64_t since_ms)
{
    return expiry_gate_permits(store->expiry_gate, job, bucket, since_ms);
}

bool store_report_expiry(struct store *store, uint64_t since_ms)
{
    return expiry_gate_report(store->expiry_gate, since_ms);
}

void store_keys_changed(struct store *store)
{
    if (store->mirror != NULL) {
        mirror_save_files(store->mirror);
    }
}

uint64_t store_date_ms(const struct store *store)
{
    uint64_t own = clock_real_ms();
    uint64_t all = atomic_load(&store->ready) ? meta_latest_ms(store->meta) : 0;

    return own > all ? own : all;
}

struct store *store_new(const struct server_options *options)
{
    struct store *store = mem_alloc(sizeof *store);

    store->options = options;
    store->region = server_region(options);
    store->part_min_bytes = options->part_min_bytes;
    store->rules = bucket_rules_new();
    store->bundler = bundler_new(store);
    store->away = away_new();
    store->access = access_new();
    store->sessions = sessions_new();
    store->issuers = issuers_new();
    store->rates = rates_new();
    store->audit = audit_new(store);
    store->server_logs = server_logs_new(store);
    store->master = master_keys_new();
    store->witness = witness_new(store);
    store->expiry_gate = expiry_gate_new(store);
    store->start_ms = clock_mono_ms();
    CHECK(pthread_mutex_init(&store->opener_mutex, NULL) == 0);
    latch_cond_init(&store->opener_cond);
    return store;
}

void store_free(struct store *store)
{
    lifecycle_free(store->lifecycle);
    bucket_rules_free(store->rules);
    bundler_free(store->bundler);
    away_free(store->away);
    access_free(store->access);
    sessions_free(store->sessions);
    issuers_free(store->issuers);
    rates_free(store->rates);
    audit_free(store->audit);
    server_logs_free(store->server_logs);
    master_keys_free(store->master);
    witness_free(store->witness);
    expiry_gate_free(store->expiry_gate);
    pthread_cond_destroy(&store->opener_cond);
    pthread_mutex_destroy(&store->opener_mutex);
    free(store);
}

static int check_history(struct store *store, struct err *err)
{
    int rc = standing_begin(store, err);

    if (rc == 0) {
        rc = witness_begin(store->witness, mirror_begin(store->mirror), err);
    }
    if (rc != 0 || witness_refuses_changes(store->witness)) {
        return rc;
    }
    rc = revoke_again(store, err);
    return rc == 0 ? erase_again(store, err) : rc;
}

int store_open(struct store *store, struct err *err)
{
    int rc = self_test_store(err);

    if (rc != 0 ||
        (rc = drive_set_check_readable(store->options->data, err)) != 0 ||
        (rc = folders_check(store->options, err)) != 0) {
        return rc;
    }
    store->mirror = mirror_new(store);
    rc = store->options->cluster != NULL ? store_open_member(store, err)
                                         : store_open_alone(store, err);
    if (rc == 0 && store->cluster == NULL) {
        rc = check_history(store, err);
    }
    store->lifecycle = lifecycle_new(store);
    return rc == 0 ? credentials_load(store, err) : rc;
}

static void open_for_requests(struct store *store)
{
    root_source_forget();
    timekeeper_begin(store);
    meta_add_checksums(store->meta);
    jobs_start(store);
    for (bool said = false; erase_again_lasts(store); said = true) {
        if (!said) {
            log_errf(LOG_INFO, "not ready yet", "applying erasures again");
        }
        if (!store_pause_opening(store, ERASE_LOOK_MS)) {
            return;
        }
    }
    store->ready_ms = clock_mono_ms();
    atomic_store(&store->ready, true);
    if (credentials_are_replaced(store)) {
        audit_add_root_keys(store);
    }
}

static void *opener_main(void *arg)
{
    struct store *store = arg;
    struct err err = {{0}};

    if (store_wait_member(store, check_history)) {
        int rc = master_keys_begin(store, &err);
        if (rc == ERR_CLOSED) {
            return NULL; /* told to stop before it served */
        }
        if (rc != 0 && !(rc == ERR_NOT_FOUND && store_keep_keyless(store))) {
            log_errf(LOG_ERROR, "this server is stopping", "%s", err.text);
            _exit(EXIT_FAILURE);
        }
        open_for_requests(store);
    }
    return NULL;
}

static void stop_opener(struct store *store)
{
    pthread_mutex_lock(&store->opener_mutex);
    store->stopping = true;
    pthread_cond_signal(&store->opener_cond);
    pthread_mutex_unlock(&store->opener_mutex);
    pthread_join(store->opener, NULL);
}

void store_connect(struct store *store, const char *endpoint)
{
    if (store->options->cluster != NULL) {
        rates_listen(store);
        store_start_member(store, endpoint);
    }
}

void store_begin(struct store *store)
{
    if (store->options->cluster != NULL) {
        CHECK(pthread_create(&store->opener, NULL, opener_main, store) == 0);
        pthread_setname_np(store->opener, "opener");
    } else {
        open_for_requests(store);
    }
}

static bool is_leaderless(const struct store *store)
{
    struct meta_stats stats;

    meta_stats(store->meta, &stats);
    return store->cluster != NULL && stats.leaderless_ms > 0;
}

void store_leave(struct store *store)
{
    if (!atomic_exchange(&store->ready, false) || is_leaderless(store)) {
        meta_leave(store->meta); /* else all below waits for a leader */
    }
    if (store->cluster != NULL) {
        stop_opener(store);
    }
}

/* What requests have left in memory goes to the catalogue; all that works in
 * the background begins anew at the next start, so it ends where it is. */
static void stop_background(struct store *store)
{
    jobs_deliver(store->jobs);
    meta_leave(store->meta);
    object_store_leave(store->objects);
    away_leave(store->away);
    jobs_stop(store->jobs);
}

void store_end(struct store *store)
{
    if (store->meta != NULL) { /* it may lead, though it never served */
        stop_background(store);
        cluster_hand_over(store->cluster);
    }
    store_close(store);
    store_free(store);
}
