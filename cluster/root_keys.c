/* Root keys (crypto/root_key.h) from server to server, when a new one is to
 * take the place of the old: all that open what is encrypted must have it
 * first.
 *
 *     question   the new key and the present one, ROOT_KEY bytes each
 *     answer     none: the server has them, also after a new start
 */
#include <stdlib.h>

#include "base/buf.h"
#include "base/err.h"
#include "cluster/cluster_internal.h"
#include "crypto/root_key.h"

static int take(struct cluster *c, struct net_request *r, struct buf *answer,
                struct err *err)
{
    (void)answer;
    if (r->head_len != 2 * ROOT_KEY || c->root_keys.take == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "the request is malformed, or this server does not "
                       "accept root keys");
    }
    return c->root_keys.take(c->root_keys.arg, r->head, err);
}

void cluster_answer_root_keys(struct cluster *c, struct net_request *r)
{
    cluster_answer_server(c, r, take);
}

int cluster_share_root_keys(struct cluster *c, const uint8_t *keys,
                            uint64_t *revision, struct err *err)
{
    struct meta_registry r = {0};
    struct buf question = {0}, answer = {0};
    int rc = meta_registry_get(c->meta, &r, err);

    buf_append(&question, keys, (size_t)2 * ROOT_KEY);
    for (size_t i = 0; i < r.server_count && rc == 0; i++) {
        const struct meta_server *s = &r.servers[i];
        if (s->state != META_SERVER_REMOVED && s->id != c->identity.server &&
            (s->roles & (CLUSTER_ROLE_META | CLUSTER_ROLE_GATEWAY)) != 0) {
            rc = cluster_ask(c, s->id, CLUSTER_ROOT_KEYS, &question, &answer,
                             err);
        }
    }
    *revision = r.cluster.revision;
    meta_registry_free(&r);
    buf_wipe(&question);
    buf_free(&answer);
    return rc;
}
