/* Redis streams. XADD appends an entry with the fields "key" and "event", and
 * its id confirms it. Hiredis connects, formats commands and parses replies.
 * The bytes go through OpenSSL here, because Debian 12's hiredis has no TLS. */
#include <fcntl.h>
#include <hiredis/hiredis.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "events/send/broker.h"

#define WORDS_MAX 10 /* of the longest command: XADD with MAXLEN */

struct broker {
    const struct broker_url *url;
    redisContext *redis; /* owns the socket and the parser */
    BIO *stream;         /* the socket, or TLS over it */
    SSL *tls;            /* belongs to @stream; NULL without TLS */
    struct buf commands; /* not yet written */
};

/* ---- the connection ---- */

static int tls_error(const char *what, struct err *err)
{
    const char *reason = ERR_reason_error_string(ERR_peek_error());

    ERR_clear_error();
    return err_set(err, ERR_UNAVAILABLE, "%s: %s", what,
                   reason != NULL ? reason : "the connection was closed");
}

/* Call this after an operation on the stream made no progress. Returns 0 when
 * it can be repeated. */
static int await_stream(struct broker *b, uint64_t deadline_ms, struct err *err)
{
    long verdict = b->tls != NULL ? SSL_get_verify_result(b->tls) : X509_V_OK;

    if (verdict != X509_V_OK) {
        return err_set(err, ERR_DENIED, "certificate verify failed: %s",
                       X509_verify_cert_error_string(verdict));
    }
    if (BIO_should_retry(b->stream)) {
        return broker_await(b->redis->fd,
                            BIO_should_read(b->stream) ? POLLIN : POLLOUT,
                            deadline_ms, err);
    }
    return b->tls != NULL
               ? tls_error("TLS", err)
               : err_set(err, ERR_CLOSED, "the connection was closed");
}

static int load_files(SSL_CTX *context, const struct broker_target *t,
                      struct err *err)
{
    const char *cert = t->url.options[BROKER_CERT];

    if (SSL_CTX_load_verify_file(context, t->ca) != 1) {
        return tls_error("ca", err);
    }
    if (cert != NULL &&
        (SSL_CTX_use_certificate_chain_file(context, cert) != 1 ||
         SSL_CTX_use_PrivateKey_file(context, t->url.options[BROKER_KEY],
                                     SSL_FILETYPE_PEM) != 1)) {
        return tls_error("cert and key", err);
    }
    return 0;
}

/* Puts TLS on the stream. The first write makes the handshake. */
static int start_tls(struct broker *b, const struct broker_target *t,
                     const struct broker_host *host, struct err *err)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    BIO *filter;
    int rc;

    CHECK(context != NULL);
    SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    rc = load_files(context, t, err);
    if (rc == 0) {
        filter = BIO_new_ssl(context, 1);
        CHECK(filter != NULL);
        BIO_get_ssl(filter, &b->tls);
        b->stream = BIO_push(filter, b->stream);
        SSL_set_tlsext_host_name(b->tls, host->name);
        rc =
            SSL_set1_host(b->tls, host->name) == 1 ? 0 : tls_error("host", err);
    }
    SSL_CTX_free(context);
    return rc;
}

static int open_stream(struct broker *b, const struct broker_target *t,
                       const struct broker_host *host, uint64_t deadline_ms,
                       struct err *err)
{
    char address[NI_MAXHOST];
    int ms;

    broker_choose_address(host, deadline_ms, address);
    ms = broker_left_ms(deadline_ms);
    b->redis = redisConnectWithTimeout(
        address, host->port,
        (struct timeval){.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000});
    CHECK(b->redis != NULL);
    if (b->redis->err != 0) {
        return err_set(err, ERR_UNAVAILABLE, "%s", b->redis->errstr);
    }
    if (fcntl(b->redis->fd, F_SETFL, O_NONBLOCK) != 0) {
        return err_errno(err, "fcntl");
    }
    b->stream = BIO_new_socket(b->redis->fd, BIO_NOCLOSE);
    CHECK(b->stream != NULL);
    return t->url.tls ? start_tls(b, t, host, err) : 0;
}

/* ---- commands ---- */

/* Queues a command. Those of the @count words that are NULL are left out. */
static void queue(struct broker *b, const char *const *words, size_t count)
{
    const char *given[WORDS_MAX];
    char *bytes;
    long long len;
    int n = 0;

    CHECK(count <= WORDS_MAX);
    for (size_t i = 0; i < count; i++) {
        if (words[i] != NULL) {
            given[n++] = words[i];
        }
    }
    len = redisFormatCommandArgv(&bytes, n, given, NULL);
    CHECK(len > 0);
    buf_append(&b->commands, bytes, (size_t)len);
    redisFreeCommand(bytes);
}

static int write_commands(struct broker *b, uint64_t deadline_ms,
                          struct err *err)
{
    size_t done = 0;
    int rc = 0;

    while (rc == 0 && done < b->commands.len) {
        int n = BIO_write(b->stream, b->commands.data + done,
                          (int)(b->commands.len - done));
        done += n > 0 ? (size_t)n : 0;
        rc = n > 0 ? 0 : await_stream(b, deadline_ms, err);
    }
    buf_wipe(&b->commands);
    return rc;
}

static int read_reply(struct broker *b, uint64_t deadline_ms, void **reply,
                      struct err *err)
{
    redisReader *parser = b->redis->reader;
    char bytes[4096];
    int rc = 0;

    while (rc == 0) {
        int n;
        if (redisReaderGetReply(parser, reply) != REDIS_OK) {
            return err_set(err, ERR_CORRUPT, "%s", parser->errstr);
        }
        if (*reply != NULL) {
            break;
        }
        n = BIO_read(b->stream, bytes, sizeof bytes);
        if (n > 0) {
            redisReaderFeed(parser, bytes, (size_t)n);
        } else {
            rc = await_stream(b, deadline_ms, err);
        }
    }
    return rc;
}

/* Runs the @count queued commands, each of which must get a reply of @type. */
static int run(struct broker *b, size_t count, int type, uint64_t deadline_ms,
               struct err *err)
{
    int rc = write_commands(b, deadline_ms, err);

    for (size_t i = 0; rc == 0 && i < count; i++) {
        void *object = NULL;
        const redisReply *reply;
        rc = read_reply(b, deadline_ms, &object, err);
        reply = object;
        if (rc == 0 && reply->type != type) {
            rc = err_set(err, ERR_UNAVAILABLE, "%s",
                         reply->type == REDIS_REPLY_ERROR
                             ? reply->str
                             : "the reply is unexpected");
        }
        freeReplyObject(object);
    }
    return rc;
}

static int log_in(struct broker *b, const struct broker_target *t,
                  uint64_t deadline_ms, struct err *err)
{
    const char *const auth[] = {"AUTH", t->url.user, t->password};
    const char *const select[] = {"SELECT", t->url.path};
    const char *const ping[] = {"PING"};
    size_t count = 1;

    /* A user who has a password may lack the permission for PING. */
    if (t->password != NULL) {
        queue(b, auth, sizeof auth / sizeof *auth);
    } else {
        queue(b, ping, 1);
    }
    if (t->url.path[0] != '\0') {
        queue(b, select, sizeof select / sizeof *select);
        count++;
    }
    return run(b, count, REDIS_REPLY_STATUS, deadline_ms, err);
}

static bool is_text(const redisReply *reply, const char *text)
{
    return reply->type == REDIS_REPLY_STRING && strcmp(reply->str, text) == 0;
}

/* A replica refuses XADD, or loses the entry at its next synchronization.
 * Unlike ROLE and INFO, HELLO needs no permission. If the server does not know
 * the command, XADD decides. */
static int check_role(struct broker *b, uint64_t deadline_ms, struct err *err)
{
    const char *const hello[] = {"HELLO", "2"};
    const redisReply *reply;
    void *object = NULL;
    int rc;

    queue(b, hello, sizeof hello / sizeof *hello);
    rc = write_commands(b, deadline_ms, err);
    rc = rc == 0 ? read_reply(b, deadline_ms, &object, err) : rc;
    reply = object;
    for (size_t i = 1; rc == 0 && i < reply->elements; i += 2) {
        if (is_text(reply->element[i - 1], "role") &&
            is_text(reply->element[i], "replica")) {
            rc = err_set(err, ERR_UNAVAILABLE,
                         "it is a replica; the URL must also name the primary");
        }
    }
    freeReplyObject(object);
    return rc;
}

int broker_connect(const struct broker_target *t,
                   const struct broker_host *host, uint64_t deadline_ms,
                   struct broker **out, struct err *err)
{
    struct broker *b = mem_alloc(sizeof *b);
    int rc = open_stream(b, t, host, deadline_ms, err);

    b->url = &t->url;
    if (rc == 0) {
        rc = log_in(b, t, deadline_ms, err);
    }
    if (rc == 0) {
        rc = check_role(b, deadline_ms, err);
    }
    if (rc != 0) {
        broker_close(b);
        return rc;
    }
    *out = b;
    return 0;
}

int broker_publish(struct broker *b, const struct protocol_message *messages,
                   size_t count, uint64_t deadline_ms, struct err *err)
{
    const char *maxlen = b->url->options[BROKER_MAXLEN];

    for (size_t i = 0; i < count; i++) {
        const char *const xadd[] = {"XADD",
                                    b->url->options[BROKER_STREAM],
                                    maxlen != NULL ? "MAXLEN" : NULL,
                                    maxlen != NULL ? "~" : NULL,
                                    maxlen,
                                    "*",
                                    "key",
                                    messages[i].key,
                                    "event",
                                    messages[i].body};
        queue(b, xadd, sizeof xadd / sizeof *xadd);
    }
    return run(b, count, REDIS_REPLY_STRING, deadline_ms, err);
}

void broker_close(struct broker *b)
{
    BIO_free_all(b->stream);
    ERR_clear_error();
    redisFree(b->redis);
    free(b);
}
