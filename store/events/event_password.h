/* event_password.h: encrypts a broker's password for the catalogue.
 *
 * The secret of a broker target is EVENT_PASSWORD_NONE, or the base64 of: the
 * u32 version of the master key "s3", a 12-byte nonce, and the password
 * encrypted by AES-256-GCM. The key is derived from the master key for the
 * purpose "godwit event password 1". The associated data is the URL before its
 * path, so a stored password is never sent to another host or as another user.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_EVENT_PASSWORD_H
#define GODWIT_STORE_EVENT_PASSWORD_H

#include "events/broker_url.h"

struct err;
struct store;

#define EVENT_PASSWORD_NONE "no password is set"

/* Encrypts @password into *@secret, which the caller frees. An empty @password
 * means none. Returns ERR_BAD_INPUT if the password is too long, or an error of
 * master_keys_derive. */
int event_password_seal(struct store *store, const struct broker_url *url,
                        const char *password, char **secret, struct err *err);

/* Decrypts @secret into @out, which is empty if there is no password. The
 * caller wipes it. Returns ERR_MISMATCH if @secret cannot be decrypted, or an
 * error of master_keys_derive. */
int event_password_open(struct store *store, const struct broker_url *url,
                        const char *secret, char out[BROKER_PASSWORD_MAX + 1],
                        struct err *err);

#endif
