/* Joining, both ends. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/cluster_internal.h"
#include "cluster/returning.h"
#include "crypto/digest.h"
#include "crypto/root_key.h"
#include "crypto/tls/tls.h"
#include "meta/command/partition.h"
#include "meta/format.h"
#include "meta/meta.h"

#define JOIN_TIMEOUT_MS 15000
#define VOUCH_MS 300000 /* for the two commands of one join */
#define SERVERS_FILE_MAX ((size_t)4 << 20)
#define GIVEN_MAX 2048 /* servers in an answer, within NET_HEAD_MAX */

/* ---- addresses on disk ---- */

int cluster_save_servers(const struct cluster *c,
                         const struct join_server *servers, size_t count,
                         struct err *err)
{
    struct buf text = {0};
    int rc;

    for (size_t i = 0; i < count; i++) {
        buf_printf(&text, "%u %s\n", servers[i].id, servers[i].address);
    }
    rc = identity_save(&c->identity, "servers", &text, err);
    buf_free(&text);
    return rc;
}

int cluster_each_saved_server(const struct identity *own,
                              void (*fn)(void *arg, uint32_t server,
                                         const char *address),
                              void *arg, struct err *err)
{
    char *path = mem_printf("%s/servers", own->dir);
    struct buf text = {0};
    char *save = NULL;
    int rc = fs_read(path, SERVERS_FILE_MAX, &text, err);

    if (rc == 0) {
        buf_char(&text, '\0');
        for (char *line = strtok_r((char *)text.data, "\n", &save);
             line != NULL; line = strtok_r(NULL, "\n", &save)) {
            char *address = strchr(line, ' ');
            uint64_t id;
            if (address == NULL) {
                continue;
            }
            *address++ = '\0';
            if (text_u64(line, &id) && id > 0 && id <= UINT32_MAX &&
                id != own->server) {
                fn(arg, (uint32_t)id, address);
            }
        }
    }
    buf_free(&text);
    free(path);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static void meet(void *c, uint32_t server, const char *address)
{
    cluster_meet(c, server, address);
}

int cluster_load_servers(struct cluster *c, struct err *err)
{
    return cluster_each_saved_server(&c->identity, meet, c, err);
}

/* ---- the partitions of the catalogue, until the store has them noted ---- */

static int save_partitions(const struct cluster *c, struct err *err)
{
    char *path = mem_printf("%s/partitions", c->identity.dir);
    char text[16];
    int len = snprintf(text, sizeof text, "%u\n", c->partitions);
    int rc =
        c->partitions > 1 ? fs_write(path, text, (size_t)len, 0600, err) : 0;

    free(path);
    return rc;
}

int cluster_load_partitions(struct cluster *c, struct err *err)
{
    char *path = mem_printf("%s/partitions", c->identity.dir);
    struct buf text = {0};
    uint64_t number = 1;
    int rc = fs_read(path, 16, &text, err);

    if (rc == 0 && text.len > 0) {
        text.data[strcspn((char *)text.data, "\n")] = '\0';
        if (!text_u64((char *)text.data, &number) || number < 1 ||
            number > META_PARTITIONS_MAX) {
            rc = err_set(err, ERR_CORRUPT,
                         "%s: the number of partitions is invalid", path);
        }
    }
    if (rc == 0 || rc == ERR_NOT_FOUND) {
        c->partitions = (unsigned)number;
        rc = 0;
    }
    buf_free(&text);
    free(path);
    return rc;
}

/* ---- the one that joins ---- */

static int keep_root_keys(const char *path, const struct buf *given,
                          struct err *err)
{
    struct root_keys keys = {.count = given->len / ROOT_KEY};
    int rc;

    memcpy(keys.key, given->data, given->len);
    rc = root_keys_save(path, &keys, err);
    mem_wipe(&keys, sizeof keys);
    return rc;
}

static int take_answer(struct cluster *c, const struct cluster_options *o,
                       const struct pki_token *token, const struct buf *head,
                       struct err *err)
{
    struct join_answer a;
    struct pki_cert ca;
    int rc = join_answer_decode(head->data, head->len, &a, err);

    if (rc != 0) {
        return rc;
    }
    rc = pki_cert_read(a.ca_cert.data, a.ca_cert.len, &ca, err);
    if (rc == 0 &&
        mem_diff(ca.fingerprint, token->ca, sizeof ca.fingerprint) != 0) {
        rc = err_set(err, ERR_DENIED, "the answer comes from another cluster");
    }
    if (rc == 0 && a.drive_count < c->drive_count) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "the join response lists %u drives instead of %u",
                     a.drive_count, c->drive_count);
    }
    if (rc == 0) {
        rc = cluster_take_drives(c, a.drives, a.drive_count, err);
    }
    if (rc == 0) {
        c->partitions = a.partitions;
        rc = save_partitions(c, err);
    }
    if (rc == 0) { /* the certificate last: with it the join is done */
        rc = cluster_save_servers(c, a.servers, a.server_count, err);
    }
    if (rc == 0 && a.master_key.len > 0 && c->master_key_path != NULL) {
        rc = keep_root_keys(c->master_key_path, &a.master_key, err);
    }
    if (rc == 0 && o->keep_credentials != NULL) {
        rc = o->keep_credentials(o->arg, a.keys, err);
    }
    if (rc == 0) {
        rc = identity_accept(&c->identity, &a.ca_cert, &a.ca_key, &a.cert, err);
    }
    join_answer_free(&a);
    return rc;
}

/* Did a member answer, if only by a refusal? */
static bool was_heard(int rc)
{
    return rc != ERR_UNAVAILABLE && rc != ERR_CORRUPT && rc != ERR_CLOSED &&
           rc != ERR_TIMEOUT;
}

int cluster_call_outside(struct tls_context *tls, const char *address,
                         struct net_call *call)
{
    struct net_options no = {.tls = tls};
    struct net *net;
    int rc = net_open(&no, &net, &call->err);

    if (rc == 0) {
        net_start(net);
        rc = net_call_address(net, address, call);
        net_close(net);
    }
    return rc;
}

static int ask(struct cluster *c, const struct cluster_options *o,
               const struct pki_token *token, const struct buf *question,
               struct err *err)
{
    struct tls_context *tls;
    struct net_call call = {.service = NET_JOIN,
                            .type = o->held.any ? JOIN_RETURN : JOIN_TYPE,
                            .head = question->data,
                            .head_len = question->len,
                            .timeout_ms = JOIN_TIMEOUT_MS};
    int rc = tls_context_stranger(token->ca, &tls, err);

    if (rc != 0) {
        return rc;
    }
    rc = cluster_call_outside(tls, o->join, &call);
    if (rc == 0) {
        rc = take_answer(c, o, token, &call.reply_head, err);
    } else {
        err_set(err, rc, "join through %s: %s%s", o->join, call.err.text,
                was_heard(rc) ? ""
                              : "; check that this is the --cluster address of "
                                "a server in the cluster");
    }
    buf_wipe(&call.reply_head);
    buf_free(&call.reply_body);
    return rc;
}

/* The usual cause is a machine that replaces a lost server. */
static int advise_on_clash(struct err *err)
{
    const struct err why = *err;

    return err_set(
        err, ERR_EXISTS,
        "%s. If this server replaces one that is lost with its "
        "drives, first remove that one with godwit node rm N --force",
        why.text);
}

int cluster_join(struct cluster *c, const struct cluster_options *o,
                 struct err *err)
{
    struct join_question q = {.format = format_own(),
                              .token = o->token != NULL ? (char *)o->token : "",
                              .name = c->name,
                              .address = (char *)(uintptr_t)cluster_address(c),
                              .endpoint = c->endpoint,
                              .zone = c->zone,
                              .roles = c->roles,
                              .drive_count = c->drive_count,
                              .held = o->held};
    struct buf question = {0};
    struct pki_token t;
    int rc;

    if (o->token == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "token: --join needs --token; run `godwit token add` "
                       "on a server of the cluster");
    }
    rc = pki_token_parse(o->token, &t, err);
    if (rc != 0) {
        return err_wrap(err, rc, "token");
    }
    rc = identity_request(&c->identity, err);
    if (rc != 0) {
        return rc;
    }
    memcpy(q.drives, c->drives, sizeof q.drives);
    q.request = c->identity.request; /* borrowed */
    join_question_encode(&q, &question);
    rc = ask(c, o, &t, &question, err);
    buf_wipe(&question);
    c->is_new = rc == 0 && !o->held.any;
    return rc == ERR_EXISTS ? advise_on_clash(err) : rc;
}

/* ---- the one that lets in ---- */

static int check_token(const struct ca_cert *ca, const struct pki_token *t,
                       struct err *err)
{
    return mem_diff(ca->info.fingerprint, t->ca, sizeof t->ca) == 0
               ? 0
               : err_set(err, ERR_DENIED,
                         "the token belongs to another cluster");
}

/* The catalogue admits servers only by tokens. So a server that has proved the
 * join secret gets a token, which never leaves this process. */
static int vouch(struct cluster *c, const struct join_question *q,
                 struct pki_token *out, struct err *err)
{
    char *text = NULL;
    int rc = q->held.any ? 0 : gather_make_room(c, q, err);

    if (rc == 0) {
        rc = cluster_token_create(c, clock_real_ms() + VOUCH_MS, 1,
                                  "join secret", NULL, &text, err);
    }
    if (rc == 0) {
        rc = pki_token_parse(text, out, err);
        mem_wipe(text, strlen(text));
    }
    free(text);
    return rc;
}

/* Whoever has no token learns nothing about the servers. The command checks the
 * token again, in full. */
static int check_listed(struct cluster *c, const uint8_t hash[META_TOKEN_HASH],
                        struct err *err)
{
    struct meta_token *tokens = NULL;
    size_t count = 0, i = 0;
    int rc = meta_token_list(c->meta, &tokens, &count, err);

    while (i < count && mem_diff(tokens[i].hash, hash, META_TOKEN_HASH) != 0) {
        i++;
    }
    free(tokens);
    return rc == 0 && i == count
               ? err_set(err, ERR_DENIED, "%s",
                         command_refusal_text(COMMAND_REFUSED_TOKEN_UNKNOWN))
               : rc;
}

/* Refuses a server that is too old, before anything is proposed for it. */
[[nodiscard]] static int check_version(struct cluster *c,
                                       const struct join_question *q,
                                       const struct pki_token *t,
                                       struct err *err)
{
    uint8_t hash[META_TOKEN_HASH];
    int rc;

    if (q->format >= format_oldest()) {
        return 0;
    }
    digest_of(DIGEST_SHA256, t->secret, sizeof t->secret, hash);
    rc = gather_is_token(c, t) ? 0 : check_listed(c, hash, err);
    if (rc != 0) {
        return rc;
    }
    return format_check_version(format_release(q->format), err);
}

static int read_token(struct cluster *c, const struct ca_cert *ca,
                      const struct join_question *q,
                      uint8_t hash[META_TOKEN_HASH], struct err *err)
{
    struct pki_token t;
    int rc = pki_token_parse(q->token, &t, err);

    if (rc == 0) {
        rc = check_token(ca, &t, err);
    }
    if (rc == 0) {
        rc = check_version(c, q, &t, err);
    }
    if (rc == 0 && c->identity.ca_key.len == 0) {
        rc = err_set(err, ERR_UNAVAILABLE,
                     "this server lacks the private key of the cluster's CA; "
                     "join through a server that has the role \"meta\"");
    }
    if (rc == 0 && gather_is_token(c, &t)) {
        rc = vouch(c, q, &t, err);
    }
    if (rc == 0) {
        digest_of(DIGEST_SHA256, t.secret, sizeof t.secret, hash);
    }
    mem_wipe(&t, sizeof t);
    return rc;
}

int cluster_propose(struct cluster *c, struct buf *command,
                    const struct command_actor *by, uint64_t *result,
                    struct err *err)
{
    struct meta_proposal p = {0};
    int rc;

    /* No leader listens, so the operator would only wait for a timeout. */
    if (by != NULL && cluster_removed(c)) {
        buf_free(command);
        return err_set(
            err, ERR_UNAVAILABLE,
            "this server was removed from the cluster: ask another one");
    }
    command_add_actor(command, 0, by);
    rc = meta_propose_wait(c->meta, command, &p, err);
    buf_free(command);
    /* The message of a limit already has its value. */
    if (rc != 0 && rc != ERR_LIMIT && command_refusal_text(p.body) != NULL) {
        err_set(err, rc, "%s", command_refusal_text(p.body));
    }
    if (result != NULL) {
        *result = p.body;
    }
    return rc;
}

/* Sets the server and the drives of @a. */
static int judge_return(struct cluster *c, const struct join_question *q,
                        const uint8_t hash[META_TOKEN_HASH],
                        struct join_answer *a, struct err *err)
{
    struct meta_registry r = {0};
    int rc = check_listed(c, hash, err);

    if (rc == 0) {
        rc = meta_registry_get(c->meta, &r, err);
    }
    if (rc == 0) {
        rc = returning_judge(&r, q, a, err);
    }
    meta_registry_free(&r);
    if (rc == 0 && cluster_may_run(c, a->server)) {
        rc = err_set(err, ERR_BUSY,
                     "the drives belong to server %u, which is still running, "
                     "so they may be copies: stop that server, or join with "
                     "empty drives",
                     a->server);
    }
    return rc;
}

/* A join sets *@server, and a return sets *@generation. */
static int propose(struct cluster *c, const struct join_question *q,
                   const uint8_t hash[META_TOKEN_HASH], uint32_t *server,
                   uint64_t *generation, struct err *err)
{
    uint8_t fingerprint[META_FINGERPRINT];
    struct command_server s = {
        .name = bytes_of(q->name),
        .address = bytes_of(q->address),
        .endpoint = bytes_of(q->endpoint),
        .zone = bytes_of(q->zone),
        .roles = q->roles,
        .fingerprint = fingerprint,
        .format = q->format,
        .drives = COMMAND_LIST(q->drives, q->drive_count)};
    struct buf command = {0};
    uint64_t id;
    int rc;

    digest_of(DIGEST_SHA256, q->request.data, q->request.len, fingerprint);
    if (q->held.any) {
        COMMAND(&command, SERVER_RETURN, .token = hash, .server = *server,
                .address = s.address, .fingerprint = s.fingerprint,
                .format = s.format, .time_ms = clock_real_ms());
        rc = cluster_propose(c, &command, NULL, generation, err);
    } else {
        COMMAND(&command, SERVER_JOIN, .token = hash, .server = s,
                .time_ms = clock_real_ms());
        rc = cluster_propose(c, &command, NULL, &id, err);
        *server = (uint32_t)id;
    }
    return rc;
}

static int give_servers(struct cluster *c, struct join_answer *a,
                        struct err *err)
{
    struct meta_server *servers = NULL;
    size_t count = 0;
    int rc = meta_servers(c->meta, &servers, &count, err);

    if (rc == 0) {
        a->servers = mem_calloc(count > 0 ? count : 1, sizeof *a->servers);
        for (size_t i = 0; i < count && a->server_count < GIVEN_MAX; i++) {
            if (servers[i].state != META_SERVER_REMOVED) {
                a->servers[a->server_count].id = servers[i].id;
                a->servers[a->server_count++].address =
                    mem_strdup(servers[i].address);
            }
        }
    }
    free(servers);
    return rc;
}

/* The ids of the drives that were asked for. */
static int give_drives(struct cluster *c, const struct join_question *q,
                       struct join_answer *a, struct err *err)
{
    struct meta_drive *drives = NULL;
    size_t count = 0;
    int rc = meta_drives(c->meta, &drives, &count, err);

    a->drive_count = rc == 0 ? q->drive_count : 0;
    for (unsigned i = 0; i < a->drive_count; i++) {
        a->drives[i] = JOIN_NO_DRIVE; /* a join repeated adds none */
        for (size_t j = 0; j < count; j++) {
            if (drives[j].server == a->server &&
                memcmp(drives[j].uuid, q->drives[i].uuid, META_DRIVE_UUID) ==
                    0) {
                a->drives[i] = drives[j].id;
            }
        }
    }
    free(drives);
    return rc;
}

static int let_in(struct cluster *c, const struct net_request *r,
                  struct buf *out, struct err *err)
{
    const struct ca_cert *ca = cluster_ca(c);
    struct join_question q;
    struct join_answer a = {0};
    uint8_t hash[META_TOKEN_HASH];
    uint64_t generation = 0;
    int rc = join_question_decode(r->head, r->head_len, &q, err);

    if (rc != 0) {
        return rc;
    }
    rc = read_token(c, ca, &q, hash, err);
    if (rc == 0 && q.held.any) {
        rc = judge_return(c, &q, hash, &a, err);
    }
    if (rc == 0) {
        rc = propose(c, &q, hash, &a.server, &generation, err);
    }
    if (rc == 0) {
        rc = pki_issue_generation(&c->identity.ca_key, &ca->pem, q.request.data,
                                  q.request.len, a.server, generation,
                                  clock_real_ms() / 1000, &a.cert, err);
    }
    if (rc == 0 && !q.held.any) {
        rc = give_drives(c, &q, &a, err);
    }
    if (rc == 0) {
        rc = give_servers(c, &a, err);
    }
    if (rc == 0) {
        buf_append(&a.ca_cert, ca->pem.data, ca->pem.len);
        if (q.roles & CLUSTER_ROLE_META) {
            buf_append(&a.ca_key, c->identity.ca_key.data,
                       c->identity.ca_key.len);
        }
        if (c->root_keys.give != NULL &&
            (q.roles & (CLUSTER_ROLE_META | CLUSTER_ROLE_GATEWAY)) != 0) {
            c->root_keys.give(c->root_keys.arg, &a.master_key);
        }
        a.partitions = (uint16_t)c->partitions;
        c->give_credentials(c->credentials_arg, a.keys);
        join_answer_encode(&a, out);
        net_peer(c->net, a.server, q.address);
        net_void_keys(c->net, a.server, generation);
        cluster_wake(c);
        log_errf(
            LOG_INFO,
            q.held.any ? "server returned with its drives" : "server joined",
            "%s at %s is server %u", q.name, q.address, a.server);
    }
    join_answer_free(&a);
    join_question_free(&q);
    return rc;
}

static int let_in_and_tell(struct cluster *c, struct net_request *r,
                           struct buf *answer, struct err *err)
{
    int rc = let_in(c, r, answer, err);

    if (rc != 0) {
        log_errf(LOG_WARN, "join refused", "%s", err->text);
    }
    return rc;
}

static void on_join(void *arg, struct net_request *r)
{
    struct cluster *c = arg;

    if (r->type == JOIN_RENEW) {
        cluster_answer(c, r, cluster_answer_ended);
    } else if (r->type == JOIN_ASK) {
        cluster_answer(c, r, gather_answer);
    } else if (r->type == JOIN_TYPE || r->type == JOIN_RETURN) {
        cluster_answer(c, r, let_in_and_tell);
    } else {
        net_reply(c->net, r, ERR_UNSUPPORTED, "unknown request type", NULL, 0,
                  NULL, 0, NULL, NULL);
    }
}

void cluster_serve_joins(struct cluster *c)
{
    net_serve(c->net, NET_JOIN, on_join, c);
}

int cluster_token_create(struct cluster *c, uint64_t expires_ms, uint32_t uses,
                         const char *note, const struct command_actor *by,
                         char **out, struct err *err)
{
    struct buf command = {0};
    struct pki_token t;
    uint8_t hash[META_TOKEN_HASH];
    int rc;

    pki_token_new(cluster_ca(c)->info.fingerprint, &t);
    digest_of(DIGEST_SHA256, t.secret, sizeof t.secret, hash);
    COMMAND(&command, TOKEN_CREATE, .token = hash, .uses = uses,
            .expires_ms = expires_ms, .note = bytes_of(note),
            .time_ms = clock_real_ms());
    rc = cluster_propose(c, &command, by, NULL, err);
    if (rc == 0) {
        *out = mem_alloc(PKI_TOKEN_TEXT);
        pki_token_format(&t, *out);
    }
    mem_wipe(&t, sizeof t);
    return rc;
}
