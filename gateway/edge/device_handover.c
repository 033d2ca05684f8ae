#include "gateway/edge/device_handover.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/number.h"
#include "fleet/agent_needs.h"
#include "fleet/habit.h"
#include "fleet/key_id.h"
#include "fleet/parcel.h"
#include "gateway/edge/device_parcel.h"
#include "gateway/edge/device_terms.h"
#include "gateway/http/request.h"
#include "gateway/s3/sealed/edge_open.h"
#include "meta/meta.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_kept.h"
#include "store/store.h"

#define FIRST_AGENT "0.9.0" /* that takes orders */

/* What the catalogue has of a device, and of the group that it is to join. */
struct facts {
    const struct meta_device *device;
    const struct meta_device_group *group; /* may be NULL */
    const struct json_node *settings, *report, *defaults;
    struct json_tree *trees[3];
    uint64_t ordered_ms; /* of a new order */
};

static struct facts facts_of(const struct meta_device *d,
                             const struct meta_device_group *g)
{
    struct facts f = {
        .device = d,
        .group = g,
        .trees = {json_tree_of(d->settings), json_tree_of(d->report),
                  json_tree_of(g != nullptr ? g->defaults : "")}};

    f.settings = json_tree_root(f.trees[0]);
    f.report = json_tree_root(f.trees[1]);
    f.defaults = json_tree_root(f.trees[2]);
    return f;
}

static void facts_free(struct facts *f)
{
    for (size_t i = 0; i < sizeof f->trees / sizeof f->trees[0]; i++) {
        json_tree_free(f->trees[i]);
    }
}

static const char *seal_of_device(const struct facts *f)
{
    return json_text_or(f->settings, "format", "end-to-end");
}

static bool seals_to_cluster(const struct facts *f)
{
    return strcmp(seal_of_device(f), EDGE_FORMAT_CLUSTER) == 0;
}

enum handover_state device_handover_state(const struct meta_device *d)
{
    [[gnu::cleanup(facts_free)]] struct facts f = facts_of(d, nullptr);

    return handover_state_of(f.settings, d->number, f.report);
}

int device_handover_validate_idle(const struct meta_device *d, struct err *err)
{
    if (d->state != META_DEVICE_ENROLLED ||
        !handover_is_unconfirmed(device_handover_state(d))) {
        return 0;
    }
    return err_set(err, ERR_PRECONDITION,
                   "name: %s is changing hands; wait until it has confirmed, "
                   "sign another order with godwit edge move --key, or revoke "
                   "it",
                   d->name);
}

bool device_handover_any_former(const struct meta_device *d,
                                bool (*fn)(const void *arg, const char *bucket,
                                           const char *prefix),
                                const void *arg)
{
    struct json_tree *settings = json_tree_of(d->settings);
    bool found = false;

    JSON_EACH (place, json_tree_root(settings), HANDOVER_FORMER) {
        found = found || fn(arg, json_text_or(place, "bucket", ""),
                            json_text_or(place, "prefix", ""));
    }
    json_tree_free(settings);
    return found;
}

/* ---- the keys of a group ---- */

/* Appends the ids of the recipients of @n to the list @out (fleet/key_id.h). */
static void add_keys(const struct json_node *n, struct buf *out)
{
    JSON_EACH (item, n, "recipients") {
        key_id_append(out, key_id_of_recipient(item->text));
    }
}

/* Returns the first recipient of @n that the list @keys lacks, or NULL. */
static const char *first_outside(const struct json_node *n,
                                 const struct buf *keys)
{
    JSON_EACH (item, n, "recipients") {
        if (!key_id_is_in(key_id_of_recipient(item->text),
                          (const char *)keys->data)) {
            return item->text;
        }
    }
    return nullptr;
}

/* Appends those of the parcel that the group has for the device, if any. */
static int add_parcel_keys(struct store *store, const struct facts *f,
                           struct buf *out, struct err *err)
{
    [[gnu::cleanup(device_parcels_free)]] struct parcel_offers offers = {};
    [[gnu::cleanup(parcel_free)]] struct parcel p = {};

    device_parcels_read(f->group->defaults, &offers);
    const int rc =
        device_parcel_load_first(store, &offers, f->device->name, &p, err);

    for (size_t i = 0; i < p.recipient_count; i++) {
        key_id_append(out, key_id_of_recipient(p.recipients[i]));
    }
    return rc;
}

/* ---- a move without an order ---- */

#define HAND_OVER                                       \
    "hand the device over with godwit edge move --key " \
    "(docs/operate/HANDOVER.md)"

/* The store decrypts such objects, so their place decides who reads them. */
static int validate_cluster_move(const struct facts *f, struct err *err)
{
    const char *bucket = json_text_or(f->settings, "bucket", "");
    const char *prefix = json_text_or(f->settings, "prefix", "");

    if (json_is_text(f->settings, "group", "") ||
        (json_is_text(f->defaults, "bucket", bucket) &&
         parcel_is_below(json_text_or(f->defaults, "prefix", ""), prefix,
                         f->device->name))) {
        return 0;
    }
    return err_set(err, ERR_PRECONDITION,
                   "group: the device would go on delivering to the bucket and "
                   "prefix that it has now; " HAND_OVER
                   ", or first take it out of its group if its owner stays");
}

int device_handover_validate_move(struct store *store,
                                  const struct meta_device *d,
                                  const struct meta_device_group *g,
                                  struct err *err)
{
    [[gnu::cleanup(facts_free)]] struct facts f = facts_of(d, g);
    [[gnu::cleanup(buf_free)]] struct buf keys = {};
    const bool has_reported = json_first(f.report, "recipients") != nullptr;
    const struct json_node *used = has_reported ? f.report : f.settings;

    if (json_is_text(f.settings, "group", g->name)) {
        return 0;
    }
    if (seals_to_cluster(&f)) {
        return validate_cluster_move(&f, err);
    }
    add_keys(f.defaults, &keys);
    int rc = add_parcel_keys(store, &f, &keys, err);

    if (rc != 0 || first_outside(used, &keys) == nullptr) {
        return rc;
    }
    return err_set(err, ERR_PRECONDITION,
                   "group: the device would go on sealing to %.20s..., which "
                   "is no key of %s; " HAND_OVER,
                   first_outside(used, &keys), g->name);
}

/* ---- an order ---- */

static bool is_same_place(const struct json_node *a, const struct json_node *b)
{
    return json_is_text(a, "bucket", json_text_or(b, "bucket", "")) &&
           json_is_text(a, "prefix", json_text_or(b, "prefix", ""));
}

/* Returns the former place to which the @order leads back, or NULL. */
static const struct json_node *place_regained(const struct facts *f,
                                              const struct json_node *order)
{
    JSON_EACH (place, handover_of(f->settings, f->device->number), "former") {
        if (is_same_place(place, order)) {
            return place;
        }
    }
    return nullptr;
}

static int validate_device(const struct facts *f, const struct json_node *order,
                           struct err *err)
{
    const struct meta_device *d = f->device;

    if (d->state != META_DEVICE_ENROLLED) {
        return err_set(err, ERR_PRECONDITION,
                       "name: %s is not enrolled; enrol it in the group with "
                       "godwit edge enroll",
                       d->name);
    }
    /* An order may have preceded the first report of such an agent. */
    if (f->report != nullptr &&
        json_at(f->report, HANDOVER_SERIAL) == nullptr &&
        place_regained(f, order) == nullptr) {
        return err_set(err, ERR_PRECONDITION,
                       "name: %s needs an agent of " FIRST_AGENT
                       " or newer that has an "
                       "update-key, or it would keep its old keys",
                       d->name);
    }
    if (device_group_seals_names(f->group)) {
        return err_set(err, ERR_PRECONDITION,
                       "group: it seals names, and only an enrolment can bring "
                       "their key to a device");
    }
    if (!json_is_text(f->defaults, "seal", seal_of_device(f))) {
        return err_set(err, ERR_PRECONDITION,
                       "group: it does not have the device's --seal %s, which "
                       "only an enrolment can change",
                       seal_of_device(f));
    }
    return 0;
}

/* A parcel's recipients replace those of the group's defaults. */
static int validate_keys(struct store *store, const struct facts *f,
                         const struct json_node *order, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf wanted = {}, given = {};
    int rc = add_parcel_keys(store, f, &wanted, err);

    if (rc != 0) {
        return rc;
    }
    if (wanted.len == 0) {
        add_keys(f->defaults, &wanted);
    }
    add_keys(order, &given);
    if (first_outside(order, &wanted) != nullptr || given.len != wanted.len) {
        return err_set(err, ERR_BAD_INPUT,
                       "order: its recipients must be all those of the group "
                       "%s, or of its parcel if that has any, and no others",
                       f->group->name);
    }
    return 0;
}

static int validate_order(struct store *store, const struct facts *f,
                          const struct json_node *order, struct err *err)
{
    const struct meta_device *d = f->device;
    const struct handover_device facts = {
        .name = d->name,
        .key = d->fingerprint,
        .serial = larger_u64(
            json_u64_or(handover_of(f->settings, d->number), "serial", 0),
            json_u64_or(f->report, HANDOVER_SERIAL, 0)),
        .seals_to_cluster = seals_to_cluster(f),
        .seals_names = json_is_true(f->settings, "names")};
    struct parcel keys = {};
    int rc = handover_validate(order, &facts, &keys, err);

    if (rc != 0) {
        return rc;
    }
    char *prefix =
        mem_printf("%s%s/", json_text_or(f->defaults, "prefix", ""), d->name);
    const bool fits =
        json_is_text(order, "prefix", prefix) &&
        json_is_text(order, "bucket", json_text_or(f->defaults, "bucket", ""));

    free(prefix);
    if (!fits) {
        return err_set(err, ERR_BAD_INPUT,
                       "order: it must name the group's bucket, and the "
                       "device's folder below the group's prefix");
    }
    return validate_keys(store, f, order, err);
}

/* The group's bucket may have gone, or have lost its versioning. */
static int validate_bucket(struct store *store, const struct facts *f,
                           const struct json_node *order, struct err *err)
{
    const struct device_terms t = {
        .bucket = json_text_or(order, "bucket", ""),
        .prefix = json_text_or(f->defaults, "prefix", ""),
        .seal = seal_of_device(f),
        .recipients = json_at(order, "recipients"),
        .write_only = json_is_true(f->defaults, "write_only")};

    return device_terms_check(store, &t, err);
}

/* Writes the places for which the device may hold objects, other than that of
 * the @order, and returns their number. */
static size_t put_former(const struct facts *f, const struct json_node *order,
                         struct json_writer *w)
{
    size_t count = 0;

    json_write_array(w, "former");
    JSON_EACH (place, handover_of(f->settings, f->device->number), "former") {
        if (!is_same_place(place, order)) {
            device_copy_member(w, place);
            count++;
        }
    }
    if (!is_same_place(f->settings, order)) {
        json_write_object(w, nullptr);
        json_write_text(w, "bucket", json_text_or(f->settings, "bucket", ""));
        json_write_text(w, "prefix", json_text_or(f->settings, "prefix", ""));
        json_write_u64(
            w, "since_ms",
            handover_owned_since(f->settings, f->device->number, f->report));
        json_write_u64(w, "until_ms", f->ordered_ms);
        json_write_bool(w, "keeps", json_is_true(f->settings, "policy.keeps"));
        json_write_end(w);
        count++;
    }
    json_write_end(w);
    return count;
}

/* An owner who gets the device back may still wait for recordings. */
static void put_earlier(const struct facts *f, const struct json_node *order,
                        struct json_writer *w)
{
    const struct json_node *earlier =
        is_same_place(f->settings, order)
            ? json_at(handover_of(f->settings, f->device->number), "earlier")
            : place_regained(f, order);

    if (earlier != nullptr) {
        json_write_object(w, "earlier");
        json_write_u64(w, "since_ms", json_u64_or(earlier, "since_ms", 0));
        json_write_u64(w, "until_ms", json_u64_or(earlier, "until_ms", 0));
        json_write_end(w);
    }
}

static void copy_except(struct json_writer *w, const struct json_node *settings,
                        const char *const *names)
{
    CHECK(settings != nullptr);
    for (const struct json_node *m = settings->first; m != nullptr;
         m = m->next) {
        if (!names_have(names, m->name)) {
            device_copy_member(w, m);
        }
    }
}

/* Writes all settings but "handover". */
static void put_settings(const struct facts *f, const struct json_node *order,
                         struct json_writer *w)
{
    const struct json_node *recipients =
        json_at(seals_to_cluster(f) ? f->settings : order, "recipients");

    json_write_text(w, "bucket", json_text_or(order, "bucket", ""));
    json_write_text(w, "prefix", json_text_or(order, "prefix", ""));
    json_write_text(w, "group", f->group->name);
    if (recipients != nullptr) {
        device_copy_member(w, recipients);
    }
    if (json_is_true(f->defaults, "write_only")) {
        json_write_bool(w, "write_only", true);
    }
    copy_except(w, f->settings,
                STRINGS("bucket", "prefix", "group", "recipients", "write_only",
                        "handover"));
}

static int make_row(const struct facts *f, const struct json_node *order,
                    const char *text, const char *signature,
                    struct device_row *out, struct err *err)
{
    struct json_writer w = json_write_start(&out->settings);

    put_settings(f, order, &w);
    json_write_object(&w, "handover");
    json_write_u64(&w, "number", f->device->number);
    json_write_u64(&w, "serial", json_u64_or(order, "serial", 0));
    json_write_text(&w, "order", text);
    json_write_text(&w, "signature", signature);
    put_earlier(f, order, &w);
    if (put_former(f, order, &w) > HANDOVER_FORMER_MAX) {
        return err_set(err, ERR_PRECONDITION,
                       "name: %s may still hold objects of %u former owners; "
                       "wait until they are gone",
                       f->device->name, HANDOVER_FORMER_MAX);
    }
    json_write_finish(&w);
    device_row_derive_rights(out, json_is_true(f->defaults, "read"));
    return 0;
}

int device_handover_row(struct store *store, const struct meta_device *d,
                        const struct meta_device_group *g, const char *order,
                        const char *signature, uint64_t time_ms,
                        struct device_row *out, struct err *err)
{
    [[gnu::cleanup(facts_free)]] struct facts f = facts_of(d, g);
    struct json_tree *tree = nullptr;

    f.ordered_ms = time_ms;
    if (json_tree_read(order, strlen(order), &tree, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "order");
    }
    int rc = validate_device(&f, json_tree_root(tree), err);

    if (rc == 0) {
        rc = validate_order(store, &f, json_tree_root(tree), err);
    }
    if (rc == 0) {
        rc = validate_bucket(store, &f, json_tree_root(tree), err);
    }
    if (rc == 0) {
        rc = make_row(&f, json_tree_root(tree), order, signature, out, err);
    }
    json_tree_free(tree);
    return rc;
}

/* ---- afterwards ---- */

/* Fills the zeroed @out with @settings, but with @handover as that member.
 * @handover may be NULL. */
static void rewrite(const char *iam, const struct json_node *settings,
                    const struct json_node *handover, struct device_row *out)
{
    struct json_writer w = json_write_start(&out->settings);

    copy_except(&w, settings, STRINGS("handover"));
    if (handover != nullptr) {
        device_copy_member(&w, handover);
    }
    json_write_finish(&w);
    device_row_derive_rights(out, device_may_read(iam));
}

void device_handover_inherit(const struct meta_device *old,
                             struct device_row *row)
{
    [[gnu::cleanup(facts_free)]] struct facts f = facts_of(old, nullptr);
    const struct json_node *handover = handover_of(f.settings, old->number);

    if (handover == nullptr || old->state != META_DEVICE_ENROLLED) {
        return;
    }
    struct json_tree *tree = json_tree_of((const char *)row->settings.data);
    struct device_row next = {};

    if (is_same_place(json_tree_root(tree), f.settings)) {
        rewrite((const char *)row->iam.data, json_tree_root(tree), handover,
                &next);
        device_row_free(row);
        *row = next;
    }
    json_tree_free(tree);
}

int device_handover_settle(struct request *r, struct meta_device *d,
                           const struct json_node *report, struct err *err)
{
    [[gnu::cleanup(facts_free)]] struct facts f = facts_of(d, nullptr);
    [[gnu::cleanup(device_row_free)]] struct device_row row = {};

    if (!handover_is_over(f.settings, d->number, report)) {
        return 0;
    }
    rewrite(d->policy, f.settings, nullptr, &row);
    const struct command_device next = {
        .name = bytes_of(d->name),
        .policy = bytes_of_buf(&row.iam),
        .settings = bytes_of_buf(&row.settings)};

    buf_clear(&r->command);
    device_row_command(d, &next, r->time_ms, &r->command);
    int rc = request_propose_wait(
        r, &(struct meta_proposal){.needs_local_copy = true}, err);

    buf_clear(&r->command);
    if (rc != 0) {
        return rc;
    }
    free(d->policy);
    free(d->settings);
    d->policy = mem_strdup((const char *)row.iam.data);
    d->settings = mem_strdup((const char *)row.settings.data);
    d->policy_len = row.iam.len;
    d->settings_len = row.settings.len;
    return 0;
}

/* ---- what the owners learn of each other ---- */

uint64_t device_handover_owned_since(const struct meta_device *d)
{
    [[gnu::cleanup(facts_free)]] struct facts f = facts_of(d, nullptr);

    return handover_owned_since(f.settings, d->number, f.report);
}

bool device_handover_keeps_former(const struct meta_device *d)
{
    [[gnu::cleanup(facts_free)]] struct facts f = facts_of(d, nullptr);

    return json_u64_or(f.report, "former_recordings", 0) != 0;
}

bool device_handover_defers(const struct meta_device *d,
                            const struct meta_order *o)
{
    [[gnu::cleanup(facts_free)]] struct facts f = facts_of(d, nullptr);
    const struct period reach = handover_reach(f.settings, d->number, f.report,
                                               o->created_ms, o->of_group);

    return !o->cancelled && reach.from_ms == PERIODS_TIME_MAX &&
           reach.to_ms == PERIODS_TIME_MAX;
}

bool device_handover_narrow(const struct meta_device *d, struct meta_order *o)
{
    [[gnu::cleanup(facts_free)]] struct facts f = facts_of(d, nullptr);
    const struct period reach = handover_reach(f.settings, d->number, f.report,
                                               o->created_ms, o->of_group);
    const uint64_t since_ms = larger_u64(o->since_ms, reach.from_ms);
    const uint64_t until_ms = smaller_u64(o->until_ms, reach.to_ms);
    const bool is_narrower = since_ms != o->since_ms || until_ms != o->until_ms;
    const bool is_empty = since_ms >= until_ms;

    /* A recording without a date may be anybody's. */
    if (is_empty || (o->of_group && reach.from_ms != 0 &&
                     device_handover_keeps_former(d))) {
        o->uncertain = false;
    }
    /* An order cannot have an empty period, but nothing is from 1970. */
    o->since_ms = is_empty ? 0 : since_ms;
    o->until_ms = is_empty ? 1 : until_ms;
    return is_narrower;
}

/* The reason of a failure can have the name of a bucket or an object. */
static bool names_former(const struct facts *f, const struct json_node *member)
{
    JSON_EACH (place, f->settings, HANDOVER_FORMER) {
        for (const char *const *part = STRINGS("bucket", "prefix");
             *part != nullptr; part++) {
            const char *text = json_text_or(place, *part, "");

            if (member->kind == JSON_STRING && *text != '\0' &&
                !json_is_text(f->settings, *part, text) &&
                strstr(member->text, text) != nullptr) {
                return true;
            }
        }
    }
    return false;
}

/* Until the device has confirmed, it reports on its former owner's data. */
static void put_own_report(const struct facts *f, struct buf *out)
{
    [[gnu::cleanup(buf_free)]] struct buf stripped = {};
    const bool is_formers = handover_is_unconfirmed(
        handover_state_of(f->settings, f->device->number, f->report));

    habit_strip(f->device->report, &stripped);
    struct json_tree *tree = json_tree_of((const char *)stripped.data);
    const struct json_node *report = json_tree_root(tree);
    struct json_writer w = json_write_start(out);

    for (const struct json_node *m = report != nullptr ? report->first
                                                       : nullptr;
         m != nullptr; m = m->next) {
        const bool is_own =
            !is_formers || names_have(STRINGS("version", "handover_refused",
                                              "handover_reason"),
                                      m->name);

        if (is_own && !names_former(f, m)) {
            device_copy_member(&w, m);
        }
    }
    json_write_finish(&w);
    json_tree_free(tree);
}

bool device_handover_conceal(const struct meta_device *d,
                             struct device_row *row, struct buf *report)
{
    [[gnu::cleanup(facts_free)]] struct facts f = facts_of(d, nullptr);

    if (json_first(f.settings, HANDOVER_FORMER) == nullptr) {
        return false;
    }
    rewrite(d->policy, f.settings, nullptr, row);
    if (f.report != nullptr) {
        put_own_report(&f, report);
    } else {
        buf_str(report, "null");
    }
    return true;
}

/* ---- older agents ---- */

void device_handover_put_settings(const struct meta_device *d,
                                  const char *user_agent, struct buf *out)
{
    const struct agent_release agent = agent_release_named(user_agent);

    if (agent.name[0] == '\0' || !release_is_newer(FIRST_AGENT, agent.name) ||
        !handover_is_unconfirmed(device_handover_state(d))) {
        buf_append(out, d->settings, d->settings_len);
        return;
    }
    struct json_tree *settings = json_tree_of(d->settings);
    struct json_writer w = json_write_start(out);

    copy_except(&w, json_tree_root(settings), STRINGS("policy"));
    json_write_finish(&w);
    json_tree_free(settings);
}
