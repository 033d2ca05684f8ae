/* reseal_version.h: reseals one stored version, in place.
 *
 * The store replaces the version's bytes in one step, and only if the version
 * still has the ETag that was read (gateway/s3/sealed/s3_reseal.h). That step
 * is requested only after the new bytes were opened again, and it is taken only
 * if the store has received them with the right checksums, and made them
 * durable. So after any failure the version is whole, with the old or the new
 * recipients.
 *
 * Threads: any; it blocks.
 */
#ifndef GODWIT_CLI_RESEAL_VERSION_H
#define GODWIT_CLI_RESEAL_VERSION_H

#include <stdatomic.h>
#include <stdbool.h>

struct err;
struct progress;
struct reseal_wish;
struct s3_client;
struct s3_version;

struct reseal_how {
    struct s3_client *client;
    const char *bucket;
    const struct reseal_wish *wish;
    bool dry_run, bypass;
    bool confirms_replicas; /* the run will ask about them */
    struct progress *progress;
    const atomic_bool *stop; /* once it is true, no more bytes are sent */
};

enum reseal_result {
    RESEAL_DONE, /* with @dry_run: the store would accept it */
    RESEAL_ALREADY,
    RESEAL_PLAIN,
    RESEAL_OTHER, /* it lacks the recipients that are to be replaced */
    RESEAL_GONE,  /* it was deleted since it was listed */
    /* The others come with a message. */
    RESEAL_CHANGED, /* it may have been replaced since it was listed */
    RESEAL_LEFT,    /* this version cannot be resealed now */
    RESEAL_STOPPED, /* no other version can either */
    RESEAL_RESULTS
};

enum reseal_result reseal_version(const struct reseal_how *how,
                                  const struct s3_version *v, struct err *err);

#endif
