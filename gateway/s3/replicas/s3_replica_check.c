/* Answers the requests that another Godwit makes when it checks its link to a
 * bucket here (docs/internals/WIRE.md). */
#include "base/err.h"
#include "base/text.h"
#include "gateway/http/request.h"
#include "gateway/s3/replicas/s3_replica.h"
#include "meta/propose.h"
#include "meta/tables/erasures/meta_ledger.h"
#include "meta/tables/replication/command_mend.h"
#include "policy/store_policy.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_replication.h"
#include "store/identity/access.h"
#include "store/remotes/links/link_check.h"
#include "store/remotes/links/link_fate.h"
#include "store/store.h"

static void reply_text(struct request *r, int rc, const char *text,
                       const struct err *err)
{
    if (request_ok(r, rc, err)) {
        buf_str(reply_typed(r, 200, "text/plain"), text);
    }
}

static struct link_question question_of(const struct request *r,
                                        const struct command_more *more)
{
    const char *age = request_header(r, REPLICA_AGE_HEADER);
    uint64_t age_ms, made_ms = more->replica.modified_ms;

    if (age != NULL && text_u64(age, &age_ms) && age_ms < r->date_ms) {
        made_ms = r->date_ms - age_ms;
    }
    return (struct link_question){.bucket = r->bucket,
                                  .key = r->key,
                                  .rules = r->target ? r->target->links : NULL,
                                  .replica = &more->replica,
                                  .made_ms = made_ms,
                                  .attrs = r->document.data,
                                  .attrs_len = r->document.len};
}

void s3_replica_fate(struct request *r, struct command_more *more)
{
    struct link_question q = question_of(r, more);
    struct store_version v = {.key = r->key,
                              .modified_ms = more->replica.modified_ms};
    enum meta_fate fate = META_FATE_PRESENT;
    struct err err = {{0}};
    uint64_t newer, newer_markers, marker;
    int rc;

    if (!request_param_u64(r, "since", 0, 0, REPLICA_TIME_MAX, &v.since_ms) ||
        !request_param_u64(r, "newer", 0, 0, UINT32_MAX, &newer) ||
        !request_param_u64(r, "newer-markers", 0, 0, UINT32_MAX,
                           &newer_markers) ||
        !request_param_u64(r, "marker", 0, 0, 1, &marker)) {
        return;
    }
    v.is_marker = marker != 0;
    v.is_latest = v.since_ms == 0;
    v.newer = (size_t)(newer - (newer > 0));
    v.newer_markers = (size_t)newer_markers;
    q.version = &v;
    q.wants_proof = request_param(r, "proof") != NULL;
    if (request_param(r, "since") != NULL && r->target != NULL) {
        q.policy = r->target->demands;
    }
    rc = link_fate(r->store, &q, &fate, &err);
    reply_text(r, rc, link_fate_text(fate), &err);
}

static int mark(struct request *r, const struct command_more *more,
                enum command_mark how, struct err *err)
{
    return PROPOSE(r->store->meta, err, REPLICA_MARK,
                   .bucket = bytes_of(r->bucket), .key = bytes_of(r->key),
                   .site = more->replica.site, .origin = more->replica.origin,
                   .modified_ms = more->replica.modified_ms, .mark = how);
}

void s3_replica_erased(struct request *r, const struct command_more *more)
{
    struct err err = {{0}};
    const struct meta_identity v = {.bucket = r->bucket,
                                    .key = r->key,
                                    .version = more->replica.name,
                                    .modified_ms = more->replica.modified_ms};
    /* The sender has hidden what must not become current. */
    int rc = v.version != 0 ? meta_ledger_erase(r->store->meta, &v,
                                                LEDGER_ELSEWHERE, true, &err)
                            : mark(r, more, MARK_ERASED, &err);

    if (rc != 0) {
        buf_clear(&r->reply_body);
        reply_err(r, rc, &err);
    }
}

void s3_replica_expect(struct request *r, struct command_more *more)
{
    const struct link_question q = question_of(r, more);
    enum meta_fate fate = META_FATE_PRESENT;
    struct err err = {{0}};
    int rc = link_fate(r->store, &q, &fate, &err);

    if (rc == 0 && fate != META_FATE_PRESENT && fate != META_FATE_ERASED &&
        fate != META_FATE_REMOVING) {
        rc = mark(r, more, MARK_EXPECTED, &err);
    }
    reply_text(r, rc, link_fate_text(fate), &err);
}

void s3_replica_check(struct request *r, struct command_more *more)
{
    const struct s3_replication *rules =
        r->target != NULL ? r->target->links : NULL;
    struct link_check_order order = {.bucket = r->bucket};
    struct link_check check = {.stage = LINK_IDLE};
    struct err err = {{0}};
    bool running;
    int rc;

    (void)more;
    if (!request_param_u64(r, "token", 1, 1, INT64_MAX, &order.token)) {
        return;
    }
    if (rules == NULL || request_header(r, REPLICA_LINK_HEADER) == NULL) {
        reply_error(
            r, S3_AccessDenied,
            "only the other side of a two-way link may ask for a check");
        return;
    }
    if (!store_may_send(r->store, &err)) {
        reply_error(r, S3_PreconditionFailed, "the reverse direction: %s",
                    err.text);
        return;
    }
    order.since_ms = rules->since_ms;
    rc = link_check_start(r->store, &order, &check, &err);
    running = check.stage == LINK_COMPARING || check.stage == LINK_SENDING;
    if (rc == 0 && running && check.trouble[0] != '\0') {
        /* The other side takes a 412 as final, and stops waiting. */
        bool is_pending = check.required != 0 && !rules->disabled;
        reply_error(r,
                    is_pending ? S3_ServiceUnavailable : S3_PreconditionFailed,
                    "the check of the reverse direction: %s", check.trouble);
        return;
    }
    reply_text(r, rc, running ? REPLICA_UNKNOWN : REPLICA_KNOWN, &err);
}
