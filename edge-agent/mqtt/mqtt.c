#include "edge-agent/mqtt/mqtt.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/threads/loop.h"
#include "crypto/digest.h"
#include "edge-agent/agent.h"
#include "edge-agent/intake/accounts.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/link/edge_tls.h"
#include "edge-agent/link/resolve.h"
#include "edge-agent/link/uplink.h"
#include "edge-agent/mqtt/mqtt_backlog.h"
#include "edge-agent/mqtt/mqtt_credentials.h"
#include "edge-agent/mqtt/mqtt_names.h"
#include "edge-agent/mqtt/mqtt_session.h"
#include "edge-agent/mqtt/mqtt_subscriptions.h"
#include "edge-agent/mqtt/mqtt_topics.h"
#include "edge-agent/mqtt/mqtt_url.h"
#include "edge-agent/mqtt/mqtt_wire.h"
#include "edge-agent/source/outage.h"
#include "edge-agent/spool/spool_refused.h"
#include "edge-agent/sync/sync_plan.h"

#define READ_SIZE (16U * 1024)
#define ANSWER_MS (20 * 1000) /* to connect, and until it took us */
#define PING_MS (MQTT_KEEP_ALIVE_S * 1000 / 2)
#define PAUSE_MAX_MS (60 * 1000)
#define ERROR_MAX 256
/* Objects of gathered readings bring their marks out of order, by at most
 * INTAKE_MARKS_MAX places. */
#define SEEN_SLOTS (MQTT_SEEN + INTAKE_MARKS_MAX)

enum phase { AWAY, LOOKUP, CONNECT, HANDSHAKE, GREET, SUBSCRIBE, UP };

/* A message that waits for its object to be durable, or for the PUBACKs of
 * those that came before it. */
struct kept {
    struct list_node node;
    struct mqtt *mqtt;
    uint64_t connection; /* that it came by */
    uint16_t id;         /* 0: nobody waits for a PUBACK */
    uint64_t mark;
    bool settled;
    char *topic; /* for the log, if no broker would repeat it; or NULL */
};

struct mqtt {
    struct loop *loop;
    struct intake *intake;
    struct account *account;
    struct mqtt_session session;
    struct mqtt_topics topics;
    struct mqtt_names names;
    struct uplink_url url;
    struct mqtt_login login;
    struct mqtt_credentials credentials;

    enum phase phase;
    struct resolve *resolve;
    struct loop_fd fd;
    struct edge_tls *tls;    /* NULL: none, or not yet */
    size_t sending;          /* bytes of a write that it has yet to end */
    uint64_t connection;     /* their count */
    struct loop_timer timer; /* the phase's; pings; the next try */
    unsigned failures;
    struct mqtt_subscriptions subscriptions;
    /* When the broker last had a session with subscriptions, or 0. */
    uint64_t session_ms;
    size_t address; /* of those that its name has, the one to try */
    size_t untried; /* of those, in this attempt */
    bool heard;     /* since the last ping */
    struct buf in, out;
    uint32_t skip;             /* bytes of a message that is not taken */
    struct list_node kept;     /* as they came */
    uint64_t seen[SEEN_SLOTS]; /* marks of messages last taken */
    size_t seen_at;
    uint64_t taken, repeats, refused, skipped;
    struct mqtt_backlog backlog;
    char error[ERROR_MAX];
};

static void on_timer(struct loop_timer *t);
static void start(struct mqtt *m);

/* ---- the connection ---- */

static void disconnect(struct mqtt *m)
{
    if (m->resolve != NULL) {
        resolve_cancel(m->resolve);
        m->resolve = NULL;
    }
    edge_tls_free(m->tls);
    m->tls = NULL;
    m->sending = 0;
    if (m->fd.fd >= 0) {
        loop_remove_fd(m->loop, &m->fd);
        close(m->fd.fd);
        m->fd.fd = -1;
    }
    buf_free(&m->in);
    buf_free(&m->out);
    m->skip = 0;
    mqtt_subscriptions_end(&m->subscriptions);
    m->phase = AWAY;
    m->backlog.refused = m->backlog.asking = m->backlog.quiet = false;
}

/* The broker sends again what was not acknowledged. */
static void fail(struct mqtt *m, const char *why)
{
    uint64_t ms;

    m->address += m->phase != UP ? 1 : 0;
    m->untried = m->phase == CONNECT ? m->untried - 1 : 0;
    disconnect(m);
    if (m->untried > 0) {
        start(m);
        return;
    }
    ms = rng_pause_ms(m->failures++, SYNC_BACKOFF_MIN_MS, SYNC_BACKOFF_MAX_MS);
    ms = ms < PAUSE_MAX_MS ? ms : PAUSE_MAX_MS;
    snprintf(m->error, sizeof m->error, "%s", why);
    log_line(LOG_WARN, "no messages", "broker", m->url.authority, "err",
             m->error, "retry_ms", DECIMAL(ms), NULL);
    loop_timer_set(m->loop, &m->timer, ms);
}

/* The spool has not taken a message, so the broker is to keep it. */
static void hand_back(struct mqtt *m, const char *why)
{
    struct spool_status st;

    spool_status(intake_spool(m->intake), &st);
    fail(m, why);
    m->backlog.exists = m->backlog.refused = true;
    m->backlog.delivered = st.counters.delivered_objects;
}

/* Bytes that went; 0: none can now. A broken connection is seen by reading. */
static size_t send_some(struct mqtt *m)
{
    enum edge_tls_want want;
    size_t done = 0;
    ssize_t n;

    if (m->tls == NULL) {
        do {
            n = send(m->fd.fd, m->out.data, m->out.len, MSG_NOSIGNAL);
        } while (n < 0 && errno == EINTR);
        return n > 0 ? (size_t)n : 0;
    }
    if (m->sending == 0) {
        m->sending = m->out.len;
    }
    if (edge_tls_write(m->tls, m->out.data, m->sending, &done, &want, NULL) ==
            0 &&
        want == EDGE_TLS_DONE) {
        m->sending = 0;
    }
    return done;
}

/* Append what came, if anything did. One read takes a whole record of TLS. */
static int receive(struct mqtt *m, struct err *err)
{
    enum edge_tls_want want = EDGE_TLS_DONE;
    size_t n = 0;
    int code = 0;

    buf_reserve(&m->in, READ_SIZE);
    if (m->tls != NULL) {
        code = edge_tls_read(m->tls, m->in.data + m->in.len, READ_SIZE, &n,
                             &want, err);
    } else {
        ssize_t got = recv(m->fd.fd, m->in.data + m->in.len, READ_SIZE, 0);
        if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
            want = EDGE_TLS_WANT_READ;
        } else if (got < 0) {
            code = err_set(err, ERR_IO, "%s", strerror(errno));
        }
        n = got > 0 ? (size_t)got : 0;
    }
    if (code == 0 && n == 0 && want == EDGE_TLS_DONE) {
        code = err_set(err, ERR_CLOSED, "the broker closed the connection");
    }
    m->in.len += n;
    m->heard |= n > 0;
    return code;
}

static void flush(struct mqtt *m)
{
    size_t n;

    while (m->out.len > 0 && (n = send_some(m)) > 0) {
        memmove(m->out.data, m->out.data + n, m->out.len - n);
        m->out.len -= n;
    }
    loop_set_fd(m->loop, &m->fd, EPOLLIN | (m->out.len > 0 ? EPOLLOUT : 0u));
}

/* ---- what was taken before ---- */

static void remember(void *arg, uint64_t mark)
{
    struct mqtt *m = arg;

    m->seen[m->seen_at++ % SEEN_SLOTS] = mark;
    spool_add_mark(intake_spool(m->intake), mark);
}

static bool was_taken(const struct mqtt *m, uint64_t mark)
{
    for (size_t i = 0; i < SEEN_SLOTS; i++) {
        if (m->seen[i] == mark) {
            return true;
        }
    }
    return false;
}

/* A new message has this mark: what is repeated from now on is that one. */
static void forget(struct mqtt *m, uint64_t mark)
{
    for (size_t i = 0; i < SEEN_SLOTS; i++) {
        m->seen[i] = m->seen[i] == mark ? 0 : m->seen[i];
    }
}

static void remember_object(void *arg, const struct spool_object *o)
{
    const struct mqtt *m = arg;
    uint64_t mark;

    if (mqtt_names_read(&m->names, o->key, o->key_len, &mark)) {
        remember(arg, mark);
    }
    intake_marks(o, remember, arg);
}

/* A kill may have come before the broker got a PUBACK. The cursor knows the
 * latest messages, even delivered ones, and held objects know their own. */
static void remember_held(struct mqtt *m)
{
    struct spool *s = intake_spool(m->intake);

    while (m->seen_at < SPOOL_MARKS) {
        m->seen[m->seen_at] = spool_mark(s, m->seen_at);
        m->seen_at++;
    }
    intake_visit_latest(m->intake, MQTT_SEEN, remember_object, m);
}

/* ---- messages ---- */

static struct kept *await(struct mqtt *m, uint16_t id, uint64_t mark)
{
    struct kept *k = mem_alloc(sizeof *k);

    *k = (struct kept){
        .mqtt = m, .connection = m->connection, .id = id, .mark = mark};
    list_push(&m->kept, &k->node);
    return k;
}

static void forget_kept(struct kept *k)
{
    list_remove(&k->node);
    free(k->topic);
    free(k);
}

/* PUBACKs go in the order of the messages (MQTT 3.1.1, MQTT-4.6.0-2), so one
 * waits for those before it. */
static void acknowledge_settled(struct mqtt *m)
{
    LIST_EACH_SAFE (n, &m->kept) {
        struct kept *k = LIST_OF(n, struct kept, node);
        bool ours = k->connection == m->connection;
        if (!k->settled && ours) {
            break;
        }
        if (k->settled) {
            if (ours && k->id != 0) {
                mqtt_put_puback(&m->out, k->id);
            }
            forget_kept(k);
        }
    }
    flush(m);
}

/* A message whose connection ended before it was durable is sent again, and is
 * then acknowledged on the new one. Returns false if none has this mark. */
static bool adopt(struct mqtt *m, uint64_t mark)
{
    LIST_EACH (node, &m->kept) {
        struct kept *k = LIST_OF(node, struct kept, node);
        if (k->mark == mark && !k->settled && k->connection != m->connection) {
            k->connection = m->connection;
            list_remove(node);
            list_push(&m->kept, node);
            m->repeats++;
            return true;
        }
    }
    return false;
}

/* Until its PUBACK, an identifier belongs to one message (section 2.3.1). That
 * one PUBACK also answers a repeat: a second might meet the next message. */
static bool is_unanswered_repeat(const struct mqtt *m,
                                 const struct mqtt_packet *p)
{
    if (!p->repeated) {
        return false;
    }
    LIST_EACH (node, &m->kept) {
        const struct kept *k = LIST_OF(node, struct kept, node);
        if (k->id == p->id && k->connection == m->connection) {
            return true;
        }
    }
    return false;
}

/* Nothing is to be kept of it. */
static void acknowledge(struct mqtt *m, uint16_t id)
{
    await(m, id, 0)->settled = true;
    acknowledge_settled(m);
}

static void on_kept(void *arg, int code, const char *why)
{
    struct kept *k = arg;
    struct mqtt *m = k->mqtt;
    bool heard = k->connection == m->connection && m->phase >= SUBSCRIBE;

    account_set_waiting(m->account, m->account->now.waiting - 1);
    if (code == 0) {
        m->taken++;
        account_enter(m->account, ENTRY_STORED, 1);
        remember(m, k->mark);
    } else if (k->topic != NULL) {
        intake_discarded(m->intake, m->account, k->topic, strlen(k->topic),
                         why);
    }
    k->settled = true;
    if (code == 0 && heard) {
        acknowledge_settled(m);
        return;
    }
    forget_kept(k);
    if (heard) {
        hand_back(m, why);
    }
}

static int keep(struct mqtt *m, const struct buf *name, const uint8_t *bytes,
                size_t len, struct kept *k, struct err *err)
{
    const uint8_t *topic_end = memrchr(name->data, '/', name->len);
    const struct intake_what what = {
        .key = (const char *)name->data,
        .key_len = name->len,
        .class_id = INTAKE_CLASS,
        .size = len,
        .name_len = (size_t)(topic_end - name->data),
        .mark = k->id != 0 ? k->mark : 0};

    return intake_put_whole(m->intake, &what, bytes, on_kept, k, err);
}

/* It will never be an object: the broker is to keep it no longer. */
static void refuse(struct mqtt *m, const struct mqtt_packet *p, const char *why)
{
    intake_discarded(m->intake, m->account, p->topic, p->topic_len, why);
    m->refused++;
    acknowledge(m, p->id);
}

/* One that is not saved is in force all the same, and its repeat extends it.
 * One that finds no place would miss its event by waiting, and raises an alarm.
 */
static void take_trigger(struct mqtt *m, const struct mqtt_packet *p,
                         const uint8_t *bytes)
{
    struct err err = {{0}};
    int code = mqtt_topics_fire(&m->topics, bytes, p->bytes_left, &err);

    if (code == 0) {
        acknowledge(m, p->id);
    } else if (code == ERR_BAD_INPUT || code == ERR_BUSY || p->qos == 0) {
        refuse(m, p, err.text);
    } else {
        hand_back(m, err.text);
    }
}

static void take_message(struct mqtt *m, const struct mqtt_packet *p,
                         const uint8_t *bytes)
{
    uint32_t crc = crc32c(0, bytes, p->bytes_left);
    uint64_t mark = mqtt_mark(p->id, crc32c(0, p->topic, p->topic_len), crc);
    struct buf name = {0};
    struct err err = {{0}};
    struct kept *k;
    int code;

    if (p->repeated && was_taken(m, mark)) {
        m->repeats++;
        acknowledge(m, p->id);
        return;
    }
    if (mqtt_topics_is_trigger(&m->topics, p)) {
        take_trigger(m, p, bytes);
        return;
    }
    if (!p->repeated) {
        forget(m, mark);
    } else if (adopt(m, mark)) {
        return;
    }
    k = await(m, p->id, mark);
    if (p->qos == 0) {
        k->topic = mem_strndup(p->topic, p->topic_len);
        account_expose(m->account);
    }
    mqtt_names_make(&m->names, p, crc, &name);
    code = keep(m, &name, bytes, p->bytes_left, k, &err);
    buf_free(&name);
    if (code == 0) {
        account_set_waiting(m->account, m->account->now.waiting + 1);
        return; /* on_kept has it */
    }
    forget_kept(k);
    if (code == ERR_BAD_INPUT || code == ERR_LIMIT) {
        refuse(m, p, err.text);
        return;
    }
    if (p->qos == 0) { /* no broker repeats it */
        intake_discarded(m->intake, m->account, p->topic, p->topic_len,
                         err.text);
    }
    hand_back(m, err.text);
}

/* ---- packets ---- */

static void come_up(struct mqtt *m)
{
    mqtt_subscriptions_prune(&m->subscriptions, &m->session, &m->out);
    flush(m);
    m->session_ms = clock_real_ms();
    m->phase = UP;
    m->failures = 0;
    m->error[0] = '\0';
    log_line(LOG_INFO, "subscribed", "broker", m->url.authority, NULL);
    loop_timer_set(m->loop, &m->timer, PING_MS);
}

static void subscribe(struct mqtt *m, bool has_session)
{
    if (!has_session) {
        if (m->session_ms != 0) {
            account_note_lost_session(m->account, m->session_ms);
        }
        m->session_ms = 0;
        mqtt_session_set_held(&m->session, false);
    }
    m->phase = SUBSCRIBE;
    mqtt_subscriptions_begin(&m->subscriptions, &m->session, &m->out);
    flush(m);
    if (m->subscriptions.answers_due == 0) {
        come_up(m);
    }
}

/* A broker refuses a filter in its SUBACK, or by closing the connection. */
static void fail_at_broker(struct mqtt *m, const char *why)
{
    bool is_refusal = m->phase == SUBSCRIBE;

    fail(m, why);
    if (is_refusal && m->session.filters.is_wider) {
        log_line(LOG_WARN,
                 "the broker has not allowed one filter for the topics that "
                 "overlap, so it may send their messages twice",
                 "broker", m->url.authority, NULL);
        mqtt_session_narrow(&m->session);
    }
}

static void take_suback(struct mqtt *m, const struct mqtt_packet *p)
{
    if (p->code != 0) {
        mqtt_session_set_held(&m->session, false);
        fail_at_broker(m,
                       "the broker refused the subscription to a --mqtt-topic");
        return;
    }
    if (m->subscriptions.answers_due == 1 && m->phase == SUBSCRIBE) {
        mqtt_session_set_held(&m->session, true); /* Its write is no pause. */
    }
    mqtt_subscriptions_answered(&m->subscriptions);
    if (m->subscriptions.answers_due == 0 && m->phase == SUBSCRIBE) {
        come_up(m);
    }
}

static void take_answer(struct mqtt *m, const struct mqtt_packet *p)
{
    char why[ERROR_MAX];

    if (p->type == MQTT_CONNACK && m->phase == GREET && p->code == 0) {
        subscribe(m, p->has_session);
    } else if (p->type == MQTT_CONNACK && m->phase == GREET) {
        snprintf(why, sizeof why, "the broker refused the connection: %s",
                 mqtt_refusal(p->code));
        fail(m, why);
    } else if (p->type == MQTT_SUBACK && m->subscriptions.answers_due > 0) {
        take_suback(m, p);
    } else if (p->type == MQTT_PINGRESP) {
        m->backlog.exists &= !m->backlog.quiet;
        m->backlog.asking = m->backlog.quiet = false;
    } else if (p->type != MQTT_UNSUBACK) {
        fail(m, "the broker sent an unexpected packet");
    }
}

/* Takes a message whose head has @used bytes. Returns how many it has used in
 * all, or 0 if more must come first. */
static size_t take_publish(struct mqtt *m, const struct mqtt_packet *p,
                           size_t used)
{
    bool is_long = p->bytes_left > MQTT_MESSAGE_MAX;
    struct err why;

    if (!is_long && m->in.len - used < p->bytes_left) {
        return 0;
    }
    m->skip = p->bytes_left;
    if (is_unanswered_repeat(m, p)) {
        m->repeats++;
    } else if (mqtt_subscriptions_skip(&m->subscriptions, &m->session, p,
                                       m->topics.connected_ms != 0)) {
        m->skipped++;
        acknowledge(m, p->id);
    } else if (is_long) {
        err_set(&why, 0, "the message is longer than %u bytes",
                MQTT_MESSAGE_MAX);
        refuse(m, p, why.text);
    } else {
        m->skip = 0;
        take_message(m, p, m->in.data + used);
        return used + p->bytes_left;
    }
    return used;
}

/* Use what came: false when there must be more. A session that was kept may
 * send messages before it has answered our subscription. */
static bool take(struct mqtt *m)
{
    struct mqtt_packet p;
    struct err err = {{0}};
    size_t used = 0;
    int code = 0;

    if (m->skip > 0) {
        used = m->in.len < m->skip ? m->in.len : m->skip;
        m->skip -= (uint32_t)used;
    } else {
        code = mqtt_read(m->in.data, m->in.len, &p, &used, &err);
        if (code != 0) {
            fail(m, err.text);
            return false;
        }
        if (used > 0) {
            mqtt_topics_hear(&m->topics, &p, clock_elapsed_ms());
        }
        m->backlog.quiet &= used == 0 || p.type != MQTT_PUBLISH;
        if (used > 0 && p.type != MQTT_PUBLISH) {
            take_answer(m, &p);
        } else if (used > 0 && m->phase < SUBSCRIBE) {
            fail(m, "the broker sent an unexpected packet");
        } else if (used > 0) {
            used = take_publish(m, &p, used);
        }
    }
    if (m->phase == AWAY || used == 0) {
        return false;
    }
    memmove(m->in.data, m->in.data + used, m->in.len - used);
    m->in.len -= used;
    return m->in.len > 0;
}

static void greet(struct mqtt *m)
{
    m->phase = GREET;
    m->login.user = m->credentials.user;
    m->login.password = m->credentials.password;
    mqtt_put_connect(&m->out, &m->login);
    flush(m);
}

static void shake_hands(struct mqtt *m)
{
    enum edge_tls_want want;
    struct err err = {{0}};

    if (edge_tls_handshake(m->tls, &want, &err) != 0) {
        fail(m, err.text);
    } else if (want == EDGE_TLS_DONE) {
        greet(m);
    } else {
        loop_set_fd(m->loop, &m->fd,
                    want == EDGE_TLS_WANT_READ ? EPOLLIN : EPOLLOUT);
    }
}

static void on_connected(struct mqtt *m)
{
    int failed = 0;
    socklen_t len = sizeof failed;
    struct err err = {{0}};

    getsockopt(m->fd.fd, SOL_SOCKET, SO_ERROR, &failed, &len);
    if (failed != 0) {
        fail(m, strerror(failed));
    } else if (m->credentials.trust == NULL) {
        greet(m);
    } else if (edge_tls_new(m->credentials.trust, m->fd.fd, m->url.host,
                            &m->tls, &err) != 0) {
        fail(m, err.text);
    } else {
        m->phase = HANDSHAKE;
        shake_hands(m);
    }
}

static void on_ready(struct loop_fd *f, uint32_t events)
{
    struct mqtt *m = LIST_OF(f, struct mqtt, fd);
    struct err err = {{0}};

    if (m->phase == CONNECT) {
        on_connected(m);
        return;
    }
    if (m->phase == HANDSHAKE) {
        shake_hands(m);
        return;
    }
    if ((events & EPOLLOUT) != 0) {
        flush(m);
    }
    if (receive(m, &err) != 0) {
        fail_at_broker(m, err.text);
        return;
    }
    while (take(m)) {
    }
}

/* ---- connecting ---- */

static void on_resolved(void *arg, int code, const struct resolved *found,
                        const char *why)
{
    struct mqtt *m = arg;
    const struct sockaddr *to;
    size_t i;
    int one = 1, fd;

    m->resolve = NULL;
    if (code != 0 || found->count == 0) {
        fail(m, code != 0 ? why : "the host name has no address");
        return;
    }
    m->phase = CONNECT;
    m->untried = m->untried > 0 ? m->untried : found->count;
    i = m->address % found->count;
    to = (const struct sockaddr *)&found->items[i].address;
    fd = socket(to->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        fail(m, strerror(errno));
        return;
    }
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    m->fd = (struct loop_fd){fd, on_ready};
    loop_add_fd(m->loop, &m->fd, EPOLLOUT);
    if (connect(fd, to, found->items[i].len) != 0 && errno != EINPROGRESS) {
        fail(m, strerror(errno));
    }
}

static void start(struct mqtt *m)
{
    struct err err = {{0}};

    if (mqtt_credentials_load(&m->credentials, &err) != 0) {
        fail(m, err.text);
        return;
    }
    if (m->credentials.trust != NULL) { /* a device's clock may be wrong */
        edge_tls_trust_time(m->credentials.trust, clock_real_ms());
    }
    m->phase = LOOKUP;
    m->connection++;
    loop_timer_set(m->loop, &m->timer, ANSWER_MS);
    if (resolve_start(m->loop, m->url.host, m->url.port, on_resolved, m,
                      &m->resolve, &err) != 0) {
        m->resolve = NULL;
        fail(m, err.text);
    }
}

static void on_timer(struct loop_timer *t)
{
    struct mqtt *m = LIST_OF(t, struct mqtt, timer);

    if (m->phase == AWAY) {
        start(m);
    } else if (m->phase != UP || !m->heard) {
        fail(m, "the broker does not answer");
    } else {
        m->heard = m->backlog.exists = false;
        m->session_ms = clock_real_ms();
        if (list_empty(&m->kept)) { /* No queue delays what that brings. */
            mqtt_subscriptions_renew(&m->subscriptions, &m->session, &m->out);
        }
        mqtt_put_ping(&m->out);
        flush(m);
        loop_timer_set(m->loop, t, PING_MS);
    }
}

/* ---- a flush ---- */

void mqtt_flush(struct mqtt *m)
{
    m->backlog.refills = 0;
    if (m->backlog.exists && m->phase == AWAY) {
        start(m);
    }
}

void mqtt_collect(struct mqtt *m, struct unspooled_debt *debt)
{
    struct spool *spool = intake_spool(m->intake);
    struct spool_status st;
    enum mqtt_step step;

    spool_status(spool, &st);
    step = mqtt_backlog_step(
        &m->backlog, &(struct mqtt_facts){
                         .away = m->phase == AWAY,
                         .idle = m->phase == UP && list_empty(&m->kept),
                         .drained = st.objects <= spool_refused_count(spool),
                         .delivered = st.counters.delivered_objects});
    if (step == MQTT_STEP_ASK) {
        m->backlog.asking = m->backlog.quiet = true;
        mqtt_put_ping(&m->out);
        flush(m);
    } else if (step == MQTT_STEP_CONNECT) {
        m->backlog.refills++;
        start(m);
    }
    mqtt_backlog_debt(step, debt);
}

/* ---- life ---- */

int mqtt_new(struct loop *loop, struct intake *in, struct keep *keep,
             const struct agent_config *c, struct mqtt **out, struct err *err)
{
    struct mqtt *m = mem_alloc(sizeof *m);
    int code;

    m->loop = loop;
    m->intake = in;
    m->names = (struct mqtt_names){
        .bucket = c->bucket, .prefix = c->prefix, .session = &m->session};
    m->fd.fd = -1;
    list_init(&m->kept);
    loop_timer_init(&m->timer, on_timer);
    code = mqtt_topics_init(&m->topics, c, keep, err);
    if (code == 0) {
        code = mqtt_url_parse(c, &m->url, err);
    }
    if (code == 0) {
        code = mqtt_credentials_init(&m->credentials, c, m->url.tls, err);
    }
    if (code != 0) {
        mqtt_free(m);
        return code;
    }
    m->account =
        accounts_open(intake_accounts(in), SOURCE_MQTT, m->url.authority);
    mqtt_session_open(
        &m->session,
        &(struct mqtt_session_settings){c->data, m->url.authority,
                                        c->mqtt_client, &m->topics.all},
        m->account->previous_ms == 0);
    /* Stored messages also prove a session that the file does not record. */
    if (m->session.exists || m->account->now.count[ENTRY_STORED] > 0) {
        m->session_ms = larger_u64(m->account->previous_ms, 1);
    }
    m->login.client = mqtt_session_client(&m->session);
    m->login.keep_alive_s = MQTT_KEEP_ALIVE_S;
    remember_held(m);
    loop_timer_set(loop, &m->timer, 0);
    *out = m;
    return 0;
}

void mqtt_free(struct mqtt *m)
{
    if (m == NULL) {
        return;
    }
    if (m->phase == UP) {
        mqtt_put_disconnect(&m->out);
        flush(m);
    }
    disconnect(m);
    loop_timer_clear(&m->timer);
    while (!list_empty(&m->kept)) {
        struct kept *k = LIST_OF(m->kept.next, struct kept, node);
        intake_forget(m->intake, k);
        forget_kept(k);
    }
    mqtt_credentials_close(&m->credentials);
    mqtt_session_close(&m->session);
    free(m);
}

void mqtt_status(const struct mqtt *m, struct json_writer *w)
{
    json_write_text(w, "mqtt", m->phase == UP ? "up" : "down");
    json_write_u64(w, "mqtt_taken", m->taken);
    json_write_u64(w, "mqtt_repeated", m->repeats);
    json_write_u64(w, "mqtt_refused", m->refused);
    json_write_u64(w, "mqtt_skipped", m->skipped);
}

void mqtt_outages(const struct mqtt *m, struct outages *out)
{
    outages_add(out, "mqtt", m->url.authority, m->error);
}
