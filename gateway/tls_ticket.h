/* tls_ticket.h: the key that seals the tickets with which clients resume TLS
 * sessions.
 *
 * It is random, exists only in this process's memory, and is replaced every
 * hour and whenever another certificate is shown. A ticket of an earlier key is
 * worthless, and its client makes a full handshake. The key reveals no past
 * traffic, because a resumed session makes a new key exchange.
 *
 * Threads: any.
 */
#ifndef GODWIT_GATEWAY_TLS_TICKET_H
#define GODWIT_GATEWAY_TLS_TICKET_H

#include <stdint.h>

#define TLS_TICKET_KEY_BYTES 64 /* as GnuTLS wants it */
#define TLS_TICKET_LIFE_MS 3600000

/* Copies the key for @now_ms, a time of clock_mono_ms. The caller wipes it. */
void tls_ticket_key(uint64_t now_ms, uint8_t out[TLS_TICKET_KEY_BYTES]);
/* Wipes the key, which ends all tickets that were issued. */
void tls_ticket_forget(void);

#endif
