#include "cli/frame/syntax.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/verbs.h"

#define VERB_LETTERS "abcdefghijklmnopqrstuvwxyz-"
#define VERB_WORDS_MAX 2 /* "target add" */

char *syntax_usage(const struct cli_command *c)
{
    struct buf forms = {0};

    CHECK(c->usage != NULL || c->verbs != NULL);
    buf_str(&forms, c->usage != NULL ? c->usage : "");
    SYNTAX_EACH_VERB (v, c) {
        buf_printf(&forms, "%s%s", forms.len > 0 ? " | " : "", v->usage);
    }
    buf_char(&forms, '\0');
    return (char *)forms.data;
}

char *syntax_verb_name(const struct cli_verb *v, char out[SYNTAX_NAME_SIZE])
{
    const char *name = v->usage + (v->usage[0] == '[');
    size_t len = strspn(name, VERB_LETTERS);

    /* A second word belongs to the name unless it offers a choice. */
    if (name[len] == ' ' && islower((unsigned char)name[len + 1])) {
        size_t both = len + 1 + strspn(name + len + 1, VERB_LETTERS);

        if (name[both] == ' ' || name[both] == '\0') {
            len = both;
        }
    }
    CHECK(len > 0 && len < SYNTAX_NAME_SIZE);
    snprintf(out, SYNTAX_NAME_SIZE, "%.*s", (int)len, name);
    return out;
}

static bool takes_next_word(const struct cli_command *c, const char *word)
{
    const struct config_row *option =
        text_starts(word, "--") ? cli_option(c, word + strlen("--")) : NULL;

    return option != NULL && option->type != CONFIG_BOOL;
}

static const struct cli_verb *verb_named(const struct cli_command *c,
                                         const char *wanted)
{
    char name[SYNTAX_NAME_SIZE];

    SYNTAX_EACH_VERB (v, c) {
        if (strcmp(syntax_verb_name(v, name), wanted) == 0) {
            return v;
        }
    }
    return NULL;
}

const struct cli_verb *syntax_find_verb(const struct cli_command *c,
                                        char *const *words, int count)
{
    const struct cli_verb *found = NULL;
    char *arguments[VERB_WORDS_MAX] = {NULL};
    char *usage = syntax_usage(c);
    struct buf name = {0};
    int taken = 0;

    for (int i = 0; i < count && taken < VERB_WORDS_MAX; i++) {
        if (takes_next_word(c, words[i])) {
            i++;
        } else if (words[i][0] != '-' && words[i][0] != '\0') {
            arguments[taken++] = words[i];
        }
    }
    verbs_respell(usage, NULL, arguments, taken, NULL);
    for (int i = 0; i < taken && found == NULL; i++) {
        buf_printf(&name, "%s%s", i > 0 ? " " : "", arguments[i]);
        found = verb_named(c, (const char *)name.data);
    }
    buf_free(&name);
    free(usage);
    return found;
}

bool syntax_is_common(const struct config_row *option)
{
    for (const struct config_row *r = cli_admin_table; r->key != NULL; r++) {
        if (strcmp(r->key, option->key) == 0) {
            return strcmp(r->help, option->help) == 0;
        }
    }
    return false;
}

/* Returns the length of the list of verbs with which @line begins, or 0. */
static size_t verbs_len(const char *line)
{
    size_t len = strspn(line, VERB_LETTERS ", ");

    return text_starts(line + len, ": ") ? len : 0;
}

static const char *next_line(const char *line)
{
    const char *end = strchr(line, '\n');

    return end != NULL ? end + 1 : NULL;
}

static bool line_holds(const struct cli_command *c, const struct cli_verb *v,
                       const char *line)
{
    const char *end = line + verbs_len(line);
    char name[SYNTAX_NAME_SIZE];

    if (end == line) {
        return v == NULL || c->usage == NULL;
    }
    if (v == NULL) {
        return false;
    }
    syntax_verb_name(v, name);
    for (const char *p = line; p < end; p += strcspn(p, ",:") + strlen(", ")) {
        if (strcspn(p, ",:") == strlen(name) && text_starts(p, name)) {
            return true;
        }
    }
    return false;
}

char *syntax_meaning(const struct cli_command *c, const struct cli_verb *v,
                     const struct config_row *option)
{
    if (c->verbs == NULL || syntax_is_common(option)) {
        return mem_strdup(option->help);
    }
    for (const char *line = option->help; line != NULL;
         line = next_line(line)) {
        if (line_holds(c, v, line)) {
            size_t len = verbs_len(line);
            const char *text = len > 0 ? line + len + strlen(": ") : line;
            char *meaning = mem_strndup(text, strcspn(text, "\n"));

            meaning[0] = (char)toupper((unsigned char)meaning[0]);
            return meaning;
        }
    }
    return NULL;
}

char *syntax_verbs_of(const struct config_row *option)
{
    struct buf verbs = {0};

    for (const char *line = option->help; line != NULL;
         line = next_line(line)) {
        if (verbs_len(line) > 0) {
            buf_printf(&verbs, "%s%.*s", verbs.len > 0 ? ", " : "",
                       (int)verbs_len(line), line);
        }
    }
    buf_char(&verbs, '\0');
    return (char *)verbs.data;
}

const struct config_row *syntax_option(const struct cli_command *c,
                                       const char *text)
{
    char *name = mem_strndup(text, strcspn(text, "="));
    const struct config_row *row = cli_option(c, name);

    if (row == NULL && text_starts(name, "no-")) {
        row = cli_option(c, name + strlen("no-"));
    }
    free(name);
    return row;
}

[[nodiscard]] static int check_option(const struct cli_command *c,
                                      const struct cli_verb *v,
                                      const struct config_row *option,
                                      struct err *err)
{
    char name[SYNTAX_NAME_SIZE];
    char *meaning = syntax_meaning(c, v, option);

    if (meaning != nullptr) {
        free(meaning);
        return 0;
    }

    char *verbs = syntax_verbs_of(option);

    err_set(err, ERR_BAD_INPUT, "--%s is not an option of %s%s%s%s%s",
            option->key, c->name, v != nullptr ? " " : "",
            v != nullptr ? syntax_verb_name(v, name) : "",
            verbs[0] != '\0' ? "; it belongs to " : "", verbs);
    free(verbs);
    return ERR_BAD_INPUT;
}

int syntax_check_options(const struct cli_command *c, char *const *words,
                         int count, struct err *err)
{
    if (c->verbs == nullptr) {
        return 0;
    }

    const struct cli_verb *v = syntax_find_verb(c, words, count);

    if (v == nullptr && c->usage == nullptr) {
        return 0; /* the command says what is wrong with its verb */
    }
    for (int i = 0; i < count && strcmp(words[i], "--") != 0; i++) {
        const struct config_row *option = text_starts(words[i], "--")
                                              ? syntax_option(c, words[i] + 2)
                                              : nullptr;

        if (option != nullptr && check_option(c, v, option, err) != 0) {
            return ERR_BAD_INPUT;
        }
        i += takes_next_word(c, words[i]);
    }
    return 0;
}
