/* command_audit.h: commands of the audit log (audit_entry.h).
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_AUDIT_H
#define GODWIT_META_COMMAND_AUDIT_H

#include "meta/command/command.h"

struct command_draft {
    struct command_bytes draft;
};
bool command_draft_is_valid(const void *draft);
FIELD_LIST(draft, FIELD_BLOB(draft, 0, AUDIT_DRAFT_MAX,
                             .valid = command_draft_is_valid))
/* Appends the encoding of @e as a struct command_draft. */
void command_audit_draft(struct buf *out, const struct audit_entry *e);

/* Appends entries to the audit log. The catalogue adds their numbers, times and
 * hashes. If @set is true, the command also changes the audit settings, and
 * records this change in the log. With the option `replaces`, it fails with
 * ERR_PRECONDITION unless that is the digest of the stored settings. */
struct command_audit_append {
    bool set;
    struct audit_settings settings;
    struct command_list drafts; /* of struct command_draft */
};
FIELD_LIST(audit_append, FIELD_BOOL(set), FIELD_IF(set, true),
           FIELD_U8(settings.level, 0, AUDIT_LEVELS - 1), FIELD_IF(set, true),
           FIELD_BOOL(settings.hash_keys), FIELD_IF(set, true),
           FIELD_U64(settings.keep_ms, FIELD_SIGNED),
           FIELD_ITEMS(drafts, draft, 0, META_AUDIT_BATCH_MAX))

/* Writes the option `replaces` for @set to @digest, which has DIGEST_MAX bytes.
 */
void command_audit_digest(const struct audit_settings *set, uint8_t *digest);

/* Stores a signed checkpoint of the audit log. The command also drops expired
 * entries from the start of the log, but only up to a checkpoint. The catalogue
 * does not check the signature; that is left to whoever verifies the log. Fails
 * with ERR_PRECONDITION if the entry that it names is missing or has a
 * different hash. */
struct command_audit_checkpoint {
    struct audit_checkpoint point;
};
FIELD_LIST(audit_checkpoint, FIELD_U64(point.number, 1, INT64_MAX),
           FIELD_U64(point.clock_ms, FIELD_SIGNED),
           FIELD_U32(point.server, 0, UINT32_MAX), FIELD_ARRAY(point.hash),
           FIELD_ARRAY(point.key), FIELD_ARRAY(point.signature))

#endif
