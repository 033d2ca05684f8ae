/* keep_support.h: whether a device is meant to keep recordings, and can.
 *
 * An older agent refuses a policy with keep rules, and goes on delivering all
 * that it gets. So the cluster must know such agents.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_FLEET_KEEP_SUPPORT_H
#define GODWIT_FLEET_KEEP_SUPPORT_H

#include <stdbool.h>

/* The metadata that gives the period of an object that was kept. */
#define KEEP_RECORDED "godwit-recorded"
#define KEEP_RECORDED_MAX 64 /* bytes of its value: two times */

#define KEEP_AGENT_TOO_OLD                                                \
    "the device's policy keeps recordings, but its agent is too old for " \
    "that: update the agent"

enum keep_support {
    KEEP_SUPPORT_UNKNOWN, /* the device has not reported yet */
    KEEP_SUPPORT_MISSING,
    KEEP_SUPPORT_PRESENT,
};

/* @report is the device's last one, or NULL. */
enum keep_support keep_support_of(const char *report);
/* Returns true if the header User-Agent, which may be NULL, names a release
 * that cannot keep. An agent may deliver before its first report. */
bool keep_agent_is_too_old(const char *user_agent);

enum keep_field {
    KEEP_FIELD_ABSENT,
    KEEP_FIELD_EMPTY, /* older agents refuse even this */
    KEEP_FIELD_RULES,
};

enum keep_field keep_field_of(const char *policy);
/* Returns true if a keep rule declares the times of its clips. Agents without
 * KEEP_TIMES_ABLE refuse such a policy. */
bool keep_declares_times(const char *policy);
bool keep_times_are_wanted(const char *settings);
bool keep_times_are_supported(const char *report);
/* Returns true if the policy in a device's @settings has keep rules. */
bool keep_is_wanted(const char *settings);

#endif
