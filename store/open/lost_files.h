/* lost_files.h: takes DATA/credentials, and a DATA/master.key that is damaged,
 * from the drives' mirror. The drives must be arranged (drive_set.h).
 *
 * Threads: the thread that starts the server, unless a function says otherwise.
 */
#ifndef GODWIT_STORE_LOST_FILES_H
#define GODWIT_STORE_LOST_FILES_H

#include <stdbool.h>
#include <stdint.h>

#include "crypto/root_key.h"

struct buf;
struct err;
struct store;

/* Call it when the root keys have failed with @status. Returns 0 if the damaged
 * file is now DATA/master.key.damaged-N, and the start can go on. */
int lost_files_root_key(struct store *store, int status, struct err *err);
/* It does nothing if the file is there.
 */
int lost_files_credentials(struct store *store, struct err *err);
/* Returns true if a start would get the root key with this @mark back from the
 * drives of this server. Any thread that may block can call it. */
bool lost_files_have_root_key(const struct store *store,
                              const uint8_t mark[ROOT_MARK]);
/* Appends the list of the shares on the drives of this struct store
 * (mirror_reader_list_shares). Any thread that may block can call it. */
void lost_files_list_shares(void *store, struct buf *list);

#endif
