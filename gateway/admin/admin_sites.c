/* The site group below /-/site (store/sites/site_group.h). */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/admin/admin.h"
#include "gateway/http/request.h"
#include "meta/command/command_link.h"
#include "store/identity/access.h"
#include "store/jobs/jobs.h"
#include "store/sites/site_group.h"
#include "store/store.h"

/* A site learns every secret key, so root's temporary credentials are not
 * enough. Returns false if an error reply was sent. */
static bool is_for_root(struct request *r)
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

    if (!is_for_root(r)) {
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
        const struct site_join j = {text[0], text[1], text[2], text[3],
                                    text[4]};
        rc = site_join(r->store, &j, &err);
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

    if (is_for_root(r)) {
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

    if (is_for_root(r) &&
        went_well(r, site_offer(r->store, &items, &err), &err)) {
        reply(r, 200);
        reply_header(r, "Content-Type", "application/octet-stream");
        buf_append(&r->reply_body, items.data, items.len);
    }
    buf_wipe(&items);
}

void admin_site_take(struct request *r)
{
    struct err err = {{0}};

    if (is_for_root(r)) {
        reply_changed(
            r, site_take(r->store, r->document.data, r->document.len, &err),
            &err);
    }
}

void admin_site_invite(struct request *r)
{
    struct err err = {{0}};

    if (is_for_root(r)) {
        reply_changed(
            r, site_invite(r->store, r->document.data, r->document.len, &err),
            &err);
    }
}
