/* broker_url.h: parses the URL of a message broker.
 *
 *     SCHEME[+tls]://[USER@]HOST[:PORT][,HOST[:PORT]...][/PATH][?NAME=VALUE&...]
 *
 * The server uses this code to validate the URL when an event target is
 * defined. The sender program, which publishes the events, uses the same code.
 * docs/operate/EVENTS.md lists the paths and options of each broker. A URL must
 * not contain a password, because URLs are displayed. Error messages never
 * quote a part of the URL that could be a password.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_EVENTS_BROKER_URL_H
#define GODWIT_EVENTS_BROKER_URL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;

/* The maximum number of hosts in a URL. The sender tries them in turn, and one
 * timeout covers all attempts. */
#define BROKER_HOSTS_MAX 8
/* The maximum length of a password, in bytes. It is large enough that an access
 * token can be used as the password. */
#define BROKER_PASSWORD_MAX 1024

enum broker_kind {
    BROKER_KAFKA,
    BROKER_AMQP,
    BROKER_MQTT,
    BROKER_NATS,
    BROKER_REDIS,
    BROKER_POSTGRES,
};

enum broker_option {
    BROKER_CA,   /* PEM file of the trusted CA certificates */
    BROKER_CERT, /* PEM files of a client certificate and its key */
    BROKER_KEY,
    BROKER_TIMEOUT,
    BROKER_SASL,     /* Kafka: plain, scram-sha-256 or scram-sha-512 */
    BROKER_EXCHANGE, /* AMQP */
    BROKER_ROUTING_KEY,
    BROKER_VERSION, /* MQTT: 5 or 3.1.1 */
    BROKER_STREAM,  /* Redis */
    BROKER_MAXLEN,
    BROKER_TABLE, /* PostgreSQL: NAME or SCHEMA.NAME */
    BROKER_OPTIONS,
};

struct broker_host {
    char *name; /* host name or IP address; IPv6 without brackets */
    int port;
};

/* A parsed broker URL. Its strings have been percent-decoded, except for
 * @login. They are valid UTF-8 and contain no control characters. */
struct broker_url {
    enum broker_kind kind;
    bool tls;
    char *login; /* the part of the URL before the path, as written */
    char *user;  /* NULL if there is none */
    struct broker_host hosts[BROKER_HOSTS_MAX];
    size_t host_count;
    char *path; /* without the first slash; may be "" */
    /* The value of each option, or NULL if the URL does not set it. */
    char *options[BROKER_OPTIONS];
    uint64_t timeout_ms; /* time limit for one batch, including connecting */
};

/* Returns true if @url is to be treated as a broker's URL, which is the case
 * unless it begins with http:// or https://. */
bool broker_url_is_broker(const char *url);

/* Parses the URL in @text. If the URL is invalid, the function returns
 * ERR_BAD_INPUT with a message that says which part is invalid. The caller
 * frees @out with broker_url_free, which also accepts a zeroed struct. */
int broker_url_parse(const char *text, struct broker_url *out, struct err *err);
void broker_url_free(struct broker_url *u);

/* Checks that the login details are complete, and returns ERR_BAD_INPUT if they
 * are not. For most brokers, a user and a password must be given together or
 * not at all. MQTT and PostgreSQL also accept a user without a password. NATS
 * and Redis also accept a password without a user. */
int broker_url_check_login(const struct broker_url *u, bool has_password,
                           struct err *err);

/* Returns the URL scheme of a kind of broker, such as "kafka". The scheme is
 * also part of the name of the program that sends events to such a broker, as
 * in godwit-send-kafka. */
const char *broker_url_scheme(enum broker_kind kind);
/* Returns "NAME:PORT" or "[ADDRESS]:PORT". The caller frees it. */
char *broker_url_address(const struct broker_host *host);

#endif
