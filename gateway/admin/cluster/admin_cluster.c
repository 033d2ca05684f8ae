/* What is asked of a cluster below /-/: how it is, tokens, servers, drives. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "cluster/cluster.h"
#include "cluster/forecast.h"
#include "cluster/operate.h"
#include "erasure/map_label.h"
#include "gateway/access/audit_request.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/command/command.h"
#include "meta/tables/registry/meta_cluster.h"
#include "object/repair/object_mend.h"
#include "store/health/health.h"
#include "store/health/survival_text.h"
#include "store/jobs/job_request.h"
#include "store/open/layout.h"
#include "store/open/layout_move.h"
#include "store/repair/group_use.h"
#include "store/repair/proof_state.h"
#include "store/store.h"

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

static void roles_json(struct json_writer *w, uint32_t roles)
{
    char *list =
        mem_printf("%s%s%s", roles & CLUSTER_ROLE_GATEWAY ? ",gateway" : "",
                   roles & CLUSTER_ROLE_NODE ? ",node" : "",
                   roles & CLUSTER_ROLE_META ? ",meta" : "");

    json_write_text(w, "roles", list + (list[0] == ','));
    free(list);
}

static const char *server_state(const struct meta_server *s)
{
    return s->state == META_SERVER_JOINED     ? "in"
           : s->state == META_SERVER_DRAINING ? "draining"
                                              : "removed";
}

static void servers_json(struct store *store, struct json_writer *w,
                         const struct meta_registry *r)
{
    json_write_array(w, "servers");
    for (size_t i = 0; i < r->server_count; i++) {
        const struct meta_server *s = &r->servers[i];
        char version[CLUSTER_VERSION_MAX + 1];
        bool awaited;
        if (s->state == META_SERVER_REMOVED) {
            continue;
        }
        cluster_version(store->cluster, s->id, version);
        json_write_object(w, NULL);
        json_write_u64(w, "id", s->id);
        json_write_text(w, "name", s->name);
        json_write_text(w, "address", s->address);
        json_write_text(w, "endpoint", s->endpoint);
        json_write_text(w, "zone", s->zone);
        roles_json(w, s->roles);
        json_write_text(w, "version", version);
        json_write_u64(w, "format", s->format);
        json_write_text(w, "state", server_state(s));
        json_write_text(w, "catalogue", role_name(store->meta, s->id));
        awaited = cluster_awaits(store->cluster, s->id);
        json_write_bool(w, "heard",
                        !awaited && cluster_reaches(store->cluster, s->id));
        json_write_bool(w, "awaited", awaited);
        json_write_end(w);
    }
    json_write_end(w);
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

static const char *drive_reason(struct store *store,
                                const struct cluster_drive *d)
{
    bool hangs = d->up && atomic_load(&store->ready) &&
                 object_drive_hangs(store->objects, d->row->id);

    return hangs ? "it hangs: requests to it get no answer" : d->reason;
}

static const char *zone_of(const struct meta_registry *r, uint32_t server)
{
    const struct meta_server *s = meta_registry_server(r, server);

    return s != NULL ? s->zone : "";
}

static void drives_json(struct store *store, struct json_writer *w,
                        const struct meta_registry *r,
                        const struct map_list *maps)
{
    json_write_array(w, "drives");
    for (size_t i = 0; i < r->drive_count; i++) {
        struct cluster_drive d;
        if (r->drives[i].state == META_DRIVE_REMOVED ||
            r->drives[i].server_state == META_SERVER_REMOVED) {
            continue;
        }
        cluster_drive_look(store->cluster, r, maps, i, &d);
        json_write_object(w, NULL);
        json_write_u64(w, "id", d.row->id);
        json_write_u64(w, "server", d.row->server);
        json_write_text(w, "zone", zone_of(r, d.row->server));
        json_write_text(w, "label", map_label_of(maps, d.row->id));
        json_write_text(w, "state", drive_state_text(&d));
        json_write_text(w, "reason", drive_reason(store, &d));
        json_write_bool(w, "draining", d.row->state == META_DRIVE_DRAINING);
        json_write_text(w, "holds", d.holds);
        json_write_u64(w, "slots", d.slots);
        json_write_u64(w, "shards", d.stats.shards);
        json_write_u64(w, "live_bytes", d.stats.live_bytes);
        json_write_u64(w, "used_bytes", d.stats.used_bytes);
        json_write_u64(w, "free_bytes", d.stats.free_bytes);
        json_write_u64(w, "room_bytes", d.stats.room_bytes);
        json_write_u64(w, "size_bytes", d.stats.size_bytes);
        json_write_end(w);
    }
    json_write_end(w);
}

/* Time left by the pace so far; 0 when it cannot be told. */
static uint64_t eta_s(const struct cluster_progress *p)
{
    uint64_t spent = clock_mono_ms() - p->since_ms;

    return p->moves_made > 0 ? spent * p->moves_left / p->moves_made / 1000 : 0;
}

static void layout_json(struct store *store, struct json_writer *w,
                        const struct health *health,
                        const struct survival *survival)
{
    const struct cluster_layout l = health->measured.layout;
    struct buf survives = {0};
    struct cluster_progress p;

    survival_text_layout(survival, &survives);
    cluster_progress(store->cluster, &p);
    json_write_object(w, "layout");
    json_write_u64(w, "epoch", l.epoch);
    json_write_u64(w, "groups", l.groups);
    json_write_u64(w, "degraded", l.groups_degraded);
    json_write_u64(w, "lost", l.groups_lost);
    json_write_text(w, "survives", (const char *)survives.data);
    buf_free(&survives);
    json_write_u64(w, "moves_left", l.moves_left);
    json_write_u64(w, "moves_held", l.moves_held);
    json_write_u64(w, "moves_made", p.moves_made);
    json_write_u64(w, "moved_bytes", p.bytes);
    json_write_u64(w, "homeless", p.homeless);
    json_write_u64(w, "eta_s", eta_s(&p));
    json_write_end(w);
}

void admin_cluster_json(struct store *store, const struct health *health,
                        const struct survival *survival, struct json_writer *w)
{
    const struct meta_registry *r = &health->measured.registry;
    char hex[33];

    json_write_object(w, "cluster");
    json_write_text(w, "id",
                    text_hex(store->cluster_id, sizeof store->cluster_id, hex));
    json_write_u64(w, "server", cluster_server(store->cluster));
    json_write_bool(w, "starting", cluster_is_starting(store->cluster));
    if (r->server_count > 0) {
        servers_json(store, w, r);
        drives_json(store, w, r, &health->measured.maps);
        layout_json(store, w, health, survival);
    } else {
        json_write_raw(w, "servers", "[]");
        json_write_raw(w, "drives", "[]");
        json_write_raw(w, "layout", "{}");
    }
    json_write_end(w);
}

/* ---- asking for something ---- */

/* The operator is shown the message of any error of the cluster. */
static int show_error(struct request *r, int rc, const struct err *err)
{
    enum s3_error e = rc == ERR_NOT_FOUND      ? S3_NotFound
                      : rc == ERR_UNAVAILABLE  ? S3_ServiceUnavailable
                      : rc == ERR_BAD_INPUT    ? S3_InvalidArgument
                      : rc == ERR_PRECONDITION ? S3_PreconditionFailed
                      : rc == ERR_LIMIT        ? S3_InvalidRequest
                                               : S3_InternalError;

    return rc == 0 ? 0 : admin_refuse(r, e, "%s", err->text);
}

/* ---- tokens ---- */

int admin_token_create(struct request *r, struct err *err)
{
    struct command_actor who;
    uint64_t seconds = admin_number(r, "expires");
    uint64_t uses = admin_number(r, "uses"), expires_ms;
    char *token;
    int rc;

    request_who(r, &who);
    expires_ms = clock_real_ms() + seconds * 1000;
    rc = cluster_token_create(r->store->cluster, expires_ms, (uint32_t)uses,
                              admin_param_text(r, "note"), &who, &token, err);
    if (rc == 0) {
        json_write_text(r->json, "token", token);
        json_write_u64(r->json, "expires_ms", expires_ms);
        json_write_u64(r->json, "uses", uses);
        mem_wipe(token, strlen(token));
        free(token);
    }
    return show_error(r, rc, err);
}

int admin_tokens(struct request *r, struct err *err)
{
    struct json_writer *w = r->json;
    struct meta_token *tokens = NULL;
    size_t count = 0;
    int rc = meta_token_list(r->store->meta, &tokens, &count, err);

    json_write_array(w, "tokens");
    for (size_t i = 0; i < count; i++) {
        char hex[2 * META_TOKEN_HASH + 1];
        text_hex(tokens[i].hash, META_TOKEN_HASH, hex);
        json_write_object(w, NULL);
        json_write_textf(w, "id", "%.16s", hex);
        json_write_u64(w, "created_ms", tokens[i].created_ms);
        json_write_u64(w, "expires_ms", tokens[i].expires_ms);
        json_write_u64(w, "uses", tokens[i].uses);
        json_write_text(w, "note", tokens[i].note);
        json_write_end(w);
    }
    free(tokens);
    return show_error(r, rc, err);
}

int admin_token_revoke(struct request *r, struct err *err)
{
    const char *id = admin_param_text(r, "id");
    struct command_actor who;

    request_who(r, &who);
    return show_error(r, cluster_token_revoke(r->store->cluster, id, &who, err),
                      err);
}

/* ---- servers and drives ---- */

static enum cluster_remove how_to_remove(struct request *r)
{
    return !admin_boolean(r, "force")        ? CLUSTER_REMOVE_EMPTY
           : admin_boolean(r, "accept-loss") ? CLUSTER_REMOVE_LOSING
                                             : CLUSTER_REMOVE_GONE;
}

static bool doubts_global_parity(struct store *store)
{
    struct map_list maps = {0};
    bool doubts;

    layout_read_local(store, &maps);
    doubts = proof_state_look(store->meta, &maps).doubts_global_parity;
    map_list_free(&maps);
    return doubts;
}

static void survival_json(struct json_writer *w, const char *name,
                          const struct map_survival *s, bool is_in_doubt)
{
    struct buf says = {0};

    survival_text_forecast(s, &says);
    if (is_in_doubt && s->groups_lost == 0) {
        buf_str(&says,
                " This counts on global parity that has not been checked yet.");
    }
    json_write_object(w, name);
    json_write_u64(w, "drives", s->drives);
    json_write_u64(w, "servers", s->nodes);
    json_write_u64(w, "zones", s->zones);
    json_write_u64(w, "lost", s->groups_lost);
    json_write_text(w, "says", (const char *)says.data);
    json_write_end(w);
    buf_free(&says);
}

static int forecast(struct request *r, uint32_t server, uint16_t drive,
                    struct err *err)
{
    struct cluster_forecast f;
    int rc = cluster_forecast(r->store->cluster, server, drive, &f, err);

    if (rc == 0) {
        bool is_in_doubt = doubts_global_parity(r->store);
        survival_json(r->json, "now", &f.now, is_in_doubt);
        survival_json(r->json, "stopped", &f.stopped, is_in_doubt);
        survival_json(r->json, "moved", &f.moved, is_in_doubt);
        json_write_u64(r->json, "homeless", f.homeless);
    }
    return rc;
}

static int remove_server(struct request *r, uint32_t server,
                         const struct cluster_proof *proof,
                         const struct command_actor *who, struct err *err)
{
    enum cluster_remove how = how_to_remove(r);
    int rc = job_request_logs(r->store, server, err);

    if (rc != 0 && how == CLUSTER_REMOVE_EMPTY) {
        return rc;
    }
    return cluster_remove_server(r->store->cluster, server, how, proof, who,
                                 err);
}

/* Adds to @warning if ?server, which was taken for the id of @server, is also
 * the name of another one. */
static void warn_of_namesake(struct request *r, uint32_t server,
                             char warning[CLUSTER_WARNING_MAX])
{
    const char *text = admin_param_text(r, "server");
    struct meta_registry registry = {0};
    size_t at = strlen(warning);

    meta_registry_local(r->store->meta, &registry, NULL);
    for (size_t i = 0; i < registry.server_count; i++) {
        const struct meta_server *s = &registry.servers[i];
        if (s->id != server && s->state != META_SERVER_REMOVED &&
            strcmp(s->name, text) == 0) {
            snprintf(warning + at, CLUSTER_WARNING_MAX - at,
                     "%s%u was taken as an id; the server with that name has "
                     "the id %u",
                     at > 0 ? "; " : "", server, s->id);
        }
    }
    meta_registry_free(&registry);
}

/* Does what ?action says to the server @server or, if that is 0, to @drive. */
static int act(struct request *r, uint32_t server, uint16_t drive,
               struct err *err)
{
    const char *action = admin_param_text(r, "action");
    bool drain = strcmp(action, "drain") == 0;
    char warning[CLUSTER_WARNING_MAX] = "";
    struct cluster *c = r->store->cluster;
    struct command_actor who;
    int rc;

    request_who(r, &who);
    if (strcmp(action, "forecast") == 0) {
        rc = forecast(r, server, drive, err);
    } else if (drain || strcmp(action, "resume") == 0) {
        rc = cluster_drain(c, server, drive, drain, &who, warning, err);
    } else {
        const struct cluster_proof proof = {group_use_disprove, r->store};
        CHECK(strcmp(action, "remove") == 0); /* the last word of the row */
        rc = server != 0 ? remove_server(r, server, &proof, &who, err)
                         : cluster_remove_drive(c, drive, how_to_remove(r),
                                                &proof, &who, err);
    }
    if (rc == 0 && server != 0) {
        warn_of_namesake(r, server, warning);
    }
    admin_warn(r, warning);
    return rc;
}

int admin_server(struct request *r, struct err *err)
{
    uint32_t server = 0;
    int rc = cluster_find_server(r->store->cluster,
                                 admin_param_text(r, "server"), &server, err);

    return show_error(r, rc == 0 ? act(r, server, 0, err) : rc, err);
}

int admin_rebalance(struct request *r, struct err *err)
{
    return show_error(r, cluster_rebalance(r->store->cluster, err), err);
}

/* A single server keeps the states of its drives outside the catalogue. If @rc
 * is 0, this logs the entry that a cluster's command would. */
static int log_drive_state(struct request *r, int rc, uint16_t drive,
                           const char *state, struct err *err)
{
    char detail[sizeof "drive=65535 state=draining"];

    if (rc == 0) {
        snprintf(detail, sizeof detail, "drive=%u state=%s", drive, state);
        audit_change(r, "DRIVE_STATE", detail);
    }
    return show_error(r, rc, err);
}

/* Drains, resumes or removes a drive of a single server. */
static int act_alone(struct request *r, const char *action, uint16_t drive,
                     struct err *err)
{
    const struct drives *drives = r->store->drives;
    const struct cluster_proof proof = {group_use_disprove, r->store};
    enum cluster_remove how = how_to_remove(r);

    if (strcmp(action, "remove") != 0) {
        char warning[CLUSTER_WARNING_MAX];
        bool drain = strcmp(action, "drain") == 0;
        int rc = layout_drain_drive(r->store, drive, drain, warning, err);
        admin_warn(r, warning);
        return log_drive_state(r, rc, drive, drain ? "draining" : "up", err);
    }
    if (how == CLUSTER_REMOVE_EMPTY &&
        (drive >= drives_count(drives) || !drives_draining(drives, drive))) {
        return admin_refuse(r, S3_InvalidRequest,
                            "no such drive is being drained: drain it first, "
                            "or add --force if it is lost");
    }
    return log_drive_state(
        r, layout_remove_drive(r->store, drive, how, &proof, err), drive,
        "removed", err);
}

/* What it needs of the server depends on the action. */
int admin_drive(struct request *r, struct err *err)
{
    const char *action = admin_param_text(r, "action");
    struct cluster *c = r->store->cluster;
    uint64_t id;

    if (strcmp(action, "label") == 0) {
        return admin_is_ready(r)
                   ? show_error(r, admin_label_drives(r, err), err)
                   : ADMIN_REPLIED;
    }
    if (!text_u64(admin_param(r, "drive"), &id) || id > UINT16_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "drive: must be an integer between 0 and %d",
                       UINT16_MAX);
    }
    if (c == NULL && names_have(STRINGS("drain", "resume", "remove"), action)) {
        return admin_is_ready(r) ? act_alone(r, action, (uint16_t)id, err)
                                 : ADMIN_REPLIED;
    }
    return admin_is_in_cluster(r)
               ? show_error(r, act(r, 0, (uint16_t)id, err), err)
               : ADMIN_REPLIED;
}
