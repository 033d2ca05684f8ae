/* A connection's TLS handshake: what is offered, and who may resume a session.
 *
 * Only sessions without a client certificate get tickets, so a certificate is
 * checked in a full handshake on every connection. GnuTLS would put it into the
 * ticket, and it takes it from there before the client has proved that the
 * ticket is its own. It keeps that certificate even if it then rejects the
 * ticket (server_recv_params in ext/pre_shared_key.c).
 */
#include <gnutls/gnutls.h>
#include <microhttpd.h>
#include <pthread.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "gateway/gateway_internal.h"
#include "gateway/serve/http_internal.h"
#include "gateway/tls_cert.h"
#include "gateway/tls_ticket.h"

/* Our order counts. AES-128 comes first: it is faster than AES-256, comes with
 * SHA-256 in place of SHA-384, and is as strong as the key exchange. X25519
 * comes first because most clients send a share for it unasked. One that sends
 * P-384 instead is asked again, which costs a round trip but far less processor
 * time. TLS 1.2 gets no tickets, because they would hold the keys of past
 * traffic. */
#define PRIORITIES                                                          \
    "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:%SERVER_PRECEDENCE:"        \
    "-CIPHER-ALL:+AES-128-GCM:+CIPHER-ALL:-GROUP-ALL:+GROUP-X25519:+GROUP-" \
    "ALL:"                                                                  \
    "%NO_TICKETS_TLS12"

static gnutls_priority_t no_tickets;

const char *http_handshake_priorities(void)
{
    return PRIORITIES;
}

static void make_no_tickets(void)
{
    CHECK(gnutls_priority_init(&no_tickets, PRIORITIES ":%NO_TICKETS", NULL) ==
          0);
}

static int forbid_tickets(gnutls_session_t session)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    CHECK(pthread_once(&once, make_no_tickets) == 0);
    return gnutls_priority_set(session, no_tickets);
}

static void allow_tickets(gnutls_session_t session)
{
    uint8_t key[TLS_TICKET_KEY_BYTES];

    tls_ticket_key(clock_mono_ms(), key);
    gnutls_db_set_cache_expiration(session, TLS_TICKET_LIFE_MS / 1000);
    /* It fails for a client's second hello, and the first key stays. */
    gnutls_session_ticket_enable_server(session,
                                        &(gnutls_datum_t){key, sizeof key});
    mem_wipe(key, sizeof key);
}

/* After a KeyUpdate GnuTLS says EAGAIN although more may have come, and MHD
 * would wait for the socket. It reads again from a connection that is resumed.
 */
static void read_again(struct http_connection *conn)
{
    MHD_suspend_connection(conn->connection);
    MHD_resume_connection(conn->connection);
    conn->loop->run_owed = true;
}

/* Runs before GnuTLS handles a message of the handshake. */
static int on_message(gnutls_session_t session, unsigned type, unsigned when,
                      unsigned incoming, const gnutls_datum_t *message)
{
    struct http_connection *conn = gnutls_transport_get_ptr(session);
    const struct gateway *g = conn->loop->http->gateway;

    (void)when;
    if (!incoming) {
        return 0;
    }
    switch (type) {
        case GNUTLS_HANDSHAKE_CLIENT_HELLO:
            allow_tickets(session);
            if (g->tls != NULL && g->tls_files != NULL) {
                tls_cert_choose(session, message->data, message->size);
            }
            return 0;
        case GNUTLS_HANDSHAKE_CERTIFICATE_VERIFY:
            return forbid_tickets(session);
        case GNUTLS_HANDSHAKE_FINISHED:
            conn->greeted = true;
            return 0;
        case GNUTLS_HANDSHAKE_KEY_UPDATE:
            if (conn->greeted) {
                read_again(conn);
            }
            return 0;
        default:
            return 0;
    }
}

void http_handshake_begin(struct http_connection *conn)
{
    gnutls_handshake_set_hook_function(http_session(conn), GNUTLS_HANDSHAKE_ANY,
                                       GNUTLS_HOOK_PRE, on_message);
}
