/* parallel.h: a loop whose turns run in several threads.
 *
 * Threads: it starts its own, and blocks its caller.
 */
#ifndef GODWIT_CLI_PARALLEL_H
#define GODWIT_CLI_PARALLEL_H

#include <stddef.h>

#define PARALLEL_MAX 64 /* threads; more only add connections */

/* Calls @fn once for each index below @count, in up to @threads threads. */
void parallel_each(size_t count, size_t threads,
                   void (*fn)(void *arg, size_t index), void *arg);

#endif
