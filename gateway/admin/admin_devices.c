/* Devices: GET, POST and DELETE of /-/devices, and POST of /-/devices/revoke.
 * POST takes a JSON object with the device's name, and its terms
 * (gateway/edge/device_terms.h) or a group whose defaults apply. The answer
 * holds the code with which the device enrols, once.
 */
#include "gateway/admin/admin_devices.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json.h"
#include "base/json_tree.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/identity.h"
#include "crypto/digest.h"
#include "crypto/pki.h"
#include "fleet/habit.h"
#include "gateway/admin/admin.h"
#include "gateway/edge/device_policy.h"
#include "gateway/edge/device_terms.h"
#include "gateway/edge/fleet_state.h"
#include "gateway/http/request.h"
#include "meta/command/command_device.h"
#include "meta/read/meta_device.h"
#include "store/store.h"

#define PAGE 1000

/* ---- shared with the other operations on devices ---- */

bool admin_device_ok(struct request *r, int rc, const struct err *err)
{
    if (rc == ERR_BAD_INPUT || rc == ERR_LIMIT) {
        reply_error(r, S3_InvalidArgument, "%s", err->text);
    } else if (rc == ERR_PRECONDITION) {
        reply_error(r, S3_PreconditionFailed, "%s", err->text);
    } else if (rc == ERR_NOT_FOUND) {
        reply_error(r, S3_NotFound, "%s", err->text);
    } else if (rc != 0) {
        reply_err(r, rc, err);
    }
    return rc == 0;
}

bool admin_device_body(struct request *r, struct json_tree **out)
{
    struct err err = {{0}};
    int rc = json_tree_read(r->document.data, r->document.len, out, &err);

    if (rc == 0 && json_tree_root(*out)->kind != JSON_OBJECT) {
        rc = err_set(&err, ERR_BAD_INPUT, "body: must be a JSON object");
    }
    return admin_device_ok(r, rc, &err);
}

/* Replies if the lookup of @name, which may be NULL, failed with @rc. */
static bool is_found(struct request *r, const char *name, int rc,
                     struct err *err)
{
    if (name == NULL) {
        rc = err_set(err, ERR_BAD_INPUT, "name: this parameter is required");
    } else if (rc == ERR_NOT_FOUND) {
        err_wrap(err, rc, "%.64s", name);
    }
    return admin_device_ok(r, rc, err);
}

bool admin_device_find(struct request *r, const char *name,
                       struct meta_device *out)
{
    struct err err = {{0}};
    int rc =
        name != NULL ? meta_device_get(r->store->meta, name, out, &err) : 0;

    return is_found(r, name, rc, &err);
}

bool admin_device_group_find(struct request *r, const char *name,
                             struct meta_device_group *out)
{
    struct err err = {{0}};
    int rc = name != NULL
                 ? meta_device_group_get(r->store->meta, name, out, &err)
                 : 0;

    return is_found(r, name, rc, &err);
}

void admin_device_propose(struct request *r, const char *what)
{
    if (admin_propose(r, what)) {
        reply_json(r);
        buf_str(&r->reply_body, "{}\n");
    }
}

/* A code names the CA that the device is to trust; ERR_PRECONDITION: this
 * server has none. */
static int draw_code(struct store *store, struct pki_token *code,
                     struct err *err)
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
    }
    identity_free(&id);
    return rc;
}

bool admin_device_code(struct request *r, struct pki_token *code, uint8_t *hash)
{
    struct err err = {{0}};

    if (!admin_device_ok(r, draw_code(r->store, code, &err), &err)) {
        return false;
    }
    digest_of(DIGEST_SHA256, code->secret, sizeof code->secret, hash);
    return true;
}

void admin_device_reply_code(struct request *r, const char *name,
                             const struct pki_token *code, uint64_t expires_ms,
                             bool enrolled)
{
    char text[PKI_TOKEN_TEXT];

    pki_code_format(code, text);
    reply_json(r);
    buf_char(&r->reply_body, '{');
    put_json_member(&r->reply_body, "name", name, false);
    put_json_member(&r->reply_body, "code", text, false);
    put_json_bool(&r->reply_body, "enrolled", enrolled, false);
    put_json_u64(&r->reply_body, "expires_ms", expires_ms, true);
    buf_str(&r->reply_body, "}\n");
    mem_wipe(text, sizeof text);
}

/* ---- adding ---- */

struct asked {
    const char *name;
    const char *group; /* NULL: as before */
    uint64_t expires_ms;
    bool has_terms; /* otherwise the group's defaults apply */
    struct device_terms terms;
};

static int take_member(struct asked *a, const struct json_node *m,
                       struct err *err)
{
    if (strcmp(m->name, "name") == 0 && m->kind == JSON_STRING) {
        a->name = m->text;
    } else if (strcmp(m->name, "group") == 0 && m->kind == JSON_STRING) {
        a->group = m->text;
    } else if (strcmp(m->name, "expires_ms") != 0 || m->kind != JSON_NUMBER ||
               !text_u64(m->text, &a->expires_ms) || a->expires_ms == 0 ||
               a->expires_ms > ADMIN_CODE_EXPIRES_MAX_MS) {
        a->has_terms = true;
        return device_terms_take(&a->terms, m, err);
    }
    return 0;
}

static int read_asked(struct store *store, const struct json_node *body,
                      struct asked *a, struct err *err)
{
    int rc = 0;

    *a = (struct asked){.name = "", .expires_ms = ADMIN_CODE_EXPIRES_MS};
    device_terms_init(&a->terms);
    for (const struct json_node *m = body->first; m != NULL && rc == 0;
         m = m->next) {
        rc = take_member(a, m, err);
    }
    if (rc == 0) {
        rc = device_name_check("name", a->name, err);
    }
    a->has_terms = a->has_terms || a->group == NULL;
    return rc == 0 && a->has_terms ? device_terms_check(store, &a->terms, err)
                                   : rc;
}

/* A device that is enrolled again keeps its policy and, by default, its group.
 */
static int make_row(struct store *store, const struct asked *a,
                    const struct meta_device_group *group, const char *settings,
                    struct device_row *row, struct err *err)
{
    size_t len = 0;
    const char *found = json_find(settings, "policy", &len);
    char *policy = found != NULL ? mem_strndup(found, len) : NULL;
    char *old_group = json_text(settings, "group");
    int rc = a->has_terms
                 ? device_row_make(store, &a->terms,
                                   a->group != NULL ? a->group : old_group,
                                   policy, row, err)
                 : device_row_of_group(store, group, a->name, policy, row, err);

    free(old_group);
    free(policy);
    return rc;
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
    if (exists || rc == ERR_NOT_FOUND) {
        rc = make_row(r->store, a, group, exists ? old.settings : "{}", &row,
                      err);
    }
    if (rc == 0) {
        const struct command_device d = {
            bytes_of(a->name), bytes_of((const char *)row.iam.data),
            bytes_of((const char *)row.settings.data), code_hash,
            r->time_ms + a->expires_ms};
        device_row_command(r->store, exists ? &old : NULL, &d, r->time_ms,
                           &r->command);
        rc = request_propose_wait(r, NULL, err);
        rc = rc == ERR_PRECONDITION || rc == ERR_NOT_FOUND ? ERR_BUSY : rc;
        buf_clear(&r->command);
    }
    device_row_free(&row);
    meta_device_free(&old);
    return rc;
}

static void add_device(struct request *r, const struct asked *a,
                       const struct meta_device_group *group)
{
    uint8_t hash[DIGEST_MAX];
    struct err err = {{0}};
    struct pki_token code;
    bool enrolled = false;
    int rc = ERR_BUSY;

    if (!admin_device_code(r, &code, hash)) {
        return;
    }
    for (int i = 0; i < DEVICE_TRIES_MAX && rc == ERR_BUSY; i++) {
        rc = store_device(r, a, group, hash, &enrolled, &err);
    }
    /* The policy is in place before anybody has the code. */
    if (admin_device_ok(r, rc, &err) &&
        admin_device_ok(r, device_policy_renew(r, a->name, &err), &err)) {
        admin_device_reply_code(r, a->name, &code, r->time_ms + a->expires_ms,
                                enrolled);
    }
    mem_wipe(&code, sizeof code);
}

void admin_device_put(struct request *r)
{
    struct meta_device_group group = {.policy = NULL};
    struct json_tree *tree = NULL;
    struct err err = {{0}};
    struct asked a;

    if (admin_is_ready(r) && admin_device_body(r, &tree) &&
        admin_device_ok(r, read_asked(r->store, json_tree_root(tree), &a, &err),
                        &err) &&
        (a.group == NULL || admin_device_group_find(r, a.group, &group))) {
        add_device(r, &a, &group);
    }
    meta_device_group_free(&group);
    json_tree_free(tree);
}

/* ---- showing ---- */

static const char *state_name(enum meta_device_state state)
{
    return state == META_DEVICE_NEW        ? "new"
           : state == META_DEVICE_ENROLLED ? "enrolled"
                                           : "revoked";
}

static void device_json(struct request *r, const struct meta_device *d,
                        struct buf *b)
{
    buf_str(b, b->len > 0 ? ",{" : "{");
    put_json_member(b, "name", d->name, false);
    put_json_u64(b, "number", d->number, false);
    put_json_member(b, "state", state_name(d->state), false);
    put_json_u64(b, "created_ms", d->created_ms, false);
    put_json_u64(b, "enrolled_ms", d->enrolled_ms, false);
    put_json_u64(b, "code_expires_ms", d->code_expires_ms, false);
    put_json_u64(b, "seen_ms", d->seen_ms, false);
    put_json_u64(b, "overdue_after_ms", fleet_overdue_after_ms(d), false);
    put_json_bool(b, "overdue", fleet_is_overdue(d, r->time_ms), false);
    put_json_u64(b, "floor",
                 meta_device_floor(r->store->meta, d->number, d->floor), false);
    put_json_member(b, "policy", d->policy, false);
    buf_printf(b, "\"settings\":%s,\"report\":", d->settings);
    habit_strip(d->report != NULL ? d->report : "null", b);
    buf_str(b, "}");
}

static bool is_in(const struct meta_device *d, const char *group)
{
    char *own = json_text(d->settings, "group");
    bool same = strcmp(own, group) == 0;

    free(own);
    return same;
}

/* Appends up to @max devices after @from; with a @group, only its members. */
static int put_devices(struct request *r, const char *from, const char *group,
                       size_t max, struct buf *b, struct err *err)
{
    size_t page = group != NULL ? PAGE : max, count = page;
    char *after = mem_strdup(from);
    int rc = 0;

    while (rc == 0 && count == page && max > 0) {
        struct meta_device *list = NULL;
        rc = meta_devices(r->store->meta, after, page, &list, &count, err);
        if (rc == 0 && count > 0) {
            free(after);
            after = mem_strdup(list[count - 1].name);
        }
        for (size_t i = 0; rc == 0 && i < count; i++) {
            if (max > 0 && (group == NULL || is_in(&list[i], group))) {
                device_json(r, &list[i], b);
                max--;
            }
            meta_device_free(&list[i]);
        }
        free(list);
    }
    free(after);
    return rc;
}

/* Lists up to ?max devices after ?after, of ?group if given; or only ?name. */
void admin_devices(struct request *r)
{
    const char *after = request_param(r, "after");
    const char *name = request_param(r, "name");
    const char *in = request_param(r, "group");
    struct meta_device_group group = {.policy = NULL};
    struct meta_device one = {.policy = NULL};
    struct buf rows = {0};
    struct err err = {{0}};
    uint64_t max;
    int rc = 0;

    if (!admin_is_ready(r) ||
        !request_param_u64(r, "max", PAGE, 1, PAGE, &max) ||
        (name != NULL
             ? !admin_device_find(r, name, &one)
             : in != NULL && !admin_device_group_find(r, in, &group))) {
        return;
    }
    if (name != NULL) {
        device_json(r, &one, &rows);
    } else {
        rc = put_devices(r, after != NULL ? after : "", in, max, &rows, &err);
    }
    if (admin_device_ok(r, rc, &err)) {
        reply_json(r);
        buf_printf(&r->reply_body, "{\"now_ms\":%llu,\"devices\":[%s]}\n",
                   (unsigned long long)r->time_ms,
                   rows.len > 0 ? (const char *)rows.data : "");
    }
    buf_free(&rows);
    meta_device_free(&one);
    meta_device_group_free(&group);
}

/* ---- ending ---- */

static void end(struct request *r, bool forget)
{
    const char *name = request_param(r, "name");
    struct err err = {{0}};

    if (!admin_is_ready(r) ||
        !admin_device_ok(
            r, device_name_check("name", name != NULL ? name : "", &err),
            &err)) {
        return;
    }
    if (forget) {
        COMMAND(&r->command, DEVICE_REMOVE, .name = bytes_of(name));
    } else {
        COMMAND(&r->command, DEVICE_REVOKE, .name = bytes_of(name),
                .time_ms = r->time_ms);
    }
    admin_device_propose(r, name);
}

void admin_device_revoke(struct request *r)
{
    end(r, false);
}

void admin_device_remove(struct request *r)
{
    end(r, true);
}
