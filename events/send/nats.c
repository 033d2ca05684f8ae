/* NATS JetStream, by libnats. Each message is a request to the subject, and the
 * stream that stores it replies with its name and a sequence number. NATS
 * without a stream confirms nothing, and is reported as an error.
 *
 * Source: NATS, "JetStream wire API Reference".
 */
#include <nats/nats.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "events/send/broker.h"

#define EXCEEDS_MAXIMUM \
    10054 /* JetStream's error for a stream's max_msg_size */

struct broker {
    natsConnection *connection;
    natsSubscription *replies; /* to INBOX.NUMBER, for each message's number */
    natsInbox *inbox;
    const char *subject;
    uint64_t published;
};

static int check(natsStatus status, struct err *err)
{
    natsStatus last = NATS_OK;
    const char *text, *place;

    if (status == NATS_OK) {
        return 0;
    }
    if (status == NATS_TIMEOUT) {
        return broker_timed_out(err);
    }
    text = nats_GetLastError(&last);
    if (text == NULL || text[0] == '\0' || last != status) {
        text = natsStatus_GetText(status);
    }
    place = text[0] == '(' ? strstr(text, "): ") : NULL; /* "(conn.c:12): " */
    return err_set(err,
                   status == NATS_MAX_PAYLOAD ? ERR_BAD_INPUT : ERR_UNAVAILABLE,
                   "%s", place != NULL ? place + 3 : text);
}

/* Without a handler the library prints errors; await_ack reports them. */
static void on_error(natsConnection *connection, natsSubscription *subscription,
                     natsStatus status, void *arg)
{
    (void)connection;
    (void)subscription;
    (void)status;
    (void)arg;
}

/* The library puts user and password into its JSON as they are, so they are
 * escaped here. Returns the text without quotes, which lies in @b. */
static const char *escape(struct buf *b, const char *text)
{
    json_write_quoted(b, text);
    b->data[b->len - 1] = '\0';
    return (const char *)b->data + 1;
}

static natsStatus set_login(natsOptions *o, const struct broker_target *t)
{
    struct buf user = {0}, password = {0};
    natsStatus status = NATS_OK;

    if (t->password != NULL && t->url.user != NULL) {
        status = natsOptions_SetUserInfo(o, escape(&user, t->url.user),
                                         escape(&password, t->password));
    } else if (t->password != NULL) {
        status = natsOptions_SetToken(o, escape(&password, t->password));
    }
    buf_free(&user);
    buf_wipe(&password);
    return status;
}

static natsStatus set_tls(natsOptions *o, const struct broker_target *t,
                          const struct broker_host *host)
{
    const char *cert = t->url.options[BROKER_CERT];
    natsStatus status = natsOptions_SetSecure(o, true);

    if (status == NATS_OK) {
        status = natsOptions_LoadCATrustedCertificates(o, t->ca);
    }
    if (status == NATS_OK) {
        status = natsOptions_SetExpectedHostname(o, host->name);
    }
    if (status == NATS_OK && cert != NULL) {
        status = natsOptions_LoadCertificatesChain(o, cert,
                                                   t->url.options[BROKER_KEY]);
    }
    return status;
}

static natsStatus configure(natsOptions *o, const struct broker_target *t,
                            const struct broker_host *host,
                            uint64_t deadline_ms)
{
    char chosen[NI_MAXHOST], *address, *url;
    natsStatus status;

    broker_choose_address(host, deadline_ms, chosen);
    address = broker_url_address(&(struct broker_host){chosen, host->port});
    url = mem_printf("nats://%s", address);
    status = natsOptions_SetURL(o, url);
    free(url);
    free(address);
    /* These fail only for invalid arguments. */
    natsOptions_SetName(o, "godwit");
    natsOptions_SetAllowReconnect(o, false);
    natsOptions_SetSendAsap(o, true);
    natsOptions_SetTimeout(o, broker_left_ms(deadline_ms));
    natsOptions_SetWriteDeadline(o, (int64_t)t->url.timeout_ms);
    natsOptions_SetErrorHandler(o, on_error, NULL);
    if (status == NATS_OK) {
        status = set_login(o, t);
    }
    return status == NATS_OK && t->url.tls ? set_tls(o, t, host) : status;
}

static natsStatus subscribe(struct broker *b)
{
    natsStatus status = natsInbox_Create(&b->inbox);

    if (status == NATS_OK) {
        char *all = mem_printf("%s.*", b->inbox);
        status = natsConnection_SubscribeSync(&b->replies, b->connection, all);
        free(all);
    }
    return status;
}

int broker_connect(const struct broker_target *t,
                   const struct broker_host *host, uint64_t deadline_ms,
                   struct broker **out, struct err *err)
{
    struct broker *b = mem_alloc(sizeof *b);
    natsOptions *options = NULL;
    natsStatus status = natsOptions_Create(&options);
    int rc;

    b->subject = t->url.path;
    if (status == NATS_OK) {
        status = configure(options, t, host, deadline_ms);
    }
    if (status == NATS_OK) {
        status = natsConnection_Connect(&b->connection, options);
    }
    if (status == NATS_OK) {
        status = subscribe(b);
    }
    rc = check(status, err);
    natsOptions_Destroy(options);
    if (rc != 0) {
        broker_close(b);
        return rc;
    }
    *out = b;
    return 0;
}

static int check_ack(const struct broker *b, natsMsg *reply, struct err *err)
{
    int len = natsMsg_GetDataLength(reply);
    struct json_tree *tree = NULL;
    const struct json_node *ack;
    int rc = 0;

    json_tree_read_lax(natsMsg_GetData(reply), (size_t)len, JSON_TREE_NODES_MAX,
                       &tree, NULL);
    ack = json_tree_root(tree);
    if (json_at(ack, "error") != NULL) {
        bool invalid = json_u64_or(ack, "error.err_code", 0) == EXCEEDS_MAXIMUM;
        rc = err_set(err, invalid ? ERR_BAD_INPUT : ERR_UNAVAILABLE,
                     "subject %s: %s", b->subject,
                     json_text_or(ack, "error.description", ""));
    } else if (json_at(ack, "stream") == NULL ||
               json_u64_or(ack, "seq", 0) == 0) {
        rc = err_set(err, ERR_UNAVAILABLE,
                     "subject %s: the reply is not from a JetStream stream",
                     b->subject);
    }
    json_tree_free(tree);
    return rc;
}

/* Waits for one acknowledgement, and returns the number of its message. */
static int await_ack(struct broker *b, uint64_t deadline_ms, uint64_t *number,
                     struct err *err)
{
    const char *said = NULL, *dot;
    natsMsg *reply = NULL;
    natsStatus status = natsSubscription_NextMsg(&reply, b->replies,
                                                 broker_left_ms(deadline_ms));
    int rc;

    if (status == NATS_NO_RESPONDERS) {
        return err_set(
            err, ERR_UNAVAILABLE,
            "subject %s: no JetStream stream is configured for this subject",
            b->subject);
    }
    if (status != NATS_OK) { /* a missing permission is reported separately */
        rc = check(status, err);
        natsConnection_GetLastError(b->connection, &said);
        return said != NULL && said[0] != '\0' ? err_set(err, rc, "%s", said)
                                               : rc;
    }
    rc = check_ack(b, reply, err);
    dot = strrchr(natsMsg_GetSubject(reply), '.');
    if (dot == NULL || !text_u64(dot + 1, number)) {
        *number = UINT64_MAX;
    }
    natsMsg_Destroy(reply);
    return rc;
}

int broker_publish(struct broker *b, const struct protocol_message *messages,
                   size_t count, uint64_t deadline_ms, struct err *err)
{
    bool confirmed[PROTOCOL_BATCH_MAX] = {false};
    uint64_t first = b->published;
    size_t missing = count;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < count; i++) {
        const char *body = messages[i].body;
        char *reply_to =
            mem_printf("%s.%llu", b->inbox, (unsigned long long)b->published++);
        rc = check(
            natsConnection_PublishRequest(b->connection, b->subject, reply_to,
                                          body, (int)strlen(body)),
            err);
        free(reply_to);
    }
    while (rc == 0 && missing > 0) {
        uint64_t number = UINT64_MAX;
        rc = await_ack(b, deadline_ms, &number, err);
        if (rc == 0 && number - first < count && !confirmed[number - first]) {
            confirmed[number - first] = true;
            missing--;
        }
    }
    return rc;
}

void broker_close(struct broker *b)
{
    natsSubscription_Destroy(b->replies);
    natsConnection_Destroy(b->connection);
    natsInbox_Destroy(b->inbox);
    free(b);
}
