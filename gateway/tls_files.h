/* tls_files.h: https with the certificate of --tls-cert and --tls-key.
 *
 * Both files are read again every few seconds, and when somebody asks
 * (gateway_reload). When what they say has changed and fits together, it is
 * shown to whoever connects next; if not, the log says why, once, and the
 * certificate in use stays. An alarm says when that one is about to expire.
 */
#ifndef GODWIT_GATEWAY_TLS_FILES_H
#define GODWIT_GATEWAY_TLS_FILES_H

struct err;
struct job;
struct server_options;
struct tls_files;

/* ERR_BAD_INPUT, ERR_IO: the files, and what is wrong with them. @o stays. */
int tls_files_open(const struct server_options *o, struct tls_files **out,
                   struct err *err);
/* Watch the certificate from now on, and its files unless one is a pipe. Each
 * new certificate wakes the job @told. */
void tls_files_start(struct tls_files *f, struct job *told);
/* After tls_cert_leave. NULL is nothing. */
void tls_files_free(struct tls_files *f);

#endif
