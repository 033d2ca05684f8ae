/* godwit kms: the keys that wrap the keys of objects. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/table.h"

#define PATH "/-/master-keys"

struct options {
    struct cli_options common;
    bool accept_loss;
};

static const struct config_row table[] = {
    CLI_FLAG("accept-loss", accept_loss,
             "root: with rotate, replace a lost root key even though objects "
             "or secrets were encrypted with it."),
    CLI_ADMIN_ROWS(struct options),
    CLI_ROWS_END,
};

static void print_keys(const struct json_node *json)
{
    static const struct column columns[] = {
        {"KEY", -24, "{name}"},
        {"NUMBER", 6, "{number:n}"},
        COLUMN_GAP,
        {"CREATED", -19, "{created_ms:time}"},
        COLUMN_GAP,
        {"ROTATED", -19, "{rotated_ms:time}"},
        COLUMN_GAP,
        {"STATE", 0, NULL},
        COLUMNS_END};

    table_head(columns);
    ANSWER_EACH (k, json, "keys") {
        table_cells(
            columns, k,
            STRINGS(answer_bool(k, "disabled") ? "disabled" : "enabled"));
        answer_print_set(
            k, ", versions without their root key: {unreadable_versions?:n}");
        putchar('\n');
    }
}

static void print_change(const struct json_node *json)
{
    answer_print_if(json, "number", "{name}: number {number:n}\n");
}

static void print_secrets(const struct json_node *s)
{
    if (!answer_bool(s, "encrypting")) {
        puts("Secret keys: in plaintext until all servers have a root key");
    } else if (answer_u64(s, "plaintext") > 0) {
        answer_print(s,
                     "Secret keys: being encrypted, {plaintext:n} are left\n");
    } else {
        printf("Secret keys: encrypted%s%s\n",
               answer_bool(s, "clean") ? ""
               : !answer_is(s, "aside", "")
                   ? "; plaintext may remain until you remove "
                   : "; their plaintext is being overwritten",
               answer_text(s, "aside"));
    }
}

/* The path of a catalogue that was set aside follows these words. */
static const char *state_of_traces(const struct json_node *root)
{
    if (answer_bool(root, "clean")) {
        return "none";
    }
    if (!answer_is(root, "aside", "")) {
        return "remain until you remove ";
    }
    return answer_bool(root, "unused_key?")
               ? "master.key keeps an unused key until you rotate again"
               : "being overwritten";
}

/* What wraps them all. */
static void print_root(const struct json_node *json)
{
    const struct json_node *root = answer_at(json, "root");

    answer_print(root,
                 "Key      {mark|none}\nFrom     {source}\nChanged  "
                 "{changed_ms:time|never}\n");
    if (answer_u64(root, "changed_ms") != 0) {
        printf("Traces of the previous root key on disk: %s%s\n",
               state_of_traces(root), answer_text(root, "aside"));
    }
    print_secrets(answer_at(json, "secrets"));
    if (!answer_is(root, "mark", "") &&
        answer_is(root, "source", "--master-key none")) {
        puts(
            "The key is in master.key in each server's data folder. Keep "
            "a copy, and restart the servers without --master-key none.");
    }
}

/* @what is "root" to rotate the key, "save-root" or "confirm-root". */
static int change_root(const struct options *o, const char *what,
                       struct err *err)
{
    int rc = cli_ask(
        &o->common, "POST", PATH,
        STRINGS(what, "", "accept-loss", o->accept_loss ? "true" : NULL), NULL,
        err);

    return rc == 0 ? cli_show(&o->common, "GET", PATH, NULL, print_root, err)
                   : rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;
    const char *of_root =
        rest == 2 && strcmp(argv[1], "root") == 0 ? argv[2] : "";
    int rc;

    if (o->accept_loss && strcmp(of_root, "rotate") != 0) {
        rc = err_set(err, ERR_BAD_INPUT, "--accept-loss requires root rotate");
    } else if (strcmp(argv[1], "ls") == 0 && rest == 1) {
        rc = cli_show(&o->common, "GET", PATH, NULL, print_keys, err);
    } else if (strcmp(argv[1], "root") == 0 && rest == 1) {
        rc = cli_show(&o->common, "GET", PATH, NULL, print_root, err);
    } else if (strcmp(of_root, "rotate") == 0) {
        rc = change_root(o, "root", err);
    } else if (strcmp(of_root, "save") == 0) {
        rc = change_root(o, "save-root", err);
    } else if (strcmp(of_root, "confirm") == 0) {
        rc = change_root(o, "confirm-root", err);
    } else if (names_have(STRINGS("add", "rotate", "disable", "enable"),
                          argv[1]) &&
               rest == 2) {
        const char *change = strcmp(argv[1], "add") == 0 ? "create" : argv[1];
        rc = cli_show(&o->common, "POST", PATH,
                      STRINGS("name", argv[2], change, ""), print_change, err);
    } else {
        rc = err_set(err, ERR_BAD_INPUT,
                     "expected ls, root, root rotate, root save, root confirm, "
                     "add NAME, rotate "
                     "NAME, disable NAME or enable NAME");
    }
    return rc;
}

static const struct cli_verb verbs[] = {
    {"ls", "List the master keys."},
    {"add NAME", "Create a master key."},
    {"rotate NAME",
     "Add a version of a key. New objects use that version, and existing "
     "objects stay readable with the older ones."},
    {"disable NAME", "Stop all reads and writes of a key's objects."},
    {"enable NAME", "Make a disabled key usable again."},
    {"root [rotate|save|confirm]",
     "Show the state of the root key, or manage it.\n\n"
     "rotate replaces it. If the servers run with --master-key, the first key "
     "from that source becomes the new root key; otherwise Godwit generates "
     "one. The master keys are encrypted again and their old copies are "
     "overwritten, which ends the mirror's history; no object is rewritten. If "
     "the key is lost altogether, first start the servers with --master-key "
     "none.\n\n"
     "save writes master.key again, if that file is lost while the server "
     "runs. confirm tells godwit status that you keep a copy of the root key."},
    {NULL, NULL},
};

const struct cli_command cli_kms = {
    "kms",
    NULL,
    "create and rotate encryption keys",
    "An upload that uses aws:kms selects one of the store's master keys by "
    "name. Uploads that use AES256, or aws:kms without a key name, get the key "
    "named \"s3\". Master keys are stored in the catalogue, encrypted with the "
    "root key.",
    table,
    CLI_ACT(act, struct options, 1, 2),
    .verbs = verbs,
};
