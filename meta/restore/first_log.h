/* first_log.h: the Raft files with which a restored partition begins.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_FIRST_LOG_H
#define GODWIT_META_FIRST_LOG_H

#include <stdint.h>

struct err;

/* Writes into @dir a snapshot at @index, with @server as the only voter, and an
 * empty log that follows it. */
int first_log_write(const char *dir, uint64_t index, uint32_t server,
                    const char *address, struct err *err);

#endif
