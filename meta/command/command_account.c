#include "meta/command/command_account.h"

#include "meta/command/command_internal.h"

void command_account_terms(struct buf *out, const char *name,
                           const struct meta_account *account,
                           enum command_account_mode mode)
{
    command_put_head(out, COMMAND_ACCOUNT_TERMS);
    put_text(out, name);
    put_u8(out, (uint8_t)account->kind);
    put_u64(out, account->epoch);
    put_u8(out, (uint8_t)mode);
}

/* The kind goes into @number, the epoch into @revision, the mode into @flags.
 */
void decode_account_terms(struct decoder *d, struct command *c)
{
    c->name = decode_text(d, "name", 1, META_USER_MAX, false);
    decode_note(d, "kind, epoch or mode");
    c->number = get_u8(&d->r);
    c->revision = get_u64(&d->r);
    c->flags = get_u8(&d->r);
    if (c->number >= META_ACCOUNT_KINDS || c->revision > INT64_MAX ||
        c->flags >= COMMAND_ACCOUNT_MODES) {
        wire_fail(&d->r);
    }
}
