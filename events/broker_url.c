#include "events/broker_url.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/settings/typed.h"
#include "base/text.h"

#define TIMEOUT_MS 10000 /* as for HTTP targets */
#define TIMEOUT_MIN_MS 1000
#define TIMEOUT_MAX_MS 60000
#define KAFKA_TOPIC_MAX 249
#define AMQP_NAME_MAX 255
#define POSTGRES_NAME_MAX 63
#define ALNUM "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

/* The first rows are in the order of enum broker_kind. */
static const struct scheme {
    const char *name;
    enum broker_kind kind;
    bool tls;
    int port;
} schemes[] = {
    {"kafka", BROKER_KAFKA, false, 9092},
    {"amqp", BROKER_AMQP, false, 5672},
    {"mqtt", BROKER_MQTT, false, 1883},
    {"nats", BROKER_NATS, false, 4222},
    {"redis", BROKER_REDIS, false, 6379},
    {"postgres", BROKER_POSTGRES, false, 5432},
    {"kafka+tls", BROKER_KAFKA, true, 9093},
    {"amqp+tls", BROKER_AMQP, true, 5671},
    {"mqtt+tls", BROKER_MQTT, true, 8883},
    {"nats+tls", BROKER_NATS, true, 4222},
    {"redis+tls", BROKER_REDIS, true, 6379},
    {"postgres+tls", BROKER_POSTGRES, true, 5432},
    /* These are the brokers' own spellings. */
    {"amqps", BROKER_AMQP, true, 5671},
    {"mqtts", BROKER_MQTT, true, 8883},
    {"rediss", BROKER_REDIS, true, 6379},
    {"postgresql", BROKER_POSTGRES, false, 5432},
    {"postgresql+tls", BROKER_POSTGRES, true, 5432},
};

#define ANY_BROKER (-1)
static const struct option {
    const char *name;
    int kind; /* enum broker_kind, or ANY_BROKER */
} options[BROKER_OPTIONS] = {
    [BROKER_CA] = {"ca", ANY_BROKER},
    [BROKER_CERT] = {"cert", ANY_BROKER},
    [BROKER_KEY] = {"key", ANY_BROKER},
    [BROKER_TIMEOUT] = {"timeout", ANY_BROKER},
    [BROKER_SASL] = {"sasl", BROKER_KAFKA},
    [BROKER_EXCHANGE] = {"exchange", BROKER_AMQP},
    [BROKER_ROUTING_KEY] = {"routing-key", BROKER_AMQP},
    [BROKER_VERSION] = {"version", BROKER_MQTT},
    [BROKER_STREAM] = {"stream", BROKER_REDIS},
    [BROKER_MAXLEN] = {"maxlen", BROKER_REDIS},
    [BROKER_TABLE] = {"table", BROKER_POSTGRES},
};

static int refuse(struct err *err, const char *why)
{
    return err_set(err, ERR_BAD_INPUT, "%s", why);
}

static bool consists_of(const char *text, const char *characters)
{
    return text[0] != '\0' && text[strspn(text, characters)] == '\0';
}

/* ---- syntax ---- */

static int decode(const char *p, size_t len, const char *what, char **out,
                  struct err *err)
{
    struct buf b = {0};
    bool good = text_uri_decode(&b, p, len);
    const char *text = b.len > 0 ? (const char *)b.data : "";

    good = good && text_utf8(text, b.len) && !text_has_control(text, b.len) &&
           strchr(text, '\t') == NULL;
    if (good) {
        *out = mem_strdup(text);
    }
    buf_free(&b);
    return good ? 0
                : err_set(err, ERR_BAD_INPUT,
                          "the %s must be percent-encoded UTF-8 without "
                          "control characters",
                          what);
}

static const struct scheme *scheme_of(const char *text)
{
    for (size_t i = 0; i < sizeof schemes / sizeof schemes[0]; i++) {
        size_t len = strlen(schemes[i].name);
        if (strncasecmp(text, schemes[i].name, len) == 0 &&
            text_starts(text + len, "://")) {
            return &schemes[i];
        }
    }
    return NULL;
}

static int read_host(const char *p, size_t len, int default_port,
                     struct broker_host *out, struct err *err)
{
    const char *end = p + len;
    bool v6 = len > 0 && *p == '[';
    const char *name = p + v6;
    const char *after =
        name + strspn(name, v6 ? "0123456789abcdefABCDEF:." : ALNUM ".-_");
    uint64_t port = (uint64_t)default_port;

    if (after == name || (v6 && *after != ']')) {
        return refuse(err, "a host must be a name or an IP address");
    }
    out->name = mem_strndup(name, (size_t)(after - name));
    after += v6;
    if (after < end &&
        (*after != ':' ||
         !text_u64_n(after + 1, (size_t)(end - after - 1), &port) ||
         port == 0 || port > UINT16_MAX)) {
        return refuse(err,
                      "a host may be followed only by a colon and a port "
                      "from 1 to 65535");
    }
    out->port = (int)port;
    return 0;
}

/* Reads "[USER@]HOST,HOST..." from @p to @end. */
static int read_authority(const char *p, const char *end, int default_port,
                          struct broker_url *u, struct err *err)
{
    const char *at = memrchr(p, '@', (size_t)(end - p));
    int rc = 0;

    if (at != NULL && memchr(p, ':', (size_t)(at - p)) != NULL) {
        return refuse(err,
                      "it must not contain a password, because URLs appear in "
                      "listings; give the password separately");
    }
    if (strchr(end, '@') != NULL) { /* a password may contain a slash */
        return refuse(err, "an @ after the host must be written as %40");
    }
    if (at != NULL) {
        rc = at > p ? decode(p, (size_t)(at - p), "user", &u->user, err)
                    : refuse(err, "the user is empty");
        p = at + 1;
    }
    while (rc == 0 && p <= end) {
        size_t len = strcspn(p, ",/?");
        if (u->host_count == BROKER_HOSTS_MAX) {
            return err_set(err, ERR_BAD_INPUT,
                           "the URL may have at most %d hosts",
                           BROKER_HOSTS_MAX);
        }
        rc = read_host(p, len, default_port, &u->hosts[u->host_count++], err);
        p += len + 1;
    }
    return rc;
}

static bool takes(enum broker_kind kind, const struct option *o)
{
    return o->kind == ANY_BROKER || o->kind == (int)kind;
}

static int refuse_option(enum broker_kind kind, struct err *err)
{
    struct buf names = {0};

    for (size_t i = 0; i < BROKER_OPTIONS; i++) {
        if (takes(kind, &options[i])) {
            buf_printf(&names, "%s%s", i > 0 ? ", " : "", options[i].name);
        }
    }
    err_set(err, ERR_BAD_INPUT,
            "an option is unknown; the options for %s are %s",
            broker_url_scheme(kind), (const char *)names.data);
    buf_free(&names);
    return ERR_BAD_INPUT;
}

/* Reads one "NAME=VALUE" of @len bytes. */
static int read_option(const char *p, size_t len, struct broker_url *u,
                       struct err *err)
{
    size_t name_len = strcspn(p, "=&");

    for (size_t i = 0; i < BROKER_OPTIONS; i++) {
        const char *name = options[i].name;
        if (!takes(u->kind, &options[i]) || strlen(name) != name_len ||
            !text_starts(p, name)) {
            continue;
        }
        if (u->options[i] != NULL || name_len + 1 >= len) {
            return err_set(err, ERR_BAD_INPUT, "%s needs exactly one value",
                           name);
        }
        return decode(p + name_len + 1, len - name_len - 1, name,
                      &u->options[i], err);
    }
    return refuse_option(u->kind, err);
}

static int read_url(const char *text, struct broker_url *u, struct err *err)
{
    const struct scheme *scheme = scheme_of(text);
    const char *p, *end;
    int rc;

    if (scheme == NULL) {
        return refuse(err,
                      "it must begin with http://, https://, kafka://, "
                      "amqp://, mqtt://, nats://, redis:// or "
                      "postgres://; a broker's scheme may end in +tls");
    }
    for (p = text; *p != '\0'; p++) {
        if (*p <= ' ' || *p >= 127 || *p == '#') {
            return refuse(
                err, "special characters in the URL must be percent-encoded");
        }
    }
    u->kind = scheme->kind;
    u->tls = scheme->tls;
    p = text + strlen(scheme->name) + strlen("://");
    end = p + strcspn(p, "/?");
    u->login = mem_strndup(text, (size_t)(end - text));
    rc = read_authority(p, end, scheme->port, u, err);
    p = end + (*end == '/');
    end = p + strcspn(p, "?");
    if (rc == 0) {
        rc = decode(p, (size_t)(end - p), "path", &u->path, err);
    }
    while (rc == 0 && *end != '\0') {
        p = end + 1;
        end = p + strcspn(p, "&");
        rc = read_option(p, (size_t)(end - p), u, err);
    }
    return rc;
}

/* ---- what each broker requires ---- */

static int check_kafka(const struct broker_url *u, struct err *err)
{
    const char *sasl = u->options[BROKER_SASL];

    if (!consists_of(u->path, ALNUM "._-") ||
        strlen(u->path) > KAFKA_TOPIC_MAX) {
        return refuse(err,
                      "the path must be a topic of 1 to 249 letters, "
                      "digits, dots, hyphens and underscores");
    }
    if (sasl != NULL && !text_ieq(sasl, "plain") &&
        !text_ieq(sasl, "scram-sha-256") && !text_ieq(sasl, "scram-sha-512")) {
        return refuse(err,
                      "sasl must be plain, scram-sha-256 or scram-sha-512");
    }
    return sasl != NULL && u->user == NULL ? refuse(err, "sasl needs a user")
                                           : 0;
}

static int check_amqp(const struct broker_url *u, struct err *err)
{
    const char *exchange = u->options[BROKER_EXCHANGE];
    const char *key = u->options[BROKER_ROUTING_KEY];

    if (exchange == NULL && key == NULL) {
        return refuse(err, "add ?exchange=NAME, or ?routing-key=QUEUE");
    }
    if ((exchange != NULL && strlen(exchange) > AMQP_NAME_MAX) ||
        (key != NULL && strlen(key) > AMQP_NAME_MAX) ||
        strlen(u->path) > AMQP_NAME_MAX) {
        return refuse(err,
                      "virtual host, exchange and routing-key may have at "
                      "most 255 bytes each");
    }
    return 0;
}

static int check_mqtt(const struct broker_url *u, struct err *err)
{
    const char *version = u->options[BROKER_VERSION];

    if (u->path[0] == '\0' || strpbrk(u->path, "+#") != NULL) {
        return refuse(err, "the path must be a topic without wildcards");
    }
    if (version != NULL && strcmp(version, "5") != 0 &&
        strcmp(version, "3.1.1") != 0) {
        return refuse(err, "version must be 5 or 3.1.1");
    }
    return 0;
}

static int check_nats(const struct broker_url *u, struct err *err)
{
    const char *s = u->path;

    if (s[0] == '\0' || s[0] == '.' || s[strlen(s) - 1] == '.' ||
        strstr(s, "..") != NULL || strpbrk(s, " *>") != NULL) {
        return refuse(err,
                      "the path must be a subject without spaces, "
                      "wildcards or empty tokens");
    }
    return 0;
}

static int check_redis(const struct broker_url *u, struct err *err)
{
    const char *maxlen = u->options[BROKER_MAXLEN];
    uint64_t n;

    if (u->path[0] != '\0' && !text_u64(u->path, &n)) {
        return refuse(err, "the path must be the number of a database");
    }
    if (u->options[BROKER_STREAM] == NULL) {
        return refuse(err, "add ?stream=NAME");
    }
    if (maxlen != NULL && (!text_u64(maxlen, &n) || n == 0 || n > INT64_MAX)) {
        return refuse(err, "maxlen must be a positive number");
    }
    return 0;
}

static int check_postgres(const struct broker_url *u, struct err *err)
{
    const char *table = u->options[BROKER_TABLE];
    const char *name;
    size_t first;

    if (u->user == NULL || u->path[0] == '\0' || table == NULL) {
        return refuse(err,
                      "it must have the form "
                      "postgres://USER@HOST/DATABASE?table=NAME");
    }
    first = strcspn(table, ".");
    name = table[first] == '.' ? table + first + 1 : table;
    if (first == 0 || first > POSTGRES_NAME_MAX || name[0] == '\0' ||
        strlen(name) > POSTGRES_NAME_MAX || strchr(name, '.') != NULL) {
        return refuse(err,
                      "table must be NAME or SCHEMA.NAME, with 1 to 63 "
                      "bytes each");
    }
    return 0;
}

static int check_common(struct broker_url *u, struct err *err)
{
    const char *timeout = u->options[BROKER_TIMEOUT];

    for (size_t i = BROKER_CA; i <= BROKER_KEY; i++) {
        if (u->options[i] != NULL && (!u->tls || u->options[i][0] != '/')) {
            return err_set(err, ERR_BAD_INPUT,
                           u->tls ? "%s must be an absolute path"
                                  : "%s needs a scheme that ends in +tls",
                           options[i].name);
        }
    }
    if ((u->options[BROKER_CERT] == NULL) != (u->options[BROKER_KEY] == NULL)) {
        return refuse(err, "cert and key must be given together");
    }
    u->timeout_ms = TIMEOUT_MS;
    if (timeout != NULL &&
        (!typed_short_duration_ms(timeout, &u->timeout_ms) ||
         u->timeout_ms < TIMEOUT_MIN_MS || u->timeout_ms > TIMEOUT_MAX_MS)) {
        return refuse(err, "timeout must be between 1s and 60s");
    }
    return 0;
}

/* ---- the interface ---- */

bool broker_url_is_broker(const char *url)
{
    return strncasecmp(url, "http://", strlen("http://")) != 0 &&
           strncasecmp(url, "https://", strlen("https://")) != 0;
}

int broker_url_parse(const char *text, struct broker_url *out, struct err *err)
{
    static int (*const checks[])(const struct broker_url *, struct err *) = {
        [BROKER_KAFKA] = check_kafka, [BROKER_AMQP] = check_amqp,
        [BROKER_MQTT] = check_mqtt,   [BROKER_NATS] = check_nats,
        [BROKER_REDIS] = check_redis, [BROKER_POSTGRES] = check_postgres,
    };
    struct broker_url u = {.host_count = 0};
    int rc = read_url(text, &u, err);

    if (rc == 0) {
        rc = checks[u.kind](&u, err);
    }
    if (rc == 0) {
        rc = check_common(&u, err);
    }
    if (rc != 0) {
        broker_url_free(&u);
        return err_wrap(err, rc, "url");
    }
    *out = u;
    return 0;
}

void broker_url_free(struct broker_url *u)
{
    for (size_t i = 0; i < u->host_count; i++) {
        free(u->hosts[i].name);
    }
    names_free_each(u->options, BROKER_OPTIONS);
    free(u->login);
    free(u->user);
    free(u->path);
    *u = (struct broker_url){.host_count = 0};
}

int broker_url_check_login(const struct broker_url *u, bool has_password,
                           struct err *err)
{
    /* NATS takes a password without a user as a token. MQTT and PostgreSQL can
     * know a user by other means, such as a certificate. */
    bool password_alone = u->kind == BROKER_NATS || u->kind == BROKER_REDIS;
    bool user_alone = u->kind == BROKER_MQTT || u->kind == BROKER_POSTGRES;

    if (has_password && u->user == NULL && !password_alone) {
        return err_set(
            err, ERR_BAD_INPUT,
            "password: requires a user in the URL, as in %s://USER@HOST",
            broker_url_scheme(u->kind));
    }
    if (!has_password && u->user != NULL && !user_alone) {
        return refuse(err, "password: required, because the URL names a user");
    }
    return 0;
}

const char *broker_url_scheme(enum broker_kind kind)
{
    return schemes[kind].name;
}

char *broker_url_address(const struct broker_host *host)
{
    return mem_printf(strchr(host->name, ':') != NULL ? "[%s]:%d" : "%s:%d",
                      host->name, host->port);
}
