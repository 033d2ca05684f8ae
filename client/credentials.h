/* credentials.h: finds S3 credentials in the places that other S3 tools use.
 *
 * The first of these sources that has both keys is used:
 *   1. AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY;
 *   2. GODWIT_ACCESS_KEY_ID and GODWIT_SECRET_ACCESS_KEY;
 *   3. a profile in the file $AWS_SHARED_CREDENTIALS_FILE (by default
 *      ~/.aws/credentials); $AWS_PROFILE names the profile (by default
 *      "default");
 *   4. for a server on this machine, the section "default" of
 *      ./data/credentials.
 * Sources 1 and 2 are skipped if a profile is named on the command line.
 * Temporary credentials also have a token: AWS_SESSION_TOKEN with source 1, or
 * aws_session_token in a file.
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
/* The credentials file of a server on this machine. It is tried last. */
#define CREDENTIALS_LOCAL "data/credentials"

struct credentials {
    char *access_key;
    char *secret_key;
    char *session_token; /* NULL unless the keys are temporary */
    char *region;        /* from the profile, or NULL */
    char *endpoint;      /* the profile's endpoint_url, or NULL */
    /* Says where the credentials were found. This text is used in messages. */
    char *source;
    char *ca_file;          /* the profile's ca_bundle, or NULL */
    char *pinned_key;       /* in a server's file "control", or NULL */
    char *services;         /* the profile's section of services, or NULL */
    bool ignores_endpoints; /* its ignore_configured_endpoint_urls */
};

void credentials_free(struct credentials *c); /* wipes */

/* Searches the sources listed at the top of this file for credentials. @profile
 * is the profile named on the command line, or NULL. Set @loopback if the
 * server is on this machine. Returns ERR_NOT_FOUND with a message that lists
 * the places searched, or ERR_BAD_INPUT with a message that names the invalid
 * file, line or section. */
int credentials_find(const char *profile, bool loopback,
                     struct credentials *out, struct err *err);

/* Reads a profile's settings, but not its keys, from $AWS_CONFIG_FILE (by
 * default ~/.aws/config) and from the credentials file, which has priority. The
 * endpoint is the one for S3. A missing file or section sets nothing, and
 * neither does any profile while GODWIT_ACCESS_KEY_ID supplies the key, because
 * that key belongs to no profile. */
int credentials_settings(const char *profile, struct credentials *out,
                         struct err *err);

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
 * As in AWS's SDKs, a '#' or ';' starts a comment if it is at the beginning of
 * a line or follows a space. Quotes are never removed. A value in quotes is
 * refused, except a secret key that a person chose: they may be part of it. */
int credentials_parse(const char *text, size_t len, const char *profile,
                      struct credentials *out, struct err *err);

#endif
