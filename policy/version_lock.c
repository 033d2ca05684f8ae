#include "policy/version_lock.h"

#include "base/number.h"

static uint64_t if_after(uint64_t time_ms, uint64_t limit_ms)
{
    return time_ms > limit_ms ? time_ms : 0;
}

struct version_lock version_lock_union(struct version_lock a,
                                       struct version_lock b)
{
    return (struct version_lock){
        .hold = a.hold || b.hold,
        .compliance_ms = larger_u64(a.compliance_ms, b.compliance_ms),
        .governance_ms = larger_u64(a.governance_ms, b.governance_ms)};
}

struct version_lock version_lock_beyond(struct version_lock a,
                                        struct version_lock b, uint64_t now_ms)
{
    uint64_t strict_ms = larger_u64(b.compliance_ms, now_ms);

    return (struct version_lock){
        .hold = a.hold && !b.hold,
        .compliance_ms = if_after(a.compliance_ms, strict_ms),
        .governance_ms =
            if_after(a.governance_ms, larger_u64(b.governance_ms, strict_ms))};
}

bool version_lock_exceeds(struct version_lock a, struct version_lock b,
                          uint64_t now_ms)
{
    struct version_lock more = version_lock_beyond(a, b, now_ms);

    return more.hold || more.compliance_ms != 0 || more.governance_ms != 0;
}

uint64_t version_lock_until(struct version_lock l, bool bypass, uint64_t now_ms)
{
    return if_after(larger_u64(l.compliance_ms, bypass ? 0 : l.governance_ms),
                    now_ms);
}

bool version_lock_differs(struct version_lock a, struct version_lock b,
                          uint64_t now_ms)
{
    return version_lock_exceeds(a, b, now_ms) ||
           version_lock_exceeds(b, a, now_ms);
}
