/* names_key.h: tells a wrong key for sealed names from an empty folder.
 *
 * With a wrong key, every folder has another sealed name, and so looks empty.
 * A program that mirrors it would then delete its copy.
 *
 * Threads: any; it blocks its caller.
 */
#ifndef GODWIT_CLI_NAMES_KEY_H
#define GODWIT_CLI_NAMES_KEY_H

struct err;
struct s3_client;
struct seal_names;

/* Returns ERR_DENIED if @bucket has sealed names, and @names opens none. */
int names_key_check(struct s3_client *client, const char *bucket,
                    const struct seal_names *names, struct err *err);
/* Adds what names_key_check finds to @err, which says that something is
 * missing. */
void names_key_explain(struct s3_client *client, const char *bucket,
                       const struct seal_names *names, struct err *err);

#endif
