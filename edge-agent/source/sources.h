/* sources.h: the sources of lines that the agent's options name.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SOURCES_H
#define GODWIT_EDGE_SOURCES_H

#include <stdbool.h>
#include <stdint.h>

struct agent_config;
struct err;
struct intake;
struct loop;
struct outages;
struct sources;
struct unspooled;
struct unspooled_debt;

#define SOURCES_MAX 32 /* each may hold 64 KiB of lines in memory */
#define SOURCE_NAME_MAX 64

/* Call at every start, also without sources, before an object is accepted.
 * Objects go below @place, which is "BUCKET/PREFIX". @config must outlive
 * the sources. Returns ERR_BAD_INPUT with the option's name, or the error of a
 * socket. */
int sources_new(struct loop *loop, struct intake *in, const char *place,
                const struct agent_config *config, struct sources **out,
                struct err *err);
/* Tries again to open the logs whose saved state could not be read. Returns
 * true if any still waits. */
bool sources_open_waiting(struct sources *s);
/* Ends the commands, and stores what was collected, with what the commands and
 * the senders still give within PROGRAM_GRACE_MS. Accepts NULL. */
void sources_free(struct sources *s);

/* Begins a flush: logs, pipes and sockets are read up to their present end. */
void sources_flush(struct sources *s);
/* Stores the lines that the flush is waiting for, and adds what is left to
 * @debt. */
void sources_collect(struct sources *s, struct unspooled_debt *debt);
void sources_backlog(const struct sources *s, struct unspooled *sum);
/* Returns how many lines are only in memory. */
uint64_t sources_waiting(const struct sources *s);
void sources_outages(const struct sources *s, struct outages *out);

#endif
