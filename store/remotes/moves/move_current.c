/* Checks that clients can use this store in place of the old one (move_page.h).
 *
 * That every version was copied is not enough. An object from before the move
 * may hide a copy, and the old store may be unable to serve what is not fetched
 * yet. What clients have written here during the move is left to
 * move_conflict.c. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "object/object_put.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/run_copy.h"
#include "store/objects/sse.h"
#include "store/objects/tiering/away.h"
#include "store/objects/tiering/away_get.h"
#include "store/remotes/moves/move_page.h"
#include "store/store.h"

/* A page of MinIO needs no request for each version, and writers are waiting.
 * So only this many of its versions are read, unless fetches are failing. */
#define SAMPLES_PER_PAGE 64
#define SMALL_BYTES ((uint64_t)1 << 20) /* cost little more than one byte */
#define PROBE_BYTES ((size_t)64 << 10)  /* of a trial write */
/* If fetches fail, the trial write must show room for an ordinary upload. */
#define PROBE_BYTES_MAX ((uint64_t)64 << 20)
/* Tools that copy an object often add metadata, so that does not count. */
#define MUST_AGREE (COPY_TAGS | COPY_HOLD | COPY_RETENTION)

static bool fetches_fail(const struct move_page *p)
{
    return p->state->fetched.count[MOVE_FAILED] > 0;
}

/* ---- reading ---- */

static bool goes_on(void *job, uint64_t bytes)
{
    (void)bytes;
    return move_job_goes_on(job);
}

/* Only a read of all bytes shows that they do not match their MD5. */
static uint64_t bytes_to_read(const struct move_key *k,
                              const struct meta_away *a)
{
    const char *failures = k->page->state->fetched.problems;

    if (fetches_fail(k->page) && a->has_md5 &&
        (a->bytes <= SMALL_BYTES || strstr(failures, k->name) != NULL)) {
        return a->bytes;
    }
    return 1;
}

static bool is_sampled(const struct move_page *p)
{
    return p->source.kind != REMOTE_MINIO || fetches_fail(p) ||
           atomic_fetch_add(p->probes, 1) < SAMPLES_PER_PAGE;
}

/* Parts are fetched in order, so the first that is away stands for the rest. */
static int read_from_old_store(const struct move_key *k,
                               const struct meta_object *o, struct err *err)
{
    const struct away_pace pace = {goes_on, k->page->job};
    struct meta_away a = {.sealed = false};
    bool is_away = false;
    int rc = 0;

    for (uint32_t i = 0; rc == 0 && !is_away && i < run_count(o); i++) {
        struct meta_part run = {0};
        rc = run_get(k->page->store, o, i, &run, err);
        is_away = command_away_decode(run.manifest, run.manifest_len, &a) &&
                  !a.sealed;
        meta_part_free(&run);
    }
    if (!is_away || !is_sampled(k->page)) {
        return rc == ERR_NOT_FOUND ? 0 : rc; /* its body was just replaced */
    }
    rc =
        away_get_check(k->page->store, &a, 0, bytes_to_read(k, &a), &pace, err);
    if (rc != 0) {
        return err_wrap(err, rc, "it is not fetched yet, and cannot be read");
    }
    return 0;
}

/* ---- comparing ---- */

/* Returns true if @o is the copy of @pair that a pass has made. */
static bool is_copy_of(const struct meta_object *o,
                       const struct move_pair *pair)
{
    uint64_t name = o->version != 0 ? o->version : META_VERSION_NULL;

    if (pair->standing == MOVE_IS_HERE) {
        return name == pair->here->version;
    }
    return o->is_moved && name == pair->name &&
           pair->standing != MOVE_IS_CHANGED;
}

/* Compares two objects of which neither is known to be a copy of the other. */
static int compare_objects(const struct move_key *k,
                           const struct move_pair *pair,
                           const struct meta_object *o, struct copy_result *out,
                           struct err *err)
{
    const struct copy_terms terms = {.aspects = COPY_BYTES};
    const struct copy_version copy = {
        .known = COPY_BYTES,
        .size_bytes = o->size_bytes,
        .etag = o->etag,
        .etag_is_opaque = sse_kind_of(o->attrs, o->attrs_len) == SSE_KMS};
    struct move_version there = {0};
    struct move_facts here = {0};
    int rc =
        move_source_describe(&k->page->source, pair->there, false, &there, err);
    const struct copy_version source = {
        .known = COPY_BYTES,
        .size_bytes = there.size_bytes,
        .etag = there.etag,
        .etag_is_opaque = there.facts.etag_is_odd};

    CHECK(!o->is_marker);
    if (rc == 0) {
        rc = move_facts_of(o, &here, err);
    }
    if (rc == 0) {
        *out = copy_compare_version(&terms, &source, &copy);
    }
    /* After the switch, the tags and locks here are the clients' own. */
    if (rc == 0 && k->page->state->switched_ms == 0) {
        out->differs |= move_facts_differ(&there.facts, &here) & MUST_AGREE;
    }
    move_facts_free(&there.facts);
    move_facts_free(&here);
    return rc;
}

/* Proofs and ordinary passes are about the versions that were moved, so they
 * only name the key. */
static void report(const struct move_key *k, const char *why,
                   struct move_tally *t)
{
    t->count[MOVE_DIFFERENT] +=
        !k->page->is_proof && move_state_is_cutting_over(k->page->state);
    move_tally_note(t, k->name, why);
}

/* Names a key that does not stop the cut-over. That waits for the second pass,
 * to leave room for the keys that do. */
static void mention(const struct move_key *k, const char *what,
                    struct move_tally *t)
{
    if (!k->page->is_proof && k->page->state->order == MOVE_CONFIRM) {
        move_tally_note(t, k->name, what);
    }
}

/* Only this store serves an object, as far as the old one's listing shows. */
static int report_only_here(const struct move_key *k,
                            const struct meta_object *o, struct move_tally *t,
                            struct err *err)
{
    bool deleted = k->count > 0;
    int rc = 0;

    if (!deleted && !o->is_moved) {
        mention(k, "only this store has it", t);
    } else if (!deleted && !k->page->is_proof) {
        rc = move_source_lacks(&k->page->source, k->name, NULL, &deleted, err);
    }
    if (deleted) {
        report(k, "the old store has deleted the version that is current here",
               t);
    }
    return rc;
}

/* Compares the old store's current version with @o, which is not its copy. */
static int compare_with(const struct move_key *k,
                        const struct move_pair *newest,
                        const struct meta_object *o, struct move_tally *t,
                        struct err *err)
{
    struct copy_result result = {.differs = COPY_CURRENT};
    bool erased = false;
    int rc = 0;

    if (newest->standing != MOVE_IS_HERE) {
        rc = move_ask_erased(k, newest, &erased, err);
    }
    if (rc != 0 || erased || (newest->there->is_marker && o->is_marker)) {
        return rc;
    }
    if (newest->there->is_marker) {
        return report_only_here(k, o, t, err);
    }
    if (!o->is_marker) {
        rc = compare_objects(k, newest, o, &result, err);
    }
    if (rc != 0) {
        return rc;
    }
    if ((result.differs & COPY_BYTES) != 0 ||
        (result.unknown != 0 && o->is_moved)) {
        report(k, copy_difference_text(COPY_CURRENT), t);
    } else if (result.differs != 0) {
        report(k, copy_difference_text(result.differs), t);
    } else if (result.unknown != 0) {
        mention(k, "it was here before, and only its size can be compared", t);
    }
    return 0;
}

static int compare_current(const struct move_key *k,
                           const struct meta_object *o, struct move_tally *t,
                           struct err *err)
{
    const struct move_pair *newest;

    if (!o->is_moved && o->modified_ms >= k->page->state->started_ms) {
        return 0;
    }
    if (k->count == 0) {
        return o->is_marker ? 0 : report_only_here(k, o, t, err);
    }
    newest = &k->pairs[k->count - 1];
    if (newest->standing == MOVE_IS_DELETED || is_copy_of(o, newest)) {
        return 0;
    }
    return compare_with(k, newest, o, t, err);
}

int move_check_current(const struct move_key *k, struct move_tally *t,
                       struct err *err)
{
    const struct move_page *p = k->page;
    bool reads = !p->is_proof && p->state->order == MOVE_CATCH_UP;
    struct meta_object o = {0};
    int rc;

    rc = meta_version_get_whole(p->store->meta, p->bucket, k->name,
                                META_VERSION_CURRENT, reads, &o, err);
    if (rc != 0) { /* the visit has counted why nothing is here */
        return rc == ERR_NO_KEY || rc == ERR_NO_VERSION ? 0 : rc;
    }
    if (t->problems[0] == '\0') {
        rc = compare_current(k, &o, t, err);
    }
    if (rc == 0 && reads && o.is_moved && !o.is_marker &&
        t->count[MOVE_DIFFERENT] + t->count[MOVE_FAILED] == 0) {
        rc = read_from_old_store(k, &o, err);
    }
    meta_object_free(&o);
    return rc;
}

/* ---- writing ---- */

/* Writes @blocks to the drives as the bucket would, and discards them. The
 * catalogue needs no trial, because it must record the cut-over. */
static int try_write(const struct move_page *p, uint64_t blocks,
                     struct err *err)
{
    struct object_put_how as = {.compress = false};
    const struct store_put_how how = {
        .bucket = p->bucket, .size_bytes = blocks * PROBE_BYTES, .as = &as};
    void *zeroes;
    struct meta_content content;
    struct bucket_rule rule;
    struct store_put *put;
    int rc = bucket_rules_get(p->store, p->bucket, &rule, err);

    CHECK(blocks > 0);
    if (rc != 0) {
        return rc;
    }
    zeroes = mem_calloc(1, PROBE_BYTES);
    as.policy = rule.policy;
    as.realm = rule.realm;
    put = store_put_open(p->store, &how);
    for (uint64_t i = 0; i < blocks && rc == 0; i++) {
        rc = store_put_write(put, zeroes, PROBE_BYTES, err);
    }
    if (rc == 0) {
        rc = store_put_commit(put, how.size_bytes, &content, err);
    }
    store_put_close(put, false);
    free(zeroes);
    return rc;
}

void move_check_writable(const struct move_page *p, uint64_t away_bytes,
                         struct move_tally *t)
{
    uint64_t bytes =
        away_bytes < PROBE_BYTES_MAX ? away_bytes : PROBE_BYTES_MAX;
    struct err err = {{0}};

    CHECK(p->state->order == MOVE_CATCH_UP);
    if (try_write(p, fetches_fail(p) ? bytes / PROBE_BYTES + 1 : 1, &err) !=
        0) {
        move_tally_problem(t, MOVE_FAILED, "this store takes no writes",
                           err.text);
    }
}
