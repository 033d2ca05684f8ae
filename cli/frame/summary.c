#include "cli/frame/summary.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/mem.h"

static struct tally {
    char *kind;
    size_t shown, hidden;
} * tallies;
static size_t tally_count;

static struct tally *tally_of(const char *kind)
{
    for (size_t i = 0; i < tally_count; i++) {
        if (strcmp(tallies[i].kind, kind) == 0) {
            return &tallies[i];
        }
    }
    tallies = array_grow(tallies, tally_count, sizeof *tallies);
    tallies[tally_count] = (struct tally){.kind = mem_strdup(kind)};
    return &tallies[tally_count++];
}

static bool count_row(const char *kind, size_t shown_max)
{
    struct tally *t = tally_of(kind);

    if (t->shown >= shown_max && summary_is_on()) {
        t->hidden++;
        return false;
    }
    t->shown++;
    return true;
}

bool summary_is_on(void)
{
    return isatty(STDOUT_FILENO) == 1;
}

bool summary_shows(const char *kind)
{
    return count_row(kind, SUMMARY_ROWS_MAX);
}

bool summary_shows_minor(const char *kind)
{
    return count_row(kind, 0);
}

void summary_end(void)
{
    bool shortened = false;

    for (size_t i = 0; i < tally_count; i++) {
        const struct tally *t = &tallies[i];

        if (t->hidden > 0) {
            printf("Not shown: %zu of %zu %s.\n", t->hidden,
                   t->hidden + t->shown, t->kind);
            shortened = true;
        }
        free(t->kind);
    }
    if (shortened) {
        fputs(SUMMARY_HINT, stdout);
    }
    free(tallies);
    tallies = NULL;
    tally_count = 0;
}
