/* event_password.h: encrypts the password of a message broker, so that it can
 * be stored in the catalogue.
 *
 * An event target that is a broker stores its password in the target's secret.
 * The secret is EVENT_PASSWORD_NONE if there is no password. Otherwise it is
 * the base64 of three fields: the u32 version of the master key "s3", a 12-byte
 * nonce, and the password encrypted with AES-256-GCM.
 *
 * The encryption key is derived from the master key with the label "godwit
 * event password 1". The associated data is the broker's URL without its path,
 * so a stored password can never be used with another host or user name.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_EVENT_PASSWORD_H
#define GODWIT_STORE_EVENT_PASSWORD_H

#include "events/broker_url.h"

struct err;
struct store;

#define EVENT_PASSWORD_NONE "no password is set"

/* Encrypts @password into *@secret, which the caller frees. An empty @password
 * means that the broker has no password. Returns ERR_BAD_INPUT if the password
 * is too long. Other errors are those of master_keys_derive. */
int event_password_seal(struct store *store, const struct broker_url *url,
                        const char *password, char **secret, struct err *err);

/* Decrypts @secret into @out, which the caller must wipe. @out is empty if
 * there is no password. Returns ERR_MISMATCH if @secret cannot be decrypted.
 * Other errors are those of master_keys_derive. */
int event_password_open(struct store *store, const struct broker_url *url,
                        const char *secret, char out[BROKER_PASSWORD_MAX + 1],
                        struct err *err);

#endif
