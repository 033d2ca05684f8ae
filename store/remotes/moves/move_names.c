/* The job that runs the passes of moves, and ends them (move.h). */
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/moves/meta_move.h"
#include "store/documents/s3_attrs.h"
#include "store/jobs/jobs.h"
#include "store/objects/sse.h"
#include "store/remotes/moves/move_page.h"
#include "store/remotes/moves/move_small.h"
#include "store/remotes/moves/move_trouble.h"
#include "store/remotes/moves/move_witness.h"
#include "store/store.h"

/* They mostly wait for the old store or for a commit, which they share. */
#define THREADS 32

enum { GAUGE_BUCKETS, GAUGE_AWAY, GAUGE_FAILED, GAUGES };

static const struct {
    const char *name, *help;
} gauge_texts[GAUGES] = {
    {"godwit_move_buckets",
     "Buckets that are being moved in from another store."},
    {"godwit_move_away_bytes",
     "Bytes still to be fetched from the stores that buckets are being moved "
     "from."},
    {"godwit_move_failed",
     "Number of problems in bucket moves: object versions that could not be "
     "imported or fetched, and source buckets that cannot be listed."},
};

struct names {
    struct move_job job;
    struct metric *versions;
    struct gauge {
        const struct store *store;
        uint64_t sum;        /* of the running round */
        atomic_ullong value; /* of the last one */
    } gauges[GAUGES];
};

/* ---- one key ---- */

/* A null version is dated after the one that it replaces, which a listing in
 * whole seconds may not do. */
static uint64_t time_of(const struct move_pair *pair, uint64_t described_ms)
{
    uint64_t ms = described_ms > pair->time_ms ? described_ms : pair->time_ms;

    return pair->here != NULL && pair->here->modified_ms >= ms
               ? pair->here->modified_ms + 1
               : ms;
}

/* Returns true if new versions of the key get the KMS key that @id names. It
 * may be an ARN. */
static bool is_default_key(const struct move_key *k, const char *id)
{
    struct sse_how how = {.kind = SSE_NONE};
    const char *name = id + strlen(id);

    while (name > id && name[-1] != ':' && name[-1] != '/') {
        name--;
    }
    return sse_default(k->page->store, k->page->bucket, k->name, true, &how) &&
           how.kind == SSE_KMS && strcmp(how.name, name) == 0;
}

static void note_left_out(const struct move_key *k, const struct move_facts *f,
                          struct move_tally *t)
{
    if (f->kms_key != NULL && !is_default_key(k, f->kms_key)) {
        move_lines_add(t->notes,
                       "the KMS key %.200s: its objects get the bucket's "
                       "default encryption, or SSE-S3",
                       f->kms_key);
    }
    if (f->archived) {
        move_lines_add(t->notes,
                       "the data of archived objects, until you restore them "
                       "in the old store");
    }
    if (f->has_event_hold) {
        move_lines_add(t->notes,
                       "the event holds of objects: their retention runs out "
                       "here on its present date, unless you set a legal hold");
    }
    if (f->had_system_tags) {
        move_lines_add(t->notes, "the tags of objects that begin with aws:");
    }
    if (f->class != NULL) {
        move_lines_add(t->notes,
                       "the storage class %.64s: its objects become STANDARD",
                       f->class);
    }
}

static void note_change(const struct move_key *k, struct move_tally *t)
{
    if (k->page->state->order == MOVE_CONFIRM) {
        move_tally_note(t, k->name,
                        "changed in the old store after the last pass");
    }
}

static int take(const struct move_key *k, const struct move_pair *pair,
                const struct move_version *v, struct move_tally *t,
                struct err *err)
{
    bool erased = false;
    int rc = move_is_erased(k, pair, v, &erased, err);

    if (rc != 0 || erased) {
        t->count[MOVE_DELETED] += erased;
        return rc;
    }
    rc = move_take(k, pair, v, time_of(pair, v != NULL ? v->modified_ms : 0),
                   err);
    if (rc == 0) {
        metric_add(((struct names *)k->page->job)->versions, 1);
        t->count[MOVE_TAKEN]++;
        note_change(k, t);
    } else if (rc == ERR_EXISTS) { /* a client has come first */
        t->count[MOVE_CHANGED]++;
    }
    return rc == ERR_EXISTS ? 0 : rc;
}

/* Brings what the old store has changed of a version that is here, and what its
 * listing had omitted. */
static int refresh(const struct move_key *k, const struct move_pair *pair,
                   const struct move_version *v, bool listed,
                   struct move_tally *t, struct err *err)
{
    bool amends = !listed && move_state_lacks_headers(k->page->state);
    struct meta_object o = {0};
    struct move_facts here = {0};
    unsigned differ = 0;
    int rc = move_key_read(k, pair->here, false, &o, err);

    if (rc == 0) {
        rc = move_facts_of(&o, &here, err);
    }
    if (rc == 0) {
        differ = move_facts_differ(&v->facts, &here);
    }
    if (rc == 0 && amends && o.is_moved && (differ & COPY_METADATA) != 0) {
        rc = move_amend(k, pair, &o, &v->facts, err);
        differ &= ~(unsigned)COPY_METADATA;
    }
    /* It was replaced by the same bytes, within the precision of its time. */
    if ((differ & COPY_METADATA) != 0 && pair->name == META_VERSION_NULL &&
        !listed) {
        rc = take(k, pair, v, t, err);
    } else if (rc == 0) {
        rc = move_update(k, pair, &v->facts, differ, err);
        t->count[MOVE_EQUAL] += rc == 0;
    }
    move_facts_free(&here);
    meta_object_free(&o);
    return rc;
}

/* Sets *@may if nothing is lost by replacing @o. Bytes that were fetched are
 * given up only while a deletion in the old store would remove them too. The
 * target of a link would not take the same id a second time. */
static int may_replace(const struct move_key *k, const struct meta_object *o,
                       bool *may, struct err *err)
{
    const struct move_page *p = k->page;
    unsigned changed = 0;
    bool away = false;
    int rc = move_key_changed(k, o, &changed, err);

    rc = rc == 0 ? move_is_away(p->store, o, &away, err) : rc;
    *may = rc == 0 && o->is_moved && changed == 0 &&
           !s3_attrs_has_acl(o->attrs, o->attrs_len) &&
           (away || move_state_follows_deletions(p->state)) && !p->is_linked &&
           move_why_keep(p) == NULL;
    return rc;
}

/* The old store has another size or ETag than the version here of that id. */
static int replace(const struct move_key *k, const struct move_pair *pair,
                   const struct move_version *v, struct move_tally *t,
                   struct err *err)
{
    struct move_pair absent = *pair;
    struct meta_object o = {0};
    bool may = false;
    int rc;

    if (pair->name == META_VERSION_NULL) {
        return take(k, pair, v, t, err);
    }
    rc = move_key_read(k, pair->here, true, &o, err);
    rc = rc == 0 ? may_replace(k, &o, &may, err) : rc;
    meta_object_free(&o);
    if (may) {
        rc = move_remove(k, pair->here, err);
    }
    if (rc == ERR_RETAINED || (rc == 0 && !may)) {
        move_tally_problem(t, MOVE_DIFFERENT, k->name,
                           copy_difference_text(COPY_BYTES));
        return 0;
    }
    absent.here = NULL;
    return rc == 0 ? take(k, &absent, v, t, err) : rc;
}

/* Returns true if the listing or a new proof casts doubt on the size or ETag of
 * a version that is here. */
static bool is_doubted(const struct move_state *s, const struct move_pair *pair)
{
    return pair->standing == MOVE_IS_HERE && !pair->there->is_marker &&
           (!move_is_alike(pair->there, pair->here) ||
            (s->proof.done_ms >= s->last.began_ms &&
             s->proof.tally.count[MOVE_DIFFERENT] > 0));
}

enum look { LOOK_NOT, LOOK_AT_LISTING, LOOK_BY_REQUEST };

/* Tags and locks change without a trace in most listings. They are compared if
 * the listing has them, and for every version when clients are switched. A
 * link sends a version's headers only once, so they must be complete at once.
 */
static enum look how_to_look(const struct move_page *p,
                             const struct move_pair *pair)
{
    const struct move_state *s = p->state;
    bool listed = move_source_is_listed(pair->there);

    if (pair->there->is_marker) {
        return LOOK_NOT;
    }
    if (pair->standing != MOVE_IS_HERE) {
        return listed && s->last.done_ms == 0 && !p->is_linked &&
                       !p->copies_small
                   ? LOOK_AT_LISTING
                   : LOOK_BY_REQUEST;
    }
    if (move_state_lacks_headers(s) ||
        (move_state_is_last_pass(s) && !listed)) {
        return LOOK_BY_REQUEST;
    }
    return listed && (move_state_is_last_pass(s) || s->switched_ms == 0)
               ? LOOK_AT_LISTING
               : LOOK_NOT;
}

static int visit_pair(const struct move_key *k, const struct move_pair *pair,
                      struct move_tally *t, struct err *err)
{
    enum look look = how_to_look(k->page, pair);
    bool here = pair->standing == MOVE_IS_HERE;
    bool doubted = is_doubted(k->page->state, pair);
    bool listed = look == LOOK_AT_LISTING && !doubted, erased;
    struct move_version v = {0};
    int rc;

    if (pair->standing == MOVE_IS_CHANGED) {
        t->count[MOVE_CHANGED]++;
        return 0;
    }
    if (pair->standing == MOVE_IS_DELETED) {
        rc = move_ask_erased(k, pair, &erased, err);
        t->count[MOVE_DELETED] += rc == 0;
        return rc;
    }
    if (look == LOOK_NOT && !doubted) {
        t->count[MOVE_EQUAL] += here;
        return here ? 0 : take(k, pair, NULL, t, err);
    }
    if (k->page->copies_small && pair->standing == MOVE_IS_ABSENT) {
        rc = move_small_describe(&k->page->source, pair->there, &v, err);
    } else {
        rc = move_source_describe(&k->page->source, pair->there, listed, &v,
                                  err);
    }
    /* SeaweedFS lists some objects with another ETag than HEAD gives. */
    if (rc == 0 && pair->standing == MOVE_IS_STALE) {
        here = !pair->here->is_marker && move_is_described(&v, pair->here) &&
               pair->here->modified_ms >= v.modified_ms;
    }
    note_left_out(k, &v.facts, t);
    if (rc == 0 && here && !listed && !move_is_described(&v, pair->here)) {
        rc = replace(k, pair, &v, t, err);
    } else if (rc == 0 && look == LOOK_NOT) {
        t->count[MOVE_EQUAL]++;
    } else if (rc == 0 && here) {
        rc = refresh(k, pair, &v, listed, t, err);
    } else if (rc == 0) {
        t->count[MOVE_LISTED] += listed;
        rc = take(k, pair, &v, t, err);
    }
    move_facts_free(&v.facts);
    buf_free(&v.bytes);
    return rc == ERR_NO_KEY ? 0 : rc; /* it was deleted meanwhile */
}

/* Removes @e, which the old store has deleted. Returns ERR_RETAINED if it must
 * stay. */
static int follow_deletion(const struct move_key *k,
                           const struct meta_list_entry *e,
                           struct move_tally *t, struct err *err)
{
    const char *why = move_why_keep(k->page);
    int rc;

    CHECK(move_state_follows_deletions(k->page->state));
    CHECK(e->is_replica);
    if (why != NULL) {
        move_lines_add(t->notes, "deletions in the old store, because %s", why);
        return ERR_RETAINED;
    }
    rc = move_witness_confirm(k->page, err);
    if (rc != 0) {
        return rc;
    }
    rc = move_remove(k, e, err);
    if (rc == 0) {
        note_change(k, t);
    }
    return rc;
}

/* A listing that omits a version is not enough to remove it. */
static int remove_if_deleted(const struct move_key *k,
                             const struct meta_list_entry *e,
                             struct move_tally *t, struct err *err)
{
    struct meta_object o = {0};
    char id[VERSION_ID_TEXT];
    bool lacks = false;
    int rc = move_key_read(k, e, false, &o, err);

    if (rc == 0 && o.is_moved) {
        rc = move_source_lacks(&k->page->source, k->name,
                               version_id_shown(e->version, e->id, id), &lacks,
                               err);
    }
    if (rc == 0 && lacks) {
        rc = follow_deletion(k, e, t, err);
        t->count[rc == 0 ? MOVE_REMOVED : MOVE_ONLY_HERE]++;
    }
    meta_object_free(&o);
    return rc == ERR_NO_KEY || rc == ERR_RETAINED ? 0 : rc;
}

static int visit_key(const struct move_key *k, struct move_tally *t,
                     struct err *err)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < k->count; i++) {
        rc = move_job_goes_on(k->page->job)
                 ? visit_pair(k, &k->pairs[i], t, err)
                 : err_set(err, ERR_CLOSED, "the job was stopped");
        /* A version that will never be readable holds up no newer one. */
        if (rc == ERR_BAD_INPUT || rc == ERR_DENIED) {
            move_tally_problem(t, MOVE_FAILED, k->name, err->text);
            t->count[MOVE_LISTED] += k->pairs[i].standing == MOVE_IS_HERE &&
                                     move_state_lacks_headers(k->page->state);
            rc = 0;
        }
    }
    for (size_t i = 0; rc == 0 && i < k->here.count; i++) {
        if (move_state_follows_deletions(k->page->state) && !k->paired[i] &&
            k->here.entries[i].is_replica) {
            rc = remove_if_deleted(k, &k->here.entries[i], t, err);
        }
    }
    return rc;
}

/* ---- one move ---- */

static bool note_ending(void *arg, struct move_state *s)
{
    const uint64_t *away = arg;

    if (s->order != MOVE_END || !s->force) {
        return false;
    }
    s->order = *away == 0 ? MOVE_ENDING : MOVE_NO_ORDER;
    s->force = false;
    return true;
}

/* A forced end needs no last pass, as the old store may be gone. Only this job
 * adds bytes that are away, so it has the last word on them. */
static int force_end(struct move_job *j, const char *bucket,
                     const struct move_state *s, struct err *err)
{
    struct meta_away_count away;
    int rc = move_away(j->store, bucket, &away, err);

    return rc == 0 ? move_job_save(j, bucket, s, note_ending, &away.bytes, err)
                   : rc;
}

static int remove_record(void *arg, const struct buf *old, struct buf *out,
                         struct err *err)
{
    struct move_state s;

    (void)arg;
    (void)out;
    return move_state_read(old->data, old->len, &s) && s.order == MOVE_ENDING
               ? 0
               : err_set(err, ERR_NOT_FOUND,
                         "the move was changed while the job was running");
}

static int end(struct move_job *j, const char *bucket, struct err *err)
{
    const struct meta_record_change c = {.bucket = bucket,
                                         .kind = META_RECORD_MOVE,
                                         .change = remove_record,
                                         .note = "move/ended"};
    int rc = meta_move_watch(j->store->meta, bucket, false, err);

    return rc == 0 ? meta_record_change(j->store->meta, &c, err) : rc;
}

static int prepare(struct move_job *j, const char *bucket,
                   const struct move_state *s, struct err *err)
{
    int rc = 0;

    if (s->last.done_ms == 0 && s->pass.reached[0] == '\0') {
        rc = meta_move_watch(j->store->meta, bucket, true, err);
    }
    return rc == 0 ? move_abort_uploads(j->store, bucket, err) : rc;
}

static void count_move(struct names *n, const char *bucket,
                       const struct move_state *s)
{
    const struct move_walk *w = s->last.done_ms != 0 ? &s->last : &s->pass;
    struct meta_away_count away = {0};

    move_away(n->job.store, bucket, &away, NULL);
    n->gauges[GAUGE_BUCKETS].sum++;
    n->gauges[GAUGE_AWAY].sum += away.bytes;
    n->gauges[GAUGE_FAILED].sum += w->tally.count[MOVE_FAILED] +
                                   s->fetched.count[MOVE_FAILED] +
                                   (s->pass.trouble[0] != '\0');
}

static bool set_read_trouble(void *why, struct move_state *s)
{
    strcpy(s->read_trouble, why);
    return true;
}

/* Lets the other servers know. If this fails, the next round tries again. */
static void share_read_trouble(struct move_job *j, const char *bucket,
                               const struct move_state *s)
{
    char why[ERR_TEXT_SIZE];

    move_read_trouble(bucket, why);
    if (strcmp(why, s->read_trouble) != 0) {
        move_job_save(j, bucket, s, set_read_trouble, why, NULL);
    }
}

static bool step(struct move_job *j, const char *bucket,
                 const struct move_state *s)
{
    struct move_page page = {.job = j,
                             .bucket = bucket,
                             .state = s,
                             .others = move_state_follows_deletions(s)
                                           ? MOVE_OTHER_REPLICAS
                                           : MOVE_NO_OTHERS,
                             .threads = THREADS,
                             .visit = visit_key};
    struct err err = {{0}};
    int rc;

    /* A key that was overwritten here and deleted there is a conflict. */
    if (move_state_is_cutting_over(s) || (s->order == MOVE_END && s->mirrors)) {
        page.others = MOVE_ALL_OTHERS;
    }
    count_move((struct names *)j, bucket, s);
    share_read_trouble(j, bucket, s);
    if (s->order == MOVE_ENDING) {
        rc = end(j, bucket, &err);
    } else if (s->order == MOVE_END && s->force) {
        rc = force_end(j, bucket, s, &err);
    } else if (!move_walk_is_due(&s->pass, clock_real_ms())) {
        return false;
    } else if ((rc = prepare(j, bucket, s, &err)) == 0) {
        return move_page_run(&page);
    }
    if (rc != 0) { /* an election or a full disk, which others report */
        log_line(LOG_DEBUG, "a move is delayed, and will be retried", "bucket",
                 bucket, "reason", err.text, NULL);
    }
    return rc == 0;
}

static uint64_t names_round(void *state)
{
    struct names *n = state;
    uint64_t rest_ms = move_job_round(&n->job, step);

    for (unsigned i = 0; i < GAUGES; i++) {
        atomic_store(&n->gauges[i].value, n->gauges[i].sum);
        n->gauges[i].sum = 0;
    }
    return rest_ms;
}

/* Only the leader knows the values. */
static double read_gauge(void *arg)
{
    struct gauge *g = arg;

    return store_leads(g->store) ? (double)atomic_load(&g->value) : 0;
}

static void *names_open(void *store, struct job *job)
{
    struct names *n = mem_alloc(sizeof *n);

    move_job_init(&n->job, store, job);
    n->versions = metric_counter("godwit_move_versions_total", NULL,
                                 "Object versions imported from the stores "
                                 "that buckets are being moved from.");
    for (unsigned i = 0; i < GAUGES; i++) {
        n->gauges[i].store = store;
        metric_gauge_fn(gauge_texts[i].name, NULL, gauge_texts[i].help,
                        read_gauge, &n->gauges[i]);
    }
    return n;
}

static void names_close(void *state)
{
    for (unsigned i = 0; i < GAUGES; i++) {
        metric_gauge_fn(gauge_texts[i].name, NULL, gauge_texts[i].help, NULL,
                        NULL);
    }
    move_job_close(state);
}

const struct job_kind move_names_job = {
    JOB_NAME("move-names"),
    .purpose =
        "imports the names and metadata of objects that are being moved in "
        "from another store",
    .place = JOB_LEADER,
    .open = names_open,
    .round = names_round,
    .close = names_close,
};
