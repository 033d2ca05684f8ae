/* follow.h: `godwit catalogue follow`, and the restore from such a copy.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_FOLLOW_H
#define GODWIT_CLI_FOLLOW_H

#include <stdbool.h>

struct cli_options;
struct err;
struct json_node;
struct meta_rebuild;
struct piece_label;
struct server_options;

/* Follows to @place, which is REMOTE/BUCKET[/PREFIX], or stops. With neither,
 * it shows the state. */
int follow_run(const struct cli_options *o, const char *place, bool stop,
               struct err *err);
/* Prints the lines of `godwit status` for the member "follow" of @json. Returns
 * false if that is null or missing. */
bool follow_print(const struct json_node *json);
/* Prints how far back @source goes, if that is known. @source is the member
 * "follow" or "mirror" of the status. */
void follow_print_window(const struct json_node *source);

/* Restores from @r->from, which is s3://BUCKET[/PREFIX] in the store that @o
 * names. @newest is as for way_back_restore. */
int follow_restore(const struct cli_options *o,
                   const struct server_options *server, struct meta_rebuild *r,
                   struct piece_label *newest, struct err *err);

#endif
