/* parcel_files.h: reads the files for a parcel (fleet/parcel.h) from a folder,
 * and uploads them.
 *
 * Threads: the main one.
 */
#ifndef GODWIT_CLI_PARCEL_FILES_H
#define GODWIT_CLI_PARCEL_FILES_H

#include <stddef.h>
#include <stdint.h>

#include "fleet/parcel.h"

struct buf;
struct cli_target;
struct err;
struct upload_options;

/* It begins as all zeroes. */
struct parcel_files {
    struct parcel_file items[PARCEL_FILES_MAX]; /* sorted; it owns the paths */
    size_t count;
    uint64_t bytes;
};

/* Lists and hashes all files below @folder. Returns ERR_BAD_INPUT if there are
 * none, if one cannot be in a parcel, or if one holds a secret identity or
 * the signing key, whose text is @key. Call parcel_files_free in any case. */
int parcel_files_read(const char *folder, const char *key,
                      struct parcel_files *out, struct err *err);
void parcel_files_free(struct parcel_files *files);

/* Reads and validates the settings of sources in the file @path. Their @text is
 * what @out describes. */
[[nodiscard]] int parcel_files_read_sources(const char *path, struct buf *text,
                                            struct parcel_file *out,
                                            struct err *err);
/* Stores the sources of @p. Unless @text has them, they come from @from. */
[[nodiscard]] int parcel_files_store_sources(const struct upload_options *o,
                                             const struct parcel *p,
                                             const struct buf *text,
                                             const struct cli_target *from,
                                             const struct cli_target *to,
                                             struct err *err);

/* Stores each file of @p that the prefix @to lacks. They come from @folder, or
 * if that is NULL, from the prefix @from. */
int parcel_files_store(const struct upload_options *o, const struct parcel *p,
                       const char *folder, const struct cli_target *from,
                       const struct cli_target *to, struct err *err);

#endif
