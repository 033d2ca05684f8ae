/* readings_rows.h: turns the lines of an object into readings, and tests them.
 *
 * Every line that is not empty becomes one reading, whatever its bytes.
 * docs/operate/GATHER.md describes the lines that agents write.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLI_READINGS_ROWS_H
#define GODWIT_CLI_READINGS_ROWS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cli/readings/readings_search.h"

struct config_list;
struct err;
struct json_node;

/* What is known of an object beside its lines. Its strings may be any bytes. */
struct reading_origin {
    const char *name;    /* the plain key */
    const char *key;     /* as the store knows it */
    const char *device;  /* NULL if the store has not recorded it */
    bool is_log;         /* it is known not to come from a gather rule */
    uint32_t first_line; /* as in struct live_piece */
    uint64_t time_ms, received_ms;
    struct readings_span reach;
    bool is_single; /* It is one reading, which no rule has gathered. */
    uint64_t mark;  /* tells that from other readings under its key */
    /* Its lines still wait on their device, and came live while this was the id
     * of the newest erasure. */
    bool is_waiting;
    uint64_t erasure;
};

struct reading_member {
    const char *name;
    const struct json_node *value;
    const char *field; /* its name in the reading's metadata, or NULL */
};

/* All its strings are UTF-8, and the members' names are distinct. */
struct reading {
    uint64_t time_ms, received_ms;
    const struct reading_origin *origin;
    const char *device; /* or NULL */
    const char *key;
    const struct json_node *value;    /* its content, if that is JSON */
    const struct json_node *own_time; /* the part of it that gave time_ms */
    bool left_out; /* its line stands for a content that was too large */
    struct reading_member *members;
    size_t count;
    /* Only readings_live.h sets these: its id, the name of its SenML record if
     * it is one, its stream, and its line's number there. */
    const char *id, *record;
    uint64_t stream;
    uint32_t line;
    uint64_t now_ms; /* Unless this is 0, the reading is shown with its age. */
};

/* The reading is valid only during the call. An error ends the work. */
typedef int (*reading_sink_f)(void *arg, const struct reading *r,
                              struct err *err);

/* Passes each line of @text to @sink. It fails only if @sink does. */
int readings_parse(const struct reading_origin *origin, const void *text,
                   size_t len, reading_sink_f sink, void *arg, struct err *err);

/* Returns the time by which periods take @r (readings_search.h). */
[[nodiscard]] uint64_t reading_period_ms(const struct reading *r);
void reading_add(struct reading *r, const char *name,
                 const struct json_node *value, const char *field);
bool reading_has(const struct reading *r, const char *name);

/* Returns true if @text is a decimal number, as printf writes them. */
[[nodiscard]] bool reading_is_number(const char *text);
/* These return false unless the type can hold the JSON number @text. A fraction
 * may be rounded, but an integer may not. */
bool reading_double(const char *text, double *out);
bool reading_integer(const char *text, int64_t *out);

/* Returns ERR_BAD_INPUT unless every condition has the form NAME=VALUE. */
int reading_check_where(const struct config_list *where, struct err *err);
/* Returns true if @condition tests a fixed column, and so holds if either that
 * or a member of its name has the value. */
bool reading_where_names_column(const char *condition);
/* Returns true if all the conditions hold, or may hold for what is left out. */
bool reading_matches(const struct reading *r, const struct config_list *where);

#endif
