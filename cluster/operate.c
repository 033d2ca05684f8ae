#include "cluster/operate.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/text.h"
#include "cluster/cluster_internal.h"
#include "cluster/plan_drives.h"
#include "erasure/map_list.h"
#include "meta/command/revision.h"
#include "meta/meta.h"

#define REPLAN_TIMEOUT_MS 5000

/* ---- commands ---- */

int cluster_find_server(struct cluster *c, const char *text, uint32_t *out,
                        struct err *err)
{
    struct meta_server *servers = NULL;
    size_t count = 0;
    uint64_t id = 0;
    int rc = meta_servers(c->meta, &servers, &count, err);

    if (rc != 0) {
        return rc;
    }
    *out = 0;
    if (!text_u64(text, &id)) {
        id = 0;
    }
    for (size_t i = 0; i < count; i++) {
        if (servers[i].id == id || strcmp(servers[i].name, text) == 0) {
            *out = servers[i].id;
        }
        /* The id wins over a name, so that every server can be addressed. */
        if (servers[i].id == id && servers[i].state != META_SERVER_REMOVED) {
            break;
        }
    }
    free(servers);
    return *out != 0
               ? 0
               : err_set(err, ERR_NOT_FOUND, "there is no server \"%s\"", text);
}

int cluster_rebalance(struct cluster *c, struct err *err)
{
    struct net_call call = {.service = NET_CLUSTER,
                            .type = CLUSTER_REPLAN,
                            .timeout_ms = REPLAN_TIMEOUT_MS};
    struct meta_stats stats;
    int rc = 0;

    if (cluster_replan(c)) {
        return 0;
    }
    meta_stats(c->meta, &stats);
    if (stats.leader_server == 0 || stats.leader_server == c->identity.server) {
        return err_set(err, ERR_UNAVAILABLE,
                       "the catalogue currently has no leader");
    }
    rc = cluster_call_wait(c, stats.leader_server, &call);
    buf_free(&call.reply_head);
    buf_free(&call.reply_body);
    return rc == 0 ? 0
                   : err_set(err, ERR_UNAVAILABLE, "server %u: %s",
                             stats.leader_server, call.err.text);
}

int cluster_token_revoke(struct cluster *c, const char *id,
                         const struct command_actor *by, struct err *err)
{
    struct meta_token *tokens = NULL;
    struct buf command = {0};
    char hex[2 * META_TOKEN_HASH + 1];
    size_t count = 0, found = 0, len = strlen(id);
    int rc = meta_token_list(c->meta, &tokens, &count, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        text_hex(tokens[i].hash, META_TOKEN_HASH, hex);
        if (len >= 8 && strncmp(hex, id, len) == 0 && found++ == 0) {
            COMMAND(&command, TOKEN_REVOKE, .token = tokens[i].hash);
        }
    }
    free(tokens);
    if (rc == 0 && found != 1) {
        buf_free(&command);
        rc = err_set(err, ERR_NOT_FOUND, "%s token has the id \"%s\"",
                     found == 0 ? "no" : "more than one", id);
    }
    return rc == 0 ? cluster_propose(c, &command, by, NULL, err) : rc;
}

/* ---- the layout ---- */

/* Sets *@raced if the layout or the drives changed meanwhile. */
static int edit_once(struct cluster *c, map_list_edit *edit, void *arg,
                     bool look_only, bool *raced, struct err *err)
{
    struct buf layout = {0}, command = {0};
    struct plan_drives now = {0};
    struct meta_registry r = {0};
    struct map_list maps = {0};
    int rc = cluster_layout_get(c, &r, &maps, err);

    *raced = false;
    if (rc == 0) {
        plan_drives_look(&now, &r, c->drive_peers, c->repair_after_ms,
                         clock_mono_ms());
        rc = map_list_change(&maps, edit, arg, now.list, now.count, &layout,
                             err);
    }
    if (layout.len > 0 && !look_only) {
        COMMAND(&command, LAYOUT_CHANGE, .epoch = r.epoch + 1,
                .revision = r.cluster.revision,
                .layout = bytes_of_buf(&layout));
        rc = cluster_propose(c, &command, NULL, NULL, err);
        *raced = rc == ERR_PRECONDITION;
    }
    plan_drives_free(&now);
    buf_free(&layout);
    map_list_free(&maps);
    meta_registry_free(&r);
    return rc;
}

int cluster_edit_layout(struct cluster *c, map_list_edit *edit, void *arg,
                        bool look_only, struct err *err)
{
    bool raced = false;
    int rc = 0;

    for (unsigned i = 0; revision_retry_if(i, raced, &rc, err); i++) {
        rc = edit_once(c, edit, arg, look_only, &raced, err);
    }
    return rc;
}

/* ---- zones ---- */

static int by_id(const void *a, const void *b)
{
    return *(const uint16_t *)a - *(const uint16_t *)b;
}

/* By the numbers that the registry has for the names. */
static int find_zones(const struct meta_registry *r,
                      const struct cluster_zones *zones, struct map_zones *out,
                      struct err *err)
{
    *out = (struct map_zones){.realm = zones->realm};
    for (size_t i = 0; i < zones->count; i++) {
        size_t n = 0;
        while (n < r->server_count &&
               strcmp(r->servers[n].zone, zones->names[i]) != 0) {
            n++;
        }
        if (n == r->server_count || out->count == MAP_ZONES_MAX) {
            return err_set(err, ERR_NOT_FOUND, "there is no zone %s",
                           zones->names[i]);
        }
        out->ids[out->count++] = r->servers[n].zone_id;
    }
    qsort(out->ids, out->count, sizeof out->ids[0], by_id);
    return 0;
}

int cluster_find_zones(struct cluster *c, const struct cluster_zones *zones,
                       struct map_zones *out, struct err *err)
{
    struct meta_registry r = {0};
    int rc = meta_registry_get(c->meta, &r, err);

    rc = rc == 0 ? find_zones(&r, zones, out, err) : rc;
    meta_registry_free(&r);
    return rc;
}
