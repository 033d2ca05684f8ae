/* root_check.h: checks that a root key which the operator provides could still
 * be read by the next start.
 *
 * The command of --master-key-command may ask a person, so it is run only with
 * --master-key-check. This module owns the alarm "root-key-command".
 * root_file.h watches the sources that are files.
 *
 * Threads: any; the checks block while the command runs.
 */
#ifndef GODWIT_STORE_ROOT_CHECK_H
#define GODWIT_STORE_ROOT_CHECK_H

#include <stdbool.h>

struct err;
struct store;

/* A check that failed is repeated after this time. Quicker attempts would take
 * the restart of a key service for an outage. */
#define ROOT_CHECK_RETRY_MS 300000

/* Runs the command if a check is due or @is_requested. Another key, or three
 * failures in succession, raises the alarm. */
void root_check_if_due(struct store *store, bool is_requested);
/* Reads a provided key's source now, if that is allowed. Returns
 * ERR_PRECONDITION, and raises an alarm, if it does not give the root key. */
int root_check_now(struct store *store, struct err *err);
/* Returns a sentence on what root_check_now leaves out, or "". */
const char *root_check_untested(const struct store *store);

#endif
