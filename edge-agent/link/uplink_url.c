#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "edge-agent/link/address.h"
#include "edge-agent/link/uplink.h"

static bool is_local(const char *host)
{
    char address[UPLINK_HOST_MAX + 8];
    bool loopback = false;

    if (strcmp(host, "localhost") == 0) {
        return true;
    }
    snprintf(address, sizeof address,
             strchr(host, ':') != NULL ? "[%s]:1" : "%s:1", host);
    return address_is_loopback(address, &loopback, NULL) == 0 && loopback;
}

/* "HOST", "HOST:PORT", "[IPv6]:PORT". */
static bool split(const char *at, size_t len, struct uplink_url *u)
{
    const char *end = at + len;
    const char *host_end, *port;
    uint64_t n = u->port;

    if (len > 0 && *at == '[') {
        host_end = memchr(at, ']', len);
        port = host_end != NULL ? host_end + 1 : NULL;
        at++;
    } else {
        host_end = memchr(at, ':', len);
        host_end = host_end != NULL ? host_end : end;
        port = host_end;
    }
    if (host_end == NULL || host_end == at ||
        (size_t)(host_end - at) > UPLINK_HOST_MAX) {
        return false;
    }
    if (port != end &&
        (*port != ':' || !text_u64_n(port + 1, (size_t)(end - port - 1), &n) ||
         n == 0 || n > 65535)) {
        return false;
    }
    memcpy(u->host, at, (size_t)(host_end - at));
    u->host[host_end - at] = '\0';
    u->port = (uint16_t)n;
    return name_is_plain(u->host, ".-:_", UPLINK_HOST_MAX);
}

int uplink_url_parse(const char *text, bool insecure, struct uplink_url *out,
                     struct err *err)
{
    bool tls = text_starts(text, "https://");
    struct uplink_url u = {.tls = tls, .port = tls ? 443 : 80};
    const char *at =
        tls || text_starts(text, "http://") ? strstr(text, "//") + 2 : NULL;

    if (strchr(text, '@') != NULL) { /* a password must not be printed */
        return err_set(err, ERR_BAD_INPUT,
                       "the URL must not contain a user or a password");
    }
    if (at == NULL || !split(at, strlen(at) - text_ends(at, "/"), &u)) {
        return err_set(err, ERR_BAD_INPUT,
                       "\"%s\": a URL is https://HOST[:PORT]", text);
    }
    if (!u.tls && !insecure && !is_local(u.host)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "%s: connecting to another machine requires TLS, or --insecure",
            text);
    }
    snprintf(u.authority, sizeof u.authority,
             strchr(u.host, ':') != NULL ? "[%s]:%u" : "%s:%u", u.host, u.port);
    *out = u;
    return 0;
}

int uplink_urls_parse(const char *text, bool insecure, struct uplink_url *out,
                      size_t *count, struct err *err)
{
    for (size_t n = 0; n < UPLINK_URLS_MAX; n++) {
        size_t len = strcspn(text, ",");
        char *one = mem_strndup(text, len);
        int code = uplink_url_parse(one, insecure, &out[n], err);
        free(one);
        if (code != 0) {
            return code;
        }
        if (out[n].tls != out[0].tls) {
            return err_set(err, ERR_BAD_INPUT,
                           "the gateways must all use http, or all use https");
        }
        if (text[len] == '\0') {
            *count = n + 1;
            return 0;
        }
        text += len + 1;
    }
    return err_set(err, ERR_BAD_INPUT, "at most %d gateways can be given",
                   UPLINK_URLS_MAX);
}
