#include "base/settings/config.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/settings/spelling.h"
#include "base/settings/typed.h"
#include "base/text.h"
#include "base/units.h"

#define ROWS_MAX 256    /* of a table */
#define KEY_ENDS " \t:" /* what other formats put after a key */
#define HELP_COLUMN 28 /* where help's sentences start */
#define HELP_WIDTH 79  /* and where they end */

static void *field_of(const struct config_row *row, void *config)
{
    return (char *)config + row->offset;
}

static const struct config_row *find_row(const struct config_row *table,
                                         const char *key)
{
    for (; table->key != NULL; table++) {
        if (strcmp(table->key, key) == 0) {
            return table;
        }
    }
    return NULL;
}

static int unknown_key(const struct config_row *table, const char *dashes,
                       const char *key, struct err *err)
{
    const char *what = *dashes != 0 ? "option" : "setting";
    struct spelling near = {.typed = key};

    for (; table->key != NULL; table++) {
        spelling_offer(&near, table->key);
    }
    if (near.meant != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "unknown %s %s%s: did you mean %s%s?", what, dashes, key,
                       dashes, near.meant);
    }
    return err_set(err, ERR_BAD_INPUT, "unknown %s %s%s", what, dashes, key);
}

/* A bound as one would write it: the largest unit that divides it. */
static void print_bound(struct buf *b, const struct config_row *row, uint64_t v)
{
    static const struct {
        enum config_type type;
        const char *name;
        uint64_t factor;
    } units[] = {
        {CONFIG_SIZE, "TiB", (uint64_t)1 << 40},
        {CONFIG_SIZE, "GiB", (uint64_t)1 << 30},
        {CONFIG_SIZE, "MiB", (uint64_t)1 << 20},
        {CONFIG_SIZE, "KiB", (uint64_t)1 << 10},
        {CONFIG_DURATION, "d", 86400000},
        {CONFIG_DURATION, "h", 3600000},
        {CONFIG_DURATION, "m", 60000},
        {CONFIG_DURATION, "s", 1000},
        {CONFIG_DURATION, "ms", 1},
    };

    for (size_t i = 0; v > 0 && i < sizeof units / sizeof units[0]; i++) {
        if (units[i].type == row->type && v % units[i].factor == 0) {
            buf_printf(b, "%llu%s", (unsigned long long)(v / units[i].factor),
                       units[i].name);
            return;
        }
    }
    buf_printf(b, "%llu", (unsigned long long)v);
}

static int out_of_bounds(const struct config_row *row, const char *shown,
                         const char *value, bool low, struct err *err)
{
    struct buf bound = {0};

    print_bound(&bound, row, low ? row->min : row->max);
    err_set(err, ERR_BAD_INPUT, "%s: \"%s\" is %s of %s", shown, value,
            low ? "below the minimum" : "above the maximum",
            (const char *)bound.data);
    buf_free(&bound);
    return ERR_BAD_INPUT;
}

static int set_number(const struct config_row *row, void *config,
                      const char *shown, const char *value, struct err *err)
{
    const char *form, *cause;
    uint64_t v = 0;

    if (row->type == CONFIG_SIZE) {
        cause = typed_size(value, &v);
        form = "a size, like 4096, 64KiB or 8MiB";
    } else if (row->type == CONFIG_DURATION) {
        /* What can last for years may well be given in months. */
        cause = row->max > 366 * DAY_MS ? typed_lifetime_ms(value, &v)
                                        : typed_duration_ms(value, &v);
        form = "a time, like 250ms, 30s, 10min, 24h or 7d";
    } else {
        cause = text_u64(value, &v) ? NULL : "";
        form = "a whole number";
    }
    if (cause != NULL) {
        return err_set(err, ERR_BAD_INPUT, "%s: \"%s\" is not %s%s%s", shown,
                       value, form, typed_colon(cause), cause);
    }
    if (v < row->min) {
        return out_of_bounds(row, shown, value, true, err);
    }
    if (row->max != 0 && v > row->max) {
        return out_of_bounds(row, shown, value, false, err);
    }
    *(uint64_t *)field_of(row, config) = v;
    return 0;
}

static int set_bool(const struct config_row *row, void *config,
                    const char *shown, const char *value, struct err *err)
{
    static const char *const words[] = {"false", "true", "no", "yes",
                                        "off",   "on",   "0",  "1"};

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (text_ieq(value, words[i])) {
            *(bool *)field_of(row, config) = i % 2 != 0;
            return 0;
        }
    }
    return err_set(err, ERR_BAD_INPUT, "%s: \"%s\" is not true or false", shown,
                   value);
}

void config_list_add(struct config_list *list, char *item)
{
    list->items =
        mem_realloc(list->items, (list->count + 1) * sizeof list->items[0]);
    list->items[list->count++] = item;
}

/* @shown is how errors name the key: "--listen" or "listen". */
static int set_row(const struct config_row *row, void *config,
                   const char *shown, const char *value, struct err *err)
{
    char **text;

    CHECK(row->type <= CONFIG_NAMES);
    switch (row->type) {
        case CONFIG_BOOL:
            return set_bool(row, config, shown, value, err);
        case CONFIG_UINT:
        case CONFIG_SIZE:
        case CONFIG_DURATION:
            return set_number(row, config, shown, value, err);
        case CONFIG_STRING:
        case CONFIG_NAMES:
            text = field_of(row, config);
            free(*text);
            *text = mem_strdup(value);
            return 0;
        case CONFIG_LIST:
            config_list_add(field_of(row, config), mem_strdup(value));
            return 0;
    }
    return ERR_BAD_INPUT; /* not reached: see the CHECK */
}

static void zero_row(const struct config_row *row, void *config)
{
    switch (row->type) {
        case CONFIG_BOOL:
            *(bool *)field_of(row, config) = false;
            break;
        case CONFIG_UINT:
        case CONFIG_SIZE:
        case CONFIG_DURATION:
            *(uint64_t *)field_of(row, config) = 0;
            break;
        case CONFIG_STRING:
        case CONFIG_NAMES:
            *(char **)field_of(row, config) = NULL;
            break;
        case CONFIG_LIST:
            *(struct config_list *)field_of(row, config) =
                (struct config_list){0};
            break;
    }
}

void config_init(const struct config_row *table, void *config)
{
    for (const struct config_row *row = table; row->key != NULL; row++) {
        zero_row(row, config);
        if (row->deflt != NULL) {
            /* Given items would be added to it and not replace it. */
            CHECK(row->type != CONFIG_LIST);
            CHECK(set_row(row, config, row->key, row->deflt, NULL) == 0);
        }
    }
}

void config_free(const struct config_row *table, void *config)
{
    for (const struct config_row *row = table; row->key != NULL; row++) {
        if (row->type == CONFIG_STRING || row->type == CONFIG_NAMES) {
            free(*(char **)field_of(row, config));
            zero_row(row, config);
        } else if (row->type == CONFIG_LIST) {
            struct config_list *list = field_of(row, config);
            names_free(list->items, list->count);
            zero_row(row, config);
        }
    }
}

int config_set(const struct config_row *table, void *config, const char *key,
               const char *value, struct err *err)
{
    const struct config_row *row = find_row(table, key);

    if (row == NULL) {
        return unknown_key(table, "", key, err);
    }
    return set_row(row, config, key, value, err);
}

/* A command line or a file that is being read. */
struct source {
    const struct config_row *table;
    void *config;
    enum config_repeats repeats;
    bool has_set[ROWS_MAX];
};

/* Rows with one offset are names of one setting, and share a mark. */
static bool *mark_of(struct source *s, const struct config_row *row)
{
    size_t first = 0;

    while (s->table[first].offset != row->offset) {
        first++;
    }
    CHECK(first < ROWS_MAX); /* the tables are constants of the program */
    return &s->has_set[first];
}

/* Compares meanings, so that 1h is 60m. */
[[nodiscard]] static int compare_value(const struct config_row *row,
                                       void *config, const char *shown,
                                       const char *value, bool *is_same,
                                       struct err *err)
{
    const void *field = field_of(row, config);
    struct config_row alone = *row;
    union {
        bool flag;
        uint64_t number;
    } parsed = {};

    CHECK(row->type != CONFIG_LIST); /* a list takes every value */
    if (row->type == CONFIG_STRING || row->type == CONFIG_NAMES) {
        *is_same = strcmp(*(char *const *)field, value) == 0;
        return 0;
    }
    alone.offset = 0;
    if (set_row(&alone, &parsed, shown, value, err) != 0) {
        return ERR_BAD_INPUT;
    }
    *is_same = row->type == CONFIG_BOOL
                   ? parsed.flag == *(const bool *)field
                   : parsed.number == *(const uint64_t *)field;
    return 0;
}

/* An empty value means "none", which contradicts any name. */
static bool add_names(const struct config_row *row, void *config,
                      const char *more)
{
    char **names = field_of(row, config), *before;

    if (row->type != CONFIG_NAMES || **names == '\0' || *more == '\0') {
        return false;
    }
    before = *names;
    *names = mem_printf("%s,%s", before, more);
    free(before);
    return true;
}

/* The messages show no value, because it may be a secret. */
[[nodiscard]] static int take_value(struct source *s,
                                    const struct config_row *row,
                                    const char *shown, const char *value,
                                    struct err *err)
{
    bool *has_set = mark_of(s, row), is_same;

    if (!*has_set || row->type == CONFIG_LIST) {
        *has_set = true;
        return set_row(row, s->config, shown, value, err);
    }
    if (compare_value(row, s->config, shown, value, &is_same, err) != 0) {
        return ERR_BAD_INPUT;
    }
    if (is_same || add_names(row, s->config, value)) {
        return 0;
    }
    if (s->repeats == CONFIG_REPEAT_FAILS) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: is given twice, with different values", shown);
    }
    if (s->repeats == CONFIG_REPEAT_WARNS) {
        log_line(LOG_WARN, "a setting is repeated, and its last value counts",
                 "setting", row->key, nullptr);
    }
    return set_row(row, s->config, shown, value, err);
}

/* @flag (without its dashes and value) as a row; *@negated for --no-key. */
static const struct config_row *flag_row(const struct config_row *table,
                                         const char *flag, bool *negated)
{
    const struct config_row *row = find_row(table, flag);

    *negated = false;
    if (row == NULL && text_starts(flag, "no-")) {
        row = find_row(table, flag + 3);
        if (row != NULL && row->type != CONFIG_BOOL) {
            return NULL;
        }
        *negated = row != NULL;
    }
    return row;
}

/* One flag, @arg; @next (or NULL) stands after it. *@used_next is set when it
 * was the flag's value. */
static int set_flag(struct source *s, const char *arg, const char *next,
                    bool *used_next, struct err *err)
{
    const char *equals = strchr(arg, '=');
    size_t shown_len = equals != NULL ? (size_t)(equals - arg) : strlen(arg);
    char *shown = mem_strndup(arg, shown_len);
    const char *value = equals != NULL ? equals + 1 : NULL;
    bool negated;
    const struct config_row *row = flag_row(s->table, shown + 2, &negated);
    int rc;

    *used_next = false;
    if (row == NULL) {
        rc = unknown_key(s->table, "--", shown + 2, err);
        goto done;
    }
    if (negated && value != NULL) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "%s: takes no value, but \"%s\" was "
                     "given",
                     shown, value);
        goto done;
    }
    if (value == NULL && row->type == CONFIG_BOOL) {
        value = negated ? "false" : "true";
    } else if (value == NULL) {
        /* A flag after a flag: the value was forgotten. */
        if (next == NULL || text_starts(next, "--")) {
            rc = err_set(err, ERR_BAD_INPUT, "%s: needs a value: %s", shown,
                         row->arg != NULL ? row->arg : "VALUE");
            goto done;
        }
        value = next;
        *used_next = true;
    }
    rc = take_value(s, row, shown, value, err);
done:
    free(shown);
    return rc;
}

int config_args(const struct config_row *table, void *config, int argc,
                char **argv, int *rest, struct err *err)
{
    return config_args_with(table, config, CONFIG_REPEAT_FAILS, argc, argv,
                            rest, err);
}

int config_args_with(const struct config_row *table, void *config,
                     enum config_repeats repeats, int argc, char **argv,
                     int *rest, struct err *err)
{
    struct source s = {.table = table, .config = config, .repeats = repeats};
    char **others = mem_calloc((size_t)argc + 1, sizeof others[0]);
    int count = 0;
    bool flags = true;

    for (int i = 0; i < argc; i++) {
        bool used_next;
        int rc;
        if (flags && strcmp(argv[i], "--") == 0) {
            flags = false;
            continue;
        }
        if (!flags || !text_starts(argv[i], "--") ||
            strcmp(argv[i], "--help") == 0) {
            others[count++] = argv[i];
            continue;
        }
        rc = set_flag(&s, argv[i], i + 1 < argc ? argv[i + 1] : NULL,
                      &used_next, err);
        if (rc != 0) {
            free(others);
            return rc;
        }
        i += used_next;
    }
    memcpy(argv, others, (size_t)count * sizeof argv[0]);
    free(others);
    *rest = count;
    return 0;
}

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

/* Cut off a comment: '#' at the start or after a blank, not in quotes. */
static void cut_comment(char *s)
{
    bool quoted = false;

    for (char *p = s; *p != 0; p++) {
        if (*p == '"') {
            quoted = !quoted;
        } else if (*p == '#' && !quoted && (p == s || is_blank(p[-1]))) {
            *p = 0;
            return;
        }
    }
}

/* Returns true for a line such as "token abc==", whose '=' is in the value. */
static bool has_value_before(const char *line, const char *equals)
{
    size_t len = (size_t)(equals - line);
    const char *key = text_file_trim(line, &len);

    return strcspn(key, KEY_ENDS) < len;
}

/* The message leaves out the value, which may be a secret. */
static int refuse_line(const char *line, struct err *err)
{
    size_t len = strcspn(line, KEY_ENDS);

    return err_set(err, ERR_BAD_INPUT, "\"%.*s%s\" is not \"key = value\"",
                   (int)len, line, line[len] != '\0' ? " ..." : "");
}

static int set_line(struct source *s, char *line, struct err *err)
{
    const struct config_row *row;
    char *equals;
    char *value;
    size_t len;

    cut_comment(line);
    line = text_file_trim_line(line);
    if (*line == 0) {
        return 0;
    }
    if (*line == ';') {
        return err_set(err, ERR_BAD_INPUT,
                       "a comment begins with #, not with a semicolon");
    }
    equals = strchr(line, '=');
    if (equals == NULL || has_value_before(line, equals)) {
        return refuse_line(line, err);
    }
    *equals = 0;
    value = text_file_trim_line(equals + 1);
    line = text_file_trim_line(line);
    row = find_row(s->table, line);
    len = strlen(value);
    if (len >= 2 && value[0] == '"' && value[len - 1] == '"') {
        value[len - 1] = 0;
        value++;
    }
    return row != nullptr ? take_value(s, row, line, value, err)
                          : unknown_key(s->table, "", line, err);
}

int config_text(const struct config_row *table, void *config,
                enum config_repeats repeats, const char *path, char *text,
                struct err *err)
{
    struct source s = {.table = table, .config = config, .repeats = repeats};

    for (unsigned number = 1; text != nullptr; number++) {
        int rc = set_line(&s, strsep(&text, "\n"), err);

        if (rc != 0) {
            return err_wrap(err, rc, "%s:%u", path, number);
        }
    }
    return 0;
}

int config_file(const struct config_row *table, void *config, const char *path,
                struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf text = {};
    int rc = text_file_read(path, CONFIG_FILE_MAX, &text, err);

    if (rc != 0) {
        return rc;
    }
    return config_text(table, config, CONFIG_REPEAT_FAILS, path,
                       (char *)text.data, err);
}

static bool is_number(const struct config_row *row)
{
    return row->type == CONFIG_UINT || row->type == CONFIG_SIZE ||
           row->type == CONFIG_DURATION;
}

/* The row's sentence, bounds and default. */
static void describe(const struct config_row *row, struct buf *b)
{
    buf_str(b, row->help);
    if (row->type == CONFIG_LIST || row->type == CONFIG_NAMES) {
        buf_str(b, " May be repeated.");
    }
    if (is_number(row) && row->max != 0) {
        buf_str(b, " From ");
        print_bound(b, row, row->min);
        buf_str(b, " to ");
        print_bound(b, row, row->max);
        buf_char(b, '.');
    } else if (is_number(row) && row->min != 0) {
        buf_str(b, " At least ");
        print_bound(b, row, row->min);
        buf_char(b, '.');
    }
    if (row->deflt != NULL && *row->deflt != 0) {
        buf_printf(
            b, " Default: %s.",
            strcmp(row->deflt, ".") == 0 ? "the current folder" : row->deflt);
    }
}

/* Break @text at blanks so that it stands right of HELP_COLUMN. */
static void print_wrapped(struct buf *out, const char *text)
{
    size_t column = HELP_COLUMN;

    for (;;) {
        size_t len = strcspn(text, " ");
        if (column > HELP_COLUMN && column + 1 + len > HELP_WIDTH) {
            buf_printf(out, "\n%*s", HELP_COLUMN, "");
            column = HELP_COLUMN;
        } else if (column > HELP_COLUMN) {
            buf_char(out, ' ');
            column++;
        }
        buf_append(out, text, len);
        column += len;
        text += len;
        if (*text == 0) {
            break;
        }
        text++;
    }
    buf_char(out, '\n');
}

void config_help(const struct config_row *table, struct buf *out)
{
    for (const struct config_row *row = table; row->key != NULL; row++) {
        struct buf text = {0};
        size_t start = out->len;
        size_t width;

        if (row->type == CONFIG_BOOL) {
            buf_printf(out, "  --[no-]%s", row->key);
        } else {
            buf_printf(out, "  --%s %s", row->key,
                       row->arg != NULL ? row->arg : "VALUE");
        }
        width = out->len - start;
        if (width + 2 > HELP_COLUMN) {
            buf_char(out, '\n');
            width = 0;
        }
        buf_printf(out, "%*s", (int)(HELP_COLUMN - width), "");
        describe(row, &text);
        print_wrapped(out, (const char *)text.data);
        buf_free(&text);
    }
}

/* Escape what roff would take for its own: '-' alone is a typographic hyphen
 * that cannot be pasted into a shell. */
static void print_roff(struct buf *out, const char *text)
{
    if (*text == '.' || *text == '\'') {
        buf_str(out, "\\&");
    }
    for (; *text != 0; text++) {
        if (*text == '\\') {
            buf_str(out, "\\e");
        } else if (*text == '-') {
            buf_str(out, "\\-");
        } else {
            buf_char(out, *text);
        }
    }
}

void config_man(const struct config_row *table, struct buf *out)
{
    for (const struct config_row *row = table; row->key != NULL; row++) {
        struct buf text = {0};

        buf_str(out, ".TP\n\\fB\\-\\-");
        buf_str(out, row->type == CONFIG_BOOL ? "[no\\-]" : "");
        print_roff(out, row->key);
        buf_str(out, "\\fR");
        if (row->type != CONFIG_BOOL) {
            buf_str(out, " \\fI");
            print_roff(out, row->arg != NULL ? row->arg : "VALUE");
            buf_str(out, "\\fR");
        }
        buf_char(out, '\n');
        describe(row, &text);
        print_roff(out, (const char *)text.data);
        buf_char(out, '\n');
        buf_free(&text);
    }
}
