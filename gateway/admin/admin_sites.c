/* The site group below /-/site (store/sites/site_group.h). */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/ca_cert.h"
#include "gateway/admin/admin.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "gateway/tls_auto.h"
#include "meta/command/command_link.h"
#include "store/identity/access.h"
#include "store/jobs/jobs.h"
#include "store/keys/remote.h"
#include "store/sites/site_group.h"
#include "store/store.h"

bool admin_may_manage_sites(struct request *r)
{
    if (!r->user->root || r->session != NULL || r->user->key_expires_ms != 0) {
        reply_error(r, S3_AccessDenied,
                    "managing a site group requires one of root's permanent "
                    "access keys");
        return false;
    }
    return admin_is_ready(r);
}

/* Returns true, without a reply, if @rc is 0. */
static bool went_well(struct request *r, int rc, const struct err *err)
{
    if (rc == ERR_PRECONDITION || rc == ERR_BAD_INPUT) {
        reply_error(
            r, rc == ERR_BAD_INPUT ? S3_InvalidArgument : S3_PreconditionFailed,
            "%s", err->text);
    } else if (rc != 0) {
        reply_err(r, rc, err);
    }
    return rc == 0;
}

static void reply_changed(struct request *r, int rc, const struct err *err)
{
    if (went_well(r, rc, err)) {
        job_wake(jobs_find(r->store->jobs, "sites"));
        reply_json(r);
        buf_str(&r->reply_body, "{}\n");
    }
}

void admin_site(struct request *r)
{
    struct err err = {{0}};
    struct buf json = {0};

    if (admin_is_ready(r) &&
        went_well(
            r,
            site_status(r->store, admin_param_is_true(r, "alone"), &json, &err),
            &err)) {
        reply_json(r);
        buf_append(&r->reply_body, json.data, json.len);
    }
    buf_free(&json);
}

static int read_ca(struct request *r, const char *field, const char *url,
                   struct buf *out, struct err *err)
{
    char *text = json_text((const char *)r->document.data, field);
    int rc = remote_read_ca(r->store, field, text, url, out, err);

    mem_wipe(text, strlen(text));
    free(text);
    return rc;
}

/* Completes @j with the CAs, and joins. */
static int join(struct request *r, struct site_join j, struct err *err)
{
    struct buf ca = {0}, own_ca = {0};
    int rc = read_ca(r, "ca", j.url, &ca, err);

    rc = rc == 0 ? read_ca(r, "own_ca", j.own_url, &own_ca, err) : rc;
    if (rc == 0 && own_ca.len == 0 && r->gateway->tls != NULL &&
        text_starts(j.own_url, "https:")) {
        const struct buf *pem = &tls_auto_ca(r->gateway->tls)->pem;
        buf_append(&own_ca, pem->data, pem->len);
        j.own_ca_guessed = true;
    }
    j.ca = (const char *)ca.data;
    j.own_ca = (const char *)own_ca.data;
    rc = rc == 0 ? site_join(r->store, &j, err) : rc;
    buf_free(&ca);
    buf_free(&own_ca);
    return rc;
}

void admin_site_join(struct request *r)
{
    static const struct {
        const char *name;
        size_t max;
    } fields[] = {{"url", META_REMOTE_URL_MAX},
                  {"region", META_REMOTE_REGION_MAX},
                  {"access_key", META_ACCESS_KEY_MAX},
                  {"secret", META_SECRET_KEY_MAX},
                  {"own_url", META_REMOTE_URL_MAX}};
    enum { COUNT = sizeof fields / sizeof fields[0] };
    struct err err = {{0}};
    char *text[COUNT];
    int rc = 0;

    if (!admin_may_manage_sites(r)) {
        return;
    }
    buf_char(&r->document, '\0');
    for (size_t i = 0; i < COUNT; i++) {
        size_t len;
        text[i] = json_text((const char *)r->document.data, fields[i].name);
        len = strlen(text[i]);
        if (rc == 0 && (len == 0 || len > fields[i].max ||
                        text_has_control(text[i], len))) {
            rc = err_set(&err, ERR_BAD_INPUT,
                         "%s: must have 1 to %zu printable characters",
                         fields[i].name, fields[i].max);
        }
    }
    if (rc == 0) {
        const struct site_join j = {.url = text[0],
                                    .region = text[1],
                                    .access_key = text[2],
                                    .secret = text[3],
                                    .own_url = text[4]};
        rc = join(r, j, &err);
    }
    reply_changed(r, rc, &err);
    for (size_t i = 0; i < COUNT; i++) {
        mem_wipe(text[i], strlen(text[i]));
        free(text[i]);
    }
}

void admin_site_leave(struct request *r)
{
    struct err err = {{0}};

    if (admin_may_manage_sites(r)) {
        reply_changed(r,
                      site_leave(r->store, request_param(r, "id"),
                                 admin_param_is_true(r, "force"), &err),
                      &err);
    }
}

void admin_site_offer(struct request *r)
{
    struct err err = {{0}};
    struct buf items = {0};

    if (admin_may_manage_sites(r) &&
        went_well(r,
                  admin_param_is_true(r, "stored")
                      ? site_offer_stored(r->store, &items, &err)
                      : site_offer(r->store, &items, &err),
                  &err)) {
        reply(r, 200);
        reply_header(r, "Content-Type", "application/octet-stream");
        buf_append(&r->reply_body, items.data, items.len);
    }
    buf_wipe(&items);
}

void admin_site_take(struct request *r)
{
    struct err err = {{0}};

    if (admin_may_manage_sites(r)) {
        reply_changed(
            r, site_take(r->store, r->document.data, r->document.len, &err),
            &err);
    }
}

void admin_site_invite(struct request *r)
{
    struct err err = {{0}};

    if (admin_may_manage_sites(r)) {
        reply_changed(
            r, site_invite(r->store, r->document.data, r->document.len, &err),
            &err);
    }
}
