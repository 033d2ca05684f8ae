/* godwit class: storage classes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cli.h"

/* The server checks the values, so that the API gives the same errors. */
struct options {
    struct cli_options common;
    char *data;
    bool json;
    char *ec, *drives, *remote, *bucket;
    char *keep, *read_max, *check_every, *piece_bytes;
};

static const struct config_row table[] = {
    CLI_ROW_DATA(struct options),
    CLI_ROW(struct options, "ec", STRING, ec, NULL, 0, 0, "CODE",
            "add: the erasure code, K+M or K+L+G."),
    CLI_ROW(struct options, "drives", STRING, drives, NULL, 0, 0, "LABEL",
            "add: store the class on the drives that have this label (see "
            "godwit drive label), and reserve them for it. If you give a "
            "comma-separated list of zones instead of a label, the class uses "
            "the drives in these zones but does not reserve them."),
    CLI_ROW(struct options, "remote", STRING, remote, NULL, 0, 0, "NAME",
            "add: store the objects at this remote (godwit remote)."),
    CLI_ROW(struct options, "bucket", STRING, bucket, NULL, 0, 0, "NAME",
            "add: the remote's bucket, which must exist."),
    CLI_ROW(struct options, "keep", STRING, keep, NULL, 0, 0, "TIME",
            "add, empty: how long deleted data stays at the remote. During "
            "that time, the data is still readable if you restore a backup of "
            "the catalogue. Default: 7d."),
    CLI_ROW(struct options, "read-max", STRING, read_max, NULL, 0, 0, "BYTES",
            "add: how many bytes each server may read from the remote per day "
            "(UTC). A server that has reached this limit refuses new reads. "
            "Default: 0 (no limit)."),
    CLI_ROW(struct options, "check-every", STRING, check_every, NULL, 0, 0,
            "TIME",
            "add: how often to check that the class's data at the remote "
            "matches the catalogue. Default: 7d."),
    CLI_ROW(struct options, "piece-bytes", STRING, piece_bytes, NULL, 0, 0,
            "BYTES",
            "add: objects larger than this are stored at the remote in pieces "
            "of this size. Default: 128MiB."),
    CLI_ROW(struct options, "json", BOOL, json, NULL, 0, 0, NULL,
            "ls: print all details as JSON."),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

/* Returns where the class stores its objects; the caller frees it. */
static char *place_of(const char *item, bool remote)
{
    char *first = json_text(item, remote ? "remote" : "ec");
    bool labelled = !json_is(item, "label", "");
    char *second = json_text(item, remote     ? "bucket"
                                   : labelled ? "label"
                                              : "drives");
    char *place = mem_printf("%s%s%s", first,
                             remote              ? "/"
                             : labelled          ? " on "
                             : second[0] != '\0' ? " in "
                                                 : "",
                             second);

    free(first);
    free(second);
    return place;
}

static void print_class(const char *item)
{
    char *name = json_text(item, "name"), *state = json_text(item, "state");
    char *trouble = json_text(item, "trouble");
    char *unread = json_text(item, "read_trouble");
    size_t len;
    bool remote = json_find(item, "remote", &len) != NULL;
    char *place = place_of(item, remote);
    char size[TEXT_SIZE_MAX];

    printf("%-16s %-28s ", name, place);
    if (remote) {
        printf("%-8s %10s %9llu %7llu\n", state,
               text_size_human(json_u64(item, "bytes"), size),
               (unsigned long long)json_u64(item, "to_delete"),
               (unsigned long long)json_u64(item, "missing"));
    } else {
        printf("%s\n", state);
    }
    if (trouble[0] != '\0') {
        printf("  moves are failing: %s\n", trouble);
    }
    if (unread[0] != '\0') {
        printf("  reads are failing: %s\n", unread);
    }
    free(unread);
    free(name);
    free(state);
    free(trouble);
    free(place);
}

static int list(const struct options *o, struct err *err)
{
    struct buf json = {0};
    int rc =
        cli_ask(&o->common, o->data, "GET", "/-/classes", NULL, &json, err);
    const char *item;

    if (rc == 0 && o->json) {
        fputs((const char *)json.data, stdout);
    } else if (rc == 0) {
        printf("%-16s %-28s %-8s %10s %9s %7s\n", "CLASS", "PLACE", "STATE",
               "AT REMOTE", "TO DELETE", "MISSING");
        item = json_item((const char *)json.data, "classes", 0);
        for (; item != NULL; item = json_next(item)) {
            print_class(item);
        }
    }
    buf_free(&json);
    return rc;
}

/* Sends a change, and prints the server's warning if there is one. The warning
 * of a check is an error, because it says that the remote cannot be listed. */
static int order(const struct options *o, const char *method, const char *path,
                 const char *const *pairs, struct err *err)
{
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, method, path, pairs, &json, err);

    if (rc == 0 && !json_is((const char *)json.data, "warning", "")) {
        char *warning = json_text((const char *)json.data, "warning");
        if (strcmp(path, "/-/classes/check") == 0) {
            rc = err_set(err, ERR_PRECONDITION, "%s; the server keeps trying",
                         warning);
        } else {
            fprintf(stderr, "warning: %s\n", warning);
        }
        free(warning);
    }
    buf_free(&json);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    static const struct {
        const char *word, *method, *path, *said;
    } changes[] = {{"add", "POST", "/-/classes", NULL},
                   {"rm", "DELETE", "/-/classes", NULL},
                   {"empty", "POST", "/-/classes/empty",
                    "The objects are being moved out of this storage class; "
                    "godwit class ls shows its state."},
                   {"check", "POST", "/-/classes/check",
                    "The remote is being compared with the catalogue; godwit "
                    "class ls shows what is missing."}};
    const struct options *o = options;

    if (rest == 1 && strcmp(argv[1], "ls") == 0) {
        return list(o, err);
    }
    for (size_t i = 0; rest == 2 && i < sizeof changes / sizeof changes[0];
         i++) {
        const char *const pairs[] = {
            "name",        argv[2],        "ec",          o->ec,
            "drives",      o->drives,      "remote",      o->remote,
            "bucket",      o->bucket,      "keep",        o->keep,
            "read-max",    o->read_max,    "check-every", o->check_every,
            "piece-bytes", o->piece_bytes, NULL};
        if (strcmp(argv[1], changes[i].word) == 0) {
            int rc = order(o, changes[i].method, changes[i].path, pairs, err);
            if (rc == 0 && changes[i].said != NULL) {
                puts(changes[i].said);
            }
            return rc;
        }
    }
    return err_set(err, ERR_BAD_INPUT,
                   "expected ls, or add, check, empty or rm and a NAME");
}

static int run(int argc, char **argv)
{
    struct options o;

    return cli_do(&cli_class, &o, argc, argv, 1, 2, act);
}

const struct cli_command cli_class = {
    "class",
    "ls | add NAME | check NAME | empty NAME | rm NAME",
    "manage storage classes",
    "A storage class says how or where objects are stored: with an erasure "
    "code (--ec), on the drives of a label or of some zones (--drives), or in "
    "a bucket of a remote (--remote and --bucket). Lifecycle rules and the "
    "header x-amz-storage-class refer to a class by its name. Repeat add to "
    "reopen a closed class, or to change a class's settings; its erasure code "
    "and location cannot be changed.\n\n"
    "check compares the class's data at the remote with the catalogue now. "
    "Data that the catalogue does not refer to is deleted if it is older than "
    "--keep. Do not run check on a copy of a store.\n\n"
    "empty closes a class to new objects, and moves its objects out in the "
    "background. rm removes a class that is empty.",
    table,
    run,
};
