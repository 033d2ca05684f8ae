#include "meta/tables/usage/meta_limit_plan.h"

#include "meta/command/partition.h"

static uint64_t sum_used(const struct meta_share *shares, unsigned count,
                         int quota)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < count; i++) {
        sum = meta_amount_add(sum, shares[i].used[quota]);
    }
    return sum;
}

bool limit_fits(uint64_t limit, const struct meta_share *shares, unsigned count,
                int quota, uint64_t amount)
{
    return limit == 0 || amount == 0 ||
           meta_amount_add(sum_used(shares, count, quota), amount) <= limit;
}

void limit_targets(uint64_t limit, const struct meta_share *shares,
                   unsigned count, int quota, const struct limit_need *need,
                   uint64_t *target)
{
    uint64_t used = sum_used(shares, count, quota);
    uint64_t room = used < limit ? limit - used : 0;
    uint64_t asked = need->amount[quota] <= room ? need->amount[quota] : 0;
    uint64_t each = (room - asked) / count;

    for (unsigned i = 0; i < count; i++) {
        if (limit == 0 || count == 1) {
            target[i] = limit == 0 ? META_UNLIMITED : limit;
        } else if (used > limit) {
            target[i] = 0;
        } else {
            target[i] = shares[i].used[quota] + each +
                        (i == need->partition ? room - each * count : 0);
        }
    }
}

void limit_grant(uint64_t limit, const uint64_t *held, unsigned count,
                 unsigned first, uint64_t *target)
{
    uint64_t sum = 0;

    if (limit == 0 || count == 1) {
        return;
    }
    for (unsigned i = 0; i < count; i++) {
        sum = meta_amount_add(sum, held[i]);
    }
    for (unsigned n = 0; n < count; n++) {
        unsigned i = (first + n) % count;
        uint64_t more = target[i] > held[i] ? target[i] - held[i] : 0;
        if (sum > limit) {
            target[i] = 0;
        } else {
            more = more < limit - sum ? more : limit - sum;
            target[i] = held[i] + more;
            sum += more;
        }
    }
}

bool limit_is_uneven(uint64_t limit, const struct meta_share *shares,
                     unsigned count, int quota)
{
    static const struct limit_need nothing;
    uint64_t target[META_PARTITIONS_MAX];
    uint64_t used = sum_used(shares, count, quota), held = 0;

    limit_targets(limit, shares, count, quota, &nothing, target);
    for (unsigned i = 0; i < count; i++) {
        uint64_t allowed = shares[i].allowed[quota];
        uint64_t own = shares[i].used[quota];
        if (limit == 0 || count == 1 || used > limit) {
            if (allowed != target[i]) {
                return true;
            }
        } else if (allowed < own + (limit - used) / count / 2) {
            return true;
        } else {
            held = meta_amount_add(held, allowed);
        }
    }
    return held > limit;
}
