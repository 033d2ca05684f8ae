/* backup_root.h: chooses the root key that encrypts a stopped server's backup.
 *
 * It is the one that the catalogue uses, as on a running server. With any other
 * key, the operator's copy of the root key would not open the backup.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_BACKUP_ROOT_H
#define GODWIT_META_BACKUP_ROOT_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta_db;
struct meta_master_key;
struct root_keys;

struct backup_root {
    const struct root_keys *given; /* at least one */
    const char *source;            /* of @given, for the message */
    bool (*wraps)(const uint8_t *root, const struct meta_master_key *master);
    const uint8_t *chosen; /* Output: one of @given. */
};

/* Returns ERR_MISMATCH if the first partition @db uses none of the keys. */
int backup_root_choose(struct backup_root *root, struct meta_db *db,
                       struct err *err);

#endif
