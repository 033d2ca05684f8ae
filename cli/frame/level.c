#include "cli/frame/level.h"

#include <stdbool.h>
#include <string.h>

#include "base/buf.h"
#include "base/feature.h"

#define LEVELS (sizeof meanings / sizeof *meanings)

static const char *const meanings[] = {
#define X(level, meaning) meaning,
    FEATURE_LEVELS(X)
#undef X
};

static const struct row {
    int level;
    const char *commands;
} rows[] = {
#define X(id, level, name, commands, guides) {FEATURE_##id, commands},
    FEATURES(X)
#undef X
};

/* Appends what follows @name in each entry of @list that lies below it: the
 * part if there is one, or else the verb. Returns true if an entry is @name
 * itself. */
static bool read_list(const char *list, const char *name, struct buf *below)
{
    size_t name_len = strlen(name);
    bool named = false;

    for (const char *end; *list != '\0'; list = end + strspn(end, ", ")) {
        const char *colon;

        end = list + strcspn(list, ",");
        if (strncmp(list, name, name_len) != 0) {
            continue;
        }
        colon = memchr(list, ':', (size_t)(end - list));
        if (list + name_len == end) {
            named = true;
        } else if (list[name_len] == ' ' || list[name_len] == ':') {
            const char *part = colon != NULL ? colon + 2 : list + name_len + 1;

            buf_printf(below, "%s%.*s", below->len > 0 ? " and " : "",
                       (int)(end - part), part);
        }
    }
    return named;
}

/* Returns the level of the row that names @name, or -1. Collects what lies
 * below @name in @below, by level. */
static int read_table(const char *name, struct buf below[LEVELS])
{
    int level = -1;

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (read_list(rows[i].commands, name, &below[rows[i].level])) {
            level = rows[i].level;
        }
    }
    return level;
}

char *level_sentence(const char *command, const char *verb)
{
    struct buf below[LEVELS] = {{0}}, out = {0};
    int level = read_table(command, below);

    if (level < 0) {
        level = FEATURE_LEVEL_experimental; /* until it has a row */
    }
    if (verb != NULL) {
        struct buf name = {0};
        int own;

        for (size_t i = 0; i < LEVELS; i++) {
            buf_clear(&below[i]);
        }
        buf_printf(&name, "%s %s", command, verb);
        own = read_table((const char *)name.data, below);
        level = own >= 0 ? own : level;
        buf_free(&name);
    }
    buf_printf(&out, "Level: %s (%s)", feature_level_name(level),
               meanings[level]);
    for (int i = 0; i < (int)LEVELS; i++) {
        if (i != level && below[i].len > 0) {
            buf_printf(&out, "; %s for %s", feature_level_name(i),
                       (const char *)below[i].data);
        }
        buf_free(&below[i]);
    }
    buf_char(&out, '.');
    return (char *)out.data;
}
