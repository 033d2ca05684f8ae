#include "store/mirror/part_action.h"

enum part_action part_action_of(const struct part_facts *f)
{
    if (f->resumes) {
        return PART_RESUME;
    }
    if (f->switching) {
        return PART_AWAIT_JOURNAL;
    }
    if (!f->faulty && !f->outgrown && !f->erased) {
        return f->journal_full ? PART_NEXT_JOURNAL : PART_REST;
    }
    if (f->faulty && f->large && !f->announced) {
        return PART_ANNOUNCE;
    }
    if (f->backs_off) {
        return PART_POSTPONE;
    }
    if (f->brief && f->large) {
        return f->journal_full ? PART_BRIDGE_JOURNAL : PART_POSTPONE;
    }
    return PART_RENEW;
}
