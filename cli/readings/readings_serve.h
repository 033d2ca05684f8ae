/* readings_serve.h: feeds a site with readings until a signal ends it.
 *
 * It keeps no place and writes no file, except for a missing key.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_READINGS_SERVE_H
#define GODWIT_CLI_READINGS_SERVE_H

#include "cli/readings/readings_run.h"

struct cli_options;

struct readings_address {
    char *listen; /* A port alone is one of the loopback. */
    char *credentials, *tls_cert, *tls_key; /* files, or nullptr */
};

/* Prints its address once it has the latest values. Errors are those of
 * readonly_start and of readings_feed_run. */
[[nodiscard]] int readings_serve(const struct readings_job *job,
                                 const struct cli_options *o,
                                 const struct readings_address *address,
                                 struct err *err);

#endif
