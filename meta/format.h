/* format.h: the format number, which says what a program can read and write.
 *
 * During a rolling upgrade, servers of two versions share one log and talk to
 * each other. So each server records its format in the catalogue, and the
 * cluster's format is the lowest of them. No server uses a feature of a higher
 * format until all are upgraded.
 *
 * - Running servers may differ by one release. No server works with one below
 *   FORMAT_OLDEST (cluster/versions.c), so no code asks for a format up to it.
 * - Decoding tells which format a command needs, by its row, fields and
 *   options. meta_propose refuses the command if that format is higher than the
 *   cluster's. Only the server that proposes a command checks this. The leader
 *   does not check it again, because it may learn of a new format later.
 * - The cluster's format never decreases: the catalogue refuses to register a
 *   server that would lower it. That server reports the reason and exits. Until
 *   the last server is upgraded, any server can be rolled back.
 * - The code that applies log entries never checks the format, and the meaning
 *   of a command never changes: new behaviour needs a new command or option. So
 *   all copies of the catalogue stay identical, whichever version applies the
 *   log.
 * - An older server may receive a copy of the database from a newer one. It can
 *   read that copy if the newer format only added tables (DB_FORMAT_SINCE).
 * - A server answers an unknown request with ERR_UNSUPPORTED, and ignores
 *   unknown fields at the end of a reply.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_FORMAT_H
#define GODWIT_META_FORMAT_H

#include <stdint.h>

struct err;
struct meta_registry;

/* The format of the previous release, which is the oldest that a running server
 * may have. The registry of a stopped cluster may still name lower ones. */
constexpr uint32_t FORMAT_OLDEST = 14;

/* format_own returns the highest catalogue format that this program supports.
 * format_program returns the program version as text. */
uint32_t format_own(void);
const char *format_program(void);

/* Returns FORMAT_OLDEST, except in the tests' program of a lower format. */
uint32_t format_oldest(void);
/* Returns the version of the first release that had at least @format, which
 * must not exceed FORMAT_OLDEST. */
const char *format_release(uint32_t format);
/* Returns ERR_VERSION, with a message that names both versions, if a server of
 * @version is too old to run beside this one. */
[[nodiscard]] int format_check_version(const char *version, struct err *err);

/* Returns the cluster's format, which is the lowest of its servers' formats,
 * but at least FORMAT_OLDEST. If @r lists no servers, it returns this program's
 * format. */
uint32_t format_of_cluster(const struct meta_registry *r);

#endif
