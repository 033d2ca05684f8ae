/* hello.h: tells an agent from other clients by its TLS ClientHello.
 *
 * A device trusts only the cluster's CA, so a server that also has the
 * operator's certificate must know whom it greets. Released agents send no
 * ALPN, but all of them offer the cluster exactly these cipher suites, in this
 * order.
 *
 * That is why the agent speaks TLS 1.2 to its own cluster. If it offered TLS
 * 1.3 too, released servers would show it the operator's certificate, which it
 * refuses. With mbedtls 3.6, TLS 1.3 also raises a handshake from 2,213 to
 * 2,454 bytes. The price is that the device's certificate, with its number,
 * travels unencrypted.
 *
 * Threads: any.
 */
#ifndef GODWIT_FLEET_HELLO_H
#define GODWIT_FLEET_HELLO_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* ECDHE with ECDSA, then with RSA: AES-128-GCM, AES-256-GCM, ChaCha20. */
#define HELLO_AGENT_SUITES 0xc02b, 0xc02c, 0xcca9, 0xc02f, 0xc030, 0xcca8
/* The same in another order, for peers that are not the device's cluster. */
#define HELLO_OTHER_SUITES 0xc02b, 0xc02f, 0xc02c, 0xc030, 0xcca9, 0xcca8

/* @p is the body of a ClientHello, without the header of the handshake. */
bool hello_is_agent(const uint8_t *p, size_t len);

#endif
