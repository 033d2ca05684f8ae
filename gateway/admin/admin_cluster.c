/* What is asked of a cluster below /-/: how it is, tokens, servers, drives. */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/cluster.h"
#include "cluster/forecast.h"
#include "cluster/operate.h"
#include "erasure/map_label.h"
#include "gateway/access/audit_request.h"
#include "gateway/admin/admin.h"
#include "gateway/http/request.h"
#include "meta/command/command.h"
#include "meta/read/meta_cluster.h"
#include "object/drives.h"
#include "store/open/labels.h"
#include "store/store.h"

#define HOUR_S 3600
#define EXPIRES_MAX_S (365 * 24 * HOUR_S)
#define USES_MAX 1000

/* ---- status ---- */

static const char *role_name(struct meta *m, uint32_t server)
{
    struct meta_member members[META_MEMBERS_MAX];
    size_t count = meta_members(m, members);

    for (size_t i = 0; i < count; i++) {
        if (members[i].server == server) {
            return members[i].role == META_VOTER     ? "votes"
                   : members[i].role == META_STANDBY ? "stands by"
                                                     : "is added";
        }
    }
    return "none";
}

static void roles_json(struct buf *b, uint32_t roles)
{
    const char *comma = "";

    buf_str(b, "\"roles\":\"");
    if (roles & CLUSTER_ROLE_GATEWAY) {
        buf_str(b, "gateway");
        comma = ",";
    }
    if (roles & CLUSTER_ROLE_NODE) {
        buf_printf(b, "%snode", comma);
        comma = ",";
    }
    if (roles & CLUSTER_ROLE_META) {
        buf_printf(b, "%smeta", comma);
    }
    buf_str(b, "\",");
}

static const char *server_state(const struct meta_server *s)
{
    return s->state == META_SERVER_JOINED     ? "in"
           : s->state == META_SERVER_DRAINING ? "draining"
                                              : "removed";
}

static void servers_json(struct store *store, struct buf *b,
                         const struct meta_registry *r)
{
    bool first = true;

    buf_str(b, "\"servers\":[");
    for (size_t i = 0; i < r->server_count; i++) {
        const struct meta_server *s = &r->servers[i];
        char version[CLUSTER_VERSION_MAX + 1];
        bool awaited;
        if (s->state == META_SERVER_REMOVED) {
            continue;
        }
        cluster_version(store->cluster, s->id, version);
        buf_str(b, first ? "{" : ",{");
        first = false;
        put_json_u64(b, "id", s->id, false);
        put_json_member(b, "name", s->name, false);
        put_json_member(b, "address", s->address, false);
        put_json_member(b, "endpoint", s->endpoint, false);
        put_json_member(b, "zone", s->zone, false);
        roles_json(b, s->roles);
        put_json_member(b, "version", version, false);
        put_json_u64(b, "format", s->format, false);
        put_json_member(b, "state", server_state(s), false);
        put_json_member(b, "catalogue", role_name(store->meta, s->id), false);
        awaited = cluster_awaits(store->cluster, s->id);
        put_json_bool(b, "heard",
                      !awaited && cluster_hears(store->cluster, s->id), false);
        put_json_bool(b, "awaited", awaited, true);
        buf_char(b, '}');
    }
    buf_str(b, "],");
}

static bool is_draining(const struct cluster_drive *d)
{
    return d->row->state == META_DRIVE_DRAINING ||
           d->row->server_state == META_SERVER_DRAINING;
}

static const char *drive_state_text(const struct cluster_drive *d)
{
    if (!d->reached) {
        return d->awaited ? "awaited" : "silent";
    }
    if (!d->up) {
        return d->failed ? "failed" : "full";
    }
    return is_draining(d) ? "draining" : "up";
}

/* Of the free bytes of its disk, what falls to it: by its weight, which is its
 * share of that disk. A drive that does not answer has no room. */
static uint64_t room_of(const struct cluster_drive *d)
{
    uint64_t disk_mib = d->size_bytes >> 20;

    if (!d->reached) {
        return 0;
    }
    return disk_mib > d->row->weight ? d->free_bytes / disk_mib * d->row->weight
                                     : d->free_bytes;
}

static const char *zone_of(const struct meta_registry *r, uint32_t server)
{
    for (size_t i = 0; i < r->server_count; i++) {
        if (r->servers[i].id == server) {
            return r->servers[i].zone;
        }
    }
    return "";
}

static void drives_json(struct store *store, struct buf *b,
                        const struct meta_registry *r,
                        const struct map_list *maps)
{
    bool first = true;

    buf_str(b, "\"drives\":[");
    for (size_t i = 0; i < r->drive_count; i++) {
        struct cluster_drive d;
        if (r->drives[i].state == META_DRIVE_REMOVED ||
            r->drives[i].server_state == META_SERVER_REMOVED) {
            continue;
        }
        cluster_drive_look(store->cluster, r, maps, i, &d);
        buf_str(b, first ? "{" : ",{");
        first = false;
        put_json_u64(b, "id", d.row->id, false);
        put_json_u64(b, "server", d.row->server, false);
        put_json_member(b, "zone", zone_of(r, d.row->server), false);
        put_json_member(b, "label", map_label_of(maps, d.row->id), false);
        put_json_member(b, "state", drive_state_text(&d), false);
        put_json_member(b, "reason", d.reason, false);
        put_json_bool(b, "draining", d.row->state == META_DRIVE_DRAINING,
                      false);
        put_json_member(b, "holds", d.holds, false);
        put_json_u64(b, "slots", d.slots, false);
        put_json_u64(b, "shards", d.shards, false);
        put_json_u64(b, "live_bytes", d.live_bytes, false);
        put_json_u64(b, "used_bytes", d.used_bytes, false);
        put_json_u64(b, "free_bytes", d.free_bytes, false);
        put_json_u64(b, "room_bytes", room_of(&d), false);
        put_json_u64(b, "size_bytes", d.size_bytes, true);
        buf_char(b, '}');
    }
    buf_str(b, "],");
}

/* Time left by the pace so far; 0 when it cannot be told. */
static uint64_t eta_s(const struct cluster_progress *p)
{
    uint64_t spent = clock_mono_ms() - p->since_ms;

    return p->moves_made > 0 ? spent * p->moves_left / p->moves_made / 1000 : 0;
}

static void layout_json(struct store *store, struct buf *b,
                        const struct meta_registry *r,
                        const struct map_list *maps)
{
    struct cluster_layout l;
    struct cluster_progress p;

    cluster_layout_look(store->cluster, r, maps, &l);
    cluster_progress(store->cluster, &p);
    buf_str(b, "\"layout\":{");
    put_json_u64(b, "epoch", l.epoch, false);
    put_json_u64(b, "groups", l.groups, false);
    put_json_u64(b, "degraded", l.groups_degraded, false);
    put_json_u64(b, "lost", l.groups_lost, false);
    put_json_member(b, "survives", l.survives, false);
    put_json_u64(b, "moves_left", l.moves_left, false);
    put_json_u64(b, "moves_made", p.moves_made, false);
    put_json_u64(b, "moved_bytes", p.bytes, false);
    put_json_u64(b, "homeless", p.homeless, false);
    put_json_u64(b, "eta_s", eta_s(&p), true);
    buf_char(b, '}');
}

void admin_cluster_json(struct store *store, const struct meta_registry *r,
                        struct buf *b)
{
    struct map_list maps = {0};
    char hex[33];

    buf_str(b, "\"cluster\":{");
    put_json_member(b, "id",
                    text_hex(store->cluster_id, sizeof store->cluster_id, hex),
                    false);
    put_json_u64(b, "server", cluster_server(store->cluster), false);
    put_json_bool(b, "starting", cluster_is_starting(store->cluster), false);
    if (r->server_count > 0) {
        cluster_layout_read(r, &maps, NULL); /* else as if there were none */
        servers_json(store, b, r);
        drives_json(store, b, r, &maps);
        layout_json(store, b, r, &maps);
        map_list_free(&maps);
    } else {
        buf_str(b, "\"servers\":[],\"drives\":[],\"layout\":{}");
    }
    buf_str(b, "},");
}

/* ---- asking for something ---- */

static void fail(struct request *r, int rc, const struct err *err)
{
    enum s3_error e = rc == ERR_NOT_FOUND      ? S3_NotFound
                      : rc == ERR_UNAVAILABLE  ? S3_ServiceUnavailable
                      : rc == ERR_BAD_INPUT    ? S3_InvalidArgument
                      : rc == ERR_PRECONDITION ? S3_PreconditionFailed
                      : rc == ERR_LIMIT        ? S3_InvalidRequest
                                               : S3_InternalError;

    r->err = *err;
    reply_error(r, e, "%s", err->text);
}

static bool in_cluster(struct request *r)
{
    if (r->store->cluster == NULL) {
        reply_error(r, S3_InvalidRequest,
                    "this server is not in a cluster: start it with --cluster "
                    "ADDR:PORT to create one");
        return false;
    }
    return true;
}

void admin_reply_warning(struct request *r, const char *warning)
{
    reply_json(r);
    buf_char(&r->reply_body, '{');
    if (warning[0] != '\0') {
        put_json_member(&r->reply_body, "warning", warning, true);
    }
    buf_str(&r->reply_body, "}\n");
}

static void reply_warning(struct request *r, int rc, const char *warning,
                          const struct err *err)
{
    if (rc != 0) {
        fail(r, rc, err);
    } else {
        admin_reply_warning(r, warning);
    }
}

static void reply_done(struct request *r, int rc, const struct err *err)
{
    reply_warning(r, rc, "", err);
}

static const char *param_or(const struct request *r, const char *name,
                            const char *deflt)
{
    const char *value = request_param(r, name);

    return value != NULL ? value : deflt;
}

/* ---- tokens ---- */

void admin_token_create(struct request *r)
{
    struct command_actor who;
    struct err err = {{0}};
    uint64_t seconds, uses;
    int rc;

    if (!in_cluster(r) ||
        !request_param_u64(r, "expires", HOUR_S, 1, EXPIRES_MAX_S, &seconds) ||
        !request_param_u64(r, "uses", 1, 1, USES_MAX, &uses)) {
        return;
    }
    request_who(r, &who);
    rc =
        cluster_token_json(r->store->cluster, seconds * 1000, (uint32_t)uses,
                           param_or(r, "note", ""), &who, &r->reply_body, &err);
    if (rc != 0) {
        fail(r, rc, &err);
    } else {
        reply_json(r);
    }
}

void admin_tokens(struct request *r)
{
    struct buf *b = &r->reply_body;
    struct meta_token *tokens = NULL;
    size_t count = 0;
    struct err err = {{0}};
    int rc;

    if (!in_cluster(r)) {
        return;
    }
    rc = meta_token_list(r->store->meta, &tokens, &count, &err);
    if (rc != 0) {
        fail(r, rc, &err);
        return;
    }
    reply_json(r);
    buf_str(b, "{\"tokens\":[");
    for (size_t i = 0; i < count; i++) {
        char hex[2 * META_TOKEN_HASH + 1];
        text_hex(tokens[i].hash, META_TOKEN_HASH, hex);
        hex[16] = '\0';
        buf_str(b, i > 0 ? ",{" : "{");
        put_json_member(b, "id", hex, false);
        put_json_u64(b, "created_ms", tokens[i].created_ms, false);
        put_json_u64(b, "expires_ms", tokens[i].expires_ms, false);
        put_json_u64(b, "uses", tokens[i].uses, false);
        put_json_member(b, "note", tokens[i].note, true);
        buf_char(b, '}');
    }
    buf_str(b, "]}\n");
    free(tokens);
}

void admin_token_revoke(struct request *r)
{
    struct command_actor who;
    struct err err = {{0}};

    if (in_cluster(r)) {
        int rc;
        request_who(r, &who);
        rc = cluster_token_revoke(r->store->cluster, param_or(r, "id", ""),
                                  &who, &err);
        reply_done(r, rc, &err);
    }
}

/* ---- servers and drives ---- */

static enum cluster_remove how_to_remove(const struct request *r)
{
    return !admin_param_is_true(r, "force")        ? CLUSTER_REMOVE_EMPTY
           : admin_param_is_true(r, "accept-loss") ? CLUSTER_REMOVE_LOSING
                                                   : CLUSTER_REMOVE_GONE;
}

static bool is_drain(const char *action)
{
    return strcmp(action, "drain") == 0 || strcmp(action, "resume") == 0;
}

static int unknown_action(const char *action, struct err *err)
{
    return err_set(err, ERR_BAD_INPUT,
                   "action: \"%s\" is not drain, resume, remove or forecast",
                   action);
}

static void survival_json(struct buf *b, const char *name,
                          const struct map_survival *s)
{
    buf_printf(b, "\"%s\":{", name);
    put_json_u64(b, "drives", s->drives, false);
    put_json_u64(b, "servers", s->nodes, false);
    put_json_u64(b, "zones", s->zones, false);
    put_json_u64(b, "lost", s->groups_lost, true);
    buf_str(b, "},");
}

/* This is an action of its own and not a dry run of "drain": an older server
 * would ignore a parameter that it does not know, and drain. */
static void reply_forecast(struct request *r, uint32_t server, uint16_t drive)
{
    struct buf *b = &r->reply_body;
    struct cluster_forecast f;
    struct err err = {{0}};
    int rc = cluster_forecast(r->store->cluster, server, drive, &f, &err);

    if (rc != 0) {
        fail(r, rc, &err);
        return;
    }
    reply_json(r);
    buf_char(b, '{');
    survival_json(b, "now", &f.now);
    survival_json(b, "stopped", &f.stopped);
    survival_json(b, "moved", &f.moved);
    put_json_u64(b, "homeless", f.homeless, true);
    buf_str(b, "}\n");
}

void admin_server(struct request *r)
{
    const char *action = param_or(r, "action", "");
    char warning[CLUSTER_WARNING_MAX] = "";
    struct cluster *c = r->store->cluster;
    struct command_actor who;
    struct err err = {{0}};
    uint32_t server = 0;
    int rc;

    if (!in_cluster(r)) {
        return;
    }
    request_who(r, &who);
    rc = cluster_find_server(c, param_or(r, "server", ""), &server, &err);
    if (rc == 0 && strcmp(action, "forecast") == 0) {
        reply_forecast(r, server, 0);
        return;
    }
    if (rc == 0 && is_drain(action)) {
        rc = cluster_drain_server(c, server, strcmp(action, "drain") == 0, &who,
                                  warning, &err);
    } else if (rc == 0 && strcmp(action, "remove") == 0) {
        rc = cluster_remove_server(c, server, how_to_remove(r), &who, &err);
    } else if (rc == 0) {
        rc = unknown_action(action, &err);
    }
    reply_warning(r, rc, warning, &err);
}

void admin_rebalance(struct request *r)
{
    struct err err = {{0}};

    if (in_cluster(r)) {
        int rc = cluster_rebalance(r->store->cluster, &err);
        reply_done(r, rc, &err);
    }
}

/* A store alone keeps its places. A drive that has failed needs no removal
 * there: an empty folder in its place is filled again. So the same steps
 * replace a disk as in a cluster. */
static void remove_alone(struct request *r, uint64_t id)
{
    struct drives *drives = r->store->drives;
    struct err none = {{0}};
    struct shard_store_stats s;

    for (size_t i = 0; i < drives_count(drives); i++) {
        drives_stats(drives, i, &s);
        if (s.drive == id && s.state == DRIVE_FAILED) {
            reply_warning(
                r, 0,
                "a standalone server cannot remove drives; replace the disk "
                "instead, and the drive's data will be rebuilt",
                &none);
            return;
        }
        if (s.drive == id) {
            reply_error(r, S3_PreconditionFailed,
                        "drive %u is healthy, and a standalone server cannot "
                        "remove drives",
                        (unsigned)s.drive);
            return;
        }
    }
    reply_error(r, S3_NotFound, "there is no drive %llu",
                (unsigned long long)id);
}

static void label_drives(struct request *r)
{
    char warning[LABELS_WARNING_MAX] = "";
    struct err err = {{0}};

    if (admin_is_ready(r)) {
        int rc = admin_label_drives(r, warning, &err);
        reply_warning(r, rc, warning, &err);
    }
}

void admin_drive(struct request *r)
{
    const char *action = param_or(r, "action", "");
    char warning[CLUSTER_WARNING_MAX] = "";
    struct cluster *c = r->store->cluster;
    struct command_actor who;
    struct err err = {{0}};
    uint64_t id;
    int rc;

    if (strcmp(action, "label") == 0) {
        label_drives(r);
        return;
    }
    if (!request_param_u64(r, "drive", UINT16_MAX, 0, UINT16_MAX, &id)) {
        return;
    }
    if (c == NULL && strcmp(action, "remove") == 0 &&
        admin_param_is_true(r, "force")) {
        remove_alone(r, id);
        return;
    }
    if (!in_cluster(r)) {
        return;
    }
    if (strcmp(action, "forecast") == 0) {
        reply_forecast(r, 0, (uint16_t)id);
        return;
    }
    request_who(r, &who);
    if (is_drain(action)) {
        rc = cluster_drain_drive(c, (uint16_t)id, strcmp(action, "drain") == 0,
                                 &who, warning, &err);
    } else if (strcmp(action, "remove") == 0) {
        rc =
            cluster_remove_drive(c, (uint16_t)id, how_to_remove(r), &who, &err);
    } else {
        rc = unknown_action(action, &err);
    }
    reply_warning(r, rc, warning, &err);
}
