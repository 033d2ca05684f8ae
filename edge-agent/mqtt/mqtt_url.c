#include "edge-agent/mqtt/mqtt_url.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "edge-agent/agent.h"
#include "edge-agent/link/uplink.h"

#define PORT 1883u
#define TLS_PORT 8883u

int mqtt_url_parse(const struct agent_config *c, struct uplink_url *url,
                   struct err *err)
{
    bool tls = text_starts(c->mqtt, "mqtts://");
    unsigned port = tls ? TLS_PORT : PORT;
    const char *host;
    char *http;
    int code;

    if (strchr(c->mqtt, '@') != NULL) { /* a password must not be printed */
        return err_set(err, ERR_BAD_INPUT,
                       "--mqtt: give the user and the password in "
                       "--mqtt-login-file, not in the URL");
    }
    if (!tls && !text_starts(c->mqtt, "mqtt://")) {
        return err_set(
            err, ERR_BAD_INPUT,
            "--mqtt %s: expected mqtt://HOST[:PORT] or mqtts://HOST[:PORT]",
            c->mqtt);
    }
    host = strstr(c->mqtt, "//") + 2;
    http = mem_printf("%s//%s", tls ? "https:" : "http:", host);
    code = uplink_url_parse(http, c->insecure, url, err);
    /* The colons in the brackets of an IPv6 address begin no port. */
    if (code == 0 &&
        strchr(*host == '[' ? strchrnul(host, ']') : host, ':') == NULL) {
        url->port = (uint16_t)port;
        snprintf(url->authority, sizeof url->authority, "%.*s:%u",
                 (int)strcspn(host, "/"), host, port);
    }
    free(http);
    return code == 0 ? 0 : err_wrap(err, code, "--mqtt");
}
