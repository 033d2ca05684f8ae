/* command_master_key.h: commands on master keys, and on the root key that
 * encrypts them.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_MASTER_KEY_H
#define GODWIT_META_COMMAND_MASTER_KEY_H

#include "meta/command/command.h"

/* Adds version @number of the master key @name; versions count from 1. @wrapped
 * is the master key, encrypted with the root key. The command fails with:
 * - ERR_EXISTS if that version exists;
 * - ERR_NOT_FOUND if the previous version does not exist;
 * - ERR_LIMIT if there are too many master keys;
 * - ERR_PRECONDITION if the master key is disabled. */
struct command_master_key_put {
    struct command_bytes name, wrapped;
    uint32_t number;
    uint64_t time_ms;
};
FIELD_LIST(master_key_put,
           FIELD_TEXT(name, 1, META_MASTER_NAME_MAX, .role = AS_NAME),
           FIELD_U32(number, 1, UINT32_MAX),
           FIELD_BLOB(wrapped, 0, META_MASTER_WRAPPED_MAX), FIELD_TIME(time_ms))

/* Disables or enables all versions of the master key @name. Fails with
 * ERR_NOT_FOUND if there is no such master key. */
struct command_master_key_state {
    struct command_bytes name;
    bool disabled;
};
FIELD_LIST(master_key_state,
           FIELD_TEXT(name, 1, META_MASTER_NAME_MAX, .role = AS_NAME),
           FIELD_BOOL(disabled))

struct command_rewrapped {
    struct command_bytes name, wrapped;
    uint32_t number;
};
FIELD_LIST(rewrapped, FIELD_TEXT(name, 1, META_MASTER_NAME_MAX),
           FIELD_U32(number, 0, UINT32_MAX),
           FIELD_BLOB(wrapped, 0, META_MASTER_WRAPPED_MAX))

/* Replaces the root key, which encrypts the master keys. @from and @to are the
 * fingerprints of the old and the new root key. @keys must hold all master
 * keys, encrypted with the new root key. Afterwards, adding a master key that
 * is encrypted with any other root key fails with ERR_MISMATCH.
 *
 * The proposer must first send the new root key to all servers that are listed
 * in the cluster's registry. @revision is the revision of the registry that the
 * proposer used for this. It is 0 on a standalone server. Fails with
 * ERR_PRECONDITION if the master keys, the registry or the root key have
 * changed meanwhile. */
struct command_root_key {
    const uint8_t *from, *to;
    uint64_t revision, time_ms;
    struct command_list keys; /* of struct command_rewrapped */
};
FIELD_LIST(root_key, FIELD_ID(from, META_ROOT_MARK),
           FIELD_ID(to, META_ROOT_MARK), FIELD_U64(revision, FIELD_ANY),
           FIELD_TIME(time_ms),
           FIELD_ITEMS(keys, rewrapped, 0, META_MASTER_KEYS_MAX))

#endif
