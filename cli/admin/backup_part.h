/* backup_part.h: the file that holds a backup until it is whole.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLI_BACKUP_PART_H
#define GODWIT_CLI_BACKUP_PART_H

struct err;

/* Creates @path for its owner alone, in the place of a file that an interrupted
 * backup has left. No other backup writes or removes it until the caller closes
 * *@fd. Returns ERR_BUSY if another backup has it. */
int backup_part_claim(const char *path, int *fd, struct err *err);

#endif
