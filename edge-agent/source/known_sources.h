/* known_sources.h: tells a source that is down from a mistake in the options.
 *
 * DATA/known-sources lists the paths and addresses that have been opened.
 *
 * It holds up to 512 SHA-256 digests, cut to 8 bytes, the oldest first.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_KNOWN_SOURCES_H
#define GODWIT_EDGE_KNOWN_SOURCES_H

#include <stdbool.h>

/* Takes the outcome of opening @source at the start. Returns true if the agent
 * may run with it, because it has been @opened now or at an earlier start. */
bool known_sources_admit(const char *data, const char *source, bool opened);

/* Returns true only if the list can be read, and names @source. */
[[nodiscard]] bool known_sources_has(const char *data, const char *source);

#endif
