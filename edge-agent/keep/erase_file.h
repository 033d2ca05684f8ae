/* erase_file.h: loads and saves DATA/erasures.
 *
 * The cluster sends its own erasures again, but not those that the device has
 * inherited from a former enrolment. So a damaged file stays, as
 * DATA/erasures.damaged, and is reported until somebody removes it.
 *
 * The file is replaced as a whole. It holds "GWER", the version 1 (u32), two
 * u16 counts, the rules, the erasures, and the CRC32C of everything before it.
 * Each entry begins with a selector: u8 kind (0 prefix, 1 key, 2 delivered, 3
 * subject, 4 pattern), u16 length or shape, and 16 bytes of digest. A rule adds
 * u64 minimum, u64 maximum and u8 hold. An erasure adds u64 id, u64 date, the
 * u32 epoch and u64 time of its arrival, and u8 state (0 pending, 1 locked, 2
 * done, 3 waiting for the first orders). One from a former enrolment has the id
 * 0. One that is done stays for a day, for recordings that arrive late. A
 * damaged file is kept only if the ring has objects.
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
