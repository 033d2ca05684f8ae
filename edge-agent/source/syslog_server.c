#include "edge-agent/source/syslog_server.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/decimal.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "edge-agent/link/address.h"
#include "edge-agent/source/known_sources.h"
#include "edge-agent/source/line_stream.h"
#include "edge-agent/source/outage.h"
#include "edge-agent/source/syslog_message.h"

#define SCHEME_LEN (sizeof "udp://" - 1)
#define DATAGRAMS_AT_ONCE 256 /* then other work has its turn */
#define RETRY_MS 2000
/* For bursts of datagrams. The kernel grants at most net.core.rmem_max. */
#define RECEIVE_BYTES (1024 * 1024)
/* More calls of serve than a socket's queue can need. */
#define QUEUED_ROUNDS_MAX (2 * SYSLOG_CONNECTIONS_MAX)
/* From linux/sock_diag.h and asm-generic/socket.h, which musl lacks. */
#define MEMINFO_DROPS 8
#ifndef SO_MEMINFO
#define SO_MEMINFO 55
#endif
#define CROWDED "too many connections: syslog takes at most 64"
_Static_assert(SYSLOG_CONNECTIONS_MAX == 64, "CROWDED names the limit");
#define FLAGS (SOCK_NONBLOCK | SOCK_CLOEXEC)

struct syslog_server {
    struct loop *loop;
    struct lines *lines;
    struct loop_fd fd;
    bool tcp, remote;
    struct err failure; /* why there is no socket */
    struct loop_timer retry;
    char *address;
    ino_t inode; /* of the socket file; 0 if there is none */
    struct list_node connections;
    size_t connection_count;
    unsigned owed_rounds; /* a flush waits for at most so many calls of serve */
    uint32_t drops;       /* of the kernel, as far as they are counted */
};

struct connection {
    struct list_node node;
    struct syslog_server *server;
    struct line_stream stream;
};

/* ---- messages ---- */

static void take_message(struct lines *lines, const struct line *line)
{
    static const char *const names[SYSLOG_FIELDS] = {
        "timestamp", "host", "app", "procid", "msgid", "data", "message"};
    struct syslog_message m;
    struct buf members = {0};
    bool allowed = true, percent = false;

    syslog_parse(line->text, line->len, &m);
    for (int f = 0; f < SYSLOG_FIELDS; f++) {
        percent |= lines_need_percent(m.fields[f].text, m.fields[f].len);
    }
    if (m.priority >= 0) {
        buf_printf(&members, ",\"facility\":%d,\"severity\":%d", m.priority / 8,
                   m.priority % 8);
    }
    for (int f = 0; f < SYSLOG_FIELDS && allowed; f++) {
        const struct line field = {.text = m.fields[f].text,
                                   .len = m.fields[f].len,
                                   .split = line->split && f == SYSLOG_MESSAGE,
                                   .is_aside = f != SYSLOG_MESSAGE};
        if (field.len > 0 && f >= SYSLOG_DATA) { /* free text */
            allowed =
                lines_put_text(lines, names[f], &field, percent, &members);
        } else if (field.len > 0) {
            buf_printf(&members, ",\"%s\":", names[f]);
            lines_put_string(&members, field.text, field.len, percent);
        }
    }
    if (allowed && members.len > 0) {
        lines_add_members(lines, &members, percent);
    }
    buf_wipe(&members);
}

/* The kernel drops a datagram only while others wait, so a call after each
 * round of reads misses none. */
static void count_drops(struct syslog_server *s)
{
    uint32_t info[MEMINFO_DROPS + 1];
    socklen_t len = sizeof info;

    if (getsockopt(s->fd.fd, SOL_SOCKET, SO_MEMINFO, info, &len) != 0 ||
        len != sizeof info) {
        return;
    }
    for (; s->drops != info[MEMINFO_DROPS]; s->drops++) {
        lines_reject(s->lines,
                     "the kernel dropped a syslog datagram; use TCP, or raise "
                     "net.core.rmem_max");
    }
}

/* Returns true if more datagrams may be waiting. */
static bool receive(struct syslog_server *s)
{
    char bytes[LINES_TEXT_MAX];
    size_t used = 0;
    ssize_t n = 0;

    for (int i = 0; i < DATAGRAMS_AT_ONCE; i++) {
        struct line line = {.text = bytes};
        n = recv(s->fd.fd, bytes, sizeof bytes, MSG_TRUNC);
        if (n < 0) {
            break;
        }
        line.split = (size_t)n > sizeof bytes;
        line.len = line.split ? sizeof bytes : (size_t)n;
        used = line.len > used ? line.len : used;
        if (lines_room(s->lines, line.len)) {
            take_message(s->lines, &line);
        } else {
            lines_reject(s->lines,
                         "dropped a syslog message because the buffer is full");
        }
    }
    mem_wipe(bytes, used);
    count_drops(s);
    return n >= 0;
}

/* ---- connections ---- */

static void connection_free(struct connection *c)
{
    line_stream_close(&c->stream);
    list_remove(&c->node);
    c->server->connection_count--;
    free(c);
}

static void on_ended(struct line_stream *stream)
{
    connection_free(LIST_OF(stream, struct connection, stream));
}

/* Returns true if more connections may be waiting. */
static bool accept_one(struct syslog_server *s)
{
    int fd = accept4(s->fd.fd, NULL, NULL, FLAGS), one = 1;
    struct connection *c;

    if (fd < 0) {
        return false;
    }
    if (s->connection_count == SYSLOG_CONNECTIONS_MAX) {
        lines_reject(s->lines, CROWDED);
        close(fd);
        return true;
    }
    /* A sender that lost its power must not keep its place for ever. */
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof one);
    c = mem_alloc(sizeof *c);
    c->server = s;
    c->stream = (struct line_stream){.loop = s->loop,
                                     .lines = s->lines,
                                     .framing = FRAMING_SYSLOG,
                                     .take = take_message,
                                     .ended = on_ended};
    list_push(&s->connections, &c->node);
    s->connection_count++;
    line_stream_open(&c->stream, fd);
    if (s->owed_rounds > 0) {
        line_stream_flush(&c->stream);
    }
    return true;
}

static bool serve(struct syslog_server *s)
{
    bool more = s->tcp ? accept_one(s) : receive(s);

    s->owed_rounds -= s->owed_rounds > 0;
    return more;
}

static void on_readable(struct loop_fd *f, uint32_t events)
{
    (void)events;
    (void)serve(LIST_OF(f, struct syslog_server, fd));
}

/* ---- listening ---- */

static int bind_path(struct syslog_server *s, const char *path, struct err *err)
{
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    struct stat st;
    mode_t mask;
    int code;

    if (strlen(path) >= sizeof a.sun_path) {
        return err_set(err, ERR_BAD_INPUT, "the path has more than %zu bytes",
                       sizeof a.sun_path - 1);
    }
    strcpy(a.sun_path, path);
    s->fd.fd = socket(AF_UNIX, SOCK_DGRAM | FLAGS, 0);
    if (s->fd.fd < 0) {
        return err_errno(err, "socket");
    }
    /* Replace only a socket that no other logger is using. */
    if (lstat(path, &st) == 0 && S_ISSOCK(st.st_mode) &&
        connect(s->fd.fd, (struct sockaddr *)&a, sizeof a) != 0 &&
        errno == ECONNREFUSED) {
        unlink(path);
    }
    mask = umask(0111); /* every user may log, as with /dev/log */
    code = bind(s->fd.fd, (struct sockaddr *)&a, sizeof a) == 0
               ? 0
               : err_errno(err, "bind");
    umask(mask);
    s->inode = code == 0 && lstat(path, &st) == 0 ? st.st_ino : 0;
    return code;
}

static int bind_url(struct syslog_server *s, const char *url, bool remote,
                    struct err *err)
{
    struct sockaddr_storage a;
    socklen_t len;
    bool loopback = false;
    int one = 1, room = RECEIVE_BYTES;
    int code = address_is_loopback(url + SCHEME_LEN, &loopback, err);

    if (code == 0 && !loopback && !remote) {
        code = err_set(err, ERR_BAD_INPUT,
                       "syslog has no authentication, so an address other than "
                       "loopback needs --syslog-remote");
    }
    if (code == 0) {
        code = address_parse(url + SCHEME_LEN, &a, &len, err);
    }
    if (code != 0) {
        return code;
    }
    s->fd.fd =
        socket(a.ss_family, (s->tcp ? SOCK_STREAM : SOCK_DGRAM) | FLAGS, 0);
    if (s->fd.fd < 0) {
        return err_errno(err, "socket");
    }
    if (s->tcp) {
        setsockopt(s->fd.fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
    } else {
        setsockopt(s->fd.fd, SOL_SOCKET, SO_RCVBUF, &room, sizeof room);
    }
    if (bind(s->fd.fd, (struct sockaddr *)&a, len) != 0 ||
        getsockname(s->fd.fd, (struct sockaddr *)&a, &len) != 0 ||
        (s->tcp && listen(s->fd.fd, SYSLOG_CONNECTIONS_MAX) != 0)) {
        return err_errno(err, "bind");
    }
    log_line(LOG_INFO, "listening for syslog", "address", url, "port",
             DECIMAL(address_port(&a)), NULL);
    return 0;
}

/* Leaves the reason for an error in s->failure. */
static int open_socket(struct syslog_server *s)
{
    int code;

    if (s->tcp || text_starts(s->address, "udp://")) {
        code = bind_url(s, s->address, s->remote, &s->failure);
    } else if (*s->address == '/') {
        code = bind_path(s, s->address, &s->failure);
    } else {
        code = err_set(&s->failure, ERR_BAD_INPUT,
                       "expected udp://ADDR:PORT, tcp://ADDR:PORT or the "
                       "absolute path of a socket");
    }
    if (code == 0) {
        loop_add_fd(s->loop, &s->fd, EPOLLIN);
        return 0;
    }
    if (s->fd.fd >= 0) {
        close(s->fd.fd);
        s->fd.fd = -1;
    }
    loop_timer_set(s->loop, &s->retry, RETRY_MS);
    return code;
}

static void on_retry(struct loop_timer *t)
{
    (void)open_socket(LIST_OF(t, struct syslog_server, retry));
}

int syslog_server_new(struct loop *loop, struct lines *lines, const char *data,
                      const char *address, bool remote,
                      struct syslog_server **out, struct err *err)
{
    struct syslog_server *s = mem_alloc(sizeof *s);
    int code;

    s->loop = loop;
    s->lines = lines;
    s->fd = (struct loop_fd){-1, on_readable};
    s->tcp = text_starts(address, "tcp://");
    s->remote = remote;
    s->address = mem_strdup(address);
    list_init(&s->connections);
    loop_timer_init(&s->retry, on_retry);
    code = open_socket(s);
    if (code == ERR_BAD_INPUT ||
        !known_sources_admit(data, address, code == 0)) {
        err_set(err, code, "%s", s->failure.text);
        syslog_server_free(s);
        return code;
    }
    if (code != 0) {
        log_line(LOG_WARN, "cannot listen for syslog; trying again", "address",
                 address, "err", s->failure.text, NULL);
    }
    *out = s;
    return 0;
}

static bool owns_path(const struct syslog_server *s)
{
    struct stat st;

    return s->inode != 0 && lstat(s->address, &st) == 0 &&
           st.st_ino == s->inode;
}

void syslog_server_outages(const struct syslog_server *s, struct outages *out)
{
    if (s->fd.fd < 0) {
        outages_add(out, "syslog", s->address, s->failure.text);
    } else if (s->inode != 0 && !owns_path(s)) {
        outages_add(
            out, "syslog", s->address,
            "the socket file was deleted or replaced; restart the agent");
    } else if (s->connection_count == SYSLOG_CONNECTIONS_MAX) {
        outages_add(out, "syslog", s->address, CROWDED);
    }
}

void syslog_server_flush(struct syslog_server *s)
{
    s->owed_rounds = QUEUED_ROUNDS_MAX;
    LIST_EACH (node, &s->connections) {
        line_stream_flush(&LIST_OF(node, struct connection, node)->stream);
    }
}

bool syslog_server_is_behind(struct syslog_server *s)
{
    if (!line_stream_is_readable(s->fd.fd)) {
        s->owed_rounds = 0;
    }
    LIST_EACH (node, &s->connections) {
        struct connection *c = LIST_OF(node, struct connection, node);
        if (line_stream_is_behind(&c->stream)) {
            return true;
        }
    }
    return s->owed_rounds > 0;
}

bool syslog_server_drain(struct syslog_server *s)
{
    bool came = false;

    LIST_EACH_SAFE (node, &s->connections) {
        struct connection *c = LIST_OF(node, struct connection, node);
        came |= line_stream_drain(&c->stream);
        if (!c->stream.open) {
            connection_free(c);
        }
    }
    return (s->fd.fd >= 0 && serve(s)) || came;
}

static void close_socket(struct syslog_server *s)
{
    if (line_stream_is_readable(s->fd.fd)) {
        lines_reject(s->lines,
                     "the agent stopped before it had read all lines");
    }
    LIST_EACH_SAFE (node, &s->connections) {
        connection_free(LIST_OF(node, struct connection, node));
    }
    loop_remove_fd(s->loop, &s->fd);
    if (owns_path(s)) {
        unlink(s->address);
    }
    close(s->fd.fd);
}

void syslog_server_free(struct syslog_server *s)
{
    if (s == NULL) {
        return;
    }
    if (s->fd.fd >= 0) {
        close_socket(s);
    }
    loop_timer_clear(&s->retry);
    free(s->address);
    free(s);
}
