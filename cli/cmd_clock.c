/* godwit clock: the time that a store goes by, and the way back when it was
 * ahead. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "cli/cli.h"

static void show(const char *json)
{
    static const struct {
        const char *name, *path;
    } rows[] = {{"This machine's clock", "own_ms"},
                {"The store's time", "agreed_ms"},
                {"Latest time ever seen", "latest_ms"}};
    char *says = json_text(json, "says"), *todo = json_text(json, "todo");

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        uint64_t ms = json_u64(json, rows[i].path);
        char time[40];
        printf("%-23s %s\n", rows[i].name,
               ms > 0 ? cli_time(ms, time) : "not known");
    }
    printf("%s%s%s\n", says, *todo != '\0' ? ": " : "", todo);
    free(says);
    free(todo);
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    struct cli_admin_options *o = options;
    struct buf json = {0};
    int rc;

    if (rest == 1 && strcmp(argv[1], "set-back") != 0) {
        return err_set(err, ERR_BAD_INPUT, "expected set-back, or no argument");
    }
    rc = cli_ask(&o->common, o->data, rest == 1 ? "POST" : "GET", "/-/clock",
                 NULL, &json, err);
    if (rc == 0 && o->json) {
        fputs((char *)json.data, stdout);
    } else if (rc == 0) {
        show((char *)json.data);
    }
    buf_free(&json);
    return rc;
}

static int run(int argc, char **argv)
{
    struct cli_admin_options o;

    return cli_do(&cli_clock, &o, argc, argv, 0, 1, act);
}

const struct cli_command cli_clock = {
    "clock",
    "[set-back] [options]",
    "show the store's time, or correct it after clocks ran ahead",
    "Retention and lifecycle rules follow the store's time: the time that a "
    "majority of the servers' clocks have reached. New objects and new "
    "retention periods are dated with the latest time that the store has ever "
    "seen. So if the clocks were once ahead, these dates lie in the future. "
    "Run set-back after correcting the clocks, to make the store use the "
    "present time again. The command shortens no retention period, and the "
    "audit log records who ran it.",
    cli_admin_table,
    run,
};
