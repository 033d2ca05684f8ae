/* plain_view.h: a store as the owner of its sealed objects sees it.
 *
 * Only sizes are remembered between requests. Every request asks the store, so
 * a deletion or a withdrawn right takes effect at once.
 *
 * An object that does not open or cannot be reached is listed with its stored
 * size. A copy of its folder then fails, instead of being incomplete in
 * silence.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLI_PLAIN_VIEW_H
#define GODWIT_CLI_PLAIN_VIEW_H

#include "gateway/readonly/readonly_source.h"

struct plain_view;
struct s3_client;
struct seal_names;
struct unseal_identities;

/* Keeps its arguments. @names is NULL unless names are sealed. Listings read
 * sizes with @hasty, which must not retry: a thousand objects may be away. */
struct plain_view *plain_view_new(struct s3_client *client,
                                  struct s3_client *hasty,
                                  const struct unseal_identities *identities,
                                  const struct seal_names *names);
void plain_view_free(struct plain_view *v);
struct readonly_source plain_view_source(struct plain_view *v);

#endif
