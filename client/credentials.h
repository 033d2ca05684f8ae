/* credentials.h: which keys to sign with, as S3 tools look for them.
 *
 * The first that has both keys wins:
 *   1. AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY (not with a profile asked
 *      for by flag)
 *   2. GODWIT_ACCESS_KEY_ID and GODWIT_SECRET_ACCESS_KEY, which a server's
 *      root credentials are given by (likewise)
 *   3. section AWS_PROFILE or "default" of AWS_SHARED_CREDENTIALS_FILE or
 *      ~/.aws/credentials
 *   4. for a server on this machine, section "default" of ./data/credentials
 * Those of a session have its token, too, in AWS_SESSION_TOKEN beside 1. or as
 * aws_session_token of the section.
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
#define CREDENTIALS_LOCAL "data/credentials" /* 4. above */

struct credentials {
    char *access_key;
    char *secret_key;
    char *session_token; /* NULL: keys of a user */
    char *region;        /* of the section; NULL: it names none */
    char *endpoint;      /* endpoint_url likewise */
    char *source;        /* where they were found, for people */
    char *ca_file;       /* ca_bundle likewise */
};

void credentials_free(struct credentials *c); /* wipes */

/* Finds credentials. @profile is NULL if no flag named one. ERR_NOT_FOUND lists
 * the places searched; ERR_BAD_INPUT names the file, line or section. */
int credentials_find(const char *profile, bool loopback,
                     struct credentials *out, struct err *err);

/* Reads credentials from two environment variables. Returns ERR_NOT_FOUND if
 * both are empty, and ERR_BAD_INPUT if only one is. */
int credentials_of_variables(const char *access_name, const char *secret_name,
                             struct credentials *out, struct err *err);

/* Reads the section "default" of the credentials file @path. */
int credentials_of_file(const char *path, struct credentials *out,
                        struct err *err);

/* Reads the section @profile of an INI text. '#' or ';' starts a comment at the
 * beginning of a line or after a space, as in AWS's SDKs (the AWS CLI treats
 * the latter as part of the value). Quotes around a value are removed, but a
 * hand-chosen secret keeps them if the access key has none, because they may
 * belong to it. Returns ERR_NOT_FOUND if the section is missing, and
 * ERR_BAD_INPUT for a malformed line or a missing key. */
int credentials_parse(const char *text, size_t len, const char *profile,
                      struct credentials *out, struct err *err);

#endif
