/* policy_handover.h: what becomes of a device's policy when it enrols anew.
 *
 * The device tells the new store what it has redacted and kept
 * (fleet/former_policy.h), and its operator which settings have ended.
 *
 * Threads: one.
 */
#ifndef GODWIT_EDGE_POLICY_HANDOVER_H
#define GODWIT_EDGE_POLICY_HANDOVER_H

struct device_id;
struct json_writer;
struct policy_handover;

/* Returns NULL if the device in @data has no identity. The other functions then
 * do nothing. */
struct policy_handover *policy_handover_new(const char *data);
void policy_handover_free(struct policy_handover *h);

/* Adds a member to the request to enrol, if the device redacts anything. */
void policy_handover_ask(const struct policy_handover *h,
                         struct json_writer *w);
/* Logs the settings that the enrolment @next does not have. */
void policy_handover_warn(const struct policy_handover *h,
                          const struct device_id *next);
/* Call it once the enrolment @next is saved. It removes a policy that another
 * CA has signed, which the next start could not tell from a damaged one. */
void policy_handover_end(const struct policy_handover *h, const char *data,
                         const struct device_id *next);

#endif
