/* revocation.h: the ledger of removed users, groups, memberships and keys.
 *
 * The ledger is merged, and never rolled back or cleared. A *fact* in it says
 * that something was revoked at some time, or was granted again after that. Of
 * two facts about one thing the later one counts, and in a tie the revocation.
 * A second fact about the same thing has the time at which its value, such as a
 * policy or a secret, last changed.
 *
 * The things are described as items (meta/tables/replication/meta_site.h). A
 * fact is an item too, whose name has only a hash of the thing's name and
 * owner. For an IAM user, role, group or policy, the hash covers the owner's
 * random id. So only somebody who still has the thing can tell whom the fact
 * concerns. An account has no such id, but the catalogue keeps its name anyway
 * (command_account.h).
 *
 * It takes a ledger because absence cannot tell a revoked key from a new one.
 * A first join does not assume that equal names mean the same account, because
 * accounts and their groups have no random id.
 *
 * Threads: any; the functions that take a database, as its connection.
 */
#ifndef GODWIT_META_REVOCATION_H
#define GODWIT_META_REVOCATION_H

#include "meta/tables/replication/command_site.h"

struct err;
struct meta_db;
struct step;

/* Facts sort before what they concern, so they reach another site first. */
#define REVOCATION_PREFIX "access\n"
#define REVOCATION_HASH_BYTES 16

enum revocation_topic {
    REVOCATION_OF_THING,
    REVOCATION_OF_VALUE,
    /* The cluster with this id has shared its users with this one. */
    REVOCATION_OF_CLUSTER,
    REVOCATION_OF_IDENTITY, /* only in meta/restore/lost_revocations.h */
    /* Like REVOCATION_OF_THING, but without the name of its user or group. A
     * rename revokes the old name, and only a removal revokes this too. */
    REVOCATION_OF_ID,
    REVOCATION_OF_IMPORT,  /* gateway/access/users/removed_imports.h */
    REVOCATION_OF_REVIVAL, /* only releases up to 0.8.0 wrote it */
};

struct revocation_name {
    char text[sizeof REVOCATION_PREFIX + 2 * REVOCATION_HASH_BYTES];
};

/* ---- pure; all lists are in name order ---- */

/* Returns the id in the @policy column of the user or group @name. It is empty
 * unless that column holds an IAM record. */
struct command_bytes revocation_id(const char *name, const char *policy);
/* Names the fact about the item @thing, whose user or group has the name @owner
 * and this @policy column. */
struct revocation_name revocation_name(enum revocation_topic topic,
                                       const char *thing, const char *owner,
                                       const char *policy);
/* The same for a @thing whose owner is among @items. The name is "" if the
 * ledger cannot have a fact about it, or if @thing is NULL or deleted. */
struct revocation_name revocation_name_in(enum revocation_topic topic,
                                          const struct site_item *thing,
                                          const struct site_items *items);
/* Returns the user of a key or a membership, or NULL. */
const struct site_item *revocation_user_of(const struct site_item *thing,
                                           const struct site_items *items);
/* Returns the group of a membership, or NULL. */
const struct site_item *revocation_group_of(const struct site_item *thing,
                                            const struct site_items *items);

bool revocation_is_fact(const struct site_item *item);
/* In these three, a fact may be NULL. revocation_later prefers @a in a tie. */
bool revocation_revokes(const struct site_item *fact);
uint64_t revocation_stamp(const struct site_item *fact);
const struct site_item *revocation_later(const struct site_item *a,
                                         const struct site_item *b);
/* Appends a new fact to @out. */
void revocation_make(const char *name, uint64_t stamp, bool revokes,
                     struct site_items *out);

/* ---- apply_revocation.c ---- */

/* If @command changes a user, a group or a key, this adds the option that
 * records the change in the ledger. */
void revocation_add_option(struct buf *command, uint64_t time_ms);

enum revocation_event {
    REVOCATION_CREATED,
    REVOCATION_CHANGED,
    REVOCATION_REMOVED,
};
/* These record an event if the step's command has that option. Call them while
 * the row exists. A user or a group comes and goes with all that it has. */
int revocation_note_user(struct step *s, enum revocation_event event,
                         struct command_bytes name);
int revocation_note_group(struct step *s, enum revocation_event event,
                          struct command_bytes name);
int revocation_note_member(struct step *s, enum revocation_event event,
                           struct command_bytes group,
                           struct command_bytes user);
int revocation_note_key(struct step *s, enum revocation_event event,
                        struct command_bytes access_key);

/* Merges the facts among @items into the ledger of @db. */
int revocation_merge(struct meta_db *db, const struct site_items *items,
                     struct err *err);

#endif
