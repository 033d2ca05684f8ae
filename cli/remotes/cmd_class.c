/* godwit class: storage classes. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/settings/typed.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/table.h"

/* The server checks the values, so that the API gives the same errors. */
struct options {
    struct cli_options common;
    char *ec, *drives, *remote, *bucket;
    char *keep, *read_max, *check_every, *piece_bytes;
};

static const struct config_row table[] = {
    CLI_ROW_DATA(struct options),
    CLI_TEXT("ec", ec, "CODE", "add: the erasure code, K+M or K+L+G."),
    CLI_TEXT("drives", drives, "LABEL",
             "add: store the class on the drives that have this label (see "
             "godwit drive label), and reserve them for it. If you give a "
             "comma-separated list of zones instead of a label, the class uses "
             "the drives in these zones but does not reserve them."),
    CLI_TEXT("remote", remote, "NAME",
             "add: store the objects at this remote (godwit remote)."),
    CLI_TEXT("bucket", bucket, "NAME",
             "add: the remote's bucket, which must exist."),
    CLI_TEXT("keep", keep, "TIME",
             "add, empty: how long deleted data stays at the remote. During "
             "that time, the data is still readable if you restore a backup of "
             "the catalogue. Default: 7d."),
    CLI_TEXT("read-max", read_max, "BYTES",
             "add: how many bytes each server may read from the remote per day "
             "(UTC). A server that has reached this limit refuses new reads. "
             "Default: 0 (no limit)."),
    CLI_TEXT("check-every", check_every, "TIME",
             "add: how often to check that the class's data at the remote "
             "matches the catalogue. Default: 7d."),
    CLI_TEXT("piece-bytes", piece_bytes, "BYTES",
             "add: objects larger than this are stored at the remote in pieces "
             "of this size. Default: 128MiB."),
    CLI_ROW_JSON(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

/* Returns the template that says where the class stores its objects. */
static const char *place_of(const struct json_node *item)
{
    return json_at(item, "remote") != NULL  ? "{remote}/{bucket}"
           : !answer_is(item, "label", "")  ? "{ec} on {label}"
           : !answer_is(item, "drives", "") ? "{ec} in {drives}"
                                            : "{ec}";
}

static void print_classes(const struct json_node *json)
{
    static const struct column remote[] = {{"CLASS", -16, "{name}"},
                                           {"PLACE", -28, NULL},
                                           {"STATE", -8, "{state}"},
                                           {"AT REMOTE", 10, "{bytes:size}"},
                                           {"TO DELETE", 9, "{to_delete:n}"},
                                           {"MISSING", 7, "{missing:n}"},
                                           COLUMNS_END};
    const struct column local[] = {
        remote[0], remote[1], {"", 0, "{state}"}, COLUMNS_END};

    table_head(remote);
    ANSWER_EACH (item, json, "classes") {
        struct buf place = {0};
        answer_format(item, place_of(item), &place);
        table_row(json_at(item, "remote") != NULL ? remote : local, item,
                  STRINGS((const char *)place.data));
        answer_print_if(item, "trouble", "  moves are failing: {trouble}\n");
        answer_print_if(item, "read_trouble?",
                        "  reads are failing: {read_trouble}\n");
        answer_print_if(
            item, "rules_unread?",
            "  warning: the remote hides its lifecycle rules or its "
            "bucket's policy\n");
        buf_free(&place);
    }
}

/* Sends a change, and prints the server's warning if there is one. The warning
 * of a check is an error, because it says that the remote cannot be listed. */
static int order(const struct options *o, const char *method, const char *path,
                 const char *const *pairs, struct err *err)
{
    struct answer a = {0};
    int rc = cli_ask(&o->common, method, path, pairs, &a, err);

    if (strcmp(path, "/-/classes/check") != 0) {
        answer_warn(&a);
    } else if (!answer_is(a.root, "warning?", "")) {
        rc = err_set(err, ERR_PRECONDITION, "%s; the server keeps trying",
                     answer_text(a.root, "warning"));
    }
    return answer_end(&o->common, &a, NULL, rc);
}

static void repeat_keep(const char *keep)
{
    char words[TYPED_WORDS_MAX];
    uint64_t ms;

    if (typed_duration_ms(keep, &ms) == NULL) {
        fprintf(
            stderr,
            "The data of a deleted object is deleted at the remote after %s.\n",
            typed_duration_words(ms, words));
    }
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
        return cli_show(&o->common, "GET", "/-/classes", NULL, print_classes,
                        err);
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
            if (rc == 0 && changes[i].said != NULL && !o->common.json) {
                puts(changes[i].said);
            }
            if (rc == 0 && o->keep != NULL) {
                repeat_keep(o->keep);
            }
            return rc;
        }
    }
    return err_set(err, ERR_BAD_INPUT,
                   "expected ls, or add, check, empty or rm and a NAME");
}

static const struct cli_verb verbs[] = {
    {"ls", "List the classes."},
    {"add NAME",
     "Create a class, change its settings, or reopen it. Its erasure code and "
     "location cannot be changed."},
    {"check NAME",
     "Compare the class's data at the remote with the catalogue now. Data that "
     "the catalogue does not refer to is deleted if it is older than --keep. "
     "Do not run check on a copy of a store."},
    {"empty NAME",
     "Close a class, and move its objects out in the background."},
    {"rm NAME", "Remove a class that is empty."},
    {NULL, NULL},
};

const struct cli_command cli_class = {
    "class",
    NULL,
    "manage storage classes, for tiering",
    "A storage class says how or where objects are stored. Lifecycle rules and "
    "the header x-amz-storage-class refer to a class by its name.",
    table,
    CLI_ACT(act, struct options, 1, 2),
    .verbs = verbs,
};
