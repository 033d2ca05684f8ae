#include "tests/lib/unit_main.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"

static int (*chosen)(void);

void unit_main_offer(const char *source, int (*run)(void))
{
    const char *file = basename(source), *name = program_invocation_short_name;
    size_t len = strlen(file) - strlen(".c");

    /* test_seal_mbed is test_seal.c with the agent's library. */
    if (strncmp(name, file, len) == 0 &&
        (name[len] == '\0' || strcmp(name + len, "_mbed") == 0)) {
        CHECK(chosen == nullptr);
        chosen = run;
    }
}

int main(void)
{
    if (chosen == nullptr) {
        fprintf(stderr,
                "%s: no test file has this name; start a link such as "
                "test_NAME\n",
                program_invocation_short_name);
        return 2;
    }
    return chosen();
}
