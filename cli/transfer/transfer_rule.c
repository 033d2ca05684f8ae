#include "cli/transfer/transfer_rule.h"

#include "base/check.h"

enum clobber_step transfer_rule_clobber(struct clobber_facts f)
{
    if (f.key == PRESENCE_UNASKED) {
        /* A look also spares a large transfer that would be refused. */
        return f.honours_condition && f.is_plain_put ? CLOBBER_WRITE
                                                     : CLOBBER_LOOK;
    }
    if (f.key == PRESENCE_PRESENT) {
        return CLOBBER_EXISTS;
    }
    if (f.key == PRESENCE_ABSENT || f.honours_condition) {
        return CLOBBER_WRITE;
    }
    CHECK(f.key == PRESENCE_DENIED);
    /* Most stores obey the condition in a plain PUT, and a drop box depends on
     * that. Many ignore it in a copy or an upload in parts. */
    return f.is_plain_put ? CLOBBER_WRITE_BLINDLY : CLOBBER_REFUSE;
}

enum resume_step transfer_rule_resume(struct resume_facts f)
{
    /* Without an ETag, nothing says that the object is still the same. */
    if (f.part_bytes == 0 || f.part_bytes > f.object_bytes || !f.has_etag) {
        return RESUME_ANEW;
    }
    return f.has_checksum ? RESUME_BY_CHECKSUM : RESUME_BY_RECORD;
}
