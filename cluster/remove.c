/* Drains and removes servers and drives.
 *
 * A refused request leaves servers and drives in the states that they had.
 *
 * The layout looks complete as soon as its slots have moved off a lost drive,
 * but their shards may not be rebuilt yet. So before a forced removal, each
 * server is asked which slots it has not finished rebuilding. If placement
 * groups would become unreadable, the removal needs a proof that they are
 * unused. That comes last, so that it is fresh when the removal is proposed.
 *
 * Nothing keeps two removals, perhaps on two servers, from being judged at the
 * same moment. Each counts what is gone as lost, but a drive that is being
 * drained may be removed while it works. So the removal of such a drive counts
 * all others that are being drained as lost too.
 */
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/wire.h"
#include "cluster/cluster_internal.h"
#include "cluster/operate.h"
#include "cluster/plan_drives.h"
#include "erasure/map_list.h"
#include "erasure/map_space.h"
#include "meta/meta.h"
#include "node/peers.h"

/* The leaders need a few rounds of their keepers to pass a server's vote on. */
#define SUCCESSION_MS 8000
#define SUCCESSION_POLL_MS 100

/* The registry and its layout, as they were confirmed just now. */
struct view {
    struct meta_registry r;
    struct map_list maps;
    struct cluster_stakes stakes; /* of a forced removal */
};

static int view_open(struct cluster *c, struct view *v, struct err *err)
{
    int rc = meta_registry_get(c->meta, &v->r, err);

    return rc == 0 ? cluster_layout_read(&v->r, &v->maps, err) : rc;
}

static void view_close(struct view *v)
{
    buf_free(&v->stakes.drives);
    buf_free(&v->stakes.groups);
    map_list_free(&v->maps);
    meta_registry_free(&v->r);
}

/* ---- what is meant: a server with its drives, or one drive ---- */

struct leaver {
    uint32_t server; /* 0: a drive */
    uint32_t drive;
};

static bool leaves(const struct leaver *l, const struct meta_drive *d)
{
    return l->server != 0 ? d->server == l->server : d->id == l->drive;
}

static void name_leaver(const struct leaver *l, char out[32])
{
    snprintf(out, 32, "%s %u", l->server != 0 ? "server" : "drive",
             l->server != 0 ? l->server : l->drive);
}

static void set_state(struct plan_drives *now, const struct view *v,
                      const struct leaver *l, enum map_drive_state state)
{
    for (size_t i = 0; i < now->count; i++) {
        if (leaves(l, meta_registry_drive(&v->r, now->list[i].id))) {
            now->list[i].state = (uint8_t)state;
        }
    }
}

/* ---- draining ---- */

static bool stays_to_vote(const struct meta_server *s)
{
    return s != NULL && s->state == META_SERVER_JOINED &&
           (s->roles & META_SERVER_META) != 0;
}

/* Counts the servers that could vote in the place of @server. */
static unsigned successors_of(const struct view *v, uint32_t server)
{
    unsigned count = 0;

    for (size_t i = 0; i < v->r.server_count; i++) {
        count +=
            v->r.servers[i].id != server && stays_to_vote(&v->r.servers[i]);
    }
    return count;
}

/* Returns what the catalogue risks without @server, or NULL. */
static const char *catalogue_risk(const struct view *v, uint32_t server)
{
    if (!stays_to_vote(meta_registry_server(&v->r, server))) {
        return NULL;
    }
    switch (successors_of(v, server)) {
        case 1:
            return "only one server holds the catalogue, so losing it stops "
                   "all writes";
        case 2:
            return "only two servers hold the catalogue, so losing either of "
                   "them can stop all writes";
        default:
            return NULL;
    }
}

/* What the cluster will bear less of once it has been emptied; "" for nothing.
 */
static void foresee(struct cluster *c, struct view *v, const struct leaver *l,
                    char out[CLUSTER_WARNING_MAX])
{
    struct plan_drives now = {0};
    struct map_survival before, after;
    char name[32];
    const char *risk = catalogue_risk(v, l->server);
    size_t homeless, at;
    uint64_t lacking;

    name_leaver(l, name);
    plan_drives_look(&now, &v->r, c->drive_peers, c->repair_after_ms,
                     clock_mono_ms());
    before = map_list_survives(&v->maps, now.list, now.count);
    set_state(&now, v, l, MAP_DRIVE_DRAINING);
    lacking = map_space_judge(&v->maps, now.list, now.count).lacking_bytes;
    homeless = map_list_play(&v->maps, now.list, now.count);
    set_state(&now, v, l, MAP_DRIVE_GONE);
    after = map_list_survives(&v->maps, now.list, now.count);
    plan_drives_free(&now);
    plan_drives_warn_of_drain(name, &before, &after, homeless, out,
                              CLUSTER_WARNING_MAX);
    plan_drives_warn_of_space(name, lacking, out, CLUSTER_WARNING_MAX);
    at = strlen(out);
    if (risk != NULL) {
        snprintf(out + at, CLUSTER_WARNING_MAX - at, "%swithout %s, %s",
                 at > 0 ? "; " : "", name, risk);
    }
}

int cluster_drain(struct cluster *c, uint32_t server, uint16_t drive, bool on,
                  const struct command_actor *by,
                  char warning[CLUSTER_WARNING_MAX], struct err *err)
{
    const struct leaver l = {server, drive};
    struct buf command = {0};
    struct view v = {0};
    int rc = view_open(c, &v, err);

    warning[0] = '\0';
    if (rc == 0 && on) {
        foresee(c, &v, &l, warning);
    }
    view_close(&v);
    if (rc != 0) {
        return rc;
    }
    if (server != 0) {
        COMMAND(&command, SERVER_STATE, .server = server,
                .state = on ? META_SERVER_DRAINING : META_SERVER_JOINED);
    } else {
        COMMAND(&command, DRIVE_STATE, .drive = drive,
                .state = on ? META_DRIVE_DRAINING : META_DRIVE_UP);
    }
    return cluster_propose(c, &command, by, NULL, err);
}

/* ---- removing ---- */

/* By what status shows, too. */
static int check_empty(struct cluster *c, const struct view *v,
                       const struct leaver *l, struct err *err)
{
    for (size_t i = 0; i < v->r.drive_count; i++) {
        struct cluster_drive d;
        if (!leaves(l, &v->r.drives[i]) ||
            v->r.drives[i].state == META_DRIVE_REMOVED) {
            continue;
        }
        cluster_drive_look(c, &v->r, &v->maps, i, &d);
        if (d.holds[0] != '\0') {
            return err_set(err, ERR_PRECONDITION,
                           "drive %u %s: %s, or use --force if it is lost",
                           (unsigned)d.row->id, d.holds,
                           d.slots == 0 && (!d.reached || d.failed)
                               ? "bring it back"
                               : "drain it first and wait until it is empty");
        }
    }
    return 0;
}

/* Who is not heard yet may be well. */
static int not_yet_known(struct err *err)
{
    return err_set(err, ERR_PRECONDITION,
                   "a server has just started, so not all servers have "
                   "answered yet: try again in a few seconds");
}

static void lose_fellow_drains(struct plan_drives *now, const struct view *v,
                               const struct leaver *l)
{
    bool works = false;

    for (size_t i = 0; i < now->count; i++) {
        works |= now->list[i].state == MAP_DRIVE_DRAINING &&
                 leaves(l, meta_registry_drive(&v->r, now->list[i].id));
    }
    for (size_t i = 0; i < now->count && works; i++) {
        if (now->list[i].state == MAP_DRIVE_DRAINING) {
            now->list[i].state = MAP_DRIVE_GONE;
        }
    }
}

enum company { ALONE, WITH_FELLOW_DRAINS };

/* Lists and counts the groups of the layout that could not be read without
 * @l. */
static unsigned lost_without(struct cluster *c, struct view *v,
                             const struct leaver *l, enum company company)
{
    struct plan_drives now = {0};
    unsigned lost;

    plan_drives_look(&now, &v->r, c->drive_peers, 0, clock_mono_ms());
    if (company == WITH_FELLOW_DRAINS) {
        lose_fellow_drains(&now, v, l);
    }
    set_state(&now, v, l, MAP_DRIVE_GONE);
    lost = plan_drives_list_lost(&now, &v->maps, &v->stakes.groups);
    plan_drives_free(&now);
    return lost;
}

int cluster_check_chunks_lost(uint64_t count, struct err *err)
{
    if (count > 0) {
        return err_set(err, ERR_PRECONDITION,
                       "%llu chunks are unreadable, and their missing shards "
                       "may be on the server or drive to be removed. Bring "
                       "that server or drive back, fetch their replicas with "
                       "`godwit explain --lost --heal`, or use --accept-loss",
                       (unsigned long long)count);
    }
    return 0;
}

/* Finds the stakes of the removal: by the layout, and then by the shards, which
 * are rebuilt later than the layout is whole. @v's layout becomes that of the
 * slots that have theirs. */
static int check_loss(struct cluster *c, struct view *v, const struct leaver *l,
                      struct err *err)
{
    struct cluster_owed owed;
    unsigned by_layout, alone, lost;

    if (v->maps.count == 0) {
        return 0;
    }
    by_layout = lost_without(c, v, l, ALONE);
    if (by_layout > 0 && cluster_is_starting(c)) {
        return not_yet_known(err);
    }
    cluster_take_out_owed(c, &v->r, l->server, &v->maps, &owed);
    alone = lost_without(c, v, l, ALONE);
    lost = lost_without(c, v, l, WITH_FELLOW_DRAINS);
    if (lost == 0) {
        return cluster_check_chunks_lost(owed.chunks_lost, err);
    }
    if (by_layout > 0) {
        err_set(&v->stakes.why, 0,
                "this removal would make %u of %u placement groups "
                "unreadable: bring other servers or drives back first, or use "
                "--accept-loss if those are lost too",
                by_layout, map_list_groups(&v->maps));
    } else if (alone == 0) {
        err_set(&v->stakes.why, 0,
                "together with the other drained drives, this removal would "
                "make %u of %u placement groups unreadable: wait for the "
                "drains, resume the others, or first stop or disconnect what "
                "you want to remove",
                lost, map_list_groups(&v->maps));
    } else {
        err_set(&v->stakes.why, 0,
                "this removal would make %u of %u placement groups "
                "unreadable, because lost shards are still being found or "
                "rebuilt%s%.80s. Wait for the repair, bring the server or "
                "drive back, or use --accept-loss",
                alone, map_list_groups(&v->maps),
                owed.why.text[0] != '\0' ? "; " : "", owed.why.text);
    }
    return owed.chunks_lost > 0
               ? err_set(err, ERR_PRECONDITION, "%s", v->stakes.why.text)
               : 0;
}

static int check_stakes(struct view *v, const struct leaver *l,
                        const struct cluster_proof *proof, struct err *err)
{
    if (v->stakes.groups.len == 0) {
        return 0;
    }
    if (proof == NULL) {
        return err_set(err, ERR_PRECONDITION, "%s", v->stakes.why.text);
    }
    v->stakes.server = l->server;
    for (size_t i = 0; i < v->r.drive_count; i++) {
        if (leaves(l, &v->r.drives[i])) {
            put_u16(&v->stakes.drives, v->r.drives[i].id);
        }
    }
    return proof->is_harmless(proof->arg, &v->stakes, err);
}

static bool is_draining(const struct view *v, uint32_t server)
{
    const struct meta_server *s = meta_registry_server(&v->r, server);

    return s != NULL && s->state == META_SERVER_DRAINING;
}

/* Returns true if the server of @drive has reported its failure. */
static bool has_failed(struct cluster *c, uint16_t drive)
{
    return c->drive_peers != NULL &&
           peers_state(c->drive_peers, drive) == PEER_FAILED;
}

/* Silence here may only be a cut link, so the other servers are asked. */
static int check_silent_to_all(struct cluster *c, uint32_t server,
                               struct err *err)
{
    uint32_t witness = cluster_witness_of(c, server);

    if (witness == 0) {
        return 0;
    }
    return err_set(err, ERR_PRECONDITION,
                   "server %u is running: server %u reaches it, although "
                   "server %u does not. Repair the network between them, or "
                   "drain first, or stop it and try again in a few seconds",
                   server, witness, c->identity.server);
}

/* --force is for what is gone: data of a server that is well would be thrown
 * away by a slip of the hand. */
static int check_gone(struct cluster *c, const struct view *v,
                      const struct leaver *l, struct err *err)
{
    const struct meta_drive *d = meta_registry_drive(&v->r, l->drive);
    uint32_t server = l->server != 0 ? l->server : d->server;
    struct shard_store_stats s = {0};

    if (is_draining(v, server)) {
        return 0;
    }
    if (cluster_awaits(c, server)) { /* first: it may answer meanwhile */
        return not_yet_known(err);
    }
    if (l->server == 0 &&
        (d->state == META_DRIVE_DRAINING || has_failed(c, d->id))) {
        return 0;
    }
    if (!cluster_hears(c, server)) {
        return check_silent_to_all(c, server, err);
    }
    if (l->server != 0) {
        return err_set(err, ERR_PRECONDITION,
                       "server %u is reachable and healthy: drain it first, or "
                       "stop it and try again in a few seconds",
                       server);
    }
    if (c->drive_peers == NULL || !peers_stats(c->drive_peers, d->id, &s) ||
        s.state == DRIVE_FAILED) {
        return 0;
    }
    return err_set(err, ERR_PRECONDITION,
                   "drive %u is healthy and its server %u is reachable: drain "
                   "the drive first, or disconnect its disk",
                   (unsigned)d->id, server);
}

static int judge(struct cluster *c, struct view *v, const struct leaver *l,
                 enum cluster_remove how, struct err *err)
{
    int rc;

    if (how == CLUSTER_REMOVE_EMPTY) {
        return check_empty(c, v, l, err);
    }
    rc = check_gone(c, v, l, err);
    return rc == 0 && how == CLUSTER_REMOVE_GONE ? check_loss(c, v, l, err)
                                                 : rc;
}

int cluster_remove_drive(struct cluster *c, uint16_t drive,
                         enum cluster_remove how,
                         const struct cluster_proof *proof,
                         const struct command_actor *by, struct err *err)
{
    const struct leaver l = {.drive = drive};
    struct buf command = {0};
    struct view v = {0};
    int rc = view_open(c, &v, err);

    if (rc == 0 && meta_registry_drive(&v.r, drive) == NULL) {
        rc = err_set(err, ERR_NOT_FOUND, "there is no drive %u",
                     (unsigned)drive);
    }
    if (rc == 0 &&
        meta_registry_drive(&v.r, drive)->state != META_DRIVE_REMOVED) {
        rc = judge(c, &v, &l, how, err);
    }
    if (rc == 0) {
        rc = check_stakes(&v, &l, proof, err);
    }
    if (rc == 0) {
        COMMAND(&command, DRIVE_STATE, .drive = drive,
                .state = META_DRIVE_REMOVED, .epoch = v.r.epoch,
                .force = how != CLUSTER_REMOVE_EMPTY);
        rc = cluster_propose(c, &command, by, NULL, err);
    }
    view_close(&v);
    return rc;
}

static int await_successor(struct cluster *c, uint32_t server, struct err *err)
{
    uint64_t until_ms = clock_mono_ms() + SUCCESSION_MS;

    while (clock_mono_ms() < until_ms && cluster_goes_on(c)) {
        struct meta_registry r = {0};
        int rc = meta_registry_get(c->meta, &r, err);
        bool spared = rc == 0 && cluster_can_spare(c, &r, server);
        meta_registry_free(&r);
        if (rc != 0 || spared) {
            return rc;
        }
        clock_sleep_ms(SUCCESSION_POLL_MS);
    }
    return err_set(err, ERR_PRECONDITION,
                   "without server %u, the catalogue would have no majority: "
                   "bring back or remove the servers that are down, let new "
                   "ones catch up, and try again",
                   server);
}

/* Returns 0 once the catalogue can do without @server. A server without data
 * need not have been drained, but only that makes the leaders pass its vote on.
 */
static int release_vote(struct cluster *c, const struct view *v,
                        uint32_t server, const struct command_actor *by,
                        struct err *err)
{
    char warning[CLUSTER_WARNING_MAX];
    int rc;

    if (successors_of(v, server) == 0 && !cluster_can_spare(c, &v->r, server)) {
        return err_set(err, ERR_PRECONDITION,
                       "%s: join or resume another one first",
                       command_refusal_text(COMMAND_REFUSED_LAST_META));
    }
    /* With stakes, the removal may yet be refused, so nothing is drained. */
    if (!stays_to_vote(meta_registry_server(&v->r, server)) ||
        !cluster_hears(c, server) || v->stakes.groups.len > 0) {
        return await_successor(c, server, err);
    }
    rc = cluster_drain(c, server, 0, true, by, warning, err);
    if (rc != 0) {
        return rc;
    }
    rc = await_successor(c, server, err);
    if (rc != 0 && cluster_drain(c, server, 0, false, by, warning, NULL) != 0) {
        return err_wrap(err, ERR_UNAVAILABLE, "server %u is left draining",
                        server);
    }
    return rc;
}

/* One command removes the server with its drives. That they are still empty
 * when it is applied follows from their draining: no layout gives them any. */
int cluster_remove_server(struct cluster *c, uint32_t server,
                          enum cluster_remove how,
                          const struct cluster_proof *proof,
                          const struct command_actor *by, struct err *err)
{
    const struct leaver l = {.server = server};
    struct buf command = {0};
    struct view v = {0};
    int rc = view_open(c, &v, err);

    if (rc == 0) {
        rc = judge(c, &v, &l, how, err);
    }
    if (rc == 0) {
        rc = release_vote(c, &v, server, by, err);
    }
    if (rc == 0) {
        rc = check_stakes(&v, &l, proof, err);
    }
    if (rc == 0) {
        COMMAND(&command, SERVER_REMOVE, .server = server, .force = true);
        rc = cluster_propose(c, &command, by, NULL, err);
    }
    view_close(&v);
    return rc;
}
