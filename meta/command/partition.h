/* partition.h: maps keys and ids to the partitions of the catalogue.
 *
 * A catalogue consists of one or more Raft groups, called partitions, each with
 * its own log, database and leader. Partition 0 holds the authoritative bucket
 * records, and everything else that is not an object. The formula below gives
 * the partition that holds a key's versions, uploads, parts, bodies and
 * garbage. A key never moves, because the number of partitions is fixed when
 * the catalogue is created.
 *
 *     partition = crc64nvme(bucket "/" key) mod partitions
 *
 * The records of edge devices are stored in partition 0 too. The other
 * partitions know only which devices are revoked, and accept uploads from all
 * other devices. They keep no copies of the device records, because a device's
 * upload could reach a partition before the copy of its record does. The
 * partition would then refuse a valid upload, and a device never retries a
 * refused upload.
 *
 * The ids of bodies and of garbage hold their partition number in bits 54..61,
 * and upload ids hold that number in their first byte. A lookup by id therefore
 * goes straight to the right partition.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_PARTITION_H
#define GODWIT_META_PARTITION_H

#include <stddef.h>
#include <stdint.h>

#define META_PARTITIONS_MAX 256

/* Returns the key's partition, from 0 to @count - 1. */
unsigned partition_of_key(const void *bucket, size_t bucket_len,
                          const void *key, size_t key_len, unsigned count);

/* partition_mark stores a partition number in the high bits of @id. The id must
 * be below 2^54. partition_of_id returns the partition number, and
 * partition_unmark returns the id without that number. */
uint64_t partition_mark(uint64_t id, unsigned partition);
unsigned partition_of_id(uint64_t id);
uint64_t partition_unmark(uint64_t id);

#endif
