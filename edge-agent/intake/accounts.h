/* accounts.h: the accounts of all sources, and their totals.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_ACCOUNTS_H
#define GODWIT_EDGE_ACCOUNTS_H

#include "edge-agent/intake/account.h"
#include "edge-agent/intake/losses.h"

struct intake;

/* Starts zeroed, and saves nothing before accounts_load. */
struct accounts {
    struct losses totals;
    struct list_node all;
    uint64_t mount;
};

/* Returns the agent's accounts, which its intake holds. */
struct accounts *intake_accounts(struct intake *in);

/* Keeps @data. */
void accounts_load(struct accounts *all, const char *data);
/* Saves and frees all accounts. */
void accounts_close(struct accounts *all);
/* Returns the account of a source, which lasts until accounts_close. */
struct account *accounts_open(struct accounts *all, enum source_kind kind,
                              const char *name);

/* Writes what is due. Returns the milliseconds until more is, or UINT64_MAX. */
uint64_t accounts_tick(struct accounts *all);
/* Writes a member for each total that is not 0. */
void accounts_put_totals(const struct accounts *all, struct json_writer *w);
/* Writes the member "sources", if there are any. */
void accounts_put(const struct accounts *all, struct json_writer *w);
/* Returns a number that changes with the totals that only advice follows from.
 */
uint64_t accounts_news(const struct accounts *all);
/* Appends HTTP fields for all that has happened since the previous call. */
void accounts_end_flush(struct accounts *all, struct buf *fields);

#endif
