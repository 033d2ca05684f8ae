/* command_account.h: what is known about the name of an account.
 *
 * The record of a name outlives its account, so that the next account of that
 * name gets another epoch, and with it other ids.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_ACCOUNT_H
#define GODWIT_META_COMMAND_ACCOUNT_H

#include "meta/command/command.h"

enum meta_account_kind {
    META_ACCOUNT_UNKNOWN,   /* nobody has said; it is treated as a colleague */
    META_ACCOUNT_TENANT,    /* its policy only restricts it */
    META_ACCOUNT_COLLEAGUE, /* its policy can grant anything in the store */
    META_ACCOUNT_KINDS
};

struct meta_account {
    enum meta_account_kind kind;
    uint64_t epoch; /* tells apart the accounts of one name */
};

enum command_account_mode {
    COMMAND_ACCOUNT_SET,
    COMMAND_ACCOUNT_NEW,  /* ERR_EXISTS if an account has the name */
    COMMAND_ACCOUNT_KEEP, /* does nothing if the name has a record */
    COMMAND_ACCOUNT_MODES
};

struct command_account_terms {
    struct command_bytes name;
    enum meta_account_kind kind;
    uint64_t epoch;
    enum command_account_mode mode;
};
FIELD_LIST(account_terms, FIELD_TEXT(name, 1, META_USER_MAX, .role = AS_NAME),
           FIELD_U8(kind, 0, META_ACCOUNT_KINDS - 1),
           FIELD_U64(epoch, FIELD_SIGNED),
           FIELD_U8(mode, 0, COMMAND_ACCOUNT_MODES - 1))

#endif
