/* Erasures below /-/: GET, POST and DELETE of /-/erasures, and GET of
 * /-/erasures/receipt.
 */
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "crypto/jws.h"
#include "crypto/prim.h"
#include "crypto/sign.h"
#include "gateway/access/s3_access.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/buckets/pattern_guard.h"
#include "gateway/admin/privacy/erase_dry_run.h"
#include "gateway/admin/privacy/erase_previewed.h"
#include "gateway/admin/privacy/erase_report.h"
#include "gateway/admin/privacy/subject_gaps.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "meta/tables/audit/audit_stamp.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/erasures/meta_ledger.h"
#include "meta/tables/registry/meta_cluster.h"
#include "policy/metadata.h"
#include "store/documents/version_id.h"
#include "store/erase/cleanness.h"
#include "store/erase/erase_walk.h"
#include "store/erase/eraser.h"
#include "store/identity/access.h"
#include "store/jobs/erase_pace.h"
#include "store/jobs/jobs.h"
#include "store/keys/master_keys.h"
#include "store/remotes/links/link_receipt.h"
#include "store/remotes/moves/move.h"
#include "store/store.h"

#define RECEIPT_INFO "godwit receipt key 1"

/* ---- showing ---- */

static const char *const states[] = {
    [META_ERASE_RUNNING] = "running",
    [META_ERASE_BLOCKED] = "blocked",
    [META_ERASE_DONE] = "done",
    [META_ERASE_CANCELLED] = "cancelled",
};
static const char *const hows[META_ERASED_HOWS] = {
    [META_ERASED_KEY] = "key destroyed",
    [META_ERASED_BYTES] = "bytes released",
    [META_ERASED_MARKER] = "delete marker",
    [META_ERASED_SHARED] = "shared with a copy",
};

static const char *const drives[] = {
    [CLEANNESS_NOT_WIPED] = "not wiped",
    [CLEANNESS_PENDING] = "pending",
    [CLEANNESS_WIPED] = "wiped",
};

static enum cleanness_drives drives_of(const struct meta_erase *e,
                                       const struct cleanness *c)
{
    return e->state == META_ERASE_DONE        ? cleanness_drives(c, e->entry)
           : e->state == META_ERASE_CANCELLED ? CLEANNESS_NOT_WIPED
                                              : CLEANNESS_PENDING;
}

/* Writes what was asked, and what came of it. */
static void asked_json(struct json_writer *w, const struct meta_erase *e)
{
    char version[VERSION_ID_TEXT], digest[2 * META_ERASE_DIGEST + 1];

    json_write_u64(w, "id", e->id);
    if (e->interim_of != 0) {
        json_write_u64(w, "interim_of", e->interim_of);
    }
    json_write_text(w, "bucket", e->bucket);
    json_write_text(w, "selector", audit_words_selector(e->selector));
    json_write_text(w, "key", e->key);
    json_write_text(w, "version",
                    e->selector == META_ERASE_VERSION
                        ? version_id_text(e->version, version)
                        : "");
    json_write_text(w, "field", e->field);
    json_write_text(w, "value", e->value);
    json_write_text(w, "reason", e->reason);
    json_write_text(w, "by", e->by);
    json_write_u64(w, "created_ms", e->created_ms);
    json_write_u64(w, "done_ms", e->done_ms);
    json_write_u64(w, "versions", e->versions);
    json_write_u64(w, "keys_destroyed", e->keys);
    json_write_u64(w, "bytes", e->bytes);
    json_write_text(w, "sha256",
                    text_hex(e->digest, META_ERASE_DIGEST, digest));
}

static void shared_json(struct json_writer *w, struct meta_shared shared)
{
    json_write_u64(w, "shared", shared.count);
    json_write_u64(w, "shared_then_erased", shared.then_erased);
}

/* Returns the time until which the removal of @e's traces waits, or 0. */
static uint64_t start_of(const struct meta_erase *e, const struct erase_pace *p)
{
    return e->state == META_ERASE_DONE && e->entry > p->entry
               ? erase_pace_start_ms(p, e->done_ms)
               : 0;
}

static void put_start(const struct meta_erase *e, uint64_t start_ms,
                      struct buf *out)
{
    char time[TEXT_TIME_MAX];

    buf_printf(out,
               "in a large store, erasures share this work, which starts at "
               "%s; `godwit erase start %llu` starts it now",
               text_iso8601(start_ms, time), (unsigned long long)e->id);
}

/* Returns the job that @e needs next if it is paused at this server, or "". */
static const char *paused_job(const struct store *store,
                              const struct meta_erase *e,
                              const struct cleanness *c)
{
    bool runs = e->state == META_ERASE_RUNNING;
    bool purges = e->state == META_ERASE_DONE &&
                  cleanness_drives(c, e->entry) == CLEANNESS_PENDING;
    const char *name = runs ? eraser_job.name : purge_job.name;

    if (!runs && !purges) {
        return "";
    }
    return job_is_paused_by_operator(jobs_find(store->jobs, name)) ? name : "";
}

/* Leaves the object open. */
static void erase_json(const struct request *r, const struct meta_erase *e,
                       const struct cleanness *c, uint64_t start_ms,
                       struct meta_shared shared, uint64_t interim)
{
    struct json_writer *w = r->json;
    bool done = e->state == META_ERASE_DONE;
    struct buf waiting = {0};
    bool waits =
        done && cleanness_waits(c, e->entry, start_ms == 0 ? &waiting : NULL);

    if (start_ms != 0) {
        put_start(e, start_ms, &waiting);
    } else if (done && !cleanness_all(c, e->entry, e->shares)) {
        cleanness_put_awaited(c, &waiting);
    }
    json_write_object(w, NULL);
    asked_json(w, e);
    json_write_text(w, "state", states[e->state]);
    json_write_u64(w, "held", e->held);
    json_write_u64(w, "retained", e->retained);
    json_write_u64(w, "until_ms", e->until_ms);
    shared_json(w, shared);
    if (interim != 0) {
        json_write_u64(w, "interim", interim);
    }
    json_write_bool(w, "in_backups", c->root_entry <= e->entry);
    json_write_text(w, "drives", drives[drives_of(e, c)]);
    json_write_u64(w, "start_ms", start_ms);
    json_write_text(w, "waiting", waiting.len > 0 ? (char *)waiting.data : "");
    json_write_text(w, "paused_job", paused_job(r->store, e, c));
    cleanness_json(w, c, e->entry, e->shares, done && !waits);
    buf_free(&waiting);
}

static void places_json(struct json_writer *w, const char *name,
                        const struct link_destinations *places)
{
    json_write_array(w, name);
    for (size_t i = 0; i < places->count; i++) {
        json_write_text(w, NULL, places->items[i].name);
    }
    json_write_end(w);
}

static void replicas_json(struct json_writer *w,
                          const struct link_receipt *links)
{
    json_write_text(w, "replicas", links->replicas);
    places_json(w, "replicas_may_remain", &links->may_remain);
    places_json(w, "replicas_confirmed_at", &links->confirmed);
    places_json(w, "replicas_passed_on_by", &links->passed_on);
}

/* ---- GET ---- */

static int show_error(struct request *r, int rc, struct err *err)
{
    if (rc == ERR_PRECONDITION) {
        err_set(err, rc,
                "id: the erasure has already finished or was cancelled");
    }
    return admin_show_error(r, rc, err);
}

/* Writes the locked versions for which @e waits, if there are any. */
static int put_locked(struct request *r, const struct meta_erase *e,
                      bool for_receipt, struct json_writer *w, struct err *err)
{
    struct meta_waiting list = {.items = NULL};
    int rc = 0;

    if (e->held + e->retained == 0 || e->state == META_ERASE_CANCELLED) {
        return 0;
    }
    if (for_receipt || erase_may_see_names(r, e)) {
        rc = meta_waiting_list(r->store->meta, e->id, &list, err);
    }
    json_write_object(w, "locked");
    json_write_u64(w, "held", e->held);
    json_write_u64(w, "retained", e->retained);
    json_write_array(w, "versions");
    for (size_t i = 0; i < list.count; i++) {
        const struct command_waiting *v = &list.items[i];
        char version[VERSION_ID_TEXT];
        json_write_object(w, NULL);
        json_write_text(w, "key", (const char *)v->key.p);
        json_write_text(w, "version", version_id_text(v->version, version));
        json_write_bool(w, "legal_hold", v->held);
        json_write_u64(w, "until_ms", v->until_ms);
        json_write_end(w);
    }
    json_write_end(w);
    json_write_end(w);
    meta_waiting_free(&list);
    return rc;
}

/* Names the keys that still have data of what @e has erased. */
static int put_copies(struct request *r, const struct meta_erase *e,
                      struct err *err)
{
    constexpr size_t NAMED_MAX = 20; /* as many as a person reads */
    enum audit_rule rule = r->rule;  /* that of the operation itself */
    struct meta_shared shared = {};
    struct meta_copy_name *copies;
    size_t count;
    bool is_known;
    int rc = meta_erased_shared(r->store->meta, e->id, &shared, err);

    if (rc != 0 || shared.count == shared.then_erased) {
        return rc;
    }
    rc = meta_erased_copies(r->store->meta, e->id, NAMED_MAX, &is_known,
                            &copies, &count, err);
    if (rc != 0 || !is_known) {
        return rc;
    }
    json_write_bool(r->json, "copies_remain", count > 0);
    json_write_array(r->json, "copies");
    for (size_t i = 0; i < count; i++) {
        if (s3_may_list_key(r, copies[i].bucket, copies[i].key)) {
            json_write_textf(r->json, nullptr, "s3://%s/%s", copies[i].bucket,
                             copies[i].key);
        }
    }
    json_write_end(r->json);
    r->rule = rule;
    meta_copy_names_free(copies, count);
    return 0;
}

/* An erasure of keys has the member "left" only if that is so. */
static bool names_anything(const char *left)
{
    struct json_tree *tree = json_tree_of(left);
    struct buf lines = {};

    erase_report_left(json_tree_root(tree), "", &lines);
    bool names =
        lines.len > 0 || json_is_true(json_tree_root(tree), "in_transit");

    buf_free(&lines);
    json_tree_free(tree);
    return names;
}

/* Writes what @e has not reached; for a subject, a device, a prefix or a
 * pattern, as "left". The devices come first: what one delivers meanwhile is
 * then counted twice rather than never. */
static int put_left(struct request *r, const struct meta_erase *e, bool scan,
                    bool named, struct json_writer *w, struct err *err)
{
    int rc = put_locked(r, e, !named, w, err);

    if (rc == 0) {
        rc = subject_put_folder(r->store, e, w, err);
    }
    if (rc == 0) {
        rc = subject_put_lines(r->store, e, w, err);
    }
    if (rc != 0 || !subject_counts_devices(e)) {
        return rc;
    }
    struct buf text = {};
    struct json_writer left = json_write_start(&text);

    rc = subject_put_devices(r->store, e, named, &left, err);
    if (rc == 0 && scan) {
        rc = subject_put_versions(
            r->store, e, named && erase_may_see_names(r, e), &left, err);
    }
    json_write_finish(&left);
    if (!meta_erase_is_of_scope(e) || names_anything((char *)text.data)) {
        json_write_raw(w, "left", "%s", (char *)text.data);
    }
    buf_free(&text);
    return rc;
}

/* The outlooks of the buckets that an answer has met. It starts zeroed. */
struct outlooks {
    struct {
        const char *bucket;
        struct link_outlook *outlook;
    } *items;
    size_t count;
};

static void outlooks_free(struct outlooks *all)
{
    for (size_t i = 0; i < all->count; i++) {
        link_outlook_free(all->items[i].outlook);
    }
    free(all->items);
}

static int put_outlook(struct request *r, const struct meta_erase *e,
                       struct outlooks *all, struct err *err)
{
    [[gnu::cleanup(
        link_destinations_free)]] struct link_destinations places = {};
    size_t i = 0;

    while (i < all->count && strcmp(all->items[i].bucket, e->bucket) != 0) {
        i++;
    }
    if (i == all->count) {
        struct link_outlook *outlook = nullptr;
        int rc = link_outlook_new(r->store, e->bucket, &outlook, err);

        if (rc != 0) {
            return rc;
        }
        all->items = array_grow(all->items, all->count++, sizeof *all->items);
        all->items[i].bucket = e->bucket;
        all->items[i].outlook = outlook;
    }
    json_write_text(r->json, "replicas",
                    link_outlook_of(all->items[i].outlook, e, &places));
    places_json(r->json, "replicas_may_remain", &places);
    return 0;
}

/* Between the end of a pass and its interim receipt, the request is shown as
 * running. So whoever sees it blocked also sees that receipt. */
static int put_erasure(struct request *r, const struct meta_erase *e,
                       const struct cleanness *c, uint64_t start_ms,
                       struct outlooks *outlooks, struct err *err)
{
    struct meta *m = r->store->meta;
    struct meta_erase shown = *e;
    struct meta_shared shared = {0};
    uint64_t interim = 0, counted = 0;
    bool unreceipted = false;
    int rc = meta_erased_shared(m, e->id, &shared, err);

    if (rc == 0) {
        rc = meta_erase_interim(m, e->id, &interim, &counted, err);
    }
    if (rc == 0 && e->state == META_ERASE_BLOCKED && interim == 0 &&
        e->versions > 0) {
        rc = meta_waiting_any(m, e->id, &unreceipted, err);
    }
    if (unreceipted) {
        shown.state = META_ERASE_RUNNING;
    }
    erase_json(r, &shown, c, start_ms, shared, interim);
    if (rc == 0) {
        rc = put_outlook(r, e, outlooks, err);
    }
    json_write_end(r->json);
    return rc;
}

/* Writes what the receipt would say of replicas now. It asks the remotes. */
static int put_replicas(struct request *r, const struct meta_erase *e,
                        bool *reachable, struct err *err)
{
    struct link_receipt links;
    const char *old_store;
    int rc = link_receipt_of(r->store, e, &links, err);

    rc = rc == 0 ? move_old_copies(r->store, e, &old_store, err) : rc;
    if (rc == 0) {
        *reachable = links.reachable;
        replicas_json(r->json, &links);
        json_write_text(r->json, "old_store", old_store);
    }
    link_receipt_free(&links);
    return rc;
}

static void put_report(struct request *r)
{
    struct json_tree *answer = notices_answer_so_far(r);
    struct buf lines = {0};

    erase_report(json_tree_root(answer), &lines);
    json_write_text(r->json, "report", lines.len > 0 ? (char *)lines.data : "");
    buf_free(&lines);
    json_tree_free(answer);
}

/* ?id alone, with ?left and ?replicas; or up to ?max after ?after. */
int admin_erasures(struct request *r, struct err *err)
{
    struct meta_erase *list = NULL;
    struct cleanness c = {.said = NULL};
    const char *left = admin_param(r, "left");
    struct erase_pace pace = {.id = 0};
    uint64_t id = admin_number(r, "id"), after = admin_number(r, "after");
    uint64_t max = admin_number(r, "max");
    [[gnu::cleanup(outlooks_free)]] struct outlooks outlooks = {};
    bool reachable = false;
    size_t count = 0;
    int rc;

    rc = cleanness_read(r->store, &c, err);
    if (rc == 0 && id > 0) {
        list = mem_alloc(sizeof *list);
        rc = meta_erase_get(r->store->meta, id, list, err);
        count = rc == 0;
    } else if (rc == 0) {
        rc = meta_erase_list(r->store->meta, after, max, &list, &count, err);
    }
    rc = rc == 0 ? erase_pace_read(r->store, &pace, err) : rc;
    if (rc == 0 && id > 0 && left != NULL) {
        rc =
            put_left(r, list, strcmp(left, "devices") != 0, true, r->json, err);
    }
    if (rc == 0 && id > 0 && left != NULL && strcmp(left, "all") == 0) {
        rc = put_copies(r, list, err);
    }
    if (rc == 0 && id > 0 && admin_boolean(r, "replicas") &&
        list->state == META_ERASE_DONE) {
        rc = put_replicas(r, list, &reachable, err);
    }
    if (rc == 0 && id > 0 && left != NULL) {
        rc = subject_put_keepers(r->store, list, reachable, r->json, err);
        put_report(r);
    }
    json_write_array(r->json, "erasures");
    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = put_erasure(r, &list[i], &c, start_of(&list[i], &pace), &outlooks,
                         err);
    }
    meta_erase_free_all(list, count);
    cleanness_free(&c);
    return show_error(r, rc, err);
}

/* ---- POST ---- */

static char *param(const struct request *r, const char *name)
{
    return (char *)admin_param_text(r, name);
}

/* An erasure cannot be undone, so no part of its selection may be left out. An
 * empty value selects the objects whose field is empty, but only if it is given
 * together with that field. */
static int check_selection(const struct request *r, const struct meta_erase *e,
                           struct err *err)
{
    const char *value = admin_param(r, "value");

    if (e->field[0] != '\0' && value == NULL) {
        return err_set(err, ERR_BAD_INPUT, "value: is missing");
    }
    if (e->field[0] == '\0' && value != NULL && value[0] != '\0') {
        return err_set(err, ERR_BAD_INPUT, "value: requires field");
    }
    return 0;
}

/* @e borrows from @r. It is about what is there now, whatever the time is that
 * things say they are of. */
static int parse(struct request *r, struct meta_erase *e, struct err *err)
{
    const char *version = admin_param(r, "version"), *why;
    unsigned ways = 0;

    *e = (struct meta_erase){.bucket = param(r, "bucket"),
                             .key = param(r, "key"),
                             .field = param(r, "field"),
                             .value = param(r, "value"),
                             .reason = param(r, "reason"),
                             .by = r->user != NULL ? r->user->name : "",
                             .created_ms = UINT64_MAX};
    if (e->bucket[0] == '\0') {
        return err_set(err, ERR_BAD_INPUT, "bucket: is missing");
    }
    if (e->key[0] != '\0') {
        e->selector = META_ERASE_KEY;
        ways++;
    }
    if (admin_param(r, "prefix") != NULL) {
        e->key = param(r, "prefix");
        e->selector = META_ERASE_PREFIX;
        ways++;
    }
    if (admin_param(r, "pattern") != NULL) {
        e->key = param(r, "pattern");
        e->selector = META_ERASE_PATTERN;
        ways++;
    }
    if (e->field[0] != '\0') {
        e->selector = META_ERASE_SUBJECT;
        ways++;
        if (!metadata_name_ok(e->field)) {
            return err_set(err, ERR_BAD_INPUT,
                           "field: expected a metadata name in lower case");
        }
    }
    if (admin_param(r, "subject") != NULL) {
        e->value = param(r, "subject");
        e->selector = META_ERASE_SUBJECT;
        ways++;
    }
    if (admin_param(r, "device") != NULL) {
        e->value = param(r, "device");
        e->selector = META_ERASE_DEVICE;
        ways++;
    }
    if (ways != 1) {
        return err_set(
            err, ERR_BAD_INPUT,
            "exactly one of key, prefix, pattern, field, subject and "
            "device is required");
    }
    if (version != NULL) {
        if (e->selector != META_ERASE_KEY) {
            return err_set(err, ERR_BAD_INPUT, "version: requires key");
        }
        e->selector = META_ERASE_VERSION;
        if (admin_boolean(r, META_ERASE_HIDE_OLDER)) {
            e->value = META_ERASE_HIDE_OLDER;
        }
        if (!version_id_parse(version, &e->version, &why)) {
            return err_set(err, ERR_BAD_INPUT, "%s", why);
        }
    }
    return check_selection(r, e, err);
}

/* End what is unfinished, then say what is there. */
static int take_place(struct request *r, struct meta_erase *e, struct err *err)
{
    int rc;

    if (e->selector == META_ERASE_VERSION) {
        return 0;
    }
    rc = erase_walk(
        &(struct erase_walk){
            .store = r->store, .erase = e, .upload = erase_upload},
        err);
    return rc != 0 ? rc : meta_position(r->store->meta, &e->version, err);
}

/* The first validation spares the uploads of a request that is refused. The
 * second sees all that precedes the request's place. */
static int prepare(struct request *r, struct meta_erase *e, uint64_t *time_ms,
                   struct err *err)
{
    int rc = erase_previewed_validate(r, e, err);

    if (rc != 0 || (rc = take_place(r, e, err)) != 0) {
        return rc;
    }
    *time_ms = store_date_ms(r->store);
    return erase_previewed_validate(r, e, err);
}

/* Returns the number of the newest interim receipt that is known, or 0. */
static uint64_t interim_of(struct request *r, const struct meta_erase *e)
{
    uint64_t id = 0, versions;

    meta_erase_interim(r->store->meta, e->id, &id, &versions, NULL);
    return id;
}

/* It belongs to the route that erases, because --wait needs both. */
static int start_now(struct request *r, struct err *err)
{
    struct meta_erase e;
    uint64_t id = admin_number(r, "start");
    int rc;

    rc = meta_erase_get(r->store->meta, id, &e, err);
    if (rc != 0) {
        return admin_show_error(r, rc, err);
    }
    rc = e.state == META_ERASE_DONE || interim_of(r, &e) != 0
             ? erase_pace_hurry(r->store, err)
             : admin_refuse(r, S3_PreconditionFailed,
                            "start: erasure %llu is %s, and not done",
                            (unsigned long long)id, states[e.state]);
    meta_erase_free(&e);
    json_write_u64(r->json, "id", id);
    return rc;
}

/* ?bucket and one of ?key (with ?version), ?prefix, ?pattern, ?field with
 * ?value, ?subject, and ?device; ?reason; ?dry-run only says what would be
 * erased, and lists up to ?names versions. ?start alone ends the wait of a
 * finished erasure. */
int admin_erase(struct request *r, struct err *err)
{
    char field[META_ERASE_FIELD_MAX + 1];
    struct meta_erase e;
    uint64_t time_ms = 0;
    int rc;

    if (admin_has(r, "start")) {
        return start_now(r, err);
    }
    rc = parse(r, &e, err);
    if (rc == 0 && admin_param(r, "subject") != NULL) {
        e.field = field;
        rc = admin_subject_field(r, e.bucket, field, err);
    }
    if (rc == 0 && e.selector == META_ERASE_PATTERN) {
        rc = pattern_guard_erasure(r->store, e.bucket, e.key, err);
    }
    if (rc == 0 && admin_boolean(r, "dry-run")) {
        return erase_dry_run(r, &e, err);
    }
    rc = rc == 0 ? prepare(r, &e, &time_ms, err) : rc;
    if (rc == 0) {
        const struct command_erase asked = {
            bytes_of(e.bucket), e.selector,        bytes_of(e.key),
            e.version,          bytes_of(e.field), bytes_of(e.value),
            bytes_of(e.reason), bytes_of(e.by)};
        COMMAND(&r->command, ERASE_REQUEST, .erase = asked, .time_ms = time_ms);
        rc = request_propose_wait(r, &r->proposal, err);
    }
    if (rc == ERR_LIMIT) {
        return admin_refuse(
            r, S3_PreconditionFailed,
            "%d erasures are still unfinished; wait, or cancel some",
            META_ERASE_OPEN_MAX);
    }
    if (rc == 0) {
        eraser_wake(r->store->eraser);
        json_write_u64(r->json, "id", r->proposal.body);
    }
    return rc;
}

/* ---- DELETE ---- */

int admin_erase_cancel(struct request *r, struct err *err)
{
    uint64_t id = admin_number(r, "id");
    int rc;

    COMMAND(&r->command, ERASE_CANCEL, .request = id);
    rc = request_propose_wait(r, NULL, err);
    if (rc == ERR_NOT_FOUND) {
        err_set(err, rc, "there is no erasure %llu", (unsigned long long)id);
    }
    return show_error(r, rc, err);
}

/* ---- the receipt ---- */

/* Leaves the receipt open. */
static void receipt_json(struct json_writer *w, const struct meta_erase *e,
                         const struct cleanness *c,
                         const struct link_receipt *links,
                         const char *old_store, const struct meta_erased *list,
                         size_t count)
{
    char time[TEXT_TIME_MAX];

    json_write_object(w, NULL);
    json_write_text(w, "godwit", "erasure receipt");
    json_write_u64(w, "format", 1);
    json_write_text(w, "issued", text_iso8601(clock_real_ms(), time));
    json_write_text(w, "requested", text_iso8601(e->created_ms, time));
    json_write_text(w, "done", text_iso8601(e->done_ms, time));
    asked_json(w, e);
    json_write_bool(w, "in_backups", c->root_entry <= e->entry);
    json_write_text(w, "drives", drives[drives_of(e, c)]);
    replicas_json(w, links);
    json_write_array(w, "catalogue_copies_may_remain");
    cleanness_put_copies(c, e->entry, w);
    json_write_end(w);
    json_write_text(w, "old_store", old_store);
    json_write_array(w, "servers");
    for (size_t i = 0; i < c->server_count; i++) {
        json_write_u64(w, NULL, c->servers[i]);
    }
    json_write_end(w);
    json_write_array(w, "erased");
    for (size_t i = 0; i < count; i++) {
        char version[VERSION_ID_TEXT];
        json_write_object(w, NULL);
        json_write_text(w, "key", list[i].key);
        json_write_text(w, "version",
                        version_id_text(list[i].version, version));
        json_write_u64(w, "size", list[i].size_bytes);
        json_write_text(w, "etag", list[i].etag);
        json_write_text(w, "how", hows[list[i].how]);
        json_write_end(w);
    }
    json_write_end(w);
}

static int receipt_seed(struct request *r, uint8_t seed[JWS_KEY])
{
    uint8_t root[ROOT_KEY];

    if (!master_keys_root(r->store, root)) {
        return admin_refuse(
            r, S3_PreconditionFailed,
            "this server has no root key (see --master-key), so it "
            "cannot sign erasure receipts; ask another server");
    }
    prim_hkdf_extract(NULL, 0, root, ROOT_KEY, seed);
    mem_wipe(root, sizeof root);
    prim_hkdf_expand(seed, RECEIPT_INFO, strlen(RECEIPT_INFO), seed, JWS_KEY);
    return 0;
}

static int refuse_receipt(struct request *r, const struct meta_erase *e)
{
    unsigned long long id = e->id, interim = interim_of(r, e);
    const char *why = e->state == META_ERASE_CANCELLED
                          ? "was cancelled, and gets no receipt"
                          : "has not yet finished on all servers; "
                            "`godwit erase show` says why";

    if (interim == 0) {
        return admin_refuse(r, S3_PreconditionFailed, "id: erasure %llu %s", id,
                            why);
    }
    return admin_refuse(r, S3_PreconditionFailed,
                        "id: erasure %llu %s; `godwit receipt get %llu` gives "
                        "its interim receipt",
                        id, why, interim);
}

static int reply_receipt(struct request *r, const struct meta_erase *e,
                         const struct cleanness *c, struct err *err)
{
    struct meta_erased *list = NULL;
    struct meta_shared shared = {0};
    struct buf payload = {0};
    uint8_t seed[JWS_KEY];
    struct link_receipt links;
    const char *old_store;
    size_t count = 0;
    int rc;

    if (e->state != META_ERASE_DONE || cleanness_waits(c, e->entry, NULL) ||
        !cleanness_all(c, e->entry, e->shares)) {
        return refuse_receipt(r, e);
    }
    rc = link_receipt_of(r->store, e, &links, err);
    if (rc == 0) {
        rc = move_old_copies(r->store, e, &old_store, err);
    }
    if (rc == 0) {
        rc = meta_erased_list(r->store->meta, e->id, &list, &count, err);
    }
    if (rc == 0) {
        rc = meta_erased_shared(r->store->meta, e->id, &shared, err);
    }
    if (rc == 0) {
        struct json_writer w = {.out = &payload};
        receipt_json(&w, e, c, &links, old_store, list, count);
        shared_json(&w, shared);
        rc = put_left(r, e, true, false, &w, err);
        if (rc == 0) {
            rc = subject_put_keepers(r->store, e, links.reachable, &w, err);
        }
        json_write_finish(&w);
    }
    if (rc == 0 && (rc = receipt_seed(r, seed)) == 0) {
        jws_sign(seed, payload.data, payload.len, &r->reply_body);
        buf_char(&r->reply_body, '\n');
        mem_wipe(seed, sizeof seed);
        rc = admin_reply_raw(r, "application/jose");
    }
    link_receipt_free(&links);
    buf_free(&payload);
    meta_erased_free(list, count);
    return rc;
}

/* ?id; without one the public key alone. */
int admin_erase_receipt(struct request *r, struct err *err)
{
    struct cleanness c = {.said = NULL};
    struct meta_erase e = {.id = 0};
    uint8_t seed[JWS_KEY], key[JWS_KEY];
    char text[JWS_KEY_TEXT];
    uint64_t id = admin_number(r, "id");
    int rc;

    if (id == 0) {
        rc = receipt_seed(r, seed);
        if (rc == 0) {
            sign_public(seed, key);
            jws_key_text(key, text);
            mem_wipe(seed, sizeof seed);
            json_write_text(r->json, "key", text);
        }
        return rc;
    }
    rc = cleanness_read(r->store, &c, err);
    rc = rc == 0 ? meta_erase_get(r->store->meta, id, &e, err) : rc;
    if (rc == 0) {
        rc = reply_receipt(r, &e, &c, err);
        meta_erase_free(&e);
    } else {
        rc = show_error(r, rc, err);
    }
    cleanness_free(&c);
    return rc;
}
