#include "meta/tables/audit/command_audit.h"

#include "crypto/digest.h"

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

void command_audit_digest(const struct audit_settings *set, uint8_t *digest)
{
    uint8_t bytes[2 + sizeof(uint64_t)] = {set->level, set->hash_keys};

    store_u64(bytes + 2, set->keep_ms);
    digest_of(DIGEST_SHA256, bytes, sizeof bytes, digest);
}
