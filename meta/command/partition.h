/* partition.h: maps keys and ids to the partitions of the catalogue.
 *
 * A catalogue consists of one or more Raft groups, called partitions, each with
 * its own log, database and leader. Partition 0 holds everything other than
 * objects, including the authoritative bucket records. A key's versions,
 * uploads, parts, bodies and garbage are in the partition given below. That
 * never changes, because the count is fixed when the catalogue is created.
 *
 *     partition = crc64nvme(bucket "/" key) mod partitions
 *
 * Devices are in partition 0 too; the others know only which devices are
 * revoked. They have no copies of the devices, because a late copy would make
 * them refuse a delivery, which a device never repeats.
 *
 * Body and garbage ids hold their partition in bits 54..61, and upload ids in
 * their first byte, so a lookup by id needs no search.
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

/* These add a partition number to an @id below 2^54, extract it, and remove
 * it. */
uint64_t partition_mark(uint64_t id, unsigned partition);
unsigned partition_of_id(uint64_t id);
uint64_t partition_unmark(uint64_t id);

#endif
