/* GET /-/health: is all well on this server? With ?detail every check, and what
 * is to be done. For people and monitors; load balancers ask /-/ready. Names no
 * bucket, key or path, so it needs no signature.
 */

#include "base/json_write.h"
#include "base/pool.h"
#include "cluster/cluster.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/health.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "object/drives.h"
#include "store/events/event_sender.h"
#include "store/store.h"

static void add_drive(struct health_facts *f, const struct shard_store_stats *s)
{
    unsigned free_percent =
        s->size_bytes > 0 ? (unsigned)(s->free_bytes * 100 / s->size_bytes)
                          : 100;

    f->drives++;
    f->drives_failed += s->state == DRIVE_FAILED;
    f->drives_full += s->state == DRIVE_FULL;
    f->corrupt_blocks += s->corrupt;
    if (free_percent < f->free_percent) {
        f->free_percent = free_percent;
    }
}

/* @meta stays for as long as @f. */
static void gather(struct store *store, const struct survey *shards,
                   struct meta_stats *meta, struct health_facts *f)
{
    struct cluster_progress moves = {0};
    struct shard_store_stats drive;
    size_t servers = 0, silent = 0;

    *f = (struct health_facts){.unready = admin_unready(store),
                               .removed = cluster_removed(store->cluster),
                               .free_percent = 100};
    f->pool_percent = pool_used(store->pool) * 100 / pool_budget(store->pool);
    for (size_t i = 0; i < drives_count(store->drives); i++) {
        if (!drives_removed(store->drives, i)) {
            drives_stats(store->drives, i, &drive);
            add_drive(f, &drive);
        }
    }
    cluster_alarms(store->cluster, &f->alarms);
    timekeeper_facts(store, &f->time);
    meta_stats(store->meta, meta);
    f->leader_known = meta->leaderless_ms <= HEALTH_LEADERLESS_MS;
    f->no_room = meta->room != META_ROOM ? meta->room_why.text : NULL;
    f->unwritten = meta->room == META_ROOM_NONE;
    if (store->cluster != NULL) {
        cluster_count(store->cluster, &servers, &silent);
        cluster_progress(store->cluster, &moves);
    }
    f->servers = servers;
    f->servers_silent = silent;
    f->slots_homeless = moves.homeless;
    f->shards = *shards;
    if (atomic_load(&store->ready)) {
        event_sender_look(store->events, &f->targets_failing, &f->events_lost);
    }
}

static enum health_state judge(struct store *store, const struct survey *shards,
                               struct health_check checks[HEALTH_CHECKS])
{
    struct health_facts facts;
    struct meta_stats meta;
    enum health_state worst;

    gather(store, shards, &meta, &facts);
    worst = health_judge(&facts, checks);
    alarms_free(&facts.alarms);
    return worst;
}

static void put_checks(struct json_writer *w, const struct health_check *checks,
                       bool all_remedies)
{
    json_write_array(w, "checks");
    for (size_t i = 0; i < HEALTH_CHECKS; i++) {
        json_write_object(w, NULL);
        json_write_text(w, "name", checks[i].name);
        json_write_text(w, "state", health_state_name(checks[i].state));
        json_write_text(w, "says", checks[i].says);
        json_write_text(w, "todo",
                        all_remedies ? checks[i].remedy : checks[i].todo);
        json_write_end(w);
    }
    json_write_end(w);
}

void admin_checks_json(struct store *store, const struct survey *shards,
                       struct json_writer *w)
{
    struct health_check checks[HEALTH_CHECKS];

    judge(store, shards, checks);
    put_checks(w, checks, true);
}

bool admin_health_json(struct store *store, bool detail, struct json_writer *w)
{
    struct health_check checks[HEALTH_CHECKS];
    struct survey shards;
    enum health_state worst;

    admin_survey(store, &shards);
    worst = judge(store, &shards, checks);
    json_write_text(w, "state", health_state_name(worst));
    if (detail) {
        put_checks(w, checks, false);
    }
    return worst != HEALTH_FAILING;
}

void admin_health(struct request *r)
{
    struct json_writer w = json_write_start(&r->reply_body);
    bool detail = request_param(r, "detail") != NULL;

    reply_json_finish(r, admin_health_json(r->store, detail, &w) ? 200 : 503,
                      &w);
}
