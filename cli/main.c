/* main.c: find the command and run it; help, version, man page. */
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/files/special.h"
#include "base/settings/spelling.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/help.h"
#include "cli/frame/result.h"
#include "cli/frame/syntax.h"
#include "cli/frame/verbs.h"
#include "meta/format.h"

static int run(const struct cli_command *c, int argc, char **argv)
{
    return c->run != NULL ? c->run(argc, argv) : cli_do(c, argc, argv);
}

#define TASK_COMMANDS_MAX 12 /* more are a heap again */

/* Every command is listed under one task. */
static const struct task {
    const char *title;
    const char *commands[TASK_COMMANDS_MAX + 1];
} tasks[] = {
    {"Run servers",
     {"server", "apply", "token", "node", "drive", "cluster", "clock"}},
    {"Monitor and troubleshoot",
     {"status", "trace", "job", "explain", "support"}},
    {"Back up and recover", {"diagnose", "catalogue", "verify"}},
    {"Work with objects",
     {"ls", "cp", "mv", "sync", "cat", "rm", "stat", "find", "du", "share"}},
    {"Manage buckets", {"mb", "rb", "bucket", "usage", "limit", "event"}},
    {"Manage users and access",
     {"user", "key", "group", "account", "provider", "access"}},
    {"Replicate, migrate and tier",
     {"remote", "link", "site", "move", "class"}},
    {"Encrypt, retain and erase",
     {"kms", "policy", "erase", "receipt", "audit"}},
    {"Work with devices and their sealed data",
     {"edge", "readings", "identity", "seal", "open", "reseal", "proxy"}},
    {"Measure and plan", {"bench", "simulate"}},
    {"Get help", {"completion"}},
};

static void print_task(FILE *out, const struct task *t)
{
    fprintf(out, "\n%s:\n", t->title);
    for (const char *const *name = t->commands; *name != NULL; name++) {
        const struct cli_command *c = cli_find_command(*name);
        CHECK(c != NULL);
        fprintf(out, "  %-12s%s\n", c->name, c->summary);
    }
}

static void print_help(FILE *out)
{
    fputs(
        "usage: godwit COMMAND [options]\n\n"
        "An object store that speaks S3.\n",
        out);
    for (size_t i = 0; i < sizeof tasks / sizeof *tasks; i++) {
        print_task(out, &tasks[i]);
    }
    fprintf(out,
            "  %-12s%s\n  %-12s%s\n  %-12s%s\n\n"
            "`godwit COMMAND --help` describes a command, and "
            "`godwit COMMAND SUBCOMMAND\n--help` one of its subcommands. Every "
            "command takes "
            "--json.\n",
            "help", "describe a command", "man", "print the manual page (roff)",
            "version", "print the version");
}

static const char man_head[] =
    ".TH GODWIT 1 \"\" \"godwit " GODWIT_VERSION
    "\" \"User Commands\"\n"
    ".SH NAME\ngodwit \\- edge\\-to\\-cloud object store that speaks S3\n"
    ".SH SYNOPSIS\n.B godwit\n.I COMMAND\n[\\fIoptions\\fR]\n"
    ".SH DESCRIPTION\n"
    "This program is both the server and the command-line client. Objects "
    "are\n"
    "named s3://BUCKET/KEY. Sizes are in bytes unless they have a unit, as in "
    "1.5GiB\n"
    "or 10GB. Times are in seconds unless they end in ms, s, m, h, d, w or y.\n"
    ".SH COMMANDS\n";

static const char man_tail[] =
    ".SH EXIT STATUS\n"
    "0 on success, 1 on failure, 2 on a usage error.\n"
    ".SH ENVIRONMENT\n"
    ".TP\n.B GODWIT_ENDPOINT\nServer to connect to when \\-\\-endpoint is not "
    "given.\n"
    ".TP\n.B GODWIT_CA_BUNDLE\nCertificates to trust when \\-\\-ca is not "
    "given.\n"
    ".TP\n.B GODWIT_ACCESS_KEY_ID, GODWIT_SECRET_ACCESS_KEY\n"
    "Root credentials of the server; the other commands use them when the AWS "
    "ones are not set.\n"
    ".TP\n.B GODWIT_PREVIOUS_ACCESS_KEY_ID, "
    "GODWIT_PREVIOUS_SECRET_ACCESS_KEY\n"
    "The old root credentials, which the server still accepts during a "
    "rotation.\n"
    ".TP\n.B AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN\n"
    "Credentials; only temporary credentials have a token.\n"
    ".TP\n.B AWS_PROFILE, AWS_SHARED_CREDENTIALS_FILE\n"
    "The profile to use, and the path of the credentials file.\n"
    ".TP\n.B AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, AWS_CA_BUNDLE, "
    "AWS_CONFIG_FILE\n"
    "As in awscli. GODWIT_ENDPOINT and GODWIT_CA_BUNDLE have priority.\n"
    ".TP\n.B AWS_REGION, AWS_DEFAULT_REGION\nRegion to sign for.\n"
    ".TP\n.B http_proxy, https_proxy, all_proxy, no_proxy\n"
    "Proxies, as curl reads them. They are not used for a local server.\n"
    ".SH FILES\n"
    ".TP\n.I ~/.aws/credentials\nCredentials, one section for each profile.\n"
    ".TP\n.I ~/.aws/config\nA profile's endpoint_url, services, region and "
    "ca_bundle.\n"
    ".TP\n.I ./data/credentials\n"
    "Tried last, and only for a local server. This is the file that\n"
    ".B godwit server \\-\\-data ./data\ncreates at its first start.\n"
    ".SH EXAMPLES\n.nf\n"
    "godwit server \\-\\-data ./data\n"
    "godwit mb s3://photos\n"
    "godwit cp \\-r ./album s3://photos/2026/\n"
    "godwit ls \\-r s3://photos\n"
    "tar c /etc | godwit cp \\- s3://photos/etc.tar\n"
    "godwit bench put \\-\\-size 4KiB \\-\\-duration 5s\n"
    ".fi\n";

static int print_man(bool json)
{
    struct buf b = {0};

    buf_str(&b, man_head);
    for (size_t i = 0; cli_commands[i] != NULL; i++) {
        help_man(cli_commands[i], &b);
    }
    buf_str(&b, ".SH COMMON OPTIONS\n");
    config_man(cli_admin_table, &b);
    buf_str(&b, man_tail);
    if (result_texts(json, STRINGS("roff", (char *)b.data))) {
        fwrite(b.data, 1, b.len, stdout);
    }
    buf_free(&b);
    return CLI_OK;
}

static int print_version(bool json)
{
    if (result_texts(json, STRINGS("version", format_program(), "commit",
                                   GODWIT_COMMIT))) {
        printf("godwit %s (commit %s)\n", format_program(), GODWIT_COMMIT);
    }
    return CLI_OK;
}

static void print_command_json(const struct cli_command *c)
{
    char *usage = syntax_usage(c);
    char name[SYNTAX_NAME_SIZE];
    struct result r;
    struct json_writer *w =
        result_start(&r, STRINGS("name", c->name, "summary", c->summary,
                                 "usage", usage, "details", c->details));

    free(usage);
    json_write_array(w, "subcommands");
    SYNTAX_EACH_VERB (v, c) {
        json_write_object(w, NULL);
        cli_write_texts(w, STRINGS("name", syntax_verb_name(v, name), "usage",
                                   v->usage, "details", v->details));
        json_write_end(w);
    }
    json_write_end(w);
    json_write_object(w, "options");
    for (const struct config_row *o = c->table; o != NULL && o->key != NULL;
         o++) {
        json_write_text(w, o->key, o->help);
    }
    result_finish(&r, true);
}

static int unknown_command(const char *name)
{
    struct spelling near = {.typed = name};

    fprintf(stderr, "godwit: unknown command \"%s\"", name);
    for (size_t i = 0; cli_commands[i] != NULL; i++) {
        spelling_offer(&near, cli_commands[i]->name);
    }
    if (verbs_twin(name) != NULL &&
        cli_find_command(verbs_twin(name)) != NULL) {
        near.meant = verbs_twin(name);
    }
    if (near.meant != NULL) {
        fprintf(stderr, ": did you mean %s?", near.meant);
    }
    fputs("\nTry: godwit help\n", stderr);
    return CLI_USAGE;
}

/* The list of commands is the whole help of these. */
static bool is_plain(const char *name)
{
    return names_have(STRINGS("help", "man", "version"), name);
}

static bool asks_help(const char *word)
{
    return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
}

static int help(int argc, char **argv)
{
    bool json = cli_take_flag(&argc, argv, "--json");
    bool all = argc < 2 || is_plain(argv[1]) || asks_help(argv[1]);
    const struct cli_command *c = all ? NULL : cli_find_command(argv[1]);

    if (!all && !json && strcmp(argv[1], "options") == 0) {
        help_print_common();
        return CLI_OK;
    }
    if (!all && c == NULL) {
        return unknown_command(argv[1]);
    }
    if (json) {
        for (size_t i = 0; cli_commands[i] != NULL; i++) {
            if (all || c == cli_commands[i]) {
                print_command_json(cli_commands[i]);
            }
        }
    } else if (all) {
        print_help(stdout);
    } else if (c->verbs != NULL) {
        help_print(c, syntax_find_verb(c, argv + 2, argc - 2));
    } else {
        return run(c, 2, (char *[]){argv[1], (char *)"--help", NULL});
    }
    return CLI_OK;
}

static int dispatch(int argc, char **argv)
{
    const struct cli_command *c;

    if (argc == 0) {
        print_help(stderr);
        return CLI_USAGE;
    }
    if (asks_help(argv[0]) || strcmp(argv[0], "help") == 0) {
        return help(argc, argv);
    }
    if (is_plain(argv[0]) && argc > 1 && asks_help(argv[1])) {
        return help(1, argv);
    }
    if (strcmp(argv[0], "--version") == 0 || strcmp(argv[0], "-V") == 0 ||
        strcmp(argv[0], "version") == 0) {
        return print_version(cli_take_flag(&argc, argv, "--json"));
    }
    if (strcmp(argv[0], "man") == 0) {
        return print_man(cli_take_flag(&argc, argv, "--json"));
    }
    c = cli_find_command(argv[0]);
    return c != NULL ? run(c, argc, argv) : unknown_command(argv[0]);
}

/* Standard output is a pipe whose reader had enough, as head. */
static bool reader_left(void)
{
    struct pollfd out = {.fd = STDOUT_FILENO, .events = POLLOUT};

    return poll(&out, 1, 0) == 1 && (out.revents & POLLERR) != 0;
}

int main(int argc, char **argv)
{
    int code;

    special_begin();
    signal(SIGPIPE, SIG_IGN); /* a write says EPIPE */
    signal(SIGXFSZ, SIG_IGN); /* ... or EFBIG, beyond "ulimit -f" */
    code = argc > 0 && strcmp(basename(argv[0]), "minio") == 0
               ? cli_as_minio(argc, argv)
               : dispatch(argc - 1, argv + 1);
    /* Output that did not arrive is a failure, as for a full disk. NFS
     * tells of that only when the file is closed. */
    if ((fflush(stdout) != 0 || ferror(stdout) || close(STDOUT_FILENO) != 0) &&
        code == CLI_OK) {
        if (!reader_left()) {
            fprintf(stderr, "godwit: standard output: write failed\n");
        }
        code = CLI_FAILED;
    }
    return code;
}
