/* The site group below /-/site (store/remotes/sites/site_group.h). */
#include <string.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "base/names.h"
#include "base/text.h"
#include "cluster/ca_cert.h"
#include "gateway/access/audit_request.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/privacy/subject_gaps.h"
#include "gateway/admin/privacy/successors.h"
#include "gateway/edge/former_erasures.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "gateway/tls_auto.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/replication/command_link.h"
#include "store/jobs/jobs.h"
#include "store/keys/remote.h"
#include "store/remotes/sites/site_erasures.h"
#include "store/remotes/sites/site_group.h"
#include "store/remotes/sites/site_rules.h"
#include "store/store.h"

static int show_error(struct request *r, int rc, const struct err *err)
{
    return rc == ERR_PRECONDITION ? admin_show_error(r, rc, err) : rc;
}

static int after_change(struct request *r, int rc, const struct err *err)
{
    if (rc == 0) {
        job_wake(jobs_find(r->store->jobs, "sites"));
    }
    return show_error(r, rc, err);
}

/* The commands that change a group are in the group's name, so another entry
 * says who has asked for them. */
static int after_order(struct request *r, const char *operation, int rc,
                       const struct err *err)
{
    if (rc == 0) {
        audit_change(r, operation, "");
    }
    return after_change(r, rc, err);
}

int admin_site(struct request *r, struct err *err)
{
    bool alone = admin_boolean(r, "alone");

    return show_error(r, site_status(r->store, alone, r->json, err), err);
}

/* Replaces the CAs in @j by their checked bundles, and joins. */
static int join(struct request *r, struct site_join j, struct err *err)
{
    struct buf ca = {0}, own_ca = {0};
    struct err missed = {{0}};
    int rc = remote_read_ca("ca", j.ca, j.url, &ca, err);

    rc = rc == 0 ? remote_read_ca("own_ca", j.own_ca, j.own_url, &own_ca, err)
                 : rc;
    if (rc == 0 && own_ca.len == 0 && r->gateway->tls != NULL &&
        text_starts(j.own_url, "https:")) {
        const struct buf *pem = &tls_auto_ca(r->gateway->tls)->pem;
        buf_append(&own_ca, pem->data, pem->len);
        j.own_ca_guessed = true;
    }
    j.erasures_missed = &missed;
    j.ca = (const char *)ca.data;
    j.own_ca = (const char *)own_ca.data;
    if (rc == 0) {
        rc = site_join(r->store, &j, r->json, err);
    }
    if (missed.text[0] != '\0') {
        notices_add(r,
                    "this site may serve what the group has erased meanwhile, "
                    "so repeat those erasures once it is synced (%s)",
                    missed.text);
    }
    buf_free(&ca);
    buf_free(&own_ca);
    return rc;
}

int admin_site_join(struct request *r, struct err *err)
{
    const struct site_join j = {
        .url = admin_member_text(r, "url", ""),
        .region = admin_member_text(r, "region", ""),
        .access_key = admin_member_text(r, "access_key", ""),
        .secret = admin_member_text(r, "secret", ""),
        .own_url = admin_member_text(r, "own_url", ""),
        .ca = admin_member_text(r, "ca", ""),
        .own_ca = admin_member_text(r, "own_ca", ""),
        .erasures_timeout_ms = admin_number(r, "erasures_timeout_ms")};

    for (const char *const *name =
             STRINGS("url", "region", "access_key", "secret", "own_url");
         *name != NULL; name++) {
        const char *text = admin_member_text(r, *name, "");

        if (text_has_control(text, strlen(text))) {
            return err_set(err, ERR_BAD_INPUT,
                           "%s: must have only printable characters", *name);
        }
    }
    return after_order(r, "SITE_JOIN", join(r, j, err), err);
}

int admin_site_leave(struct request *r, struct err *err)
{
    struct buf lines = {0};
    int rc = site_leave(r->store, admin_param(r, "id"),
                        admin_boolean(r, "force"), &lines, err);

    notices_take_lines(r, &lines);
    return after_order(r, "SITE_LEAVE", rc, err);
}

int admin_site_rotate(struct request *r, struct err *err)
{
    return after_order(r, "SITE_ROTATE", site_rotate(r->store, err), err);
}

int admin_site_offer(struct request *r, struct err *err)
{
    struct buf *items = &r->reply_body;
    int rc = admin_boolean(r, "stored")
                 ? site_offer_stored(r->store, items, err)
                 : site_offer(r->store, items, err);

    if (rc != 0) {
        buf_wipe(items);
        return show_error(r, rc, err);
    }
    return admin_reply_raw(r, "application/octet-stream");
}

int admin_site_take(struct request *r, struct err *err)
{
    return after_change(
        r, site_take(r->store, r->document.data, r->document.len, err), err);
}

static int answer_erasures(struct request *r, const char *bucket,
                           struct err *err)
{
    int rc = site_erasures_answer(r->store, bucket, r->document.data,
                                  r->document.len, &r->reply_body, err);

    if (rc != 0) {
        buf_clear(&r->reply_body);
        return rc;
    }
    return admin_reply_raw(r, "application/octet-stream");
}

int admin_site_invite(struct request *r, struct err *err)
{
    const char *bucket = admin_param(r, "bucket");

    if (bucket != NULL) {
        return answer_erasures(r, bucket, err);
    }
    return after_order(
        r, "SITE_INVITE",
        site_invite(r->store, r->document.data, r->document.len, err), err);
}

int admin_site_rules(struct request *r, struct err *err)
{
    int rc = site_rules_offer(r->store, &r->reply_body, err);

    if (rc != 0) {
        return show_error(r, rc, err);
    }
    return admin_reply_raw(r, "application/octet-stream");
}

static int answer_former_device(struct request *r, struct err *err)
{
    struct former_enrolment f = {
        .ca = admin_param_text(r, "ca"),
        .number = admin_number(r, "number"),
        .place = {.device = admin_param_text(r, "device"),
                  .bucket = admin_param_text(r, "bucket"),
                  .prefix = admin_param_text(r, "key")}};

    return former_erasures_answer_site(r->store, r->gateway->tls, &f, r->json,
                                       err);
}

int admin_site_devices(struct request *r, struct err *err)
{
    struct meta_erase e = {.bucket = (char *)admin_param(r, "bucket"),
                           .key = (char *)admin_param_text(r, "key"),
                           .value = (char *)admin_param_text(r, "device")};
    uint64_t selector =
        *e.value != '\0' ? META_ERASE_DEVICE : META_ERASE_SUBJECT;
    uint64_t age_ms = admin_number(r, "age");

    if (admin_boolean(r, "enrolled")) {
        return successors_answer(r->store, e.bucket, r->json, err);
    }
    if (admin_param(r, "ca") != NULL) {
        return answer_former_device(r, err);
    }
    e.selector =
        (enum meta_erase_selector)admin_number_or(r, "selector", selector);
    if (admin_param(r, "pattern") != nullptr) {
        e.selector = META_ERASE_PATTERN;
        e.key = (char *)admin_param(r, "pattern");
        if (key_pattern_validate(e.key, err) != 0) {
            return err_wrap(err, ERR_BAD_INPUT, "pattern");
        }
    }
    e.created_ms = r->time_ms > age_ms ? r->time_ms - age_ms : 0;
    return subject_answer_site(r->store, &e, admin_param(r, "selection"),
                               r->json, err);
}
