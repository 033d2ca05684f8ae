/* meta_folder.h: reads the folders in which a bucket has deleted versions
 * (command_folder.h).
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_META_META_FOLDER_H
#define GODWIT_META_META_FOLDER_H

#include <stdbool.h>

struct err;
struct meta;

/* Has the partition @one note the folders of @bucket, unless it does already.
 */
int meta_folders_note(struct meta *one, const char *bucket, struct err *err);

/* Sets *@is to whether any partition has noted @folder, whose name has no slash
 * at its end. It reads this server's copy without waiting for a leader. */
int meta_folder_is_noted(struct meta *m, const char *bucket, const char *folder,
                         bool *is, struct err *err);

#endif
