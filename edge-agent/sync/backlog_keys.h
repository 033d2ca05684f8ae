/* backlog_keys.h: the keys that a backlog from before an enrolment is sealed
 * to.
 *
 * An object that was accepted under `--seal cluster` opens only in the store
 * that gave out its key, and the device cannot seal it again. So an enrolment
 * lists the keys of the backlog, asks the store which of them it has, and
 * records the result in the new identity (struct held_keys).
 *
 * Objects that the store cannot open are "stranded". They count as refused, but
 * are never sent and hold up nothing. The next enrolment decides anew.
 *
 * DATA/identity/device.json then has that backlog's held_last_id and held_keys.
 * Each key has an id, a kind (0 unknown, 1 the owner's, 2 a cluster's), the
 * start of its CA's fingerprint as "ca", and "stranded" if the store lacks it.
 * An older agent ignores them.
 *
 * Threads: any, but a spool belongs to one.
 */
#ifndef GODWIT_EDGE_BACKLOG_KEYS_H
#define GODWIT_EDGE_BACKLOG_KEYS_H

#include "edge-agent/link/device_id.h"

struct spool;

/* Lists the keys of the spool in @data, as its present identity knows them.
 * @own are the recipients in the device's own settings. Errors are those of
 * spool_open. */
int backlog_keys_survey(const char *data, const struct config_list *own,
                        struct held_keys *out, struct err *err);
/* Decides which keys of the identity @next are stranded, and returns the number
 * of their objects. @opens lists the keys that the store has, and is NULL if
 * the store did not say. */
uint64_t backlog_keys_resolve(struct device_id *next, const char *opens);

/* At an agent's start, sets the stranded objects of @s aside, with the reason
 * @why, and returns their number. @used are the recipients that it seals to. */
uint64_t backlog_keys_strand(const struct device_id *id,
                             const struct config_list *used, struct spool *s,
                             const char *why);
/* Gives the request headers that tell the store what its own records do not
 * (fleet/key_id.h). That is usually "". The caller frees the text. */
char *backlog_keys_headers(const struct device_id *id,
                           const struct config_list *used, bool has_backlog);

#endif
