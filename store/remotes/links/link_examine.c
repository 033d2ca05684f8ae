/* Judges the versions of one key, and queues those that must be sent again
 * (link_compare.h). */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "meta/propose.h"
#include "meta/tables/erasures/meta_ledger.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/replication/command_mend.h"
#include "meta/tables/replication/meta_link.h"
#include "store/documents/reseal_stamp.h"
#include "store/documents/s3_replication.h"
#include "store/documents/version_id.h"
#include "store/jobs/job.h"
#include "store/objects/sse.h"
#include "store/remotes/links/link_compare.h"
#include "store/remotes/links/link_internal.h"
#include "store/remotes/links/link_locks.h"
#include "store/store.h"
#include "store/tasks/task.h"

/* What was found out about one version. */
struct finding {
    struct meta_traits traits;
    const struct s3_replication_rule *rule; /* NULL: it is not replicated */
    bool paused;                            /* only a disabled rule covers it */
    enum link_count count;                  /* LINK_COMPARED: it is equal */
    unsigned what;                          /* that must be sent */
    bool unwanted;                          /* another site has erased it */
    bool expect;                            /* link_ask_to_expect */
    const char *why;                        /* for the log */
};

struct examination {
    struct link_comparison *c;
    struct link_pairs *p;
    const char *key;
    struct finding *findings;
    struct meta_owed owed;
    /* The remote orders versions by their arrival, and gives them its ids. */
    bool plain;
    bool older_stays; /* the remote has, or will get, an older version */
    bool older_sent;
};

static void conclude(struct finding *f, enum link_count count, const char *why)
{
    f->count = count;
    f->why = why;
}

static int read_version(struct examination *x, size_t i, struct meta_object *o,
                        struct err *err)
{
    const struct link_transfer *t = &x->c->transfer;
    int rc = meta_listed_get(t->store->meta, t->bucket, &x->p->here.entries[i],
                             false, o, err);

    x->owed.version = o->number;
    return rc;
}

static bool is_gone(int rc)
{
    return rc == ERR_NO_VERSION || rc == ERR_NO_KEY;
}

/* The remote refuses a request about one key, but may answer others. */
static bool is_refusal(int rc)
{
    return rc == ERR_DENIED || rc == ERR_BAD_INPUT || rc == ERR_UNSUPPORTED ||
           rc == ERR_LIMIT;
}

/* ---- what is replicated ---- */

static bool has_details(const struct meta_traits *t)
{
    return t->tagged || t->stamped || t->locked || t->weakened;
}

/* A plain store gets no version that was noncurrent at first, and its delete
 * markers cannot be told apart. */
static bool is_for_plain(const struct examination *x, size_t i)
{
    const struct meta_list_entry *e = &x->p->here.entries[i];
    const struct link_transfer *t = &x->c->transfer;

    return (i == 0 ||
            (!e->is_marker && e->modified_ms >= t->rules->since_ms)) &&
           link_plain_takes(t, e, x->findings[i].traits.moved);
}

static int find_rule(struct examination *x, size_t i, struct err *err)
{
    const struct meta_list_entry *e = &x->p->here.entries[i];
    const struct link_transfer *t = &x->c->transfer;
    struct finding *f = &x->findings[i];
    const struct s3_replication_rule *rule;
    struct meta_object o = {0};
    int rc = meta_traits_of(t->store->meta, t->bucket, e, &f->traits, err);

    if (rc != 0 || f->traits.gone || f->traits.expiry ||
        (x->plain && !is_for_plain(x, i))) {
        return rc;
    }
    rc = f->traits.tagged || (t->rules->skips_kms && !e->is_marker)
             ? read_version(x, i, &o, err)
             : 0;
    rule = s3_replication_covering(
        t->rules, x->key, o.tags, o.tags_len, e->is_marker,
        sse_kind_of(o.attrs, o.attrs_len) == SSE_KMS);
    if (rc == 0 && s3_replication_wants(t->rules, rule, e->modified_ms)) {
        f->rule = rule->enabled ? rule : NULL;
        f->paused = !rule->enabled;
    }
    meta_object_free(&o);
    return is_gone(rc) ? 0 : rc;
}

/* ---- one version ---- */

static bool may_be_restored(const struct examination *x,
                            const struct meta_object *o)
{
    return o->modified_ms < x->c->restored_ms;
}

static bool has_expired(const struct examination *x, size_t i,
                        const struct meta_object *o, struct link_place place)
{
    struct s3_tags tags = {0};
    bool has;

    s3_tags_stored(o->tags, o->tags_len, &tags, NULL);
    has = !o->hold && link_retention(o) == NULL &&
          link_may_have_expired(&x->c->lifecycle, &x->p->here.entries[i], &tags,
                                place, !x->older_stays, clock_real_ms());
    s3_tags_free(&tags);
    return has;
}

/* The other side of a two-way link has erased @o while this one was not
 * linked, or before a restore here. A lock keeps it, as a difference. */
static int erase_here(struct examination *x, size_t i,
                      const struct meta_object *o, struct err *err)
{
    const struct link_transfer *t = &x->c->transfer;
    const struct meta_identity v = {.bucket = t->bucket,
                                    .key = x->key,
                                    .version = o->version,
                                    .modified_ms = o->modified_ms};
    size_t newest = link_pairs_current(x->p);
    bool is_served_there =
        newest < x->p->there.count && !x->p->there.items[newest].is_marker;

    CHECK(t->rules->options.both);
    CHECK(x->p->replica[i] == NULL);
    /* If it goes, look_again takes this finding back. */
    conclude(&x->findings[i], o->is_marker ? LINK_ENDED : LINK_DIFFERENT,
             "another site has erased it");
    return meta_ledger_erase(t->store->meta, &v, LEDGER_ELSEWHERE,
                             is_served_there, err);
}

static int judge_absent(struct examination *x, size_t i,
                        const struct meta_object *o, struct err *err)
{
    struct link_comparison *c = x->c;
    struct link_place place = link_pairs_place(x->p, i);
    struct finding *f = &x->findings[i];
    struct link_absence a = {
        .fate = META_FATE_EXPIRED,
        .removals = f->rule->removals,
        .doubtful = c->lifecycle_unknown || may_be_restored(x, o),
        .force = c->force,
        .is_new = c->force && c->mends &&
                  (c->transfer.rules->flags & LINK_REPLACED) != 0};
    bool hides = o->is_marker && place.since_ms == 0 && x->older_stays;
    struct meta_replica r;
    bool from_there;
    int rc = link_read_replica(&c->transfer, o->modified_ms, &r, err);

    if (rc == 0 && !has_expired(x, i, o, place)) {
        rc = link_ask_fate(c, o, hides ? NULL : &place, &a.fate, err);
    }
    if (a.fate == META_FATE_SURELY_ERASED) {
        if (c->transfer.rules->options.both) {
            return erase_here(x, i, o, err);
        }
        a.fate = META_FATE_ERASED;
    }
    if (a.fate == META_FATE_PRESENT) {
        link_pairs_join_twin(x->p, i);
    }
    from_there = c->remote.kind == REMOTE_GODWIT
                     ? r.site == c->remote.site
                     : c->remote.kind == REMOTE_MINIO &&
                           r.site == REPLICA_SITE_FOREIGN && !o->is_moved;
    a.peer = c->transfer.rules->options.both || from_there;
    /* In a ring, the check of the site that has erased it may not lead here. */
    if (a.fate == META_FATE_ERASED && c->transfer.rules->options.group) {
        conclude(f, LINK_DIFFERENT, "another site has erased it");
        f->unwanted = true;
    } else {
        conclude(f, link_decide(&a), "the remote lacks it");
    }
    f->what = META_OWED_NEW;
    f->expect = c->remote.kind == REMOTE_GODWIT &&
                (from_there || a.fate == META_FATE_REMOVED);
    return rc;
}

/* Returns those differences of @o that the link is meant to put right. */
static unsigned to_mend(const struct examination *x,
                        const struct meta_object *o, struct copy_result r)
{
    unsigned aspects = r.differs & ~(r.unsupported & COPY_TAGS);

    if ((aspects & COPY_LOCKS) != 0 &&
        link_locks_are_optional(&x->c->transfer, o) &&
        link_locks_unsupported(&x->c->transfer, NULL)) {
        aspects &= ~(unsigned)COPY_LOCKS;
    }
    return aspects;
}

/* A plain store takes a second replica of one version. A Godwit takes the bytes
 * of a reseal, and the other side of a two-way link may be about to send some.
 */
static bool may_mend_bytes(const struct examination *x,
                           const struct meta_object *o)
{
    return x->plain || (x->c->remote.kind == REMOTE_GODWIT &&
                        (x->c->transfer.rules->options.both ||
                         reseal_stamp_of(o->attrs, o->attrs_len).time_ms != 0));
}

/* A Godwit keeps the later of two changes. Another store takes what it gets. */
static int judge_present(struct examination *x, size_t i,
                         const struct meta_object *o, struct err *err)
{
    const struct meta_list_entry *e = &x->p->here.entries[i];
    const struct s3_version *v = x->p->replica[i];
    struct finding *f = &x->findings[i];
    struct copy_result details = {0};
    int content = link_ask_content(x->c, e, v, err), rc;
    unsigned differs;

    if (content == ERR_MISMATCH) {
        conclude(f, may_mend_bytes(x, o) ? LINK_SENT : LINK_DIFFERENT,
                 "its replica has another size or ETag");
        f->what = META_OWED_NEW;
        return 0;
    }
    if (content != 0 && content != ERR_UNSUPPORTED) {
        return content;
    }
    rc = link_ask_details(x->c, o, &f->traits, v, &details, err);
    if (rc != 0) {
        return rc;
    }
    differs = to_mend(x, o, details);
    if (differs != 0) {
        bool lifts = (differs & COPY_HOLD) != 0 && !o->hold;
        bool risky = x->c->remote.kind != REMOTE_GODWIT && !x->c->force &&
                     (lifts || may_be_restored(x, o));
        f->what = ((differs & COPY_TAGS) != 0 ? META_OWED_TAGS : 0) |
                  ((differs & COPY_LOCKS) != 0 ? META_OWED_LOCK : 0);
        conclude(f, risky ? LINK_WITHHELD : LINK_SENT,
                 copy_difference_text(differs));
    } else if (content != 0) {
        conclude(f, LINK_UNCOMPARED, "encryption hides its replica's ETag");
    }
    return 0;
}

static bool is_owed(const struct examination *x, size_t i,
                    const struct meta_object *o)
{
    const struct link_transfer *t = &x->c->transfer;
    uint64_t walked;

    return (x->plain && x->findings[i].traits.key_owed) ||
           meta_owed_of(t->store->meta, t->bucket, x->key, o->number,
                        &walked) != META_OWED_NOTHING;
}

/* A change that was under way explains a difference; the leader knows it. */
static int look_again(struct examination *x, size_t i,
                      const struct meta_object *before, struct err *err)
{
    const struct link_transfer *t = &x->c->transfer;
    struct meta_object o = {0};
    int rc = meta_version_get(t->store->meta, t->bucket, x->key,
                              x->p->here.entries[i].version, false, &o, err);

    if (rc == 0 &&
        (is_owed(x, i, &o) || o.hold != before->hold ||
         o.tags_len != before->tags_len ||
         (o.tags_len > 0 && memcmp(o.tags, before->tags, o.tags_len) != 0))) {
        x->findings[i].count = LINK_PENDING;
    }
    meta_object_free(&o);
    return rc;
}

static int judge_closely(struct examination *x, size_t i, struct err *err)
{
    const struct link_transfer *t = &x->c->transfer;
    struct finding *f = &x->findings[i];
    bool absent = x->p->replica[i] == NULL;
    struct meta_object o = {0};
    int rc = read_version(x, i, &o, err);

    if (rc == 0 && o.is_erased) {
        f->rule = NULL; /* no link sends it */
    } else if (rc == 0 && is_owed(x, i, &o)) {
        f->count = LINK_PENDING;
    } else if (rc == 0) {
        /* The questions tell the remote about the version. */
        rc = task_check_replica(t->store, t->bucket, t->rules, x->key, &o, err);
        rc = rc != 0  ? rc
             : absent ? judge_absent(x, i, &o, err)
                      : judge_present(x, i, &o, err);
    }
    if (is_refusal(rc)) {
        log_errf(LOG_WARN, "the check of a link was refused", "%s/%s: %s",
                 t->bucket, x->key, err->text);
        conclude(f, absent ? LINK_DIFFERENT : LINK_UNCOMPARED,
                 "a request about it was refused");
        rc = 0;
    }
    if (rc == 0 && f->count != LINK_COMPARED) {
        rc = look_again(x, i, &o, err);
    }
    meta_object_free(&o);
    f->rule = is_gone(rc) ? NULL : f->rule;
    return is_gone(rc) ? 0 : rc;
}

static bool is_plainly_equal(const struct examination *x, size_t i)
{
    const struct meta_list_entry *e = &x->p->here.entries[i];
    const struct s3_version *v = x->p->replica[i];

    return v != NULL &&
           (e->is_marker || (!has_details(&x->findings[i].traits) &&
                             link_same_content(e, v->size, v->etag)));
}

/* On a plain store a delete marker is missing only if it must hide a replica.
 */
static bool is_marker_needed(const struct examination *x)
{
    size_t j = link_pairs_current(x->p);

    return x->older_sent || (j < x->p->there.count &&
                             !x->p->there.items[j].is_marker && x->p->taken[j]);
}

/* On a plain store the versions older than @i would become the current one.
 * One that the link has skipped is then no loss, unless a check has found it
 * lost before. */
static void block_older(struct examination *x, size_t i)
{
    for (size_t j = i + 1; j < x->p->here.count && x->older_sent; j++) {
        struct finding *f = &x->findings[j];
        if (f->count != LINK_SENT || f->what != META_OWED_NEW) {
            continue;
        }
        if (f->traits.unsent && !f->traits.lacking) {
            f->rule = NULL;
        } else {
            conclude(f, LINK_DIFFERENT,
                     "the remote would take it for the newest version");
        }
    }
    x->older_sent = false;
}

static int judge(struct examination *x, size_t i, struct err *err)
{
    bool marker = x->p->here.entries[i].is_marker, sent;
    struct finding *f = &x->findings[i];
    int rc = 0;

    if (f->rule != NULL && x->plain && marker && x->older_sent) {
        conclude(f, LINK_SENT, "it must hide older versions again");
        f->what = META_OWED_NEW;
    } else if (f->rule != NULL && !is_plainly_equal(x, i) &&
               !(x->plain && marker && !is_marker_needed(x))) {
        rc = job_goes_on(x->c->job)
                 ? judge_closely(x, i, err)
                 : err_set(err, ERR_CLOSED, "the server is stopping");
    }
    sent = f->rule != NULL && f->count == LINK_SENT && f->what == META_OWED_NEW;
    if (x->plain && !marker && !sent) {
        block_older(x, i);
    }
    x->older_sent = x->older_sent || sent;
    x->older_stays = x->older_stays || sent || x->p->replica[i] != NULL;
    return rc;
}

/* ---- one key ---- */

/* Sending cannot mend this, because the remote has both versions already. */
static void compare_current(struct examination *x)
{
    struct finding *f = &x->findings[0];

    if (f->rule != NULL && f->count == LINK_COMPARED && !f->traits.key_owed &&
        link_pairs_serves_older(x->p)) {
        conclude(f, LINK_DIFFERENT, copy_difference_text(COPY_CURRENT));
    }
}

static int queue(struct examination *x, size_t i, struct err *err)
{
    const struct link_transfer *t = &x->c->transfer;
    const struct meta_list_entry *all = x->p->here.entries;
    const struct command_again again = {.key = bytes_of(x->key),
                                        .version = all[i].version,
                                        .newest = x->plain ? all[0].version : 0,
                                        .what = x->findings[i].what};
    struct meta_object o = {0};
    int rc = 0;

    CHECK(x->c->mends);
    CHECK(again.what != 0);
    if (x->findings[i].expect) {
        rc = read_version(x, i, &o, err);
        rc = rc == 0 ? link_ask_to_expect(x->c, &o, err) : rc;
    }
    if (rc == 0) {
        rc = PROPOSE(t->store->meta, err, OWED_AGAIN,
                     .bucket = bytes_of(t->bucket), .again = again,
                     .time_ms = clock_real_ms());
    }
    meta_object_free(&o);
    return is_gone(rc) ? 0 : rc;
}

/* Tells the catalogue if the check has disproved that the version is
 * replicated, or has settled that. One that is queued needs no such record. */
static int record(struct examination *x, size_t i, struct err *err)
{
    const struct link_transfer *t = &x->c->transfer;
    const struct meta_list_entry *e = &x->p->here.entries[i];
    const struct finding *f = &x->findings[i];
    bool is_left = f->count == LINK_WITHHELD || f->count == LINK_DIFFERENT;
    bool lacking = f->rule != NULL && is_left && f->what == META_OWED_NEW &&
                   !f->unwanted && !e->is_marker && !e->is_replica;
    /* That includes a version that no check will compare again. */
    bool settled =
        !f->paused && (f->count == LINK_COMPARED || f->count == LINK_ENDED);

    if (f->traits.lacking ? !settled : !lacking) {
        return 0;
    }
    return PROPOSE(t->store->meta, err, REPLICA_LACKING,
                   .bucket = bytes_of(t->bucket), .key = bytes_of(x->key),
                   .version = e->version, .lacking = lacking);
}

static void report(const struct examination *x, size_t i)
{
    const struct meta_list_entry *e = &x->p->here.entries[i];
    const struct finding *f = &x->findings[i];
    const char *what =
        f->count == LINK_DIFFERENT  ? "the check of a link found a difference"
        : f->count == LINK_WITHHELD ? "the check of a link withheld a version"
        : f->count == LINK_UNCOMPARED
            ? "the check of a link could not compare a version"
            : NULL;
    char id[VERSION_ID_TEXT];

    x->c->counts[LINK_COMPARED] += f->count != LINK_PENDING;
    x->c->counts[f->count] += f->count != LINK_COMPARED;
    if (what != NULL) {
        log_errf(LOG_WARN, what, "%s/%s, version %s: %s", x->c->transfer.bucket,
                 x->key, version_id_shown(e->version, e->id, id), f->why);
    }
}

/* Returns true if the remote serves an object that only it has, in place of
 * what is current here, and nothing on its way will change that. */
static bool is_superseded(const struct examination *x)
{
    const struct link_pairs *p = x->p;
    const struct meta_list_entry *e = &p->here.entries[0];
    const struct finding *f = &x->findings[0];
    size_t j = link_pairs_current(p);

    if (f->rule == NULL || f->traits.key_owed || f->count == LINK_PENDING ||
        (f->count == LINK_SENT && f->what == META_OWED_NEW) ||
        j == p->there.count || p->taken[j] || p->there.items[j].is_marker) {
        return false;
    }
    return e->is_marker || !link_same_content(e, p->there.items[j].size,
                                              p->there.items[j].etag);
}

/* Counts what only the remote has. */
static void report_rest(const struct examination *x)
{
    const struct link_pairs *p = x->p;
    const struct meta_list_entry *e = &p->here.entries[0];
    const struct s3_lifecycle_object o = {x->key, e->size_bytes, e->modified_ms,
                                          NULL};
    size_t newest = link_pairs_current(p);

    if (is_superseded(x)) {
        x->c->counts[LINK_SUPERSEDED]++;
        log_errf(LOG_INFO, "the remote of a link serves another version",
                 "%s/%s", x->c->transfer.bucket, x->key);
    }
    for (size_t j = 0; j < p->there.count; j++) {
        bool marker = p->there.items[j].is_marker;
        if (p->taken[j]) {
            continue;
        }
        if (j == newest && marker && !e->is_marker && p->replica[0] != NULL &&
            s3_lifecycle_current(&x->c->lifecycle, &o, NULL) >
                clock_real_ms()) {
            x->c->counts[LINK_HIDDEN]++;
        } else if (!marker || !x->plain) {
            x->c->counts[LINK_ONLY_THERE]++;
        }
    }
}

/* MinIO and SeaweedFS keep no versions of a key that ends with a slash, so only
 * its current object can be compared. */
static bool is_folder(const struct examination *x)
{
    const struct s3_versions *there = &x->p->there;

    return x->c->remote.kind != REMOTE_GODWIT &&
           x->key[strlen(x->key) - 1] == '/' &&
           (there->count == 0 ||
            (there->count == 1 &&
             (there->items[0].version == NULL ||
              strcmp(there->items[0].version, "null") == 0)));
}

static int pair(struct examination *x, struct err *err)
{
    struct link_pairs *p = x->p;
    bool settled = true;
    int rc;

    if (is_folder(x)) {
        link_pairs_by_content(p);
        for (size_t i = !p->here.entries[0].is_marker; i < p->here.count; i++) {
            x->findings[i].rule = NULL;
        }
        return 0;
    }
    if (!x->plain) {
        link_pairs_by_id(p);
        return 0;
    }
    link_pairs_by_content(p);
    for (size_t i = 0; i < p->here.count; i++) {
        settled =
            settled && (x->findings[i].rule == NULL ||
                        p->here.entries[i].is_marker || is_plainly_equal(x, i));
    }
    if (settled || x->findings[0].traits.key_owed) {
        return 0;
    }
    rc = link_ask_sources(x->c, p, err);
    for (size_t i = 0; i < p->here.count && is_refusal(rc); i++) {
        x->c->counts[LINK_UNCOMPARED] += x->findings[i].rule != NULL;
        x->findings[i].count = LINK_UNCOMPARED;
        x->findings[i].rule = NULL;
    }
    if (is_refusal(rc)) {
        log_errf(LOG_WARN, "the check of a link was refused", "%s/%s: %s",
                 x->c->transfer.bucket, x->key, err->text);
    }
    return is_refusal(rc) ? 0 : rc;
}

int link_examine(struct link_comparison *c, struct link_pairs *p,
                 struct err *err)
{
    size_t count = p->here.count;
    struct examination x = {.c = c,
                            .p = p,
                            .key = p->here.entries[0].name,
                            .findings = mem_calloc(count, sizeof *x.findings),
                            .owed.key = p->here.entries[0].name,
                            .plain = c->remote.kind == REMOTE_PLAIN};
    int rc = 0;

    CHECK(count <= LINK_PAIRS_MAX);
    CHECK(c->transfer.owed == NULL);
    c->transfer.owed = &x.owed;
    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = find_rule(&x, i, err);
    }
    rc = rc == 0 ? pair(&x, err) : rc;
    for (size_t i = count; i-- > 0 && rc == 0;) {
        rc = judge(&x, i, err);
    }
    if (rc == 0) {
        compare_current(&x);
    }
    for (size_t i = count; i-- > 0 && rc == 0;) {
        struct finding *f = &x.findings[i];
        if (f->rule != NULL && f->count == LINK_SENT) {
            f->count = c->mends ? LINK_SENT : LINK_DIFFERENT;
            rc = c->mends ? queue(&x, i, err) : 0;
        }
        if (f->rule != NULL && rc == 0) {
            report(&x, i);
        }
        rc = rc == 0 ? record(&x, i, err) : rc;
        c->counts[LINK_UNCOMPARED] += f->paused;
    }
    if (rc == 0) {
        report_rest(&x);
    }
    c->transfer.owed = NULL;
    free(x.findings);
    return rc;
}
