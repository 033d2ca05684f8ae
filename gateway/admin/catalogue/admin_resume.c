/* POST /-/catalogue/resume: the operator accepts the catalogue as it is.
 * Deletion goes on, and the shards that were kept in doubt are freed. The
 * store becomes the live one, unless it is a drill (store/witness/standing.h).
 */
#include <stdlib.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "meta/tables/history/command_doubt.h"
#include "meta/tables/history/meta_timeline.h"
#include "store/recovery/backups.h"
#include "store/store.h"
#include "store/witness/standing.h"
#include "store/witness/witness.h"

/* A drill is recorded first and ended last, so that no failure in between makes
 * the store live. */
static int resume(struct request *r, enum standing was, enum standing will,
                  struct err *err)
{
    struct store *store = r->store;
    struct meta_doubts doubts = {0};
    bool open = was != will;
    int rc = meta_doubts_get(store->meta, true, &doubts, err);

    for (size_t i = 0; i < doubts.count; i++) {
        open = open || !doubts.items[i].resolved;
    }
    free(doubts.items);
    if (rc == 0 && will == STANDING_DRILL) {
        rc = standing_declare(store, will, err);
    }
    if (rc == 0 && open) {
        COMMAND(&r->command, DELETION_RESUME, .time_ms = r->time_ms);
        rc = request_propose_wait(r, NULL, err);
    }
    if (rc == 0) {
        rc = standing_declare(store, will, err);
    }
    if (rc == 0) {
        witness_look(store->witness);
        json_write_bool(r->json, "resumed", open);
        json_write_bool(r->json, "live", will == STANDING_LIVE);
        standing_json(store, will == STANDING_LIVE ? was : will, r->json);
    }
    return rc;
}

int admin_catalogue_resume(struct request *r, struct err *err)
{
    struct store *store = r->store;
    bool drill = admin_boolean(r, "drill");
    bool live = admin_boolean(r, "live");
    struct err why = {{0}};
    enum standing was;
    int rc;

    if (witness_refuses_changes(store->witness)) {
        return admin_refuse(
            r, S3_PreconditionFailed,
            "this catalogue was rolled back, and would give out version "
            "ids again: put the newest one back, or stop the server and "
            "run godwit diagnose");
    }
    if (!admin_boolean(r, "force") && backups_are_searching(store)) {
        return admin_refuse(
            r, S3_PreconditionFailed,
            "small objects are still being looked for among the kept "
            "shards: start all servers and drives and wait, or give "
            "those objects up with --force");
    }
    rc = meta_barrier(store->meta, err);
    rc = rc == 0 ? standing_get(store, &was, err) : rc;
    if (rc != 0) {
        return rc;
    }
    drill = drill || (was == STANDING_DRILL && !live);
    if (drill && standing_visit_drives(store, false, &why) != 0) {
        return admin_refuse(r, S3_PreconditionFailed, "%s", why.text);
    }
    return resume(r, was, drill ? STANDING_DRILL : STANDING_LIVE, err);
}
