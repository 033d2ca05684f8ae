#include "store/remotes/links/link_receipt.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "client/xml_walk.h"
#include "meta/meta.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/history/meta_timeline.h"
#include "meta/tables/replication/meta_link.h"
#include "meta/tables/replication/meta_owed_erasure.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_replication.h"
#include "store/erase/erase_numbers.h"
#include "store/erase/erase_walk.h"
#include "store/keys/remote.h"
#include "store/remotes/links/link_check.h"
#include "store/remotes/links/link_erasure.h"
#include "store/remotes/links/link_leftover.h"
#include "store/store.h"

#define DATE_STEP_MS 1000 /* of the header Date */
#define ASK_MS 5000       /* that a receipt waits for one answer of a remote */
#define LIST_MS 20000     /* for all pages of a listing */

/* Of two verdicts, the later one in this list counts. */
enum verdict { NONE, CONFIRMED, SENT, UNKNOWN, INCOMPLETE, PENDING, VERDICTS };

/* A present destination of the bucket. */
struct site {
    char *name;               /* link_destination_name */
    struct s3_client *client; /* NULL if its secret cannot be read */
    bool restored;            /* from a backup, since the request */
    bool passes_on;           /* to a store that this one does not ask */
    bool is_godwit;
    enum verdict verdict;
};

struct inquiry {
    struct store *store;
    const struct meta_erase *e;
    struct s3_replication rules; /* zeroed if the bucket is not linked */
    uint64_t own_site;
    struct site sites[META_QUEUES];
    size_t count, answers;
    bool receives;    /* another site replicates to the bucket */
    uint64_t lead_ms; /* by which another site's clock may be ahead */
};

static enum verdict worse(enum verdict a, enum verdict b)
{
    return a > b ? a : b;
}

static uint64_t ended_ms(const struct meta_erase *e)
{
    return e->done_ms > e->created_ms ? e->done_ms : e->created_ms;
}

/* ---- what a remote says ---- */

/* If the clock of the site that sent @r is certainly ahead, this raises
 * *@lead_ms to the most that it can be. The request left at @asked_ms. */
static void note_lead(const struct http_response *r, uint64_t asked_ms,
                      uint64_t *lead_ms)
{
    const char *exact = http_response_header(r, REPLICA_CLOCK_HEADER);
    const char *date = http_response_header(r, "date");
    uint64_t there_ms;
    bool told = exact != NULL
                    ? text_u64(exact, &there_ms)
                    : date != NULL && text_parse_http_date(date, &there_ms);

    if (told && there_ms > clock_real_ms()) {
        uint64_t most_ms =
            there_ms + (exact != NULL ? 1 : DATE_STEP_MS) - asked_ms;
        *lead_ms = most_ms > *lead_ms ? most_ms : *lead_ms;
    }
}

/* A remote whose link is not known to go both ways has a backlog only if it
 * says so. */
static void ask(struct inquiry *q, struct site *s)
{
    const char *const pairs[] = {"versioning", "", NULL};
    uint64_t now_ms = store_date_ms(q->store), asked_ms = clock_real_ms();
    uint64_t created_ms = q->e->created_ms;
    bool waits = q->e->selector != META_ERASE_POLICY;
    bool both = waits && q->rules.options.both;
    const struct http_header header = {
        REPLICA_AGE_HEADER,
        DECIMAL(now_ms > created_ms ? now_ms - created_ms : 0)};
    const struct s3_put p = {
        .bucket = q->rules.bucket, .headers = &header, .header_count = 1};
    struct http_response r = {0};
    struct err err = {{0}};
    const char *backlog, *onward;
    uint64_t destinations = 0;

    if (s->client == NULL ||
        s3_client_call(s->client, "GET", &p, pairs, &r, &err) != 0) {
        s->verdict = both ? PENDING : UNKNOWN;
        return;
    }
    q->answers++;
    s->is_godwit = http_response_header(&r, REPLICA_SITE_HEADER) != nullptr;
    backlog = http_response_header(&r, REPLICA_BACKLOG_HEADER);
    s->restored = http_response_header(&r, REPLICA_RESTORED_HEADER) != NULL;
    onward = http_response_header(&r, REPLICA_DESTINATIONS_HEADER);
    if (onward == NULL || !text_u64(onward, &destinations)) {
        destinations = backlog != NULL; /* it has at least that link */
    }
    s->passes_on = destinations > (q->rules.options.both ? q->count : 0);
    s->verdict = backlog == NULL ? (both ? UNKNOWN : CONFIRMED)
                 : waits && strcmp(backlog, "0") != 0 ? PENDING
                                                      : CONFIRMED;
    if (waits && (both || backlog != NULL)) {
        note_lead(&r, asked_ms, &q->lead_ms);
        q->receives = true;
    }
    http_response_free(&r);
}

/* ---- what a remote lists ---- */

/* A check of the link deletes what is left, and has no limit of time. Returns
 * PENDING until one has run since the erasure, and starts it. Then it returns
 * @if_resolved, or @otherwise if the check has left something. */
static enum verdict leave_to_check(const struct inquiry *q,
                                   enum verdict if_resolved,
                                   enum verdict otherwise)
{
    const struct link_check_order order = {.bucket = q->e->bucket,
                                           .since_ms = q->rules.since_ms,
                                           .and_back = true};
    struct link_check check;

    if (q->rules.disabled ||
        link_check_get(q->store, order.bucket, order.since_ms, &check, NULL) !=
            0) {
        return otherwise;
    }
    if (check.resolved_ms > ended_ms(q->e)) {
        return check.doubted_ms > ended_ms(q->e) ? otherwise : if_resolved;
    }
    if (check.stage != LINK_IDLE) {
        return check.trouble[0] == '\0' ? PENDING : otherwise;
    }
    if (check.began_ms > ended_ms(q->e) ||
        link_check_start(q->store, &order, NULL, NULL) != 0) {
        return otherwise;
    }
    return PENDING;
}

/* Returns NONE if @v is nothing that the erasure has left. */
static enum verdict judge_listed(const struct inquiry *q, const struct site *s,
                                 const struct s3_version *v)
{
    const struct meta_erase *e = q->e;
    const struct link_search search = {.store = q->store,
                                       .client = s->client,
                                       .bucket = e->bucket,
                                       .remote_bucket = q->rules.bucket,
                                       .own_site = q->own_site,
                                       .requests = e,
                                       .request_count = 1};
    struct link_leftover left;
    struct err err = {{0}};

    if (!link_leftover_may_be(e, v) ||
        !s3_replication_removes(&q->rules, v->key, true)) {
        return NONE;
    }
    if (link_leftover_judge(&search, v, &left, &err) != 0 ||
        left.kind == LEFTOVER_UNKNOWN) {
        return UNKNOWN;
    }
    if (left.kind == LEFTOVER_NONE) {
        return NONE;
    }
    /* In a two-way link, the other side's check erases what it has made. */
    if (left.kind == LEFTOVER_FOREIGN && !q->rules.options.both) {
        return INCOMPLETE;
    }
    return leave_to_check(q, INCOMPLETE, INCOMPLETE);
}

/* A check knows nothing of a later restore. */
static enum verdict judge_too_large(const struct inquiry *q,
                                    const struct site *s)
{
    return s->restored ? UNKNOWN : leave_to_check(q, CONFIRMED, UNKNOWN);
}

static bool is_last_page(const struct meta_erase *e,
                         const struct s3_versions *page)
{
    if (e->selector == META_ERASE_KEY || e->selector == META_ERASE_VERSION) {
        return !s3_versions_go_on(page, e->key);
    }
    return page->next_key == NULL;
}

/* Replaces @page by the next one that may have keys of the erasure. */
static int list_next(const struct inquiry *q, const struct site *s,
                     struct s3_versions *page)
{
    const struct key_scope scope = meta_erase_scope(q->e);
    char *head = key_scope_head(scope);
    char *skip_to =
        page->count > 0
            ? key_scope_skip(scope, page->items[page->count - 1].key)
            : nullptr;
    const struct s3_list_versions l = {
        .bucket = q->rules.bucket,
        .prefix = head,
        .after_key = skip_to != nullptr ? skip_to : page->next_key,
        .after_version = skip_to != nullptr ? nullptr : page->next_version};
    struct s3_versions more;
    struct err err = {};
    int rc = s3_client_list_versions(s->client, &l, &more, &err);

    free(skip_to);
    free(head);
    if (rc == 0) {
        s3_versions_free(page);
        *page = more;
    }
    return rc;
}

/* Looks through the remote's versions for one that the erasure has left. */
static enum verdict search(const struct inquiry *q, const struct site *s)
{
    uint64_t end_ms = clock_mono_ms() + LIST_MS;
    struct s3_versions page = {.count = 0};
    enum verdict verdict = NONE;
    size_t next = 0;

    for (bool listed = false; verdict == NONE; listed = true) {
        if (listed && next == page.count && is_last_page(q->e, &page)) {
            verdict = CONFIRMED;
        } else if (clock_mono_ms() >= end_ms) {
            verdict = judge_too_large(q, s);
        } else if (next < page.count) {
            verdict = judge_listed(q, s, &page.items[next++]);
        } else if (list_next(q, s, &page) != 0) {
            verdict = UNKNOWN;
        } else {
            next = 0;
        }
    }
    s3_versions_free(&page);
    return verdict;
}

/* ---- a remote's unfinished uploads ---- */

struct uploads {
    const struct inquiry *q;
    uint64_t until_ms; /* the end of the erasure, by the remote's clock */
    struct buf key;    /* of the upload at hand */
    bool may_be_left, is_whole;
};

/* A rule covers only what it has found here. */
static int weigh_upload(struct uploads *u, struct err *err)
{
    const struct meta_erase *e = u->q->e;
    const struct s3_version v = {.key = (char *)u->key.data};

    if (u->may_be_left || !link_leftover_may_be(e, &v) ||
        !s3_replication_removes(&u->q->rules, v.key, true)) {
        return 0;
    }
    if (e->selector == META_ERASE_POLICY) {
        return meta_erased_may_have(u->q->store->meta, e, v.key,
                                    &u->may_be_left, err);
    }
    u->may_be_left = true;
    return 0;
}

static int see_upload(void *uploads, const char *path, const char *text,
                      struct err *err)
{
    struct uploads *u = uploads;
    uint64_t began_ms = 0;

    if (text == nullptr) {
        return 0;
    }
    if (text_ends(path, "/IsTruncated")) {
        u->is_whole = strcmp(text, "false") == 0;
    } else if (text_ends(path, "/Upload/Key")) {
        buf_clear(&u->key);
        if (!text_query_decode(&u->key, text, strlen(text))) {
            return err_set(err, ERR_CORRUPT, "a key is badly encoded");
        }
    } else if (text_ends(path, "/Upload/Initiated")) {
        if (u->key.len == 0 || !text_parse_iso8601(text, &began_ms)) {
            return err_set(err, ERR_CORRUPT, "an upload is malformed");
        }
        return began_ms <= u->until_ms ? weigh_upload(u, err) : 0;
    }
    return 0;
}

/* A transfer that a restart has interrupted leaves its parts. No listing shows
 * an upload's metadata or its sender, so it is reported, and not aborted. */
static enum verdict search_uploads(const struct inquiry *q,
                                   const struct site *s)
{
    char *head = key_scope_head(meta_erase_scope(q->e));
    const char *const pairs[] = {"uploads", "",   "encoding-type", "url",
                                 "prefix",  head, nullptr};
    const struct s3_put p = {.bucket = q->rules.bucket};
    uint64_t asked_ms = clock_real_ms(), lead_ms = 0;
    struct uploads u = {.q = q};
    struct http_response r = {};
    struct err err = {};
    int rc = s3_client_call(s->client, "GET", &p, pairs, &r, &err);

    free(head);
    if (rc != 0) {
        return UNKNOWN;
    }
    note_lead(&r, asked_ms, &lead_ms);
    u.until_ms = ended_ms(q->e) + lead_ms + DATE_STEP_MS;
    rc = xml_walk(r.body.data, r.body.len, see_upload, &u, &err);
    http_response_free(&r);
    buf_free(&u.key);
    if (u.may_be_left) {
        return INCOMPLETE;
    }
    return rc == 0 && u.is_whole ? CONFIRMED : UNKNOWN;
}

/* ---- what has arrived here ---- */

static bool is_found(void *found)
{
    return *(bool *)found;
}

static int see_left(void *found, const struct meta_list_entry *e,
                    enum meta_erased_how how, struct err *err)
{
    (void)how;
    (void)err;
    *(bool *)found = *(bool *)found || (e->is_replica && !e->is_marker);
    return 0;
}

/* Looks for a replica that is dated before the request, and was not erased on
 * arrival: it was already on its way, or came without its age. */
static int find_left(const struct inquiry *q, bool *found, struct err *err)
{
    struct meta_erase by_time = *q->e;
    int rc;

    by_time.created_ms += q->lead_ms;
    by_time.places = NULL;
    by_time.version = q->e->selector == META_ERASE_VERSION ? q->e->version : 0;
    rc = erase_walk(&(struct erase_walk){.store = q->store,
                                         .erase = &by_time,
                                         .stopping = is_found,
                                         .version = see_left,
                                         .arg = found},
                    err);
    return *found ? 0 : rc;
}

/* ---- the present link ---- */

static int open_site(struct inquiry *q, const char *name, struct err *err)
{
    struct meta_remote remote = {.name = NULL};
    int rc = meta_remote_get(q->store->meta, name, &remote, err);

    if (rc == 0) {
        struct site *s = &q->sites[q->count++];
        struct err ignored = {{0}};
        s->name = link_destination_name(remote.url, q->rules.bucket);
        s->verdict = UNKNOWN;
        remote_client(q->store, &remote, ASK_MS, &s->client, &ignored);
    }
    meta_remote_free(&remote);
    return rc;
}

/* Judges a site that is owed nothing, and has no backlog. A rule covers only
 * what it has found here, and waits for no lock. So its erasure needs a search
 * only if the queue may have missed a replica.
 *
 * Another kind of store may keep what it does not list. So its listing can show
 * that a replica is left, but never that none is. */
static enum verdict judge_replicas(const struct inquiry *q,
                                   const struct site *s, bool restored)
{
    bool is_exact =
        q->e->selector == META_ERASE_POLICY && !restored && !s->restored;
    enum verdict verdict = is_exact || !link_erasure_may_reach(&q->rules, q->e)
                               ? CONFIRMED
                               : search(q, s);

    if (verdict != CONFIRMED) {
        return verdict;
    }
    if (!s->is_godwit) {
        return SENT;
    }
    return link_erasure_may_reach(&q->rules, q->e) ? search_uploads(q, s)
                                                   : CONFIRMED;
}

/* The order matters: a version leaves the other site's backlog only when it is
 * here, or when this site owes its erasure. A bucket's erasures are confirmed
 * together. A restore may have lost what was owed. */
static int judge_sites(struct inquiry *q, struct err *err)
{
    const struct meta_erase *e = q->e;
    bool restored = e->created_ms < meta_point_now(q->store->meta, 0).era;
    bool owes = false, left = false;
    int rc = 0;

    for (size_t i = 0; i < q->count; i++) {
        ask(q, &q->sites[i]);
    }
    if (q->receives && e->interim_of == 0) {
        rc = find_left(q, &left, err);
    }
    if (rc == 0) {
        rc = meta_owes_erasure(q->store->meta, e->bucket, &owes, err);
    }
    for (size_t i = 0; i < q->count && rc == 0; i++) {
        struct site *s = &q->sites[i];
        if (owes || left) {
            s->verdict = worse(s->verdict, owes ? PENDING : INCOMPLETE);
        }
        if (s->verdict == CONFIRMED) {
            s->verdict = judge_replicas(q, s, restored);
        }
    }
    return rc;
}

/* A two-way link that came after the erasure, as the way back from a fail-over,
 * confirms nothing. But its other side may show that versions are left. */
static int judge_later_link(struct inquiry *q, struct err *err)
{
    struct site *s = &q->sites[0];
    bool left = false;
    int rc = open_site(q, q->rules.remote, err);

    if (rc == 0 && q->e->interim_of == 0) {
        rc = find_left(q, &left, err);
    }
    if (left) {
        s->verdict = INCOMPLETE;
    } else if (rc == 0 && s->client != NULL) {
        s->verdict =
            link_erasure_may_reach(&q->rules, q->e) ? search(q, s) : NONE;
    }
    if (rc == 0 && s->verdict <= CONFIRMED) {
        s3_client_free(s->client);
        free(s->name);
        q->count = 0;
    }
    return rc;
}

static int judge_link(struct inquiry *q, struct err *err)
{
    int rc;

    if (q->rules.count == 0 || q->rules.since_ms > ended_ms(q->e)) {
        return q->rules.options.both && q->e->selector != META_ERASE_POLICY
                   ? judge_later_link(q, err)
                   : 0;
    }
    rc = open_site(q, q->rules.remote, err);
    if (rc == 0 && q->rules.options.previous[0] != '\0') {
        rc = open_site(q, q->rules.options.previous, err);
    }
    return rc == 0 && link_erasure_is_carried(&q->rules, q->e)
               ? judge_sites(q, err)
               : rc;
}

/* ---- all destinations ---- */

static bool is_present(const struct inquiry *q, const char *name)
{
    for (size_t i = 0; i < q->count; i++) {
        if (strcmp(q->sites[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* An earlier release has not noted where its links led. */
static int judge_earlier(const struct inquiry *q, struct link_receipt *out,
                         enum verdict *verdict, struct err *err)
{
    struct link_destinations all;
    bool unnoted = false;
    int rc = link_destinations_get(q->store, q->e->bucket, &all, err);

    for (size_t i = 0; i < all.count; i++) {
        const struct link_destination *d = &all.items[i];
        if (d->since_ms <= ended_ms(q->e) && !is_present(q, d->name)) {
            link_destinations_add(&out->may_remain, d->name, d->since_ms);
        }
    }
    if (rc == 0 && all.count == 0 && q->rules.count == 0) {
        rc = link_was_linked(q->store, q->e->bucket, &unnoted, err);
    }
    *verdict = unnoted || out->may_remain.count > 0 ? UNKNOWN : NONE;
    link_destinations_free(&all);
    return rc;
}

int link_receipt_of(struct store *store, const struct meta_erase *e,
                    struct link_receipt *out, struct err *err)
{
    static const char *const words[VERDICTS] = {
        "none",    "confirmed",  "sent and not verified",
        "unknown", "incomplete", "pending"};
    struct inquiry q = {.store = store, .e = e};
    struct meta_bucket bucket = {0};
    const struct meta_config *c = &bucket.config[META_CONFIG_REPLICATION];
    enum verdict verdict = UNKNOWN;
    int rc = meta_bucket_get(store->meta, e->bucket, &bucket, err);

    *out = (struct link_receipt){.replicas = NULL};
    /* A later bucket of that name tells nothing about the erased one. */
    if (rc == 0 && bucket.created_ms <= e->created_ms) {
        s3_replication_read(c->value, c->len, &q.rules);
        q.own_site = replica_site(store->cluster_id, &bucket);
        rc = judge_link(&q, err);
        rc = rc == 0 ? judge_earlier(&q, out, &verdict, err) : rc;
    } else if (meta_ledger_is_unlinked(store->meta, e)) {
        verdict = NONE;
    }
    for (size_t i = 0; i < q.count; i++) {
        struct site *s = &q.sites[i];
        verdict = worse(verdict, s->verdict);
        link_destinations_add(
            s->verdict == CONFIRMED ? &out->confirmed : &out->may_remain,
            s->name, q.rules.since_ms);
        if (s->passes_on) {
            link_destinations_add(&out->passed_on, s->name, q.rules.since_ms);
        }
        s3_client_free(s->client);
        free(s->name);
    }
    out->reachable = q.count > 0 && q.answers == q.count;
    rc = rc == ERR_NO_BUCKET && verdict == NONE ? 0 : rc;
    out->replicas = words[rc == 0 ? verdict : UNKNOWN];
    s3_replication_free(&q.rules);
    meta_bucket_free(&bucket);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

void link_receipt_free(struct link_receipt *r)
{
    link_destinations_free(&r->may_remain);
    link_destinations_free(&r->confirmed);
    link_destinations_free(&r->passed_on);
}

/* ---- without asking a remote ---- */

struct link_outlook {
    struct meta *meta;
    uint64_t created_ms; /* of the bucket; UINT64_MAX if there is none */
    struct s3_replication rules;
    struct link_destinations present, noted;
    uint64_t owed_since_ms;
};

static int add_present(struct store *store, struct link_outlook *o,
                       const char *name, struct err *err)
{
    [[gnu::cleanup(meta_remote_free)]] struct meta_remote remote = {};

    if (name[0] == '\0') {
        return 0;
    }
    int rc = meta_remote_get(store->meta, name, &remote, err);

    if (rc != 0) {
        return rc;
    }
    char *place = link_destination_name(remote.url, o->rules.bucket);

    link_destinations_add(&o->present, place, o->rules.since_ms);
    free(place);
    return 0;
}

static int read_outlook(struct store *store, const char *name,
                        struct link_outlook *o, struct err *err)
{
    [[gnu::cleanup(meta_bucket_free)]] struct meta_bucket bucket = {};
    const struct meta_config *c = &bucket.config[META_CONFIG_REPLICATION];
    int rc = meta_bucket_get(store->meta, name, &bucket, err);

    if (rc != 0) {
        return rc;
    }
    o->created_ms = bucket.created_ms;
    rc = link_destinations_get(store, name, &o->noted, err);
    if (rc != 0 || !s3_replication_read(c->value, c->len, &o->rules)) {
        return rc;
    }
    rc = add_present(store, o, o->rules.remote, err);
    if (rc == 0) {
        rc = add_present(store, o, o->rules.options.previous, err);
    }
    if (rc != 0) {
        return rc;
    }
    return meta_owed_erasure_since(store->meta, name, &o->owed_since_ms, err);
}

int link_outlook_new(struct store *store, const char *bucket,
                     struct link_outlook **out, struct err *err)
{
    struct link_outlook *o = mem_alloc(sizeof *o);

    o->meta = store->meta;
    o->created_ms = UINT64_MAX;
    o->owed_since_ms = META_OWES_NO_ERASURE;
    int rc = read_outlook(store, bucket, o, err);

    if (rc != 0 && rc != ERR_NO_BUCKET) {
        link_outlook_free(o);
        return rc;
    }
    *out = o;
    return 0;
}

void link_outlook_free(struct link_outlook *o)
{
    if (o == nullptr) {
        return;
    }
    s3_replication_free(&o->rules);
    link_destinations_free(&o->present);
    link_destinations_free(&o->noted);
    free(o);
}

/* The backlog does not say which erasure has removed a version. But one that
 * had ended before the oldest of those removals has none of them. */
static bool is_owed(const struct link_outlook *o, const struct meta_erase *e)
{
    return e->versions > 0 && o->owed_since_ms != META_OWES_NO_ERASURE &&
           (e->state != META_ERASE_DONE || o->owed_since_ms <= ended_ms(e));
}

const char *link_outlook_of(const struct link_outlook *o,
                            const struct meta_erase *e,
                            struct link_destinations *may_remain)
{
    CHECK(may_remain->count == 0);
    if (o->created_ms > e->created_ms) {
        return meta_ledger_is_unlinked(o->meta, e) ? "none" : "unknown";
    }
    const bool is_carried = link_erasure_is_carried(&o->rules, e);
    const bool is_pending = is_owed(o, e);

    for (size_t i = 0; i < o->present.count && is_pending; i++) {
        link_destinations_add(may_remain, o->present.items[i].name, 0);
    }
    for (size_t i = 0; i < o->noted.count; i++) {
        const struct link_destination *d = &o->noted.items[i];
        if (d->since_ms <= ended_ms(e) &&
            !(is_carried && link_destinations_have(&o->present, d->name))) {
            link_destinations_add(may_remain, d->name, 0);
        }
    }
    if (may_remain->count > 0) {
        return is_pending ? "pending" : "unknown";
    }
    return is_carried ? "sent" : "none";
}

/* A blocked erasure would send more when its locks end. */
static int put_abandoned(struct store *store, const char *bucket,
                         const struct link_outlook *o, struct buf *out,
                         struct err *err)
{
    struct erase_numbers ids = {};
    struct meta_erase *list = nullptr;
    size_t count = 0;
    int rc = meta_erase_of_bucket(store->meta, bucket, 0, &list, &count, err);

    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < count; i++) {
        const struct meta_erase *e = &list[i];
        if (is_owed(o, e) || (e->state != META_ERASE_DONE &&
                              link_erasure_is_carried(&o->rules, e))) {
            erase_numbers_add(&ids, e->id);
        }
    }
    meta_erase_free_all(list, count);
    if (ids.count == 0 && o->owed_since_ms == META_OWES_NO_ERASURE) {
        return 0;
    }
    buf_str(out, "removing the link abandons ");
    if (ids.count > 0) {
        erase_numbers_text(&ids, out);
    } else {
        buf_str(out, "erasures that it has yet to send");
    }
    buf_printf(out, ": replicas stay in %s/%s until you erase them there",
               o->rules.remote, o->rules.bucket);
    return 0;
}

int link_outlook_abandoned(struct store *store, const char *bucket,
                           struct buf *out, struct err *err)
{
    struct link_outlook *o = nullptr;
    int rc = link_outlook_new(store, bucket, &o, err);

    if (rc == 0 && o->present.count > 0) {
        rc = put_abandoned(store, bucket, o, out, err);
    }
    link_outlook_free(o);
    return rc;
}
