/* Puts in flight at other servers: what a collector of orphans must know before
 * it deletes what the catalogue does not name (object/object_gc.h).
 *
 * Its request belongs to service 5:
 *
 *   4 FLIGHT: u64 hi, u64 lo of a run (the low 24 bits of lo clear); reply: u8,
 *     1 when a put of it is under way here; ERR_UNAVAILABLE until the server
 *     has compared its drives with the catalogue
 */
#include "base/err.h"
#include "base/wire.h"
#include "cluster/cluster_internal.h"
#include "object/object_gc.h"

void cluster_answer_flight(struct cluster *c, struct net_request *r)
{
    struct object_store *objects = cluster_objects_take(c);
    struct wire_reader in;
    uint64_t hi, lo;
    uint8_t flies = 0;
    int rc = 0;

    wire_init(&in, r->head, r->head_len);
    hi = get_u64(&in);
    lo = get_u64(&in);
    if (!wire_done(&in)) {
        rc = ERR_BAD_INPUT;
    } else if (objects == NULL) {
        /* Its drives may yet show that the catalogue lacks changes. */
        rc = ERR_UNAVAILABLE;
    } else {
        flies = object_put_in_flight(objects, hi, lo);
    }
    if (objects != NULL) {
        cluster_objects_give(c);
    }
    net_reply(c->net, r, rc, err_text(rc), &flies, sizeof flies, NULL, 0, NULL,
              NULL);
}

static int ask(struct cluster *c, uint32_t server, const struct buf *run,
               bool *flies)
{
    struct buf answer = {0};
    int rc = cluster_ask(c, server, CLUSTER_FLIGHT, run, &answer, NULL);

    if (rc == 0 && answer.len != 1) {
        rc = ERR_CORRUPT;
    }
    *flies = rc != 0 || answer.data[0] != 0;
    buf_free(&answer);
    return rc;
}

int cluster_put_in_flight(struct cluster *c, uint64_t hi, uint64_t lo,
                          bool *flies)
{
    struct meta_registry r = {0};
    struct buf run = {0};
    int rc = meta_registry_get(c->meta, &r, NULL);

    *flies = rc != 0;
    put_u64(&run, hi);
    put_u64(&run, lo);
    for (size_t i = 0; i < r.server_count && !*flies; i++) {
        if (r.servers[i].state != META_SERVER_REMOVED &&
            r.servers[i].id != c->identity.server) {
            rc = ask(c, r.servers[i].id, &run, flies);
        }
    }
    meta_registry_free(&r);
    buf_free(&run);
    return rc;
}
