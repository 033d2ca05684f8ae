/* cli.h: what every command of godwit shares.
 *
 * A command is a struct cli_command: `godwit help`, `godwit CMD --help` and the
 * man page are printed from it, so that each option is stated once, in its
 * table. Exit codes: 0 success, 1 failure, 2 usage error.
 *
 * Threads: single-threaded.
 */
#ifndef GODWIT_CLI_CLI_H
#define GODWIT_CLI_CLI_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/settings/config.h"

struct buf;
struct credentials;
struct err;
struct s3_client;
struct server_options;

#define CLI_OK 0
#define CLI_FAILED 1
#define CLI_USAGE 2

/* A subcommand. cli/frame/syntax.h says how options name their verbs. */
struct cli_verb {
    const char *usage;   /* forms that begin with its name; NULL ends a list */
    const char *details; /* the overview shows the first sentence */
};

struct cli_command {
    const char *name; /* "ls" */
    /* The forms that are not among the verbs, separated by " | ", or NULL. */
    const char *usage;
    const char *summary;            /* one line, no full stop */
    const char *details;            /* blank lines separate paragraphs */
    const struct config_row *table; /* options; NULL for none */
    /* A command that stops at its first error needs only CLI_ACT. Any other has
     * a run function, which returns the exit code; argv[0] is the name. */
    int (*run)(int argc, char **argv);
    int (*act)(void *options, int rest, char **argv, struct err *err);
    size_t options_size;
    int rest_min, rest_max;
    const struct cli_verb *verbs; /* NULL for none */
    /* Forms that work, but that the help does not show (cli/frame/verbs.h). */
    const char *unlisted;
    /* Pairs of another name for an option and its key, ending in NULL. */
    const char *const *other_names;
};

#define CLI_OTHER_NAMES(...) \
    .other_names = ((const char *const[]){__VA_ARGS__, NULL})

/* @function gets the options in a @type, and from @min to @max positional
 * arguments in argv[1] onwards. */
#define CLI_ACT(function, type, min, max)                               \
    .act = (function), .options_size = sizeof(type), .rest_min = (min), \
    .rest_max = (max)

/* Reads a server's options into @o: defaults, then the --config file, then the
 * flags. @table is server_table, or has more rows. Returns ERR_BAD_INPUT for a
 * bad option. The caller must call config_free even after a failure. */
int cli_server_options(const struct config_row *table, int argc, char **argv,
                       void *o, struct err *err);
/* These run `godwit server`, and the program under the name `minio`. */
struct minio_habits;
int cli_serve(int argc, char **argv, const struct minio_habits *minio);
int cli_as_minio(int argc, char **argv);

/* Every command, in the order of `godwit man`. X(name) stands for the struct
 * cli_name. */
/* clang-format off */
#define CLI_COMMANDS(X)                                                       \
    X(server) X(status) X(mb) X(ls) X(find) X(cp) X(cat) X(rm) X(stat)        \
    X(sync) X(mv) X(du) X(rb) X(share) X(explain) X(readings)                 \
    X(trace) X(support) X(diagnose)                                           \
    X(account) X(user) X(access) X(key) X(group) X(kms)                       \
    X(event) X(erase) X(receipt) X(audit) X(edge) X(token) X(node) X(drive)   \
    X(catalogue) X(bucket) X(clock) X(cluster) X(job) X(identity) X(seal)     \
    X(open_command) X(reseal) X(proxy)                                        \
    X(verify) X(bench) X(simulate) X(policy) X(remote)                        \
    X(link) X(site) X(move) X(provider) X(usage_command) X(limit) X(class)  \
    X(apply) X(completion)
/* clang-format on */

#define X(name) extern const struct cli_command cli_##name;
CLI_COMMANDS(X)
#undef X

extern const struct cli_command *const cli_commands[]; /* NULL ends it */
/* Returns NULL if there is no such command. */
const struct cli_command *cli_find_command(const char *name);

/* ---- options ---- */

/* The options shared by every command that connects to a server. */
struct cli_options {
    char *endpoint;
    char *region;
    char *profile;
    char *ca;
    bool insecure;
    uint64_t answer_timeout_ms; /* 0: 60 s */
    char *data; /* only administrative commands have a row for it */
    bool json;
};

#define CLI_ROW(type, key, kind, field, deflt, min, max, arg, help)           \
    {                                                                         \
        key, CONFIG_##kind, offsetof(type, field), deflt, min, max, arg, help \
    }

/* The usual rows, without a default, of a file's own "struct options". */
#define CLI_TEXT(key, field, arg, help) \
    CLI_ROW(struct options, key, STRING, field, NULL, 0, 0, arg, help)
#define CLI_LIST(key, field, arg, help) \
    CLI_ROW(struct options, key, LIST, field, NULL, 0, 0, arg, help)
#define CLI_NAMES(key, field, arg, help) \
    CLI_ROW(struct options, key, NAMES, field, NULL, 0, 0, arg, help)
#define CLI_FLAG(key, field, help) \
    CLI_ROW(struct options, key, BOOL, field, NULL, 0, 0, NULL, help)

/* Rows of struct cli_options; @type has it as its member `common`. */
#define CLI_ROWS(type)                                                         \
    CLI_ROW(type, "endpoint", STRING, common.endpoint, NULL, 0, 0, "URL",      \
            "Server to connect to; --endpoint-url is the same. Default: "      \
            "$GODWIT_ENDPOINT, $AWS_ENDPOINT_URL, the profile's "              \
            "endpoint_url, or else "                                           \
            "http://127.0.0.1:9000."),                                         \
        CLI_ROW(type, "region", STRING, common.region, NULL, 0, 0, "NAME",     \
                "Region to sign for. Default: $AWS_REGION, "                   \
                "$AWS_DEFAULT_REGION, the profile's region, or else "          \
                "us-east-1."),                                                 \
        CLI_ROW(type, "profile", STRING, common.profile, NULL, 0, 0, "NAME",   \
                "Profile in ~/.aws/credentials and ~/.aws/config. Default: "   \
                "$AWS_PROFILE, or "                                            \
                "else \"default\"."),                                          \
        CLI_ROW(                                                               \
            type, "ca", STRING, common.ca, NULL, 0, 0, "FILE",                 \
            "Trust the certificates in FILE (PEM) and no others. Default: "    \
            "$GODWIT_CA_BUNDLE, $AWS_CA_BUNDLE, the profile's ca_bundle, or "  \
            "else the system's."),                                             \
        CLI_ROW(type, "insecure", BOOL, common.insecure, NULL, 0, 0, NULL,     \
                "Do not check the server's certificate."),                     \
        CLI_ROW(type, "answer-timeout", DURATION, common.answer_timeout_ms,    \
                NULL, 0, 86400000, "TIME",                                     \
                "How long to wait for the next bytes of a response. Default: " \
                "60s, or 1h for catalogue backup.")

/* Every command has --json; cli/frame/result.h says what it prints. */
#define CLI_ROW_JSON(type) CLI_ROW_JSON_AS(type, "Print the result as JSON.")
#define CLI_ROW_JSON_AS(type, help) \
    CLI_ROW(type, "json", BOOL, common.json, NULL, 0, 0, NULL, help)

#define CLI_ROW_DATA(type)                                           \
    CLI_ROW(type, "data", STRING, common.data, NULL, 0, 0, "DIR",    \
            "Connect to the local server whose data folder is DIR; " \
            "no credentials are needed.")

#define CLI_ADMIN_ROWS(type) \
    CLI_ROW_JSON(type), CLI_ROW_DATA(type), CLI_ROWS(type)

#define CLI_ROWS_END                                 \
    {                                                \
        NULL, CONFIG_BOOL, 0, NULL, 0, 0, NULL, NULL \
    }

/* The options of an administrative command that has only a struct cli_options.
 */
extern const struct config_row cli_admin_table[];

/* Returns true if "-h" or "--help" appears before any "--". */
bool cli_wants_help(int argc, char **argv);
/* Takes @flag out of @argv, and returns true if it was there. It is for the
 * commands whose options are the server's. */
bool cli_take_flag(int *argc, char **argv, const char *flag);
/* Returns the row of the option that has this @name or other name, or NULL. */
const struct config_row *cli_option(const struct cli_command *c,
                                    const char *name);
/* Calls config_args on argv[1] onwards, and also takes the options' other
 * names. */
int cli_flags(const struct cli_command *c, void *options, int argc, char **argv,
              int *rest, struct err *err);
/* Sets the defaults in @options and parses the flags. The *@rest positional
 * arguments, between @rest_min and @rest_max of them, are moved to argv[1]
 * onwards, with subcommands spelt as in the usage line. Returns false if it
 * printed the help or a usage error; the caller then exits with *@code and has
 * nothing to free. */
bool cli_args(const struct cli_command *c, void *options, int argc, char **argv,
              int rest_min, int rest_max, int *rest, int *code);

/* Returns true if the line that cli_args has read names the option @key, with
 * any value. It is for a command that keeps what it is not told to change. */
bool cli_is_given(const char *key);

/* Calls cli_args and then the command's act function, prints its error, and
 * returns the exit code. */
int cli_do(const struct cli_command *c, int argc, char **argv);

/* Finds the endpoint, region and credentials, and creates a client. */
int cli_open(const struct cli_options *o, struct s3_client **out,
             struct err *err);
/* Returns the options that cli_open uses. They point into @keys. */
struct s3_client_options cli_client_options(const struct cli_options *o,
                                            const struct credentials *keys);

/* Creates a client for the local server whose data folder is --data, using the
 * keys that a running server keeps there. Without --data it calls cli_open. */
int cli_open_admin(const struct cli_options *o, struct s3_client **out,
                   struct err *err);

/* Like cli_open_admin, for a command that also reads or writes objects. With
 * --data it takes root's keys from where the server does: the environment, or
 * else DIR/credentials. */
int cli_open_root(const struct cli_options *o, struct s3_client **out,
                  struct err *err);

/* Finds the endpoint and the CA that cli_open would use, without any key. */
int cli_place(const struct cli_options *o, struct credentials *out,
              struct err *err);
/* Finds all that cli_open would use: those, the keys and the region. */
int cli_credentials(const struct cli_options *o, struct credentials *out,
                    struct err *err);

/* Return the endpoint that cli_open or cli_open_admin would use; the caller
 * frees it. */
char *cli_endpoint(const struct cli_options *o);
char *cli_admin_endpoint(const struct cli_options *o);

/* ---- names ---- */

struct cli_target {
    char *bucket; /* "" for none */
    char *key;    /* "" for none */
};

/* Parses "s3://bucket/key". If @scheme is false, "s3://" is optional. Returns
 * ERR_BAD_INPUT for an invalid name. */
int cli_target(const char *s, bool scheme, struct cli_target *out,
               struct err *err);
/* Like cli_target, but requires both a bucket and a key. */
int cli_object(const char *s, bool scheme, struct cli_target *out,
               struct err *err);
void cli_target_free(struct cli_target *t);
bool cli_is_remote(const char *s); /* begins with s3:// */

/* ---- output ---- */

/* Prints "godwit NAME: message" to stderr. Returns CLI_USAGE if @rc is
 * ERR_BAD_INPUT, and CLI_FAILED otherwise. */
int cli_fail(const struct cli_command *c, int rc, const struct err *err);
/* If standard error is a terminal, replaces each control character of @message
 * by "?". A message may name keys, which must not move the cursor. */
void cli_mask_controls(char *message);

/* Prints a key or path. On a terminal, control characters become '?', so that a
 * name cannot move the cursor. */
void cli_print_name(const char *name);
/* Prints @before as it is, @name like cli_print_name, and a newline. */
void cli_print_line(const char *before, const char *name);

/* Prints @before, and then @word in a form that a shell reads as one word. */
void cli_print_word(const char *before, const char *word);

/* Formats a size as "1.5 GiB" if @human, otherwise as "1610612736". */
char *cli_size(uint64_t bytes, bool human, char out[24]);

/* Formats a time as "2026-11-23 01:02:03", in UTC. */
char *cli_time(uint64_t time_ms, char out[40]);

/* Removes the spaces around the commas of @list, which may be NULL. */
void cli_tidy_list(char *list);

/* Did a person type this command at a shell? A command that was released
 * without a question may ask only then, lest a script wait for ever. */
bool cli_is_typed(void);

/* Asks a question; returns true if the answer begins with y. */
bool cli_confirm(const char *question);

#endif
