/* acl.h: access control lists of buckets and objects.
 *
 * A list has an owner and up to ACL_GRANTS_MAX grants, each of one permission
 * to one grantee. Users are identified by name; the gateway converts between
 * names and S3's canonical user ids. The owner always has all permissions.
 *
 * A list is encoded as lines of text: the version "1", the owner, and one line
 * for each grant. A grant's line has a letter for the permission (r READ, w
 * WRITE, g READ_ACP, p WRITE_ACP, f FULL_CONTROL), a letter for the grantee (u
 * user, a AllUsers, s AuthenticatedUsers, l LogDelivery), and the name of a
 * user.
 *
 * Source: AWS S3 User Guide, "Access control list (ACL) overview".
 * Threads: a list belongs to its caller; any thread may read it while it is not
 * being changed.
 */
#ifndef GODWIT_POLICY_ACL_H
#define GODWIT_POLICY_ACL_H

#include <stdbool.h>
#include <stddef.h>

struct buf;
struct err;

#define ACL_GRANTS_MAX 100 /* AWS's limit per list */
#define ACL_NAME_MAX 128   /* maximum length of a user's name */

/* The permissions that an ACL can grant, as bit flags. Each grant holds one of
 * the values that ACL_PERMISSIONS_TABLE lists. */
enum acl_permission {
    ACL_READ = 1,
    ACL_WRITE = 2,
    ACL_READ_ACP = 4,
    ACL_WRITE_ACP = 8,
    ACL_FULL_CONTROL = 15,
};

enum acl_grantee {
    ACL_USER,
    ACL_ALL_USERS,
    ACL_AUTHENTICATED_USERS,
    ACL_LOG_DELIVERY,
};

struct acl_grant {
    unsigned permission; /* of enum acl_permission */
    enum acl_grantee grantee;
    char name[ACL_NAME_MAX + 1]; /* only for ACL_USER, else "" */
};

/* An access control list. One that is all zeros is empty and need not be freed.
 */
struct acl {
    char owner[ACL_NAME_MAX + 1];
    size_t count;
    struct acl_grant *grants;
};

void acl_free(struct acl *a); /* leaves it empty */

/* Initializes the empty list @a with an owner. A name longer than ACL_NAME_MAX
 * is truncated. */
void acl_begin(struct acl *a, const char *owner);
/* Adds a grant, unless the list already has it. @name is used only for
 * ACL_USER. Returns ERR_LIMIT if the list already has ACL_GRANTS_MAX grants,
 * and ERR_BAD_INPUT for an invalid name. */
int acl_add(struct acl *a, unsigned permission, enum acl_grantee grantee,
            const char *name, struct err *err);

/* Expands the canned ACL with the name @canned into the empty list @out. Pass
 * @bucket_owner for the ACL of an object, and NULL for the ACL of a bucket.
 * Returns ERR_BAD_INPUT for an unknown name. The canned ACL "aws-exec-read" is
 * treated as "private", because its extra grant is for Amazon EC2. */
int acl_canned(const char *canned, const char *owner, const char *bucket_owner,
               struct acl *out, struct err *err);

/* Returns the acl_permission bits granted to @user. @user is NULL for an
 * anonymous request. If @ignore_public is true, grants to AllUsers and
 * AuthenticatedUsers do not count. */
unsigned acl_permissions(const struct acl *a, const char *user,
                         bool ignore_public);
/* Returns true if anything is granted to AllUsers or AuthenticatedUsers. */
bool acl_is_public(const struct acl *a);
/* Returns true if the only grant is FULL_CONTROL for the owner. */
bool acl_is_private(const struct acl *a);
/* Returns true if anything is granted to somebody other than @user. */
bool acl_grants_others(const struct acl *a, const char *user);

/* acl_permission_name returns the name of a permission, such as "READ".
 * acl_permission_of returns the permission with a given name, or 0 if the name
 * is unknown. */
const char *acl_permission_name(unsigned permission);
unsigned acl_permission_of(const char *name);
/* These functions convert a group of grantees, such as AllUsers, to its URI and
 * back. ACL_USER is not a group, so its URI is NULL. An unknown URI is
 * converted to ACL_USER. */
const char *acl_group_uri(enum acl_grantee group);
enum acl_grantee acl_group_of(const char *uri);

/* Appends the encoded list to @out. */
void acl_encode(const struct acl *a, struct buf *out);
/* Decodes into the empty list @out. Returns ERR_CORRUPT for invalid bytes. */
int acl_decode(const void *p, size_t len, struct acl *out, struct err *err);

#endif
