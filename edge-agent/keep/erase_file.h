/* erase_file.h: loads and saves DATA/erasures (docs/internals/DISK.md).
 *
 * The cluster sends its own erasures again, but not those that the device has
 * inherited from a former enrolment. So a damaged file stays, as
 * DATA/erasures.damaged, and is reported until somebody removes it.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_ERASE_FILE_H
#define GODWIT_EDGE_ERASE_FILE_H

#include <stdbool.h>

struct erase_list;
struct err;
struct json_writer;

/* Fills the empty @list. A missing or damaged file is no error, and damage
 * matters only if the device @has_recordings. */
int erase_file_load(const char *data, bool has_recordings,
                    struct erase_list *list, struct err *err);
int erase_file_save(const char *data, const struct erase_list *list,
                    struct err *err);
/* Writes the member "erasures_damaged" while a damaged file is there. */
void erase_file_status(const char *data, struct json_writer *w);

#endif
