/* filter.h: --exclude and --include, as in awscli.
 *
 * Everything is selected at first, and the last pattern that matches a name
 * decides. A pattern is matched against the whole name below the folder or
 * prefix. It may contain '*', which also matches '/', '?' and [a-z]. A pattern
 * that ends in '/' or in a plain name matches everything in that folder too.
 *
 * Threads: any, between filter_args and filter_free.
 */
#ifndef GODWIT_CLI_FILTER_H
#define GODWIT_CLI_FILTER_H

#include <locale.h>
#include <stdbool.h>
#include <stddef.h>

#include "cli/frame/cli.h"

struct outcome;

struct filter_rule {
    char *pattern;
    char *below; /* matches what is in the folders of @pattern; may be NULL */
    bool include;
    /* The rule without the traces of Windows or of a pasted list; or NULL. */
    struct filter_rule *meant;
    _Atomic bool spared;        /* @meant has kept a name from removal */
    _Atomic bool used;          /* it has changed the selection of a name */
    _Atomic bool missed_deeper; /* a selected name has it below the top */
};

struct filter {
    struct config_list excludes, includes; /* as the options' table has them */
    struct filter_rule *rules;             /* both, in the order given */
    size_t count;
    locale_t utf8; /* makes '?' match a character; may be 0 */
};

/* The rows for a struct filter that is the member @field of @type. */
#define FILTER_ROWS(type, field)                                              \
    CLI_ROW(type, "exclude", LIST, field.excludes, NULL, 0, 0, "PATTERN",     \
            "Leave out the names that match, such as '*.tmp' or 'cache/*'."), \
        CLI_ROW(type, "include", LIST, field.includes, NULL, 0, 0, "PATTERN", \
                "Select names that an earlier --exclude left out. The last "  \
                "pattern that matches a name decides.")

/* Like cli_args, and also fills @f, which is a member of @options. It warns of
 * regular expressions. If it returns true, the caller must call filter_free. */
bool filter_args(const struct cli_command *c, void *options, struct filter *f,
                 int argc, char **argv, int rest_min, int rest_max, int *rest,
                 int *code);
void filter_free(struct filter *f);

/* Returns ERR_BAD_INPUT for a pattern that cannot mean what it seems to, and if
 * the first is an --include. */
int filter_check(const struct filter *f, struct err *err);
/* For a command that deletes. Returns ERR_BAD_INPUT for an --exclude that seems
 * to begin above the folder or prefix @root, and so would protect nothing. */
int filter_check_below(const struct filter *f, const char *root,
                       struct err *err);

bool filter_selects(const struct filter *f, const char *name);
/* Returns true, and warns, if the selected @name must not be deleted, because
 * an --exclude misses it only by a backslash, by quotes or by space around it.
 */
bool filter_spares(const struct filter *f, const char *name,
                   const struct outcome *o);
/* Returns true if there is an --exclude, but no --include. */
bool filter_only_excludes(const struct filter *f);
/* Returns true if no name below @folder, which ends in '/', is selected. */
bool filter_skips_folder(const struct filter *f, const char *folder);

/* In a dry run or on a terminal, names the patterns that have had no effect.
 * One that looks mistyped is always named. */
void filter_warn_of_unused(const struct filter *f, const struct outcome *o);

#endif
