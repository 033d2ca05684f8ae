/* edge_move.h: `godwit edge move`, by which a device changes its group, and
 * with a signed order also its owner (fleet/handover.h).
 *
 * Threads: the main one.
 */
#ifndef GODWIT_CLI_EDGE_MOVE_H
#define GODWIT_CLI_EDGE_MOVE_H

struct edge_options;
struct err;
struct json_node;

[[nodiscard]] int edge_move(const struct edge_options *o, const char *device,
                            struct err *err);

/* These take a device as the server shows it. The first returns true until it
 * has confirmed its order. The second prints its lines of `edge show`. */
[[nodiscard]] bool edge_move_is_unconfirmed(const struct json_node *device);
void edge_move_print(const struct json_node *device);

#endif
