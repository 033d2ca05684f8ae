/* erase_previewed.h: holds an erasure to what its dry run has shown.
 *
 * A dry run answers with the catalogue's present place (arrival_place.h) as the
 * member "preview". A request that returns it is refused if it would erase more
 * by then. It is never narrowed instead, because a receipt vouches for all that
 * existed at the time of the request.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_ERASE_PREVIEWED_H
#define GODWIT_GATEWAY_ERASE_PREVIEWED_H

struct err;
struct meta_erase;
struct request;

/* Writes the member "preview". Call it before the dry run's walk. */
[[nodiscard]] int erase_previewed_mark(struct request *r, struct err *err);
/* Adds a notice if @asked also erases replicas. */
[[nodiscard]] int erase_previewed_replicas(struct request *r,
                                           const struct meta_erase *asked,
                                           struct err *err);
/* If the request has the parameter "preview", this refuses it when @asked
 * covers a later version, upload or link. */
[[nodiscard]] int erase_previewed_validate(struct request *r,
                                           const struct meta_erase *asked,
                                           struct err *err);

#endif
