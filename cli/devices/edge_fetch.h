/* edge_fetch.h: the parts of `godwit edge` that ask for kept recordings.
 *
 * Threads: the main one.
 */
#ifndef GODWIT_CLI_EDGE_FETCH_H
#define GODWIT_CLI_EDGE_FETCH_H

#include "cli/frame/answer.h"

struct edge_options;

/* Makes, shows, cancels or waits for a request. @device is NULL with --group or
 * --id. With --wait, it succeeds only if every device has finished. */
int edge_fetch(const struct edge_options *o, const char *device,
               struct err *err);

/* Lists the requests and triggers of @device, of --group, or else of all. */
int edge_fetch_list(const struct edge_options *o, const char *device,
                    struct err *err);

/* Like cli_show for @device, but adds the periods that it holds, if the server
 * shows them to this user. In JSON they are the member "kept". */
int edge_fetch_show_device(const struct cli_options *o, const char *device,
                           answer_printer *print, struct err *err);

/* Prints the keys that the devices of @request have delivered for its period,
 * device by device, in the order of their recording, or else their playlist
 * (fetch_objects.c). */
int edge_fetch_objects(const struct edge_options *o,
                       const struct json_node *request, struct err *err);

#endif
