#include "client/http_client.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <curl/curl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "base/mem.h"
#include "base/number.h"
#include "client/http_endpoint.h"

#define CONNECT_TIMEOUT_MS 10000
#define STALL_TIMEOUT_MS 60000
#define SLOW_LINE_BYTES_PER_S 16000 /* half of 256 kbit/s */
/* This is enough for 8 MiB, the size of a backup's piece. */
#define FORWARDING_MAX_MS 600000
#define QUIET_MS 50 /* a quicker request costs no look at its socket */
/* 128 KiB cost three times as much system time. */
#define RECEIVE_SIZE (64L << 10)
#define SEND_SIZE (256L << 10)
/* No server or router drops a connection that has been idle so briefly. */
#define JUST_USED_S 1L
#define CANDIDATES_MAX 4 /* libcurl tries two addresses at a time */
#define CA_FILE_MAX ((size_t)16 << 20)
#define NOT_ISSUED "it was not issued by the given CA"

struct http_client {
    struct http_endpoint endpoint;
    char *url; /* without a path */
    bool direct;
    X509_STORE *trust; /* NULL: anyone, or the holder of @pinned_key */
    char *pinned_key;
    char *untrusted; /* what to say if no trusted CA issued the certificate */
    bool to_remote;
    uint64_t connect_timeout_ms;
    uint64_t stall_timeout_ms;
    uint64_t whole_timeout_ms;
    atomic_bool broken;
    pthread_mutex_t mutex;
    CURL *idle[HTTP_IDLE_MAX]; /* under mutex; each keeps its connection */
    size_t idle_count;         /* likewise */
};

/* ---- trust ---- */

/* What OpenSSL says first in its queue, which is emptied. */
static const char *tls_reason(void)
{
    const char *reason = ERR_reason_error_string(ERR_get_error());

    ERR_clear_error();
    return reason != NULL ? reason : "there is no certificate";
}

/* A file may have revocation lists for only some of its authorities. */
static int allow_without_list(int good, X509_STORE_CTX *context)
{
    if (!good &&
        X509_STORE_CTX_get_error(context) == X509_V_ERR_UNABLE_TO_GET_CRL) {
        X509_STORE_CTX_set_error(context, X509_V_OK);
        return 1;
    }
    return good;
}

/* Trust the certificates of a file, and heed its revocation lists. False: there
 * is none, or one is broken. */
static bool trust_text(X509_STORE *store, const struct buf *text)
{
    BIO *bio = BIO_new_mem_buf(text->data, (int)text->len);
    STACK_OF(X509_INFO) *all = PEM_X509_INFO_read_bio(bio, NULL, NULL, NULL);
    int count = 0;

    for (int i = 0; all != NULL && i < sk_X509_INFO_num(all); i++) {
        const X509_INFO *one = sk_X509_INFO_value(all, i);
        if (one->x509 != NULL) {
            count += X509_STORE_add_cert(store, one->x509);
        }
        if (one->crl != NULL) {
            X509_STORE_add_crl(store, one->crl);
            X509_STORE_set_flags(
                store, X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
            X509_STORE_set_verify_cb(store, allow_without_list);
        }
    }
    sk_X509_INFO_pop_free(all, X509_INFO_free);
    BIO_free(bio);
    return count > 0;
}

static struct buf also_trusted; /* PEM; constant once there are threads */

int http_client_trust_also(const char *path, struct err *err)
{
    X509_STORE *trial = X509_STORE_new();
    struct buf text = {0};
    int rc = text_file_read_bytes(path, CA_FILE_MAX, &text, err);

    CHECK(trial != NULL);
    if (rc == 0 && !trust_text(trial, &text)) {
        rc = err_set(err, ERR_BAD_INPUT, "%s: %s", path, tls_reason());
    }
    if (rc == 0) {
        buf_append(&also_trusted, text.data, text.len);
        buf_str(&also_trusted, "\n");
    }
    X509_STORE_free(trial);
    buf_wipe(&text);
    return rc;
}

static void trust_system(struct http_client *c, const char *how)
{
    CHECK(X509_STORE_set_default_paths(c->trust) == 1);
    if (also_trusted.len > 0) { /* they need not be roots */
        X509_STORE_set_flags(c->trust, X509_V_FLAG_PARTIAL_CHAIN);
        trust_text(c->trust, &also_trusted);
    }
    c->untrusted = mem_printf(
        "the system does not trust its CA: pass the CA's file %s", how);
}

static int trust_remote(struct http_client *c,
                        const struct http_remote_trust *remote, struct err *err)
{
    struct buf text = {0};
    bool good;

    if (remote->ca[0] == '\0') {
        trust_system(c, remote->how);
        return 0;
    }
    c->untrusted =
        mem_printf(NOT_ISSUED ": pass the right CA's file %s", remote->how);
    X509_STORE_set_flags(c->trust, X509_V_FLAG_PARTIAL_CHAIN);
    buf_str(&text, remote->ca);
    good = trust_text(c->trust, &text);
    buf_free(&text);
    return good ? 0 : err_set(err, ERR_BAD_INPUT, "ca: %s", tls_reason());
}

static int trust_file(struct http_client *c, const char *ca_file,
                      struct err *err)
{
    struct buf text = {0};
    int rc;

    if (ca_file == NULL) {
        trust_system(c, "with --ca or GODWIT_CA_BUNDLE");
        return 0;
    }
    c->untrusted = mem_strdup(NOT_ISSUED);
    rc = text_file_read_bytes(ca_file, CA_FILE_MAX, &text, err);
    if (rc == 0 && !trust_text(c->trust, &text)) {
        rc = err_set(err, ERR_BAD_INPUT, "%s: %s", ca_file, tls_reason());
    }
    buf_free(&text);
    return rc == 0 ? 0 : err_wrap(err, ERR_BAD_INPUT, "certificates");
}

/* Read once, the certificates serve all connections. */
static CURLcode use_trust(CURL *easy, void *context, void *arg)
{
    const struct http_client *c = arg;

    (void)easy;
    SSL_CTX_set1_cert_store(context, c->trust);
    return CURLE_OK;
}

void *http_client_trust(const struct http_client *c)
{
    return c->trust;
}

/* What to do about it, when it is about who issued the certificate. */
static const char *trust_hint(const struct http_client *c, long verdict)
{
    switch (verdict) {
        case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
        case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
        case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
        case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
        case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
            return c->untrusted;
        case X509_V_ERR_CRL_HAS_EXPIRED:
            return "put a newer revocation list into the CA's file";
        default:
            return NULL;
    }
}

/* ---- life ---- */

static void init_curl(void)
{
    CHECK(curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK);
}

int http_client_new(const struct http_client_options *options,
                    struct http_client **out, struct err *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct http_client *c = mem_alloc(sizeof *c);
    int rc = http_endpoint_parse(options->endpoint, &c->endpoint, err);

    CHECK(pthread_once(&once, init_curl) == 0);
    CHECK(pthread_mutex_init(&c->mutex, NULL) == 0);
    if (options->pinned_key != NULL) {
        c->pinned_key = mem_strdup(options->pinned_key);
    } else if (rc == 0 && c->endpoint.tls && !options->insecure) {
        c->trust = X509_STORE_new();
        CHECK(c->trust != NULL);
        rc = options->remote != NULL ? trust_remote(c, options->remote, err)
                                     : trust_file(c, options->ca_file, err);
    }
    if (rc != 0) {
        http_client_free(c);
        return rc;
    }
    c->url = mem_printf("%s://%s", c->endpoint.tls ? "https" : "http",
                        c->endpoint.authority);
    c->direct = options->direct || http_endpoint_is_loopback(&c->endpoint);
    c->connect_timeout_ms = options->connect_timeout_ms != 0
                                ? options->connect_timeout_ms
                                : CONNECT_TIMEOUT_MS;
    c->stall_timeout_ms = options->stall_timeout_ms != 0
                              ? options->stall_timeout_ms
                              : STALL_TIMEOUT_MS;
    c->to_remote = options->remote != NULL;
    c->whole_timeout_ms = options->whole_timeout_ms;
    *out = c;
    return 0;
}

void http_client_free(struct http_client *c)
{
    if (c == NULL) {
        return;
    }
    for (size_t i = 0; i < c->idle_count; i++) {
        curl_easy_cleanup(c->idle[i]);
    }
    X509_STORE_free(c->trust);
    free(c->untrusted);
    free(c->pinned_key);
    free(c->url);
    http_endpoint_free(&c->endpoint);
    pthread_mutex_destroy(&c->mutex);
    free(c);
}

void http_client_break(struct http_client *c)
{
    atomic_store(&c->broken, true);
}

const struct http_endpoint *http_client_endpoint(const struct http_client *c)
{
    return &c->endpoint;
}

/* The one that was used last, as its connection is the likeliest to live. */
static CURL *take_easy(struct http_client *c)
{
    CURL *easy = NULL;

    pthread_mutex_lock(&c->mutex);
    if (c->idle_count > 0) {
        easy = c->idle[--c->idle_count];
    }
    pthread_mutex_unlock(&c->mutex);
    if (easy == NULL) {
        easy = curl_easy_init();
        CHECK(easy != NULL);
    }
    return easy;
}

/* @good: its request went through. */
static void put_easy(struct http_client *c, CURL *easy, bool good)
{
    curl_easy_reset(easy);
    pthread_mutex_lock(&c->mutex);
    if (good && c->idle_count < HTTP_IDLE_MAX) {
        c->idle[c->idle_count++] = easy;
        easy = NULL;
    }
    pthread_mutex_unlock(&c->mutex);
    curl_easy_cleanup(easy);
}

/* ---- request ---- */

/* A request on its way, as libcurl's callbacks know it. */
struct exchange {
    struct http_client *client;
    const struct http_request *q;
    struct http_response *r;
    CURL *easy;
    struct curl_slist *head;
    uint64_t body_left; /* of what body_read gives */
    bool sent;          /* the server may know of the request */
    bool headed;        /* a head has come to its end, and no other began */
    curl_off_t moved;   /* bytes both ways, when last one came or went */
    uint64_t moved_ms;
    /* libcurl does not tell the socket of a running request. These are the last
     * ones that it has opened or kept, and @socket is the one in use, or -1. */
    int candidates[CANDIDATES_MAX];
    unsigned candidate_count; /* ever added */
    int socket;
    int unsent;           /* bytes in its buffer when last looked at */
    uint64_t patience_ms; /* the silence that ends the request */
    bool stalled;
    struct buf held; /* for the sink */
    int rc;          /* what ended it on our side, with a sentence in err */
    struct err *err;
    char reason[CURL_ERROR_SIZE];
};

#define SET(x, option, value) \
    CHECK(curl_easy_setopt((x)->easy, CURLOPT_##option, value) == CURLE_OK)

static int add_candidate(void *arg, curl_socket_t fd, curlsocktype purpose)
{
    struct exchange *x = arg;

    (void)purpose;
    x->candidates[x->candidate_count++ % CANDIDATES_MAX] = fd;
    return CURL_SOCKOPT_OK;
}

static int find_socket(const struct exchange *x, int own_port)
{
    for (unsigned i = 0; i < x->candidate_count && i < CANDIDATES_MAX; i++) {
        struct sockaddr_in6 own = {0}; /* IPv4 has the port in the same place */
        socklen_t len = sizeof own;
        if (getsockname(x->candidates[i], (struct sockaddr *)&own, &len) == 0 &&
            ntohs(own.sin6_port) == own_port) {
            return x->candidates[i];
        }
    }
    return -1;
}

/* The system takes megabytes at once. On a slow line, sending them takes longer
 * than the stall timeout, and libcurl sees nothing of that. */
static bool is_draining(struct exchange *x)
{
    int before = x->unsent;

    return x->socket >= 0 && ioctl(x->socket, SIOCOUTQ, &x->unsent) == 0 &&
           x->unsent != before;
}

/* RFC 9110 section 9.2.2 forbids it for a POST. */
static bool may_repeat(const struct http_request *q)
{
    return !q->once && !q->unrepeated && strcmp(q->method, "POST") != 0;
}

/* A connection is there, and the request goes out. It does again when a kept
 * connection turned out dead, or when the server asked for it. */
static int before_request(void *arg, char *ip, char *own_ip, int port,
                          int own_port)
{
    struct exchange *x = arg;
    bool again = x->sent && !x->headed;

    (void)ip;
    (void)own_ip;
    (void)port;
    x->socket = find_socket(x, own_port);
    x->sent = true;
    x->moved_ms = clock_mono_ms();
    return again && !may_repeat(x->q) ? CURL_PREREQFUNC_ABORT
                                      : CURL_PREREQFUNC_OK;
}

/* libcurl gives 16 KiB at a time: the sink gets all that was read at once. */
static int hand_on(struct exchange *x)
{
    if (x->rc == 0 && x->held.len > 0) {
        x->rc =
            x->q->sink(x->q->sink_arg, x->r, x->held.data, x->held.len, x->err);
        buf_clear(&x->held);
        x->moved_ms = clock_mono_ms(); /* nobody could see bytes come */
    }
    return x->rc;
}

/* A proxy or a tunnel may take a whole body at once, and pass it on over a slow
 * line. A server would send that body for ever, so it allows time for this. */
static uint64_t forwarding_ms(const struct http_client *c, uint64_t body_bytes)
{
    uint64_t ms = body_bytes / SLOW_LINE_BYTES_PER_S * 1000;

    return c->to_remote ? smaller_u64(ms, FORWARDING_MAX_MS) : 0;
}

/* At least once a second, and whenever something was done. */
static int on_progress(void *arg, curl_off_t down_total, curl_off_t down,
                       curl_off_t up_total, curl_off_t up)
{
    struct exchange *x = arg;

    (void)down_total;
    if (down + up != x->moved) {
        x->moved = down + up;
        x->moved_ms = clock_mono_ms();
    } else if (x->sent && clock_mono_ms() - x->moved_ms >= QUIET_MS &&
               is_draining(x)) {
        x->moved_ms = clock_mono_ms();
    } else if (x->sent) {
        x->patience_ms = x->client->stall_timeout_ms;
        if (up == up_total && down == 0 && x->unsent == 0) {
            x->patience_ms += forwarding_ms(x->client, (uint64_t)up);
        }
        x->stalled = clock_mono_ms() - x->moved_ms >= x->patience_ms;
    }
    return hand_on(x) != 0 || x->stalled || atomic_load(&x->client->broken);
}

static size_t give_body(char *p, size_t size, size_t count, void *arg)
{
    struct exchange *x = arg;
    size_t max = size * count;
    size_t len = 0;

    max = max < x->body_left ? max : (size_t)x->body_left;
    if (max == 0) {
        return 0;
    }
    x->rc = x->q->body_read(x->q->body_arg, p, max, &len, x->err);
    if (x->rc == 0 && (len == 0 || len > max)) {
        x->rc = err_set(x->err, ERR_IO,
                        "request body: shorter than its declared length");
    }
    x->body_left -= x->rc == 0 ? len : 0;
    return x->rc == 0 ? len : CURL_READFUNC_ABORT;
}

/* For libcurl, an answer that ends within its head is one, too. Lines that come
 * after a body are no head. */
static size_t hear_line(char *p, size_t size, size_t count, void *arg)
{
    struct exchange *x = arg;
    size_t len = size * count;

    if (p[0] == '\r' || p[0] == '\n') {
        x->headed = true;
    } else if (len >= 5 && memcmp(p, "HTTP/", 5) == 0) {
        x->headed = false;
    }
    return len;
}

/* The head of the final answer is here. */
static int take_head(struct exchange *x)
{
    struct http_response *r = x->r;
    struct curl_header *h = NULL;
    curl_off_t length;
    long status, connects;

    curl_easy_getinfo(x->easy, CURLINFO_NUM_CONNECTS, &connects);
    curl_easy_getinfo(x->easy, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_getinfo(x->easy, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &length);
    if (!x->headed || status < 200) {
        return err_set(x->err, ERR_CLOSED,
                       "%s: the server closed the connection before the end of "
                       "the headers",
                       x->client->url);
    }
    r->status = (int)status;
    r->new_connection = connects > 0;
    r->has_length = length >= 0;
    r->length = length >= 0 ? (uint64_t)length : 0;
    while ((h = curl_easy_nextheader(x->easy, CURLH_HEADER, -1, h)) != NULL) {
        if (r->header_count == HTTP_HEADERS_MAX) {
            return err_set(x->err, ERR_CORRUPT, "response: too many headers");
        }
        /* libcurl leaves the CR to an empty value. */
        r->headers[r->header_count++] = (struct http_header){
            mem_strdup(h->name),
            mem_strndup(h->value, strcspn(h->value, "\r\n"))};
    }
    if (x->q->edit_head != NULL) {
        x->q->edit_head(r);
    }
    return 0;
}

static size_t take_body(char *p, size_t size, size_t count, void *arg)
{
    struct exchange *x = arg;
    const struct http_request *q = x->q;
    size_t len = size * count;
    size_t max = q->large ? HTTP_GATHER_LARGE_MAX : HTTP_GATHER_MAX;

    if (x->r->status == 0) {
        x->rc = take_head(x);
    }
    if (x->rc != 0 || len == 0) {
        return x->rc == 0 ? 0 : CURL_WRITEFUNC_ERROR;
    }
    if (q->sink != NULL && x->r->status < 300) {
        buf_append(&x->held, p, len);
        x->rc = x->held.len < RECEIVE_SIZE ? 0 : hand_on(x);
    } else if (len > max - x->r->body.len) {
        x->rc = err_set(x->err, ERR_LIMIT, "response: the body is over %zu MiB",
                        max >> 20);
    } else {
        buf_append(&x->r->body, p, len);
    }
    return x->rc == 0 ? len : CURL_WRITEFUNC_ERROR;
}

static void append_line(struct exchange *x, const char *line)
{
    struct curl_slist *head = curl_slist_append(x->head, line);

    CHECK(head != NULL);
    x->head = head;
}

static void add_line(struct exchange *x, const char *name, const char *value)
{
    /* With a colon and no value, libcurl sends no such header. */
    char *line = mem_printf(value[0] != '\0' ? "%s: %s" : "%s;", name, value);

    append_line(x, line);
    free(line);
}

static const char *authority_of(const struct exchange *x)
{
    return x->q->authority != NULL ? x->q->authority
                                   : x->client->endpoint.authority;
}

static void set_head(struct exchange *x)
{
    const struct http_request *q = x->q;
    uint64_t size = q->body_read != NULL ? q->body_size : q->body_len;

    /* As it was signed: libcurl would leave out a port that is the default. */
    add_line(x, "Host", authority_of(x));
    /* A line without a value leaves the header out. */
    append_line(x, "Accept:");
    append_line(x, "Content-Type:"); /* libcurl's, if none of ours follows */
    if (size <= HTTP_EXPECT_MIN) {
        append_line(x, "Expect:");
    }
    for (size_t i = 0; i < q->header_count; i++) {
        add_line(x, q->headers[i].name, q->headers[i].value);
    }
    SET(x, HTTPHEADER, x->head);
}

static void set_body(struct exchange *x)
{
    const struct http_request *q = x->q;

    SET(x, CUSTOMREQUEST, q->method);
    if (q->body_read != NULL) {
        x->body_left = q->body_size;
        SET(x, UPLOAD, 1L);
        SET(x, INFILESIZE_LARGE, (curl_off_t)q->body_size);
        SET(x, READFUNCTION, give_body);
        SET(x, READDATA, x);
    } else if (q->body_len > 0 || strcmp(q->method, "PUT") == 0 ||
               strcmp(q->method, "POST") == 0) {
        SET(x, POST, 1L); /* small bodies go with the head */
        SET(x, POSTFIELDS, q->body_len > 0 ? q->body : "");
        SET(x, POSTFIELDSIZE_LARGE, (curl_off_t)q->body_len);
    } else if (strcmp(q->method, "HEAD") == 0) {
        SET(x, NOBODY, 1L);
    }
}

static void set_connection(struct exchange *x)
{
    const struct http_client *c = x->client;
    curl_socket_t kept = CURL_SOCKET_BAD;

    curl_easy_getinfo(x->easy, CURLINFO_ACTIVESOCKET, &kept);
    add_candidate(x, kept, CURLSOCKTYPE_IPCXN);
    SET(x, SOCKOPTFUNCTION, add_candidate);
    SET(x, SOCKOPTDATA, x);
    SET(x, NOSIGNAL, 1L);
    SET(x, QUICK_EXIT, 1L); /* a look-up of names may outlive the request */
    SET(x, PROTOCOLS_STR, "http,https");
    SET(x, CONNECTTIMEOUT_MS, (long)c->connect_timeout_ms);
    SET(x, TIMEOUT_MS, (long)c->whole_timeout_ms);
    SET(x, EXPECT_100_TIMEOUT_MS, (long)HTTP_EXPECT_WAIT_MS);
    SET(x, MAXCONNECTS, 1L);
    if (x->q->once) {
        SET(x, MAXAGE_CONN, JUST_USED_S);
    }
    SET(x, BUFFERSIZE, RECEIVE_SIZE);
    SET(x, UPLOAD_BUFFERSIZE, SEND_SIZE);
    if (c->direct) {
        SET(x, NOPROXY, "*");
    }
    if (c->endpoint.tls) {
        SET(x, SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
        SET(x, CAINFO, NULL);
        SET(x, CAPATH, NULL);
        if (c->trust != NULL) {
            SET(x, SSL_CTX_FUNCTION, use_trust);
            SET(x, SSL_CTX_DATA, (void *)c);
        } else {
            SET(x, SSL_VERIFYPEER, 0L);
            SET(x, SSL_VERIFYHOST, 0L);
            SET(x, PINNEDPUBLICKEY, c->pinned_key);
        }
    }
    SET(x, PREREQFUNCTION, before_request);
    SET(x, PREREQDATA, x);
    SET(x, NOPROGRESS, 0L);
    SET(x, XFERINFOFUNCTION, on_progress);
    SET(x, XFERINFODATA, x);
    SET(x, SUPPRESS_CONNECT_HEADERS, 1L); /* a proxy's are no answer */
    SET(x, HEADERFUNCTION, hear_line);
    SET(x, HEADERDATA, x);
    SET(x, WRITEFUNCTION, take_body);
    SET(x, WRITEDATA, x);
    SET(x, ERRORBUFFER, x->reason);
}

/* A message about a remote passes through other messages, and must stay short
 * enough to keep its advice. */
static int bad_certificate(struct exchange *x, long verdict)
{
    const struct http_client *c = x->client;
    const char *hint = trust_hint(c, verdict);
    /* Only curl knows about a wrong host name. */
    bool misnamed = verdict == X509_V_OK || verdict == X509_V_ERR_UNSPECIFIED;
    const char *reason =
        misnamed ? x->reason : X509_verify_cert_error_string(verdict);

    if (c->to_remote) {
        return err_set(x->err, ERR_UNAVAILABLE,
                       "connect %s" HTTP_BAD_CERTIFICATE "%s", c->url,
                       hint != NULL ? hint : reason);
    }
    if (misnamed) {
        hint = "use one of the certificate's names in --endpoint";
    }
    return err_set(x->err, ERR_DENIED,
                   "connect %s" HTTP_BAD_CERTIFICATE "%s%s%s", c->url, reason,
                   hint != NULL ? "; " : "", hint != NULL ? hint : "");
}

/* Why there is no connection. */
static int not_connected(struct exchange *x, CURLcode code)
{
    const struct http_client *c = x->client;
    const char *reason = x->reason;
    long number = 0;

    if (code == CURLE_COULDNT_CONNECT) {
        curl_easy_getinfo(x->easy, CURLINFO_OS_ERRNO, &number);
        if (number != 0 && strstr(reason, c->endpoint.host) != NULL) {
            reason = strerror((int)number); /* else it names the proxy */
        }
    } else if (code == CURLE_PEER_FAILED_VERIFICATION) {
        curl_easy_getinfo(x->easy, CURLINFO_SSL_VERIFYRESULT, &number);
        return bad_certificate(x, number);
    } else if (code == CURLE_SSL_PINNEDPUBKEYNOTMATCH) {
        reason = "another server answers there: it lacks the expected key";
    } else if (strstr(reason, "wrong version number") != NULL) {
        reason = "the server does not speak TLS: use http://, not https://";
    }
    return err_set(x->err, ERR_UNAVAILABLE, "connect %s: %s", c->url,
                   reason[0] != '\0' ? reason : curl_easy_strerror(code));
}

/* Why there is no whole answer. */
static int not_answered(struct exchange *x, CURLcode code)
{
    const struct http_client *c = x->client;
    const char *reason =
        x->reason[0] != '\0' ? x->reason : curl_easy_strerror(code);

    switch (code) {
        case CURLE_WEIRD_SERVER_REPLY:
        case CURLE_UNSUPPORTED_PROTOCOL: /* no status line */
        case CURLE_BAD_CONTENT_ENCODING:
            return err_set(x->err, ERR_CORRUPT, "%s: response: %s", c->url,
                           reason);
        case CURLE_ABORTED_BY_CALLBACK: /* before_request */
            return err_set(x->err, ERR_CLOSED,
                           "%s: the server closed the connection", c->url);
        case CURLE_GOT_NOTHING:
            return err_set(x->err, ERR_CLOSED, "%s: no answer%s", c->url,
                           c->endpoint.tls ? "" : " (does it expect https?)");
        default:
            return err_set(x->err, ERR_CLOSED, "%s: %s", c->url, reason);
    }
}

static int judge(struct exchange *x, CURLcode code)
{
    const struct http_client *c = x->client;

    if (hand_on(x) != 0) {
        return x->rc;
    }
    if (code == CURLE_OK) {
        return x->r->status == 0 ? take_head(x) : 0;
    }
    if (atomic_load(&c->broken)) {
        return err_set(x->err, ERR_CLOSED, "%s: the client is shutting down",
                       c->url);
    }
    if (x->stalled) {
        return err_set(x->err, ERR_TIMEOUT,
                       "%s: no data was sent or received for %g s", c->url,
                       (double)x->patience_ms / 1000);
    }
    return x->sent && code != CURLE_COULDNT_CONNECT ? not_answered(x, code)
                                                    : not_connected(x, code);
}

int http_client_request(struct http_client *c, const struct http_request *q,
                        struct http_response *response, struct err *err)
{
    struct exchange x = {.client = c,
                         .q = q,
                         .r = response,
                         .easy = take_easy(c),
                         .socket = -1,
                         .err = err};
    char *url = mem_printf("%s://%s%s", c->endpoint.tls ? "https" : "http",
                           authority_of(&x), q->target);
    int rc;

    CHECK(response->status == 0 && response->header_count == 0);
    SET(&x, URL, url);
    SET(&x, PATH_AS_IS, 1L);
    set_connection(&x);
    set_head(&x);
    set_body(&x);
    rc = judge(&x, curl_easy_perform(x.easy));
    if (rc != 0) {
        http_response_free(response);
    }
    buf_free(&x.held);
    put_easy(c, x.easy, rc == 0);
    curl_slist_free_all(x.head);
    free(url);
    return rc;
}
