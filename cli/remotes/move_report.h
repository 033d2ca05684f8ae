/* move_report.h: prints the state of moves, and checks their proofs.
 *
 * Threads: one.
 */
#ifndef GODWIT_CLI_MOVE_REPORT_H
#define GODWIT_CLI_MOVE_REPORT_H

#include <stdbool.h>

struct buf;
struct err;
struct json_node;

#define MOVE_CONFLICT_ADVICE                                                \
    "keys were changed in both stores; give them the right contents here, " \
    "and then run godwit move prove --force"

/* Print the table of `godwit move status`. @move is an item of /-/moves. */
void move_report_head(void);
void move_report_row(const struct json_node *move);
/* Prints the lines of the text at @path in @json, indented. */
void move_report_lines(const struct json_node *json, const char *path);

/* Prints the problems of a tally, and where to find those that have no room. */
void move_report_problems(const struct json_node *tally);
/* Warns of the versions in @tally that only the old store still has. They are
 * no failure, because their deletion here may have been meant. */
void move_report_deleted(const char *bucket, const struct json_node *tally);

/* Checks the signature of the proof @token, and prints what it says. If @key is
 * not NULL, it is the hex key that must have signed. Returns ERR_MISMATCH for
 * another key or a wrong signature, and ERR_PRECONDITION if the proof says that
 * the move is not complete. */
int move_report_proof(const struct buf *token, const char *key, bool json,
                      struct err *err);
/* Prints @lines as things that are not copied. It accepts NULL. */
void move_report_left_out(const char *lines);
/* Prints what the item @move leaves out, unless its earlier state @before,
 * which may be NULL, has named it already. */
void move_report_newly_left_out(const struct json_node *before,
                                const struct json_node *move);
/* Shows a warning, which may quote names from the old store. */
void move_report_warning(const char *format, ...)
    __attribute__((format(printf, 1, 2)));

#endif
