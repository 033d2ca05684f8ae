/* proxy.h: asks an HTTP or SOCKS5 proxy for a tunnel. No I/O.
 *
 * The proxy resolves the target's name. TLS runs inside the tunnel, so the
 * proxy sees neither objects nor keys.
 *
 * Source: RFC 9110 section 9.3.6 (CONNECT), RFC 7617, RFC 1928, RFC 1929.
 * Threads: any; a tunnel belongs to its caller.
 */
#ifndef GODWIT_EDGE_PROXY_H
#define GODWIT_EDGE_PROXY_H

#include "base/buf.h"
#include "edge-agent/link/uplink.h"

#define PROXY_LOGIN_MAX 255 /* bytes of a user, and of a password: RFC 1929 */

struct proxy {
    bool socks;
    struct uplink_url at;
    char user[PROXY_LOGIN_MAX + 1], password[PROXY_LOGIN_MAX + 1]; /* or "" */
};

/* Reads "http://[USER:PASSWORD@]HOST:PORT" or the same with socks5://. Returns
 * ERR_BAD_INPUT with a message that never repeats the password. */
int proxy_parse(const char *text, struct proxy *out, struct err *err);

struct tunnel {
    const struct proxy *proxy;
    const struct uplink_url *target;
    int step;
    struct buf in; /* the caller frees it */
};

/* Keeps @proxy and @target, and appends the first bytes to send to @out. */
void tunnel_begin(struct tunnel *t, const struct proxy *proxy,
                  const struct uplink_url *target, struct buf *out);
/* Takes bytes from the proxy, and appends what to send next. Sets *@open when
 * the tunnel is ready. ERR_UNAVAILABLE: the proxy refuses, or is none. */
int tunnel_take(struct tunnel *t, const void *p, size_t len, struct buf *out,
                bool *open, struct err *err);

#endif
