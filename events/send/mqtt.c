/* MQTT, by libmosquitto. Messages have QoS 1, and PUBACK confirms them. Version
 * 5 is the default, because a broker of 3.1.1 has no way to refuse a message:
 * it may acknowledge one that its access rules drop. */
#include <errno.h>
#include <mosquitto.h>
#include <mqtt_protocol.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "events/send/broker.h"

#define QOS 1
/* The server ends an idle sender sooner than this, so none needs to ping. */
#define KEEPALIVE_S 120

struct broker {
    struct mosquitto *client;
    const char *topic;
    bool version_5;
    size_t awaited;     /* acknowledgements: one CONNACK, or PUBACKs */
    struct err refusal; /* what the broker said */
    int reason;         /* its code for that, after a PUBLISH */
    struct err logged;  /* the library's last error, which explains TLS */
};

/* The library calls these four from mosquitto_loop. */
static void on_connect(struct mosquitto *client, void *arg, int reason)
{
    struct broker *b = arg;

    (void)client;
    if (reason == 0) {
        b->awaited = 0;
    } else {
        err_set(&b->refusal, ERR_DENIED, "%s",
                b->version_5 ? mosquitto_reason_string(reason)
                             : mosquitto_connack_string(reason));
    }
}

static void on_publish(struct mosquitto *client, void *arg, int id, int reason,
                       const mosquitto_property *properties)
{
    struct broker *b = arg;

    (void)client;
    (void)id;
    (void)properties;
    if (reason >= MQTT_RC_UNSPECIFIED) {
        b->reason = reason;
        err_set(&b->refusal, ERR_DENIED, "topic %s: %s", b->topic,
                mosquitto_reason_string(reason));
    } else if (b->awaited > 0) {
        b->awaited--;
    }
}

static void on_disconnect(struct mosquitto *client, void *arg, int reason)
{
    struct broker *b = arg;

    (void)client;
    if (reason >= MQTT_RC_UNSPECIFIED) {
        b->reason = reason;
        err_set(&b->refusal, ERR_CLOSED, "the broker disconnected: %s",
                mosquitto_reason_string(reason));
    }
}

static void on_log(struct mosquitto *client, void *arg, int level,
                   const char *text)
{
    struct broker *b = arg;

    (void)client;
    if (level == MOSQ_LOG_ERR && b->logged.text[0] == '\0') {
        err_set(&b->logged, ERR_UNAVAILABLE, "%s", text);
    }
}

static int check(const struct broker *b, int status, struct err *err)
{
    bool invalid = b->reason == MQTT_RC_PACKET_TOO_LARGE ||
                   b->reason == MQTT_RC_PAYLOAD_FORMAT_INVALID;

    if (b->refusal.text[0] != '\0') {
        return err_set(err, invalid ? ERR_BAD_INPUT : ERR_UNAVAILABLE, "%s",
                       b->refusal.text);
    }
    if (status == MOSQ_ERR_OVERSIZE_PACKET) { /* by the limit in CONNACK */
        return err_set(err, ERR_BAD_INPUT, "%s", mosquitto_strerror(status));
    }
    if (status == MOSQ_ERR_SUCCESS) {
        return 0;
    }
    if (status == MOSQ_ERR_ERRNO && errno == EINTR) {
        return broker_timed_out(err);
    }
    return err_set(err, ERR_UNAVAILABLE, "%s",
                   b->logged.text[0] != '\0' ? b->logged.text
                                             : mosquitto_strerror(status));
}

static int await_acks(struct broker *b, uint64_t deadline_ms, struct err *err)
{
    int rc = 0;

    while (rc == 0 && b->awaited > 0) {
        if (clock_mono_ms() >= deadline_ms) {
            return broker_timed_out(err);
        }
        rc = check(b, mosquitto_loop(b->client, broker_left_ms(deadline_ms), 1),
                   err);
    }
    return rc;
}

static int configure(struct broker *b, const struct broker_target *t)
{
    char *const *options = t->url.options;
    int status;

    mosquitto_connect_callback_set(b->client, on_connect);
    mosquitto_publish_v5_callback_set(b->client, on_publish);
    mosquitto_disconnect_callback_set(b->client, on_disconnect);
    mosquitto_log_callback_set(b->client, on_log);
    mosquitto_int_option(b->client, MOSQ_OPT_TCP_NODELAY, 1);
    status = mosquitto_int_option(
        b->client, MOSQ_OPT_PROTOCOL_VERSION,
        b->version_5 ? MQTT_PROTOCOL_V5 : MQTT_PROTOCOL_V311);
    if (status == MOSQ_ERR_SUCCESS && t->url.user != NULL) {
        status = mosquitto_username_pw_set(b->client, t->url.user, t->password);
    }
    if (status == MOSQ_ERR_SUCCESS && t->url.tls) {
        status = mosquitto_tls_set(b->client, t->ca, NULL, options[BROKER_CERT],
                                   options[BROKER_KEY], NULL);
    }
    return status;
}

static void on_alarm(int number)
{
    (void)number;
}

/* The library's connect has no timeout, so an alarm interrupts it. */
static int open_socket(struct broker *b, const struct broker_target *t,
                       const struct broker_host *host, uint64_t deadline_ms,
                       struct err *err)
{
    const struct sigaction action = {.sa_handler = on_alarm};
    char address[NI_MAXHOST];
    const char *to = host->name;
    int rc;

    /* With TLS, the library checks the certificate against what it is given. */
    if (!t->url.tls && broker_choose_address(host, deadline_ms, address)) {
        to = address;
    }
    sigaction(SIGALRM, &action, NULL);
    alarm((unsigned)(broker_left_ms(deadline_ms) + 999) / 1000);
    rc = check(b, mosquitto_connect(b->client, to, host->port, KEEPALIVE_S),
               err);
    alarm(0);
    return rc;
}

int broker_connect(const struct broker_target *t,
                   const struct broker_host *host, uint64_t deadline_ms,
                   struct broker **out, struct err *err)
{
    const char *version = t->url.options[BROKER_VERSION];
    struct broker *b = mem_alloc(sizeof *b);
    char id[24]; /* every broker takes 23 letters and digits */
    int rc;

    /* A broker drops a client when another one connects with the same id. */
    snprintf(id, sizeof id, "godwit%016llx", (unsigned long long)rng_u64());
    mosquitto_lib_init();
    b->topic = t->url.path;
    b->version_5 = version == NULL || strcmp(version, "5") == 0;
    b->awaited = 1;
    b->client = mosquitto_new(id, true, b);
    rc = check(b, b->client != NULL ? configure(b, t) : MOSQ_ERR_NOMEM, err);
    if (rc == 0) {
        rc = open_socket(b, t, host, deadline_ms, err);
    }
    if (rc == 0) {
        rc = await_acks(b, deadline_ms, err);
    }
    if (rc != 0) {
        mosquitto_destroy(b->client);
        free(b);
        return rc;
    }
    *out = b;
    return 0;
}

int broker_publish(struct broker *b, const struct protocol_message *messages,
                   size_t count, uint64_t deadline_ms, struct err *err)
{
    int rc = 0;

    b->awaited = count;
    for (size_t i = 0; rc == 0 && i < count; i++) {
        const char *body = messages[i].body;
        rc = check(b,
                   mosquitto_publish(b->client, NULL, b->topic,
                                     (int)strlen(body), body, QOS, false),
                   err);
    }
    return rc == 0 ? await_acks(b, deadline_ms, err) : rc;
}

void broker_close(struct broker *b)
{
    mosquitto_disconnect(b->client);
    mosquitto_destroy(b->client);
    free(b);
}
