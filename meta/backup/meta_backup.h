/* meta_backup.h: writes and reads a backup of the catalogue as one file.
 *
 * Header (128 bytes):
 *
 *     off  len  field
 *       0    8  "GWCATBAK"
 *       8    4  version: 1 if plain, 2 if sealed (encrypted)
 *      12    4  format of the database (DB_FORMAT)
 *      16   16  id of the cluster
 *      32    8  index of the last log entry applied to the database
 *      40    8  era (meta_era.h)
 *      48    8  creation time, milliseconds since 1970
 *      56    8  n, bytes of the database
 *      64    4  server that made the backup
 *      68    8  version 2: mark of the root key (crypto/root_key.h)
 *      76   32  version 2: salt
 *     108    2  number of this partition
 *     110    2  count of partitions; both are 0 if there is only one
 *     112   12  zero
 *     124    4  CRC32C of bytes 0..123
 *
 * The n bytes of an SQLite database follow. In version 2 they are encrypted in
 * chunks (crypto/seal/chunks.h) with AES-256-GCM and a nonce prefix of zeros.
 * The key is HKDF-SHA256(root key, salt, "godwit catalogue backup 1"). Then
 * comes the trailer (48 bytes):
 *
 *       0    8  "GWCATEND"
 *       8   32  SHA-256 of all bytes before the trailer
 *      40    4  zero
 *      44    4  CRC32C of bytes 0..43
 *
 * A partitioned catalogue repeats all of this for each partition, in order.
 *
 * A file is intact if all checksums match, all partitions are present and
 * nothing follows the last trailer. No root key is needed to check a file, but
 * a sealed backup can be read only with the root key that sealed it. So once
 * that key is destroyed, the backup cannot bring back data that was erased
 * after the backup was made.
 *
 * Threads: only one thread at a time may use a backup.
 */
#ifndef GODWIT_META_BACKUP_META_BACKUP_H
#define GODWIT_META_BACKUP_META_BACKUP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/root_key.h"

struct copy_reach;
struct err;
struct meta;
struct meta_backup;
struct meta_backup_mark;
struct meta_db;
struct meta_readers;

#define META_BACKUP_PLAIN 1
#define META_BACKUP_SEALED 2
#define META_BACKUP_HEAD 128
#define META_BACKUP_TAIL 48
#define META_BACKUP_SALT 32

struct meta_backup_info {
    uint8_t cluster[16];
    uint32_t format;
    uint32_t server;
    uint64_t applied;
    uint64_t era;
    uint64_t made_ms;
    uint64_t size_bytes; /* of the database */
    bool sealed;
    uint8_t mark[ROOT_MARK];
    uint8_t salt[META_BACKUP_SALT];
    uint16_t partition, partitions;
};

/* Uses SQLite to copy the database at @from to the new file @to. The database
 * may be in use. Fails with ERR_FULL, ERR_IO or ERR_CORRUPT.
 *
 * @r is an open catalogue's pool of read connections, or NULL. If meta_leave is
 * called on that catalogue, the copy stops with ERR_CLOSED. If @r is NULL, the
 * copy cannot be interrupted. */
int meta_backup_copy(const char *from, const char *to, struct meta_readers *r,
                     struct err *err);
/* The same for the open database @in, which may be in a read transaction. */
int meta_backup_copy_open(struct meta_db *in, const char *to,
                          struct meta_readers *r, struct err *err);
/* Returns ERR_FULL if the disk of the partition @m has no room for a copy. */
int meta_backup_check_room(struct meta *m, struct err *err);
/* Gets the index of the last Raft log entry that was applied to the database
 * file at @path. */
int meta_backup_applied(const char *path, uint64_t *out, struct err *err);
/* Runs meta_db_check on the database at @path. @r is as in meta_backup_copy. */
int meta_backup_examine(const char *path, struct meta_readers *r,
                        struct err *err);

/* Makes a backup of the database @db. Call meta_backup_read to get the backup's
 * bytes. @db may be in a read transaction. The database is copied to
 * @temp_path, which is unlinked before this returns. @who supplies only the
 * cluster, server and partition fields of the header. @root is the root key
 * (ROOT_KEY bytes) that encrypts the backup, or NULL for no encryption. @r is
 * as in meta_backup_copy. */
int meta_backup_open(struct meta_db *db, const char *temp_path,
                     const struct meta_backup_info *who, const uint8_t *root,
                     struct meta_readers *r, struct meta_backup **out,
                     struct err *err);
/* Like meta_backup_open, but backs up a running catalogue. The backup includes
 * every acknowledged write. Returns ERR_BUSY if another backup is being made,
 * and ERR_FULL if the disk has no space for a copy. It can also fail with
 * ERR_UNAVAILABLE. */
int meta_backup_now(struct meta *m, const uint8_t cluster[16],
                    const uint8_t *root, struct meta_backup **out,
                    struct err *err);
/* Appends @more, the backup of the next partition, to @b, which then owns
 * it. */
void meta_backup_add(struct meta_backup *b, struct meta_backup *more);
uint64_t meta_backup_bytes(const struct meta_backup *b); /* of the whole file */
const struct meta_backup_info *meta_backup_info(const struct meta_backup *b);
/* Says how far all partitions of @b reach (meta_last_backup.h). */
void meta_backup_mark(const struct meta_backup *b,
                      struct meta_backup_mark *out);
/* Reads up to @size bytes; *@n is 0 at the end. May return ERR_IO. */
int meta_backup_read(struct meta_backup *b, void *p, size_t size, size_t *n,
                     struct err *err);
void meta_backup_free(struct meta_backup *b); /* accepts NULL */

/* Writes the whole backup durably to the new file @path, and leaves no file if
 * it fails. Returns ERR_EXISTS if @path exists. */
int meta_backup_save(struct meta_backup *b, const char *path, struct err *err);

/* Renames the complete, durable file @part to @path. Returns ERR_EXISTS if
 * @path exists. */
int meta_backup_name(const char *part, const char *path, struct err *err);

/* Checks that the backup file at @path is intact. If it is not, this returns
 * ERR_CORRUPT, with a message that says whether the file is incomplete, damaged
 * or no backup at all. Returns ERR_VERSION if a newer Godwit wrote the file. It
 * can also fail with ERR_IO or ERR_NOT_FOUND. @out may be NULL. */
int meta_backup_check(const char *path, struct meta_backup_info *out,
                      struct err *err);
/* The same, but the database may have a newer format. */
int meta_backup_check_bytes(const char *path, struct meta_backup_info *out,
                            struct err *err);
/* Does what meta_backup_check does, and also gets how far the partitions after
 * the first reach. @others has META_PARTITIONS_MAX - 1 items. */
int meta_backup_check_reach(const char *path, struct meta_backup_info *out,
                            struct copy_reach *others, struct err *err);
/* Checks that the backup at @path is intact, and writes the database of
 * @partition durably to the new file @db_path. @roots holds the keys to try on
 * an encrypted backup, and may be NULL. If none of the keys decrypts the
 * backup, the function returns ERR_DENIED, but still fills @out with the
 * backup's header. */
int meta_backup_extract(const char *path, unsigned partition,
                        const char *db_path, const struct root_keys *roots,
                        struct meta_backup_info *out, struct err *err);

#endif
