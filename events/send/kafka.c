/* Kafka, by librdkafka. A message is confirmed when all in-sync replicas of its
 * partition have it. Its key selects the partition as Java's producer does. */
#include <ctype.h>
#include <librdkafka/rdkafka.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "events/send/broker.h"

#define FIRST_ASK_MS 250 /* for the topic; doubled until a broker answers */
/* Before 2.6.1, librdkafka repeats its SCRAM nonce, which Kafka 4 refuses. */
#define SCRAM_FIXED 0x02060100

struct broker {
    rd_kafka_t *kafka;
    rd_kafka_topic_t *topic;
    size_t delivered;            /* of the messages being published */
    rd_kafka_resp_err_t refusal; /* why one of them was not delivered */
    struct err trouble;          /* the last error of a connection */
    bool denied;                 /* TLS or the login failed */
};

/* The library calls these two from rd_kafka_poll, on the main thread. */
static void on_delivery(rd_kafka_t *kafka, const rd_kafka_message_t *m,
                        void *arg)
{
    struct broker *b = arg;

    (void)kafka;
    if (m->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
        b->delivered++;
    } else {
        b->refusal = m->err;
    }
}

static void on_error(rd_kafka_t *kafka, int code, const char *reason, void *arg)
{
    struct broker *b = arg;
    /* Without its duration, the same error is logged only once. */
    const char *duration = strstr(reason, " (after ");
    size_t len =
        duration != NULL ? (size_t)(duration - reason) : strlen(reason);

    (void)kafka;
    if (code != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN && !b->denied) {
        err_set(&b->trouble, ERR_UNAVAILABLE, "%.*s", (int)len, reason);
        b->denied = code == RD_KAFKA_RESP_ERR__AUTHENTICATION ||
                    code == RD_KAFKA_RESP_ERR__SSL;
    }
}

static int set_unreachable(const struct broker *b, struct err *err)
{
    if (b->denied &&
        strstr(b->trouble.text, "credentials with SASL mechanism SCRAM") !=
            NULL &&
        rd_kafka_version() < SCRAM_FIXED) {
        return err_set(err, ERR_DENIED,
                       "the SCRAM login failed: the password is wrong, or the "
                       "broker is Kafka 4, which needs librdkafka 2.6.1 for "
                       "SCRAM; the installed librdkafka is %s",
                       rd_kafka_version_str());
    }
    return b->trouble.text[0] != '\0'
               ? err_set(err, ERR_UNAVAILABLE, "%s", b->trouble.text)
               : broker_timed_out(err);
}

static char *bootstrap_servers(const struct broker_url *u)
{
    struct buf list = {0};
    size_t len;

    for (size_t i = 0; i < u->host_count; i++) {
        char *address = broker_url_address(&u->hosts[i]);
        buf_printf(&list, "%s%s", i > 0 ? "," : "", address);
        free(address);
    }
    return (char *)buf_take(&list, &len);
}

static char *sasl_mechanism(const struct broker_url *u)
{
    const char *option = u->options[BROKER_SASL];
    char *name = mem_strdup(option != NULL ? option : "plain");

    for (char *p = name; *p != '\0'; p++) {
        *p = (char)toupper((unsigned char)*p);
    }
    return name;
}

static int configure(rd_kafka_conf_t *conf, const struct broker_target *t,
                     struct err *err)
{
    static const char *const protocols[2][2] = {{"plaintext", "ssl"},
                                                {"sasl_plaintext", "sasl_ssl"}};
    const struct broker_url *u = &t->url;
    char *servers = bootstrap_servers(u), *mechanism = sasl_mechanism(u);
    char *half = mem_printf("%d", (int)(u->timeout_ms / 2));
    const char *const settings[][2] = {
        {"bootstrap.servers", servers},
        {"client.id", "godwit"},
        {"acks", "all"},
        {"partitioner", "murmur2_random"},
        {"linger.ms", "1"},
        {"socket.nagle.disable", "true"},
        /* A missing topic is reported before the batch times out. */
        {"topic.metadata.propagation.max.ms", half},
        {"security.protocol", protocols[u->user != NULL][u->tls]},
        {"sasl.mechanism", u->user != NULL ? mechanism : NULL},
        {"sasl.username", u->user},
        {"sasl.password", t->password},
        {"ssl.endpoint.identification.algorithm", "https"},
        {"ssl.ca.location", t->ca},
        {"ssl.certificate.location", u->options[BROKER_CERT]},
        {"ssl.key.location", u->options[BROKER_KEY]},
    };
    char why[ERR_TEXT_SIZE];
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < sizeof settings / sizeof *settings; i++) {
        if (settings[i][1] != NULL &&
            rd_kafka_conf_set(conf, settings[i][0], settings[i][1], why,
                              sizeof why) != RD_KAFKA_CONF_OK) {
            rc = err_set(err, ERR_BAD_INPUT, "%s", why);
        }
    }
    free(servers);
    free(mechanism);
    free(half);
    return rc;
}

static int make_producer(struct broker *b, const struct broker_target *t,
                         struct err *err)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    char why[ERR_TEXT_SIZE];
    int rc = configure(conf, t, err);

    rd_kafka_conf_set_opaque(conf, b);
    rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    rd_kafka_conf_set_error_cb(conf, on_error);
    rd_kafka_conf_set_log_cb(conf, NULL);
    if (rc == 0) {
        b->kafka = rd_kafka_new(RD_KAFKA_PRODUCER, conf, why, sizeof why);
        rc = b->kafka != NULL ? 0 : err_set(err, ERR_BAD_INPUT, "%s", why);
    }
    if (rc != 0) {
        rd_kafka_conf_destroy(conf); /* otherwise the producer owns it */
        return rc;
    }
    b->topic = rd_kafka_topic_new(b->kafka, t->url.path, NULL);
    return b->topic != NULL ? 0
                            : err_set(err, ERR_BAD_INPUT, "topic: %s",
                                      rd_kafka_err2str(rd_kafka_last_error()));
}

/* Asks until a broker describes the topic, which shows that the login works.
 * The first attempts are short, so that a refused login is reported soon. */
static int find_topic(struct broker *b, uint64_t deadline_ms, struct err *err)
{
    rd_kafka_resp_err_t state = RD_KAFKA_RESP_ERR_NO_ERROR;
    const char *name = rd_kafka_topic_name(b->topic);

    for (uint64_t ask_ms = FIRST_ASK_MS;
         !b->denied && clock_mono_ms() < deadline_ms; ask_ms *= 2) {
        uint64_t until_ms = clock_mono_ms() + ask_ms;
        const rd_kafka_metadata_t *found;
        until_ms = until_ms < deadline_ms ? until_ms : deadline_ms;
        if (rd_kafka_metadata(b->kafka, 0, b->topic, &found,
                              broker_left_ms(until_ms)) ==
            RD_KAFKA_RESP_ERR_NO_ERROR) {
            state = found->topic_cnt > 0 ? found->topics[0].err
                                         : RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC;
            rd_kafka_metadata_destroy(found);
            if (state == RD_KAFKA_RESP_ERR_NO_ERROR) {
                return 0;
            }
        }
        do { /* the broker may be creating the topic */
            rd_kafka_poll(b->kafka, broker_left_ms(until_ms));
        } while (!b->denied && clock_mono_ms() < until_ms);
    }
    return state != RD_KAFKA_RESP_ERR_NO_ERROR
               ? err_set(err, ERR_UNAVAILABLE, "topic %s: %s", name,
                         rd_kafka_err2str(state))
               : set_unreachable(b, err);
}

int broker_connect(const struct broker_target *t,
                   const struct broker_host *host, uint64_t deadline_ms,
                   struct broker **out, struct err *err)
{
    /* There is one attempt, and its failure ends the process. Destroying the
     * producer first would wait for threads that may hang. */
    static struct broker only;
    int rc = make_producer(&only, t, err);

    (void)host;
    if (rc == 0) {
        rc = find_topic(&only, deadline_ms, err);
    }
    if (rc == 0) {
        *out = &only;
    }
    return rc;
}

static bool is_invalid(rd_kafka_resp_err_t refusal)
{
    return refusal == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE ||
           refusal == RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE ||
           refusal == RD_KAFKA_RESP_ERR_INVALID_RECORD;
}

int broker_publish(struct broker *b, const struct protocol_message *messages,
                   size_t count, uint64_t deadline_ms, struct err *err)
{
    b->delivered = 0;
    b->trouble.text[0] = '\0';
    b->denied = false;
    for (size_t i = 0; i < count && b->refusal == 0; i++) {
        const struct protocol_message *m = &messages[i];
        if (rd_kafka_produce(b->topic, RD_KAFKA_PARTITION_UA,
                             RD_KAFKA_MSG_F_COPY, m->body, strlen(m->body),
                             m->key, strlen(m->key), NULL) != 0) {
            b->refusal = rd_kafka_last_error();
        }
    }
    while (b->refusal == 0 && b->delivered < count) {
        if (clock_mono_ms() >= deadline_ms) {
            return set_unreachable(b, err);
        }
        rd_kafka_poll(b->kafka, broker_left_ms(deadline_ms));
    }
    return b->refusal == 0
               ? 0
               : err_set(
                     err,
                     is_invalid(b->refusal) ? ERR_BAD_INPUT : ERR_UNAVAILABLE,
                     "topic %s: %s", rd_kafka_topic_name(b->topic),
                     rd_kafka_err2str(b->refusal));
}

void broker_close(struct broker *b)
{
    rd_kafka_topic_destroy(b->topic);
    rd_kafka_destroy(b->kafka);
}
