/* readings_fetch.h: downloads the objects of an hour, and opens them in order.
 *
 * Threads: one at a time. The fetcher's own threads only download.
 */
#ifndef GODWIT_CLI_READINGS_FETCH_H
#define GODWIT_CLI_READINGS_FETCH_H

#include "cli/readings/readings_plan.h"
#include "cli/readings/readings_rows.h"

struct buf;
struct readings_fetcher;
struct unseal_identities;

/* Of an object, sealed or opened. An agent's are much smaller. The fetcher
 * holds 32 objects at a time. */
#define READINGS_OBJECT_MAX ((size_t)4 << 20)

enum readings_outcome {
    READINGS_READ,
    /* These two are single objects that may be either a file or a reading. */
    READINGS_TAKEN,      /* it was read, as a reading */
    READINGS_DOUBTED,    /* it was passed over, as a file */
    READINGS_GONE,       /* it was deleted after the listing */
    READINGS_UNREADABLE, /* it arrived, and is of no use with these keys */
    READINGS_DENIED,     /* a policy forbids this user to read it */
    READINGS_FAILED,     /* it did not arrive */
};

struct readings_visitor {
    reading_sink_f reading;
    /* If this is set, it gets each object's text instead of its readings. */
    int (*text)(void *arg, const struct reading_origin *origin,
                const struct buf *text, struct err *err);
    /* Is called for each object, after its readings. If the object could not
     * be read, @err has the reason, and there were no readings. */
    int (*object)(void *arg, const struct readings_object *o,
                  enum readings_outcome outcome, struct err *err);
    void *arg;
    /* If this is set, an object that cannot be opened counts as read if its
     * metadata shows that it has no reading of this period. */
    const struct readings_span *period;
};

/* If there are @identities, every object must be sealed, and otherwise none may
 * be. The arguments must outlive the fetcher. */
struct readings_fetcher *readings_fetcher_new(
    struct s3_client *c, const char *bucket,
    const struct unseal_identities *identities);
void readings_fetcher_free(struct readings_fetcher *f);

/* Opens the @bytes of an object. *@text is valid until the next use of @f. */
[[nodiscard]] int readings_fetcher_open(struct readings_fetcher *f,
                                        const struct buf *bytes,
                                        const struct buf **text,
                                        struct err *err);

/* Returns the first error of @v's functions. */
int readings_fetch(struct readings_fetcher *f, const struct readings_hour *hour,
                   const struct readings_visitor *v, struct err *err);

#endif
