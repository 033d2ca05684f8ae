#include "edge-agent/sockets.h"

#include <stdlib.h>

#include "base/decimal.h"
#include "base/err.h"
#include "base/log.h"
#include "base/text.h"
#include "edge-agent/agent.h"
#include "edge-agent/link/address.h"
#include "edge-agent/local/http.h"

int sockets_open(struct http_server *http, const struct agent_config *c,
                 bool has_token, struct err *err)
{
    char *path = agent_socket(c);
    int code = http_listen_path(http, path, err);

    /* What the spool holds is delivered even if no socket can be made. */
    if (err_is_no_room(code) && text_starts(path, c->data)) {
        log_line(LOG_ERROR,
                 "cannot create the socket file: the disk is read-only or full",
                 "path", path, NULL);
        http_await_path(http, path);
        code = 0;
    }
    for (size_t i = 0; code == 0 && i < c->listen.count; i++) {
        bool loopback;
        unsigned port = 0;
        code = address_is_loopback(c->listen.items[i], &loopback, err);
        if (code == 0 && !loopback && !has_token) {
            code = err_set(err, ERR_BAD_INPUT,
                           "--listen %s: an address other than loopback needs "
                           "--token-file",
                           c->listen.items[i]);
        }
        if (code == 0) {
            code = http_listen(http, c->listen.items[i], &port, err);
        }
        if (code == 0) {
            log_line(LOG_INFO, "listening", "address", c->listen.items[i],
                     "port", DECIMAL(port), NULL);
        }
    }
    free(path);
    return code;
}
