/* watch_file.h: a file below a watched folder, on its way out.
 *
 * No link is followed below the folder: whoever writes there could otherwise
 * have the agent deliver, and delete, files of others.
 *
 * A file that was delivered is deleted in two steps, for a program may have
 * opened it just before. It is renamed to a hidden name, so that nobody else
 * opens it, and deleted later if it is still as it was delivered. The hidden
 * name has its size and time, so a restart in between knows it, too.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_WATCH_FILE_H
#define GODWIT_EDGE_WATCH_FILE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

/* Open the folder that has @name, a path below @root. *@last is the file's name
 * there. Returns -1 and errno on failure. */
int watch_file_folder(const char *root, const char *name, const char **last);
/* Opens the file itself for reading, or returns -1. */
int watch_file_open(const char *root, const char *name);

/* Returns true if a file that had @size bytes at @changed_ns is unchanged as
 * @st, or is what a power cut may have left of it: an earlier state, or
 * nothing. @born_ns is 0 if it is not known. */
bool watch_file_is_remnant(uint64_t size, uint64_t changed_ns,
                           const struct stat *st, uint64_t born_ns);
/* Gives a text that stands for this version of a file below folder number
 * @root. It has no inode number, which on FAT does not outlast a mount. */
char *watch_file_identity(unsigned root, const char *name,
                          const struct stat *st);
/* Returns the time from the birth of the file @last in @dir to its last write,
 * or 0 if that is not known. With "", @dir is the file itself. */
uint64_t watch_file_writing_ms(int dir, const char *last,
                               const struct stat *st);

/* The hidden name of @last, which was delivered as @st; free(). */
char *watch_file_aside(const char *last, const struct stat *st);
/* Returns the part of a hidden name that is the file's own, or NULL if @last is
 * no hidden name. Sets *@same if the file is as it was delivered, or a remnant
 * of that. */
const char *watch_file_was(const char *last, const struct stat *st, bool *same);
/* Gives the path @name as it was before the file got a hidden name. */
char *watch_file_own_name(const char *name, const struct stat *st);
/* Gives the file *@name, whose folder is @dir, its hidden name, and replaces
 * *@name. Returns false and errno if the folder does not allow that. */
bool watch_file_set_aside(int dir, char **name, const struct stat *st);

#endif
