/* The job "prover" shows that the shards of every chunk decode to the bytes of
 * its manifest, and repairs those that do not (object/repair/object_prove.h).
 *
 * It makes two kinds of passes over each partition (proof_pass.h):
 *
 * - Once per --scrub-interval it proves all shards. The steps of all partitions
 *   together are spread over the interval.
 * - Once after the upgrade to 0.8.0, and after each restore, it looks for
 *   global parity of zeros. This comes first, and takes no rests.
 *
 * A round takes one step, and all state is in the catalogue, so any leader can
 * take the next. A round that an operator has asked for makes whole passes.
 */
#include <stdlib.h>
#include <sys/param.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/cluster.h"
#include "erasure/map_list.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/objects/meta_proof.h"
#include "object/repair/object_prove.h"
#include "store/jobs/jobs.h"
#include "store/open/layout.h"
#include "store/open/layout_move.h"
#include "store/repair/proof_pass.h"
#include "store/repair/proof_state.h"
#include "store/repair/proof_step.h"
#include "store/store.h"

/* Between two looks, if nothing is due. The clock may be set meanwhile. */
#define IDLE_MS 60000
/* The same after an error, and while the job waits for something else. */
#define AGAIN_MS 1000
/* A requested round repeats its misses so often: one lap may repair a chunk,
 * and the next then proves it. */
#define REQUESTED_RETRIES 2

struct prover {
    struct store *store;
    struct job *job;
    uint64_t begun_ms; /* when the job began in this process */
    bool is_parity_checked;
    unsigned turn; /* the partition that is looked at first */
    int last_error;
};

static bool goes_on(void *arg)
{
    struct prover *p = arg;

    return job_goes_on(p->job);
}

static bool slots_move(struct store *store)
{
    struct cluster_progress progress;
    struct map_list maps = {0};
    bool any;

    if (store->cluster != NULL) {
        cluster_progress(store->cluster, &progress);
        return progress.moves_left > 0;
    }
    layout_read_local(store, &maps);
    any = layout_moves_left(store, &maps) > 0;
    map_list_free(&maps);
    return any;
}

/* ---- stores that cannot have parity of zeros ---- */

static int has_bucket(struct meta *m, bool *found, struct err *err)
{
    struct meta_bucket *buckets;
    size_t count;
    int rc = meta_buckets(m, NULL, 1, &buckets, &count, err);

    if (rc != 0) {
        return rc;
    }
    *found = count > 0;
    if (*found) {
        meta_bucket_free(&buckets[0]);
    }
    free(buckets);
    return 0;
}

/* Whatever is written from now on is right. A store without a bucket, or
 * without such a code, has written nothing wrong. */
static int rule_out_zero_parity(struct prover *p, struct err *err)
{
    struct meta *m = p->store->meta;
    struct map_list maps = {0};
    struct proof_pass first;
    bool may_be_affected = true;
    int rc = proof_state_load(m, 0, PROOF_OF_GLOBAL_PARITY, true, &first, err);

    if (rc == 0 && !first.is_unaffected) {
        rc = has_bucket(m, &may_be_affected, err);
    }
    if (rc != 0 || first.is_unaffected) {
        p->is_parity_checked = rc == 0;
        return rc;
    }
    layout_read_local(p->store, &maps);
    if (maps.count > 0 && !proof_state_has_global_parity(&maps)) {
        may_be_affected = false;
    }
    map_list_free(&maps);
    if (may_be_affected) {
        return 0;
    }
    first = (struct proof_pass){.is_unaffected = true, .era = first.era};
    rc = proof_state_save(m, 0, PROOF_OF_GLOBAL_PARITY, &first, err);
    p->is_parity_checked = rc == 0;
    return rc;
}

/* Returns how long a proposal that an old server made before its upgrade may
 * still take to arrive. A pass that began sooner could overlook its manifest.
 */
static uint64_t arrival_left_ms(const struct prover *p)
{
    uint64_t waited_ms = clock_mono_ms() - p->begun_ms;

    CHECK(p->begun_ms != 0);
    if (p->store->cluster == NULL) {
        return 0;
    }
    return META_ARRIVAL_MS - MIN(waited_ms, META_ARRIVAL_MS);
}

/* ---- steps ---- */

static bool is_paced(struct prover *p, enum proof_kind kind)
{
    return kind == PROOF_OF_SHARDS && !job_is_requested(p->job);
}

static uint64_t batch_cost_of(struct prover *p, enum proof_kind kind)
{
    return proof_pass_batch_cost(
        is_paced(p, kind) ? object_proof_total_cost(p->store->objects)
                          : UINT64_MAX);
}

static int act(struct prover *p, unsigned partition, enum proof_kind kind,
               enum proof_action action, struct proof_pass *pass,
               struct err *err)
{
    uint64_t rows = 0;
    int rc;

    if (action == PROOF_BEGIN) {
        uint64_t now_ms = proof_now_ms(p->store), end_body;
        rc = meta_walk_end(meta_partition(p->store->meta, partition), &end_body,
                           err);
        if (rc != 0) {
            return rc;
        }
        proof_pass_begin(pass, now_ms, end_body);
    } else if (action == PROOF_RETRY) {
        proof_pass_retry(pass);
    }
    job_begin(p->job, 0, "%s",
              kind == PROOF_OF_SHARDS
                  ? "proving the redundancy of chunks"
                  : "checking the global parity of earlier releases");
    rc = proof_step(p->store, partition, kind, pass, batch_cost_of(p, kind),
                    goes_on, p, &rows, err);
    if (is_paced(p, kind)) {
        job_rest(p->job, proof_pass_read_rest_ms(rows));
    }
    return rc;
}

static int load_all(struct prover *p, enum proof_kind kind,
                    struct proof_pass *passes, struct err *err)
{
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(p->store->meta) && rc == 0; i++) {
        rc = proof_state_load(p->store->meta, i, kind, true, &passes[i], err);
    }
    return rc;
}

static struct proof_facts gather_facts(struct prover *p, enum proof_kind kind,
                                       const struct proof_pass *passes)
{
    struct store *store = p->store;
    struct proof_facts f = {.now_ms = proof_now_ms(store),
                            .interval_ms = PROOF_NEVER};
    uint64_t total_cost = 0;
    bool any_rests = false;

    if (kind == PROOF_OF_SHARDS) {
        f.interval_ms = store->options->scrub_interval_ms;
        total_cost = object_proof_total_cost(store->objects);
    }
    for (unsigned i = 0; i < meta_partitions(store->meta); i++) {
        uint64_t paced_ms = proof_pass_paced_ms(&passes[i], f.now_ms,
                                                f.interval_ms, total_cost);
        f.paced_ms = MAX(f.paced_ms, paced_ms);
        any_rests = any_rests || proof_pass_is_resting(&passes[i]);
    }
    f.slots_move = any_rests && slots_move(store);
    return f;
}

/* Takes a step in the next partition that has one due, and lowers *@rest_ms to
 * the time until another may be. */
static int step_if_due(struct prover *p, enum proof_kind kind,
                       struct proof_pass *passes, uint64_t *rest_ms,
                       struct err *err)
{
    const struct proof_facts f = gather_facts(p, kind, passes);
    unsigned count = meta_partitions(p->store->meta);

    for (unsigned n = 0; n < count; n++) {
        unsigned i = (p->turn + n) % count;
        const struct proof_plan plan = proof_pass_plan(&passes[i], &f);
        if (plan.due_ms <= f.now_ms) {
            p->turn = i + 1;
            *rest_ms = 0;
            return act(p, i, kind, plan.action, &passes[i], err);
        }
        *rest_ms = MIN(*rest_ms, plan.due_ms - f.now_ms);
    }
    if (f.slots_move) {
        *rest_ms = MIN(*rest_ms, AGAIN_MS);
    }
    return 0;
}

/* Goes through a whole pass without a rest. */
static int hurry(struct prover *p, unsigned partition, enum proof_kind kind,
                 struct proof_pass *pass, struct err *err)
{
    unsigned retries = 0;
    int rc = 0;

    if (kind == PROOF_OF_SHARDS || pass->began_ms == 0) {
        rc = act(p, partition, kind, PROOF_BEGIN, pass, err);
    }
    while (rc == 0 && store_leads(p->store)) {
        if (proof_pass_is_walking(pass)) {
            rc = act(p, partition, kind, PROOF_CONTINUE, pass, err);
        } else if (proof_pass_is_resting(pass) &&
                   retries++ < REQUESTED_RETRIES && !slots_move(p->store)) {
            rc = act(p, partition, kind, PROOF_RETRY, pass, err);
        } else {
            break;
        }
    }
    return rc;
}

static int hurry_all(struct prover *p, enum proof_kind kind,
                     struct proof_pass *passes, struct err *err)
{
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(p->store->meta) && rc == 0; i++) {
        rc = hurry(p, i, kind, &passes[i], err);
    }
    return rc;
}

/* ---- rounds ---- */

static bool have_all_succeeded(const struct prover *p,
                               const struct proof_pass *passes)
{
    for (unsigned i = 0; i < meta_partitions(p->store->meta); i++) {
        if (passes[i].proved_ms == 0) {
            return false;
        }
    }
    return true;
}

static int check_global_parity(struct prover *p, struct proof_pass *passes,
                               uint64_t *rest_ms, struct err *err)
{
    const enum proof_kind kind = PROOF_OF_GLOBAL_PARITY;
    int rc = rule_out_zero_parity(p, err);
    uint64_t wait_ms = arrival_left_ms(p);

    if (rc != 0 || p->is_parity_checked ||
        (rc = load_all(p, kind, passes, err)) != 0) {
        return rc;
    }
    p->is_parity_checked = have_all_succeeded(p, passes);
    if (p->is_parity_checked) {
        return 0;
    }
    if (passes[0].began_ms != 0) {
        wait_ms = 0; /* An earlier leader has waited. */
    }
    if (job_is_requested(p->job)) {
        return job_rest(p->job, wait_ms) ? hurry_all(p, kind, passes, err) : 0;
    }
    if (wait_ms > 0) {
        *rest_ms = MIN(*rest_ms, wait_ms);
        return 0;
    }
    return step_if_due(p, kind, passes, rest_ms, err);
}

/* Lowers *@rest_ms to the time until the next step. */
static int prove_shards(struct prover *p, struct proof_pass *passes,
                        uint64_t *rest_ms, struct err *err)
{
    const enum proof_kind kind = PROOF_OF_SHARDS;
    bool is_requested = job_is_requested(p->job);
    int rc = load_all(p, kind, passes, err);

    /* A stored proof from the future would count once its time has come. */
    for (unsigned i = 0; i < meta_partitions(p->store->meta) && rc == 0; i++) {
        if (proof_pass_drop_future(&passes[i], proof_now_ms(p->store))) {
            rc = proof_state_save(p->store->meta, i, kind, &passes[i], err);
        }
    }
    if (rc != 0 ||
        (!is_requested && p->store->options->scrub_interval_ms == 0)) {
        return rc;
    }
    return is_requested ? hurry_all(p, kind, passes, err)
                        : step_if_due(p, kind, passes, rest_ms, err);
}

static uint64_t prover_round(void *state)
{
    struct prover *p = state;
    struct proof_pass *passes =
        mem_calloc(meta_partitions(p->store->meta), sizeof *passes);
    bool is_requested = job_is_requested(p->job);
    uint64_t rest_ms = IDLE_MS;
    struct err err = {{0}};
    int rc = 0;

    if (!p->is_parity_checked) {
        rc = check_global_parity(p, passes, &rest_ms, &err);
    }
    if (rc == 0 && rest_ms > 0) {
        rc = prove_shards(p, passes, &rest_ms, &err);
    }
    free(passes);
    if (rc != 0 && rc != p->last_error && job_goes_on(p->job)) {
        log_errf(LOG_WARN, "the proof of redundancy waits", "%s", err.text);
    }
    p->last_error = rc;
    return rc != 0 || is_requested ? AGAIN_MS : rest_ms;
}

/* A new store must be known as unaffected before it takes its first request.
 * After a failure, a round tries again. */
static void prover_begin(void *state)
{
    struct prover *p = state;

    p->begun_ms = clock_mono_ms();
    rule_out_zero_parity(p, &(struct err){{0}});
}

const struct job_kind prover_job = {
    JOB_NAME("prover"),
    .purpose = "proves that the shards of each chunk agree, and repairs them",
    .place = JOB_LEADER,
    JOB_STATE(struct prover),
    .begin = prover_begin,
    .round = prover_round,
};
