/* POST /-/catalogue/resume: the operator accepts the catalogue as it is.
 * Deletion goes on, and the shards that were kept in doubt are freed. */
#include <stdlib.h>

#include "base/err.h"
#include "base/json.h"
#include "gateway/admin/admin.h"
#include "gateway/http/request.h"
#include "meta/command/command_doubt.h"
#include "meta/read/meta_timeline.h"
#include "store/jobs/backups.h"
#include "store/jobs/witness.h"
#include "store/store.h"

void admin_catalogue_resume(struct request *r)
{
    struct store *store = r->store;
    struct meta_doubts doubts = {0};
    struct err err = {{0}};
    uint64_t open = 0;
    int rc;

    if (!admin_is_ready(r)) {
        return;
    }
    if (witness_refuses_changes(store->witness)) {
        reply_error(
            r, S3_PreconditionFailed,
            "this catalogue was rolled back, and would give out version "
            "ids again: put the newest one back, or stop the server and "
            "run godwit catalogue recover");
        return;
    }
    if (request_param(r, "force") == NULL && backups_are_searching(store)) {
        reply_error(r, S3_PreconditionFailed,
                    "small objects are still being looked for among the kept "
                    "shards: start all servers and drives and wait, or give "
                    "those objects up with --force");
        return;
    }
    rc = meta_doubts_get(store->meta, true, &doubts, &err);
    for (size_t i = 0; i < doubts.count; i++) {
        open += !doubts.items[i].resolved;
    }
    free(doubts.items);
    if (rc == 0 && open > 0) {
        COMMAND(&r->command, DELETION_RESUME, .time_ms = r->time_ms);
        rc = request_propose_wait(r, NULL, &err);
    }
    if (rc == 0) {
        rc = meta_barrier(store->meta, &err);
    }
    if (rc != 0) {
        reply_err(r, rc, &err);
        return;
    }
    witness_look(store->witness);
    reply_json(r);
    buf_char(&r->reply_body, '{');
    put_json_bool(&r->reply_body, "resumed", open > 0, true);
    buf_str(&r->reply_body, "}\n");
}
