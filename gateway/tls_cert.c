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
#include "base/latch.h"
#include "base/mem.h"

#define CHAIN_MAX 16
#define KEY_ID_MAX 64

/* Handshakes under way may use a certificate that has been replaced, so all
 * stay until the end: they are few and small. */
struct shown {
    gnutls_pcert_st chain[CHAIN_MAX];
    unsigned count;
    gnutls_privkey_t key;
    struct shown *older;
};

static _Atomic(struct shown *) current;

static struct {
    uint64_t (*look)(void *arg, bool asked);
    void *arg;
    pthread_t thread;
    pthread_mutex_t mutex; /* guards all below */
    pthread_cond_t cond;
    bool running, stopping, asked;
} keeper = {.mutex = PTHREAD_MUTEX_INITIALIZER};

/* ---- what is shown ---- */

static void shown_free(struct shown *s)
{
    for (unsigned i = 0; i < s->count; i++) {
        gnutls_pcert_deinit(&s->chain[i]);
    }
    if (s->key != NULL) {
        gnutls_privkey_deinit(s->key);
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

int tls_cert_show(const struct buf *chain, const struct buf *key,
                  struct err *err)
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
    s->older = atomic_load(&current);
    atomic_store(&current, s);
    return 0;
}

bool tls_cert_is_shown(void)
{
    return atomic_load(&current) != NULL;
}

static int retrieve(gnutls_session_t session, const gnutls_datum_t *names,
                    int name_count, const gnutls_pk_algorithm_t *algorithms,
                    int algorithm_count, gnutls_pcert_st **chain,
                    unsigned *chain_len, gnutls_privkey_t *key)
{
    struct shown *s = atomic_load(&current);

    (void)session;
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
static bool wait_ms(uint64_t ms, bool *asked)
{
    bool goes_on;

    pthread_mutex_lock(&keeper.mutex);
    if (!keeper.stopping && !keeper.asked) {
        latch_cond_wait(&keeper.cond, &keeper.mutex, ms);
    }
    goes_on = !keeper.stopping;
    *asked = keeper.asked;
    keeper.asked = false;
    pthread_mutex_unlock(&keeper.mutex);
    return goes_on;
}

static void *thread_main(void *arg)
{
    uint64_t pause_ms = 0;
    bool asked;

    (void)arg;
    while (wait_ms(pause_ms, &asked)) {
        pause_ms = keeper.look(keeper.arg, asked);
    }
    return NULL;
}

void tls_cert_keep(uint64_t (*look)(void *arg, bool asked), void *arg)
{
    CHECK(!keeper.running);
    latch_cond_init(&keeper.cond);
    keeper.look = look;
    keeper.arg = arg;
    keeper.stopping = keeper.asked = false;
    keeper.running = true;
    CHECK(pthread_create(&keeper.thread, NULL, thread_main, NULL) == 0);
    pthread_setname_np(keeper.thread, "tls");
}

static void tell(bool *what)
{
    pthread_mutex_lock(&keeper.mutex);
    if (keeper.running) {
        *what = true;
        pthread_cond_signal(&keeper.cond);
    }
    pthread_mutex_unlock(&keeper.mutex);
}

void tls_cert_look_now(void)
{
    tell(&keeper.asked);
}

void tls_cert_leave(void)
{
    if (keeper.running) {
        tell(&keeper.stopping);
        pthread_join(keeper.thread, NULL);
        pthread_cond_destroy(&keeper.cond);
        keeper.running = false;
    }
}

void tls_cert_close(void)
{
    struct shown *s = atomic_exchange(&current, NULL);

    CHECK(!keeper.running);
    while (s != NULL) {
        struct shown *older = s->older;
        shown_free(s);
        s = older;
    }
}
