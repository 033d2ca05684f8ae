/* credentials.h: finds the keys to sign with, in the same places as S3 tools.
 *
 * The first of these sources that has both keys is used:
 *   1. AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY;
 *   2. GODWIT_ACCESS_KEY_ID and GODWIT_SECRET_ACCESS_KEY;
 *   3. the section AWS_PROFILE, or "default", of AWS_SHARED_CREDENTIALS_FILE
 *      or ~/.aws/credentials;
 *   4. for a server on this machine, the section "default" of
 *      ./data/credentials.
 * Sources 1 and 2 are skipped if a flag names a profile. Temporary credentials
 * also have a token: AWS_SESSION_TOKEN with source 1, or aws_session_token in a
 * file.
 *
 * Source: AWS "Configuration and credential file settings".
 * Threads: any.
 */
#ifndef GODWIT_CLIENT_CREDENTIALS_H
#define GODWIT_CLIENT_CREDENTIALS_H

#include <stdbool.h>
#include <stddef.h>

struct err;

#define CREDENTIALS_FILE_MAX ((size_t)1 << 20)
/* The last file that is tried. */
#define CREDENTIALS_LOCAL "data/credentials"

struct credentials {
    char *access_key;
    char *secret_key;
    char *session_token; /* NULL unless the keys are temporary */
    char *region;        /* from the profile, or NULL */
    char *endpoint;      /* the profile's endpoint_url, or NULL */
    char *source;        /* where the keys were found, for messages */
    char *ca_file;       /* the profile's ca_bundle, or NULL */
};

void credentials_free(struct credentials *c); /* wipes */

/* Finds credentials. @profile is NULL if no flag named one. @loopback says that
 * the server is on this machine. On ERR_NOT_FOUND, the message lists the places
 * searched; on ERR_BAD_INPUT, it names the file, line or section. */
int credentials_find(const char *profile, bool loopback,
                     struct credentials *out, struct err *err);

/* Reads credentials from two environment variables. Returns ERR_NOT_FOUND if
 * both are empty, and ERR_BAD_INPUT if only one is. */
int credentials_of_variables(const char *access_name, const char *secret_name,
                             struct credentials *out, struct err *err);

/* Reads the section "default" of the credentials file @path. */
int credentials_of_file(const char *path, struct credentials *out,
                        struct err *err);

/* Reads the section @profile of an INI text. Returns ERR_NOT_FOUND if the
 * section is missing, and ERR_BAD_INPUT for a malformed line or a missing key.
 *
 * As in AWS's SDKs, '#' or ';' starts a comment at the beginning of a line or
 * after a space. Quotes around a value are removed. The exception is a secret
 * key that does not look generated (40 base64 characters), when the access key
 * is unquoted: the quotes are kept, because they may be part of the secret. */
int credentials_parse(const char *text, size_t len, const char *profile,
                      struct credentials *out, struct err *err);

#endif
