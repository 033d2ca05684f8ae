/* sync_update.h: downloads an update of the agent, and proves one on trial.
 *
 * The answer to each report says what the cluster offers. A release that the
 * owner has signed is fetched in pieces (sync_download.h), each of which is on
 * the disk before the next is requested. Then the agent stops itself, and the
 * launcher (edge-agent/update/launcher.h) starts the new program. An offer that
 * failed is not tried again until the operator repeats it.
 *
 * Without s->update, updates are off and these functions do nothing.
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SYNC_UPDATE_H
#define GODWIT_EDGE_SYNC_UPDATE_H

#include <stdbool.h>
#include <stdint.h>

struct agent_config;
struct flight;
struct http_head;
struct json_writer;
struct sync;
struct sync_update;

/* Keeps what @c points to. Release the result with free. */
struct sync_update *sync_update_new(struct sync *s,
                                    const struct agent_config *c);

/* Returns the version of the running update, or else the program's own. */
const char *sync_update_version(const struct sync *s);
/* Returns false during a trial, unless the device keeps recordings already. The
 * previous agent may refuse to start on the data of a device that does. */
bool sync_update_may_keep(const struct sync *s);
bool sync_update_is_on_trial(const struct sync *s);
/* Writes members of the status. */
void sync_update_put(const struct sync *s, struct json_writer *w);
/* Call it with the answer to each report that the cluster has accepted. */
void sync_update_reported(struct sync *s, const struct http_head *head);
/* Keeps the running update, or the new sources, once their trial is passed. */
void sync_update_prove(struct sync *s);
/* Requests the next piece if one is due. @busy: objects may be waiting. */
bool sync_update_start(struct flight *f, bool busy);
/* Returns when there may be something to do (clock_mono_ms), or UINT64_MAX. */
uint64_t sync_update_due(const struct sync *s);

#endif
