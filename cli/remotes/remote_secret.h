/* remote_secret.h: gets the secret key for another store from the operator.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_REMOTE_SECRET_H
#define GODWIT_CLI_REMOTE_SECRET_H

struct buf;
struct err;

/* Appends the secret and a NUL to @out, which the caller wipes. It comes from
 * @file, or from standard input if that is NULL; a terminal does not show it.
 */
int remote_secret_read(const char *file, struct buf *out, struct err *err);

#endif
