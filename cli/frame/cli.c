#include "cli/frame/cli.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/files/folder_lock.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/settings/spelling.h"
#include "base/text.h"
#include "cli/frame/help.h"
#include "cli/frame/slips.h"
#include "cli/frame/syntax.h"
#include "cli/frame/verbs.h"
#include "client/credentials.h"
#include "client/http_endpoint.h"
#include "client/s3_client.h"

#define ENDPOINT "http://127.0.0.1:9000"
#define BUCKET_MAX 63

constexpr size_t GIVEN_MAX = 256;

/* ---- options ---- */

struct admin_options {
    struct cli_options common;
};

const struct config_row cli_admin_table[] = {
    CLI_ADMIN_ROWS(struct admin_options),
    CLI_ROWS_END,
};

bool cli_wants_help(int argc, char **argv)
{
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            return true;
        }
    }
    return false;
}

bool cli_take_flag(int *argc, char **argv, const char *flag)
{
    int kept = 1, given = *argc;

    for (int i = 1; i < given; i++) {
        if (strcmp(argv[i], flag) != 0) {
            argv[kept++] = argv[i];
        }
    }
    *argc = kept;
    return kept < given;
}

/* Refuses a word that was left over and looks like an option: "-x", but not
 * "-". */
static int check_strays(const struct cli_command *c, char **argv, int rest,
                        struct err *err)
{
    /* They are only suggested, because programs disagree on what they mean. */
    static const char *const habits[][2] = {
        {"-n", "dry-run"}, {"-f", "force"}, {"-q", "quiet"}};

    for (int i = 1; i <= rest; i++) {
        struct spelling near = {.typed = argv[i] + 1};
        if (argv[i][0] != '-' || argv[i][1] == '\0') {
            continue;
        }
        for (const struct config_row *r = c->table; r->key != NULL; r++) {
            spelling_offer(&near, r->key);
        }
        for (size_t j = 0; j < sizeof habits / sizeof habits[0]; j++) {
            if (strcmp(argv[i], habits[j][0]) == 0 &&
                cli_option(c, habits[j][1]) != NULL) {
                near.meant = habits[j][1];
            }
        }
        if (strcmp(argv[i], "-rf") == 0 && strcmp(c->name, "rm") == 0) {
            near.meant = "recursive --force";
        }
        return near.meant != NULL
                   ? err_set(err, ERR_BAD_INPUT,
                             "unknown option %s: did you mean --%s?", argv[i],
                             near.meant)
                   : err_set(err, ERR_BAD_INPUT, "unknown option %s", argv[i]);
    }
    return 0;
}

static const char *const awscli_names[] = {"endpoint-url", "endpoint",
                                           "ca-bundle", "ca", NULL};

static const char *key_of(const char *name, const char *const *other_names)
{
    for (const char *const *p = other_names; p != NULL && *p != NULL; p += 2) {
        if (strcmp(p[0], name) == 0) {
            return p[1];
        }
    }
    return name;
}

const struct config_row *cli_option(const struct cli_command *c,
                                    const char *name)
{
    const char *key = key_of(key_of(name, awscli_names), c->other_names);

    for (const struct config_row *r = c->table; r != NULL && r->key != NULL;
         r++) {
        if (strcmp(r->key, key) == 0) {
            return r;
        }
    }
    return NULL;
}

/* Appends a row for each of the @names whose option @c has. */
static void add_other_names(const struct cli_command *c,
                            const char *const *names, struct buf *rows)
{
    for (; names != NULL && *names != NULL; names += 2) {
        const struct config_row *row = cli_option(c, *names);
        if (row != NULL) {
            struct config_row copy = *row;
            copy.key = *names;
            buf_append(rows, &copy, sizeof copy);
        }
    }
}

int cli_flags(const struct cli_command *c, void *options, int argc, char **argv,
              int *rest, struct err *err)
{
    const struct config_row *row = c->table;
    struct buf rows = {0};
    int rc;

    for (; row->key != NULL; row++) {
        buf_append(&rows, row, sizeof *row);
    }
    add_other_names(c, awscli_names, &rows);
    add_other_names(c, c->other_names, &rows);
    buf_append(&rows, row, sizeof *row);
    rc = config_args((const void *)rows.data, options, argc - 1, argv + 1, rest,
                     err);
    buf_free(&rows);
    return rc;
}

static int respell(const struct cli_command *c, char **words, int count,
                   struct err *err)
{
    char *usage = syntax_usage(c);
    int rc = verbs_respell(usage, c->unlisted, words, count, err);

    free(usage);
    return rc;
}

static const char *given_keys[GIVEN_MAX + 1];

bool cli_is_given(const char *key)
{
    return names_have(given_keys, key);
}

/* No value begins with two dashes, unless it follows an equals sign. */
static void note_given(const struct cli_command *c, char *const *words,
                       int count)
{
    size_t known = 0;

    memset(given_keys, 0, sizeof given_keys);
    for (int i = 0; i < count && strcmp(words[i], "--") != 0; i++) {
        const struct config_row *row = text_starts(words[i], "--")
                                           ? syntax_option(c, words[i] + 2)
                                           : nullptr;

        if (row != nullptr && !cli_is_given(row->key)) {
            CHECK(known < GIVEN_MAX); /* no table has as many rows */
            given_keys[known++] = row->key;
        }
    }
}

bool cli_args(const struct cli_command *c, void *options, int argc, char **argv,
              int rest_min, int rest_max, int *rest, int *code)
{
    bool ended = false; /* by "--": then all that is left are names */
    struct err err = {{0}}, misplaced = {{0}};
    bool options_fit;

    if (cli_wants_help(argc, argv)) {
        help_print(c, syntax_find_verb(c, argv + 1, argc - 1));
        *code = CLI_OK;
        return false;
    }
    for (int i = 1; i < argc; i++) {
        ended = ended || strcmp(argv[i], "--") == 0;
        /* The only short flag: everyone's fingers know it. */
        if (!ended && strcmp(argv[i], "-r") == 0) {
            argv[i] = (char *)(strcmp(c->name, "seal") == 0 ||
                                       strcmp(c->name, "reseal") == 0
                                   ? "--recipient"
                                   : "--recursive");
        }
    }
    /* Reading the options removes them from @argv. */
    options_fit = syntax_check_options(c, argv + 1, argc - 1, &misplaced) == 0;
    note_given(c, argv + 1, argc - 1);
    config_init(c->table, options);
    if (slips_check_options(c, argv + 1, argc - 1, &err) != 0 ||
        cli_flags(c, options, argc, argv, rest, &err) != 0 ||
        (!ended && check_strays(c, argv, *rest, &err) != 0) ||
        respell(c, argv + 1, *rest, &err) != 0) {
        fprintf(stderr, "godwit %s: %s\n", c->name, err.text);
    } else if (!options_fit) {
        fprintf(stderr, "godwit %s: %s\n", c->name, misplaced.text);
    } else if (*rest < rest_min || *rest > rest_max) {
        fprintf(stderr, "godwit %s: too %s arguments\n", c->name,
                *rest < rest_min ? "few" : "many");
        help_print_forms(stderr, c);
    } else {
        return true;
    }
    fprintf(stderr, "Try: godwit %s --help\n", c->name);
    config_free(c->table, options);
    *code = CLI_USAGE;
    return false;
}

int cli_do(const struct cli_command *c, int argc, char **argv)
{
    void *options = mem_calloc(1, c->options_size);
    struct err err = {{0}};
    int code = CLI_OK;
    int rest;

    if (cli_args(c, options, argc, argv, c->rest_min, c->rest_max, &rest,
                 &code)) {
        int rc = c->act(options, rest, argv, &err);
        code = rc != 0 ? cli_fail(c, rc, &err) : CLI_OK;
        config_free(c->table, options);
    }
    free(options);
    return code;
}

static const char *variable(const char *name)
{
    const char *value = getenv(name);

    return value != NULL && *value != '\0' ? value : NULL;
}

/* The first that is not NULL. */
static const char *either(const char *a, const char *b)
{
    return a != NULL ? a : b;
}

static void replace(char **field, const char *value)
{
    char *copy = value != NULL ? mem_strdup(value) : NULL;

    free(*field);
    *field = copy;
}

/* Returns the endpoint that awscli would use with these @settings, or NULL. */
static const char *aws_endpoint(const struct credentials *settings)
{
    const char *ignore = variable("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS");

    if (ignore != NULL ? strcasecmp(ignore, "true") == 0
                       : settings->ignores_endpoints) {
        return NULL;
    }
    return either(variable("AWS_ENDPOINT_URL_S3"),
                  either(variable("AWS_ENDPOINT_URL"), settings->endpoint));
}

int cli_place(const struct cli_options *o, struct credentials *out,
              struct err *err)
{
    const char *given = either(o->endpoint, variable("GODWIT_ENDPOINT"));
    struct credentials c = {0};
    int rc = credentials_settings(o->profile, &c, err);

    /* A file that cannot be read may name another store than the default. */
    if (rc != 0 && given == NULL) {
        return rc;
    }
    /* The region in awscli's settings is that of the store which they name. */
    if (given != NULL || aws_endpoint(&c) == NULL) {
        replace(&c.region, NULL);
    }
    replace(&c.endpoint, either(given, either(aws_endpoint(&c), ENDPOINT)));
    replace(&c.ca_file, either(either(o->ca, variable("GODWIT_CA_BUNDLE")),
                               either(variable("AWS_CA_BUNDLE"), c.ca_file)));
    *out = c;
    return 0;
}

[[nodiscard]] static int check_trust(const struct cli_options *o,
                                     struct err *err)
{
    if (o->insecure && o->ca != nullptr) {
        return err_set(err, ERR_BAD_INPUT,
                       "--ca and --insecure exclude each other");
    }
    return 0;
}

int cli_credentials(const struct cli_options *o, struct credentials *out,
                    struct err *err)
{
    const char *region =
        either(o->region,
               either(variable("AWS_REGION"), variable("AWS_DEFAULT_REGION")));
    struct credentials place = {0};
    struct http_endpoint e;
    int rc;

    if (check_trust(o, err) != 0) {
        return ERR_BAD_INPUT;
    }
    rc = cli_place(o, &place, err);
    if (rc == 0) {
        rc = http_endpoint_parse(place.endpoint, &e, err);
    }
    if (rc == 0) {
        rc = credentials_find(o->profile, http_endpoint_is_loopback(&e), out,
                              err);
        http_endpoint_free(&e);
    }
    if (rc == 0) {
        replace(&out->region, either(either(region, out->region),
                                     either(place.region, "us-east-1")));
        replace(&out->endpoint, place.endpoint);
        replace(&out->ca_file, place.ca_file);
    }
    credentials_free(&place);
    return rc;
}

struct s3_client_options cli_client_options(const struct cli_options *o,
                                            const struct credentials *keys)
{
    return (struct s3_client_options){
        .endpoint = keys->endpoint,
        .ca_file = keys->ca_file,
        .insecure = o->insecure,
        .stall_timeout_ms = o->answer_timeout_ms,
        .region = keys->region,
        .access_key = keys->access_key,
        .secret_key = keys->secret_key,
        .session_token = keys->session_token,
    };
}

int cli_open(const struct cli_options *o, struct s3_client **out,
             struct err *err)
{
    struct credentials keys;
    int rc = cli_credentials(o, &keys, err);

    if (rc == 0) {
        struct s3_client_options options = cli_client_options(o, &keys);

        rc = s3_client_new(&options, out, err);
        credentials_free(&keys);
    }
    return rc;
}

/* The lock is tried last, because that could refuse a server that starts. */
static bool runs_read_only(const char *data)
{
    uint64_t free_bytes, size_bytes;

    return fs_space(data, &free_bytes, &size_bytes, NULL) == ERR_READ_ONLY &&
           folder_is_locked(data);
}

/* Without @root, it signs with the control key. */
static int open_local(const struct cli_options *o,
                      const struct credentials *root, struct s3_client **out,
                      struct err *err)
{
    struct credentials keys = {0};
    struct s3_client_options options = {
        .ca_file = either(o->ca, variable("GODWIT_CA_BUNDLE")),
        .insecure = o->insecure,
        .stall_timeout_ms = o->answer_timeout_ms,
    };
    char *path;
    int rc;

    if (o->profile != nullptr) {
        return err_set(err, ERR_BAD_INPUT,
                       "--data and --profile exclude each other, because each "
                       "names a store and its keys");
    }
    if (check_trust(o, err) != 0) {
        return ERR_BAD_INPUT;
    }
    path = mem_printf("%s/control", o->data);
    rc = credentials_of_file(path, &keys, err);
    if (rc == ERR_NOT_FOUND && runs_read_only(o->data)) {
        rc = err_set(
            err, rc,
            "--data: a server uses %s, but cannot note its address there, "
            "because the disk is read-only; remount it, or use --endpoint and "
            "the store's keys instead of --data",
            o->data);
    } else if (rc == ERR_NOT_FOUND) {
        rc = err_set(
            err, rc, "--data: no server is running with the data folder %s%s",
            o->data,
            fs_has(o->data, ".godwit") ? "; try its subfolder .godwit" : "");
    }
    if (rc == 0) {
        options.endpoint = either(o->endpoint, keys.endpoint);
        options.direct = o->endpoint == NULL; /* it is on this machine */
        options.ca_file = either(options.ca_file, keys.ca_file);
        if (o->endpoint == NULL && o->ca == NULL && !o->insecure) {
            /* The server knows best which certificate it shows there. */
            options.ca_file = either(keys.ca_file, options.ca_file);
            options.pinned_key = keys.pinned_key;
        }
        options.region = keys.region;
        options.access_key = (root != NULL ? root : &keys)->access_key;
        options.secret_key = (root != NULL ? root : &keys)->secret_key;
        rc = s3_client_new(&options, out, err);
    }
    credentials_free(&keys);
    free(path);
    return rc;
}

int cli_open_admin(const struct cli_options *o, struct s3_client **out,
                   struct err *err)
{
    return o->data != NULL ? open_local(o, NULL, out, err)
                           : cli_open(o, out, err);
}

int cli_open_root(const struct cli_options *o, struct s3_client **out,
                  struct err *err)
{
    struct credentials root = {0};
    int rc = 0;

    if (o->data == NULL) {
        return cli_open(o, out, err);
    }
    replace(&root.access_key, variable("GODWIT_ACCESS_KEY_ID"));
    replace(&root.secret_key, variable("GODWIT_SECRET_ACCESS_KEY"));
    if (root.access_key == NULL || root.secret_key == NULL) {
        char *path = mem_printf("%s/credentials", o->data);

        credentials_free(&root);
        root = (struct credentials){0};
        rc = credentials_of_file(path, &root, err);
        free(path);
    }
    rc =
        rc == 0
            ? open_local(o, &root, out, err)
            : err_wrap(
                  err, rc,
                  "--data: objects need root's keys, from GODWIT_ACCESS_KEY_ID "
                  "and GODWIT_SECRET_ACCESS_KEY or from a file");
    credentials_free(&root);
    return rc;
}

char *cli_endpoint(const struct cli_options *o)
{
    struct credentials place = {0};
    char *out;

    cli_place(o, &place, NULL);
    out = mem_strdup(either(place.endpoint, ENDPOINT));
    credentials_free(&place);
    return out;
}

char *cli_admin_endpoint(const struct cli_options *o)
{
    struct credentials keys = {0};
    char *path, *out;

    if (o->data == NULL || o->endpoint != NULL) {
        return cli_endpoint(o);
    }
    path = mem_printf("%s/control", o->data);
    credentials_of_file(path, &keys, NULL);
    out = mem_strdup(keys.endpoint != NULL ? keys.endpoint : o->data);
    credentials_free(&keys);
    free(path);
    return out;
}

/* ---- names ---- */

void cli_tidy_list(char *list)
{
    size_t len = 0;

    for (const char *p = list; p != NULL && *p != '\0'; p++) {
        if (*p != ' ' || (len > 0 && list[len - 1] != ',' &&
                          strchr(",", p[strspn(p, " ")]) == NULL)) {
            list[len++] = *p;
        }
    }
    if (list != NULL) {
        list[len] = '\0';
    }
}

bool cli_is_remote(const char *s)
{
    return text_starts(s, "s3://");
}

int cli_target(const char *s, bool scheme, struct cli_target *out,
               struct err *err)
{
    const char *p = s;
    size_t len;

    if (cli_is_remote(s)) {
        p += 5;
    } else if (scheme) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: does not begin with s3:// as in s3://BUCKET/KEY",
                       s);
    }
    len = strcspn(p, "/");
    if (len > BUCKET_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: a bucket name may have at most %d characters", s,
                       BUCKET_MAX);
    }
    if (len == 0 && *p != '\0') {
        return err_set(err, ERR_BAD_INPUT, "%s: the bucket name is missing", s);
    }
    if (p[len] == '/' && strlen(p + len + 1) > S3_CLIENT_KEY_MAX) {
        return err_set(err, ERR_BAD_INPUT, "a key may have at most %d bytes",
                       S3_CLIENT_KEY_MAX);
    }
    out->bucket = mem_strndup(p, len);
    out->key = mem_strdup(p[len] == '/' ? p + len + 1 : "");
    return 0;
}

int cli_object(const char *s, bool scheme, struct cli_target *out,
               struct err *err)
{
    int rc = cli_target(s, scheme, out, err);

    if (rc == 0 && (out->bucket[0] == '\0' || out->key[0] == '\0')) {
        cli_target_free(out);
        rc = err_set(err, ERR_BAD_INPUT,
                     "%s: the key is missing; use s3://BUCKET/KEY", s);
    }
    return rc;
}

void cli_target_free(struct cli_target *t)
{
    free(t->bucket);
    free(t->key);
    memset(t, 0, sizeof *t);
}

/* ---- talk ---- */

/* The refusal of a remote, which a server passes on, starts differently. */
static bool is_wrong_region(const struct err *err)
{
    return (text_starts(err->text, "AuthorizationHeaderMalformed") ||
            text_starts(err->text, "s3://")) &&
           strstr(err->text, "is wrong; expecting") != NULL;
}

void cli_mask_controls(char *message)
{
    for (char *p = message; *p != '\0'; p++) {
        if (text_control_len(p) > 0 && isatty(STDERR_FILENO) == 1) {
            memset(p, '?', text_control_len(p));
        }
    }
}

int cli_fail(const struct cli_command *c, int rc, const struct err *err)
{
    struct err shown = *err;

    cli_mask_controls(shown.text);
    fflush(stdout);
    fprintf(stderr, "godwit %s: %s%s\n", c->name, shown.text,
            is_wrong_region(err) ? "; give it with --region, or in AWS_REGION"
                                 : "");
    return rc == ERR_BAD_INPUT ? CLI_USAGE : CLI_FAILED;
}

void cli_print_name(const char *name)
{
    while (*name != '\0') {
        size_t len = text_control_len(name);
        bool hide = len > 0 && isatty(STDOUT_FILENO);

        putchar(hide ? '?' : *name);
        name += hide ? len : 1;
    }
}

void cli_print_line(const char *before, const char *name)
{
    fputs(before, stdout);
    cli_print_name(name);
    putchar('\n');
}

void cli_print_word(const char *before, const char *word)
{
    static const char safe[] =
        "abcdefghijklmnopqrstuvwxyz"
        "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/.:_-";
    bool plain = *word != '\0' && word[strspn(word, safe)] == '\0';
    struct buf quoted = {0};

    for (; *word != '\0'; word++) {
        buf_str(&quoted, *word == '\'' ? "'\\''" : (char[]){*word, '\0'});
    }
    buf_str(&quoted, plain ? "" : "'");
    printf("%s%s", before, plain ? "" : "'");
    cli_print_name((const char *)quoted.data);
    buf_free(&quoted);
}

char *cli_size(uint64_t bytes, bool human, char out[24])
{
    if (human) {
        return text_size_human(bytes, out);
    }
    snprintf(out, 24, "%llu", (unsigned long long)bytes);
    return out;
}

char *cli_time(uint64_t time_ms, char out[40])
{
    text_iso8601(time_ms, out);
    out[10] = ' ';
    out[19] = '\0';
    return out;
}

/* A terminal is no evidence, because scripts inherit one. But only a shell with
 * job control gives a command the foreground to itself. The command of ssh -t
 * or docker run -t has it too, but leads its session. And sudo and the init
 * process of a container do not pass on the variable _, which a shell sets. */
bool cli_is_typed(void)
{
    return tcgetpgrp(STDIN_FILENO) == getpid() && getsid(0) != getpid() &&
           getenv("_") != NULL && isatty(STDERR_FILENO) == 1;
}

bool cli_confirm(const char *question)
{
    char *line = NULL;
    size_t size = 0;
    bool yes;

    fprintf(stderr, "%s [y/N] ", question);
    /* The whole line is read, lest its rest answer the next question. */
    yes =
        getline(&line, &size, stdin) > 0 && (line[0] == 'y' || line[0] == 'Y');
    free(line);
    return yes;
}
