#include "edge-agent/own_options.h"

#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/settings/typed.h"
#include "base/text.h"

/* Removes every option @name from @argv. Returns the last value, or NULL. */
static const char *take(int *argc, char **argv, const char *name)
{
    const char *value = NULL;
    size_t len = strlen(name);
    int left = 0;

    for (int i = 0; i < *argc; i++) {
        const char *word = argv[i];

        if (!text_starts(word, "--") || !text_starts(word + 2, name) ||
            (word[2 + len] != '\0' && word[2 + len] != '=')) {
            argv[left++] = argv[i];
        } else if (word[2 + len] == '=') {
            value = word + 2 + len + 1;
        } else {
            value =
                strcmp(name, "urgent") != 0 && i + 1 < *argc ? argv[++i] : "";
        }
    }
    argv[left] = NULL;
    *argc = left;
    return value;
}

void own_options_of_trigger(int *argc, char **argv, struct buf *query)
{
    /* Free texts come first, because they may look like an option. */
    static const char *const names[] = {"reason", "prefix", "before", "after",
                                        "urgent", "time",   "since",  "until"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const char *value = take(argc, argv, names[i]);

        if (value != NULL) {
            buf_printf(query, "%s=", names[i]);
            text_uri_encode(query, value, strlen(value), false);
            buf_char(query, '&');
        }
    }
    buf_char(query, '\0');
}

int own_options_of_put(int *argc, char **argv, struct buf *fields,
                       struct err *err)
{
    const char *start = take(argc, argv, "start");
    const char *duration = take(argc, argv, "duration");
    char time[TEXT_TIME_MAX];
    uint64_t ms = 0;

    if (start != NULL && !text_parse_rfc3339(start, &ms)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--start: must be a time with its zone, such as "
                       "2026-11-23T14:02:00Z");
    }
    if (start != NULL) {
        buf_printf(fields, "x-godwit-start: %s\r\n", text_iso8601(ms, time));
    }
    if (duration != NULL && typed_duration_ms(duration, &ms) != nullptr) {
        return err_set(err, ERR_BAD_INPUT,
                       "--duration: must be a time such as 10s or 1500ms");
    }
    if (duration != NULL) {
        buf_printf(fields, "x-godwit-duration: %llums\r\n",
                   (unsigned long long)ms);
    }
    return 0;
}
