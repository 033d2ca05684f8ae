#include "base/settings/config_slips.h"

#include <stdio.h>
#include <string.h>

#include "base/settings/config.h"
#include "base/text.h"

/* These are U+2018 to U+201F, which word processors put in. */
static bool has_curly_quote(const char *s)
{
    return text_starts(s, "\xe2\x80") && ((unsigned char)s[2] & 0xf8) == 0x98;
}

const char *config_slips_in_name(const char *name)
{
    if (strpbrk(name, ",;") != NULL) {
        return "it is taken as one name, not as a list; give each name by "
               "itself";
    }
    if (strpbrk(name, " \t") != NULL) {
        return "it is taken as one name, with its spaces";
    }
    if (name[0] == '\'' || name[0] == '"' || has_curly_quote(name)) {
        return "the quotes are taken as part of the name";
    }
    return NULL;
}

/* Returns true if @flag, which lacks its dashes, is the option @key. */
static bool is_option(const char *flag, const char *key)
{
    return text_starts(flag, key) && strcspn(flag, "=") == strlen(key);
}

/* Returns the value that the word at @argv gives to @row, or NULL. */
static const char *value_for(const struct config_row *row, int argc,
                             char *const *argv)
{
    const char *flag = argv[0] + 2, *equals = strchr(flag, '=');

    if (row->type == CONFIG_BOOL && text_starts(flag, "no-") &&
        is_option(flag + 3, row->key)) {
        return "false";
    }
    if (!is_option(flag, row->key)) {
        return NULL;
    }
    if (equals != NULL) {
        return equals + 1;
    }
    if (row->type == CONFIG_BOOL) {
        return "true";
    }
    return argc > 1 ? argv[1] : NULL;
}

/* Later rows with the same offset are other names of the option @row. */
static bool is_replaced(const struct config_row *row, int argc,
                        char *const *argv)
{
    const char *first = NULL;

    for (int i = 0; i < argc && strcmp(argv[i], "--") != 0; i++) {
        if (!text_starts(argv[i], "--")) {
            continue;
        }
        for (const struct config_row *r = row; r->key != NULL; r++) {
            const char *value = r->offset == row->offset
                                    ? value_for(r, argc - i, argv + i)
                                    : NULL;

            if (first == NULL) {
                first = value;
            } else if (value != NULL && strcmp(value, first) != 0) {
                return true;
            }
        }
    }
    return false;
}

void config_slips_warn_of_repeats(const struct config_row *table, int argc,
                                  char *const *argv)
{
    for (const struct config_row *row = table; row->key != NULL; row++) {
        bool refuses = row->type == CONFIG_STRING && row->max == 1;
        const struct config_row *original = table;

        while (original->offset != row->offset) {
            original++;
        }
        if (row == original && row->type != CONFIG_LIST && !refuses &&
            is_replaced(row, argc, argv)) {
            fprintf(
                stderr,
                "warning: --%s is repeated, and only its last value counts\n",
                row->key);
        }
    }
}
