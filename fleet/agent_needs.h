/* agent_needs.h: which agent each field of a device's policy needs.
 *
 * Devices lag for years, so the gateway serves the agents of every release. An
 * agent refuses a whole policy that has a field it does not know, and goes on
 * with its previous one. One table in agent_needs.c gives the first release of
 * each field. It decides whether a policy is refused for a device, whether its
 * deliveries are held back, and whether the alarm is raised.
 *
 * A release is named by its version, such as "0.5.0". An empty name stands for
 * an agent of which nothing is known, and such an agent lacks nothing.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_FLEET_AGENT_NEEDS_H
#define GODWIT_FLEET_AGENT_NEEDS_H

#include <stdint.h>

#include "fleet/release.h"

struct agent_release {
    char name[RELEASE_VERSION_MAX + 1];
};

/* Returns the release that the header User-Agent names, which may be NULL.
 * Release 0.2.0 calls itself 0.1.0, and only its reports tell the two apart. */
[[nodiscard]] struct agent_release agent_release_named(const char *user_agent);
/* Returns the newest release that can have sent @user_agent. */
[[nodiscard]] struct agent_release agent_release_at_most(
    const char *user_agent);
/* Returns the release that has sent @user_agent, for a device whose last report
 * the catalogue holds as @stored. That may be NULL. */
[[nodiscard]] struct agent_release agent_release_asking(const char *user_agent,
                                                        const char *stored);
/* Returns the release that sent the report @stored, which may be NULL. */
[[nodiscard]] struct agent_release agent_release_reported(const char *stored);
/* Returns the release on which new keep rules may count. That is an older one
 * while an update is on trial, because the device may still go back. */
[[nodiscard]] struct agent_release agent_release_settled(const char *stored);

/* The better ones come first. */
enum agent_fit : uint8_t {
    AGENT_OBEYS,
    AGENT_DISOBEYS,
    /* It disobeys a policy that redacts or keeps, so it would deliver what must
     * stay on the device. */
    AGENT_LEAKS,
};

struct agent_need {
    /* The newest field that the agent lacks, and its first release. They are
     * static strings, or NULL if the agent obeys. */
    const char *field, *release;
    enum agent_fit fit;
};

/* The format of a message about a need, and its arguments. */
#define AGENT_NEED_FORMAT "%s needs agent %s or newer"
#define AGENT_NEED_ARGS(need) (need).field, (need).release

/* Compares @agent with the JSON object @policy. @redact is what the device's
 * bucket redacts, and may be NULL or empty. */
[[nodiscard]] struct agent_need agent_need_of_policy(struct agent_release agent,
                                                     const char *policy,
                                                     const char *redact);
/* Does the same for the signed policy in a device's @settings. */
[[nodiscard]] struct agent_need agent_need_of_settings(
    struct agent_release agent, const char *settings);

/* Returns the oldest release whose deliveries a device with these @settings may
 * make, as a static string, or NULL if every agent may deliver. */
[[nodiscard]] const char *agent_least_to_deliver(const char *settings);

#endif
