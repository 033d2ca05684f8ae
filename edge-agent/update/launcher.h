/* launcher.h: chooses which program runs as the agent, and ends failed trials.
 *
 * With updates enabled, the installed program stays as the parent of the agent.
 * So a rollback depends neither on the new program nor on the service manager,
 * which sees one process that never changes. The launcher runs, in this order
 * of preference, the update on trial, the last one that passed its trial, or
 * the installed agent. It skips an update that is damaged, is not signed by a
 * present key, or is not newer than the installed program.
 *
 * supervisor.h says when a trial fails. During its trial a program must write
 * nothing that the previous one cannot read.
 *
 * The launcher restarts a kept update that fails. After SUPERVISOR_STARTS_MAX
 * failures in a row, each within the time of a trial, it runs the installed
 * agent, which can fetch a repair. Only a new trial runs that update again. But
 * if the installed agent fails as soon, the device or its settings are at
 * fault, and the update stays in use.
 *
 * Threads: call it before any other thread exists.
 */
#ifndef GODWIT_EDGE_LAUNCHER_H
#define GODWIT_EDGE_LAUNCHER_H

struct err;
struct update_options;

/* Returns 0 in a process that is to go on as the agent. The launcher itself
 * returns only with an error; otherwise it exits with the agent's status.
 * Updates are started with the arguments @argv. */
int launcher_run(const struct update_options *o, char *const *argv,
                 struct err *err);

#endif
