/* part_record.h: records checksums of what a download writes to its part file.
 *
 * A power cut can leave a part file with its full length, but with wrong bytes.
 * If the object has no checksum, only this record can show that.
 *
 * The record is a file beside the part file, and is named like one. Each entry
 * has 16 bytes: a length, and the CRC64NVME of that many bytes from the start
 * of the part file, both as in base/wire.h. The lengths ascend. Neither file is
 * synced, because an entry counts only if the bytes on the disk fit it. If the
 * record cannot be written, the next run only downloads more.
 *
 * Threads: one, which holds the lock of the part file.
 */
#ifndef GODWIT_CLI_PART_RECORD_H
#define GODWIT_CLI_PART_RECORD_H

#include <stddef.h>
#include <stdint.h>

/* A killed download loses at most this much, and a smaller one that succeeds
 * never creates the file. */
#define PART_RECORD_STEP_BYTES ((uint64_t)4 << 20)

struct part_record {
    char *path;          /* NULL: nothing is recorded */
    uint64_t bytes, crc; /* of the part file so far */
    uint64_t recorded;   /* the length in the last entry */
};

/* Sets @r->bytes to the longest start of the part file @fd that the record
 * proves, and drops the entries after it. */
void part_record_verify(struct part_record *r, int fd);
/* Notes that these bytes were appended to the part file. */
void part_record_add(struct part_record *r, const void *p, size_t len);
/* Records all that was added, for a download that ends early. */
void part_record_flush(struct part_record *r);
void part_record_remove(const struct part_record *r);

#endif
