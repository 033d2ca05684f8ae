/* data_files.h: the small files of DATA that a server cannot make again, as one
 * frame: the cluster's id, root's credentials, the identity and the root key.
 *
 * Threads: any; the functions block.
 */
#ifndef GODWIT_STORE_MIRROR_DATA_FILES_H
#define GODWIT_STORE_MIRROR_DATA_FILES_H

#include <stdbool.h>
#include <stddef.h>

struct buf;
struct err;
struct root_keys;

/* Appends the files to @out, which the caller wipes. @keys are what
 * DATA/master.key should have; NULL if the operator provides them. Credentials
 * that are missing or invalid are taken from the frame @before, which may be
 * empty. It fails if a file of @before is gone without which no server starts.
 */
int data_files_pack(const char *data, const struct root_keys *keys,
                    const struct buf *before, struct buf *out, struct err *err);
/* Adds the root keys of a frame to @keys. */
void data_files_keys(const struct buf *frame, struct root_keys *keys);
/* Writes the files that @data lacks, except for the root keys; or the one file
 * @only, unless that is NULL. With @replace_identity, it also overwrites the
 * files of the identity. */
int data_files_unpack(const struct buf *frame, const char *data,
                      const char *only, bool replace_identity, struct err *err);

#endif
