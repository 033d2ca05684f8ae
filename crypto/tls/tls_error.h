/* tls_error.h: finds the cause of a failed TLS call in OpenSSL's queue.
 *
 * Before the error of its TLS code, OpenSSL may queue one of a cipher. From its
 * release 3.2 on, it also appends one that says only "record layer failure".
 *
 * Threads: any; each has its own queue.
 */
#ifndef GODWIT_CRYPTO_TLS_ERROR_H
#define GODWIT_CRYPTO_TLS_ERROR_H

/* Empties the queue. Returns the first error of the TLS code, or else the last
 * error of any kind, or 0 if there is none. */
unsigned long tls_error_take(void);

#endif
