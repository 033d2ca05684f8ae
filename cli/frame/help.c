#include "cli/frame/help.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "cli/frame/cli.h"
#include "cli/frame/level.h"
#include "cli/frame/syntax.h"
#include "cli/frame/verbs.h"

#define WIDTH 79
#define SUMMARY_COLUMN 15

typedef void table_writer(const struct config_row *table, struct buf *out);

/* ---- what the help and the man page share ---- */

/* Appends a line "godwit NAME ..." for each form of @usage. The first begins
 * with @first_lead, and the others with @other_lead. */
static void put_forms(const struct cli_command *c, const char *usage,
                      const char *first_lead, const char *other_lead,
                      struct buf *out)
{
    bool add_options = c->table != NULL && strstr(usage, "[options") == NULL;
    const char *lead = first_lead;

    for (const char *form = usage; form != NULL; lead = other_lead) {
        const char *bar = strstr(form, " | ");
        size_t len = bar != NULL ? (size_t)(bar - form) : strlen(form);

        buf_printf(out, "%sgodwit %s %.*s%s\n", lead, c->name, (int)len, form,
                   add_options ? " [options]" : "");
        form = bar != NULL ? bar + strlen(" | ") : NULL;
    }
}

/* Appends the options of the verb @v, or of the command if @v is NULL, except
 * the common ones. */
static void put_options(const struct cli_command *c, const struct cli_verb *v,
                        table_writer *writer, struct buf *out)
{
    SYNTAX_EACH_OPTION (r, c) {
        char *meaning = syntax_meaning(c, v, r);

        if (meaning != NULL && !syntax_is_common(r)) {
            struct config_row table[] = {*r, CLI_ROWS_END};

            table[0].help = meaning;
            writer(table, out);
        }
        free(meaning);
    }
}

/* Returns a sentence that names the common options of @c, or NULL if it has
 * none. The caller frees it. */
static char *name_common_options(const struct cli_command *c)
{
    struct buf b = {0};

    SYNTAX_EACH_OPTION (r, c) {
        if (syntax_is_common(r)) {
            buf_printf(&b, "%s --%s",
                       b.len > 0 ? "," : "Common options:", r->key);
        }
    }
    if (b.len > 0) {
        buf_str(&b, " (see `godwit help options`).");
    }
    return (char *)b.data;
}

/* ---- the help ---- */

/* Breaks @text into lines that begin at the column @indent, where the cursor
 * already is. */
static void print_wrapped(const char *text, size_t indent)
{
    size_t column = indent;

    while (*text != '\0') {
        size_t len = strcspn(text, " \n");
        if (column > indent && column + 1 + len > WIDTH) {
            printf("\n%*s", (int)indent, "");
            column = indent;
        } else if (column > indent) {
            putchar(' ');
            column++;
        }
        fwrite(text, 1, len, stdout);
        column += len;
        text += len;
        if (*text == '\n') {
            printf("\n%*s", (int)indent, "");
            column = indent;
        }
        text += *text != '\0';
    }
    putchar('\n');
}

void help_print_level(const struct cli_command *c, const struct cli_verb *v)
{
    char name[SYNTAX_NAME_SIZE];
    char *sentence =
        level_sentence(c->name, v != NULL ? syntax_verb_name(v, name) : NULL);

    putchar('\n');
    print_wrapped(sentence, 0);
    free(sentence);
}

/* Prints @lines under @title, unless there are none, and frees them. */
static void print_section(const char *title, struct buf *lines)
{
    if (lines->len > 0) {
        printf("\n%s:\n%s", title, (const char *)lines->data);
    }
    buf_free(lines);
}

/* The forms show one spelling of each verb. This line names the others, which
 * earlier releases showed in their forms. */
static void put_twins(const struct cli_command *c, const char *usage,
                      struct buf *out)
{
    static const char *const shown[] = {"ls", "add", "rm"};
    struct buf verbs = {0}, twins = {0};

    for (size_t i = 0; i < sizeof shown / sizeof shown[0]; i++) {
        if (verbs_has(usage, shown[i])) {
            buf_printf(&twins, "%s%s", twins.len > 0 ? "|" : "",
                       verbs_twin(shown[i]));
            buf_printf(&verbs, "%s%s", verbs.len > 0 ? "|" : "", shown[i]);
        }
    }
    if (twins.len > 0) {
        buf_printf(out, "   or: godwit %s ... %s ...  (the same as %s)\n",
                   c->name, twins.data, verbs.data);
    }
    buf_free(&verbs);
    buf_free(&twins);
}

void help_print_forms(FILE *out, const struct cli_command *c)
{
    char *usage = syntax_usage(c);
    struct buf b = {0};

    put_forms(c, usage, "usage: ", "   or: ", &b);
    put_twins(c, usage, &b);
    fwrite(b.data, 1, b.len, out);
    buf_free(&b);
    free(usage);
}

static void put_other_names(const struct cli_command *c, struct buf *out)
{
    for (const char *const *p = c->other_names; p != NULL && *p != NULL;
         p += 2) {
        buf_printf(out, "  --%-23s Another name for --%s.\n", p[0], p[1]);
    }
}

static void put_option_name(const struct config_row *r, struct buf *out)
{
    if (r->type == CONFIG_BOOL) {
        buf_printf(out, "  --[no-]%s\n", r->key);
    } else {
        buf_printf(out, "  --%s %s\n", r->key, r->arg);
    }
}

/* Appends the option with its @verbs in place of its meaning and default. */
static void put_option_verbs(const struct config_row *r, const char *verbs,
                             struct buf *out)
{
    const struct config_row table[] = {
        {.key = r->key,
         .type = r->type == CONFIG_BOOL ? CONFIG_BOOL : CONFIG_STRING,
         .arg = r->arg,
         .help = verbs},
        CLI_ROWS_END,
    };

    config_help(table, out);
}

static void print_summary(const struct cli_verb *v)
{
    const char *end = strchr(v->details, '.');
    char name[SYNTAX_NAME_SIZE];
    char *sentence;

    while (end != NULL && end[1] != '\0' && end[1] != ' ' && end[1] != '\n') {
        end = strchr(end + 1, '.');
    }
    CHECK(end != NULL);
    sentence = mem_strndup(v->details, (size_t)(end + 1 - v->details));
    printf("  %-*s", SUMMARY_COLUMN - 2, syntax_verb_name(v, name));
    print_wrapped(sentence, SUMMARY_COLUMN);
    free(sentence);
}

static void print_overview(const struct cli_command *c)
{
    struct buf own = {0}, of_verbs = {0}, common = {0};

    printf("\nSubcommands (see `godwit %s SUBCOMMAND --help`):\n", c->name);
    SYNTAX_EACH_VERB (v, c) {
        print_summary(v);
    }
    put_options(c, NULL, config_help, &own);
    SYNTAX_EACH_OPTION (r, c) {
        char *verbs = syntax_verbs_of(r);

        if (syntax_is_common(r)) {
            put_option_name(r, &common);
        } else if (verbs[0] != '\0') {
            put_option_verbs(r, verbs, &of_verbs);
        }
        free(verbs);
    }
    put_other_names(c, of_verbs.len > 0 ? &of_verbs : &own);
    print_section("Options", &own);
    print_section("Options of subcommands", &of_verbs);
    print_section("Common options (see `godwit help options`)", &common);
}

static void print_verb(const struct cli_command *c, const struct cli_verb *v)
{
    struct buf forms = {0}, options = {0};
    char *common = name_common_options(c);

    put_forms(c, v->usage, "usage: ", "   or: ", &forms);
    puts((const char *)forms.data);
    buf_free(&forms);
    print_wrapped(v->details, 0);
    help_print_level(c, v);
    put_options(c, v, config_help, &options);
    print_section("Options", &options);
    if (common != NULL) {
        putchar('\n');
        print_wrapped(common, 0);
    }
    free(common);
}

void help_print(const struct cli_command *c, const struct cli_verb *v)
{
    struct buf options = {0};

    if (v != NULL) {
        print_verb(c, v);
        return;
    }
    help_print_forms(stdout, c);
    putchar('\n');
    print_wrapped(c->details, 0);
    help_print_level(c, NULL);
    if (c->verbs != NULL) {
        print_overview(c);
        return;
    }
    if (c->table != NULL) {
        config_help(c->table, &options);
    }
    put_other_names(c, &options);
    print_section("Options", &options);
}

void help_print_common(void)
{
    struct buf options = {0};

    print_wrapped(
        "Every command takes --json. The commands that connect to a server "
        "take the other options too, but only administrative commands take "
        "--data.",
        0);
    config_help(cli_admin_table, &options);
    print_section("Options", &options);
}

/* ---- the man page ---- */

/* Text for roff: no line may begin with a control character, '-' and '\' are
 * escaped, a blank line begins a paragraph. */
static void roff_text(struct buf *b, const char *text)
{
    bool line_start = true;

    for (; *text != '\0'; text++) {
        if (line_start && (*text == '.' || *text == '\'')) {
            buf_str(b, "\\&");
        }
        line_start = *text == '\n';
        if (text[0] == '\n' && text[1] == '\n') {
            buf_str(b, "\n.PP");
        } else if (*text == '\\') {
            buf_str(b, "\\e");
        } else if (*text == '-') {
            buf_str(b, "\\-");
        } else {
            buf_char(b, *text);
        }
    }
    buf_char(b, '\n');
}

static void man_forms(const struct cli_command *c, const char *usage,
                      struct buf *out)
{
    struct buf forms = {0};

    put_forms(c, usage, "", "", &forms);
    forms.data[forms.len - 1] = '\0'; /* roff_text ends the last line */
    buf_str(out, ".nf\n");
    roff_text(out, (const char *)forms.data);
    buf_str(out, ".fi\n.PP\n");
    buf_free(&forms);
}

void help_man(const struct cli_command *c, struct buf *out)
{
    char *usage = syntax_usage(c), *common = name_common_options(c);
    char *level = level_sentence(c->name, NULL);
    char name[SYNTAX_NAME_SIZE];

    buf_printf(out, ".SS \"godwit %s\"\n", c->name);
    man_forms(c, usage, out);
    roff_text(out, c->details);
    buf_str(out, ".PP\n");
    roff_text(out, level);
    if (c->usage != NULL) {
        put_options(c, NULL, config_man, out);
    }
    if (common != NULL) {
        buf_str(out, ".PP\n");
        roff_text(out, common);
    }
    SYNTAX_EACH_VERB (v, c) {
        buf_printf(out, ".SS \"godwit %s %s\"\n", c->name,
                   syntax_verb_name(v, name));
        man_forms(c, v->usage, out);
        roff_text(out, v->details);
        put_options(c, v, config_man, out);
    }
    free(usage);
    free(level);
    free(common);
}
