/* Devices: GET, POST and DELETE of /-/devices, and POST of /-/devices/revoke.
 * POST takes a JSON object with the device's name, and its terms
 * (gateway/edge/device_terms.h), a group whose defaults apply, or a patch of
 * its present terms in "merge". The answer holds the code with which the device
 * enrols, once.
 */
#include "gateway/admin/devices/admin_devices.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "cluster/identity.h"
#include "crypto/digest.h"
#include "crypto/tls/pki.h"
#include "fleet/ended.h"
#include "fleet/habit.h"
#include "fleet/obedience.h"
#include "gateway/access/device_rights.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/devices/enrolment_notices.h"
#include "gateway/edge/device_handover.h"
#include "gateway/edge/device_policy.h"
#include "gateway/edge/device_prefix.h"
#include "gateway/edge/device_terms.h"
#include "gateway/edge/fleet_state.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "gateway/s3/recordings/device_erasures.h"
#include "gateway/s3/sealed/edge_seal_mode.h"
#include "meta/command/revision.h"
#include "meta/tables/devices/command_device.h"
#include "meta/tables/devices/meta_claim.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_device_walk.h"
#include "store/erase/erase_numbers.h"
#include "store/store.h"

#define PAGE 1000

/* ---- shared with the other operations on devices ---- */

int admin_device_error(struct request *r, int rc, const struct err *err)
{
    if (rc == ERR_DENIED) {
        r->rule = AUDIT_BY_NOBODY;
        return admin_refuse(r, S3_AccessDenied, "%s", err->text);
    }
    return admin_show_error(r, rc == ERR_LIMIT ? ERR_BAD_INPUT : rc, err);
}

int admin_device_code(struct store *store, struct pki_token *code,
                      uint8_t *hash, struct err *err)
{
    struct identity id;
    struct pki_cert ca;
    int rc = identity_load(store->options->data, &id, err);

    if (rc != 0) {
        return rc;
    }
    if (id.ca_cert.len == 0) {
        rc = err_set(err, ERR_PRECONDITION,
                     "devices need the cluster's own certificate authority: "
                     "start the server with --tls auto");
    } else {
        rc = pki_cert_read(id.ca_cert.data, id.ca_cert.len, &ca, err);
    }
    if (rc == 0) {
        pki_token_new(ca.fingerprint, code);
        digest_of(DIGEST_SHA256, code->secret, sizeof code->secret, hash);
    }
    identity_free(&id);
    return rc;
}

void admin_device_code_json(struct json_writer *w, const char *name,
                            const struct pki_token *code, uint64_t expires_ms,
                            bool enrolled)
{
    char text[PKI_TOKEN_TEXT];

    pki_code_format(code, text);
    json_write_text(w, "name", name);
    json_write_text(w, "code", text);
    json_write_bool(w, "enrolled", enrolled);
    json_write_u64(w, "expires_ms", expires_ms);
    mem_wipe(text, sizeof text);
}

/* ---- adding ---- */

struct asked {
    const char *name;
    const char *group;         /* NULL: as before */
    const char *sealed_prefix; /* in a group that seals names; otherwise "" */
    uint64_t expires_ms;
    bool has_terms; /* otherwise the group's defaults apply */
    struct device_terms terms;
    const struct json_node *patch; /* instead of both; or NULL */
    struct ended *ended;
};

static int read_asked(struct request *r, struct asked *a, struct err *err)
{
    int rc = 0;

    *a = (struct asked){
        .name = admin_member_text(r, "name", ""),
        .group = admin_member_text(r, "group", NULL),
        .patch = admin_member(r, "merge"),
        .sealed_prefix = admin_member_text(r, "sealed_prefix", ""),
        .expires_ms = admin_member_number(r, "expires_ms")};
    device_terms_init(&a->terms);
    for (const struct json_node *m = r->body->first; m != NULL && rc == 0;
         m = m->next) {
        if (!names_have(STRINGS("name", "group", "merge", "sealed_prefix",
                                "expires_ms"),
                        m->name)) {
            a->has_terms = true;
            rc = device_terms_take(&a->terms, m, err);
        }
    }
    if (rc == 0) {
        rc = device_name_check("name", a->name, err);
    }
    /* A device has the rights of its terms, which can name any bucket. */
    if (rc == 0 && (a->has_terms || a->patch != NULL || a->group == NULL)) {
        rc = admin_device_require_all(
            r, "group: a device with other settings than its group's", err);
    }
    if (rc == 0 && a->patch != NULL) {
        bool alone =
            !a->has_terms && a->group == NULL && *a->sealed_prefix == '\0';

        return alone ? 0 : err_set(err, ERR_BAD_INPUT, ADMIN_MERGE_ALONE);
    }
    a->has_terms = a->has_terms || a->group == NULL;
    if (rc == 0 && a->has_terms && *a->sealed_prefix != '\0') {
        rc = err_set(err, ERR_BAD_INPUT,
                     "sealed_prefix: applies only with a group's defaults");
    }
    return rc == 0 && a->has_terms
               ? device_terms_check(r->store, &a->terms, err)
               : rc;
}

/* A device that is enrolled again keeps its policy and, by default, its group.
 */
static int make_row(struct store *store, const struct asked *a,
                    const struct meta_device_group *group, const char *settings,
                    struct device_row *row, struct err *err)
{
    struct json_tree *tree = json_tree_of(settings);
    const struct json_node *old = json_tree_root(tree);
    const struct json_node *policy = json_at(old, "policy");
    int rc =
        a->has_terms
            ? device_row_make(
                  store, &a->terms,
                  a->group != NULL ? a->group : json_text_or(old, "group", ""),
                  policy, row, err)
            : device_row_of_group(store, group, a->name, a->sealed_prefix,
                                  policy, row, err);

    json_tree_free(tree);
    return rc;
}

static int make_patched_row(struct store *store, const struct asked *a,
                            const struct meta_device *old,
                            struct device_row *row, struct err *err)
{
    char *terms = device_terms_of(old->policy, old->settings);
    struct json_tree *settings = json_tree_of(old->settings);
    const struct json_node *kept = json_tree_root(settings);
    struct device_terms merged;
    struct json_tree *tree = NULL;
    int rc = device_terms_merge(terms, a->patch, &tree, &merged, err);

    if (rc == 0) {
        rc = device_terms_check(store, &merged, err);
    }
    if (rc == 0) {
        rc = device_row_make(store, &merged, json_text_or(kept, "group", ""),
                             json_at(kept, "policy"), row, err);
    }
    json_tree_free(settings);
    json_tree_free(tree);
    free(terms);
    return rc;
}

static void note_ended(struct ended *e, const struct meta_device *old,
                       const struct device_row *row)
{
    char *before = device_terms_of(old->policy, old->settings);
    char *after = device_terms_of((const char *)row->iam.data,
                                  (const char *)row->settings.data);

    ended_compare(e, old->name, before, after);
    free(before);
    free(after);
}

/* A device and a group of one name have the same prefix by default. */
static int check_namesake(struct store *store, const struct asked *a,
                          struct err *err)
{
    struct meta_device_group g = {.defaults = NULL};
    int rc = meta_device_group_get(store->meta, a->name, &g, err);
    struct json_tree *its = json_tree_of(g.defaults);

    if (rc == 0 &&
        json_is_text(json_tree_root(its), "bucket", a->terms.bucket) &&
        json_is_text(json_tree_root(its), "prefix", a->terms.prefix)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "prefix: the device could change all objects of the group "
                     "of its name; use that group, or another prefix");
    }
    json_tree_free(its);
    meta_device_group_free(&g);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static bool stays(const struct meta_device *old, const struct device_row *row)
{
    struct json_tree *tree = json_tree_of((const char *)row->settings.data);
    const struct json_node *next = json_tree_root(tree);
    bool same =
        device_setting_is(old, "bucket", json_text_or(next, "bucket", "")) &&
        device_setting_is(old, "prefix", json_text_or(next, "prefix", ""));

    json_tree_free(tree);
    return same;
}

/* Erasures find a device by its bucket and prefix, so recordings that moved
 * with it would escape them. */
static int check_move(struct store *store, const struct meta_device *old,
                      const struct device_row *row, struct err *err)
{
    uint64_t id = 0;
    int rc =
        stays(old, row) ? 0 : device_erasures_unfinished(store, old, &id, err);

    if (rc != 0 || id == 0) {
        return rc;
    }
    return err_set(err, ERR_PRECONDITION,
                   "name: %s may still keep recordings that erasure %llu "
                   "covers, so its bucket and prefix cannot change; wait until "
                   "it has erased them, or wipe the device and remove it",
                   old->name, (unsigned long long)id);
}

static int propose_row(struct request *r, const struct asked *a,
                       const struct meta_device *old,
                       const struct device_row *row, const uint8_t *code_hash,
                       struct err *err)
{
    const char *settings = (const char *)row->settings.data;
    const struct command_device d = {
        bytes_of(a->name), bytes_of((const char *)row->iam.data),
        bytes_of(settings), code_hash, r->time_ms + a->expires_ms};
    const bool lives = old != nullptr && old->state != META_DEVICE_REVOKED;
    /* A living device may keep its place, with whomever it shares that. */
    const bool moves = !lives || !stays(old, row);
    int rc =
        moves ? device_prefix_validate(r->store, a->name, settings, err) : 0;

    if (rc != 0) {
        return rc;
    }
    device_row_command(old, &d, r->time_ms, &r->command);
    if (old == nullptr) {
        revision_add(&r->command, meta_format(r->store->meta),
                     REVISION_OF({}, {}));
    }
    rc = request_propose_wait(r, nullptr, err);
    buf_clear(&r->command);
    if (rc != 0) {
        return rc == ERR_PRECONDITION || rc == ERR_NOT_FOUND ? ERR_BUSY : rc;
    }
    return moves ? device_prefix_confirm(r, a->name, settings,
                                         lives ? old : nullptr, err)
                 : 0;
}

/* Returns ERR_BUSY if another request changed the device meanwhile. */
static int store_device(struct request *r, const struct asked *a,
                        const struct meta_device_group *group,
                        const uint8_t *code_hash, bool *enrolled,
                        struct err *err)
{
    struct meta_device old = {.settings = NULL};
    struct device_row row = {{0}, {0}};
    int rc = meta_device_get(r->store->meta, a->name, &old, err);
    bool exists = rc == 0;

    *enrolled = exists && old.state == META_DEVICE_ENROLLED;
    if (exists &&
        (admin_boolean(r, "new") || !admin_device_is_covered(r, &old))) {
        rc = err_set(err, ERR_PRECONDITION,
                     "name: the device %s already exists", a->name);
    } else if (a->patch != NULL) {
        rc = exists ? make_patched_row(r->store, a, &old, &row, err)
                    : err_wrap(err, rc, "%s", a->name);
    } else if (exists || rc == ERR_NOT_FOUND) {
        rc = make_row(r->store, a, group, exists ? old.settings : "{}", &row,
                      err);
    }
    if (rc == 0 && exists && a->group != NULL) {
        rc = device_policy_check_agents(
            r, &old, &(struct device_change){.group = a->group}, err);
    }
    if (rc == 0 && exists) {
        rc = device_handover_validate_idle(&old, err);
    }
    if (rc == 0 && exists) {
        edge_seal_mode_inherit(&old, &row.settings);
        device_handover_inherit(&old, &row);
        rc = check_move(r->store, &old, &row, err);
    }
    rc = rc == 0 && !exists ? device_name_check_new(a->name, err) : rc;
    rc = rc == 0 && !exists ? check_namesake(r->store, a, err) : rc;
    if (rc == 0) {
        rc = propose_row(r, a, exists ? &old : nullptr, &row, code_hash, err);
    }
    if (rc == 0 && exists) {
        note_ended(a->ended, &old, &row);
    }
    if (rc == 0) {
        char *terms = device_terms_of((const char *)row.iam.data,
                                      (const char *)row.settings.data);

        enrolment_notices(r, terms);
        free(terms);
    }
    device_row_free(&row);
    meta_device_free(&old);
    return rc;
}

static int add_device(struct request *r, const struct asked *a,
                      const struct meta_device_group *group, struct err *err)
{
    uint8_t hash[DIGEST_MAX];
    struct pki_token code;
    bool enrolled = false;
    int rc = admin_device_code(r->store, &code, hash, err);

    if (rc != 0) {
        return rc;
    }
    for (unsigned i = 0; revision_retry_if(i, rc == ERR_BUSY, &rc, err); i++) {
        rc = store_device(r, a, group, hash, &enrolled, err);
    }
    /* The policy is in place before anybody has the code. */
    if (rc == 0) {
        rc = device_policy_renew(r, a->name, a->ended, err);
    }
    if (rc == 0) {
        admin_device_code_json(r->json, a->name, &code,
                               r->time_ms + a->expires_ms, enrolled);
    }
    mem_wipe(&code, sizeof code);
    return rc;
}

int admin_device_put(struct request *r, struct err *err)
{
    struct meta_device_group group = {.policy = NULL};
    struct asked a;
    int rc = read_asked(r, &a, err);
    struct ended ended = {.only_removals = a.patch != NULL};

    a.ended = &ended;
    if (rc == 0 && a.group != NULL) {
        rc = admin_device_group_find(r, a.group, &group, err);
    }
    rc = rc == 0 ? add_device(r, &a, &group, err) : rc;
    ended_finish(&ended, r->json);
    meta_device_group_free(&group);
    return admin_device_error(r, rc, err);
}

/* ---- showing ---- */

static const char *state_name(enum meta_device_state state)
{
    return state == META_DEVICE_NEW        ? "new"
           : state == META_DEVICE_ENROLLED ? "enrolled"
                                           : "revoked";
}

static const char *policy_state(const struct meta_device *d)
{
    struct json_tree *settings = json_tree_of(d->settings);
    struct json_tree *report = json_tree_of(d->report);
    enum obedience o = obedience_of(json_at(json_tree_root(settings), "policy"),
                                    json_tree_root(report));

    json_tree_free(settings);
    json_tree_free(report);
    return o == OBEDIENCE_CURRENT  ? "current"
           : o == OBEDIENCE_BEHIND ? "behind"
                                   : "foreign";
}

static void device_json(struct request *r, const struct meta_device *d,
                        bool sees_all, const struct meta_claims *claims)
{
    static const char *const handover_states[] = {
        [HANDOVER_NONE] = "none",
        [HANDOVER_CHANGING] = "changing",
        [HANDOVER_REFUSED] = "refused",
        [HANDOVER_DONE] = "done"};
    char key[2 * META_FINGERPRINT + 1];
    struct json_writer *w = r->json;
    [[gnu::cleanup(device_row_free)]] struct device_row own = {};
    [[gnu::cleanup(buf_free)]] struct buf report = {};
    const bool conceals =
        !sees_all && device_handover_conceal(d, &own, &report);

    if (!conceals) {
        habit_strip(d->report != NULL ? d->report : "null", &report);
    }
    json_write_object(w, NULL);
    json_write_text(w, "name", d->name);
    json_write_text(
        w, "key_sha256",
        d->number != 0 ? text_hex(d->fingerprint, META_FINGERPRINT, key) : "");
    json_write_u64(w, "number", d->number);
    json_write_text(w, "state", state_name(d->state));
    json_write_u64(w, "created_ms", d->created_ms);
    json_write_u64(w, "enrolled_ms", d->enrolled_ms);
    json_write_u64(w, "code_expires_ms", d->code_expires_ms);
    json_write_u64(w, "seen_ms", d->seen_ms);
    json_write_u64(w, "overdue_after_ms", fleet_overdue_after_ms(d));
    json_write_bool(w, "overdue", fleet_is_overdue(d, r->time_ms));
    json_write_u64(w, "floor",
                   meta_device_floor(r->store->meta, d->number, d->floor));
    admin_device_claims_json(r, meta_claims_of(claims, d->name));
    json_write_text(w, "policy", conceals ? (char *)own.iam.data : d->policy);
    json_write_text(w, "policy_state", policy_state(d));
    json_write_text(w, "handover_state",
                    handover_states[device_handover_state(d)]);
    json_write_raw(w, "settings", "%s",
                   conceals ? (char *)own.settings.data : d->settings);
    buf_append(json_write_value(w, "report"), report.data, report.len);
    json_write_end(w);
}

/* Appends up to @max devices after @from; with a @group, only its members. */
static int put_devices(struct request *r, const char *from, const char *group,
                       size_t max, const struct meta_claims *claims,
                       struct err *err)
{
    struct device_walk walk = device_walk(r->store->meta, err);
    const bool sees_all = device_rights_cover_all(r, nullptr);
    const struct meta_device *d;

    walk.after = from;
    walk.page_max = group == NULL && sees_all ? max : PAGE;
    while (max > 0 && (d = device_walk_next(&walk)) != NULL) {
        if ((group == NULL || device_setting_is(d, "group", group)) &&
            (sees_all || admin_device_is_covered(r, d))) {
            device_json(r, d, sees_all, claims);
            max--;
        }
    }
    return device_walk_close(&walk);
}

/* A removal also shuts a device out, so nothing here may prevent it. */
static void warn_of_removal(struct request *r, const char *name)
{
    [[gnu::cleanup(meta_device_free)]] struct meta_device d = {};
    [[gnu::cleanup(buf_free)]] struct buf which = {};
    struct erase_numbers ids = {};
    struct err err = {};
    int rc = meta_device_get(r->store->meta, name, &d, &err);

    if (rc == 0) {
        rc = device_erasures_all_unfinished(r->store, &d, &ids, &err);
    }
    if (rc != 0 && rc != ERR_NOT_FOUND) {
        notices_add(r, "it is unknown whether %s has finished its erasures: %s",
                    name, err.text);
    }
    if (rc != 0 || ids.count == 0) {
        return;
    }
    erase_numbers_text(&ids, &which);
    notices_add(r,
                "the device %s may still keep recordings that %s cover%s, and "
                "no receipt names a removed device; wipe it, or enrol it again "
                "with the same name, bucket and prefix",
                name, (const char *)which.data, ids.count == 1 ? "s" : "");
}

/* Lists up to ?max devices after ?after, of ?group if given; or only ?name. */
int admin_devices(struct request *r, struct err *err)
{
    const char *name = admin_param(r, "name");
    const char *in = admin_param(r, "group");
    struct meta_device_group group = {.policy = NULL};
    struct meta_device one = {.policy = NULL};
    [[gnu::cleanup(meta_claims_free)]] struct meta_claims claims = {};
    uint64_t max = admin_number(r, "max");
    int rc;

    rc = name != NULL ? admin_device_find(r, name, &one, err)
         : in != NULL ? admin_device_group_find(r, in, &group, err)
                      : 0;
    if (rc == 0) {
        rc = meta_claims_read(r->store->meta, name, r->time_ms, &claims, err);
    }
    if (rc == 0 && admin_boolean(r, "removal")) {
        warn_of_removal(r, name);
    }
    json_write_u64(r->json, "now_ms", r->time_ms);
    json_write_array(r->json, "devices");
    if (rc == 0 && name != NULL) {
        if (in == NULL || device_setting_is(&one, "group", in)) {
            device_json(r, &one, device_rights_cover_all(r, nullptr), &claims);
        }
    } else if (rc == 0) {
        rc =
            put_devices(r, admin_param_text(r, "after"), in, max, &claims, err);
    }
    meta_device_free(&one);
    meta_device_group_free(&group);
    return admin_device_error(r, rc, err);
}

static bool is_group_covered(void *r, const char *group)
{
    return device_rights_cover(r, nullptr, group);
}

int admin_device_metrics(struct request *r, struct err *err)
{
    int rc = fleet_metrics_of(r->store, r->time_ms, &r->reply_body,
                              is_group_covered, r, err);

    return rc != 0 ? rc : admin_reply_raw(r, "text/plain; version=0.0.4");
}

/* ---- ending ---- */

/* Whoever has the right on all devices can shut one out without reading it. */
static int validate_target(struct request *r, const char *name, struct err *err)
{
    [[gnu::cleanup(meta_device_free)]] struct meta_device d = {};
    int rc = device_name_check("name", name, err);

    if (rc != 0 || device_rights_cover_all(r, nullptr)) {
        return rc;
    }
    return admin_device_find(r, name, &d, err);
}

int admin_device_revoke(struct request *r, struct err *err)
{
    const char *name = admin_param_text(r, "name");
    int rc = validate_target(r, name, err);

    if (rc != 0) {
        return admin_device_error(r, rc, err);
    }
    COMMAND(&r->command, DEVICE_REVOKE, .name = bytes_of(name),
            .time_ms = r->time_ms);
    return admin_propose(r, name);
}

int admin_device_remove(struct request *r, struct err *err)
{
    const char *name = admin_param_text(r, "name");
    int rc = validate_target(r, name, err);

    if (rc != 0) {
        return admin_device_error(r, rc, err);
    }
    warn_of_removal(r, name);
    COMMAND(&r->command, DEVICE_REMOVE, .name = bytes_of(name));
    return admin_propose(r, name);
}
