/* edge_waiting.h: the machines that wait for the name of a known device.
 *
 * Threads: the main one.
 */
#ifndef GODWIT_CLI_EDGE_WAITING_H
#define GODWIT_CLI_EDGE_WAITING_H

struct edge_options;
struct err;
struct json_node;

/* Returns true if a machine waits for the name of @device, as /-/devices shows
 * it, and the device has been silent since. */
bool edge_is_waiting(const struct json_node *device);
/* These print the end of the device's row in `ls`, and its lines in `show`. */
void edge_waiting_print_note(const struct json_node *device);
void edge_waiting_print(const struct json_node *device);

[[nodiscard]] int edge_approve(const struct edge_options *o, const char *device,
                               struct err *err);

#endif
