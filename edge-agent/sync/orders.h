/* orders.h: the policy that the cluster gave this device (fleet/edge_policy.h).
 *
 * A policy counts when it is signed by the CA that the device was enrolled
 * with, is for this device, and has a higher version than any that counted
 * since it was enrolled: an older one that comes again changes nothing. What
 * does not count is told to the cluster, with the reason, and the one before it
 * goes on.
 *
 *     DATA/policy.json   {"number":N,"version":V,"document":"...",
 *                         "signature":"<base64>"}
 *
 * is the one that counts; it is checked again at each start. Of another number
 * of the device it is of no account. DATA/policy-copy.json has the same bytes,
 * and a start repairs either file from the other.
 *
 * The policy is all that a device takes from later settings. It keeps the
 * recipients, seal mode, names setting, bucket and prefix of its enrolment,
 * unless it changes hands (sync_handover.h).
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_ORDERS_H
#define GODWIT_EDGE_ORDERS_H

#include <stdbool.h>
#include <stdint.h>

#include "fleet/edge_policy.h"

struct buf;
struct device_id;
struct err;
struct json_writer;
struct intake;
struct orders;

#define ORDERS_LOST                                                     \
    "the saved policy cannot be read, so the agent takes and delivers " \
    "nothing "                                                          \
    "until it has fetched the policy"

/* Read DATA/policy.json and what @id's settings hold, the newest that counts.
 * Copies what it needs of @id. */
struct orders *orders_new(const char *data, const struct device_id *id);
void orders_free(struct orders *o); /* NULL is nothing */

/* Returns true if a policy was saved, but no copy of it can be read. The one of
 * the enrolment must not stand in, because it may redact less. This lasts until
 * orders_take, or until orders_load can read a copy. */
bool orders_lost(const struct orders *o);
void orders_load(struct orders *o);

/* Returns the newest document that is saved or in @id's settings, or "". The
 * caller frees it. */
char *orders_stored_document(const char *data, const struct device_id *id);

/* Removes both copies of the saved policy. */
void orders_remove_saved(const char *data);

/* Settings came (JSON, with a NUL). True: another policy counts from now on. */
bool orders_take(struct orders *o, const struct buf *settings);

/* Tries again to save the policy, which counts even while that fails. */
void orders_save(struct orders *o);

/* What counts; an empty one at first. Until the next orders_take. */
const struct edge_policy *orders_policy(const struct orders *o);
/* Gives its keep rules to the intake. Unless @may_end, earlier ones go on. */
void orders_apply_keep(const struct orders *o, struct intake *in, bool may_end);
/* Returns true if the latest settings say that the device may not delete. */
bool orders_write_only(const struct orders *o);

/* Writes the members "policy_version", "policy_mark" and, when the newest was
 * refused, "policy_error". "settings_ignored" and "settings_error" follow if
 * the server's settings differ from those of the enrolment, and
 * "policy_unsaved" and "policy_unsaved_error" while a restart would undo the
 * policy. */
void orders_report(const struct orders *o, struct json_writer *w);

#endif
