/* apply_backup.h: notes the commands that spoil earlier backups.
 *
 * These functions change no row before the first BACKUP_MADE, so older commands
 * keep their meaning while a cluster has servers that do not know it.
 *
 * Threads: the apply thread.
 */
#ifndef GODWIT_META_APPLY_BACKUP_H
#define GODWIT_META_APPLY_BACKUP_H

#include "meta/apply/apply_step.h"
#include "meta/tables/history/command_backup.h"

int backup_spoil(struct step *s, enum meta_spoiled cause);
/* The command stores a body's bytes anew, which had the manifest @old. */
int backup_see_replaced(struct step *s, const struct command_bytes *to,
                        const uint8_t *old, size_t old_len);
/* The shared chunk @hi, @lo was deleted, and still has its rows. */
int backup_see_deleted(struct step *s, uint64_t hi, uint64_t lo);

#endif
