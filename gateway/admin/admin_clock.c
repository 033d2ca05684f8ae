/* The cluster's time below /-/: GET /-/clock tells it beside this machine's
 * clock, POST sets back what it has been.
 */
#include "base/buf.h"
#include "base/err.h"
#include "gateway/admin/admin.h"
#include "gateway/http/request.h"
#include "meta/command/command_clock.h"
#include "store/jobs/timekeeper.h"

void admin_clock(struct request *r)
{
    if (admin_is_ready(r)) {
        reply_json(r);
        timekeeper_json(r->store, &r->reply_body);
        buf_char(&r->reply_body, '\n');
    }
}

void admin_clock_set_back(struct request *r)
{
    struct store *store = r->store;
    struct err err = {{0}};
    struct time_facts f;
    int rc = 0;

    if (!admin_is_ready(r)) {
        return;
    }
    timekeeper_facts(store, &f);
    if (f.agreed_ms == 0) {
        reply_error(
            r, S3_ServiceUnavailable,
            "the catalogue has no leader, so the store's time is unknown");
        return;
    }
    if (f.latest_ms > f.agreed_ms) {
        COMMAND(&r->command, CLOCK_SET_BACK, .latest_ms = f.latest_ms,
                .time_ms = r->time_ms);
        rc = request_propose_wait(r, NULL, &err);
    }
    if (rc != 0) {
        reply_err(r, rc, &err);
        return;
    }
    admin_clock(r);
}
