/* The job that compares a moved bucket with the old store, and the proof that
 * tells the result (move.h). It asks the old store for every version, and
 * fetches again what differs, unless a client here has changed it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "meta/tables/replication/meta_link.h"
#include "store/jobs/jobs.h"
#include "store/logs/audit.h"
#include "store/objects/sse.h"
#include "store/remotes/moves/move_content.h"
#include "store/store.h"

#define THREADS 16
#define THREADS_BYTES 4 /* each holds buffers of the pool */

#define REPAIRS_MAX 2 /* of a version: its bytes, then its metadata */

/* What a version is counted as. @why is set for a problem. */
struct verdict {
    enum move_count kind;
    const char *why;
    unsigned faults;  /* enum copy_aspect, as far as no client caused them */
    bool other_bytes; /* though size and ETag are the same */
    bool away;
    struct err text; /* that @why may point to */
};

/* ---- one version ---- */

/* Tags and holds that a client has set here are no fault of the move, and nor
 * is a stricter retention. */
static int judge_facts(const struct move_key *k, const struct meta_object *o,
                       unsigned differ, struct verdict *out, struct err *err)
{
    unsigned changed = 0;
    int rc = differ == 0 ? 0 : move_key_changed(k, o, &changed, err);

    out->kind = differ == 0 ? MOVE_EQUAL : MOVE_CHANGED;
    differ &= ~(COPY_STRICTER | changed);
    out->faults = differ;
    if ((differ & COPY_METADATA) != 0 &&
        move_state_lacks_headers(k->page->state)) {
        out->why = "its metadata differs, or is still being copied";
    } else if (differ != 0) {
        out->why = copy_difference_text(differ);
    }
    return rc;
}

/* Returns those of COPY_BYTES and COPY_ENCRYPTION in which @o differs. */
static unsigned compare_storage(const struct move_version *there,
                                const struct meta_object *o)
{
    const struct copy_terms terms = {.aspects = COPY_BYTES | COPY_ENCRYPTION,
                                     .keeps_etags = true};
    const struct copy_version source = {.known = terms.aspects,
                                        .size_bytes = there->size_bytes,
                                        .etag = there->etag,
                                        .is_encrypted = there->facts.encrypted};
    const struct copy_version copy = {
        .known = terms.aspects,
        .size_bytes = o->size_bytes,
        .etag = o->etag,
        .is_encrypted = sse_kind_of(o->attrs, o->attrs_len) != SSE_NONE};

    return copy_compare_version(&terms, &source, &copy).differs;
}

/* Compares @o, which was read with its content, with the version @there. */
static int compare(const struct move_key *k, const struct move_pair *pair,
                   const struct move_version *there,
                   const struct meta_object *o, struct verdict *out,
                   struct err *err)
{
    const struct move_page *p = k->page;
    struct move_facts here = {0};
    unsigned differs = compare_storage(there, o);
    bool same = true;
    int rc = move_facts_of(o, &here, err);

    if (rc == 0) {
        rc = judge_facts(k, o, move_facts_differ(&there->facts, &here), out,
                         err);
    }
    if (rc == 0) {
        rc = move_is_away(p->store, o, &out->away, err);
    }
    if (rc == 0 && p->state->proof_bytes && !out->away) {
        rc = move_content_compare(k, pair, o, &same, err);
    }
    if (rc == 0 && (differs & COPY_BYTES) != 0) {
        out->why = copy_difference_text(differs);
        out->faults = 0; /* they are those of another object */
    } else if (rc == 0 && !same) {
        out->why = "its bytes differ";
        out->other_bytes = true;
    } else if (rc == 0 && differs != 0) {
        out->why = copy_difference_text(differs);
    }
    move_facts_free(&here);
    return rc;
}

/* Returns those of @faults that may be put right. The metadata of a locked
 * version stays. After the switch the old store releases no hold, and a weaker
 * retention may be what a client here has asked for. */
static unsigned repairable(const struct move_state *s,
                           const struct meta_object *o, unsigned faults)
{
    if (o->hold || o->retain_ms > clock_real_ms()) {
        faults &= ~(unsigned)COPY_METADATA;
    }
    if (s->switched_ms != 0) {
        faults &= ~(unsigned)(COPY_RETENTION | (o->hold ? COPY_HOLD : 0));
    }
    return faults;
}

/* Fetches again what @v has found different. Returns true if it has, or if the
 * version has changed meanwhile. If it cannot, @v tells why. */
static bool repair(const struct move_key *k, const struct move_pair *pair,
                   const struct move_version *there,
                   const struct meta_object *o, struct verdict *v)
{
    unsigned faults = repairable(k->page->state, o, v->faults);
    int rc = 0;

    if (!o->is_moved || (faults == 0 && !v->other_bytes)) {
        return false;
    }
    /* Both of these may change the attrs, so only one can succeed with @o. */
    if (v->other_bytes) {
        rc = move_content_repair(k, pair, there, o, &v->text);
    } else if ((faults & COPY_METADATA) != 0) {
        rc = move_amend(k, pair, o, &there->facts, &v->text);
    }
    if (rc == 0) {
        rc = move_update(k, pair, &there->facts, faults, &v->text);
    }
    if (rc != 0) {
        err_wrap(&v->text, rc, "%s, and it was not fetched again", v->why);
        v->why = v->text.text;
    }
    return rc == 0 || rc == ERR_PRECONDITION || rc == ERR_NOT_FOUND;
}

static int judge_object(const struct move_key *k, const struct move_pair *pair,
                        struct move_tally *t, struct verdict *out,
                        struct err *err)
{
    unsigned repeats = 0;
    bool repaired = false, again;
    int rc;

    do {
        struct move_version there = {0};
        struct meta_object o = {0};
        *out = (struct verdict){.kind = MOVE_DELETED};
        rc = move_key_read(k, pair->here, true, &o, err);
        if (rc == ERR_NO_KEY) {
            return 0;
        }
        if (rc == 0) {
            rc = move_source_describe(&k->page->source, pair->there, false,
                                      &there, err);
        }
        if (rc == 0) {
            rc = compare(k, pair, &there, &o, out, err);
        }
        /* If its parts are gone, the row tells what has become of it. */
        again = rc == ERR_NOT_FOUND;
        if (rc == 0 && repeats < REPAIRS_MAX) {
            again = repair(k, pair, &there, &o, out);
            repaired |= again;
        }
        move_facts_free(&there.facts);
        meta_object_free(&o);
    } while (again && repeats++ < REPAIRS_MAX);
    t->count[MOVE_AWAY] += out->away;
    t->count[MOVE_TAKEN] += rc == 0 && repaired && out->why == NULL;
    return rc;
}

/* Other stores than Godwit and MinIO may advance a time, as SeaweedFS does when
 * a hold is set. Without versions it may be a file's, which clients set. */
static bool is_time_evidence(const struct move_key *k,
                             const struct move_pair *pair)
{
    if (k->page->source.kind != REMOTE_PLAIN) {
        return true;
    }
    return pair->here != NULL && pair->name != META_VERSION_NULL &&
           pair->time_ms <= pair->here->modified_ms;
}

static struct copy_version listed_version(const struct move_key *k,
                                          const struct move_pair *pair)
{
    struct copy_version v = move_shown_there(pair->there);

    /* The ETag that counts is that of HEAD, which a listing may contradict. */
    v.etag = NULL;
    v.known |= is_time_evidence(k, pair) ? COPY_TIME : 0;
    /* A pass dates a copy later if that keeps the versions in order. */
    v.time_ms = pair->there->time_ms;
    if (pair->here != NULL &&
        pair->here->modified_ms / 1000 > v.time_ms / 1000) {
        v.time_ms = pair->time_ms;
    }
    return v;
}

/* Compares what the two listings show. Returns a result for each pair, the
 * newest first, which the caller frees. */
static struct copy_result *compare_listings(const struct move_key *k)
{
    const struct copy_terms terms = {.aspects = COPY_MISSING | COPY_BYTES |
                                                COPY_ORDER | COPY_TIME};
    struct copy_version *there = mem_calloc(k->count + 1, sizeof *there);
    struct copy_version *here = mem_calloc(k->here.count + 1, sizeof *here);
    struct copy_result *each = mem_calloc(k->count + 1, sizeof *each);

    for (size_t i = 0; i < k->here.count; i++) {
        here[i] = move_shown_here(&k->here.entries[i]);
    }
    for (size_t i = 0; i < k->count; i++) {
        const struct move_pair *pair = &k->pairs[k->count - 1 - i];
        there[i] = listed_version(k, pair);
        if (pair->standing == MOVE_IS_HERE || pair->standing == MOVE_IS_STALE) {
            CHECK(pair->here != NULL);
            there[i].copy = &here[pair->here - k->here.entries];
        }
    }
    copy_compare(&terms, (struct copy_key){there, k->count},
                 (struct copy_key){here, k->here.count}, each);
    free(there);
    free(here);
    return each;
}

/* Returns true if the marker of @pair would have hidden an object of this
 * store, and a client has settled the key since. The next pass adds the marker
 * below what that client has written. */
static bool was_withheld(const struct move_key *k, const struct move_pair *pair)
{
    const struct meta_list_entry *e = k->here.entries;
    size_t i = 0;

    while (i < k->here.count && !e[i].is_replica &&
           e[i].modified_ms > pair->time_ms) {
        i++;
    }
    return i > 0 && i < k->here.count && !e[i].is_replica && !e[i].is_marker;
}

/* Sets *@standing to that of @pair, after all reasons for which a pass leaves
 * a version out. */
static int judge_standing(const struct move_key *k,
                          const struct move_pair *pair,
                          enum move_standing *standing, struct err *err)
{
    char etag[META_ETAG_MAX + 1];
    bool erased = false;
    int rc;

    *standing = pair->standing;
    if (*standing == MOVE_IS_HERE || *standing == MOVE_IS_CHANGED) {
        return 0;
    }
    rc = move_ask_erased(k, pair, &erased, err);
    if (rc != 0 || erased || *standing == MOVE_IS_DELETED) {
        *standing = MOVE_IS_DELETED;
        return rc;
    }
    if (pair->there->is_marker && was_withheld(k, pair)) {
        *standing = MOVE_IS_CHANGED;
        return 0;
    }
    rc = pair->there->is_marker ? move_judge_marker(k, pair, etag, err) : 0;
    *standing = rc == ERR_EXISTS ? MOVE_IS_CHANGED : *standing;
    return rc == ERR_EXISTS ? 0 : rc;
}

static int visit_key(const struct move_key *k, struct move_tally *t,
                     struct err *err)
{
    struct copy_result *listed = compare_listings(k);
    int rc = 0;

    for (size_t i = 0; i < k->here.count; i++) {
        t->count[MOVE_ONLY_HERE] += !k->paired[i];
    }
    for (size_t i = 0; rc == 0 && i < k->count; i++) {
        const struct move_pair *pair = &k->pairs[i];
        unsigned differs = listed[k->count - 1 - i].differs;
        struct verdict v = {.kind = MOVE_EQUAL};
        enum move_standing standing;
        rc = judge_standing(k, pair, &standing, err);
        if (rc != 0 || standing == MOVE_IS_DELETED) {
            v.kind = MOVE_DELETED;
        } else if (standing == MOVE_IS_CHANGED) {
            v.kind = MOVE_CHANGED;
        } else if (differs != 0) {
            v.why = copy_difference_text(differs);
        } else if (!pair->there->is_marker) {
            rc = judge_object(k, pair, t, &v, err);
        }
        if (rc == 0 && v.why != NULL) {
            move_tally_problem(
                t, differs == COPY_MISSING ? MOVE_MISSING : MOVE_DIFFERENT,
                k->name, v.why);
        } else if (rc == 0) {
            t->count[v.kind]++;
        }
    }
    free(listed);
    return rc;
}

/* ---- the job ---- */

static bool begin_at(void *url, struct move_state *s)
{
    move_walk_restart(&s->proof);
    snprintf(s->proof_url, sizeof s->proof_url, "%s", (const char *)url);
    return true;
}

/* A remote can be given another address at any time. Returns true if the proof
 * is of the present one; otherwise it begins anew. */
static bool has_same_url(struct move_job *j, const char *bucket,
                         const struct move_state *s, bool *more)
{
    struct meta_remote r = {0};
    bool found = meta_remote_get(j->store->meta, s->remote, &r, NULL) == 0;
    bool same = found && strcmp(r.url, s->proof_url) == 0;

    *more = found && !same &&
            move_job_save(j, bucket, s, begin_at, r.url, NULL) == 0;
    meta_remote_free(&r);
    return same;
}

static bool step(struct move_job *j, const char *bucket,
                 const struct move_state *s)
{
    struct move_page page = {
        .job = j,
        .bucket = bucket,
        .state = s,
        .is_proof = true,
        .others = MOVE_ALL_OTHERS,
        .threads = s->proof_bytes ? THREADS_BYTES : THREADS,
        .visit = visit_key};
    bool more = false;

    return move_walk_is_due(&s->proof, clock_real_ms()) &&
                   has_same_url(j, bucket, s, &more)
               ? move_page_run(&page)
               : more;
}

static uint64_t proof_round(void *state)
{
    return move_job_round(state, step);
}

static void *proof_open(void *store, struct job *job)
{
    struct move_job *j = mem_alloc(sizeof *j);

    move_job_init(j, store, job);
    return j;
}

const struct job_kind move_proof_job = {
    JOB_NAME("move-proof"),
    .purpose = "compares moved buckets with the originals in their old stores",
    .place = JOB_LEADER,
    .open = proof_open,
    .round = proof_round,
    .close = move_job_close,
};

/* ---- the document ---- */

static void put_proof(const struct store *store, const char *bucket,
                      const struct move_state *s, struct json_writer *w)
{
    const uint64_t *count = s->proof.tally.count;
    uint64_t open_conflicts = s->conflicts_accepted ? 0 : count[MOVE_CONFLICTS];
    char text[2 * sizeof store->cluster_id + TEXT_TIME_MAX];

    json_write_object(w, NULL);
    json_write_text(w, "godwit", "move proof");
    json_write_text(
        w, "cluster",
        text_hex(store->cluster_id, sizeof store->cluster_id, text));
    json_write_text(w, "bucket", bucket);
    json_write_text(w, "old_store", s->proof_url);
    json_write_text(w, "began", text_iso8601(s->proof.began_ms, text));
    json_write_text(w, "done", text_iso8601(s->proof.done_ms, text));
    json_write_bool(w, "bytes_compared",
                    s->proof_bytes && count[MOVE_AWAY] == 0);
    json_write_bool(w, "complete",
                    count[MOVE_MISSING] + count[MOVE_DIFFERENT] +
                            count[MOVE_FAILED] + open_conflicts ==
                        0);
    json_write_bool(w, "conflicts_accepted", s->conflicts_accepted);
    move_tally_members(&s->proof.tally, w);
    json_write_end(w);
}

int move_signed_proof(struct store *store, const char *bucket, struct buf *out,
                      struct err *err)
{
    struct buf payload = {0};
    struct move_state s;
    int rc = move_get(store, bucket, &s, err);

    if (rc == 0 && s.proof.done_ms == 0) {
        rc = err_set(err, ERR_PRECONDITION,
                     "the bucket has not been fully compared with the old "
                     "store yet; run godwit move prove");
    }
    if (rc == 0) {
        put_proof(store, bucket, &s, &(struct json_writer){.out = &payload});
        rc = audit_sign_document(store, payload.data, payload.len, out, err);
    }
    buf_free(&payload);
    return rc;
}
