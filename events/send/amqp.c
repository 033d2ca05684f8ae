/* AMQP 0-9-1 as RabbitMQ speaks it, by librabbitmq. Messages are persistent and
 * mandatory, and the channel is in confirm mode. RabbitMQ also confirms a
 * message that no queue took, but returns it first, which is an error here.
 *
 * Source: RabbitMQ, "Consumer Acknowledgements and Publisher Confirms".
 */
#if __has_include(<rabbitmq-c/amqp.h>) /* since 0.12 */
#include <rabbitmq-c/amqp.h>
#include <rabbitmq-c/ssl_socket.h>
#include <rabbitmq-c/tcp_socket.h>
#else
#include <amqp.h>
#include <amqp_ssl_socket.h>
#include <amqp_tcp_socket.h>
#endif
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>

#include "base/err.h"
#include "base/mem.h"
#include "events/send/broker.h"

#define CHANNEL 1

struct broker {
    amqp_connection_state_t connection;
    amqp_bytes_t exchange, routing_key;
    uint64_t published; /* the delivery tag of the last message */
};

static struct timeval time_left(uint64_t deadline_ms)
{
    int ms = broker_left_ms(deadline_ms);

    return (struct timeval){.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000};
}

static int check_status(int status, struct err *err)
{
    if (status == AMQP_STATUS_OK) {
        return 0;
    }
    return status == AMQP_STATUS_TIMEOUT ? broker_timed_out(err)
                                         : err_set(err, ERR_UNAVAILABLE, "%s",
                                                   amqp_error_string2(status));
}

/* RabbitMQ has only its words to tell this from other failed preconditions. */
static bool is_too_large(const amqp_channel_close_t *c)
{
    static const char words[] = "message size";

    return c->reply_code == AMQP_CONTENT_TOO_LARGE ||
           (c->reply_code == AMQP_PRECONDITION_FAILED &&
            c->reply_text.len > 0 &&
            memmem(c->reply_text.bytes, c->reply_text.len, words,
                   sizeof words - 1) != NULL);
}

/* Returns an error if the broker refuses something with the method @m. */
static int check_method(const amqp_method_t *m, struct err *err)
{
    const char *what = "";
    amqp_bytes_t text;
    int rc = ERR_UNAVAILABLE;

    switch (m->id) {
        case AMQP_CONNECTION_CLOSE_METHOD:
            text = ((amqp_connection_close_t *)m->decoded)->reply_text;
            break;
        case AMQP_CHANNEL_CLOSE_METHOD:
            text = ((amqp_channel_close_t *)m->decoded)->reply_text;
            rc = is_too_large(m->decoded) ? ERR_BAD_INPUT : rc;
            break;
        case AMQP_BASIC_RETURN_METHOD:
            what = "the broker could not route the message to any queue: ";
            text = ((amqp_basic_return_t *)m->decoded)->reply_text;
            break;
        case AMQP_BASIC_NACK_METHOD:
            text = amqp_cstring_bytes("the broker rejected a message");
            break;
        default:
            return 0;
    }
    return err_set(err, rc, "%s%.*s", what, (int)text.len,
                   (const char *)text.bytes);
}

static int check_reply(amqp_rpc_reply_t reply, struct err *err)
{
    if (reply.reply_type == AMQP_RESPONSE_NORMAL) {
        return 0;
    }
    if (reply.reply_type == AMQP_RESPONSE_LIBRARY_EXCEPTION) {
        check_status(reply.library_error, err);
    } else if (reply.reply_type != AMQP_RESPONSE_SERVER_EXCEPTION ||
               check_method(&reply.reply, err) == 0) {
        err_set(err, ERR_UNAVAILABLE, "the broker's reply was unexpected");
    }
    return ERR_UNAVAILABLE;
}

static int set_up_tls(amqp_socket_t *socket, const struct broker_target *t,
                      struct err *err)
{
    const char *cert = t->url.options[BROKER_CERT];

    amqp_ssl_socket_set_verify_peer(socket, 1);
    amqp_ssl_socket_set_verify_hostname(socket, 1);
    if (amqp_ssl_socket_set_cacert(socket, t->ca) != AMQP_STATUS_OK) {
        return err_set(err, ERR_BAD_INPUT,
                       "ca: the file contains no certificate");
    }
    if (cert != NULL &&
        amqp_ssl_socket_set_key(socket, cert, t->url.options[BROKER_KEY]) !=
            AMQP_STATUS_OK) {
        return err_set(err, ERR_BAD_INPUT,
                       "cert and key: the key does not match the certificate");
    }
    return 0;
}

static int open_socket(amqp_connection_state_t c, const struct broker_target *t,
                       const struct broker_host *host, uint64_t deadline_ms,
                       struct err *err)
{
    amqp_socket_t *socket =
        t->url.tls ? amqp_ssl_socket_new(c) : amqp_tcp_socket_new(c);
    char address[NI_MAXHOST];
    const char *to = host->name;
    struct timeval left;
    int status;

    if (socket == NULL) {
        return err_set(err, ERR_NOMEM, "cannot create a socket");
    }
    if (t->url.tls && set_up_tls(socket, t, err) != 0) {
        return ERR_BAD_INPUT;
    }
    /* With TLS, the library checks the certificate against what it is given. */
    if (!t->url.tls && broker_choose_address(host, deadline_ms, address)) {
        to = address;
    }
    left = time_left(deadline_ms);
    status = amqp_socket_open_noblock(socket, to, host->port, &left);
    if (status == AMQP_STATUS_SOCKET_ERROR) { /* the library keeps no reason */
        return err_set(err, ERR_UNAVAILABLE, "cannot connect");
    }
    return check_status(status, err);
}

static int log_in(amqp_connection_state_t c, const struct broker_target *t,
                  uint64_t deadline_ms, struct err *err)
{
    const char *vhost = t->url.path[0] != '\0' ? t->url.path : "/";
    struct timeval left = time_left(deadline_ms);
    int rc;

    amqp_set_handshake_timeout(c, &left);
    amqp_set_rpc_timeout(c, &left);
    /* No heartbeats are needed, because the server ends an idle sender. */
    rc = check_reply(amqp_login(c, vhost, 0, AMQP_DEFAULT_FRAME_SIZE, 0,
                                AMQP_SASL_METHOD_PLAIN,
                                t->url.user != NULL ? t->url.user : "guest",
                                t->password != NULL ? t->password : "guest"),
                     err);
    if (rc == 0) {
        amqp_channel_open(c, CHANNEL);
        rc = check_reply(amqp_get_rpc_reply(c), err);
    }
    if (rc == 0) {
        amqp_confirm_select(c, CHANNEL);
        rc = check_reply(amqp_get_rpc_reply(c), err);
    }
    return rc;
}

static amqp_bytes_t option(const struct broker_target *t, enum broker_option o)
{
    const char *value = t->url.options[o];

    return amqp_cstring_bytes(value != NULL ? value : "");
}

int broker_connect(const struct broker_target *t,
                   const struct broker_host *host, uint64_t deadline_ms,
                   struct broker **out, struct err *err)
{
    amqp_connection_state_t c = amqp_new_connection();
    int rc;

    if (c == NULL) {
        return err_set(err, ERR_NOMEM, "out of memory");
    }
    rc = open_socket(c, t, host, deadline_ms, err);
    if (rc == 0) {
        rc = log_in(c, t, deadline_ms, err);
    }
    if (rc != 0) {
        amqp_destroy_connection(c);
        return rc;
    }
    *out = mem_alloc(sizeof **out);
    **out = (struct broker){.connection = c,
                            .exchange = option(t, BROKER_EXCHANGE),
                            .routing_key = option(t, BROKER_ROUTING_KEY)};
    return 0;
}

/* Waits for the confirms of the @count messages from the delivery tag @first.
 * They may come in any order, and one may cover all earlier messages. */
static int await_confirms(struct broker *b, uint64_t first, size_t count,
                          uint64_t deadline_ms, struct err *err)
{
    bool confirmed[PROTOCOL_BATCH_MAX] = {false};
    size_t missing = count;
    int rc = 0;

    while (rc == 0 && missing > 0) {
        struct timeval left = time_left(deadline_ms);
        const amqp_basic_ack_t *ack;
        amqp_frame_t frame;
        rc = check_status(
            amqp_simple_wait_frame_noblock(b->connection, &frame, &left), err);
        if (rc != 0 || frame.frame_type != AMQP_FRAME_METHOD) {
            continue;
        }
        if (frame.payload.method.id != AMQP_BASIC_ACK_METHOD) {
            rc = check_method(&frame.payload.method, err);
            continue;
        }
        ack = frame.payload.method.decoded;
        for (size_t i = 0; i < count; i++) {
            bool covered = ack->multiple ? first + i <= ack->delivery_tag
                                         : first + i == ack->delivery_tag;
            missing -= covered && !confirmed[i];
            confirmed[i] = confirmed[i] || covered;
        }
    }
    amqp_maybe_release_buffers(b->connection);
    return rc;
}

int broker_publish(struct broker *b, const struct protocol_message *messages,
                   size_t count, uint64_t deadline_ms, struct err *err)
{
    const amqp_basic_properties_t properties = {
        ._flags = AMQP_BASIC_CONTENT_TYPE_FLAG | AMQP_BASIC_DELIVERY_MODE_FLAG,
        .content_type = amqp_cstring_bytes("application/json"),
        .delivery_mode = AMQP_DELIVERY_PERSISTENT,
    };
    uint64_t first = b->published + 1;
    int status = AMQP_STATUS_OK, rc;

    for (size_t i = 0; status == AMQP_STATUS_OK && i < count; i++) {
        status = amqp_basic_publish(b->connection, CHANNEL, b->exchange,
                                    b->routing_key, 1, 0, &properties,
                                    amqp_cstring_bytes(messages[i].body));
        b->published++;
    }
    rc = check_status(status, err);
    return rc == 0 ? await_confirms(b, first, count, deadline_ms, err) : rc;
}

void broker_close(struct broker *b)
{
    amqp_connection_close(b->connection, AMQP_REPLY_SUCCESS);
    amqp_destroy_connection(b->connection);
    free(b);
}
