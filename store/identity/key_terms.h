/* key_terms.h: the restrictions and labels of an access key.
 *
 * The catalogue stores the terms as a JSON object, or as no bytes if the key
 * has none. All members are optional:
 *
 *     policy        an IAM policy, as text. The key may do only what both this
 *                   policy and the key's user allow.
 *     expires_ms    the time from which the key is no longer valid
 *     lifetime_ms   how long a rotated key was meant to last, or 2^53 for no
 *                   end. A second rotation needs that.
 *     disabled      true while the key is not valid
 *     configured    true for root's key from the servers' configuration. The
 *                   row only sets its expiry; the row's secret is unused.
 *     name          a label, which has no effect
 *     description   another label
 *     original      the policy as a client of MinIO's admin API wrote it
 *
 * An unknown member makes the terms unreadable and the key invalid, because it
 * might restrict the key.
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
/* The cluster format that "configured" needs, because an older server would
 * accept the key after its end. */
#define KEY_CONFIGURED_FORMAT 8

struct key_terms {
    char *policy, *name, *description, *original; /* NULL: none */
    uint64_t expires_ms;                          /* 0: never */
    uint64_t lifetime_ms; /* 0 if the key was never rotated */
    bool disabled, configured;
};

/* Parses @text, which may be NULL. Returns ERR_CORRUPT if it is malformed. Call
 * key_terms_free even after a failure. */
int key_terms_read(const char *text, struct key_terms *out, struct err *err);
void key_terms_write(const struct key_terms *t, struct buf *out);
void key_terms_free(struct key_terms *t);

/* Replaces the text *@member with a copy of @text; NULL and "" remove it. */
void key_terms_set(char **member, const char *text);

/* Returns true if a key that expires at @expires_ms has done so by @now_ms. */
static inline bool key_has_expired(uint64_t expires_ms, uint64_t now_ms)
{
    return expires_ms != 0 && expires_ms <= now_ms;
}

#endif
