/* err.h: error codes, and messages that gain context as they are returned.
 *
 * A function that can fail returns 0 or one of the positive ERR_* codes below.
 * The numeric values are stable, because they appear in logs and in network
 * messages. The function's last argument is a `struct err *`, which may be NULL
 * and receives one sentence. Each caller adds its own context in front:
 *
 *     "put cat.jpg: shard 3 on drive 2: fdatasync: No space left on device"
 *
 * When a function fails, it leaves its outputs unchanged and does not take
 * ownership of any argument.
 *
 * Threads: any, but only one at a time may use a given struct err.
 */
#ifndef GODWIT_BASE_ERR_H
#define GODWIT_BASE_ERR_H

#include <stdbool.h>

#define ERR_TEXT_SIZE 320

/* Each row has an error's name, its wire value and its default message. */
#define ERR_TABLE(X)                                                         \
    X(NOMEM, 1, "out of memory")                                             \
    X(IO, 2, "input/output error")                                           \
    X(CORRUPT, 3, "stored bytes do not match their checksum")                \
    X(BAD_INPUT, 4, "bad input")                                             \
    X(NOT_FOUND, 5, "not found")                                             \
    X(EXISTS, 6, "already exists")                                           \
    X(BUSY, 7, "too busy, try again")                                        \
    X(FULL, 8, "no space left")                                              \
    X(TIMEOUT, 9, "timed out")                                               \
    X(UNAVAILABLE, 10, "not enough drives or servers are available")         \
    X(UNKNOWN, 11, "outcome unknown")                                        \
    X(PRECONDITION, 12, "a precondition failed")                             \
    X(DENIED, 13, "access denied")                                           \
    X(CLOSED, 14, "closed")                                                  \
    X(LIMIT, 15, "a limit was exceeded")                                     \
    X(RANGE, 16, "range not satisfiable")                                    \
    X(UNSUPPORTED, 17, "not supported")                                      \
    X(LOCKED, 18, "in use by another process")                               \
    X(VERSION, 19, "unknown format version")                                 \
    X(MISMATCH, 20, "digest does not match")                                 \
    X(READ_ONLY, 21, "the file system is read-only")                         \
    X(NO_BUCKET, 32, "no such bucket")                                       \
    X(NO_KEY, 33, "no such key")                                             \
    X(NO_UPLOAD, 34, "no such upload")                                       \
    X(BUCKET_EXISTS, 35, "bucket already exists")                            \
    X(BUCKET_NOT_EMPTY, 36, "bucket is not empty")                           \
    X(BAD_PART, 37, "a part is missing, or does not match the uploaded one") \
    X(PART_ORDER, 38, "parts are not in ascending order")                    \
    X(PART_TOO_SMALL, 39, "a part other than the last is under 5 MiB")       \
    X(NO_VERSION, 48, "no such version")                                     \
    X(IS_MARKER, 49, "the version is a delete marker")                       \
    X(NO_LOCK, 50, "the bucket does not have Object Lock enabled")           \
    X(RETAINED, 51, "the version is under retention or legal hold")          \
    X(BUCKET_STATE, 52, "not allowed in the bucket's current state")         \
    X(POLICY, 53, "the bucket's policy forbids it")                          \
    X(QUOTA, 54, "the bucket or its account has reached a limit")

enum err_code {
#define X(name, value, text) ERR_##name = value,
    ERR_TABLE(X)
#undef X
};

struct err {
    char text[ERR_TEXT_SIZE]; /* NUL-terminated; truncated if too long */
};

/* Formats an error message into @e, which may be NULL, and returns @code. */
int err_set(struct err *e, int code, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* Prepends "<fmt>: " to the message in @e, which may be NULL, and returns
 * @code. */
int err_wrap(struct err *e, int code, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* Like err_set, but appends ": <strerror(errno)>" and chooses the code from
 * errno. It returns ERR_FULL for ENOSPC and EDQUOT, ERR_READ_ONLY for EROFS,
 * ERR_NOT_FOUND for ENOENT, ERR_NOMEM for ENOMEM, and ERR_IO for all others. */
int err_errno(struct err *e, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/* Returns true if @code is ERR_FULL or ERR_READ_ONLY, which both mean that a
 * disk is readable but accepts no writes. */
bool err_is_no_room(int code);

/* Returns a code's name, such as "NOMEM" for ERR_NOMEM, "OK" for 0, or "?" if
 * it is unknown. */
const char *err_name(int code);

/* Returns the default message of @code, or "success" for 0. */
const char *err_text(int code);

#endif
