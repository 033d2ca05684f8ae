/* tls_cert.h: the certificates that https shows, and the threads that keep them
 * fresh.
 *
 * They belong to the process, because GnuTLS hands no argument of ours to the
 * callback that asks for one. Certificates come from tls_auto.h, which makes
 * them, or from tls_files.h, which reads them. A new one is shown to whoever
 * connects next; connections stay, but no earlier session is resumed.
 *
 * With both, a client gets the operator's certificate if it asks for one of its
 * names and is not a device (fleet/hello.h). All others get the cluster's.
 *
 * Threads: keep and close from one; the rest any.
 */
#ifndef GODWIT_GATEWAY_TLS_CERT_H
#define GODWIT_GATEWAY_TLS_CERT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

enum tls_source { TLS_CLUSTER, TLS_OPERATOR, TLS_SOURCES };

/* Show the certificates of @chain (PEM; the server's, then those that sign it)
 * with their private key. ERR_BAD_INPUT says what is wrong with them, and what
 * was shown before stays. */
int tls_cert_show(enum tls_source source, const struct buf *chain,
                  const struct buf *key, struct err *err);
/* Is there one to show? Without any, no handshake succeeds. */
bool tls_cert_is_shown(enum tls_source source);
/* Gets the times between which the certificate that is shown is valid. */
void tls_cert_validity(enum tls_source source, uint64_t *from_ms,
                       uint64_t *until_ms);
/* Appends the pin of the key that is shown: "sha256//" and the base64 of the
 * digest of its SubjectPublicKeyInfo. */
void tls_cert_pin(enum tls_source source, struct buf *out);
/* For MHD_OPTION_HTTPS_CERT_CALLBACK. */
void *tls_cert_callback(void);
/* Lets a gnutls_session_t choose between both sources, by the body of its
 * ClientHello. Without this call it gets the only certificate that there is. */
void tls_cert_choose(void *session, const uint8_t *hello, size_t len);

/* Let a thread call @look at once, and again each time that the milliseconds
 * which it returned have passed or somebody asked for it. @asked tells which.
 */
void tls_cert_keep(enum tls_source source,
                   uint64_t (*look)(void *arg, bool asked), void *arg);
/* Have each @look called now. */
void tls_cert_look_now(void);
/* Ends the thread of @source, if it has one. */
void tls_cert_leave(enum tls_source source);
/* Forget the certificates; the port must be closed. */
void tls_cert_close(void);

#endif
