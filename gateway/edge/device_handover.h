/* device_handover.h: the record of a device that changes hands, and the moves
 * that must not do without that (fleet/handover.h).
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_DEVICE_HANDOVER_H
#define GODWIT_GATEWAY_DEVICE_HANDOVER_H

#include "fleet/handover.h"

struct buf;
struct device_row;
struct err;
struct json_node;
struct meta_device;
struct meta_device_group;
struct meta_order;
struct request;
struct store;

[[nodiscard]] enum handover_state device_handover_state(
    const struct meta_device *d);
/* Returns ERR_PRECONDITION if @d has an order that it has not confirmed. */
[[nodiscard]] int device_handover_validate_idle(const struct meta_device *d,
                                                struct err *err);

/* Validates the signed @order, and fills the zeroed @out with what @d becomes
 * by it in the group @g. The device's policy is still the old one there. */
[[nodiscard]] int device_handover_row(struct store *store,
                                      const struct meta_device *d,
                                      const struct meta_device_group *g,
                                      const char *order, const char *signature,
                                      uint64_t time_ms, struct device_row *out,
                                      struct err *err);
/* Returns ERR_PRECONDITION if @d would give its data to its former owner as a
 * member of @g, unless it changes hands. */
[[nodiscard]] int device_handover_validate_move(
    struct store *store, const struct meta_device *d,
    const struct meta_device_group *g, struct err *err);

/* Gives the former places of @old to the @row that replaces it. */
void device_handover_inherit(const struct meta_device *old,
                             struct device_row *row);
/* Ends the rights of @d at its former places if a new enrolment, or its new
 * @report, shows them to be needless, and updates @d. @report may be NULL. */
[[nodiscard]] int device_handover_settle(struct request *r,
                                         struct meta_device *d,
                                         const struct json_node *report,
                                         struct err *err);
/* Appends the settings of @d for the agent that has asked. One that knows no
 * orders gets no policy while the data is still its former owner's. */
void device_handover_put_settings(const struct meta_device *d,
                                  const char *user_agent, struct buf *out);

/* As handover_owned_since. */
[[nodiscard]] uint64_t device_handover_owned_since(const struct meta_device *d);
/* Returns true if @d reports that it has recordings of a former owner. */
[[nodiscard]] bool device_handover_keeps_former(const struct meta_device *d);
/* Returns true if @d is not to get @o yet, because only its confirmation will
 * tell what @o may cover. */
[[nodiscard]] bool device_handover_defers(const struct meta_device *d,
                                          const struct meta_order *o);
/* Limits @o to what it may cover of @d (handover_reach). Returns true if that
 * changes its period. */
bool device_handover_narrow(const struct meta_device *d, struct meta_order *o);
/* Returns false if @d has no former places. Otherwise it fills the zeroed @row
 * and @report with what its present owner may see of it. */
[[nodiscard]] bool device_handover_conceal(const struct meta_device *d,
                                           struct device_row *row,
                                           struct buf *report);

/* Returns true if @fn does so for a former place of @d. */
[[nodiscard]] bool device_handover_any_former(const struct meta_device *d,
                                              bool (*fn)(const void *arg,
                                                         const char *bucket,
                                                         const char *prefix),
                                              const void *arg);

#endif
