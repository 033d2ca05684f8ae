#include "store/remotes/moves/migration.h"

#include <string.h>

#include "base/clock.h"
#include "base/json/json_write.h"
#include "client/http_endpoint.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/moves/meta_move.h"
#include "meta/tables/replication/meta_link.h"
#include "store/objects/tiering/away_remote.h"
#include "store/remotes/links/link_remote.h"
#include "store/remotes/moves/move.h"
#include "store/remotes/moves/move_count.h"
#include "store/remotes/moves/move_source.h"
#include "store/store.h"

const char *const migration_stages[META_MIGRATION_STAGES] = {"open", "proved",
                                                             "complete"};

/* Another address may be another store, which is not migrated at all, or the
 * same store, which must not be copied again. Only the operator knows. */
static int check_address(struct store *store, const char *remote,
                         const struct meta_migration *m, struct err *err)
{
    struct meta_remote now = {0};
    int rc = meta_remote_get(store->meta, remote, &now, err);

    if (rc == 0 && !http_endpoint_same(now.url, m->url)) {
        rc = err_set(err, ERR_PRECONDITION,
                     "%s was migrated when its address was %.200s; if it is "
                     "another store, add it as a remote of another name",
                     remote, m->url);
    }
    meta_remote_free(&now);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int read_record(struct store *store, const char *remote,
                       struct meta_migration *out, struct err *err)
{
    int rc = meta_migration_get(store->meta, remote, out, err);

    if (rc != 0 || out->stage == META_MIGRATION_OPEN) {
        return rc;
    }
    return check_address(store, remote, out, err);
}

static int put_if_ended(struct store *store, const char *bucket,
                        struct json_writer *w, struct err *err)
{
    struct move_state s;
    int rc = move_get(store, bucket, &s, err);

    if (rc == ERR_NOT_FOUND) {
        json_write_text(w, NULL, bucket);
    }
    return rc == ERR_NOT_FOUND || rc == ERR_NO_BUCKET ? 0 : rc;
}

int migration_describe(struct store *store, const char *remote,
                       struct json_writer *w, struct err *err)
{
    struct meta_record *moved = NULL;
    struct meta_migration m;
    size_t count = 0;
    int rc = read_record(store, remote, &m, err);

    if (rc != 0) {
        return rc;
    }
    json_write_text(w, "stage", migration_stages[m.stage]);
    json_write_u64(w, "time_ms", m.time_ms);
    json_write_array(w, "ended");
    rc = meta_records(store->meta, META_RECORD_MOVED, &moved, &count, err);
    for (size_t i = 0; rc == 0 && i < count; i++) {
        if (meta_move_stands(moved[i].value, moved[i].len)) {
            rc = put_if_ended(store, moved[i].bucket, w, err);
        }
    }
    json_write_end(w);
    meta_records_free(moved, count);
    return rc;
}

/* Counts the moves from @remote, and those of them that are proved. */
static int count_moves(struct store *store, const char *remote, size_t *all,
                       size_t *proved, struct err *err)
{
    struct meta_record *list = NULL;
    size_t count = 0;
    int rc = meta_records(store->meta, META_RECORD_MOVE, &list, &count, err);

    *all = *proved = 0;
    for (size_t i = 0; rc == 0 && i < count; i++) {
        struct move_state s;
        if (move_state_read(list[i].value, list[i].len, &s) &&
            strcmp(s.remote, remote) == 0) {
            ++*all;
            *proved += move_state_is_proved(&s);
        }
    }
    meta_records_free(list, count);
    return rc;
}

static int check_reached(struct store *store, const char *remote,
                         enum meta_migration_stage before,
                         enum meta_migration_stage stage, struct err *err)
{
    size_t all, proved;
    int rc = count_moves(store, remote, &all, &proved, err);

    if (rc == 0 && stage == META_MIGRATION_PROVED &&
        (all == 0 || proved < all)) {
        return err_set(err, ERR_PRECONDITION,
                       "not all buckets of %s are switched and proved with "
                       "their bytes",
                       remote);
    }
    if (rc == 0 && stage == META_MIGRATION_COMPLETE &&
        (before != META_MIGRATION_PROVED || all > 0)) {
        return err_set(err, ERR_PRECONDITION,
                       "not all moves from %s are proved and ended", remote);
    }
    return rc;
}

int migration_advance(struct store *store, const char *remote,
                      enum meta_migration_stage stage, struct err *err)
{
    struct meta_remote r = {0};
    struct meta_migration m;
    int rc = read_record(store, remote, &m, err);

    if (rc != 0 || m.stage >= stage) {
        return rc;
    }
    rc = check_reached(store, remote, m.stage, stage, err);
    if (rc == 0 && m.stage == META_MIGRATION_OPEN) {
        rc = move_get_remote(store, remote, &r, err);
    }
    if (rc == 0) {
        rc = meta_migration_set(store->meta, remote,
                                m.stage == META_MIGRATION_OPEN ? r.url : m.url,
                                stage, clock_real_ms(), err);
    }
    meta_remote_free(&r);
    return rc;
}

int migration_describe_count(struct store *store, const char *bucket,
                             struct json_writer *w, struct err *err)
{
    struct remote_bucket there = {.kind = REMOTE_PLAIN};
    struct move_source source = {.bucket = bucket};
    struct move_state s;
    uint64_t counted_ms = 0;
    int rc = move_get(store, bucket, &s, err);

    if (rc == 0) {
        rc = away_client_get(store, s.remote, &source.client, err);
    }
    if (rc != 0) {
        return rc;
    }
    /* If the old store does not answer, the proof will say so. */
    (void)remote_ask_bucket(source.client, bucket, &there, &(struct err){{0}});
    source.kind = there.kind;
    json_write_bool(w, "late",
                    move_count_is_late(&source, &s.last.tally, &counted_ms));
    json_write_u64(w, "counted_ms", counted_ms);
    away_client_put(store, source.client);
    return 0;
}
