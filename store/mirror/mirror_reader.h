/* mirror_reader.h: reads mirrors from the drives of stopped servers.
 *
 * Threads: one; the functions block.
 */
#ifndef GODWIT_STORE_MIRROR_READER_H
#define GODWIT_STORE_MIRROR_READER_H

#include "store/mirror/fragment.h"

struct buf;
struct chain;
struct meta_source;
struct mirror_reader;

/* Each of @dirs is a drive, or a copy of a drive's mirror folder. The first
 * @own_count are those of the server that is to be recovered, or of any if that
 * is 0. Returns ERR_NOT_FOUND if those certainly have no mirror, and
 * ERR_MISMATCH if the folders are of several stores. */
int mirror_reader_open(const char *const *dirs, size_t own_count, size_t count,
                       struct mirror_reader **out, struct err *err);
void mirror_reader_free(struct mirror_reader *r); /* accepts NULL */
/* Returns the head of the server's files, which says who it was. */
const struct stream_head *mirror_reader_server(const struct mirror_reader *r);
/* Returns ERR_IO if a folder could not be listed. */
int mirror_reader_check_listed(const struct mirror_reader *r, struct err *err);

/* Gets the head of the newest files of any @server, if there are any. */
bool mirror_reader_files_of(const struct mirror_reader *r, uint32_t server,
                            struct stream_head *out);

/* Adds to @keys the root keys of which enough shares were found. */
void mirror_reader_add_keys(const struct mirror_reader *r,
                            struct root_keys *keys);
/* Appends a record for each share that was found, without the share itself: the
 * key's mark, u64 its round, u16 its number, and u8 how many give the key. */
void mirror_reader_list_shares(const struct mirror_reader *r, struct buf *list);
/* Returns true if such a @list, which may join those of several servers, has
 * enough shares of one round of the key with this @mark. */
bool mirror_reader_shares_suffice(const struct buf *list, const uint8_t *mark);
/* Decrypts the server's files into @frame (data_files.h), and uses @keys from
 * now on, which must stay valid. Returns ERR_DENIED if they lack the root key,
 * and ERR_UNAVAILABLE for too few drives. The message says what to do. */
int mirror_reader_unlock(struct mirror_reader *r, const struct root_keys *keys,
                         struct buf *frame, struct err *err);
/* From now on, a base is chosen only if all of it can be read. */
void mirror_reader_read_bases(struct mirror_reader *r);
/* Returns the chain that reaches furthest, of the *@count servers that have
 * one. Unless it @follows the journals, their ends are not known. */
const struct chain *mirror_reader_choose(struct mirror_reader *r,
                                         unsigned partition, bool follows,
                                         unsigned *count, struct err *err);
/* Returns how many of those servers have a chain that predates no restore. */
unsigned mirror_reader_current(const struct mirror_reader *r);
/* For each partition, it gives the mirror that reaches furthest. */
const struct meta_source *mirror_reader_source(struct mirror_reader *r);
/* Once the source has given all partitions: returns true if for each of them
 * the newest base of @server was not refused, and has the era that was given.
 */
bool mirror_reader_has_read(const struct mirror_reader *r, uint32_t server);
/* Likewise: if the drives also keep a mirror from before the restore that began
 * the given one, returns the last time that selects it, and otherwise 0. */
uint64_t mirror_reader_earlier_ms(const struct mirror_reader *r);

#endif
