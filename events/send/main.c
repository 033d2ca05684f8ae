/* The main loop of every sender program: see events/protocol.h. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "events/send/broker.h"

#define SYSTEM_CA "/etc/ssl/certs/ca-certificates.crt"
/* So many bytes of the password in an error are taken for an echo of it. */
#define ECHO_MIN 8

static const struct protocol_wait no_limit = {.deadline_ms = UINT64_MAX};

struct sender {
    struct broker_target target;
    struct broker *broker; /* NULL until it is connected */
};

/* ---- for the brokers ---- */

int broker_left_ms(uint64_t deadline_ms)
{
    uint64_t now = clock_mono_ms();

    return deadline_ms > now ? (int)(deadline_ms - now) : 1;
}

int broker_timed_out(struct err *err)
{
    return err_set(err, ERR_TIMEOUT, "the broker did not answer in time");
}

int broker_await(int fd, short events, uint64_t deadline_ms, struct err *err)
{
    struct pollfd p = {.fd = fd, .events = events};
    int n;

    do {
        n = poll(&p, 1, broker_left_ms(deadline_ms));
    } while (n < 0 && errno == EINTR);
    return n > 0 ? 0 : n == 0 ? broker_timed_out(err) : err_errno(err, "poll");
}

/* ---- connecting ---- */

static bool accepts(const struct addrinfo *a, uint64_t deadline_ms)
{
    int fd =
        socket(a->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    socklen_t len = sizeof(int);
    int error = 0;
    bool accepted;

    if (fd < 0) {
        return false;
    }
    accepted =
        (connect(fd, a->ai_addr, a->ai_addrlen) == 0 || errno == EINPROGRESS) &&
        broker_await(fd, POLLOUT, deadline_ms, NULL) == 0 &&
        getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) == 0 && error == 0;
    close(fd);
    return accepted;
}

/* The last address is left for the library to try, which then gives the reason
 * of a failure. */
bool broker_choose_address(const struct broker_host *host, uint64_t deadline_ms,
                           char out[NI_MAXHOST])
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *all = NULL, *a;
    char port[16];
    bool chosen;

    snprintf(out, NI_MAXHOST, "%s", host->name);
    snprintf(port, sizeof port, "%d", host->port);
    if (getaddrinfo(host->name, port, &hints, &all) != 0) {
        return false;
    }
    for (a = all; a->ai_next != NULL; a = a->ai_next) {
        uint64_t share_ms = (uint64_t)broker_left_ms(deadline_ms) / 3;
        if (accepts(a, clock_mono_ms() + share_ms)) {
            break;
        }
    }
    chosen = all->ai_next != NULL &&
             getnameinfo(a->ai_addr, a->ai_addrlen, out, NI_MAXHOST, NULL, 0,
                         NI_NUMERICHOST) == 0;
    freeaddrinfo(all);
    return chosen;
}

/* The libraries say little about a file that they cannot read. */
static int check_file(const char *option, const char *path, struct err *err)
{
    return path == NULL || access(path, R_OK) == 0
               ? 0
               : err_errno(err, "%s: %s", option, path);
}

static int read_target(const struct buf *hello, struct broker_target *t,
                       struct err *err)
{
    char **options = t->url.options;
    const char *system_ca = getenv("SSL_CERT_FILE");
    char *url = NULL;
    int rc = protocol_get_hello(hello, &url, &t->password, err);

    if (rc == 0) {
        rc = broker_url_parse(url, &t->url, err);
    }
    free(url);
    if (rc != 0 || !t->url.tls) {
        return rc;
    }
    t->ca = options[BROKER_CA] != NULL ? options[BROKER_CA]
            : system_ca != NULL        ? system_ca
                                       : SYSTEM_CA;
    rc = check_file("ca", t->ca, err);
    if (rc == 0) {
        rc = check_file("cert", options[BROKER_CERT], err);
    }
    return rc == 0 ? check_file("key", options[BROKER_KEY], err) : rc;
}

/* Tries the hosts in turn, each for its share of the time that is left. The
 * error names every host with its reason. */
static int connect_any(struct sender *s, uint64_t deadline_ms, struct err *err)
{
    const struct broker_url *u = &s->target.url;
    struct buf reasons = {0};
    int rc = ERR_UNAVAILABLE;

    if (u->kind == BROKER_KAFKA) {
        return broker_connect(&s->target, u->hosts, deadline_ms, &s->broker,
                              err);
    }
    for (size_t i = 0; rc != 0 && i < u->host_count; i++) {
        size_t share_ms =
            (size_t)broker_left_ms(deadline_ms) / (u->host_count - i);
        char *address = broker_url_address(&u->hosts[i]);
        struct err why = {{0}};
        rc = broker_connect(&s->target, &u->hosts[i],
                            clock_mono_ms() + share_ms, &s->broker, &why);
        buf_printf(&reasons, "%s%s: %s", i > 0 ? "; " : "", address, why.text);
        free(address);
    }
    if (rc != 0) {
        err_set(err, rc, "%s", (const char *)reasons.data);
    }
    buf_free(&reasons);
    return rc;
}

/* ---- a batch ---- */

/* Returns how many of the first @count messages have different keys. */
static size_t distinct_keys(const struct protocol_message *m, size_t count)
{
    for (size_t n = 1; n < count; n++) {
        for (size_t i = 0; i < n; i++) {
            if (strcmp(m[i].key, m[n].key) == 0) {
                return n;
            }
        }
    }
    return count;
}

/* A key that changes often needs a round trip for each event. So that a distant
 * broker does not time out on those, the rest of a batch is left to the next
 * one when half of the time is used. */
static int send_batch(struct sender *s, const struct protocol_batch *batch,
                      size_t *confirmed, struct err *err)
{
    uint64_t timeout_ms = s->target.url.timeout_ms;
    uint64_t deadline_ms = clock_mono_ms() + timeout_ms;
    int rc = s->broker == NULL ? connect_any(s, deadline_ms, err) : 0;

    while (
        rc == 0 && *confirmed < batch->count &&
        (*confirmed == 0 || clock_mono_ms() + timeout_ms / 2 < deadline_ms)) {
        const struct protocol_message *next = &batch->messages[*confirmed];
        size_t n = distinct_keys(next, batch->count - *confirmed);
        rc = broker_publish(s->broker, next, n, deadline_ms, err);
        *confirmed += rc == 0 ? n : 0;
    }
    return rc;
}

/* Appends @text with stars for the password, or for its start: Redis, for one,
 * quotes the arguments of a command that it does not know. */
static void put_redacted(struct buf *out, const char *text,
                         const char *password)
{
    while (*text != '\0') {
        size_t n = 0;
        while (password != NULL && text[n] != '\0' && text[n] == password[n]) {
            n++;
        }
        if (n > 0 && (n >= ECHO_MIN || password[n] == '\0')) {
            buf_str(out, "***");
            text += n;
        } else {
            buf_char(out, *text++);
        }
    }
}

static int reply(const struct sender *s, size_t confirmed, int status,
                 const struct err *err)
{
    struct buf text = {0}, frame = {0};
    int rc;

    if (status != 0) {
        put_redacted(&text, err->text[0] != '\0' ? err->text : err_text(status),
                     s->target.password);
    }
    protocol_put_reply(&frame, confirmed,
                       status != 0 ? (const char *)text.data : "",
                       status == ERR_BAD_INPUT && s->broker != NULL);
    rc = protocol_write(STDIN_FILENO, &frame, &no_limit, NULL);
    buf_free(&text);
    buf_free(&frame);
    return rc;
}

/* Answers batches until the socket is closed, which returns 0, or one fails. */
static int serve(struct sender *s)
{
    struct protocol_batch batch = {.count = 0};
    struct err err = {{0}};
    struct buf frame = {0};
    int rc = protocol_read(STDIN_FILENO, &frame, &no_limit, &err);

    if (rc == 0) { /* a bad hello is reported in the first reply */
        rc = read_target(&frame, &s->target, &err);
    }
    buf_wipe(&frame);
    while (protocol_read(STDIN_FILENO, &frame, &no_limit, NULL) == 0) {
        size_t confirmed = 0;
        if (rc == 0) {
            rc = protocol_get_batch(&frame, &batch, &err);
        }
        if (rc == 0) {
            rc = send_batch(s, &batch, &confirmed, &err);
        }
        if (reply(s, confirmed, rc, &err) != 0 || rc != 0) {
            _exit(1); /* a library's handlers might wait for the broker */
        }
        protocol_batch_clear(&batch);
    }
    buf_free(&frame);
    return rc;
}

int main(int argc, char **argv)
{
    static struct sender s;
    struct stat input;
    int rc;

    if (argc != 1 || fstat(STDIN_FILENO, &input) != 0 ||
        !S_ISSOCK(input.st_mode)) {
        fprintf(stderr,
                "%s " GODWIT_VERSION
                " sends events to a broker. The Godwit "
                "server starts it; see: godwit event --help\n",
                argc > 0 ? argv[0] : "This program");
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    /* A sender that hangs in a library must not outlive a killed server. */
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    rc = serve(&s);
    if (s.broker != NULL) {
        broker_close(s.broker);
    }
    return rc != 0;
}
