/* tar_reader.h: lists the members of a tar archive, with libarchive.
 *
 * Only the tar format is enabled: ustar, pax, GNU and pre-POSIX, without
 * compression. The reader does not read a member's contents, but tells the
 * caller the offset at which they begin. An archive may lack its last zeros.
 *
 * Threads: only one thread at a time may use a reader.
 */
#ifndef GODWIT_GATEWAY_TAR_READER_H
#define GODWIT_GATEWAY_TAR_READER_H

#include <stddef.h>
#include <stdint.h>

struct err;
struct tar_reader;

#define TAR_PATH_MAX 4096 /* longer than any key */
/* The most bytes of headers before one member. libarchive holds them in
 * memory. */
#define TAR_HEADERS_MAX (128 << 10)

enum tar_type { TAR_FILE, TAR_FOLDER, TAR_OTHER };

struct tar_member {
    enum tar_type type;
    /* The member's path. The reader does not validate the path, so the caller
     * must. */
    char path[TAR_PATH_MAX + 1];
    /* The size of the member's contents, or 0 if the member is not a file. */
    uint64_t size;
    uint64_t offset; /* where the member's contents begin in the archive */
    /* The member's modification time, in seconds since 1970. It is 0 if the
     * archive gives no time, or a time before 1970. */
    uint64_t mtime_s;
};

/* The callback through which the reader gets bytes of the archive. It sets *@p
 * to the @len bytes at @offset; that range is always within the archive. The
 * bytes must stay valid until the next call. Returning an error stops the
 * reader. */
typedef int (*tar_fetch)(void *arg, uint64_t offset, size_t len,
                         const uint8_t **p, struct err *err);

struct tar_reader *tar_reader_new(tar_fetch fetch, void *arg, uint64_t size);
void tar_reader_free(struct tar_reader *r);

/* Calls @fn for each pax record of the member that was read last, including
 * those that tar itself does not know. Returns an error of @fn or of the fetch,
 * or ERR_BAD_INPUT. */
typedef int tar_record_fn(void *arg, const char *name, const char *value,
                          struct err *err);
[[nodiscard]] int tar_reader_records(struct tar_reader *r, tar_record_fn *fn,
                                     void *arg, struct err *err);

/* Reads the next member, or sets *@more to false at the end. Returns an error
 * of the callback, ERR_BAD_INPUT with the offset at which the invalid member
 * begins, or ERR_LIMIT if its headers or its path are too long. After the end
 * or an error, the reader can only be freed. */
[[nodiscard]] int tar_reader_next(struct tar_reader *r, struct tar_member *out,
                                  bool *more, struct err *err);

#endif
