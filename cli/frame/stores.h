/* stores.h: the store that a command asks, or another one that it names.
 *
 * A store is named as people have it for other S3 tools: by a section of the
 * credentials file, with endpoint_url, region and ca_bundle in it.
 *
 * Threads: one.
 */
#ifndef GODWIT_CLI_STORES_H
#define GODWIT_CLI_STORES_H

struct cli_options;
struct err;
struct s3_client;

struct cli_store {
    struct s3_client *client;
    char *endpoint;
};

/* The store of the section @profile, at @endpoint if that is not NULL; with
 * neither the one that @o names. ERR_BAD_INPUT: it is not said where it is. */
int cli_store_open(const struct cli_options *o, const char *profile,
                   const char *endpoint, struct cli_store *out,
                   struct err *err);
void cli_store_close(struct cli_store *s); /* an empty one is nothing */

#endif
