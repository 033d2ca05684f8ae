#include "meta/tables/audit/command_audit.h"

bool command_draft_is_valid(const void *draft)
{
    const struct command_bytes *bytes = draft;
    struct audit_entry e;

    return audit_draft_read(bytes->p, bytes->len, &e, NULL) == 0;
}

void command_audit_draft(struct buf *out, const struct audit_entry *e)
{
    size_t at = out->len;

    put_u32(out, 0);
    audit_draft_put(out, e);
    store_u32(out->data + at, (uint32_t)(out->len - at - 4));
}
