#include "gateway/http/admin_row.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/json/json_take.h"
#include "base/json/json_tree.h"
#include "base/names.h"
#include "base/text.h"
#include "gateway/http/request.h"

constexpr size_t WORD_SIZE = 32;  /* more than any name or term of a row */
constexpr size_t SHOWN_SIZE = 41; /* leaves room for what the route takes */

/* Copies the first word of *@list to @word, and moves past it. */
static bool next_word(const char **list, char word[WORD_SIZE])
{
    if (*list == nullptr || **list == '\0') {
        return false;
    }
    size_t len = strcspn(*list, " ");

    CHECK(len > 0 && len < WORD_SIZE); /* the lists are those of rows */
    snprintf(word, WORD_SIZE, "%.*s", (int)len, *list);
    *list += len + ((*list)[len] == ' ');
    return true;
}

static bool has_word(const char *list, const char *wanted)
{
    for (char word[WORD_SIZE]; next_word(&list, word);) {
        if (strcmp(word, wanted) == 0) {
            return true;
        }
    }
    return false;
}

/* Refuses with @reason, and the words of @list as "a, b or c". */
static int refuse_with_words(struct err *err, const struct json_place *at,
                             const char *reason, const char *list)
{
    [[gnu::cleanup(buf_free)]] struct buf all = {};

    for (char word[WORD_SIZE]; next_word(&list, word);) {
        const char *joint = *list == '\0' ? " or " : ", ";
        bool negated = word[0] == '!';

        buf_printf(&all, "%s%s%s", all.len > 0 ? joint : "",
                   negated ? "the absence of " : "", word + negated);
    }
    return json_refuse(err, at, "%s %s", reason, (char *)all.data);
}

enum admin_boolean admin_row_boolean(const char *value)
{
    if (value == nullptr ||
        names_have_any_case(STRINGS("false", "0", "no", "off"), value)) {
        return ADMIN_OFF;
    }
    return names_have_any_case(STRINGS("", "true", "1"), value)
               ? ADMIN_ON
               : ADMIN_NO_BOOLEAN;
}

const struct admin_input *admin_row_find(const struct admin_input *list,
                                         const char *name)
{
    for (; list != nullptr && list->name != nullptr; list++) {
        if (strcmp(list->name, name) == 0) {
            return list;
        }
    }
    return nullptr;
}

static int refuse_unknown(struct err *err, const struct json_place *up,
                          const char *name, const char *noun,
                          const struct admin_input *list)
{
    [[gnu::cleanup(buf_free)]] struct buf all = {};
    char shown[SHOWN_SIZE];

    snprintf(shown, sizeof shown, "%s", name);
    name_make_printable(shown);
    for (; list != nullptr && list->name != nullptr; list++) {
        if (!list->retired) {
            buf_printf(&all, "%s%s", all.len > 0 ? ", " : "", list->name);
        }
    }
    return json_refuse(err, &(struct json_place){.up = up, .name = shown},
                       "this %s is not known; %s takes %s", noun,
                       up != nullptr ? "that object" : "the route",
                       all.len > 0 ? (char *)all.data : "none");
}

/* ---- values ---- */

static int validate_text(const struct admin_input *in, const char *text,
                         const struct json_place *at, struct err *err)
{
    size_t len = strlen(text);

    if (in->words != nullptr && !has_word(in->words, text)) {
        return refuse_with_words(err, at, "must be", in->words);
    }
    if (len == 0 && in->min > 0) {
        return json_refuse(err, at, "is empty");
    }
    if (len < in->min) {
        return json_refuse(err, at, "is shorter than %" PRIu64 " bytes",
                           in->min);
    }
    if (in->max > 0 && len > in->max) {
        return json_refuse(err, at, "is longer than %" PRIu64 " bytes",
                           in->max);
    }
    return 0;
}

static int validate_number(const struct admin_input *in, const char *text,
                           const struct json_place *at, struct err *err)
{
    uint64_t value;

    if (!text_u64(text, &value) || value < in->min || value > in->max) {
        return json_refuse(
            err, at, "must be an integer between %" PRIu64 " and %" PRIu64,
            in->min, in->max);
    }
    return 0;
}

/* ---- parameters ---- */

static const char *find_param(const struct admin_given *g, const char *name)
{
    for (size_t i = 0; i < g->param_count; i++) {
        if (strcmp(g->params[i].name, name) == 0) {
            return g->params[i].value;
        }
    }
    return nullptr;
}

static bool is_of_signature(const struct admin_given *g, const char *name)
{
    static const char prefix[] = "X-Amz-";

    return strncasecmp(name, prefix, sizeof prefix - 1) == 0 ||
           (find_param(g, "AWSAccessKeyId") != nullptr &&
            names_have(STRINGS("AWSAccessKeyId", "Signature", "Expires"),
                       name));
}

static int validate_param(const struct admin_input *in, const char *value,
                          struct err *err)
{
    const struct json_place at = {.name = in->name};

    if (in->type == INPUT_TEXT) {
        return validate_text(in, value, &at, err);
    }
    if (in->type == INPUT_NUMBER) {
        return validate_number(in, value, &at, err);
    }
    CHECK(in->type == INPUT_BOOLEAN); /* a query has no other types */
    if (admin_row_boolean(value) == ADMIN_NO_BOOLEAN ||
        (in->needs_value && value[0] == '\0')) {
        return json_refuse(err, &at, "must be true or false");
    }
    return 0;
}

static int validate_params(const struct admin_input *list,
                           const struct admin_given *g, struct err *err)
{
    for (size_t i = 0; i < g->param_count; i++) {
        const struct request_param *p = &g->params[i];
        const struct admin_input *in = admin_row_find(list, p->name);
        const struct admin_given before = {g->params, i, nullptr};

        if (is_of_signature(g, p->name)) {
            continue;
        }
        if (in == nullptr) {
            return refuse_unknown(err, nullptr, p->name, "parameter", list);
        }
        if (find_param(&before, p->name) != nullptr) {
            return err_set(err, ERR_BAD_INPUT,
                           "%s: is given twice; make a request for each value",
                           p->name);
        }
        if (validate_param(in, p->value, err) != 0) {
            return ERR_BAD_INPUT;
        }
    }
    for (; list != nullptr && list->name != nullptr; list++) {
        const char *value = find_param(g, list->name);

        if (list->required && (value == nullptr || value[0] == '\0')) {
            return err_set(err, ERR_BAD_INPUT, "%s: is missing", list->name);
        }
    }
    return 0;
}

/* ---- members; the rows bound the depth of the recursion ---- */

static int validate_members(const struct admin_input *list,
                            const struct json_node *object,
                            const struct json_place *up, struct err *err);

static int validate_value(const struct admin_input *in,
                          const struct json_node *n,
                          const struct json_place *at, struct err *err)
{
    switch (in->type) {
        case INPUT_TEXT:
            return n->kind == JSON_STRING
                       ? validate_text(in, n->text, at, err)
                       : json_refuse(err, at, "must be a string");
        case INPUT_NUMBER:
            return validate_number(in, n->kind == JSON_NUMBER ? n->text : "",
                                   at, err);
        case INPUT_BOOLEAN:
            return n->kind == JSON_TRUE || n->kind == JSON_FALSE
                       ? 0
                       : json_refuse(err, at, "must be true or false");
        case INPUT_OBJECT:
            return n->kind == JSON_OBJECT
                       ? validate_members(in->members, n, at, err)
                       : json_refuse(err, at, "must be an object");
        default:
            return 0;
    }
}

static int validate_member(const struct admin_input *in,
                           const struct json_node *n,
                           const struct json_place *up, struct err *err)
{
    const struct json_place at = {.up = up, .name = in->name};
    struct json_place item_at = {.up = &at};

    if (n->kind == JSON_NULL && in->nullable) {
        return 0;
    }
    if (!in->is_list) {
        return validate_value(in, n, &at, err);
    }
    if (n->kind != JSON_ARRAY) {
        return json_refuse(err, &at, "must be a list");
    }
    JSON_EACH (item, n, "") {
        if (validate_value(in, item, &item_at, err) != 0) {
            return ERR_BAD_INPUT;
        }
        item_at.index++;
    }
    return 0;
}

/* The parser has refused a repeated member. */
static int validate_members(const struct admin_input *list,
                            const struct json_node *object,
                            const struct json_place *up, struct err *err)
{
    CHECK(list != nullptr); /* every object in a row declares its members */
    for (const struct json_node *n = object->first; n != nullptr; n = n->next) {
        const struct admin_input *in = admin_row_find(list, n->name);

        if (in == nullptr) {
            return refuse_unknown(err, up, n->name, "member", list);
        }
        if (validate_member(in, n, up, err) != 0) {
            return ERR_BAD_INPUT;
        }
    }
    for (; list->name != nullptr; list++) {
        const struct json_place at = {.up = up, .name = list->name};

        if (list->required && json_tree_member(object, list->name) == nullptr) {
            return json_refuse(err, &at, "is missing");
        }
    }
    return 0;
}

/* ---- combinations ---- */

struct use {
    const char *name, *value;
    const struct admin_input *input;
};

/* The inputs that are in use. None is repeated, so a row bounds their count. */
struct uses {
    struct use items[REQUEST_PARAMS_MAX];
    size_t count;
};

static void add_use(struct uses *u, const struct admin_input *in,
                    const char *value)
{
    CHECK(u->count < REQUEST_PARAMS_MAX); /* no row has that many inputs */
    u->items[u->count++] = (struct use){in->name, value, in};
}

static void add_params(struct uses *u, const struct admin_input *in,
                       const struct admin_given *g)
{
    for (; in != nullptr && in->name != nullptr; in++) {
        const char *value = find_param(g, in->name);

        if (in->type == INPUT_BOOLEAN ? admin_row_boolean(value) == ADMIN_ON
                                      : value != nullptr) {
            add_use(u, in, value);
        }
    }
}

static void add_members(struct uses *u, const struct admin_input *in,
                        const struct json_node *body)
{
    for (; in->name != nullptr; in++) {
        const struct json_node *n = json_tree_member(body, in->name);

        if (n != nullptr && n->kind != JSON_NULL &&
            (n->kind != JSON_STRING || n->text[0] != '\0')) {
            add_use(u, in, n->text);
        }
    }
}

static bool holds(const struct uses *u, const char *term)
{
    bool negated = term[0] == '!';
    const char *name = term + negated;
    size_t len = strcspn(name, "=");

    for (const struct use *x = u->items; x < u->items + u->count; x++) {
        if (strncmp(x->name, name, len) == 0 && x->name[len] == '\0' &&
            (name[len] == '\0' || strcmp(name + len + 1, x->value) == 0)) {
            return !negated;
        }
    }
    return negated;
}

/* Leaves the first of @terms that holds in @term. */
static bool any_holds(const struct uses *u, const char *terms,
                      char term[WORD_SIZE])
{
    while (next_word(&terms, term)) {
        if (holds(u, term)) {
            return true;
        }
    }
    return false;
}

static int validate_use(const struct uses *u, const struct admin_input *in,
                        struct err *err)
{
    const struct json_place at = {.name = in->name};
    char term[WORD_SIZE];

    if (in->with != nullptr && !any_holds(u, in->with, term)) {
        return refuse_with_words(err, &at, "requires", in->with);
    }
    if (any_holds(u, in->without, term)) {
        return json_refuse(err, &at, "cannot be combined with %s", term);
    }
    for (size_t i = 0; in->allows != nullptr && i < u->count; i++) {
        if (u->items[i].input != in &&
            !has_word(in->allows, u->items[i].name)) {
            return json_refuse(err, &at, "cannot be combined with %s",
                               u->items[i].name);
        }
    }
    return 0;
}

int admin_row_validate(const struct admin_row *row,
                       const struct admin_given *given, struct err *err)
{
    struct uses u = {};
    char term[WORD_SIZE];

    if (validate_params(row->params, given, err) != 0) {
        return ERR_BAD_INPUT;
    }
    add_params(&u, row->params, given);
    if (given->body != nullptr && !any_holds(&u, row->document_with, term)) {
        if (validate_members(row->members, given->body, nullptr, err) != 0) {
            return ERR_BAD_INPUT;
        }
        add_members(&u, row->members, given->body);
    }
    for (size_t i = 0; i < u.count; i++) {
        if (validate_use(&u, u.items[i].input, err) != 0) {
            return ERR_BAD_INPUT;
        }
    }
    return 0;
}
