#include "cli/frame/slips.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "cli/frame/cli.h"
#include "cli/frame/syntax.h"

/* Word processors and web pages put these in the place of "-" and "--". */
static const char *const long_dashes[] = {
    "\u2010", "\u2011", "\u2012", "\u2013", "\u2014", "\u2015", "\u2212", NULL};

static const char *after_dashes(const char *word)
{
    for (const char *const *dash = long_dashes; *dash != NULL; dash++) {
        if (text_starts(word, *dash)) {
            word += strlen(*dash);
            return word + (text_starts(word, *dash) ? strlen(*dash)
                                                    : strspn(word, "-"));
        }
    }
    return word;
}

/* Elsewhere such a word may name a user or a drive, or is one too many. */
static bool is_value(const struct cli_command *c, const struct config_row *row,
                     const char *word)
{
    if (!names_have(STRINGS("cp", "mv", "rm", "rb"), c->name)) {
        return false;
    }
    return names_have_any_case(
               STRINGS("false", "true", "no", "yes", "off", "on"), word) ||
           (row->deflt != NULL && names_have(STRINGS("0", "1"), word));
}

static bool is_file(const char *word)
{
    return access(word, F_OK) == 0;
}

int slips_check_options(const struct cli_command *c, char *const *words,
                        int count, struct err *err)
{
    const struct config_row *open = NULL; /* the word before, if it has no = */
    const char *flag = NULL, *value = NULL;
    int names = 0;

    for (int i = 0; i < count && strcmp(words[i], "--") != 0; i++) {
        const struct config_row *before = open;
        const char *word = words[i], *name = after_dashes(word);

        open = NULL;
        if (before != NULL && before->type != CONFIG_BOOL) {
            continue;
        }
        if (text_starts(word, "--")) {
            open =
                strchr(word, '=') == NULL ? syntax_option(c, word + 2) : NULL;
            continue;
        }
        if (name != word && !is_file(word) &&
            (syntax_option(c, name) != NULL || strcmp(name, "r") == 0)) {
            return err_set(err, ERR_BAD_INPUT,
                           "%s begins with a long dash: did you mean %s%s?",
                           word, name[1] == '\0' ? "-" : "--", name);
        }
        if (before != NULL && is_value(c, before, word) && !is_file(word)) {
            flag = before->key;
            value = word;
        }
        names++;
    }
    /* The line may need the word, as "cp s3://b/k --quiet no" does. */
    if (flag == NULL || names <= (cli_option(c, "clobber") != NULL ? 2 : 1)) {
        return 0;
    }
    return err_set(err, ERR_BAD_INPUT,
                   "%s: a switch takes no separate value; write --%s or "
                   "--no-%s, or put -- before the names",
                   value, flag, flag);
}

static bool has_key(const char *bare)
{
    const char *slash = strchr(bare, '/');

    return slash != NULL && slash[1] != '\0';
}

int slips_check_removed(char *const *names, int count, struct err *err)
{
    bool any_url = false, any_key = false;

    for (int i = 0; i < count; i++) {
        any_url = any_url || cli_is_remote(names[i]);
    }
    for (int i = 0; i < count; i++) {
        if (cli_is_remote(names[i])) {
            continue;
        }
        if (any_url || (any_key && !has_key(names[i]))) {
            return err_set(err, ERR_BAD_INPUT,
                           "%s: does not begin with s3://, so nothing was "
                           "removed; put a pattern, or a name that has a "
                           "space, in quotes",
                           names[i]);
        }
        any_key = any_key || has_key(names[i]);
    }
    return 0;
}
