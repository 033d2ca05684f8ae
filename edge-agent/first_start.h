/* first_start.h: a device enrols itself with the code in its settings.
 *
 * If that fails at first, a child process keeps asking, while the agent takes
 * objects if it has recipients of its own. Once the cluster has agreed, the
 * agent stops, completes the enrolment, and starts again. Every attempt uses
 * the same key, so the cluster creates one device.
 *
 * Threads: call it before any other thread exists.
 */
#ifndef GODWIT_EDGE_FIRST_START_H
#define GODWIT_EDGE_FIRST_START_H

struct agent_config;
struct err;

/* Like agent_run, but enrols a device that has a code and no identity. */
int first_start_run(const struct agent_config *c, struct err *err);

#endif
