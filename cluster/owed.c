/* Finds the shards that the layout has on a drive but that are not rebuilt
 * there yet. Without them a second loss would look harmless (remove.c).
 *
 * Each server knows this of its own drives (object/repair/object_mend.h), so
 * all servers are asked.
 *
 * That happens before a server or a drive is removed by force. Each answers
 * this request of service 5 for the newest layout:
 *
 *   13 OWED; reply: u8, 1 when the mender is paused there, u64 chunks that
 *      cannot be read, then for each group of which drives there miss shards,
 *      or may: u32 group, u32 bit mask of slots
 */
#include <stdlib.h>

#include "base/err.h"
#include "base/wire.h"
#include "cluster/cluster_internal.h"
#include "erasure/map_list.h"
#include "object/repair/object_mend.h"

/* This server follows the newest layout first. Otherwise the answer would lack
 * the slots that it has just been given. */
static int look_here(struct cluster *c, struct buf *out, struct err *err)
{
    struct object_owed owed;
    int rc = cluster_follow_now(c, err);
    struct object_store *objects = rc == 0 ? cluster_objects_take(c) : NULL;

    if (objects == NULL) {
        return rc != 0 ? rc : err_set(err, ERR_UNAVAILABLE, "not ready yet");
    }
    object_owed_look(objects, &owed);
    cluster_objects_give(c);
    put_u8(out, owed.idle);
    put_u64(out, owed.chunks_lost);
    for (uint32_t i = 0; i < owed.count; i++) {
        if (owed.slots[i] != 0) {
            put_u32(out, i);
            put_u32(out, owed.slots[i]);
        }
    }
    free(owed.slots);
    return out->len <= NET_HEAD_MAX
               ? 0
               : err_set(err, ERR_LIMIT,
                         "the list of placement groups with missing shards is "
                         "too long to send");
}

int cluster_answer_owed(struct cluster *c, struct net_request *r,
                        struct buf *out, struct err *err)
{
    int rc = look_here(c, out, err);

    (void)r;
    if (rc != 0) {
        buf_free(out);
    }
    return rc;
}

static int ask(struct cluster *c, uint32_t server, struct buf *out,
               struct err *err)
{
    struct buf nothing = {0};

    if (server == c->identity.server) {
        return look_here(c, out, err);
    }
    if (!cluster_can_ask(c, server, CLUSTER_OWED)) {
        return err_set(err, ERR_UNAVAILABLE, "it is unreachable");
    }
    return cluster_ask(c, server, CLUSTER_OWED, &nothing, out, err);
}

/* ---- out of a layout ---- */

static void take_out(struct map_list *maps, uint32_t group, uint32_t slots)
{
    unsigned i = 0;

    while (i < maps->count && group >= maps->maps[i].count) {
        group -= maps->maps[i++].count;
    }
    for (unsigned n = 0; i < maps->count && n < map_slots(&maps->maps[i]);
         n++) {
        if (slots >> n & 1) {
            maps->maps[i].groups[group].slots[n] = PLACEMENT_NO_DRIVE;
        }
    }
}

static int take_out_said(const struct buf *said, struct map_list *maps,
                         struct cluster_owed *out, bool *idle, struct err *err)
{
    struct wire_reader in;
    uint64_t lost;

    wire_init(&in, said->data, said->len);
    *idle = get_u8(&in) != 0 && in.left > sizeof lost;
    lost = get_u64(&in);
    while (in.left > 0 && wire_ok(&in)) {
        uint32_t group = get_u32(&in);
        take_out(maps, group, get_u32(&in));
    }
    out->chunks_lost = lost > out->chunks_lost ? lost : out->chunks_lost;
    return wire_done(&in) ? 0 : err_set(err, ERR_CORRUPT, "invalid response");
}

static bool take_out_drive(struct map_list *maps, uint16_t drive)
{
    bool any = false;

    for (unsigned i = 0; i < maps->count; i++) {
        const struct placement_map *map = &maps->maps[i];
        for (uint32_t g = 0; g < map->count; g++) {
            for (unsigned n = 0; n < map_slots(map); n++) {
                uint16_t *slot = &map->groups[g].slots[n];
                any = any || *slot == drive;
                *slot = *slot == drive ? PLACEMENT_NO_DRIVE : *slot;
            }
        }
    }
    return any;
}

/* Nobody knows what its drives have. Gives whether they should have any. */
static bool take_out_server(const struct meta_registry *r, uint32_t server,
                            struct map_list *maps)
{
    bool any = false;

    for (size_t i = 0; i < r->drive_count; i++) {
        if (r->drives[i].server == server) {
            any = take_out_drive(maps, r->drives[i].id) || any;
        }
    }
    return any;
}

void cluster_take_out_owed(struct cluster *c, const struct meta_registry *r,
                           uint32_t but, struct map_list *maps,
                           struct cluster_owed *out)
{
    *out = (struct cluster_owed){0};
    for (size_t i = 0; i < r->server_count; i++) {
        const struct meta_server *s = &r->servers[i];
        struct buf said = {0};
        struct err err = {{0}};
        bool idle = false;
        int rc;
        if (s->state == META_SERVER_REMOVED || s->id == but) {
            continue;
        }
        rc = ask(c, s->id, &said, &err);
        rc = rc == 0 ? take_out_said(&said, maps, out, &idle, &err) : rc;
        if (idle) {
            err_set(&out->why, 0,
                    "the repair job \"mender\" is paused on server %u", s->id);
        } else if (rc != 0 && take_out_server(r, s->id, maps)) {
            err_set(&out->why, 0,
                    "server %u did not report which shards it is missing",
                    s->id);
        }
        buf_free(&said);
    }
}
