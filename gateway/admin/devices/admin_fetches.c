/* The recordings that devices keep: POST, GET and DELETE of /-/devices/fetches,
 * and GET of /-/devices/kept.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"

#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/text.h"
#include "fleet/agent_needs.h"
#include "fleet/keep_orders.h"
#include "fleet/keep_state.h"
#include "gateway/access/device_rights.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/devices/admin_devices.h"
#include "gateway/edge/device_handover.h"
#include "gateway/edge/device_terms.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_device_walk.h"
#include "meta/tables/devices/meta_kept.h"
#include "store/identity/access.h"
#include "store/logs/audit.h"
#include "store/store.h"

#define PAGE 100

_Static_assert(ACCESS_ARN_MAX <= META_FETCH_USER_MAX, "an ARN fits");

/* ---- answers ---- */

static void copy_members(struct json_writer *w, const char *object)
{
    struct json_tree *tree = json_tree_of(object);
    const struct json_node *root = json_tree_root(tree);

    for (const struct json_node *m = root != NULL ? root->first : NULL;
         m != NULL; m = m->next) {
        device_copy_member(w, m);
    }
    json_tree_free(tree);
}

static const char *failure_text(enum fetch_state state)
{
    switch (state) {
        case FETCH_REVOKED:
            return "the device was revoked";
        case FETCH_REMOVED:
            return "the device was removed";
        case FETCH_ENROLLED_ANEW:
            return "the device was enrolled anew";
        default:
            return "the device had too many unfinished requests";
    }
}

static void write_member(struct json_writer *w, const struct meta_order *o,
                         const struct meta_fetch_member *m)
{
    static const char *const names[] = {[FETCH_WAITING] = "waiting",
                                        [FETCH_DELIVERING] = "delivering",
                                        [FETCH_DONE] = "done",
                                        [FETCH_CANCELLED] = "cancelled"};

    json_write_object(w, NULL);
    json_write_text(w, "name", m->name);
    if (m->state <= FETCH_CANCELLED) {
        json_write_text(w, "state", names[m->state]);
    } else {
        json_write_text(w, "state", "failed");
        json_write_text(w, "error", failure_text(m->state));
    }
    json_write_u64(w, "reported_ms", m->reported_ms);
    if (*m->progress != '\0') {
        copy_members(w, m->progress);
    } else {
        const struct keep_progress unanswered = {
            .pending = {1, {{o->since_ms, o->until_ms, 0}}}};

        keep_progress_write_outcome(w, &unanswered);
    }
    json_write_end(w);
}

static const char *overall_state(const struct meta_fetch *f)
{
    if (f->delivering > 0) {
        return "delivering";
    }
    if (f->waiting > 0) {
        return "waiting";
    }
    if (f->cancelled > 0) {
        return "cancelled";
    }
    return f->failed > 0 ? "failed" : "done";
}

static void write_totals(struct json_writer *w, const struct meta_fetch *f)
{
    json_write_object(w, "totals");
    json_write_u64(
        w, "devices",
        f->waiting + f->delivering + f->done + f->cancelled + f->failed);
    json_write_u64(w, "waiting", f->waiting);
    json_write_u64(w, "delivering", f->delivering);
    json_write_u64(w, "done", f->done);
    json_write_u64(w, "cancelled", f->cancelled);
    json_write_u64(w, "failed", f->failed);
    json_write_u64(w, "skipped", f->skipped);
    json_write_u64(w, "incomplete", f->incomplete);
    json_write_u64(w, "estimated", f->estimated);
    json_write_u64(w, "delivered_objects", f->delivered_objects);
    json_write_u64(w, "delivered_bytes", f->delivered_bytes);
    json_write_u64(w, "pending_objects", f->pending_objects);
    json_write_u64(w, "pending_bytes", f->pending_bytes);
    json_write_u64(w, "uncertain_objects", f->uncertain_objects);
    json_write_end(w);
}

/* Writes @f, with up to @max of its members, into an open object. */
static void write_fetch(struct json_writer *w, const struct meta_fetch *f,
                        size_t max)
{
    char id[KEEP_ID_TEXT];

    json_write_text(w, "id", keep_id_format(f->order.id, id));
    json_write_text(w, f->order.of_group ? "group" : "device", f->target);
    json_write_u64(w, "since_ms", f->order.since_ms);
    json_write_u64(w, "until_ms", f->order.until_ms);
    json_write_text(w, "prefix", f->order.prefix);
    json_write_bool(w, "urgent", f->order.urgent);
    json_write_bool(w, "uncertain", f->order.uncertain);
    json_write_bool(w, "again", f->order.again);
    json_write_bool(w, "trigger", f->triggered);
    json_write_text(w, "reason", f->reason);
    json_write_text(w, "by", f->user);
    json_write_u64(w, "created_ms", f->order.created_ms);
    json_write_text(w, "state", overall_state(f));
    write_totals(w, f);
    json_write_array(w, "devices");
    for (size_t i = 0; i < f->member_count && i < max; i++) {
        write_member(w, &f->order, &f->members[i]);
    }
    json_write_end(w);
    if (max > 0 && f->member_count > max) {
        json_write_text(w, "next", f->members[max - 1].name);
    }
}

/* ---- reading ---- */

/* A caller without the right @action was admitted for the right to fetch, and
 * sees only its own requests. */
static const char *whose(struct request *r, const char *action)
{
    enum audit_rule rule = r->rule;
    bool has_right = device_rights_admit(r, action);

    r->rule = rule;
    return has_right ? "" : r->user->arn;
}

/* Returns a time from which @d is surely its present owner's. A reflash
 * erases the traces of a handover, and an order's serial is its time. */
static uint64_t owned_since(const struct meta_device *d)
{
    if (handover_is_unconfirmed(device_handover_state(d))) {
        return UINT64_MAX;
    }
    struct json_tree *tree = json_tree_of(d->report);
    const struct json_node *report = json_tree_root(tree);
    const uint64_t handed_ms =
        larger_u64(json_u64_or(report, HANDOVER_SERIAL, 0),
                   json_u64_or(report, "handover_ms", 0));

    json_tree_free(tree);
    return larger_u64(handed_ms, larger_u64(d->created_ms, d->enrolled_ms));
}

/* Returns the time from which the recordings of @d concern the caller. */
static uint64_t visible_since(struct request *r, const struct meta_device *d)
{
    return device_rights_cover_all(r, nullptr) ? 0
                                               : device_handover_owned_since(d);
}

/* Returns ERR_NOT_FOUND unless @f is the caller's own, or concerns what the
 * request's right covers. A device's past is not its next owner's, and neither
 * is a request or a trigger that reaches into it. */
static int validate_reach(struct request *r, const struct meta_fetch *f,
                          struct err *err)
{
    [[gnu::cleanup(meta_device_free)]] struct meta_device d = {};

    if (strcmp(f->user_arn, r->user->arn) == 0 ||
        device_rights_cover_all(r, nullptr)) {
        return 0;
    }
    if (f->order.of_group) {
        return device_rights_cover(r, nullptr, f->target) ? 0 : ERR_NOT_FOUND;
    }
    int rc = meta_device_get(r->store->meta, f->target, &d, err);

    if (rc != 0) {
        return rc;
    }
    return admin_device_is_covered(r, &d) &&
                   f->order.created_ms >= owned_since(&d) &&
                   f->order.since_ms >= device_handover_owned_since(&d)
               ? 0
               : ERR_NOT_FOUND;
}

static int read_id(const struct request *r, uint64_t *id, struct err *err)
{
    if (!keep_id_parse(admin_param_text(r, "id"), id)) {
        return err_set(err, ERR_BAD_INPUT,
                       "id: must be the 16 hexadecimal digits of a request");
    }
    return 0;
}

/* Gives a list of one fetch, with up to @max members after @after. */
static int find_fetch(struct request *r, uint64_t id, const char *user_arn,
                      const char *after, size_t max, struct meta_fetch **out,
                      struct err *err)
{
    const struct meta_fetch_query q = {
        .user_arn = user_arn, .id = id, .after = after, .max = max};
    size_t count = 0;
    int rc = meta_fetches(r->store->meta, &q, out, &count, err);

    if (rc != 0) {
        return rc;
    }
    rc = count == 0 ? ERR_NOT_FOUND : validate_reach(r, *out, err);
    if (rc != 0) {
        meta_fetches_free(*out, count);
    }
    if (rc == ERR_NOT_FOUND) {
        err_set(err, rc, "id: %s no such request",
                *user_arn != '\0' ? "you have made" : "there is");
    }
    return rc;
}

static int show_fetch(struct request *r, uint64_t id, const char *user_arn,
                      const char *after, size_t max, struct err *err)
{
    struct meta_fetch *f = NULL;
    int rc = find_fetch(r, id, user_arn, after, max + 1, &f, err);

    if (rc != 0) {
        return admin_device_error(r, rc, err);
    }
    write_fetch(r->json, f, max);
    meta_fetches_free(f, 1);
    return 0;
}

struct page {
    size_t room;
    uint64_t last_seq;
    bool has_more;
};

/* Writes what the caller may see of one query, and moves q->before on. That
 * becomes 0 at the end. */
static int list_some(struct request *r, struct meta_fetch_query *q,
                     struct page *page, struct err *err)
{
    struct meta_fetch *list = nullptr;
    size_t count = 0;
    int rc = meta_fetches(r->store->meta, q, &list, &count, err);

    if (rc != 0) {
        return rc;
    }
    q->before = count == q->max ? list[count - 1].seq : 0;
    for (size_t i = 0; i < count && rc == 0 && !page->has_more; i++) {
        const int reach = validate_reach(r, &list[i], err);

        rc = reach == ERR_NOT_FOUND ? 0 : reach;
        page->has_more = reach == 0 && page->room == 0;
        if (reach == 0 && page->room > 0) {
            json_write_object(r->json, NULL);
            write_fetch(r->json, &list[i], 1);
            json_write_end(r->json);
            page->room--;
            page->last_seq = list[i].seq;
        }
    }
    meta_fetches_free(list, count);
    return rc;
}

static int list_fetches(struct request *r, const char *user_arn, size_t max,
                        struct err *err)
{
    struct meta_fetch_query q = {.user_arn = user_arn,
                                 .before = INT64_MAX,
                                 .device = admin_param_text(r, "device"),
                                 .group = admin_param_text(r, "group"),
                                 .max = larger_u64(max, PAGE) + 1};
    const char *after = admin_param_text(r, "after");
    struct page page = {.room = max};
    int rc = 0;

    if (*q.device != '\0' && *q.group != '\0') {
        return err_set(err, ERR_BAD_INPUT,
                       "device: cannot be combined with group");
    }
    if (*after != '\0' &&
        (!text_u64(after, &q.before) || q.before > INT64_MAX)) {
        return err_set(err, ERR_BAD_INPUT,
                       "after: must be the member next of an earlier answer");
    }
    json_write_u64(r->json, "now_ms", r->time_ms);
    json_write_array(r->json, "fetches");
    while (rc == 0 && q.before > 0 && !page.has_more) {
        rc = list_some(r, &q, &page, err);
    }
    json_write_end(r->json);
    if (page.has_more) {
        json_write_textf(r->json, "next", "%llu",
                         (unsigned long long)page.last_seq);
    }
    return rc;
}

int admin_fetches(struct request *r, struct err *err)
{
    const char *user_arn = whose(r, "godwit:AdminFetches");
    bool lists = admin_param(r, "id") == NULL;
    uint64_t max = admin_number(r, "max"), id = 0;

    if (lists && max == 0) {
        return err_set(err, ERR_BAD_INPUT, "max: may be 0 only with id");
    }
    if (lists) {
        return list_fetches(r, user_arn, max, err);
    }
    if (read_id(r, &id, err) != 0) {
        return ERR_BAD_INPUT;
    }
    return show_fetch(r, id, user_arn, admin_param_text(r, "after"), max, err);
}

/* Writes the @holdings without the periods before @since_ms, and without the
 * rules that only a former owner has had. */
static int write_own_holdings(struct json_writer *w, const char *holdings,
                              uint64_t since_ms, struct err *err)
{
    struct json_tree *tree = json_tree_of(holdings);
    struct keep_holdings h;
    const int rc = keep_holdings_read(json_tree_root(tree), &h, err);
    size_t count = 0;

    json_tree_free(tree);
    if (rc != 0) {
        return err_wrap(err, ERR_CORRUPT, "holdings");
    }
    for (size_t i = 0; since_ms < PERIODS_TIME_MAX && i < h.count; i++) {
        periods_remove(&h.rules[i].periods, 0, since_ms, PERIODS_INWARD);
        if (!h.rules[i].ended || h.rules[i].periods.count > 0) {
            h.rules[count++] = h.rules[i];
        }
    }
    h.count = count;
    keep_holdings_write(w, &h);
    return 0;
}

int admin_kept(struct request *r, struct err *err)
{
    struct meta_device d = {.policy = NULL};
    struct meta_kept kept = {.holdings = NULL};
    int rc = admin_device_find(r, admin_param(r, "name"), &d, err);

    if (rc != 0) {
        return admin_device_error(r, rc, err);
    }
    const uint64_t since_ms = visible_since(r, &d);

    rc = meta_kept_get(r->store->meta, d.number, &kept, err);
    json_write_text(r->json, "name", d.name);
    json_write_u64(r->json, "now_ms", r->time_ms);
    json_write_bool(r->json, "keeps", keep_is_wanted(d.settings));
    json_write_u64(r->json, "reported_ms", kept.reported_ms);
    if (kept.holdings != NULL && since_ms != 0) {
        rc = write_own_holdings(r->json, kept.holdings, since_ms, err);
    } else if (kept.holdings != NULL) {
        copy_members(r->json, kept.holdings);
    } else {
        keep_holdings_write(r->json, &(struct keep_holdings){.count = 0});
    }
    meta_kept_free(&kept);
    meta_device_free(&d);
    return rc;
}

/* ---- asking ---- */

/* The texts belong to the request's body. */
struct asked {
    const char *device, *group, *prefix;
    uint64_t since_ms, until_ms;
    bool urgent, uncertain, again;
};

static int read_asked(const struct request *r, struct asked *a, struct err *err)
{
    *a = (struct asked){.device = admin_member_text(r, "device", NULL),
                        .group = admin_member_text(r, "group", NULL),
                        .prefix = admin_member_text(r, "prefix", ""),
                        .since_ms = admin_member_number(r, "since_ms"),
                        .until_ms = admin_member_number(r, "until_ms"),
                        .urgent = admin_member_boolean(r, "urgent"),
                        .uncertain = admin_member_boolean(r, "uncertain"),
                        .again = admin_member_boolean(r, "again")};
    if ((a->device == NULL) == (a->group == NULL)) {
        return err_set(err, ERR_BAD_INPUT,
                       "device: give exactly one of device and group");
    }
    if (text_has_control(a->prefix, strlen(a->prefix))) {
        return err_set(err, ERR_BAD_INPUT,
                       "prefix: must not have control characters");
    }
    if (a->until_ms <= a->since_ms) {
        return err_set(err, ERR_BAD_INPUT, "until_ms: must be after since_ms");
    }
    return 0;
}

/* Returns true if one of the rules at @path in @json can hold keys that begin
 * with @prefix. If names are @sealed, only a rule's own prefix will do, because
 * the answers to others would spell the names out. */
static bool has_rule_for(const char *json, const char *path, const char *prefix,
                         bool sealed)
{
    struct json_tree *tree = json_tree_of(json);
    bool found = *prefix == '\0';

    JSON_EACH (rule, json_tree_root(tree), path) {
        const char *its = json_text_or(rule, "prefix", "");
        bool overlaps = text_starts(its, prefix) || text_starts(prefix, its);

        found = found || (sealed ? strcmp(its, prefix) == 0 : overlaps);
    }
    json_tree_free(tree);
    return found;
}

static bool seals_names(const struct meta_device *d)
{
    struct json_tree *settings = json_tree_of(d->settings);
    bool seals = json_is_true(json_tree_root(settings), "names");

    json_tree_free(settings);
    return seals;
}

/* A rule that has ended is known only from the holdings. */
static int check_prefix(struct meta *m, const struct meta_device *d,
                        const char *prefix, struct err *err)
{
    char *document = device_setting(d, "policy.document");
    bool sealed = seals_names(d);
    struct meta_kept kept = {.holdings = NULL};
    int rc = meta_kept_local(m, d->number, &kept, err);
    bool covered = has_rule_for(document, "policy.keep", prefix, sealed) ||
                   has_rule_for(kept.holdings, "rules", prefix, sealed);

    meta_kept_free(&kept);
    free(document);
    if (rc != 0 || covered) {
        return rc;
    }
    if (sealed) {
        return err_set(err, ERR_BAD_INPUT,
                       "prefix: must be that of a keep rule, because %s seals "
                       "the names of its objects",
                       d->name);
    }
    return err_set(err, ERR_BAD_INPUT,
                   "prefix: no keep rule of %s covers it; leave out the "
                   "device's own prefix, as the rules do",
                   d->name);
}

static bool can_keep(const struct meta_device *d)
{
    const struct agent_need need = agent_need_of_policy(
        agent_release_settled(d->report), "{\"keep\":[]}", nullptr);

    return need.fit == AGENT_OBEYS;
}

static void note_former_owner(struct request *r, const struct meta_device *d,
                              uint64_t since_ms)
{
    struct json_tree *settings = json_tree_of(d->settings);
    struct json_tree *report = json_tree_of(d->report);

    if (json_first(json_tree_root(settings), HANDOVER_FORMER) != nullptr &&
        (handover_is_unconfirmed(device_handover_state(d)) ||
         since_ms < json_u64_or(json_tree_root(report), "handover_ms", 0))) {
        notices_add(r,
                    "what %s recorded before it changed hands goes to its "
                    "former owner's bucket and prefix",
                    d->name);
    }
    json_tree_free(settings);
    json_tree_free(report);
}

/* Takes a former owner's time out of @a, unless the caller has all rights. */
static int limit_to_owner(struct request *r, const struct meta_device *d,
                          struct asked *a, struct err *err)
{
    const uint64_t since_ms = visible_since(r, d);

    if (since_ms >= PERIODS_TIME_MAX) {
        return err_set(
            err, ERR_PRECONDITION,
            "device: %s is changing hands; ask when it has confirmed", d->name);
    }
    if (a->until_ms <= since_ms) {
        return err_set(err, ERR_PRECONDITION,
                       "until_ms: the period ends before %s changed hands",
                       d->name);
    }
    if (since_ms != 0 && a->uncertain && device_handover_keeps_former(d)) {
        return err_set(err, ERR_PRECONDITION,
                       "uncertain: the recordings of %s without a date may be "
                       "a former owner's",
                       d->name);
    }
    a->since_ms = larger_u64(a->since_ms, since_ms);
    return 0;
}

static int check_device(struct request *r, struct asked *a, struct err *err)
{
    struct meta_device d = {.policy = NULL};
    int rc = admin_device_find(r, a->device, &d, err);

    if (rc != 0) {
        return rc;
    }
    if (d.state != META_DEVICE_ENROLLED) {
        rc = err_set(err, ERR_PRECONDITION, "device: %s %s", d.name,
                     d.state == META_DEVICE_NEW ? "has not enrolled yet"
                                                : "was revoked");
    } else if (!can_keep(&d)) {
        rc = err_set(err, ERR_PRECONDITION,
                     "device: the agent of %s is too old to keep recordings",
                     d.name);
    } else {
        rc = limit_to_owner(r, &d, a, err);
    }
    if (rc == 0) {
        rc = check_prefix(r->store->meta, &d, a->prefix, err);
        note_former_owner(r, &d, a->since_ms);
    }
    meta_device_free(&d);
    return rc;
}

/* Members may have rules of their own, so only sealed names limit the prefix.
 */
static int check_members(struct meta *m, const struct asked *a, struct err *err)
{
    struct device_walk walk = device_walk(m, err);
    const struct meta_device *d;
    int rc = 0, walked;

    while (rc == 0 && (d = device_walk_next(&walk)) != NULL) {
        if (d->state == META_DEVICE_ENROLLED &&
            device_setting_is(d, "group", a->group) && seals_names(d)) {
            rc = check_prefix(m, d, a->prefix, err);
        }
    }
    walked = device_walk_close(&walk);
    return rc != 0 ? rc : walked;
}

static int check_group(struct request *r, const struct asked *a,
                       struct err *err)
{
    struct meta_device_group g = {.policy = NULL};
    int rc = admin_device_group_find(r, a->group, &g, err);

    if (rc == 0 && !has_rule_for(g.policy, "keep", a->prefix, true)) {
        rc = check_members(r->store->meta, a, err);
    }
    meta_device_group_free(&g);
    return rc;
}

static int propose_ask(struct request *r, const struct asked *a, uint64_t id,
                       struct err *err)
{
    bool of_group = a->group != NULL;
    const char *field = of_group ? "group" : "device";
    const char *target = of_group ? a->group : a->device;
    int rc;

    COMMAND(&r->command, FETCH_ASK, .id = id, .target = bytes_of(target),
            .of_group = of_group, .since_ms = a->since_ms,
            .until_ms = a->until_ms, .prefix = bytes_of(a->prefix),
            .urgent = a->urgent, .uncertain = a->uncertain, .again = a->again,
            /* Root's name is one of its access keys. */
            .user = bytes_of(r->user->root ? "root" : r->user->name),
            .user_arn = bytes_of(r->user->arn), .time_ms = r->time_ms);
    /* A prefix can be the whole name of a recording. */
    if (audit_hashes_keys(r->store->audit)) {
        command_add_more(&r->command, 0,
                         &(struct command_more){.hides_prefix = true});
    }
    rc = request_propose_wait(r, NULL, err);
    buf_clear(&r->command);
    if (rc == ERR_NOT_FOUND) {
        return err_set(err, ERR_PRECONDITION,
                       "%s: %s keeps no recordings, because it has no %s",
                       field, target,
                       of_group ? "enrolled device with a keep rule"
                                : "keep rule in its policy");
    }
    if (rc == ERR_LIMIT) {
        return err_set(err, ERR_PRECONDITION,
                       "%s: %s has too many unfinished requests (%d for a "
                       "device, %d for a group); wait for one, or cancel it",
                       field, target, META_FETCH_OPEN_MAX,
                       META_FETCH_GROUP_OPEN_MAX);
    }
    return rc;
}

int admin_fetch(struct request *r, struct err *err)
{
    struct asked a;
    int rc = read_asked(r, &a, err);
    /* A counter would repeat its ids after a restore. */
    uint64_t id = rng_u64() | 1;

    if (rc != 0) {
        return rc;
    }
    rc = a.group != NULL ? check_group(r, &a, err) : check_device(r, &a, err);
    if (rc == 0) {
        rc = propose_ask(r, &a, id, err);
    }
    if (rc != 0) {
        return admin_device_error(r, rc, err);
    }
    return show_fetch(r, id, "", "", PAGE, err);
}

/* ---- cancelling ---- */

int admin_fetch_cancel(struct request *r, struct err *err)
{
    struct meta_fetch *f = NULL;
    uint64_t id = 0;
    int rc = read_id(r, &id, err);

    if (rc == 0) {
        rc = find_fetch(r, id, whose(r, "godwit:AdminFetchCancel"), "", 0, &f,
                        err);
    }
    if (rc != 0) {
        return admin_device_error(r, rc, err);
    }
    if (f->triggered) {
        rc = admin_refuse(r, S3_PreconditionFailed,
                          "id: a device's trigger cannot be cancelled");
    } else if (f->waiting + f->delivering > 0) {
        COMMAND(&r->command, FETCH_CANCEL, .id = id, .time_ms = r->time_ms);
        rc = admin_propose(r, "the request");
    }
    meta_fetches_free(f, 1);
    if (rc != 0) {
        return rc;
    }
    return show_fetch(r, id, "", "", PAGE, err);
}
