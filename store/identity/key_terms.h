/* key_terms.h: the "terms" of an access key, that is, its restrictions and
 * labels.
 *
 * The catalogue stores the terms as a JSON object, or as no bytes if the key
 * has none. All members are optional:
 *
 *     policy        an IAM policy, as text. The key may do only what both this
 *                   policy and the key's user allow.
 *     expires_ms    the time from which the key is no longer valid
 *     lifetime_ms   the key's original lifetime, or 2^53 if it was unlimited.
 *                   It is saved when a rotation shortens expires_ms, because a
 *                   second rotation of the same key needs it.
 *     disabled      true while the key is disabled
 *     configured    true if this is root's key from the servers' configuration.
 *                   The catalogue's row then only gives the key an expiry time,
 *                   and the secret in that row is not used.
 *     name          a label, which has no effect
 *     description   another label. If its first line contains KEY_IMPORT_MARK,
 *                   that line is the mark of an import, and the label follows.
 *                   A member of its own would make the key invalid at servers
 *                   and sites of earlier releases, which read the same mark.
 *     original      the policy as a client of MinIO's admin API wrote it
 *
 * If the object has an unknown member, parsing fails and the key is invalid,
 * because that member might be a restriction.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_KEY_TERMS_H
#define GODWIT_STORE_KEY_TERMS_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct err;

#define KEY_ENDLESS_MS ((uint64_t)1 << 53)

#define KEY_LABEL_MAX 256 /* of a name or description, as in MinIO */
#define KEY_IMPORT_MARK " came from MinIO: "

struct key_terms {
    char *policy, *name, *description, *original; /* NULL: none */
    /* One line with KEY_IMPORT_MARK, or NULL. Only an import sets it. */
    char *imported;
    uint64_t expires_ms; /* 0: never */
    /* The key's original lifetime. It is saved when a key rotation shortens
     * @expires_ms, and is 0 if the key was never rotated. */
    uint64_t lifetime_ms;
    bool disabled, configured;
};

/* Parses @text, which may be NULL. Returns ERR_CORRUPT if it is malformed. Call
 * key_terms_free even after a failure. */
int key_terms_read(const char *text, struct key_terms *out, struct err *err);
void key_terms_write(const struct key_terms *t, struct buf *out);
void key_terms_free(struct key_terms *t);

/* Replaces the string *@member with a copy of @text. If @text is NULL or "", it
 * sets *@member to NULL. */
void key_terms_set(char **member, const char *text);

/* Returns true if a key with the expiry time @expires_ms has expired at
 * @now_ms. An expiry time of 0 means never. */
static inline bool key_has_expired(uint64_t expires_ms, uint64_t now_ms)
{
    return expires_ms != 0 && expires_ms <= now_ms;
}

#endif
