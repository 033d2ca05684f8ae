/* godwit kms: the keys that wrap the keys of objects. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "cli/cli.h"

#define PATH "/-/master-keys"

struct options {
    struct cli_options common;
    char *data;
    bool json, accept_loss;
};

static const struct config_row table[] = {
    CLI_ROW(struct options, "accept-loss", BOOL, accept_loss, NULL, 0, 0, NULL,
            "With root rotate: replace a lost root key even though objects or "
            "secrets were encrypted with it."),
    CLI_ROW(struct options, "json", BOOL, json, NULL, 0, 0, NULL,
            "Print the server's JSON response."),
    CLI_ROW_DATA(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static int list(const struct options *o, struct err *err)
{
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "GET", PATH, NULL, &json, err);
    size_t count = rc == 0 ? json_count((char *)json.data, "keys") : 0;

    if (rc == 0 && o->json) {
        fputs((char *)json.data, stdout);
        count = 0;
    } else if (rc == 0) {
        printf("%-24s %6s  %-19s  %-19s  %s\n", "KEY", "NUMBER", "CREATED",
               "ROTATED", "STATE");
    }
    for (size_t i = 0; i < count; i++) {
        const char *k = json_item((char *)json.data, "keys", i);
        char *name = json_text(k, "name");
        char created[40], rotated[40];
        printf("%-24s %6llu  %-19s  %-19s  %s", name,
               (unsigned long long)json_u64(k, "number"),
               cli_time(json_u64(k, "created_ms"), created),
               cli_time(json_u64(k, "rotated_ms"), rotated),
               json_true(k, "disabled") ? "disabled" : "enabled");
        if (json_u64(k, "unreadable_versions") > 0) {
            printf(", versions without their root key: %llu",
                   (unsigned long long)json_u64(k, "unreadable_versions"));
        }
        putchar('\n');
        free(name);
    }
    buf_free(&json);
    return rc;
}

static int change(const struct options *o, const char *what, const char *name,
                  struct err *err)
{
    const char *const pairs[] = {"name", name, what, "", NULL};
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "POST", PATH, pairs, &json, err);

    if (rc == 0 && o->json) {
        fputs((char *)json.data, stdout);
    } else if (rc == 0 && json_u64((char *)json.data, "number") > 0) {
        printf("%s: number %llu\n", name,
               (unsigned long long)json_u64((char *)json.data, "number"));
    }
    buf_free(&json);
    return rc;
}

/* A server of an earlier release says nothing about them. */
static void show_secrets(const char *all)
{
    unsigned long long plain = json_u64(all, "secrets.plaintext");
    char *aside = json_text(all, "secrets.aside");

    if (!json_true(all, "secrets.encrypting")) {
        puts(
            "Secret keys: in plaintext until all servers are upgraded and "
            "have a root key");
    } else if (plain > 0) {
        printf("Secret keys: being encrypted, %llu are left\n", plain);
    } else {
        printf("Secret keys: encrypted%s%s\n",
               json_true(all, "secrets.clean") ? ""
               : aside[0] != '\0' ? "; plaintext may remain until you remove "
                                  : "; their plaintext is being overwritten",
               aside);
    }
    free(aside);
}

/* What wraps them all. */
static int show_root(const struct options *o, struct err *err)
{
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "GET", PATH, NULL, &json, err);
    const char *all = (char *)json.data;

    if (rc == 0 && o->json) {
        fputs((char *)json.data, stdout);
    } else if (rc == 0) {
        char *mark = json_text(all, "root.mark");
        char *from = json_text(all, "root.source");
        char *aside = json_text(all, "root.aside");
        uint64_t changed_ms = json_u64(all, "root.changed_ms");
        char when[40];
        printf("Key      %s\nFrom     %s\nChanged  %s\n",
               mark[0] != '\0' ? mark : "none", from,
               changed_ms != 0 ? cli_time(changed_ms, when) : "never");
        if (changed_ms != 0) {
            printf("Traces of the previous root key on disk: %s%s\n",
                   json_true(all, "root.clean") ? "none"
                   : aside[0] != '\0'           ? "remain until you remove "
                                                : "being overwritten",
                   aside);
        }
        show_secrets(all);
        if (mark[0] != '\0' && strcmp(from, "--master-key none") == 0) {
            puts(
                "The key is in master.key in each server's data folder. Keep "
                "a copy, and restart the servers without --master-key none.");
        }
        free(aside);
        free(mark);
        free(from);
    }
    buf_free(&json);
    return rc;
}

/* @what is "root" to rotate the key, or "save-root". */
static int change_root(const struct options *o, const char *what,
                       struct err *err)
{
    const char *const pairs[] = {
        what, "", o->accept_loss ? "accept-loss" : NULL, "true", NULL};
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "POST", PATH, pairs, &json, err);

    buf_free(&json);
    return rc == 0 ? show_root(o, err) : rc;
}

static bool is_change(const char *word)
{
    static const char *const words[] = {"create", "rotate", "disable",
                                        "enable"};

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strcmp(word, words[i]) == 0) {
            return true;
        }
    }
    return false;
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
        rc = list(o, err);
    } else if (strcmp(argv[1], "root") == 0 && rest == 1) {
        rc = show_root(o, err);
    } else if (strcmp(of_root, "rotate") == 0) {
        rc = change_root(o, "root", err);
    } else if (strcmp(of_root, "save") == 0) {
        rc = change_root(o, "save-root", err);
    } else if (is_change(argv[1]) && rest == 2) {
        rc = change(o, argv[1], argv[2], err);
    } else {
        rc = err_set(
            err, ERR_BAD_INPUT,
            "expected ls, root, root rotate, root save, create NAME, rotate "
            "NAME, disable NAME or enable NAME");
    }
    return rc;
}

static int run(int argc, char **argv)
{
    struct options o;

    return cli_do(&cli_kms, &o, argc, argv, 1, 2, act);
}

const struct cli_command cli_kms = {
    "kms",
    "ls | create|rotate|disable|enable NAME | root [rotate|save]",
    "create and rotate encryption keys",
    "An upload that uses aws:kms selects one of the store's master keys by "
    "name. Uploads that use AES256, or aws:kms without a key name, get the key "
    "named \"s3\". \"kms rotate\" adds a version of a key. New objects use "
    "that version, and existing objects stay readable with the older ones. "
    "While a key is disabled, its objects cannot be read or written.\n\n"
    "Master keys are stored in the catalogue, encrypted with the root key. The "
    "server reads the root key from master.key, or from the source given by "
    "--master-key. \"kms root\" shows the state of the root key, and \"kms "
    "root rotate\" replaces it. If the servers run with --master-key, the "
    "first key from that source becomes the new root key; otherwise Godwit "
    "generates one. The master keys are encrypted again and their old copies "
    "are overwritten; no object is rewritten.\n\n"
    "If master.key is lost while the server runs, \"kms root save\" writes it "
    "again. If the key is lost altogether, start the servers with --master-key "
    "none, and \"kms root rotate\" makes a new one.",
    table,
    run,
};
