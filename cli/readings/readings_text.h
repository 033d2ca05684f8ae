/* readings_text.h: formats readings as CSV or JSON Lines.
 *
 * Source: RFC 4180, and OWASP's page "CSV Injection".
 * Threads: any.
 */
#ifndef GODWIT_CLI_READINGS_TEXT_H
#define GODWIT_CLI_READINGS_TEXT_H

#include "cli/readings/readings_table.h"

/* These append one line of CSV. An apostrophe precedes any text that a
 * spreadsheet might take for a formula. */
void readings_csv_header(const struct readings_table *t, struct buf *out);
void readings_csv_row(const struct readings_table *t,
                      const struct readings_row *row, struct buf *out);

/* Appends one line of JSON, which has no control characters. It needs no table:
 * only members with the names of fixed columns go into rest. */
void readings_json_line(const struct reading *r, struct buf *out);

/* Appends @text with '?' for each control character other than a newline. */
void readings_for_terminal(const char *text, struct buf *out);

#endif
