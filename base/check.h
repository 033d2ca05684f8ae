/* check.h: assertions that stay enabled in release builds.
 *
 * CHECK asserts the programmer's assumptions about arguments and state. It is
 * never used on bytes that come from disk, network or a user; invalid data of
 * that kind is reported as ERR_CORRUPT or ERR_BAD_INPUT. A failed CHECK prints
 * the condition, file and line on stderr and aborts, because a store with
 * inconsistent state must not acknowledge any more writes.
 *
 * Threads: any.
 */
#ifndef GODWIT_BASE_CHECK_H
#define GODWIT_BASE_CHECK_H

_Noreturn void check_failed(const char *condition, const char *file, int line);

#define CHECK(cond)                                  \
    do {                                             \
        if (__builtin_expect(!(cond), 0)) {          \
            check_failed(#cond, __FILE__, __LINE__); \
        }                                            \
    } while (0)

/* Checks the magic number of an object that was passed as a void pointer. */
#define CHECK_OBJ(ptr, number)           \
    do {                                 \
        CHECK((ptr) != NULL);            \
        CHECK((ptr)->magic == (number)); \
    } while (0)

#endif
