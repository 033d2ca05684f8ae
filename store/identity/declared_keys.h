/* declared_keys.h: remembers the secret that `godwit apply` or an import last
 * gave each access key, so that it does not return once the key was removed or
 * has got another one.
 *
 * The note about a key is the row /provider:declared:HASH (record_row.h), which
 * outlasts the key and its user. It is written while the key exists, so no way
 * of removing a key has to know of it. It holds a hash of the secret, which is
 * sealed (store/keys/secret.h), because a weak secret could be guessed from it.
 *
 * Threads: any; the functions wait for the catalogue.
 */
#ifndef GODWIT_STORE_DECLARED_KEYS_H
#define GODWIT_STORE_DECLARED_KEYS_H

struct err;
struct record_row;
struct store;

enum declared_key {
    DECLARED_KEY_UNNOTED, /* there is no note with this secret */
    DECLARED_KEY_NOTED,
    /* The note cannot be decrypted, so it may have this secret. */
    DECLARED_KEY_UNREADABLE,
};

[[nodiscard]] int declared_keys_find(struct store *store,
                                     const char *access_key, const char *secret,
                                     enum declared_key *out, struct err *err);
/* Replaces the note about @access_key. */
[[nodiscard]] int declared_keys_note(struct store *store,
                                     const char *access_key, const char *secret,
                                     struct err *err);

/* Reads the note about @subject, which is an access key, or has a line break
 * and names something else that a file declares. A missing note is an empty
 * row. Call record_row_free even after a failure. */
[[nodiscard]] int declared_read_note(const struct store *store,
                                     const char *subject,
                                     struct record_row *out, struct err *err);

#endif
