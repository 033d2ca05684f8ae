/* config.h: one table for every setting.
 *
 * A row gives a setting's key, type, place in the struct, default, bounds, unit
 * and help. The table drives the parsing of flags and of files with "key =
 * value" lines, the range checks, --help and the man page. In a file, '#' at
 * the start of a line or after a space starts a comment, except inside double
 * quotes. A later value replaces an earlier one, but is appended to a
 * CONFIG_LIST.
 *
 * The struct owns its strings, and config_free frees them.
 * Threads: call these functions only at startup.
 */
#ifndef GODWIT_BASE_CONFIG_H
#define GODWIT_BASE_CONFIG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

enum config_type {
    CONFIG_BOOL,     /* bool; a bare flag is true */
    CONFIG_UINT,     /* uint64_t */
    CONFIG_SIZE,     /* uint64_t, in bytes; parsed by text_size */
    CONFIG_DURATION, /* uint64_t, in ms; parsed by text_duration_ms */
    CONFIG_STRING,   /* char * */
    CONFIG_LIST,     /* struct config_list; the flag may be repeated */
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
    /* The range of a number; a @max of 0 means no upper bound. */
    uint64_t min, max;
    /* The value's placeholder in the help, such as "ADDR:PORT". */
    const char *arg;
    const char *help; /* one sentence */
};

/* Set defaults in @config. */
void config_init(const struct config_row *table, void *config);
void config_free(const struct config_row *table, void *config);

/* Sets one key. On ERR_BAD_INPUT, the message names the key, the value and the
 * reason. For an unknown key, it also suggests the key that was probably
 * meant. */
int config_set(const struct config_row *table, void *config, const char *key,
               const char *value, struct err *err);

/* Parses "--key value", "--key=value" and, for CONFIG_BOOL, "--key" and
 * "--no-key". @argv must not include the program's name. All other arguments,
 * including -h, --help and those after "--", are moved to the front of @argv
 * and counted in *@rest. On failure @argv is untouched, but earlier flags have
 * been set. */
int config_args(const struct config_row *table, void *config, int argc,
                char **argv, int *rest, struct err *err);

/* Read a file; an error names the file and line. */
int config_file(const struct config_row *table, void *config, const char *path,
                struct err *err);

/* Append the options as text for --help, or as roff for a man page. */
void config_help(const struct config_row *table, struct buf *out);
void config_man(const struct config_row *table, struct buf *out);

#endif
