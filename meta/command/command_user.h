/* command_user.h: commands that set an access key's restrictions ("terms"),
 * record its last use, and remove a user conditionally.
 *
 * The terms, such as a key's own policy, are opaque to the catalogue;
 * store/identity/key_terms.h describes them. The other commands on users and
 * keys are in command.h.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_USER_H
#define GODWIT_META_COMMAND_USER_H

#include <stddef.h>
#include <stdint.h>

struct buf;

/* The user name under which root's access keys are stored. No real user can
 * have this name. */
#define META_ROOT_USER "/"
/* The maximum size of an access key's restrictions ("terms"). It is enough for
 * a policy of 20 KiB, escaped as JSON. */
#define META_KEY_TERMS_MAX (48 << 10)
#define META_SERVICE_MAX 16 /* bytes of a service's name, such as "s3" */

/* Like command_user_remove, but returns ERR_PRECONDITION if the user's policy
 * no longer equals @read. */
void command_user_remove_if(struct buf *out, const char *name, const void *read,
                            size_t read_len);
/* Like command_key_put, but also stores the key's restrictions, @terms. @user
 * may be META_ROOT_USER. */
void command_key_create(struct buf *out, const char *user,
                        const char *access_key, const char *secret_key,
                        const struct buf *terms, uint64_t time_ms);
/* Replaces an access key's restrictions with @terms. It also replaces the
 * secret key, unless @secret_key is NULL. Fails with ERR_NOT_FOUND if @user has
 * no such access key, and with ERR_PRECONDITION if the stored restrictions
 * differ from @read, which is the value that the caller read earlier. */
void command_key_change(struct buf *out, const char *user,
                        const char *access_key, const char *secret_key,
                        const struct buf *terms, const char *read,
                        uint64_t time_ms);
/* Records that the access key was used at @time_ms, unless a later use is
 * already recorded. Fails with ERR_NOT_FOUND. */
void command_key_used(struct buf *out, const char *access_key,
                      const char *service, uint64_t time_ms);

#endif
