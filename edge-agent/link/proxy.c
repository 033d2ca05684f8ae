#include "edge-agent/link/proxy.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/base64.h"

enum step { CONNECT, METHOD, LOGIN, REPLY };
enum { SOCKS = 5, NO_LOGIN = 0, BY_PASSWORD = 2, IPV4 = 1, NAME = 3, IPV6 = 4 };

static bool decode(const char *from, const char *end, char *out)
{
    struct buf b = {0};
    bool ok = text_uri_decode(&b, from, (size_t)(end - from)) && b.len > 0 &&
              b.len <= PROXY_LOGIN_MAX && memchr(b.data, '\0', b.len) == NULL;

    if (ok) {
        memcpy(out, b.data, b.len);
    }
    buf_wipe(&b);
    return ok;
}

int proxy_parse(const char *text, struct proxy *out, struct err *err)
{
    struct proxy p = {.socks = text_starts(text, "socks5://") ||
                               text_starts(text, "socks5h://")};
    bool ok = p.socks || text_starts(text, "http://");
    const char *rest = ok ? strstr(text, "//") + 2 : text;
    const char *at = strrchr(rest, '@'), *colon = strchr(rest, ':');
    const char *host = at != NULL ? at + 1 : rest, *port = strrchr(host, ':');
    char *url = mem_printf("http://%s", host);

    ok = ok && port != NULL && strchr(port, ']') == NULL &&
         uplink_url_parse(url, true, &p.at, NULL) == 0;
    if (ok && at != NULL) {
        ok = colon < at && decode(rest, colon, p.user) &&
             decode(colon + 1, at, p.password);
    }
    free(url);
    if (!ok) {
        return err_set(err, ERR_BAD_INPUT,
                       "--proxy: expected http://[USER:PASSWORD@]HOST:PORT, or "
                       "the same with socks5://");
    }
    *out = p;
    return 0;
}

/* ---- HTTP ---- */

static void put_connect(const struct tunnel *t, struct buf *out)
{
    char text[BASE64_MAX(2 * PROXY_LOGIN_MAX + 1)];
    struct buf login = {0};

    buf_printf(out, "CONNECT %s HTTP/1.1\r\nHost: %s\r\n", t->target->authority,
               t->target->authority);
    if (t->proxy->user[0] != '\0') {
        buf_printf(&login, "%s:%s", t->proxy->user, t->proxy->password);
        buf_printf(out, "Proxy-Authorization: Basic %s\r\n",
                   base64_write(login.data, login.len, text));
        buf_wipe(&login);
    }
    buf_str(out, "\r\n");
}

static int take_connect(const struct tunnel *t, bool *open, struct err *err)
{
    const char *in = (const char *)t->in.data;
    uint64_t status;

    if (t->in.len < 12) {
        return 0;
    }
    if (!text_starts(in, "HTTP/1.") || !text_u64_n(in + 9, 3, &status) ||
        t->in.len > HTTP_HEAD_MAX) {
        return err_set(err, ERR_UNAVAILABLE, "the proxy does not speak HTTP");
    }
    if (status / 100 != 2) {
        return err_set(
            err, ERR_UNAVAILABLE, "the proxy answered %u%s", (unsigned)status,
            status == 407 ? ": it requires a valid user and password" : "");
    }
    *open = strstr(in, "\r\n\r\n") != NULL;
    return 0;
}

/* ---- SOCKS5 ---- */

static void put_counted(struct buf *out, const char *text)
{
    buf_char(out, (char)strlen(text));
    buf_str(out, text);
}

static void put_request(const struct tunnel *t, struct buf *out)
{
    uint8_t ip[16];

    buf_append(out, (uint8_t[]){SOCKS, 1, 0}, 3);
    if (inet_pton(AF_INET, t->target->host, ip) == 1) {
        buf_char(out, IPV4);
        buf_append(out, ip, 4);
    } else if (inet_pton(AF_INET6, t->target->host, ip) == 1) {
        buf_char(out, IPV6);
        buf_append(out, ip, 16);
    } else {
        buf_char(out, NAME);
        put_counted(out, t->target->host);
    }
    buf_char(out, (char)(t->target->port >> 8));
    buf_char(out, (char)t->target->port);
}

static int take_socks(struct tunnel *t, struct buf *out, bool *open,
                      struct err *err)
{
    const uint8_t *in = t->in.data;

    if (t->in.len < 2) {
        return 0;
    }
    if (t->step != LOGIN && in[0] != SOCKS) {
        return err_set(err, ERR_UNAVAILABLE, "the proxy does not speak SOCKS5");
    }
    if (t->step == REPLY) { /* it ends with an address and a port */
        *open = in[1] == 0 && t->in.len > 4 &&
                t->in.len >= 6 + (in[3] == IPV4   ? 4u
                                  : in[3] == IPV6 ? 16u
                                                  : 1u + in[4]);
        return in[1] == 0 ? 0
                          : err_set(err, ERR_UNAVAILABLE,
                                    "the proxy could not connect to the server "
                                    "(SOCKS5 reply %u)",
                                    in[1]);
    }
    if (t->step == METHOD && in[1] == BY_PASSWORD &&
        t->proxy->user[0] != '\0') {
        buf_char(out, 1);
        put_counted(out, t->proxy->user);
        put_counted(out, t->proxy->password);
        t->step = LOGIN;
    } else if (in[1] == 0) {
        put_request(t, out);
        t->step = REPLY;
    } else {
        return err_set(err, ERR_UNAVAILABLE,
                       "the proxy requires a valid user and password");
    }
    buf_clear(&t->in);
    return 0;
}

void tunnel_begin(struct tunnel *t, const struct proxy *proxy,
                  const struct uplink_url *target, struct buf *out)
{
    uint8_t methods = proxy->user[0] != '\0' ? 2 : 1;

    buf_free(&t->in);
    *t = (struct tunnel){.proxy = proxy,
                         .target = target,
                         .step = proxy->socks ? METHOD : CONNECT};
    if (proxy->socks) {
        buf_append(out, (uint8_t[]){SOCKS, methods, NO_LOGIN, BY_PASSWORD},
                   2u + methods);
    } else {
        put_connect(t, out);
    }
}

int tunnel_take(struct tunnel *t, const void *p, size_t len, struct buf *out,
                bool *open, struct err *err)
{
    buf_append(&t->in, p, len);
    *open = false;
    return t->step == CONNECT ? take_connect(t, open, err)
                              : take_socks(t, out, open, err);
}
