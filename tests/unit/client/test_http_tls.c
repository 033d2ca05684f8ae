/* test_http_tls.c: requests by https, and whom they trust.
 *
 * Goal: a certificate is trusted only with the right issuer and for the right
 * name.
 * Method: a TLS server on a thread with a certificate made on the spot, for
 * "localhost" and 127.0.0.1.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/mem.h"
#include "client/http_client.h"

#define HERE "DNS:localhost,IP:127.0.0.1"

static EVP_PKEY *key;
static X509 *certificate;
static const char ca_template[] = "/tmp/godwit-test-ca.XXXXXX";
static char ca_path[sizeof ca_template];
static char other_path[sizeof ca_template];

static void add_extension(X509 *x, int nid, const char *value)
{
    X509_EXTENSION *e = X509V3_EXT_conf_nid(NULL, NULL, nid, (char *)value);

    assert_non_null(e);
    assert_int_equal(X509_add_ext(x, e, -1), 1);
    X509_EXTENSION_free(e);
}

static X509 *self_signed(EVP_PKEY *k, const char *names)
{
    X509 *x = X509_new();
    X509_NAME *name = X509_get_subject_name(x);

    X509_set_version(x, 2);
    ASN1_INTEGER_set(X509_get_serialNumber(x), 1);
    X509_gmtime_adj(X509_getm_notBefore(x), -60);
    X509_gmtime_adj(X509_getm_notAfter(x), 3600);
    X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC,
                               (const unsigned char *)"test", -1, -1, 0);
    X509_set_issuer_name(x, name);
    X509_set_pubkey(x, k);
    add_extension(x, NID_subject_alt_name, names);
    add_extension(x, NID_basic_constraints, "critical,CA:TRUE");
    assert_true(X509_sign(x, k, EVP_sha256()) > 0);
    return x;
}

static void write_pem(char *path, X509 *x)
{
    int fd = mkstemp(path);
    FILE *f = fdopen(fd, "w");

    assert_non_null(f);
    PEM_write_X509(f, x);
    fclose(f);
}

static int make_certificates(void **state)
{
    EVP_PKEY *other_key = EVP_EC_gen("P-256");
    X509 *other = self_signed(other_key, HERE);

    (void)state;
    signal(SIGPIPE, SIG_IGN);
    key = EVP_EC_gen("P-256");
    certificate = self_signed(key, HERE);
    write_pem(memcpy(ca_path, ca_template, sizeof ca_path), certificate);
    write_pem(memcpy(other_path, ca_template, sizeof other_path), other);
    X509_free(other);
    EVP_PKEY_free(other_key);
    return 0;
}

static int remove_certificates(void **state)
{
    (void)state;
    X509_free(certificate);
    EVP_PKEY_free(key);
    unlink(ca_path);
    unlink(other_path);
    return 0;
}

struct tls_server {
    pthread_t thread;
    int listener;
    char port[8];
};

/* One connection with one answer, which ends with it. */
static void *run_server(void *arg)
{
    static const char answer[] = "HTTP/1.1 200 OK\r\n\r\nhello";
    struct tls_server *s = arg;
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    int fd = accept(s->listener, NULL, NULL);
    SSL *ssl = SSL_new(context);
    char bytes[4096];

    SSL_use_certificate(ssl, certificate);
    SSL_use_PrivateKey(ssl, key);
    SSL_set_fd(ssl, fd);
    if (SSL_accept(ssl) == 1 && SSL_read(ssl, bytes, sizeof bytes) > 0) {
        SSL_write(ssl, answer, sizeof answer - 1);
        SSL_shutdown(ssl);
    }
    SSL_free(ssl);
    SSL_CTX_free(context);
    close(fd);
    return NULL;
}

/* A proxy, and behind it a server that answers the first request of each of two
 * connections; the second one ends them. */
static void *run_tunnel(void *arg)
{
    static const char open[] = "HTTP/1.1 200 OK\r\n\r\n";
    static const char answer[] = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";
    struct tls_server *s = arg;
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    char bytes[4096];

    for (int i = 0; i < 2; i++) {
        int fd = accept(s->listener, NULL, NULL);
        SSL *ssl = SSL_new(context);
        SSL_use_certificate(ssl, certificate);
        SSL_use_PrivateKey(ssl, key);
        SSL_set_fd(ssl, fd);
        if (recv(fd, bytes, sizeof bytes, 0) > 0 &&
            send(fd, open, sizeof open - 1, MSG_NOSIGNAL) > 0 &&
            SSL_accept(ssl) == 1 && SSL_read(ssl, bytes, sizeof bytes) > 0) {
            SSL_write(ssl, answer, sizeof answer - 1);
            SSL_read(ssl, bytes, sizeof bytes);
            SSL_shutdown(ssl);
        }
        SSL_free(ssl);
        close(fd);
    }
    SSL_CTX_free(context);
    return NULL;
}

static void start_server(struct tls_server *s, void *(*run)(void *))
{
    struct sockaddr_in a = {.sin_family = AF_INET,
                            .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof a;

    s->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(s->listener, (struct sockaddr *)&a, sizeof a), 0);
    assert_int_equal(listen(s->listener, 1), 0);
    assert_int_equal(getsockname(s->listener, (struct sockaddr *)&a, &len), 0);
    snprintf(s->port, sizeof s->port, "%u", ntohs(a.sin_port));
    assert_int_equal(pthread_create(&s->thread, NULL, run, s), 0);
}

static void stop_server(struct tls_server *s)
{
    pthread_join(s->thread, NULL);
    close(s->listener);
}

/* Ask a server of the test's by the name @host. */
static int ask_as(const char *host, const char *ca, bool insecure,
                  struct err *err)
{
    struct tls_server s;
    struct http_client_options o = {.ca_file = ca, .insecure = insecure};
    struct http_request q = {.method = "GET", .target = "/"};
    struct http_response r = {0};
    struct http_client *c;
    char *url;
    int rc;

    start_server(&s, run_server);
    url = mem_printf("https://%s:%s", host, s.port);
    o.endpoint = url;
    assert_int_equal(http_client_new(&o, &c, NULL), 0);
    rc = http_client_request(c, &q, &r, err);
    if (rc == 0) {
        assert_int_equal(r.body.len, 5);
        assert_memory_equal(r.body.data, "hello", 5);
        http_response_free(&r);
    }
    http_client_free(c);
    stop_server(&s);
    free(url);
    return rc;
}

static void a_trusted_server_is_spoken_to(void **state)
{
    (void)state;
    assert_int_equal(ask_as("127.0.0.1", ca_path, false, NULL), 0);
    assert_int_equal(ask_as("localhost", ca_path, false, NULL), 0);
}

static void an_unknown_issuer_is_denied(void **state)
{
    struct err err;

    (void)state;
    assert_int_equal(ask_as("127.0.0.1", other_path, false, &err), ERR_DENIED);
    assert_non_null(strstr(err.text, "certificate: "));
    assert_non_null(strstr(err.text, "not issued by the given CA"));
    assert_int_equal(ask_as("127.0.0.1", NULL, false, &err), ERR_DENIED);
    assert_non_null(strstr(err.text, "with --ca or GODWIT_CA_BUNDLE"));
}

static void a_certificate_for_another_name_is_denied(void **state)
{
    struct err err;

    (void)state;
    X509_free(certificate);
    certificate = self_signed(key, "DNS:elsewhere.example,IP:10.0.0.1");
    unlink(ca_path);
    write_pem(memcpy(ca_path, ca_template, sizeof ca_path), certificate);
    assert_int_equal(ask_as("localhost", ca_path, false, &err), ERR_DENIED);
    assert_int_equal(ask_as("127.0.0.1", ca_path, false, &err), ERR_DENIED);
    assert_int_equal(ask_as("127.0.0.1", ca_path, true, NULL), 0);
    remove_certificates(state);
    make_certificates(state);
}

static void insecure_asks_for_no_certificate(void **state)
{
    (void)state;
    assert_int_equal(ask_as("127.0.0.1", NULL, true, NULL), 0);
}

static void a_post_is_not_sent_twice_through_a_proxy(void **state)
{
    struct http_client_options o = {.endpoint = "https://store.test",
                                    .insecure = true};
    struct http_request q = {.method = "GET", .target = "/"};
    struct http_response r = {0};
    struct tls_server s;
    struct http_client *c;
    char *url;

    (void)state;
    start_server(&s, run_tunnel);
    url = mem_printf("http://127.0.0.1:%s", s.port);
    setenv("https_proxy", url, 1);
    assert_int_equal(http_client_new(&o, &c, NULL), 0);
    assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
    http_response_free(&r);
    q.method = "POST";
    assert_int_equal(http_client_request(c, &q, &r, NULL), ERR_CLOSED);
    unsetenv("https_proxy");
    http_client_free(c);
    stop_server(&s);
    free(url);
}

static void no_server_is_unavailable(void **state)
{
    static const char *const hosts[] = {"127.0.0.1:1", "nowhere.invalid"};
    struct http_request q = {.method = "GET", .target = "/"};
    struct http_response r = {0};

    (void)state;
    for (size_t i = 0; i < 2; i++) {
        char *url = mem_printf("https://%s", hosts[i]);
        struct http_client_options o = {.endpoint = url};
        struct http_client *c;
        struct err err;
        assert_int_equal(http_client_new(&o, &c, NULL), 0);
        assert_int_equal(http_client_request(c, &q, &r, &err), ERR_UNAVAILABLE);
        assert_non_null(strstr(err.text, hosts[i]));
        http_client_free(c);
        free(url);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_trusted_server_is_spoken_to),
        cmocka_unit_test(an_unknown_issuer_is_denied),
        cmocka_unit_test(a_certificate_for_another_name_is_denied),
        cmocka_unit_test(insecure_asks_for_no_certificate),
        cmocka_unit_test(a_post_is_not_sent_twice_through_a_proxy),
        cmocka_unit_test(no_server_is_unavailable),
    };

    return cmocka_run_group_tests_name("http_tls", tests, make_certificates,
                                       remove_certificates);
}
