/* format.h: the format number, which says what a program can read and write.
 *
 * During a rolling upgrade, servers of two versions share one log and talk to
 * each other. So each server records its format in the registry, and the
 * cluster's format is the lowest of them. No server uses a feature of a higher
 * format until all are upgraded.
 *
 * - format_of_options returns the format that a command with its options
 *   needs, and meta_propose refuses a command above the cluster's format.
 * - The cluster's format never decreases: apply refuses a server that would
 *   lower it, and the older program exits with the reason. Until the last
 *   server is upgraded, any server can be rolled back.
 * - Apply never checks the format, and the meaning of a command never changes:
 *   new behaviour needs a new command or option. So all copies of the catalogue
 *   stay identical, whichever version applies the log.
 * - The previous version can still read a database that only has more tables
 *   (META_FORMAT_SINCE), because it may receive a copy from a newer server.
 * - A server answers an unknown request with ERR_UNSUPPORTED, and ignores
 *   unknown fields at the end of a reply.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_FORMAT_H
#define GODWIT_META_FORMAT_H

#include <stdint.h>

struct command;
struct meta_registry;

/* These return this program's highest format, and its version as text. */
uint32_t format_own(void);
const char *format_program(void);

/* Returns the format needed to apply commands of @type (enum command_type). */
uint32_t format_of_command(int type);
/* The same for the command @c, including its options. */
uint32_t format_of_options(const struct command *c);

/* Returns the cluster's format, or this program's if there are no servers. */
uint32_t format_of_cluster(const struct meta_registry *r);

#endif
