/* watch_keys.h: lets a device from release 0.2.0 keep the keys of its folders.
 *
 * That release put no folder's name into a key. Such a device goes on like
 * that, and remembers which folder used which key. A file whose key another
 * folder has used goes below its folder's name, and from then on so do the
 * files of all folders but the first.
 *
 * Releases 0.2.0 and 0.3.0 left no version in the data folder. So a folder
 * counts as one of 0.2.0 if it was made before 0.3.0 existed, and has no trace
 * of that release. DATA/watch-keys records the decision.
 *
 * The first start makes that file. It is empty unless the device keeps the keys
 * of release 0.2.0. Then byte 0 is 1 once two folders have collided, and up to
 * 65,536 slots of 8 bytes follow from byte 8. Bytes 8 and 9 of a key's SHA-256,
 * big-endian, choose the slot. It holds the number of the folder that used the
 * key, and bytes 1 to 7 of that digest.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_KEYS_H
#define GODWIT_EDGE_WATCH_KEYS_H

#include <stdbool.h>
#include <stddef.h>

struct watch_name;
struct watched;

/* Returns the open file if the device keeps the old keys, or else -1. @place is
 * "BUCKET/PREFIX", and @names are those of all watched folders. */
int watch_keys_open(const char *data, const char *place,
                    const struct watch_name *names, size_t count);
/* Gives the file's key below the prefix: its folder's name, and its own path.
 * Sets *@claimed, and notes it in @fd, if it may go without the folder's name.
 */
char *watch_keys_choose(int fd, const struct watch_name *names,
                        const struct watched *f, bool *claimed);

#endif
