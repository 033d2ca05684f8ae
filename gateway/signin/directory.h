/* directory.h: finds people and their groups in an LDAP directory.
 *
 * The server binds as the provider's reader, searches for the login name, and
 * checks a password by binding as the entry that it found. A group names its
 * members in member, uniqueMember or memberUid. Nested groups are found by
 * Active Directory's own matching rule, and elsewhere by walking upwards.
 *
 * Functions that ask the directory return ERR_UNAVAILABLE if it does not
 * answer, or refuses the reader.
 *
 * Source: RFC 4515 (filters); Microsoft [MS-ADTS] 3.1.1.3.4.4.3 (the rule).
 * Threads: a directory belongs to its caller, who may block.
 */
#ifndef GODWIT_GATEWAY_DIRECTORY_H
#define GODWIT_GATEWAY_DIRECTORY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

struct buf;
struct directory;
struct err;
struct record_row;
struct store;

#define DIRECTORY_GROUPS_MAX 2000 /* twice what Windows allows a user */
#define DIRECTORY_LEVELS_MAX 10   /* of nested groups */
#define DIRECTORY_TIMEOUT_MS 10000
/* The default and the longest time between two checks of a person. It leaves
 * as long again for the check itself. */
#define DIRECTORY_RECHECK_MS 300000

struct directory_person {
    char *dn;      /* canonical (dn.h), as the groups are */
    char *entry;   /* the DN as the directory spells it */
    char *name;    /* the login name in the entry, or else @dn; folded */
    char **groups; /* the person's own come first */
    size_t group_count;
    bool groups_cut; /* there are more than could be read */
    bool disabled;   /* the entry was found, but is locked or has expired */
};
void directory_person_free(struct directory_person *who);

/* Checks the settings of a directory (provider.h) without connecting.
 * ERR_BAD_INPUT names the setting. */
int directory_check(const struct record_row *p, struct err *err);

/* Connects and binds as the reader. @p must outlive the directory. Setting
 * *@stop, if that is given, makes all calls fail soon. The outcome becomes a
 * part of the server's health, so @err must not be NULL. */
int directory_open(struct store *store, const struct record_row *p,
                   const atomic_bool *stop, struct directory **out,
                   struct err *err);
void directory_close(struct directory *d); /* accepts NULL */

/* Finds a person and their groups. Returns ERR_NOT_FOUND unless exactly one
 * enabled entry has that login name, and ERR_DENIED if @password is not NULL
 * and is wrong or empty. Call directory_person_free even after a failure. */
int directory_find(struct directory *d, const char *login, const char *password,
                   struct directory_person *out, struct err *err);

/* Returns true if the entry with the canonical @dn is disabled, or is missing
 * from a parent that the reader can see. Unlike with directory_find, the base
 * and the user filter play no part in that answer. @entry is the DN as the
 * directory spells it, because a directory may not know the canonical form. */
bool directory_has_dropped(struct directory *d, const char *dn,
                           const char *entry);

/* Appends the person's condition keys, as a session's context has them. */
void directory_context(const struct directory_person *who, struct buf *out);

/* Appends the rules of @p that fit the person to @grant (provider.h). Returns
 * ERR_DENIED if a rule names a group, and not all groups could be read. */
int directory_fit(const struct record_row *p,
                  const struct directory_person *who, struct buf *grant,
                  struct err *err);

#endif
