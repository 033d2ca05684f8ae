/* move_godwit.h: copies or names what a bucket has only in another Godwit: its
 * rules, its waiting erasures, and the policies of its devices.
 *
 * The server reads them there. They are stored here through the admin API,
 * which checks them and the operator's rights as it does for any command.
 *
 * Threads: one.
 */
#ifndef GODWIT_CLI_MOVE_GODWIT_H
#define GODWIT_CLI_MOVE_GODWIT_H

#include "base/err.h"
#include "cli/frame/answer.h"
#include "cli/frame/pager.h"
#include "cli/remotes/move_settings.h"
#include "store/documents/move_state.h"

#define MOVE_RULES_ADVICE "run godwit move start with --rules"

/* A list of a whole store, which a command reads once for all buckets. */
struct store_list {
    bool is_read;
    int rc;
    struct err err;
    struct answer items; /* an array */
};

/* What one command has learned. It begins as all zeroes. */
struct old_godwit {
    bool is_godwit;
    bool has_failed; /* something was to be copied, and is named instead */
    struct answer usage;
    struct store_list erasures, devices, groups;
    struct store_list erasures_here, groups_here;
};
void move_godwit_free(struct old_godwit *old);

struct move_godwit_how {
    bool copies;      /* otherwise all is only named */
    bool replaces;    /* the bucket's rules here, if they differ */
    bool has_objects; /* all versions have arrived, so erasures can follow */
};
/* Does nothing if the old store is of another kind. Fails only if the rules
 * were to be copied, and were not. */
int move_godwit_bring(struct old_godwit *old, const struct move_bucket *b,
                      struct move_godwit_how how, struct err *err);
/* If the bucket still has the rules that were copied, whose digest is @copied,
 * this gives it those that the old store has now. */
int move_godwit_renew_rules(const struct move_bucket *b, uint64_t copied,
                            struct err *err);
/* After move_godwit_bring, returns an old Godwit's answer to /-/usage, or NULL.
 */
const struct json_node *move_godwit_usage(struct old_godwit *old,
                                          const struct move_bucket *b);

/* ---- shared with move_erasures.c and move_devices.c ---- */

/* Gets the old store's answer to GET /-/@path. Both parameters may be NULL. */
int move_godwit_ask(const struct move_bucket *b, const char *path,
                    const char *after, const char *id, struct answer *out,
                    struct err *err);

struct list_query {
    const struct pager_list *list;
    bool (*keeps)(const struct json_node *item); /* NULL keeps all */
    bool is_here;                                /* the list is this store's */
};
/* Fills @list unless that was tried before, and returns its result. */
int move_godwit_list(const struct move_bucket *b, struct list_query q,
                     struct store_list *list, struct err *err);

/* These two fail if the stores' lists cannot be read. */
int move_erasures_bring(struct old_godwit *old, const struct move_bucket *b,
                        struct move_godwit_how how, struct err *err);
int move_devices_bring(struct old_godwit *old, const struct move_bucket *b,
                       bool copies, struct err *err);

#endif
