/* sockets.h: where the programs on the device reach the agent.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SOCKETS_H
#define GODWIT_EDGE_SOCKETS_H

struct agent_config;
struct err;
struct http_server;

/* Makes @http listen at the socket file, and at each address of --listen. */
[[nodiscard]] int sockets_open(struct http_server *http,
                               const struct agent_config *c, bool has_token,
                               struct err *err);

#endif
