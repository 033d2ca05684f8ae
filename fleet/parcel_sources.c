#include "fleet/parcel_sources.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "fleet/parcel.h"

#define NONE "none"

enum : size_t { TAIL, WATCH, LEAVE, DROP, LAST_OF_WATCH = DROP + 2 };

static const struct {
    const char *name;
    enum config_type type;
} keys[PARCEL_SOURCES_KEYS] = {
    [TAIL] = {"tail", CONFIG_LIST},
    [WATCH] = {"watch", CONFIG_LIST},
    [LEAVE] = {"watch-leave", CONFIG_BOOL},
    [DROP] = {"watch-drop", CONFIG_BOOL},
    {"watch-subfolders", CONFIG_BOOL},
    [LAST_OF_WATCH] = {"watch-latest", CONFIG_LIST},
    {"mqtt-topic", CONFIG_LIST},
    {"trigger-topic", CONFIG_STRING},
    {"lines-wait", CONFIG_DURATION},
    {"lines-count", CONFIG_UINT},
    {"lines-size", CONFIG_SIZE},
    {"lines-class", CONFIG_UINT},
};

static int refuse(size_t key, const char *why, struct err *err)
{
    return err_set(err, ERR_BAD_INPUT, "%s: %s", keys[key].name, why);
}

/* Gives every value that the text has for each key. */
static int read_lists(const char *text, size_t len, struct config_list *out,
                      struct err *err)
{
    struct config_row rows[PARCEL_SOURCES_KEYS + 1] = {};

    if (len > PARCEL_SOURCES_MAX || memchr(text, 0, len) != nullptr ||
        !text_utf8(text, len)) {
        return err_set(err, ERR_BAD_INPUT,
                       "the sources must be a text of at most %u bytes",
                       PARCEL_SOURCES_MAX);
    }
    for (size_t i = 0; i < PARCEL_SOURCES_KEYS; i++) {
        rows[i] = (struct config_row){.key = keys[i].name,
                                      .type = CONFIG_LIST,
                                      .offset = i * sizeof *out};
    }
    char *copy = mem_strndup(text, len);
    int rc = config_text(rows, out, CONFIG_REPEAT_FAILS, "sources", copy, err);

    free(copy);
    return err_wrap(err, rc,
                    "a parcel sets only topics, logs, folders and their "
                    "options");
}

/* The agent's working folder differs from device to device. */
static bool is_absolute(const char *source)
{
    const char *equals = strchr(source, '=');

    return *source == '/' || (equals != nullptr && equals[1] == '/');
}

/* Sets *@is_on for a key that is yes or no. The agent knows the bounds. */
static int validate_key(size_t key, const struct config_list *values,
                        bool *is_on, struct err *err)
{
    const struct config_row row[2] = {
        {.key = keys[key].name, .type = keys[key].type}};
    const bool is_text = row->type == CONFIG_LIST || row->type == CONFIG_STRING;
    uint64_t parsed = 0;

    if (values->count > 1 &&
        (row->type != CONFIG_LIST ||
         names_include(values->items, values->count, NONE))) {
        return refuse(key, "is given twice", err);
    }
    for (size_t i = 0; i < values->count; i++) {
        const char *value = values->items[i];

        if (*value == '\0') {
            return refuse(key, "has no value; write " NONE ", or quote a #",
                          err);
        }
        if (key <= WATCH && strcmp(value, NONE) != 0 && !is_absolute(value)) {
            return refuse(key, "the path must be absolute", err);
        }
        if (!is_text && config_set(row, &parsed, row->key, value, err) != 0) {
            return ERR_BAD_INPUT;
        }
    }
    *is_on = parsed != 0;
    return 0;
}

static int validate(struct config_list *values, struct err *err)
{
    bool is_on[PARCEL_SOURCES_KEYS];

    if (values[WATCH].count > 0 && values[LEAVE].count == 0) {
        config_list_add(&values[LEAVE], mem_strdup("yes"));
    }
    for (size_t i = 0; i < PARCEL_SOURCES_KEYS; i++) {
        if (validate_key(i, &values[i], &is_on[i], err) != 0) {
            return ERR_BAD_INPUT;
        }
        if (i > WATCH && i <= LAST_OF_WATCH && values[i].count > 0 &&
            values[WATCH].count == 0) {
            return refuse(i, "needs the folders too; name them with watch",
                          err);
        }
    }
    if (is_on[DROP] && is_on[LEAVE]) {
        return refuse(DROP, "deletes files, so it needs watch-leave = no", err);
    }
    return 0;
}

int parcel_sources_read(const char *text, size_t len,
                        struct parcel_sources *out, struct err *err)
{
    struct config_list *values = out->values;
    size_t count = 0;

    CHECK(out->keys[0] == nullptr);
    if (read_lists(text, len, values, err) != 0 || validate(values, err) != 0) {
        return ERR_BAD_INPUT;
    }
    const bool watches = values[WATCH].count > 0;

    for (size_t i = 0; i < PARCEL_SOURCES_KEYS; i++) {
        struct config_list list = values[i];

        if (list.count == 0 && !(watches && i > WATCH && i <= LAST_OF_WATCH)) {
            continue;
        }
        if (list.count == 1 && strcmp(list.items[0], NONE) == 0) {
            free(list.items[--list.count]);
        }
        values[i] = (struct config_list){};
        values[count] = list;
        out->keys[count++] = keys[i].name;
    }
    return 0;
}

void parcel_sources_free(struct parcel_sources *s)
{
    for (size_t i = 0; i < PARCEL_SOURCES_KEYS; i++) {
        names_free(s->values[i].items, s->values[i].count);
    }
    *s = (struct parcel_sources){};
}
