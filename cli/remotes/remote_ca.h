/* remote_ca.h: gets the CA of another store from the operator, and shows it.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_REMOTE_CA_H
#define GODWIT_CLI_REMOTE_CA_H

#include <stdbool.h>

struct cli_options;
struct err;
struct json_node;
struct json_writer;

/* Writes the member @name with the certificates in @file, or nothing if @file
 * is NULL. An error names @option. */
int remote_ca_put(struct json_writer *w, const char *name, const char *option,
                  const char *file, struct err *err);

/* Makes the remote @name trust the certificates in @file, or the system's if
 * that is NULL, and prints the result. */
int remote_ca_replace(const struct cli_options *o, const char *name,
                      const char *file, struct err *err);

/* Prints a line for each certificate in the member "ca" of @json. */
void remote_ca_show(const struct json_node *json);

#endif
