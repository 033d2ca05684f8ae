/* The job that compares a moved bucket with the old store, and the proof that
 * tells the result (move.h). It asks the old store for every version, and
 * changes neither side. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "meta/read/meta_link.h"
#include "store/jobs/audit.h"
#include "store/jobs/jobs.h"
#include "store/moves/move_page.h"
#include "store/objects/sse.h"
#include "store/objects/store_get.h"
#include "store/store.h"

#define THREADS 16
#define THREADS_BYTES 4 /* each holds buffers of the pool */
#define READ_BYTES ((size_t)1 << 20)
/* A pass stamps with the bare time, and a client with that time shifted. */
#define CLIENT_STAMP_MIN ((uint64_t)REPLICA_TIME_MAX)

/* What a version is counted as. @why is set for a problem. */
struct verdict {
    enum move_count kind;
    const char *why;
};

static bool is_encrypted(const struct meta_object *o)
{
    struct sse_how how;

    sse_how_of(o->attrs, o->attrs_len, &how);
    return how.kind != SSE_NONE;
}

/* ---- bytes ---- */

static int hash_here(const struct move_page *p, const struct meta_object *o,
                     struct digest *d, struct err *err)
{
    struct store_get get = {
        .store = p->store, .object = o, .left = o->size_bytes};
    uint8_t key[AEAD_KEY];
    int rc = 0;

    if (is_encrypted(o)) {
        rc = sse_unwrap(p->store, o->attrs, o->attrs_len, NULL, true, key, err);
        get.key = key;
    }
    while (rc == 0 && get.left > 0) {
        struct object_bytes bytes = {0};
        rc = move_job_goes_on(p->job)
                 ? store_get_take(&get, READ_BYTES, &bytes, err)
                 : err_set(err, ERR_CLOSED, "the job was stopped");
        if (rc == 0) {
            digest_update(d, bytes.p, bytes.len);
            object_bytes_free(p->store->objects, &bytes);
        }
    }
    store_get_close(&get);
    mem_wipe(key, sizeof key);
    return rc;
}

struct hashing {
    struct move_job *job;
    struct digest digest;
};

static int hash_some(void *arg, const void *p, size_t len, struct err *err)
{
    struct hashing *h = arg;

    digest_update(&h->digest, p, len);
    return move_job_pace(h->job, len, NULL, NULL)
               ? 0
               : err_set(err, ERR_CLOSED, "the job was stopped");
}

static int compare_bytes(const struct move_key *k, const struct move_pair *pair,
                         const struct meta_object *o, bool *same,
                         struct err *err)
{
    struct hashing there = {.job = k->page->job};
    struct digest here;
    uint8_t sums[2][DIGEST_MAX];
    const struct s3_get get = {.bucket = k->page->bucket,
                               .key = k->name,
                               .version = move_source_id(pair->there),
                               .sink = hash_some,
                               .arg = &there};
    size_t len;
    int rc;

    digest_init(&here, DIGEST_SHA256);
    digest_init(&there.digest, DIGEST_SHA256);
    rc = s3_client_get_object(k->page->source.client, &get, err);
    if (rc == 0) {
        rc = hash_here(k->page, o, &here, err);
    }
    len = digest_final(&here, sums[0]);
    digest_final(&there.digest, sums[1]);
    *same = memcmp(sums[0], sums[1], len) == 0;
    return rc;
}

/* ---- one version ---- */

/* Tags and holds that a client has set here are no fault of the move, and nor
 * is a stricter retention. */
static int judge_facts(const struct move_key *k, const struct meta_object *o,
                       unsigned differ, struct verdict *out, struct err *err)
{
    struct meta_replica r = {0};
    int rc = differ == 0
                 ? 0
                 : meta_replica_of(k->page->store->meta, k->page->bucket,
                                   k->name, o->number, o->modified_ms, &r, err);

    out->kind = differ == 0 ? MOVE_EQUAL : MOVE_CHANGED;
    if ((differ & (MOVE_OTHER_HEADERS | MOVE_OTHER_CHECKSUM)) != 0) {
        out->why = move_state_lacks_headers(k->page->state)
                       ? "its metadata differs, or is still being copied"
                       : "its metadata or checksum differs";
    } else if ((differ & MOVE_WEAKER_LOCK) != 0) {
        out->why = "its retention is weaker here than in the old store";
    } else if ((differ & MOVE_OTHER_TAGS) != 0 &&
               r.tags_stamp < CLIENT_STAMP_MIN) {
        out->why = "its tags differ";
    } else if ((differ & MOVE_OTHER_HOLD) != 0 &&
               r.hold_stamp < CLIENT_STAMP_MIN) {
        out->why = "its legal hold differs";
    }
    return rc;
}

static int judge_object(const struct move_key *k, const struct move_pair *pair,
                        struct move_tally *t, struct verdict *out,
                        struct err *err)
{
    const struct move_page *p = k->page;
    struct move_version there = {0};
    struct move_facts here = {0};
    struct meta_object o = {0};
    bool away = false, same = true;
    int rc = move_key_read(k, pair->here, true, &o, err);

    if (rc == ERR_NO_KEY) {
        out->kind = MOVE_DELETED;
        return 0;
    }
    if (rc == 0) {
        rc = move_source_describe(&p->source, pair->there, false, &there, err);
    }
    if (rc == 0) {
        rc = move_facts_of(&o, &here, err);
    }
    if (rc == 0) {
        rc = judge_facts(k, &o, move_facts_differ(&there.facts, &here), out,
                         err);
    }
    if (rc == 0) {
        rc = move_is_away(p->store, &o, &away, err);
    }
    if (rc == 0 && p->state->proof_bytes && !away) {
        rc = compare_bytes(k, pair, &o, &same, err);
    }
    if (rc == 0 && !move_is_described(&there, pair->here)) {
        out->why = "its size or ETag differs";
    } else if (rc == 0 && !same) {
        out->why = "its bytes differ";
    } else if (rc == 0 && there.facts.encrypted && !is_encrypted(&o)) {
        out->why = "it is encrypted in the old store, but not in this one";
    }
    t->count[MOVE_AWAY] += away;
    move_facts_free(&there.facts);
    move_facts_free(&here);
    meta_object_free(&o);
    return rc;
}

/* @older is the entry here of the version before it, or NULL. */
static const char *judge_entry(const struct move_pair *pair,
                               const struct meta_list_entry *older)
{
    uint64_t second = pair->here->modified_ms / 1000;

    /* The ETag that counts is that of HEAD, which a listing may contradict. */
    if (pair->there->is_marker != pair->here->is_marker ||
        (!pair->here->is_marker &&
         pair->there->size != pair->here->size_bytes)) {
        return "its size or ETag differs";
    }
    if (second != pair->time_ms / 1000 &&
        second != pair->there->time_ms / 1000) {
        return "its time differs";
    }
    return older != NULL && older < pair->here
               ? "the versions are in a different order"
               : NULL;
}

/* Sets *@erased if the version is not here because an erasure covers it. */
static int judge_erased(const struct move_key *k, const struct move_pair *pair,
                        bool *erased, struct err *err)
{
    struct move_version v = {0};
    int rc;

    if (k->page->erasures.count == 0 ||
        (pair->standing != MOVE_IS_ABSENT && pair->standing != MOVE_IS_STALE)) {
        return 0;
    }
    if (pair->there->is_marker) {
        return move_is_erased(k, pair, NULL, erased, err);
    }
    rc = move_source_describe(&k->page->source, pair->there, false, &v, err);
    if (rc == 0) {
        rc = move_is_erased(k, pair, &v, erased, err);
    }
    move_facts_free(&v.facts);
    return rc;
}

static int visit_key(const struct move_key *k, struct move_tally *t,
                     struct err *err)
{
    const struct meta_list_entry *older = NULL;
    int rc = 0;

    for (size_t i = 0; i < k->here.count; i++) {
        t->count[MOVE_ONLY_HERE] += !k->paired[i];
    }
    for (size_t i = 0; rc == 0 && i < k->count; i++) {
        const struct move_pair *pair = &k->pairs[i];
        struct verdict v = {MOVE_EQUAL, NULL};
        bool erased = false;
        rc = judge_erased(k, pair, &erased, err);
        if (rc != 0 || erased || pair->standing == MOVE_IS_DELETED) {
            v.kind = MOVE_DELETED;
        } else if (pair->standing == MOVE_IS_ABSENT) {
            move_tally_problem(t, MOVE_MISSING, k->name,
                               "a version is missing");
            continue;
        } else if (pair->standing == MOVE_IS_CHANGED) {
            v.kind = MOVE_CHANGED;
        } else {
            v.why = judge_entry(pair, older);
            older = pair->here;
            if (v.why == NULL && !pair->there->is_marker) {
                rc = judge_object(k, pair, t, &v, err);
            }
        }
        if (rc == 0 && v.why != NULL) {
            move_tally_problem(t, MOVE_DIFFERENT, k->name, v.why);
        } else if (rc == 0) {
            t->count[v.kind]++;
        }
    }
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
    .leave = move_job_leave,
    .close = move_job_close,
};

/* ---- the document ---- */

static void put_proof(const struct store *store, const char *bucket,
                      const struct move_state *s, struct buf *out)
{
    const uint64_t *count = s->proof.tally.count;
    char text[2 * sizeof store->cluster_id + TEXT_TIME_MAX];

    buf_str(out, "{\"godwit\":\"move proof\",");
    put_json_member(out, "cluster",
                    text_hex(store->cluster_id, sizeof store->cluster_id, text),
                    false);
    put_json_member(out, "bucket", bucket, false);
    put_json_member(out, "old_store", s->proof_url, false);
    put_json_member(out, "began", text_iso8601(s->proof.began_ms, text), false);
    put_json_member(out, "done", text_iso8601(s->proof.done_ms, text), false);
    put_json_bool(out, "bytes_compared",
                  s->proof_bytes && count[MOVE_AWAY] == 0, false);
    put_json_bool(
        out, "complete",
        count[MOVE_MISSING] + count[MOVE_DIFFERENT] + count[MOVE_FAILED] == 0,
        false);
    move_tally_members(&s->proof.tally, out);
    buf_char(out, '}');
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
        put_proof(store, bucket, &s, &payload);
        rc = audit_sign_document(store, payload.data, payload.len, out, err);
    }
    buf_free(&payload);
    return rc;
}
