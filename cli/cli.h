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

#include "base/config.h"

struct buf;
struct credentials;
struct err;
struct s3_client;
struct server_options;

#define CLI_OK 0
#define CLI_FAILED 1
#define CLI_USAGE 2

struct cli_command {
    const char *name;                  /* "ls" */
    const char *usage;                 /* forms, separated by " | " */
    const char *summary;               /* one line, no full stop */
    const char *details;               /* blank lines separate paragraphs */
    const struct config_row *table;    /* options; NULL for none */
    int (*run)(int argc, char **argv); /* argv[0] is the name */
};

/* Commands whose files export no struct of their own. */
int cmd_server(int argc, char **argv);
int cmd_verify(int argc, char **argv);

/* Reads a server's options: defaults, then the --config file, then the flags.
 * Returns ERR_BAD_INPUT for a bad option. The caller must call
 * config_free(server_table, @o) even after a failure. */
int cli_server_options(int argc, char **argv, struct server_options *o,
                       struct err *err);

extern const struct cli_command cli_status;
extern const struct cli_command cli_mb;
extern const struct cli_command cli_ls;
extern const struct cli_command cli_find;
extern const struct cli_command cli_cp;
extern const struct cli_command cli_cat;
extern const struct cli_command cli_rm;
extern const struct cli_command cli_stat;
extern const struct cli_command cli_share;
extern const struct cli_command cli_bench;
extern const struct cli_command cli_token;
extern const struct cli_command cli_node;
extern const struct cli_command cli_drive;
extern const struct cli_command cli_explain;
extern const struct cli_command cli_account;
extern const struct cli_command cli_user;
extern const struct cli_command cli_key;
extern const struct cli_command cli_group;
extern const struct cli_command cli_edge;
extern const struct cli_command cli_kms;
extern const struct cli_command cli_erase;
extern const struct cli_command cli_event;
extern const struct cli_command cli_remote;
extern const struct cli_command cli_provider;
extern const struct cli_command cli_link;
extern const struct cli_command cli_site;
extern const struct cli_command cli_usage_command;
extern const struct cli_command cli_limit;
extern const struct cli_command cli_move;
extern const struct cli_command cli_receipt;
extern const struct cli_command cli_audit;
extern const struct cli_command cli_policy;
extern const struct cli_command cli_catalogue;
extern const struct cli_command cli_bucket;
extern const struct cli_command cli_class;
extern const struct cli_command cli_clock;
extern const struct cli_command cli_cluster;
extern const struct cli_command cli_job;
extern const struct cli_command cli_access;
extern const struct cli_command cli_simulate;
extern const struct cli_command cli_identity;
extern const struct cli_command cli_seal;
extern const struct cli_command cli_open_command;

/* ---- options ---- */

/* The options shared by every command that connects to a server. */
struct cli_options {
    char *endpoint;
    char *region;
    char *profile;
    char *ca;
    bool insecure;
    uint64_t answer_timeout_ms; /* 0: 60 s */
};

#define CLI_ROW(type, key, kind, field, deflt, min, max, arg, help)           \
    {                                                                         \
        key, CONFIG_##kind, offsetof(type, field), deflt, min, max, arg, help \
    }

/* Rows of struct cli_options; @type has it as its member `common`. */
#define CLI_ROWS(type)                                                         \
    CLI_ROW(type, "endpoint", STRING, common.endpoint, NULL, 0, 0, "URL",      \
            "Server to connect to. Default: $GODWIT_ENDPOINT, or else "        \
            "http://127.0.0.1:9000."),                                         \
        CLI_ROW(type, "region", STRING, common.region, NULL, 0, 0, "NAME",     \
                "Region to sign for. Default: $AWS_REGION, "                   \
                "$AWS_DEFAULT_REGION, the profile's region, or else "          \
                "us-east-1."),                                                 \
        CLI_ROW(type, "profile", STRING, common.profile, NULL, 0, 0, "NAME",   \
                "Section of the credentials file. Default: $AWS_PROFILE, or "  \
                "else \"default\"."),                                          \
        CLI_ROW(                                                               \
            type, "ca", STRING, common.ca, NULL, 0, 0, "FILE",                 \
            "Trust the certificates in FILE (PEM) and no others. Default: "    \
            "$GODWIT_CA_BUNDLE, or else the system's."),                       \
        CLI_ROW(type, "insecure", BOOL, common.insecure, NULL, 0, 0, NULL,     \
                "Do not check the server's certificate."),                     \
        CLI_ROW(type, "answer-timeout", DURATION, common.answer_timeout_ms,    \
                NULL, 0, 86400000, "TIME",                                     \
                "How long to wait for the next bytes of a response. Default: " \
                "60s, or 1h for catalogue backup.")

/* The --data row of administrative commands; @type must have `char *data`. */
#define CLI_ROW_DATA(type)                                           \
    CLI_ROW(type, "data", STRING, data, NULL, 0, 0, "DIR",           \
            "Connect to the local server whose data folder is DIR; " \
            "no credentials are needed.")

#define CLI_ROWS_END                                 \
    {                                                \
        NULL, CONFIG_BOOL, 0, NULL, 0, 0, NULL, NULL \
    }

/* The options of an administrative command that has none of its own. */
struct cli_admin_options {
    struct cli_options common;
    char *data;
    bool json;
};
extern const struct config_row cli_admin_table[];

/* Returns true if "-h" or "--help" appears before any "--". */
bool cli_wants_help(int argc, char **argv);
/* Sets the defaults in @options and parses the flags. The *@rest positional
 * arguments, between @rest_min and @rest_max of them, are moved to argv[1]
 * onwards. Returns false if it printed the help or a usage error; the caller
 * then exits with *@code and has nothing to free. */
bool cli_args(const struct cli_command *c, void *options, int argc, char **argv,
              int rest_min, int rest_max, int *rest, int *code);

/* Runs a command that stops at its first error: calls cli_args, passes the
 * positional arguments to @act, prints its error, and returns the exit code. */
int cli_do(const struct cli_command *c, void *options, int argc, char **argv,
           int rest_min, int rest_max,
           int (*act)(void *options, int rest, char **argv, struct err *err));

/* Appends each form of the command as a line "godwit NAME ...". The first line
 * begins with @first_lead, and the other lines with @other_lead. If the command
 * has options and its forms do not mention them, each line ends in "[options]".
 */
void cli_forms(const struct cli_command *c, const char *first_lead,
               const char *other_lead, struct buf *out);
/* Prints "usage: godwit NAME ...", the description and the options. */
void cli_usage(const struct cli_command *c);

/* Finds the endpoint, region and credentials, and creates a client. */
int cli_open(const struct cli_options *o, struct s3_client **out,
             struct err *err);

/* Creates a client for the local server whose data folder is @data, using the
 * keys that a running server keeps there. Calls cli_open if @data is NULL. */
int cli_open_admin(const struct cli_options *o, const char *data,
                   struct s3_client **out, struct err *err);

/* Sends a request to the admin API and appends the JSON response to @json. */
int cli_ask(const struct cli_options *o, const char *data, const char *method,
            const char *path, const char *const *pairs, struct buf *json,
            struct err *err);

/* Like cli_ask, but discards the response body. */
int cli_order(const struct cli_options *o, const char *data, const char *method,
              const char *path, const char *const *pairs, struct err *err);

/* Like cli_ask, but sends a POST with a body. */
int cli_tell(const struct cli_options *o, const char *data, const char *path,
             const char *const *pairs, const void *body, size_t len,
             struct buf *json, struct err *err);

/* Finds the credentials and the region that cli_open would use. */
int cli_credentials(const struct cli_options *o, struct credentials *out,
                    struct err *err);

/* Returns the endpoint that cli_open_admin would use; the caller frees it. */
char *cli_admin_endpoint(const struct cli_options *o, const char *data);
/* Returns the endpoint that cli_open would use; the caller must not free it. */
const char *cli_endpoint(const struct cli_options *o);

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

/* Prints a key or path. On a terminal, control bytes become '?', so that a name
 * cannot move the cursor. */
void cli_print_name(const char *name);

/* Formats a size as "1.5 GiB" if @human, otherwise as "1610612736". */
char *cli_size(uint64_t bytes, bool human, char out[24]);

/* Formats a time as "2026-11-23 01:02:03", in UTC. */
char *cli_time(uint64_t time_ms, char out[40]);

/* Asks a question; returns true if the answer begins with y. */
bool cli_confirm(const char *question);

#endif
