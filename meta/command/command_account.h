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

#define META_FORMAT_ACCOUNTS 9

enum meta_account_kind {
    META_ACCOUNT_UNKNOWN,   /* nobody has said; it is treated as a colleague */
    META_ACCOUNT_TENANT,    /* its policy only restricts it */
    META_ACCOUNT_COLLEAGUE, /* its policy can grant anything in the store */
    META_ACCOUNT_KINDS
};

struct meta_account {
    enum meta_account_kind kind;
    uint64_t epoch; /* 0 for the first account of a name */
};

enum command_account_mode {
    COMMAND_ACCOUNT_SET,
    COMMAND_ACCOUNT_NEW,  /* ERR_EXISTS if an account has the name */
    COMMAND_ACCOUNT_KEEP, /* does nothing if the name has a record */
    COMMAND_ACCOUNT_MODES
};

void command_account_terms(struct buf *out, const char *name,
                           const struct meta_account *account,
                           enum command_account_mode mode);

#endif
