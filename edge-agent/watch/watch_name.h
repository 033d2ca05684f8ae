/* watch_name.h: keeps the keys of several watched folders apart.
 *
 * A folder's files go below its name. `--watch NAME=DIR` gives the name.
 * Without one, the first folder has no name, and any other has that of its
 * directory.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_WATCH_NAME_H
#define GODWIT_EDGE_WATCH_NAME_H

#include <stdbool.h>
#include <stddef.h>

struct config_list;
struct err;

struct watch_name {
    char *below; /* "NAME/" or ""; the caller frees it */
    char *own;   /* "DIRECTORY/", or NULL if a name was given; freed likewise */
    bool shared; /* "=DIR": the owner says that the files' names differ */
};

/* Returns the DIR of "[NAME=]DIR". */
[[nodiscard]] const char *watch_name_dir(const char *text);
/* Reads "[NAME=]DIR", and points *@dir into @text. A DIR that contains '='
 * needs a '/' before it. ERR_BAD_INPUT. */
int watch_name_parse(const char *text, bool first, struct watch_name *out,
                     const char **dir, struct err *err);

/* Returns true if no other folder may use @key, which is of folder number @own.
 * A key belongs to the folder with the longest name that it begins with, and
 * among those to the first. */
bool watch_name_owns(const struct watch_name *names, size_t count, size_t own,
                     const char *key);

/* Returns true if the file name @last matches one of the shell's @patterns. */
bool watch_name_matches(const struct config_list *patterns, const char *last);
/* Logs each of the @patterns that no last part of a name can match. */
void watch_name_warn_of_folders(const struct config_list *patterns);

#endif
