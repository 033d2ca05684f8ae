#include "cluster/gather.h"

#include <stdlib.h>
#include <string.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/files/text_file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/wire.h"
#include "cluster/cluster_internal.h"
#include "cluster/operate.h"
#include "crypto/digest.h"
#include "crypto/tls/tls.h"
#include "meta/meta.h"

/* Whoever sees a message can test guesses, so the secret is no password. */
#define SECRET_MIN 32
#define SECRET_MAX 4096
#define MAC 32
#define NONCE 32
#define ASK_MS 5000
/* The pause between rounds doubles, to keep the members' logs short. */
#define PAUSE_MIN_MS 100
#define PAUSE_MAX_MS 5000
#define SAY_AGAIN_MS 30000

enum standing { IS_NEW = 1, IS_MEMBER = 2 };

struct secret {
    uint8_t key[MAC];
};

struct answer {
    uint8_t standing;
    uint8_t ca[PKI_FINGERPRINT]; /* of a member's cluster */
};

/* ---- proofs ---- */

static int secret_read(const char *path, struct secret *out, struct err *err)
{
    struct buf text = {0};
    int rc = text_file_value(path, SECRET_MAX, &text, err);

    if (rc == 0 && text.len < SECRET_MIN) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "%s must hold at least %d random characters", path,
                     SECRET_MIN);
    }
    if (rc == 0) {
        digest_of(DIGEST_SHA256, text.data, text.len, out->key);
    }
    buf_wipe(&text);
    return rc == 0 ? 0 : err_wrap(err, ERR_BAD_INPUT, "join-secret-file");
}

static void sign(const struct secret *s, const char *purpose, const void *p,
                 size_t len, uint8_t out[MAC])
{
    struct buf text = {0};

    buf_printf(&text, "godwit join %s\n", purpose);
    buf_append(&text, p, len);
    hmac_sha256(s->key, sizeof s->key, text.data, text.len, out);
    buf_free(&text);
}

static void make_question(const struct secret *s, const uint8_t nonce[NONCE],
                          const char *address, struct buf *out)
{
    uint8_t mac[MAC];

    put_bytes(out, nonce, NONCE);
    put_text(out, address);
    sign(s, "question", out->data, out->len, mac);
    put_bytes(out, mac, MAC);
}

static void make_answer(const struct secret *s, const struct buf *question,
                        const struct answer *a, struct buf *out)
{
    struct buf both = {0};
    uint8_t mac[MAC];

    put_u8(out, a->standing);
    put_bytes(out, a->ca, sizeof a->ca);
    buf_append(&both, question->data, question->len);
    buf_append(&both, out->data, out->len);
    sign(s, "answer", both.data, both.len, mac);
    put_bytes(out, mac, MAC);
    buf_free(&both);
}

static void make_token(const struct secret *s,
                       const uint8_t ca[PKI_FINGERPRINT], struct pki_token *out)
{
    uint8_t mac[MAC];

    sign(s, "token", ca, PKI_FINGERPRINT, mac);
    memcpy(out->ca, ca, sizeof out->ca);
    memcpy(out->secret, mac, sizeof out->secret);
    mem_wipe(mac, sizeof mac);
}

static bool is_same(const struct buf *b, const void *p, size_t len)
{
    return b->len == len && mem_diff(b->data, p, len) == 0;
}

/* ---- answering ---- */

/* A new server passes its address as @own, and answers only for that: a stale
 * DNS record must not let it speak for a peer that holds data. */
static int give_answer(const char *secret_path, const char *own,
                       const struct answer *a, const struct net_request *r,
                       struct buf *out, struct err *err)
{
    struct buf question = {0};
    struct wire_reader reader;
    struct secret s;
    const uint8_t *nonce;
    char *address;
    int rc = secret_read(secret_path, &s, err);

    if (rc != 0) {
        return rc;
    }
    wire_init(&reader, r->head, r->head_len);
    nonce = get_bytes(&reader, NONCE);
    address = get_text(&reader, JOIN_ADDRESS_MAX);
    if (nonce != NULL && address != NULL) {
        make_question(&s, nonce, address, &question);
    }
    if (question.len == 0 || !is_same(&question, r->head, r->head_len)) {
        rc = err_set(err, ERR_DENIED, "it has a different join secret");
    } else if (own != NULL && strcmp(address, own) != 0) {
        rc =
            err_set(err, ERR_MISMATCH, "the server there calls itself %s", own);
    } else {
        make_answer(&s, &question, a, out);
    }
    mem_wipe(&s, sizeof s);
    buf_free(&question);
    free(address);
    return rc;
}

int gather_answer(struct cluster *c, struct net_request *r, struct buf *out,
                  struct err *err)
{
    struct answer a = {.standing = IS_MEMBER};

    if (c->join_secret_path == NULL) {
        return err_set(err, ERR_DENIED, "it runs without --join-secret-file");
    }
    memcpy(a.ca, cluster_ca(c)->info.fingerprint, sizeof a.ca);
    return give_answer(c->join_secret_path, NULL, &a, r, out, err);
}

struct listener {
    const struct gather_options *options;
    struct net *net;
};

static void answer_as_new(void *arg, struct net_request *r)
{
    const struct listener *l = arg;
    const struct answer a = {.standing = IS_NEW};
    struct buf out = {0};
    struct err err = {{0}};
    int rc = r->type == JOIN_ASK
                 ? give_answer(l->options->secret_path, l->options->address, &a,
                               r, &out, &err)
                 : err_set(&err, ERR_UNAVAILABLE, "it is in no cluster yet");

    net_reply(l->net, r, rc, err.text, out.data, out.len, NULL, 0, NULL, NULL);
    buf_free(&out);
}

/* The port speaks only TLS, so a new server needs a certificate. Nobody trusts
 * this one, and it is never stored. */
static int make_temporary_tls(struct tls_context **out, struct err *err)
{
    struct buf ca_key = {0}, ca = {0}, key = {0}, request = {0}, cert = {0};
    uint64_t now_s = clock_real_ms() / 1000;
    uint8_t cluster[PKI_CLUSTER_ID];
    int rc;

    rng_bytes(cluster, sizeof cluster);
    if ((rc = pki_ca_new(cluster, now_s, &ca_key, &ca, err)) == 0 &&
        (rc = pki_request_new(&key, &request, err)) == 0 &&
        (rc = pki_issue(&ca_key, &ca, request.data, request.len, 1, now_s,
                        &cert, err)) == 0) {
        rc = tls_context_new(&ca, &cert, &key, out, err);
    }
    buf_wipe(&ca_key);
    buf_free(&ca);
    buf_wipe(&key);
    buf_free(&request);
    buf_free(&cert);
    return rc;
}

static int listen_as_new(struct listener *l, struct err *err)
{
    struct net_options no = {.listen = l->options->listen};
    int rc = make_temporary_tls(&no.tls, err);

    if (rc == 0) {
        rc = net_open(&no, &l->net, err);
    }
    if (rc == 0) {
        net_serve(l->net, NET_JOIN, answer_as_new, l);
        net_start(l->net);
    }
    return rc;
}

/* ---- asking ---- */

static int ask(const struct secret *s, const char *address, struct answer *out,
               struct err *err)
{
    struct net_call call = {
        .service = NET_JOIN, .type = JOIN_ASK, .timeout_ms = ASK_MS};
    struct buf question = {0}, expected = {0};
    const struct buf *reply = &call.reply_head;
    uint8_t nonce[NONCE];
    int rc;

    rng_bytes(nonce, sizeof nonce);
    make_question(s, nonce, address, &question);
    call.head = question.data;
    call.head_len = question.len;
    rc = cluster_call_outside(tls_context_unverified(), address, &call);
    if (rc == 0 && reply->len > sizeof out->ca) {
        out->standing = reply->data[0];
        memcpy(out->ca, reply->data + 1, sizeof out->ca);
        make_answer(s, &question, out, &expected);
    }
    if (rc != 0) {
        err_set(err, rc, "%s: %s", address, call.err.text);
    } else if (expected.len == 0 ||
               !is_same(&expected, reply->data, reply->len) ||
               (out->standing != IS_NEW && out->standing != IS_MEMBER)) {
        rc = err_set(err, ERR_DENIED, "%s: its answer is not valid", address);
    }
    buf_free(&question);
    buf_free(&expected);
    buf_free(&call.reply_head);
    buf_free(&call.reply_body);
    return rc;
}

struct round {
    const char *member; /* the address of one, or NULL */
    char token[PKI_TOKEN_TEXT];
    bool all_are_new;
};

/* Begins with another peer in each round, because a member may be unable to
 * admit anybody. Unless it finds a member, @why says what to wait for. */
static struct round ask_peers(const struct gather_options *o, size_t number,
                              struct err *why)
{
    struct round round = {.all_are_new = true};
    struct secret s;

    if (secret_read(o->secret_path, &s, why) != 0) {
        return (struct round){.all_are_new = false};
    }
    err_set(why, ERR_UNAVAILABLE, "%s has not created it yet", o->peers[0]);
    for (size_t i = 0; i < o->peer_count && round.member == NULL; i++) {
        const char *peer = o->peers[(number + i) % o->peer_count];
        struct answer a = {0};
        struct pki_token t;
        if (strcmp(peer, o->address) == 0) {
            continue;
        }
        if (ask(&s, peer, &a, why) != 0) {
            round.all_are_new = false;
        } else if (a.standing == IS_MEMBER) {
            round = (struct round){.member = peer};
            make_token(&s, a.ca, &t);
            pki_token_format(&t, round.token);
            mem_wipe(&t, sizeof t);
        }
    }
    mem_wipe(&s, sizeof s);
    return round;
}

static bool is_first(const struct gather_options *o)
{
    return strcmp(o->peers[0], o->address) == 0;
}

static int check(const struct gather_options *o, struct err *err)
{
    struct secret s;
    size_t others = 0;
    int rc;

    for (size_t i = 0; i < o->peer_count; i++) {
        others += strcmp(o->peers[i], o->address) != 0;
    }
    if (others == 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "peer: name at least one server besides this one");
    }
    if (o->has_store && !is_first(o)) {
        return err_set(err, ERR_BAD_INPUT,
                       "peer: the data folder already holds a store, so %s "
                       "must be the first --peer",
                       o->address);
    }
    rc = secret_read(o->secret_path, &s, err);
    mem_wipe(&s, sizeof s);
    return rc;
}

static bool may_pass(int rc)
{
    return rc == ERR_UNAVAILABLE || rc == ERR_TIMEOUT || rc == ERR_UNKNOWN ||
           rc == ERR_CLOSED || rc == ERR_BUSY || rc == ERR_PRECONDITION;
}

int gather(const struct gather_options *o, struct err *err)
{
    struct listener l = {.options = o};
    uint64_t pause_ms = PAUSE_MIN_MS, say_ms = 0;
    struct err said = {{0}};
    int rc = check(o, err);

    if (rc == 0 && o->has_drives) {
        log_line(
            LOG_INFO,
            "this server has drives but no data folder; it will return "
            "through a peer that has the catalogue. If no peer has one, run "
            "\"godwit catalogue restore --from-drives\" for one of them",
            NULL);
    } else if (rc == 0 && !is_first(o)) {
        rc = listen_as_new(&l, err);
    }
    for (size_t number = 0; rc == 0; number++) {
        struct round round = ask_peers(o, number, err);
        if (round.all_are_new && is_first(o)) {
            log_line(LOG_INFO, "all peers are new, creating a cluster", NULL);
            return o->enter(o->arg, NULL, NULL, err);
        }
        if (round.member != NULL) {
            net_close(l.net); /* a cluster exists, so never say "new" again */
            l.net = NULL;
            rc = o->enter(o->arg, round.member, round.token, err);
            mem_wipe(&round, sizeof round);
            if (!may_pass(rc)) {
                return rc;
            }
            rc = 0;
        }
        if (clock_mono_ms() >= say_ms || strcmp(said.text, err->text) != 0) {
            log_errf(LOG_INFO, "waiting for the cluster", "%s", err->text);
            said = *err;
            say_ms = clock_mono_ms() + SAY_AGAIN_MS;
        }
        clock_sleep_ms(pause_ms);
        pause_ms = backoff_next_ms(pause_ms, PAUSE_MIN_MS, PAUSE_MAX_MS);
    }
    return rc;
}

/* ---- admitting ---- */

bool gather_is_token(const struct cluster *c, const struct pki_token *t)
{
    struct pki_token own;
    struct secret s;
    bool is = c->join_secret_path != NULL &&
              secret_read(c->join_secret_path, &s, NULL) == 0;

    if (is) {
        make_token(&s, t->ca, &own);
        is = mem_diff(own.secret, t->secret, sizeof own.secret) == 0;
    }
    mem_wipe(&s, sizeof s);
    mem_wipe(&own, sizeof own);
    return is;
}

int gather_make_room(struct cluster *c, const struct join_question *q,
                     struct err *err)
{
    uint8_t fingerprint[META_FINGERPRINT];
    struct meta_server *servers = NULL;
    size_t count = 0;
    int rc = meta_servers(c->meta, &servers, &count, err);

    digest_of(DIGEST_SHA256, q->request.data, q->request.len, fingerprint);
    for (size_t i = 0; i < count && rc == 0; i++) {
        const struct meta_server *s = &servers[i];
        if (s->state == META_SERVER_REMOVED || strcmp(s->name, q->name) != 0 ||
            strcmp(s->address, q->address) != 0 ||
            memcmp(s->fingerprint, fingerprint, sizeof fingerprint) == 0) {
            continue;
        }
        rc = cluster_remove_server(c, s->id, CLUSTER_REMOVE_GONE, NULL, NULL,
                                   err);
        if (rc != 0) {
            rc = err_wrap(err, ERR_UNAVAILABLE, "replace server %u", s->id);
        } else {
            log_errf(LOG_WARN, "server replaced",
                     "%s came back with an empty folder, so server %u was "
                     "removed; its shards will be rebuilt",
                     s->name, s->id);
        }
    }
    free(servers);
    return rc;
}
