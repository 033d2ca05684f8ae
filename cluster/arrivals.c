/* Slots that the mover is copying to drives where the layout does not have them
 * yet: what a server must know before it takes their shards for strays
 * (object/object_move.h).
 *
 * They stand in a list where the catalogue is led, from before the first shard
 * is sent until the layout with them has been written.
 *
 * Two requests of service 5 go to the leader. godwit cluster rebalance sends
 * the first, and a server that has found strays the second:
 *
 *    3 REPLAN; reply: empty, or ERR_UNAVAILABLE if the recipient does not lead
 *   11 ARRIVALS; reply: for each slot that is being copied, at most 4096: u32
 *      group, u16 the drive that it goes to, u8 slot
 */
#include <string.h>

#include "base/err.h"
#include "base/wire.h"
#include "cluster/cluster_internal.h"
#include "meta/meta.h"

void cluster_arrival_begin(struct cluster *c, uint32_t group, unsigned slot,
                           uint16_t drive)
{
    pthread_mutex_lock(&c->mutex);
    if (c->arrival_count < OBJECT_ARRIVALS_MAX) { /* the mover sees to that */
        c->arrivals[c->arrival_count++] = (struct object_arrival){
            .group = group, .drive = drive, .slot = (uint8_t)slot};
    }
    pthread_mutex_unlock(&c->mutex);
}

void cluster_arrivals_end(struct cluster *c)
{
    pthread_mutex_lock(&c->mutex);
    c->arrival_count = 0;
    pthread_mutex_unlock(&c->mutex);
}

void cluster_answer_arrivals(struct cluster *c, struct net_request *r)
{
    struct buf answer = {0};

    pthread_mutex_lock(&c->mutex);
    for (size_t i = 0; i < c->arrival_count; i++) {
        put_u32(&answer, c->arrivals[i].group);
        put_u16(&answer, c->arrivals[i].drive);
        put_u8(&answer, c->arrivals[i].slot);
    }
    pthread_mutex_unlock(&c->mutex);
    net_reply(c->net, r, 0, "", answer.data, answer.len, NULL, 0, NULL, NULL);
    buf_free(&answer);
}

static int decode(const struct buf *answer, struct object_arrival *out,
                  size_t *count)
{
    struct wire_reader in;
    size_t n = 0;

    wire_init(&in, answer->data, answer->len);
    while (in.left > 0 && wire_ok(&in) && n < OBJECT_ARRIVALS_MAX) {
        out[n].group = get_u32(&in);
        out[n].drive = get_u16(&in);
        out[n++].slot = get_u8(&in);
    }
    if (!wire_done(&in)) {
        return ERR_BAD_INPUT;
    }
    *count = n;
    return 0;
}

int cluster_arrivals(struct cluster *c, struct object_arrival *out,
                     size_t *count, struct err *err)
{
    struct buf question = {0}, answer = {0};
    struct meta_stats stats;
    int rc;

    meta_stats(c->meta, &stats);
    *count = 0;
    if (stats.leader) {
        pthread_mutex_lock(&c->mutex);
        *count = c->arrival_count;
        memcpy(out, c->arrivals, *count * sizeof *out);
        pthread_mutex_unlock(&c->mutex);
        return 0;
    }
    if (stats.leader_server == 0 || stats.leader_server == c->identity.server) {
        return err_set(err, ERR_UNAVAILABLE,
                       "the catalogue currently has no leader");
    }
    rc = cluster_ask(c, stats.leader_server, CLUSTER_ARRIVALS, &question,
                     &answer, err);
    if (rc == 0) {
        rc = decode(&answer, out, count);
    }
    buf_free(&answer);
    return rc;
}
