/* readings_run.h: one pass of `godwit readings` over its period.
 *
 * An hour's file carries a mark: a digest of the objects that it was made from,
 * of the columns and of the filter. An hour is fetched only if its file's mark
 * is not the one that the listing implies. So late deliveries, expiry and
 * erasure need no cursor.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_READINGS_RUN_H
#define GODWIT_CLI_READINGS_RUN_H

#include "base/settings/config.h"
#include "cli/readings/readings_folder.h"
#include "cli/readings/readings_output.h"
#include "cli/readings/readings_shape.h"
#include "cli/transfer/unseal.h"

struct readings_job {
    struct readings_source source;
    struct unseal_identities identities;
    struct config_list where;
    struct readings_shape shape;
    bool skip_unreadable;
    bool quiet;
    bool json; /* with a folder: print the counts of each pass */
    struct readings_folder *folder; /* NULL: print to standard output */
    enum readings_format format;    /* of what is printed */
    struct readings_table table;
    bool chosen;    /* the table has its columns */
    bool succeeded; /* the last pass did */
};

/* Prints the readings, or brings the folder up to date. An hour that fails is
 * reported on standard error and loses its file; the pass goes on, and then
 * returns ERR_IO. So it does if it leaves anything out without skip_unreadable.
 */
int readings_run(struct readings_job *job, struct s3_client *c,
                 struct err *err);

#endif
