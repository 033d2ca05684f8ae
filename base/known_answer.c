#include "base/known_answer.h"

#include <limits.h>
#include <link.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"

#define ISAL_FILE "/libisal.so."
#define ANSWER_BYTES_MAX 64 /* of SHA-512 */

void known_answer_noise(uint8_t *out, size_t len)
{
    uint32_t state = 1;

    /* This is the linear congruential generator of Numerical Recipes. */
    for (size_t i = 0; i < len; i++) {
        state = state * 1664525u + 1013904223u;
        out[i] = (uint8_t)(state >> 24);
    }
}

void known_answer_text(uint8_t *out, size_t len)
{
    known_answer_noise(out, len);
    for (size_t i = 0; i < len; i++) {
        uint8_t letter = (uint8_t)('a' + (out[i] & out[i] >> 4));
        out[i] = i % 64 >= 40 ? out[i - 37] : letter;
    }
}

bool known_answer_is(const char *hex, const void *p, size_t len)
{
    uint8_t answer[ANSWER_BYTES_MAX];

    CHECK(len <= sizeof answer);
    CHECK(text_unhex(hex, strlen(hex), answer, len));
    return memcmp(answer, p, len) == 0;
}

/* Sets the library at @arg if @object is isa-l, which ends the search. */
static int find_isal(struct dl_phdr_info *object, size_t size, void *arg)
{
    char path[PATH_MAX];

    (void)size;
    if (strstr(object->dlpi_name, ISAL_FILE) == NULL ||
        realpath(object->dlpi_name, path) == NULL) {
        return 0;
    }
    *(struct library *)arg = known_answer_isal_of(path);
    return 1;
}

struct library known_answer_isal(void)
{
    struct library isal = known_answer_isal_of("");

    dl_iterate_phdr(find_isal, &isal);
    return isal;
}

struct library known_answer_isal_of(const char *path)
{
    struct library isal = {"isa-l", "of an unknown version"};
    const char *name = strstr(path, ISAL_FILE);
    unsigned major, second, third;

    if (name == NULL ||
        sscanf(name, ISAL_FILE "%u.%u.%u", &major, &second, &third) != 3) {
        return isal;
    }
    /* Its builds call release 2.30 either 2.0.30 or 2.30.0. */
    snprintf(isal.version, sizeof isal.version, "%u.%u", major,
             second != 0 ? second : third);
    return isal;
}

int known_answer_missed(struct err *err, struct library library,
                        const char *fmt, ...)
{
    char what[ERR_TEXT_SIZE];
    va_list arguments;

    va_start(arguments, fmt);
    vsnprintf(what, sizeof what, fmt, arguments);
    va_end(arguments);
    return err_set(err, ERR_MISMATCH,
                   "self-test: %s %s gives a wrong result for %s; install "
                   "another version of it, or test this machine's processor "
                   "and memory",
                   library.name, library.version, what);
}
