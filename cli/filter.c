#include "cli/filter.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/err.h"
#include "base/text.h"

/* Returns the value that @word and the @next word give to @flag, or NULL. */
static const char *value_of(const char *flag, const char *word,
                            const char *next)
{
    size_t len = strlen(flag);

    if (!text_starts(word, flag)) {
        return NULL;
    }
    return word[len] == '=' ? word + len + 1 : word[len] == '\0' ? next : NULL;
}

bool filter_args(const struct cli_command *c, void *options, struct filter *f,
                 int argc, char **argv, int rest_min, int rest_max, int *rest,
                 int *code)
{
    struct filter found = {.count = 0};

    /* The table's two lists do not tell in which order they were mixed. */
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++) {
        const char *next = i + 1 < argc ? argv[i + 1] : NULL;
        const char *include = value_of("--include", argv[i], next);
        const char *pattern =
            include != NULL ? include : value_of("--exclude", argv[i], next);
        if (pattern != NULL) {
            found.rules =
                array_grow(found.rules, found.count, sizeof *found.rules);
            found.rules[found.count++] = (struct filter_rule){
                mem_printf("%s%s", pattern, text_ends(pattern, "/") ? "*" : ""),
                include != NULL};
        }
    }
    if (!cli_args(c, options, argc, argv, rest_min, rest_max, rest, code)) {
        filter_free(&found);
        return false;
    }
    f->rules = found.rules;
    f->count = found.count;
    f->utf8 = f->count > 0 ? newlocale(LC_CTYPE_MASK, "C.UTF-8", 0) : 0;
    return true;
}

void filter_free(struct filter *f)
{
    for (size_t i = 0; i < f->count; i++) {
        free(f->rules[i].pattern);
    }
    free(f->rules);
    if (f->utf8 != 0) {
        freelocale(f->utf8);
    }
}

int filter_check(const struct filter *f, bool deletes, struct err *err)
{
    for (size_t i = 0; i < f->count; i++) {
        const char *p = f->rules[i].pattern;
        if (p[0] == '\0' || p[0] == '/' || text_starts(p, "./") ||
            cli_is_remote(p)) {
            return err_set(err, ERR_BAD_INPUT,
                           "--%s \"%s\": give a name below the folder or "
                           "prefix, such as 'cache/*'",
                           f->rules[i].include ? "include" : "exclude", p);
        }
    }
    if (deletes && f->count > 0 && f->rules[0].include) {
        return err_set(err, ERR_BAD_INPUT,
                       "--include: everything is included already; to select "
                       "only these names, put --exclude '*' before it");
    }
    return 0;
}

static bool matches(const struct filter *f, const char *pattern,
                    const char *name)
{
    locale_t before = uselocale(f->utf8);
    bool match = fnmatch(pattern, name, FNM_NOESCAPE) == 0;

    uselocale(before);
    return match;
}

bool filter_selects(const struct filter *f, const char *name)
{
    for (size_t i = f->count; i-- > 0;) {
        if (matches(f, f->rules[i].pattern, name)) {
            return f->rules[i].include;
        }
    }
    return true;
}

bool filter_skips_folder(const struct filter *f, const char *folder)
{
    size_t len = strlen(folder);

    for (size_t i = f->count; i-- > 0;) {
        const char *p = f->rules[i].pattern;
        size_t literal = strcspn(p, "*?[");
        if (f->rules[i].include) {
            if (strncmp(p, folder, literal < len ? literal : len) == 0) {
                return false;
            }
        } else if (text_ends(p, "*") && matches(f, p, folder)) {
            return true;
        }
    }
    return false;
}
