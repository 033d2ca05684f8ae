#include "store/jobs/needed_runs.h"

#include "base/check.h"
#include "store/jobs/timekeeper.h"
#include "store/store.h"

enum run_need needed_runs_decide(const struct run_facts *f)
{
    const struct meta_erasing *erasing = &f->erasing;
    const struct meta_run_garbage *garbage = &f->garbage;

    CHECK(f->run.known || !f->run.named);
    if (f->run.named) {
        return RUN_LIVE;
    }
    /* Without a time, it was forgotten while the facts were being read. */
    if (!f->run.known || garbage->since_ms == 0) {
        return erasing->has_erasures ? RUN_ERASED : RUN_UNNEEDED;
    }
    if (garbage->has_erased_bytes ||
        (erasing->awaits_purge && garbage->since_ms <= erasing->done_ms)) {
        return RUN_ERASED;
    }
    /* A purge can wait for days, so it must not hold up later garbage. Its
     * safety rests on the answer for unknown runs, and so on no clock. */
    if (erasing->is_running) {
        return RUN_UNDECIDED;
    }
    /* A rebuild would write such data outside the zones that it has now. */
    if (garbage->may_be_outside_zones) {
        return RUN_UNNEEDED;
    }
    return f->now_ms < garbage->since_ms + f->gc_delay_ms ? RUN_DELETED
                                                          : RUN_UNNEEDED;
}

/* An erasure is recorded before its garbage, so it is read after that. */
static int read_local_facts(struct store *store, struct run_facts *f,
                            struct err *err)
{
    int rc = 0;

    CHECK(!f->run.named);
    if (f->run.known) {
        rc = meta_run_garbage(store->meta, &f->run, &f->garbage, err);
    }
    f->now_ms = timekeeper_now_ms(store);
    f->gc_delay_ms = store->options->gc_delay_ms;
    return rc == 0 ? meta_erasing_get(store->meta, &f->erasing, err) : rc;
}

static int read_facts(struct store *store, bool is_current, struct run_facts *f,
                      struct err *err)
{
    int rc = is_current ? meta_runs_find(store->meta, &f->run, 1, err)
                        : meta_runs_find_locally(store->meta, &f->run, 1, err);

    return rc != 0 || f->run.named ? rc : read_local_facts(store, f, err);
}

int needed_runs_find(void *store, uint64_t hi, uint64_t lo, enum run_need *out,
                     struct err *err)
{
    struct run_facts facts = {.run = {.hi = hi, .lo = lo}};
    int rc = read_facts(store, false, &facts, err);

    /* This server's copy may lack an upload that has just been committed. */
    if (rc == 0 && !facts.run.known && facts.erasing.has_erasures) {
        rc = read_facts(store, true, &facts, err);
    }
    if (rc == 0) {
        *out = needed_runs_decide(&facts);
    }
    return rc;
}

bool needed_runs_is_live(void *arg, uint64_t hi, uint64_t lo)
{
    struct store *store = arg;
    struct meta_run run = {.hi = hi, .lo = lo};

    meta_runs_find(store->meta, &run, 1, NULL);
    return run.named;
}

int needed_runs_scan_live(struct store *store, meta_scan_fn fn, void *arg,
                          struct err *err)
{
    return meta_scan_manifests(store->meta, fn, arg, err);
}

int needed_runs_scan_deleted(struct store *store, meta_scan_fn fn, void *arg,
                             struct err *err)
{
    return meta_scan_garbage(store->meta, fn, arg, err);
}
