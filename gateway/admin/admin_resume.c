/* POST /-/catalogue/resume: the operator accepts the catalogue as it is.
 * Deletion goes on, and the shards that were kept in doubt are freed. */
#include <stdlib.h>

#include "base/err.h"
#include "base/json_write.h"
#include "gateway/admin/admin.h"
#include "gateway/http/request.h"
#include "meta/tables/history/command_doubt.h"
#include "meta/tables/history/meta_timeline.h"
#include "store/store.h"
#include "store/upkeep/backups.h"
#include "store/upkeep/witness.h"

int admin_catalogue_resume(struct request *r, struct err *err)
{
    struct store *store = r->store;
    struct meta_doubts doubts = {0};
    uint64_t open = 0;
    int rc;

    if (witness_refuses_changes(store->witness)) {
        return admin_refuse(
            r, S3_PreconditionFailed,
            "this catalogue was rolled back, and would give out version "
            "ids again: put the newest one back, or stop the server and "
            "run godwit catalogue recover");
    }
    if (request_param(r, "force") == NULL && backups_are_searching(store)) {
        return admin_refuse(
            r, S3_PreconditionFailed,
            "small objects are still being looked for among the kept "
            "shards: start all servers and drives and wait, or give "
            "those objects up with --force");
    }
    rc = meta_doubts_get(store->meta, true, &doubts, err);
    for (size_t i = 0; i < doubts.count; i++) {
        open += !doubts.items[i].resolved;
    }
    free(doubts.items);
    if (rc == 0 && open > 0) {
        COMMAND(&r->command, DELETION_RESUME, .time_ms = r->time_ms);
        rc = request_propose_wait(r, NULL, err);
    }
    rc = rc == 0 ? meta_barrier(store->meta, err) : rc;
    if (rc == 0) {
        witness_look(store->witness);
        json_write_bool(r->json, "resumed", open > 0);
    }
    return rc;
}
