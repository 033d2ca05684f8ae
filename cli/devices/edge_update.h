/* edge_update.h: the parts of `godwit edge` that concern updates of the agent.
 *
 * Threads: the main one.
 */
#ifndef GODWIT_CLI_EDGE_UPDATE_H
#define GODWIT_CLI_EDGE_UPDATE_H

struct edge_options;
struct err;

/* Creates a signing key in the new file @path, and prints its public key. */
int edge_update_keygen(const struct edge_options *o, const char *path,
                       struct err *err);
/* Writes the release file --output for the agent in the file @program. Neither
 * of these two contacts a server. */
int edge_update_sign(const struct edge_options *o, const char *program,
                     struct err *err);
/* Changes the offers of --group if --share is given, and lists them. */
int edge_update_offer(const struct edge_options *o, struct err *err);

#endif
