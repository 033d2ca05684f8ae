/* audit_request.h: what the audit log is told of requests.
 *
 * Every answer passes audit_reply, which makes an entry (audit.h) of the
 * decision if the level asks for it: the store's level, or that of the bucket's
 * policy for the key (policy/store_policy.h) when it is stricter.
 *
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_AUDIT_REQUEST_H
#define GODWIT_GATEWAY_AUDIT_REQUEST_H

#include <stdbool.h>
#include <stdint.h>

struct audit_settings;
struct err;
struct request;

/* There is an answer. Once for a request. */
void audit_reply(struct request *r);
/* One of several keys of a request was decided on, by r->rule. */
void audit_key(struct request *r, const char *operation, const char *bucket,
               const char *key, uint64_t version, bool denied);
/* Logs, at every level, a change of configuration that @r has made without an
 * audited command in its name (meta/command/command_table.h). Call it after the
 * change. It waits for the entry; if the log cannot be written now, the entry
 * stays in the buffer. @detail has words of the form name=value. */
void audit_change(struct request *r, const char *operation, const char *detail);
/* Changes the store's settings from @read to @set, and obeys them at once.
 * Waits. Returns ERR_PRECONDITION if the store no longer has @read. */
int audit_set(struct request *r, const struct audit_settings *read,
              const struct audit_settings *set, struct err *err);

/* Returns true if no valid signature says who has sent @r. */
bool audit_is_stranger(const struct request *r);
/* Returns how long the reply to @r waits for logs that are behind
 * (store/logs/log_pressure.h). */
uint64_t audit_reply_delay_ms(const struct request *r);

#endif
