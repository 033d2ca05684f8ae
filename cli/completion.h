/* completion.h: completion of commands and options for bash.
 *
 * The script takes each command's options from its table, and its subcommands
 * from its usage line. For a word that begins with s3:// it lists the buckets
 * of the server at $GODWIT_ENDPOINT.
 *
 * Threads: one.
 */
#ifndef GODWIT_CLI_COMPLETION_H
#define GODWIT_CLI_COMPLETION_H

#include <stddef.h>

struct buf;
struct cli_command;

void completion_bash(const struct cli_command *const *commands, size_t count,
                     struct buf *out);

#endif
