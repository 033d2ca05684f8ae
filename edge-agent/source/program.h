/* program.h: runs a shell command, and adds its standard output to a set of
 * lines.
 *
 * The command runs as the agent's user, in a process group of its own, with the
 * agent's standard error. When it has exited and its output is closed, what is
 * left of that group is killed. So is the group if the agent is killed.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_PROGRAM_H
#define GODWIT_EDGE_PROGRAM_H

#include <stdint.h>

struct line_stream;
struct lines;
struct loop;
struct program;

#define PROGRAM_RESTART_MS 5000
/* A command on a timer gets SIGTERM after its interval, but not before this. */
#define PROGRAM_PATIENCE_MS (60 * 1000)
#define PROGRAM_GRACE_MS 5000 /* from then until SIGKILL */

/* With @every_ms the command is started at that interval, one run at a time.
 * With 0 it should run for ever, and is started at most every
 * PROGRAM_RESTART_MS. @name is for the log. @lines must outlive the program. */
struct program *program_new(struct loop *loop, struct lines *lines,
                            const char *name, const char *command,
                            uint64_t every_ms);
/* Returns the output of the present run. It is not open between runs. */
struct line_stream *program_output(struct program *p);
/* Sends SIGTERM to the command. The caller then drains its output. */
void program_stop(struct program *p);
/* Call after program_stop. Takes the output so far, and kills a command that
 * still has it open. Accepts NULL. */
void program_free(struct program *p);
/* Returns why the last run failed, or NULL. A command that should run for ever
 * has recovered once it has written a line, or has run for
 * PROGRAM_PATIENCE_MS. */
const char *program_outage(const struct program *p);

#endif
