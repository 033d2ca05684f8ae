/* known_answer.h: what the parts of the self-test share
 * (store/open/self_test.h).
 *
 * Threads: any.
 */
#ifndef GODWIT_BASE_KNOWN_ANSWER_H
#define GODWIT_BASE_KNOWN_ANSWER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;

#define LIBRARY_VERSION_SIZE 32

/* The code that has computed an answer. */
struct library {
    const char *name;
    char version[LIBRARY_VERSION_SIZE];
};

/* These functions give the inputs, which the recorded answers depend on. A
 * shorter input is the beginning of a longer one. The text has rare and common
 * letters, and repeats itself, so a compressor uses both codes and matches. */
void known_answer_noise(uint8_t *out, size_t len);
void known_answer_text(uint8_t *out, size_t len);

/* Returns true if the @len bytes at @p are those that @hex spells. */
bool known_answer_is(const char *hex, const void *p, size_t len);

/* Returns the isa-l that this process has loaded. */
struct library known_answer_isal(void);
/* Reads the version from the path of isa-l's file, such as libisal.so.2.0.30.
 * Older releases have no function that tells it. */
struct library known_answer_isal_of(const char *path);

/* Says in @err that @library has got wrong what @fmt names. Returns
 * ERR_MISMATCH. */
int known_answer_missed(struct err *err, struct library library,
                        const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

#endif
