/* watch_account.h: enters what becomes of watched files in the accounts of
 * their folders (edge-agent/intake/account.h).
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_ACCOUNT_H
#define GODWIT_EDGE_WATCH_ACCOUNT_H

#include "edge-agent/intake/account.h"
#include "edge-agent/watch/watch_tree.h"

struct config_list;
struct intake;
struct watch_queue;
struct watched;

/* Set the first two members, and zero the rest. */
struct watch_accounts {
    struct intake *intake;
    const struct config_list *latest; /* the patterns of --watch-latest */
    unsigned count;
    struct account *of[WATCH_DIRS_MAX];
    struct {
        uint64_t changed_ms;
        uint32_t name;        /* a hash */
    } newest[WATCH_DIRS_MAX]; /* of the files that match such a pattern */
};

/* Opens the account of the next folder. */
void watch_accounts_add(struct watch_accounts *a, const char *dir);
/* Returns true if a folder's previous run has ended suddenly. */
bool watch_accounts_were_interrupted(const struct watch_accounts *a);
/* Returns true if only the newest file with a name like this one matters. */
bool watch_accounts_want_latest(const struct watch_accounts *a,
                                const char *name);

/* Call for each file that is found, and is not stored. */
void watch_accounts_see(struct watch_accounts *a, unsigned root,
                        const char *name, const struct stat *st);
/* Sets how many files wait in each folder. */
void watch_accounts_count(struct watch_accounts *a,
                          const struct watch_queue *q);
/* Both count a waiting file as lost, or as dropped for a newer one. */
void watch_accounts_overwritten(struct watch_accounts *a,
                                const struct watched *f);
void watch_accounts_deleted(struct watch_accounts *a, const struct watched *f);

#endif
