#include "gateway/tls_cert.h"

#include <gnutls/abstract.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/threads/latch.h"
#include "crypto/base64.h"
#include "crypto/digest.h"
#include "fleet/hello.h"
#include "gateway/tls_ticket.h"

#define CHAIN_MAX 16
#define KEY_ID_MAX 64
#define PIN_BYTES 32 /* of SHA-256 */
#define HOST_SIZE 256

/* Handshakes under way may use a certificate that has been replaced, so all
 * stay until the end: they are few and small. */
struct shown {
    gnutls_pcert_st chain[CHAIN_MAX];
    unsigned count;
    gnutls_privkey_t key;
    gnutls_x509_crt_t names; /* the first certificate once more */
    struct shown *older;
};

static _Atomic(struct shown *) current[TLS_SOURCES];

static struct keeper {
    uint64_t (*look)(void *arg, bool asked);
    void *arg;
    pthread_t thread;
    pthread_mutex_t mutex; /* guards all below */
    pthread_cond_t cond;
    bool running, stopping, asked;
} keepers[TLS_SOURCES] = {{.mutex = PTHREAD_MUTEX_INITIALIZER},
                          {.mutex = PTHREAD_MUTEX_INITIALIZER}};

/* ---- what is shown ---- */

static void shown_free(struct shown *s)
{
    for (unsigned i = 0; i < s->count; i++) {
        gnutls_pcert_deinit(&s->chain[i]);
    }
    if (s->key != NULL) {
        gnutls_privkey_deinit(s->key);
    }
    if (s->names != NULL) {
        gnutls_x509_crt_deinit(s->names);
    }
    free(s);
}

static gnutls_datum_t datum(const struct buf *b)
{
    return (gnutls_datum_t){b->data, (unsigned)b->len};
}

static int import_chain(struct shown *s, const struct buf *pem, struct err *err)
{
    gnutls_datum_t d = datum(pem);
    gnutls_x509_crt_t *list = NULL;
    unsigned count = 0;
    int rc =
        gnutls_x509_crt_list_import2(&list, &count, &d, GNUTLS_X509_FMT_PEM, 0);

    if (rc >= 0 && count <= CHAIN_MAX) {
        s->count = count;
        rc = gnutls_pcert_import_x509_list(s->chain, list, &s->count,
                                           GNUTLS_X509_CRT_LIST_SORT);
        s->count = rc == 0 ? s->count : 0;
    }
    for (unsigned i = 0; i < count; i++) {
        gnutls_x509_crt_deinit(list[i]);
    }
    gnutls_free(list);
    if (rc == 0 && s->count > 0) {
        gnutls_x509_crt_t first;
        rc = gnutls_pcert_export_x509(&s->chain[0], &first);
        s->names = rc == 0 ? first : NULL;
    }
    if (rc < 0) {
        return err_set(err, ERR_BAD_INPUT, "not a certificate in PEM: %s",
                       gnutls_strerror(rc));
    }
    return count <= CHAIN_MAX
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "the chain has more than %d certificates", CHAIN_MAX);
}

static int import_key(struct shown *s, const struct buf *pem, struct err *err)
{
    gnutls_datum_t d = datum(pem);
    int rc;

    CHECK(gnutls_privkey_init(&s->key) == 0);
    rc = gnutls_privkey_import_x509_raw(s->key, &d, GNUTLS_X509_FMT_PEM, NULL,
                                        0);
    return rc == 0 ? 0
                   : err_set(err, ERR_BAD_INPUT, "not a private key in PEM: %s",
                             gnutls_strerror(rc));
}

/* Is the key that of the first certificate? */
static bool is_pair(const struct shown *s)
{
    uint8_t ids[2][KEY_ID_MAX];
    size_t lens[2] = {KEY_ID_MAX, KEY_ID_MAX};
    gnutls_pubkey_t own;
    bool same;

    CHECK(gnutls_pubkey_init(&own) == 0);
    same = gnutls_pubkey_import_privkey(own, s->key, 0, 0) == 0 &&
           gnutls_pubkey_get_key_id(own, 0, ids[0], &lens[0]) == 0 &&
           gnutls_pubkey_get_key_id(s->chain[0].pubkey, 0, ids[1], &lens[1]) ==
               0 &&
           lens[0] == lens[1] && memcmp(ids[0], ids[1], lens[0]) == 0;
    gnutls_pubkey_deinit(own);
    return same;
}

int tls_cert_show(enum tls_source source, const struct buf *chain,
                  const struct buf *key, struct err *err)
{
    struct shown *s = mem_alloc(sizeof *s);
    int rc = import_chain(s, chain, err);

    if (rc == 0) {
        rc = import_key(s, key, err);
    }
    if (rc == 0 && !is_pair(s)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "the private key does not match the certificate");
    }
    if (rc != 0) {
        shown_free(s);
        return rc;
    }
    s->older = atomic_load(&current[source]);
    atomic_store(&current[source], s);
    tls_ticket_forget(); /* afterwards: no new key may meet the old certificate
                          */
    return 0;
}

bool tls_cert_is_shown(enum tls_source source)
{
    return atomic_load(&current[source]) != NULL;
}

static uint64_t to_ms(time_t t)
{
    return t > 0 ? (uint64_t)t * 1000 : 0;
}

void tls_cert_validity(enum tls_source source, uint64_t *from_ms,
                       uint64_t *until_ms)
{
    const struct shown *s = atomic_load(&current[source]);

    *from_ms = to_ms(gnutls_x509_crt_get_activation_time(s->names));
    *until_ms = to_ms(gnutls_x509_crt_get_expiration_time(s->names));
}

void tls_cert_pin(enum tls_source source, struct buf *out)
{
    const struct shown *s = atomic_load(&current[source]);
    uint8_t digest[DIGEST_MAX];
    char text[2 * PIN_BYTES];
    gnutls_datum_t key;

    CHECK(s != NULL);
    CHECK(gnutls_pubkey_export2(s->chain[0].pubkey, GNUTLS_X509_FMT_DER,
                                &key) == 0);
    digest_of(DIGEST_SHA256, key.data, key.size, digest);
    gnutls_free(key.data);
    buf_printf(out, "sha256//%s", base64_write(digest, PIN_BYTES, text));
}

/* ---- to whom ---- */

/* The session's choice stands in the pointer for a database of sessions, which
 * we do not have: libmicrohttpd uses the ordinary one. */
static char by_name, for_device;

void tls_cert_choose(void *session, const uint8_t *hello, size_t len)
{
    gnutls_db_set_ptr(session,
                      hello_is_agent(hello, len) ? &for_device : &by_name);
}

static bool is_asked_for(gnutls_session_t session, const struct shown *s)
{
    char host[HOST_SIZE];
    size_t len = sizeof host;
    unsigned type;

    return gnutls_server_name_get(session, host, &len, &type, 0) == 0 &&
           gnutls_x509_crt_check_hostname(s->names, host) != 0;
}

static struct shown *choose(gnutls_session_t session)
{
    struct shown *own = atomic_load(&current[TLS_OPERATOR]);
    const void *choice = gnutls_db_get_ptr(session);

    if (own == NULL || choice == &for_device ||
        (choice == &by_name && !is_asked_for(session, own))) {
        return atomic_load(&current[TLS_CLUSTER]);
    }
    /* A browser is not to ask its user for a device's certificate. */
    gnutls_certificate_server_set_request(session, GNUTLS_CERT_IGNORE);
    return own;
}

static int retrieve(gnutls_session_t session, const gnutls_datum_t *names,
                    int name_count, const gnutls_pk_algorithm_t *algorithms,
                    int algorithm_count, gnutls_pcert_st **chain,
                    unsigned *chain_len, gnutls_privkey_t *key)
{
    struct shown *s = choose(session);

    (void)names;
    (void)name_count;
    (void)algorithms;
    (void)algorithm_count;
    if (s == NULL) {
        return -1;
    }
    *chain = s->chain;
    *chain_len = s->count;
    *key = s->key;
    return 0;
}

void *tls_cert_callback(void)
{
    return (void *)retrieve;
}

/* ---- who keeps it fresh ---- */

/* Wait until @ms have passed or somebody asks. Returns false if the thread is
 * to end. */
static bool wait_ms(struct keeper *k, uint64_t ms, bool *asked)
{
    bool goes_on;

    pthread_mutex_lock(&k->mutex);
    if (!k->stopping && !k->asked) {
        latch_cond_wait(&k->cond, &k->mutex, ms);
    }
    goes_on = !k->stopping;
    *asked = k->asked;
    k->asked = false;
    pthread_mutex_unlock(&k->mutex);
    return goes_on;
}

static void *thread_main(void *arg)
{
    struct keeper *k = arg;
    uint64_t pause_ms = 0;
    bool asked;

    while (wait_ms(k, pause_ms, &asked)) {
        pause_ms = k->look(k->arg, asked);
    }
    return NULL;
}

void tls_cert_keep(enum tls_source source,
                   uint64_t (*look)(void *arg, bool asked), void *arg)
{
    struct keeper *k = &keepers[source];

    CHECK(!k->running);
    latch_cond_init(&k->cond);
    k->look = look;
    k->arg = arg;
    k->stopping = k->asked = false;
    k->running = true;
    CHECK(pthread_create(&k->thread, NULL, thread_main, k) == 0);
    pthread_setname_np(k->thread, "tls");
}

static void tell(struct keeper *k, bool *what)
{
    pthread_mutex_lock(&k->mutex);
    if (k->running) {
        *what = true;
        pthread_cond_signal(&k->cond);
    }
    pthread_mutex_unlock(&k->mutex);
}

void tls_cert_look_now(void)
{
    for (struct keeper *k = keepers; k < keepers + TLS_SOURCES; k++) {
        tell(k, &k->asked);
    }
}

void tls_cert_leave(enum tls_source source)
{
    struct keeper *k = &keepers[source];

    if (k->running) {
        tell(k, &k->stopping);
        pthread_join(k->thread, NULL);
        pthread_cond_destroy(&k->cond);
        k->running = false;
    }
}

void tls_cert_close(void)
{
    tls_ticket_forget();
    for (size_t i = 0; i < TLS_SOURCES; i++) {
        struct shown *s = atomic_exchange(&current[i], NULL);
        CHECK(!keepers[i].running);
        while (s != NULL) {
            struct shown *older = s->older;
            shown_free(s);
            s = older;
        }
    }
}
