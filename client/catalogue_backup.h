/* catalogue_backup.h: fetches a backup of a Godwit store's catalogue.
 *
 * Only the client knows whether the file was written, flushed and found intact.
 * So the server counts this backup only once the client has confirmed it.
 *
 * Threads: the rules of s3_client.h apply.
 */
#ifndef GODWIT_CLIENT_CATALOGUE_BACKUP_H
#define GODWIT_CLIENT_CATALOGUE_BACKUP_H

#include "client/s3_client.h"

/* Streams a new backup to @sink, without retries. Gives *@mark, which names the
 * backup and which the caller frees. */
int catalogue_backup_fetch(struct s3_client *c, s3_sink_fn *sink, void *arg,
                           char **mark, struct err *err);
/* Tells the store that the backup with this @mark is safely kept. */
int catalogue_backup_confirm(struct s3_client *c, const char *mark,
                             struct err *err);

#endif
