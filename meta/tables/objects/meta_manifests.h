/* meta_manifests.h: a fast scan of all manifests in the catalogue.
 *
 * Threads: any; the call blocks.
 */
#ifndef GODWIT_META_READ_META_MANIFESTS_H
#define GODWIT_META_READ_META_MANIFESTS_H

#include <stdbool.h>
#include <stddef.h>

struct err;
struct meta;

typedef bool (*meta_scan_fn)(void *arg, const void *manifest, size_t len);

/* Calls @fn with the manifest of every object, version and uploaded part. The
 * scan includes every manifest that was committed before it began and is still
 * in use when it ends, whatever is copied or renamed meanwhile. No transaction
 * is open while @fn runs. Returns ERR_CLOSED if @fn returns false. */
int meta_scan_manifests(struct meta *m, meta_scan_fn fn, void *arg,
                        struct err *err);
/* Does the same for the manifests in the list of garbage, whose chunks reads
 * and backups may still need. */
int meta_scan_garbage(struct meta *m, meta_scan_fn fn, void *arg,
                      struct err *err);

#endif
