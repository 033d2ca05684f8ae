/* How a device becomes one: POST of /-/edge/v1/enroll, and of /-/edge/v1/renew.
 *
 * A code is a secret of 128 bits that an operator gave (admin_devices.c). It is
 * looked up before anything is proposed, so that guesses cost no writes. Who
 * asks again by the key that the code was used with gets the same answer: the
 * first may have been lost, and the certificate is of use only to who has the
 * key. Renewal is safe to repeat, too, as long as the key stays; by a new key
 * the old certificate ends at once.
 *
 * The code of a group (admin_device_groups.c) creates a device each time, with
 * the name that the device asks for. It never replaces an existing device, but
 * leaves a claim to its name (device_claim.h).
 */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/ca_cert.h"
#include "crypto/digest.h"
#include "crypto/tls/pki.h"
#include "fleet/agent_needs.h"
#include "fleet/enrolment.h"
#include "fleet/former_policy.h"
#include "fleet/key_id.h"
#include "gateway/access/edge_auth.h"
#include "gateway/edge/device_claim.h"
#include "gateway/edge/device_handover.h"
#include "gateway/edge/device_parcel.h"
#include "gateway/edge/device_policy.h"
#include "gateway/edge/device_prefix.h"
#include "gateway/edge/device_terms.h"
#include "gateway/edge/former_erasures.h"
#include "gateway/edge/former_redaction.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "gateway/s3/sealed/edge_open.h"
#include "gateway/tls_auto.h"
#include "meta/command/revision.h"
#include "meta/tables/devices/command_device.h"
#include "meta/tables/devices/meta_device.h"
#include "store/identity/access.h"

#define NAME_KEY_BYTES 6 /* of the key, in the default name of a device */

struct asked {
    struct json_tree *tree;
    const char *code, *request;
    const char *name;                  /* for the code of a group; may be "" */
    const char *sealed_prefix;         /* likewise, if the group seals names */
    const struct json_node *sealed_to; /* the keys of its backlog, or NULL */
    struct agent_release agent;
    uint8_t code_hash[DIGEST_MAX];
    uint8_t key[PKI_FINGERPRINT]; /* of the request */
};

static bool fail(struct request *r, int code, const struct err *err)
{
    edge_error(r, s3_error_status(s3_error_of(code)), "%s", err->text);
    return false;
}

static bool read_code(struct request *r, struct asked *a)
{
    uint8_t secret[PKI_TOKEN_SECRET];

    if (!pki_secret_parse(a->code, secret)) {
        edge_error(r, 400,
                   "code: must be the last %d characters of an enrolment code",
                   PKI_SECRET_TEXT - 1);
        return false;
    }
    digest_of(DIGEST_SHA256, secret, sizeof secret, a->code_hash);
    mem_wipe(secret, sizeof secret);
    return true;
}

/* Returns false if an error reply was already sent. Free a->tree. */
static bool read_asked(struct request *r, bool enrols, struct asked *a)
{
    static const char begin[] = "-----BEGIN CERTIFICATE REQUEST-----";
    struct err err = {{0}};

    *a = (struct asked){.tree = NULL};
    if (json_tree_read(r->document.data, r->document.len, &a->tree, &err) !=
        0) {
        edge_error(r, 400, "%s", err.text);
        return false;
    }
    a->code = json_text_or(json_tree_root(a->tree), "code", "");
    a->request = json_text_or(json_tree_root(a->tree), "request", "");
    a->name = json_text_or(json_tree_root(a->tree), "name", "");
    a->sealed_prefix =
        json_text_or(json_tree_root(a->tree), "sealed_prefix", "");
    a->agent = agent_release_at_most(request_header(r, "user-agent"));
    a->sealed_to = json_at(json_tree_root(a->tree), "sealed_to");
    if (a->sealed_to != NULL && (a->sealed_to->kind != JSON_ARRAY ||
                                 a->sealed_to->count > KEY_IDS_MAX)) {
        edge_error(r, 400, "sealed_to: must be a list of at most %d key ids",
                   KEY_IDS_MAX);
        return false;
    }
    if (enrols && !read_code(r, a)) {
        return false;
    }
    if (!text_starts(a->request, begin) ||
        pki_key_fingerprint(a->request, strlen(a->request), a->key, &err) !=
            0) {
        edge_error(r, 400, "request: %s",
                   err.text[0] != '\0'
                       ? err.text
                       : "is not a certificate request in PEM form");
        return false;
    }
    return true;
}

/* ---- answering ---- */

static int certify(struct request *r, const struct asked *a, uint64_t device,
                   struct buf *cert, struct err *err)
{
    int rc = tls_auto_issue_device(r->gateway->tls, a->request,
                                   strlen(a->request), device, cert, err);

    if (rc == 0) {
        buf_char(cert, '\0');
        log_errf(LOG_INFO, "certificate given", "to device %llu",
                 (unsigned long long)device);
    }
    return rc;
}

/* Tells the device which keys of its backlog this store has. Says nothing if
 * that cannot be known now. */
static void put_opens(struct request *r, const struct asked *a,
                      struct json_writer *w)
{
    struct buf opens = {0};
    bool known = a->sealed_to != NULL;

    JSON_EACH (item, a->sealed_to, "") {
        enum edge_key_state state;
        struct key_id id = {""};

        json_copy_text(item, "", id.text, sizeof id.text);
        state = edge_open_key_state(r->store, id.text);
        known = known && state != EDGE_KEY_UNAVAILABLE;
        if (state == EDGE_KEY_HELD) {
            key_id_append(&opens, id);
        }
    }
    if (known) {
        json_write_text(w, "opens", opens.len > 0 ? (char *)opens.data : "");
    }
    buf_free(&opens);
}

/* The settings of @d may name keys that its group's parcel has retired, so the
 * device needs that parcel before it seals anything. One that is unreadable for
 * good must not stop all enrolments. */
static int find_parcel(struct store *store, const struct meta_device *d,
                       struct parcel *out, struct err *err)
{
    struct parcel_offers offers = {.count = 0};
    int rc = device_parcels_of(store, d, &offers, err);

    if (rc == 0) {
        rc = device_parcel_load_first(store, &offers, d->name, out, err);
        if (rc != ERR_UNAVAILABLE && rc != ERR_TIMEOUT && rc != ERR_BUSY) {
            rc = 0;
        }
    }
    device_parcels_free(&offers);
    return rc;
}

static void answer(struct request *r, const struct asked *a,
                   struct meta_device *d)
{
    struct json_writer w;
    struct buf cert = {0};
    struct err err = {{0}};
    struct parcel parcel = {.serial = 0};
    /* No new key gets a certificate with rights at a former owner's place. */
    int rc = device_handover_settle(r, d, nullptr, &err);

    if (rc == 0) {
        rc = former_redaction_keep(
            r, d, json_at(json_tree_root(a->tree), FORMER_POLICY), &err);
    }
    if (rc == 0) {
        rc = find_parcel(r->store, d, &parcel, &err);
    }
    if (rc == 0) {
        rc = certify(r, a, d->number, &cert, &err);
    }
    if (rc != 0) {
        parcel_free(&parcel);
        fail(r, rc, &err);
        return;
    }
    w = json_write_start(&r->reply_body);
    json_write_text(&w, "device", d->name);
    json_write_u64(&w, "number", d->number);
    json_write_text(&w, "certificate", (const char *)cert.data);
    json_write_text(&w, "ca",
                    (const char *)tls_auto_ca(r->gateway->tls)->pem.data);
    json_write_raw(&w, "settings", "%s",
                   d->settings_len > 0 ? d->settings : "{}");
    put_opens(r, a, &w);
    former_erasures_write(r->store, r->gateway->tls, d,
                          json_at(json_tree_root(a->tree), "former"), &w);
    if (parcel.recipient_count > 0) {
        json_write_text(&w, "parcel", parcel.text);
    }
    parcel_free(&parcel);
    reply_json_finish(r, 200, &w);
    buf_free(&cert);
}

/* ---- enrolment ---- */

/* Answers with the device @name, once its policy is up to date. */
static void answer_enrolled(struct request *r, const struct asked *a,
                            const char *name)
{
    struct meta_device d = {.policy = NULL};
    struct err err = {{0}};
    int rc = device_policy_renew(r, name, NULL, &err);

    if (rc == 0) {
        rc = meta_device_get(r->store->meta, name, &d, &err);
    }
    if (rc == 0 && memcmp(d.fingerprint, a->key, sizeof a->key) != 0) {
        rc = err_set(&err, ERR_DENIED,
                     "%s is now enrolled with a different key", name);
    }
    if (rc == 0) {
        answer(r, a, &d);
    } else {
        fail(r, rc, &err);
    }
    meta_device_free(&d);
}

/* Refuses with the reason @why, unless the key belongs to an enrolled device:
 * then the answer to its first request was lost. */
static void answer_again(struct request *r, const struct asked *a,
                         const char *why)
{
    struct meta_device d = {.policy = NULL};
    struct err err = {{0}};
    int rc = meta_device_by_key(r->store->meta, a->key, &d, &err);

    if (rc == 0 && d.state == META_DEVICE_ENROLLED) {
        answer_enrolled(r, a, d.name);
    } else if (rc == 0 || rc == ERR_NOT_FOUND) {
        edge_error(r, 403, "%s", why);
    } else {
        fail(r, rc, &err);
    }
    meta_device_free(&d);
}

#define EXPIRED "the enrolment code has expired: ask for a new one"
#define KEY_TAKEN ENROLMENT_KEY_TAKEN ": create a new key"

static void refuse(struct request *r, const struct asked *a, int rc,
                   const struct err *err)
{
    switch (rc) {
        case ERR_NOT_FOUND:
            answer_again(r, a,
                         "the enrolment code is not known, or was already "
                         "used: ask for a new one");
            break;
        case ERR_TIMEOUT:
            edge_error(r, 403, EXPIRED);
            break;
        case ERR_EXISTS:
            edge_error(r, 403, KEY_TAKEN);
            break;
        default:
            fail(r, rc, err);
    }
}

/* Returns ERR_DENIED if the store would take no object from this agent. */
static int check_need(const char *device, struct agent_need need,
                      struct err *err)
{
    if (need.fit != AGENT_LEAKS) {
        return 0;
    }
    return err_set(
        err, ERR_DENIED,
        "%s: the agent is too old for its policy: " AGENT_NEED_FORMAT, device,
        AGENT_NEED_ARGS(need));
}

static int check_agent(struct meta *m, const struct asked *a, struct err *err)
{
    struct meta_device d = {.policy = NULL};
    int rc = meta_device_by_code(m, a->code_hash, &d, err);

    if (rc == 0) {
        rc = check_need(d.name, agent_need_of_settings(a->agent, d.settings),
                        err);
    }
    meta_device_free(&d);
    return rc;
}

/* The code is that of one device, and expires at @expires_ms. */
static void enroll(struct request *r, const struct asked *a,
                   uint64_t expires_ms)
{
    struct meta *m = r->store->meta;
    struct meta_proposal made = {.needs_local_copy = true};
    struct meta_device d = {.policy = NULL};
    struct err err = {{0}};
    int rc = expires_ms > r->time_ms ? check_agent(m, a, &err) : ERR_TIMEOUT;

    if (rc == 0) {
        COMMAND(&r->command, DEVICE_ENROLL, .code_hash = a->code_hash,
                .fingerprint = a->key, .time_ms = r->time_ms);
        rc = request_propose_wait(r, &made, &err);
    }
    if (rc == 0) {
        rc = meta_device_local(m, made.body, &d, &err);
        /* ERR_NOT_FOUND would mean that the code is unknown. */
        rc = rc == ERR_NOT_FOUND ? ERR_UNAVAILABLE : rc;
    }
    if (rc == 0) {
        log_errf(LOG_INFO, "device enrolled", "%s, number %llu", d.name,
                 (unsigned long long)d.number);
        answer(r, a, &d);
    } else {
        refuse(r, a, rc, &err);
    }
    meta_device_free(&d);
}

/* ---- enrolment into a group ---- */

/* By default a device is named after its group and its key. */
static int choose_name(const struct asked *a, const char *group,
                       char out[META_DEVICE_MAX + 1], struct err *err)
{
    char hex[2 * NAME_KEY_BYTES + 1];

    if (*a->name == '\0') {
        snprintf(out, META_DEVICE_MAX + 1, "%.*s-%s",
                 META_DEVICE_MAX - (int)sizeof hex, group,
                 text_hex(a->key, NAME_KEY_BYTES, hex));
        return 0;
    }
    if (*a->name == '.') { /* ".." would become a folder in its keys */
        return err_set(err, ERR_BAD_INPUT, "name: must not begin with a dot");
    }
    snprintf(out, META_DEVICE_MAX + 1, "%s", a->name);
    return device_name_check("name", a->name, err);
}

static int propose_join(struct request *r, const struct asked *a,
                        const struct meta_device_group *g, const char *name,
                        struct err *err)
{
    struct device_row row = {{0}, {0}};
    int rc = device_row_of_group(r->store, g, name, a->sealed_prefix, NULL,
                                 &row, err);

    if (rc == 0) {
        rc = device_prefix_validate(r->store, name,
                                    (const char *)row.settings.data, err);
    }
    if (rc == 0) {
        buf_clear(&r->command);
        COMMAND(&r->command, DEVICE_JOIN, .name = bytes_of(name),
                .policy = bytes_of((const char *)row.iam.data),
                .settings = bytes_of((const char *)row.settings.data),
                .code_hash = a->code_hash, .fingerprint = a->key,
                .time_ms = r->time_ms);
        rc = request_propose_wait(r, NULL, err);
    }
    if (rc == 0) {
        rc = device_prefix_confirm(r, name, (const char *)row.settings.data,
                                   nullptr, err);
    }
    device_row_free(&row);
    return rc;
}

/* Only the device can seal the name of its folder, so it is told what to seal.
 * An agent that cannot do that shows the error. */
static void ask_for_prefix(struct request *r, const struct meta_device_group *g,
                           const char *name)
{
    struct json_tree *defaults = json_tree_of(g->defaults);
    struct json_writer w = json_write_start(&r->reply_body);

    json_write_text(&w, "error",
                    "the group seals the names of objects: copy the whole "
                    "code, and use an agent newer than release 0.2.0");
    json_write_text(&w, "group_prefix",
                    json_text_or(json_tree_root(defaults), "prefix", ""));
    json_write_text(&w, "device", name);
    reply_json_finish(r, 428, &w);
    json_tree_free(defaults);
}

/* Returns ERR_PRECONDITION if another machine took the name meanwhile. It has
 * replied if it returns 0. */
static int admit(struct request *r, const struct asked *a,
                 const struct meta_device_group *g, const char *name,
                 struct err *err)
{
    [[gnu::cleanup(meta_device_free)]] struct meta_device d = {};
    int rc = meta_device_get(r->store->meta, name, &d, err);
    const bool is_known = rc == 0;

    if (!is_known && rc != ERR_NOT_FOUND) {
        return rc;
    }
    if (is_known && memcmp(d.fingerprint, a->key, sizeof a->key) == 0) {
        return ERR_EXISTS;
    }
    if (!is_known && g->code_uses == 0) {
        return ERR_LIMIT;
    }
    rc = check_need(name,
                    is_known
                        ? agent_need_of_settings(a->agent, d.settings)
                        : agent_need_of_policy(a->agent, g->policy, nullptr),
                    err);
    if (rc != 0) {
        return rc;
    }
    if (*a->sealed_prefix == '\0' && device_group_seals_names(g)) {
        ask_for_prefix(r, g, name);
        return 0;
    }
    if (is_known) {
        const struct device_claimant who = {a->code_hash, a->key,
                                            a->sealed_prefix};

        return device_claim_answer(r, &d, &who, err);
    }
    rc = propose_join(r, a, g, name, err);
    if (rc == 0) {
        log_errf(LOG_INFO, "device enrolled", "%s, in group %s", name, g->name);
        answer_enrolled(r, a, name);
    }
    return rc;
}

static void join(struct request *r, const struct asked *a,
                 const struct meta_device_group *g)
{
    char name[META_DEVICE_MAX + 1];
    struct err err = {{0}};
    int rc = choose_name(a, g->name, name, &err);

    if (g->code_expires_ms <= r->time_ms) {
        answer_again(r, a, EXPIRED);
        return;
    }
    if (rc == 0) {
        rc = REVISION_RETRY(&err, admit(r, a, g, name, &err));
    }
    if (rc == ERR_LIMIT) {
        answer_again(r, a,
                     "the enrolment code has reached its limit of devices: ask "
                     "for a new one");
    } else if (rc == ERR_EXISTS) {
        answer_again(r, a, KEY_TAKEN);
    } else if (rc == ERR_NOT_FOUND) {
        refuse(r, a, rc, &err);
    } else if (rc != 0) {
        fail(r, rc, &err);
    }
}

void edge_enroll(struct request *r)
{
    struct meta_device_group group = {.policy = NULL};
    struct meta *m = r->store->meta;
    struct err err = {{0}};
    uint64_t expires_ms = 0;
    struct asked a;

    if (read_asked(r, true, &a)) {
        int rc = meta_device_code(m, a.code_hash, &expires_ms, &err);
        if (rc == 0) {
            enroll(r, &a, expires_ms);
        } else if (rc == ERR_NOT_FOUND &&
                   (rc = meta_device_group_by_code(m, a.code_hash, &group,
                                                   &err)) == 0) {
            join(r, &a, &group);
        } else {
            refuse(r, &a, rc, &err);
        }
    }
    meta_device_group_free(&group);
    json_tree_free(a.tree);
}

/* ---- renewal ---- */

/* Makes the request's key the device's. Returns false if an error reply was
 * already sent. */
static bool take_key(struct request *r, const struct asked *a)
{
    struct err err = {{0}};
    int rc;

    if (mem_diff(a->key, r->user->key, sizeof a->key) == 0) {
        return true;
    }
    COMMAND(&r->command, DEVICE_KEY, .number = r->user->device,
            .fingerprint = a->key, .time_ms = r->time_ms);
    /* The device's next request may come with the new key. */
    rc = request_propose_wait(
        r, &(struct meta_proposal){.needs_local_copy = true}, &err);
    if (rc == ERR_EXISTS) {
        edge_error(r, 403, "this key already belongs to another device");
        return false;
    }
    if (rc == ERR_DENIED) {
        edge_error(r, 403, "the device is not enrolled, or was revoked");
        return false;
    }
    return rc == 0 || fail(r, rc, &err);
}

void edge_renew(struct request *r)
{
    struct buf cert = {0};
    struct err err = {{0}};
    struct asked a;

    if (read_asked(r, false, &a) && take_key(r, &a)) {
        int rc = certify(r, &a, r->user->device, &cert, &err);
        if (rc == 0) {
            struct json_writer w = json_write_start(&r->reply_body);
            json_write_text(&w, "certificate", (const char *)cert.data);
            reply_json_finish(r, 200, &w);
        } else {
            fail(r, rc, &err);
        }
    }
    buf_free(&cert);
    json_tree_free(a.tree);
}
