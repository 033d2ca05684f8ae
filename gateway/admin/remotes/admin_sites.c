/* The site group below /-/site (store/remotes/sites/site_group.h). */
#include <string.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "base/text.h"
#include "cluster/ca_cert.h"
#include "gateway/access/audit_request.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/privacy/subject_gaps.h"
#include "gateway/admin/privacy/successors.h"
#include "gateway/edge/former_erasures.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/admin_switch.h"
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

/* Most clients wait a minute for an answer. */
#define ERASURES_DEFAULT_MS 15000
#define ERASURES_MAX_MS 86400000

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
    bool alone = admin_switch_is_true(r, "alone");

    return show_error(r, site_status(r->store, alone, r->json, err), err);
}

/* Replaces the CAs in @j by their checked bundles, and joins. */
static int join(struct request *r, struct site_join j, struct err *err)
{
    struct buf ca = {0}, own_ca = {0}, warnings = {0};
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
    j.warnings = &warnings;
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
    notices_take_lines(r, &warnings);
    buf_free(&ca);
    buf_free(&own_ca);
    return rc;
}

int admin_site_join(struct request *r, struct err *err)
{
    /* The limits of the members that are required, which come first. */
    static const size_t max[] = {META_REMOTE_URL_MAX, META_REMOTE_REGION_MAX,
                                 META_ACCESS_KEY_MAX, META_SECRET_KEY_MAX,
                                 META_REMOTE_URL_MAX};
    struct site_join j = {
        .ca = "",
        .own_ca = "",
        .shares_rules = admin_switch_is_true(r, "share-rules")};
    const struct admin_member members[] = {{"url", &j.url},
                                           {"region", &j.region},
                                           {"access_key", &j.access_key},
                                           {"secret", &j.secret},
                                           {"own_url", &j.own_url},
                                           {"ca", &j.ca},
                                           {"own_ca", &j.own_ca},
                                           {0}};
    int rc = admin_read_body(r, members, err);

    for (size_t i = 0; i < sizeof max / sizeof max[0] && rc == 0; i++) {
        const char *text = *members[i].text;
        size_t len = text != NULL ? strlen(text) : 0;
        if (len == 0 || len > max[i] || text_has_control(text, len)) {
            rc = err_set(err, ERR_BAD_INPUT,
                         "%s: must have 1 to %zu printable characters",
                         members[i].name, max[i]);
        }
    }
    if (rc == 0 &&
        !request_param_u64(r, "erasures_timeout_ms", ERASURES_DEFAULT_MS, 0,
                           ERASURES_MAX_MS, &j.erasures_timeout_ms)) {
        return ADMIN_REPLIED;
    }
    return rc == 0 ? after_order(r, "SITE_JOIN", join(r, j, err), err) : rc;
}

int admin_site_leave(struct request *r, struct err *err)
{
    struct buf lines = {0};
    int rc = site_leave(r->store, request_param(r, "id"),
                        admin_switch_is_true(r, "force"), &lines, err);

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
    int rc = admin_switch_is_true(r, "stored")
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
    const char *bucket = request_param(r, "bucket");

    if (bucket != NULL) {
        return answer_erasures(r, bucket, err);
    }
    return after_order(
        r, "SITE_INVITE",
        site_invite(r->store, r->document.data, r->document.len, err), err);
}

int admin_site_share_rules(struct request *r, struct err *err)
{
    struct buf lines = {0};
    int rc = site_rules_share(r->store, &lines, err);

    notices_take_lines(r, &lines);
    return after_order(r, "SITE_SHARE_RULES", rc, err);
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
        .ca = request_param_text(r, "ca"),
        .place = {.device = request_param_text(r, "device"),
                  .bucket = request_param_text(r, "bucket"),
                  .prefix = request_param_text(r, "key")}};

    if (!request_param_u64(r, "number", 0, 0, INT64_MAX, &f.number)) {
        return ADMIN_REPLIED;
    }
    return former_erasures_answer_site(r->store, r->gateway->tls, &f, r->json,
                                       err);
}

int admin_site_devices(struct request *r, struct err *err)
{
    struct meta_erase e = {.bucket = (char *)request_param(r, "bucket"),
                           .key = (char *)request_param_text(r, "key"),
                           .value = (char *)request_param_text(r, "device")};
    uint64_t selector =
        *e.value != '\0' ? META_ERASE_DEVICE : META_ERASE_SUBJECT;
    uint64_t age_ms = 0;

    if (e.bucket == NULL) {
        return err_set(err, ERR_BAD_INPUT, "bucket: is required");
    }
    if (request_param(r, "enrolled") != NULL) {
        return successors_answer(r->store, e.bucket, r->json, err);
    }
    if (request_param(r, "ca") != NULL) {
        return answer_former_device(r, err);
    }
    if (!request_param_u64(r, "age", 0, 0, INT64_MAX, &age_ms) ||
        !request_param_u64(r, "selector", selector, META_ERASE_VERSION,
                           META_ERASE_DEVICE, &selector)) {
        return ADMIN_REPLIED;
    }
    e.selector = (enum meta_erase_selector)selector;
    e.created_ms = r->time_ms > age_ms ? r->time_ms - age_ms : 0;
    return subject_answer_site(r->store, &e, request_param(r, "selection"),
                               r->json, err);
}
