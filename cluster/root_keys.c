/* Carries root keys (crypto/root_key.h) between servers: a new one before it
 * replaces the old one, and the current ones to a server that has lost them. It
 * also asks for the round of their shares.
 *
 * Its requests belong to service 5:
 *
 *   10 ROOT_KEYS: 32 bytes the new key, 32 bytes the present one; reply: empty,
 *      once the server has stored both durably
 *
 * This is the first step of a rotation (store/keys/root_change.h), and is
 * refused if the sender lacks the present key. If that key is lost, the new key
 * is sent twice, and only a server without the present key accepts that.
 *
 *   20 ROOT_LOST: u8 question
 *      0: reply u8, 1 if the server has the current root key
 *      1: reply its root keys, 32 bytes each; empty if it has none
 *      2: reply empty, when it has written master.key again
 *      3: reply u8 state, u64 round, 8 bytes the root key's mark. State 1: all
 *         its drives have shares of that round and key; 2: it is not meant to
 *         have any; 0: neither
 *      4: reply a list of the shares on its drives, without their values
 *         (store/mirror/mirror_reader.h)
 *
 * Only a server with the role gateway or meta may ask questions 1, 2 and 4. A
 * server whose operator provides the keys, as with --master-key, refuses
 * question 1.
 */
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/wire.h"
#include "cluster/cluster_internal.h"
#include "crypto/root_key.h"

enum question { HAS, GIVE, SAVE, SHARES, LIST };

static bool keeps_keys(const struct meta_server *s)
{
    return s->state != META_SERVER_REMOVED &&
           (s->roles & (CLUSTER_ROLE_META | CLUSTER_ROLE_GATEWAY)) != 0;
}

/* ---- answering ---- */

static int malformed(struct err *err)
{
    return err_set(err, ERR_BAD_INPUT,
                   "the request is malformed, or this server does not accept "
                   "root keys");
}

int cluster_answer_root_keys(struct cluster *c, struct net_request *r,
                             struct buf *answer, struct err *err)
{
    (void)answer;
    if (r->head_len != 2 * ROOT_KEY || c->root_keys.take == NULL) {
        return malformed(err);
    }
    return c->root_keys.take(c->root_keys.arg, r->head, err);
}

static int check_asker(struct cluster *c, uint32_t server, struct err *err)
{
    struct meta_registry r = {0};
    int rc = meta_registry_local(c->meta, &r, err);
    const struct meta_server *s = meta_registry_server(&r, server);
    bool may = s != NULL && keeps_keys(s);

    meta_registry_free(&r);
    return rc != 0 || may ? rc
                          : err_set(err, ERR_PRECONDITION,
                                    "only servers with the role gateway or "
                                    "meta get the root key");
}

void cluster_tell_shares(struct cluster *c, const struct key_shares *own)
{
    pthread_mutex_lock(&c->mutex);
    c->shares = *own;
    pthread_mutex_unlock(&c->mutex);
}

static void put_shares(struct buf *out, const struct key_shares *s)
{
    put_u8(out, (uint8_t)s->state);
    put_u64(out, s->round);
    buf_append(out, s->mark, ROOT_MARK);
}

int cluster_answer_root_lost(struct cluster *c, struct net_request *r,
                             struct buf *answer, struct err *err)
{
    const struct cluster_root_keys *keys = &c->root_keys;
    int rc;

    if (r->head_len != 1 || r->head[0] > LIST || keys->has == NULL) {
        return malformed(err);
    }
    if (r->head[0] == HAS) {
        put_u8(answer, keys->has(keys->arg));
        return 0;
    }
    if (r->head[0] == SHARES) {
        pthread_mutex_lock(&c->mutex);
        put_shares(answer, &c->shares);
        pthread_mutex_unlock(&c->mutex);
        return 0;
    }
    rc = check_asker(c, r->server, err);
    if (rc != 0) {
        return rc;
    }
    if (r->head[0] == LIST) {
        keys->list_shares(keys->arg, answer);
        return 0;
    }
    return r->head[0] == GIVE ? keys->give_stored(keys->arg, answer, err)
                              : keys->save(keys->arg, err);
}

/* ---- asking ---- */

static bool is_asked(const struct cluster *c, const struct meta_server *s)
{
    return keeps_keys(s) && s->id != c->identity.server;
}

int cluster_share_root_keys(struct cluster *c, const uint8_t *keys,
                            uint64_t *revision, struct err *err)
{
    struct meta_registry r = {0};
    struct buf question = {0}, answer = {0};
    int rc = meta_registry_get(c->meta, &r, err);

    buf_append(&question, keys, (size_t)2 * ROOT_KEY);
    for (size_t i = 0; i < r.server_count && rc == 0; i++) {
        if (is_asked(c, &r.servers[i])) {
            rc = cluster_ask(c, r.servers[i].id, CLUSTER_ROOT_KEYS, &question,
                             &answer, err);
        }
    }
    *revision = r.cluster.revision;
    meta_registry_free(&r);
    buf_wipe(&question);
    buf_free(&answer);
    return rc;
}

static int ask(struct cluster *c, uint32_t server, enum question q,
               struct buf *answer, struct err *err)
{
    struct buf question = {0};
    int rc;

    put_u8(&question, (uint8_t)q);
    rc =
        cluster_hears(c, server)
            ? cluster_ask(c, server, CLUSTER_ROOT_LOST, &question, answer, err)
            : err_set(err, ERR_UNAVAILABLE, "server %u is unreachable", server);
    buf_free(&question);
    return rc;
}

/* Asks the servers in turn, until one gives an answer that is not empty or 0.
 * Sets *@who to that server. If there is none, it returns the first error. */
static int ask_each(struct cluster *c, enum question q, uint32_t *who,
                    struct buf *answer, struct err *err)
{
    struct meta_registry r = {0};
    int rc = meta_registry_local(c->meta, &r, err);

    *who = 0;
    for (size_t i = 0; i < r.server_count && *who == 0; i++) {
        uint32_t server = r.servers[i].id;
        int one;
        if (!is_asked(c, &r.servers[i])) {
            continue;
        }
        buf_clear(answer);
        one = ask(c, server, q, answer, rc == 0 ? err : NULL);
        rc = rc != 0 ? rc : one;
        if (answer->len > 1 || (answer->len == 1 && answer->data[0] != 0)) {
            *who = server;
        }
    }
    meta_registry_free(&r);
    return *who != 0 ? 0 : rc;
}

int cluster_find_root_key(struct cluster *c, uint32_t *holder, struct err *err)
{
    struct buf answer = {0};
    int rc = ask_each(c, HAS, holder, &answer, err);

    buf_free(&answer);
    return rc;
}

bool cluster_all_have_root_key(struct cluster *c)
{
    struct meta_registry r = {0};
    bool all = meta_registry_get(c->meta, &r, NULL) == 0;

    for (size_t i = 0; i < r.server_count && all; i++) {
        struct buf answer = {0};
        all = !is_asked(c, &r.servers[i]) ||
              (ask(c, r.servers[i].id, HAS, &answer, NULL) == 0 &&
               answer.len == 1 && answer.data[0] != 0);
        buf_free(&answer);
    }
    meta_registry_free(&r);
    return all;
}

static bool has_shares(struct cluster *c, uint32_t server,
                       const struct key_shares *own)
{
    struct buf answer = {0}, same = {0};
    bool has;

    put_shares(&same, own);
    has = ask(c, server, SHARES, &answer, NULL) == 0 &&
          answer.len == same.len &&
          (answer.data[0] == KEY_SHARES_UNWANTED ||
           memcmp(answer.data, same.data, same.len) == 0);
    buf_free(&answer);
    buf_free(&same);
    return has;
}

bool cluster_all_have_shares(struct cluster *c, const struct key_shares *own)
{
    struct meta_registry r = {0};
    bool all = meta_registry_local(c->meta, &r, NULL) == 0;

    for (size_t i = 0; i < r.server_count && all; i++) {
        all =
            !is_asked(c, &r.servers[i]) || has_shares(c, r.servers[i].id, own);
    }
    meta_registry_free(&r);
    return all;
}

int cluster_fetch_root_keys(struct cluster *c, struct buf *out, struct err *err)
{
    uint32_t giver;

    return ask_each(c, GIVE, &giver, out, err);
}

int cluster_save_root_keys(struct cluster *c, struct err *err)
{
    struct buf answer = {0};
    uint32_t nobody;
    int rc = ask_each(c, SAVE, &nobody, &answer, err);

    buf_free(&answer);
    return rc;
}

int cluster_list_shares(struct cluster *c, struct buf *list, struct err *err)
{
    struct meta_registry r = {0};
    int rc = meta_registry_local(c->meta, &r, err);

    for (size_t i = 0; i < r.server_count && rc == 0; i++) {
        struct buf answer = {0};
        if (!is_asked(c, &r.servers[i])) {
            continue;
        }
        rc = ask(c, r.servers[i].id, LIST, &answer, err);
        if (rc == 0 && answer.len > 0) {
            buf_append(list, answer.data, answer.len);
        }
        buf_free(&answer);
    }
    meta_registry_free(&r);
    return rc;
}
