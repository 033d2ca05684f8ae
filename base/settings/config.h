/* config.h: parses settings, which are all described in one table.
 *
 * The values are stored in a struct that the caller defines. Each row of the
 * table gives one setting's key, type, offset in that struct, default, bounds
 * and help text. The table drives the parsing of flags and of files with "key =
 * value" lines, the range checks, --help and the man page. In a file, '#' at
 * the start of a line or after a space starts a comment, except inside double
 * quotes.
 *
 * A command line and a file are each one source. A later source replaces the
 * values of an earlier one, but adds to a CONFIG_LIST. Within one source, a
 * list or names add up, and any other setting may have only one value.
 *
 * The struct owns its strings, and config_free frees them.
 * Threads: call these functions only at startup.
 */
#ifndef GODWIT_BASE_SETTINGS_CONFIG_H
#define GODWIT_BASE_SETTINGS_CONFIG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

enum config_type {
    CONFIG_BOOL,     /* bool; a flag without a value means true */
    CONFIG_UINT,     /* uint64_t */
    CONFIG_SIZE,     /* uint64_t, in bytes; parsed by typed_size */
    CONFIG_DURATION, /* uint64_t, in ms; parsed by typed_duration_ms */
    CONFIG_STRING,   /* char * */
    CONFIG_LIST,     /* struct config_list; the flag may be repeated */
    CONFIG_NAMES,    /* char *, with commas; the flag may be repeated */
};

/* What two different values of one setting in one source lead to. */
enum config_repeats {
    CONFIG_REPEAT_FAILS,
    /* The last value counts. This is for settings that nobody can correct, such
     * as those of a device. */
    CONFIG_REPEAT_WARNS,
    CONFIG_REPEAT_PASSES, /* the same, for a second reading */
};

struct config_list {
    char **items;
    size_t count;
};

struct config_row {
    /* The name, such as "listen" for the flag --listen; NULL ends the table. */
    const char *key;
    enum config_type type;
    size_t offset;     /* offsetof in the struct */
    const char *deflt; /* the default as text; NULL means zero or empty */
    /* The smallest and largest values that a numeric setting accepts. A @max of
     * 0 means no upper bound. */
    uint64_t min, max;
    /* The value's placeholder in the help, such as "ADDR:PORT". */
    const char *arg;
    const char *help; /* one sentence */
};

/* Sets every setting in @config to its default. */
void config_init(const struct config_row *table, void *config);
void config_free(const struct config_row *table, void *config);

/* Appends @item, which the list then owns. */
void config_list_add(struct config_list *list, char *item);

/* Sets one key. On ERR_BAD_INPUT, the message names the key, the value and the
 * reason. For an unknown key, it also suggests the key that was probably
 * meant. */
int config_set(const struct config_row *table, void *config, const char *key,
               const char *value, struct err *err);

/* Parses "--key value", "--key=value" and, for CONFIG_BOOL, "--key" and
 * "--no-key". @argv must not include the program's name. All other arguments,
 * including -h, --help and those after "--", are moved to the front of @argv,
 * and *@rest is set to their number. On failure @argv is unchanged, but the
 * flags before the invalid one have already been stored in @config. */
int config_args(const struct config_row *table, void *config, int argc,
                char **argv, int *rest, struct err *err);
[[nodiscard]] int config_args_with(const struct config_row *table, void *config,
                                   enum config_repeats repeats, int argc,
                                   char **argv, int *rest, struct err *err);

#define CONFIG_FILE_MAX ((size_t)1 << 20)

/* Reads settings from the file @path. An error message names the file and
 * line. */
int config_file(const struct config_row *table, void *config, const char *path,
                struct err *err);
/* The same for @text, which was read from @path. It overwrites the text. */
int config_text(const struct config_row *table, void *config,
                enum config_repeats repeats, const char *path, char *text,
                struct err *err);

/* These functions append a description of the settings to @out: config_help as
 * text for --help, and config_man as roff for a man page. */
void config_help(const struct config_row *table, struct buf *out);
void config_man(const struct config_row *table, struct buf *out);

#endif
