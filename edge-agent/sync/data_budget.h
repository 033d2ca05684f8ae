/* data_budget.h: limits a device's traffic by day and by month.
 *
 * Days and months are those of UTC. The last part of each budget is reserved
 * for objects of a high priority. When a budget is used up, no object is sent.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_EDGE_DATA_BUDGET_H
#define GODWIT_EDGE_DATA_BUDGET_H

#include <stdint.h>

#include "edge-agent/link/device_id.h"
#include "fleet/edge_policy.h"

#define DATA_BUDGET_USED_UP EDGE_CLASSES /* above every priority */

/* Begins a new day or month in @used if @now_ms is in one. */
void data_budget_turn(struct data_used *used, uint64_t now_ms);

/* What may be sent now. */
struct data_allowance {
    uint8_t priority_min; /* 0: any object; or DATA_BUDGET_USED_UP */
    uint64_t bytes;       /* until that changes; UINT64_MAX without a budget */
};
struct data_allowance data_budget_allows(const struct edge_data_budget *b,
                                         const struct data_used *used);
/* The same while an ordinary request of @wanted bytes is next. The reserve
 * begins as soon as that request would reach into it. */
struct data_allowance data_budget_allows_before(
    const struct edge_data_budget *b, const struct data_used *used,
    uint64_t wanted);
/* Returns true if a new day or month will have room for a request of @bytes,
 * beside the reports. */
bool data_budget_will_fit(const struct edge_data_budget *b, uint64_t bytes);

/* Returns how many bytes an update may use now. It gets only the first half of
 * each budget, so that it cannot crowd out the objects that come later. */
uint64_t data_budget_spare(const struct edge_data_budget *b,
                           const struct data_used *used);

/* Returns how many bytes may be counted before the count must be saved, which
 * is the most that a kill can add to the budget. */
uint64_t data_budget_step(const struct edge_data_budget *b);

#endif
