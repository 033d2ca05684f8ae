/* kept_print.h: puts the admin API's answers about kept recordings into words.
 *
 * Periods are in the local time zone, as they are typed, and name their offset.
 *
 * Threads: the main one.
 */
#ifndef GODWIT_CLI_KEPT_PRINT_H
#define GODWIT_CLI_KEPT_PRINT_H

struct buf;
struct json_node;

/* Prints what was asked for, and by whom. */
void kept_print_request(const struct json_node *request);
/* Prints what each device has delivered, has yet to deliver, and lacks. */
void kept_print_outcome(const struct json_node *request);
/* Appends one line without its end. It escapes nothing. */
void kept_format_progress(const struct json_node *request, struct buf *out);

/* These print a table of requests. The caller then calls summary_end. */
void kept_print_list_head(void);
void kept_print_list(const struct json_node *page);

/* Prints the lines of `godwit edge show` for an answer of /-/devices/kept. */
void kept_print_holdings(const struct json_node *kept);

#define KEPT_LACKS_INIT                                                  \
    "some clips have no initialization segment, because the device has " \
    "changed hands; restart its recorder"

#endif
