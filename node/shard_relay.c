#include "node/shard_relay.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "net/net.h"
#include "node/peers.h"
#include "node/shard_wire.h"

struct passage {
    struct shard_relay *relay;
    struct net_request *request;
    struct net_call call;
    size_t bytes;
};

static void on_answer(struct net_call *c)
{
    struct passage *p = LIST_OF(c, struct passage, call);
    struct shard_relay *relay = p->relay;

    if (c->background) {
        net_reply_in_background(p->request);
    }
    net_reply_body_crc(p->request, c->body_got_crc);
    net_reply(relay->net, p->request, c->status, c->err.text,
              c->reply_head.data, c->reply_head.len, c->reply_body.data,
              c->reply_body.len, free, c->reply_body.data);
    buf_free(&c->reply_head);
    atomic_fetch_sub(&relay->bytes, p->bytes);
    free(p);
    relay->on_replied(relay->arg);
}

static int admit(struct shard_relay *relay, uint32_t server, size_t bytes,
                 struct err *err)
{
    if (!peers_reaches(relay->peers, server)) {
        return err_set(err, ERR_UNAVAILABLE,
                       "shard relay: server %u is unreachable from here too",
                       (unsigned)server);
    }
    if (atomic_fetch_add(&relay->bytes, bytes) + bytes >
        SHARD_RELAY_BYTES_MAX) {
        atomic_fetch_sub(&relay->bytes, bytes);
        return err_set(err, ERR_BUSY, "shard relay: too many bytes are queued");
    }
    return 0;
}

int shard_relay_pass_on(struct shard_relay *relay, struct net_request *r,
                        struct err *err)
{
    const uint64_t now_ms = clock_mono_ms();
    struct shard_ask ask;
    struct passage *p;
    uint32_t server;
    size_t bytes;
    int rc;

    if (r->head_len < SHARD_RELAYED_BYTES) {
        return err_set(err, ERR_BAD_INPUT, "shard relay: it names no server");
    }
    server = load_u32(r->head);
    rc = shard_ask_decode(r->type & ~SHARD_RELAYED,
                          r->head + SHARD_RELAYED_BYTES,
                          r->head_len - SHARD_RELAYED_BYTES, &ask, err);
    if (rc != 0) {
        return rc;
    }
    if (now_ms >= r->deadline_ms) {
        return err_set(err, ERR_TIMEOUT,
                       "shard relay: its deadline has passed");
    }
    bytes = ask.verb == SHARD_GET ? ask.length : r->body_len;
    rc = admit(relay, server, bytes, err);
    if (rc != 0) {
        return rc;
    }
    p = mem_alloc(sizeof *p);
    *p =
        (struct passage){.relay = relay,
                         .request = r,
                         .bytes = bytes,
                         .call = {.service = NET_SHARD,
                                  .type = (uint8_t)ask.verb,
                                  .head = r->head + SHARD_RELAYED_BYTES,
                                  .head_len = r->head_len - SHARD_RELAYED_BYTES,
                                  .body = r->body,
                                  .body_len = r->body_len,
                                  .has_body_crc = true,
                                  .body_crc = r->body_crc,
                                  .stream = ask.drive,
                                  .background = ask.background,
                                  .timeout_ms = r->deadline_ms - now_ms,
                                  .done = on_answer}};
    net_call(relay->net, server, &p->call);
    return 0;
}
