#include "cli/transfer/filter.h"

#include <fnmatch.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/err.h"
#include "base/names.h"
#include "base/text.h"
#include "cli/frame/outcome.h"

#define WILDCARDS "*?["
#define ORDER_MARK "\xef\xbb\xbf"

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

static struct filter_rule rule_of(const char *pattern, bool include)
{
    const char *last = name_last(pattern);
    struct filter_rule r = {.pattern = mem_strdup(pattern), .include = include};

    if (strpbrk(last, WILDCARDS) == NULL) {
        r.below = mem_printf("%s%s*", pattern, *last != '\0' ? "/" : "");
    }
    return r;
}

/* Returns @pattern without a byte order mark, without space and quotes around
 * it, and with slashes for backslashes. The caller frees it. */
static char *tidied(const char *pattern)
{
    static const char around[] = " \t\r\n'\"", mark[] = ORDER_MARK;
    const char *p = pattern + (text_starts(pattern, mark) ? strlen(mark) : 0);
    size_t len;
    char *tidy;

    p += strspn(p, around);
    p += text_starts(p, ".\\") ? 2 : 0;
    p += strspn(p, "\\");
    len = strlen(p);
    while (len > 0 && strchr(around, p[len - 1]) != NULL) {
        len--;
    }
    tidy = mem_strndup(p, len);
    for (char *at = tidy; (at = strchr(at, '\\')) != NULL; at++) {
        if (at[1] != ']') {
            *at = '/';
        }
    }
    return tidy;
}

/* A name may begin or end in such a character, so "* " does not stand for all
 * names. */
static struct filter_rule *meant_by(const struct filter_rule *r)
{
    char *tidy = tidied(r->pattern);
    struct filter_rule *meant = NULL;

    if (tidy[strspn(tidy, "*")] != '\0' && strcmp(tidy, r->pattern) != 0) {
        meant = mem_calloc(1, sizeof *meant);
        *meant = rule_of(tidy, r->include);
    }
    free(tidy);
    return meant;
}

static void free_rule(struct filter_rule *r)
{
    if (r->meant != NULL) {
        free_rule(r->meant);
        free(r->meant);
    }
    free(r->pattern);
    free(r->below);
}

static const char *option_of(const struct filter_rule *r)
{
    return r->include ? "--include" : "--exclude";
}

/* Neither ".*" nor a final '$' is enough alone, because hidden files and
 * Windows shares have such names. */
static bool looks_like_regex(const char *pattern)
{
    bool has_any =
        strstr(pattern, ".*") != NULL || strstr(pattern, ".+") != NULL;
    bool has_escape = strstr(pattern, "\\.") != NULL;

    return pattern[0] == '^' || (has_any && has_escape) ||
           (text_ends(pattern, "$") && (has_any || has_escape));
}

static void warn_of_regexes(const struct filter *f, const struct cli_command *c)
{
    for (size_t i = 0; i < f->count; i++) {
        const struct filter_rule *r = &f->rules[i];
        if (looks_like_regex(r->pattern)) {
            outcome_warn(&(struct outcome){.command = c},
                         "%s \"%s\" is not read as a regular expression; the "
                         "wildcards are *, ? and [a-z], as in '*.log'",
                         option_of(r), r->pattern);
        }
    }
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
            struct filter_rule r = rule_of(pattern, include != NULL);
            r.meant = meant_by(&r);
            found.rules =
                array_grow(found.rules, found.count, sizeof *found.rules);
            found.rules[found.count++] = r;
        }
    }
    if (!cli_args(c, options, argc, argv, rest_min, rest_max, rest, code)) {
        filter_free(&found);
        return false;
    }
    f->rules = found.rules;
    f->count = found.count;
    f->utf8 = f->count > 0 ? newlocale(LC_CTYPE_MASK, "C.UTF-8", 0) : 0;
    warn_of_regexes(f, c);
    return true;
}

void filter_free(struct filter *f)
{
    for (size_t i = 0; i < f->count; i++) {
        free_rule(&f->rules[i]);
    }
    free(f->rules);
    if (f->utf8 != 0) {
        freelocale(f->utf8);
    }
}

/* Returns why @pattern cannot mean what it seems to, or NULL. Other programs
 * give a meaning to braces and to two stars. */
static const char *flaw_of(const char *pattern)
{
    if (pattern[0] == '\0' || pattern[0] == '/' || text_starts(pattern, "./") ||
        cli_is_remote(pattern)) {
        return "give a name below the folder or prefix, such as 'cache/*'";
    }
    if (strstr(pattern, "**/") != NULL) {
        return "** is not supported, but * also matches '/'; for a name at any "
               "depth, give both NAME and '*/NAME'";
    }
    if (strcmp(pattern, "*/") == 0) {
        return "it would match every file in every folder, and folders "
               "themselves need no pattern; write '*/*' if you mean that";
    }
    for (const char *p = pattern; *p != '\0'; p++) {
        if (*p == '{' && p[strcspn(p, ",}")] == ',' && strchr(p, '}') != NULL) {
            return "{a,b} is not supported; give a pattern for each, or write "
                   "[{] for a brace";
        }
        if (*p == '[') {
            p += p[1] == '!' || p[1] == '^' ? 2 : 1;
            p = *p != '\0' ? strchr(p + 1, ']') : NULL;
        }
        if (p == NULL) {
            return "[ has no ]; write [[] for a bracket";
        }
    }
    return NULL;
}

int filter_check(const struct filter *f, struct err *err)
{
    for (size_t i = 0; i < f->count; i++) {
        const struct filter_rule *r = &f->rules[i];
        const char *flaw = flaw_of(r->pattern);
        if (flaw != NULL) {
            return err_set(err, ERR_BAD_INPUT, "%s \"%s\": %s", option_of(r),
                           r->pattern, flaw);
        }
    }
    if (f->count > 0 && f->rules[0].include) {
        return err_set(err, ERR_BAD_INPUT,
                       "--include: everything is included already; to select "
                       "only these names, put --exclude '*' before it");
    }
    return 0;
}

/* Returns true if @pattern begins with the last names of @root, and a slash. */
static bool repeats(const char *pattern, const char *root)
{
    size_t len = strlen(root) - text_ends(root, "/");

    for (size_t at = 0; at < len; at += strcspn(root + at, "/") + 1) {
        if (strncmp(pattern, root + at, len - at) == 0 &&
            pattern[len - at] == '/') {
            return true;
        }
    }
    return false;
}

int filter_check_below(const struct filter *f, const char *root,
                       struct err *err)
{
    for (size_t i = 0; i < f->count; i++) {
        const char *p = f->rules[i].pattern;
        if (!f->rules[i].include && repeats(p, root)) {
            return err_set(err, ERR_BAD_INPUT,
                           "--exclude \"%s\": patterns begin below %s; if the "
                           "name really occurs twice, write [%.1s]%s",
                           p, root, p, p + 1);
        }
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

static bool matches_below(const struct filter *f, const struct filter_rule *r,
                          const char *name)
{
    return r->below != NULL && matches(f, r->below, name);
}

static bool covers(const struct filter *f, const struct filter_rule *r,
                   const char *name)
{
    return matches(f, r->pattern, name) || matches_below(f, r, name);
}

/* To rsync and rclone, a plain name matches at any depth. */
static bool names_deeper(const struct filter_rule *r, const char *name)
{
    size_t len = strcspn(r->pattern, "/");

    if (r->below == NULL ||
        r->pattern[len + (r->pattern[len] == '/')] != '\0') {
        return false;
    }
    for (const char *at = name; (at = strchr(at, '/')) != NULL;) {
        at++;
        if (strncmp(at, r->pattern, len) == 0 && strchr("/", at[len]) != NULL) {
            return true;
        }
    }
    return false;
}

bool filter_selects(const struct filter *f, const char *name)
{
    bool selected = true;

    for (size_t i = 0; i < f->count; i++) {
        struct filter_rule *r = &f->rules[i];
        if (r->include != selected && covers(f, r, name)) {
            selected = r->include;
            r->used = true;
        }
    }
    for (size_t i = 0; selected && i < f->count; i++) {
        if (!f->rules[i].include && names_deeper(&f->rules[i], name)) {
            f->rules[i].missed_deeper = true;
        }
    }
    return selected;
}

/* Without this, the pattern would look like what it seems to mean. */
static const char *unseen_in(const struct filter_rule *r)
{
    if (strchr(r->pattern, '\r') != NULL) {
        return " (with a carriage return)";
    }
    return text_starts(r->pattern, ORDER_MARK) ? " (with a byte order mark)"
                                               : "";
}

bool filter_spares(const struct filter *f, const char *name,
                   const struct outcome *o)
{
    for (size_t i = f->count; i-- > 0;) {
        struct filter_rule *r = &f->rules[i];
        if (!covers(f, r, name) &&
            (r->meant == NULL || !covers(f, r->meant, name))) {
            continue;
        }
        if (r->include || r->meant == NULL) {
            return false;
        }
        if (!atomic_exchange(&r->spared, true)) {
            outcome_warn(
                o,
                "--exclude \"%s\"%s seems to mean \"%s\", so such names "
                "are not deleted; to match a backslash, quote or "
                "space itself, put it in brackets",
                r->pattern, unseen_in(r), r->meant->pattern);
        }
        return true;
    }
    return false;
}

bool filter_only_excludes(const struct filter *f)
{
    for (size_t i = 0; i < f->count; i++) {
        if (f->rules[i].include) {
            return false;
        }
    }
    return f->count > 0;
}

bool filter_skips_folder(const struct filter *f, const char *folder)
{
    size_t len = strlen(folder);

    for (size_t i = f->count; i-- > 0;) {
        struct filter_rule *r = &f->rules[i];
        size_t literal = strcspn(r->pattern, WILDCARDS);
        if (r->include) {
            if (strncmp(r->pattern, folder, literal < len ? literal : len) ==
                0) {
                return false;
            }
        } else if ((text_ends(r->pattern, "*") &&
                    matches(f, r->pattern, folder)) ||
                   matches_below(f, r, folder)) {
            r->used = true;
            return true;
        }
    }
    return false;
}

void filter_warn_of_unused(const struct filter *f, const struct outcome *o)
{
    /* A job that runs every night may well exclude what is not there. */
    bool is_watched = o->dry_run || isatty(STDERR_FILENO) == 1;

    for (size_t i = 0; i < f->count; i++) {
        const struct filter_rule *r = &f->rules[i];
        if (r->spared || looks_like_regex(r->pattern)) {
            continue;
        }
        if (!r->used && r->meant != NULL) {
            outcome_warn(o, "%s \"%s\"%s had no effect: did you mean \"%s\"?",
                         option_of(r), r->pattern, unseen_in(r),
                         r->meant->pattern);
        } else if (is_watched && r->missed_deeper) {
            outcome_warn(o,
                         "--exclude \"%s\" matches only at the top; for the "
                         "deeper ones, add --exclude \"*/%s\"",
                         r->pattern, r->pattern);
        } else if (is_watched && !r->used) {
            outcome_warn(
                o, "%s \"%s\" had no effect: it matches no name that was %s",
                option_of(r), r->pattern,
                r->include ? "excluded before it" : "still selected");
        }
    }
}
