#include "gateway/readonly/readonly.h"

#include <microhttpd.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/sockets/dual_stack.h"
#include "gateway/access/s3_auth.h"
#include "gateway/http/request.h"
#include "gateway/readonly/readonly_s3.h"
#include "gateway/readonly/readonly_site.h"
#include "gateway/serve/http_internal.h"
#include "gateway/serve/http_message.h"
#include "gateway/serve/http_socket.h"
#include "gateway/tls_cert.h"
#include "gateway/tls_files.h"
#include "store/options.h"

#define READONLY_MAGIC 0x47524f31u
#define CONNECTION_MEMORY ((size_t)64 << 10) /* the longest headers fit */
#define IDLE_S 1800u    /* a player that is paused reads nothing */
#define CLOSING_MAX 56u /* evicted connections whose threads are yet to end */
/* Otherwise the kernel would take megabytes that a player never reads. */
#define UNSENT_MAX (32 << 10)

struct readonly {
    uint32_t magic;
    struct readonly_options options;
    struct tls_files *tls; /* NULL: plain HTTP */
    struct MHD_Daemon *daemon;
    char *url;
    atomic_bool is_stopping;
    struct list_node admitted; /* oldest first; of the listening thread */
    unsigned admitted_count;
};

/* ---- connections ---- */

struct client {
    struct list_node node; /* in `admitted`, unless it is being closed */
    int fd;
    bool is_admitted;
    atomic_bool has_signed; /* set by the connection's thread */
    /* The latest target as it was sent, which is what a signature covers. The
     * connection owns it, because a malformed request is never completed. */
    struct buf uri;
};

static struct client *client_of(struct MHD_Connection *c)
{
    return MHD_get_connection_info(c, MHD_CONNECTION_INFO_SOCKET_CONTEXT)
        ->socket_context;
}

static void release_slot(struct readonly *e, struct client *client)
{
    if (client->is_admitted) {
        client->is_admitted = false;
        list_remove(&client->node);
        e->admitted_count--;
    }
}

/* Closes the oldest connection that has signed no request, which may be the
 * new one. Its thread then ends it. */
static void evict_stranger(struct readonly *e)
{
    LIST_EACH (node, &e->admitted) {
        struct client *client = LIST_OF(node, struct client, node);
        if (!atomic_load(&client->has_signed)) {
            shutdown(client->fd, SHUT_RDWR);
            release_slot(e, client);
            return;
        }
    }
}

static void on_connection(void *arg, struct MHD_Connection *c, void **context,
                          enum MHD_ConnectionNotificationCode code)
{
    struct readonly *e = arg;
    struct client *client = *context;

    CHECK_OBJ(e, READONLY_MAGIC);
    if (code == MHD_CONNECTION_NOTIFY_CLOSED) {
        release_slot(e, client);
        buf_free(&client->uri);
        free(client);
        return;
    }
    *context = client = mem_alloc(sizeof *client);
    client->fd = MHD_get_connection_info(c, MHD_CONNECTION_INFO_CONNECTION_FD)
                     ->connect_fd;
    client->is_admitted = true;
    list_push(&e->admitted, &client->node);
    if (++e->admitted_count > READONLY_CONNECTIONS_MAX) {
        evict_stranger(e);
    }
}

/* ---- requests ---- */

static void *on_uri(void *arg, const char *uri, struct MHD_Connection *c)
{
    (void)arg;
    buf_clear(&client_of(c)->uri);
    buf_printf(&client_of(c)->uri, "%s", uri != NULL ? uri : "");
    return NULL;
}

static enum MHD_Result send_reply(const struct readonly *e, struct request *r)
{
    struct MHD_Response *response = http_message_response(r);
    enum MHD_Result result;

    reply_header_text(r, "x-amz-request-id", r->id);
    /* A browser would keep the plaintext on its disk. */
    if (e->options.site != nullptr ||
        request_param(r, "response-cache-control") == NULL) {
        reply_header_text(r, "Cache-Control", "no-store");
    }
    for (size_t at = 0; at < r->reply_headers.len;) {
        const char *name = (const char *)r->reply_headers.data + at;
        const char *value = name + strlen(name) + 1;

        MHD_add_response_header(response, name, value);
        at += strlen(name) + 1 + strlen(value) + 1;
    }
    result = MHD_queue_response(r->connection, (unsigned)r->status, response);
    MHD_destroy_response(response);
    return result;
}

static void make_reply(struct readonly *e, struct request *r)
{
    static char *any[] = {"*"}, *methods[] = {"GET", "HEAD"};
    const struct readonly_options *o = &e->options;
    struct s3_cors_rule rule = {.origins = o->origins,
                                .methods = {2, methods},
                                .headers = {1, any},
                                .expose = {1, any}};
    const struct s3_cors rules = {1, &rule};

    if (o->site != nullptr) {
        if (readonly_site_admit(r, o->access_key, o->secret_key)) {
            atomic_store(&client_of(r->connection)->has_signed, true);
            readonly_site_answer(r, o->site);
        }
        return;
    }
    if (o->origins.count > 0 && strcmp(r->method, "OPTIONS") == 0) {
        s3_cors_preflight_by(r, &rules);
        return;
    }
    if (s3_authenticate_key(r, o->access_key, o->secret_key)) {
        atomic_store(&client_of(r->connection)->has_signed, true);
        readonly_s3_answer(r, o, &e->is_stopping);
    }
    s3_cors_answer_by(r, &rules);
}

static enum MHD_Result answer(struct readonly *e, struct MHD_Connection *c,
                              const char *method)
{
    struct request *r =
        http_message_new((const char *)client_of(c)->uri.data, rng_u64());
    enum MHD_Result result;

    r->connection = c;
    r->method = method;
    if (http_message_parse(r)) {
        make_reply(e, r);
    }
    CHECK(r->status != 0);
    result = send_reply(e, r);
    http_message_free(r);
    return result;
}

/* An answer at the first call ends the connection. So only a client that waits
 * before it sends a body gets one then. Other bodies are discarded. */
static enum MHD_Result on_request(void *arg, struct MHD_Connection *c,
                                  const char *url, const char *method,
                                  const char *version, const char *data,
                                  size_t *len, void **seen)
{
    struct readonly *e = arg;
    bool is_first = *seen == NULL;
    bool waits =
        MHD_lookup_connection_value(c, MHD_HEADER_KIND, "Expect") != NULL;

    (void)url;
    (void)version;
    (void)data;
    CHECK_OBJ(e, READONLY_MAGIC);
    *seen = e;
    if (*len > 0 || (is_first && !waits)) {
        *len = 0;
        return MHD_YES;
    }
    return answer(e, c, method);
}

/* ---- start and stop ---- */

static int open_tls(struct readonly *e, struct err *err)
{
    const struct server_options files = {.tls_cert = e->options.tls_cert,
                                         .tls_key = e->options.tls_key};
    int rc = tls_files_open(&files, &e->tls, err);

    if (rc == 0) {
        tls_files_start(e->tls, NULL);
    }
    return rc;
}

static int open_socket(struct readonly *e, int *fd, struct err *err)
{
    const char *listen = e->options.listen;
    struct sockaddr_storage address = {0};
    socklen_t len = 0;
    int unsent = UNSENT_MAX;
    char *text;
    int rc = http_socket_resolve(listen, &address, &len, err);

    if (rc != 0) {
        return rc;
    }
    if ((e->tls == NULL || e->options.secret_key == nullptr) &&
        !http_socket_is_loopback((struct sockaddr *)&address)) {
        bool is_site = e->options.site != nullptr;

        return err_set(err, ERR_BAD_INPUT,
                       "%s: %s is not a loopback address, so it needs "
                       "%s--tls-cert and --tls-key",
                       is_site ? "--serve" : "--listen", listen,
                       is_site ? "--credentials, " : "");
    }
    if (http_socket_listen(&address, len, dual_stack_is(listen),
                           HTTP_PORT_ALONE, fd) != 0) {
        return err_errno(err, "listen on %s", listen);
    }
    setsockopt(*fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof unsent);
    text = http_socket_address(*fd, &address);
    e->url = mem_printf("%s://%s", e->tls != NULL ? "https" : "http", text);
    free(text);
    return 0;
}

static int start_daemon(struct readonly *e, struct err *err)
{
    struct MHD_OptionItem tls[] = {
        {MHD_OPTION_HTTPS_CERT_CALLBACK, 0, tls_cert_callback()},
        {MHD_OPTION_HTTPS_PRIORITIES, 0, (void *)http_handshake_priorities()},
        {MHD_OPTION_END, 0, NULL}};
    unsigned flags = MHD_USE_THREAD_PER_CONNECTION |
                     MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC;
    int fd = -1;
    int rc = open_socket(e, &fd, err);

    if (rc != 0) {
        return rc;
    }
    if (e->tls != NULL) {
        flags |= MHD_USE_TLS;
    } else {
        tls[0].option = MHD_OPTION_END;
    }
    e->daemon = MHD_start_daemon(
        flags, 0, NULL, NULL, on_request, e, MHD_OPTION_LISTEN_SOCKET, fd,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, CONNECTION_MEMORY,
        MHD_OPTION_CONNECTION_LIMIT, READONLY_CONNECTIONS_MAX + CLOSING_MAX,
        MHD_OPTION_CONNECTION_TIMEOUT, IDLE_S, MHD_OPTION_STRICT_FOR_CLIENT, 1,
        MHD_OPTION_URI_LOG_CALLBACK, on_uri, NULL, MHD_OPTION_NOTIFY_CONNECTION,
        on_connection, e, MHD_OPTION_ARRAY, tls, MHD_OPTION_END);
    if (e->daemon == NULL) {
        return err_set(err, ERR_IO, "http: libmicrohttpd failed to start");
    }
    return 0;
}

int readonly_start(const struct readonly_options *o, struct readonly **out,
                   struct err *err)
{
    struct readonly *e = mem_alloc(sizeof *e);
    int rc = 0;

    CHECK((o->tls_cert == NULL) == (o->tls_key == NULL));
    CHECK(o->secret_key != nullptr ? o->secret_key[0] != '\0'
                                   : o->site != nullptr);
    e->magic = READONLY_MAGIC;
    e->options = *o;
    list_init(&e->admitted);
    if (o->tls_cert != NULL) {
        rc = open_tls(e, err);
    }
    if (rc == 0) {
        rc = start_daemon(e, err);
    }
    if (rc != 0) {
        readonly_stop(e);
        return rc;
    }
    *out = e;
    return 0;
}

void readonly_stop(struct readonly *e)
{
    atomic_store(&e->is_stopping, true);
    if (e->daemon != NULL) {
        MHD_stop_daemon(e->daemon);
    }
    tls_cert_leave(TLS_OPERATOR);
    tls_files_free(e->tls);
    tls_cert_close();
    free(e->url);
    free(e);
}

const char *readonly_url(const struct readonly *e)
{
    return e->url;
}
