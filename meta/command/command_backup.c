#include "meta/command/command_backup.h"

#include "meta/command/command_internal.h"

void command_backup_made(struct buf *out, uint64_t entry, uint64_t made_ms)
{
    command_put_head(out, COMMAND_BACKUP_MADE);
    put_u64(out, entry);
    put_u64(out, made_ms);
}

void decode_backup(struct decoder *d, struct command *c)
{
    decode_note(d, "entry");
    c->upto = get_u64(&d->r);
    decode_time(d, c);
}
