/* admin_row.h: what a route of the admin API takes, and the check of a request
 * against that.
 *
 * Each route of ADMIN_ROUTES (admin_routes.h) has a row beside its handler, in
 * gateway/admin/ROOM/ROOM_inputs.c. The row declares the route's parameters and
 * the members of its body, and all others are refused. tests/reference.py
 * writes the rows into docs/openapi.yaml.
 *
 * A boolean parameter is on if it is empty, "true" or "1". It is off if it is
 * missing, "false", "0", "no" or "off". Case does not matter.
 *
 * PLAIN_ROUTES have no rows, and ignore what they do not know. A device cannot
 * be visited, so its agent may be of any release, also of a later one. The
 * other plain routes change nothing, and monitors and browsers add parameters
 * of their own to them.
 *
 * Threads: any; nothing here has a state.
 */
#ifndef GODWIT_GATEWAY_ADMIN_ROW_H
#define GODWIT_GATEWAY_ADMIN_ROW_H

#include <stddef.h>
#include <stdint.h>

struct err;
struct json_node;
struct request_param;

enum input_type : uint8_t {
    INPUT_TEXT,
    INPUT_NUMBER, /* a whole one, not below zero */
    INPUT_BOOLEAN,
    INPUT_OBJECT,
    INPUT_ANY, /* a member whose handler reads it as a document of its own */
};

/* A parameter or a member. Its lists of words are separated by spaces. */
struct admin_input {
    const char *name;  /* nullptr ends a list */
    const char *about; /* for the manual; may be "" */
    enum input_type type;
    bool required; /* a required parameter must not be an empty text either */
    bool is_list;  /* the member is an array of such values */
    bool nullable; /* the member may be null */
    /* The boolean is refused if it is empty. It can do lasting harm, and an
     * unset variable in a script must not turn it on. */
    bool needs_value;
    bool retired;       /* the last release sends it, and it changes nothing */
    uint64_t min, max;  /* of a number; or a text's bytes, where max 0 is any */
    uint64_t otherwise; /* the value of a number that is missing */
    const char *words;  /* the only values of a text */
    const struct admin_input *members; /* of an object */

    /* These refuse the combinations in which the input would be ignored. They
     * apply if it is in use: a boolean that is on, any other parameter that is
     * there, or a member that is neither null nor "". A term is NAME for an
     * input in use, NAME=VALUE, or !NAME for one that is not in use. */
    const char *with;    /* one of these terms must hold */
    const char *without; /* none of these terms may hold */
    const char *allows;  /* no other inputs than these may be in use */
};

struct admin_row {
    const struct admin_input *params;
    const struct admin_input *members; /* of a route with ROUTE_JSON */
    /* Describes a body that the handler parses as a whole. A route with
     * ROUTE_BODY has one, and one with members has it if @document_with, a
     * term, holds. */
    const char *document, *document_with;
    bool is_binary; /* the document is no JSON */
};

#define ADMIN_INPUTS(op, ...) \
    const struct admin_row admin_row_##op = {__VA_ARGS__}
#define IN_LIST(...) ((const struct admin_input[]){__VA_ARGS__, {}})
#define PARAMS(...) .params = IN_LIST(__VA_ARGS__)
#define MEMBERS(...) .members = IN_LIST(__VA_ARGS__)

/* Each takes a name and a description, and then any designated fields. */
#define IN_TYPE(kind, id, text, ...) \
    {.name = id, .about = text, .type = kind, __VA_ARGS__}
#define IN_TEXT(...) IN_TYPE(INPUT_TEXT, __VA_ARGS__)
#define IN_BOOLEAN(...) IN_TYPE(INPUT_BOOLEAN, __VA_ARGS__)
#define IN_OBJECT(...) IN_TYPE(INPUT_OBJECT, __VA_ARGS__)
#define IN_ANY(...) IN_TYPE(INPUT_ANY, __VA_ARGS__)
#define IN_NUMBER(id, text, low, high, ...) \
    IN_TYPE(INPUT_NUMBER, id, text, .min = low, .max = high, __VA_ARGS__)
#define IN_REQUIRED(id, text) IN_TEXT(id, text, .required = true)
#define IN_RETIRED(id) IN_BOOLEAN(id, "", .retired = true)

/* What a request has. */
struct admin_given {
    const struct request_param *params;
    size_t param_count;
    const struct json_node *body; /* a JSON object, or nullptr */
};

enum admin_boolean : uint8_t { ADMIN_OFF, ADMIN_ON, ADMIN_NO_BOOLEAN };

/* Reads the @value of a parameter, which is nullptr if that is missing. */
enum admin_boolean admin_row_boolean(const char *value);

/* Returns the input @name of @list, or nullptr. @list may be nullptr. */
const struct admin_input *admin_row_find(const struct admin_input *list,
                                         const char *name);

/* Returns ERR_BAD_INPUT, with the field and the reason, unless @row takes all
 * that is @given. The parameters of a presigned link belong to every row. */
[[nodiscard]] int admin_row_validate(const struct admin_row *row,
                                     const struct admin_given *given,
                                     struct err *err);

#endif
