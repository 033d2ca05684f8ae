/* watch_keys.h: chooses the key of a watched file.
 *
 * A key is the name of the file's folder (watch_name.h) and the file's path.
 * The first folder has no name unless it is given one. But on a device that
 * began with release 0.2.0, other folders have stored objects without their
 * names too. A file of the first folder must not replace such an object, so it
 * then goes below the name of its directory.
 *
 * Releases up to 0.8.0 recorded those objects in DATA/watch-keys, which is
 * empty or missing on all other devices. After its first 8 bytes come up to
 * 65,536 slots of 8 bytes. Bytes 8 and 9 of a key's SHA-256, big-endian, choose
 * the slot. It holds the number of the folder that used the key, and bytes 1 to
 * 7 of that digest.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_KEYS_H
#define GODWIT_EDGE_WATCH_KEYS_H

struct err;
struct watch_name;
struct watched;

/* Gives in *@key, which the caller frees, the key of @f below the device's
 * prefix. @name is that of the file's folder, and @data is the data folder.
 * Fails if the record exists and cannot be read. */
[[nodiscard]] int watch_keys_choose(const char *data,
                                    const struct watch_name *name,
                                    const struct watched *f, char **key,
                                    struct err *err);

#endif
