/* godwit server: a whole store in one process. */
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/log_writer.h"
#include "base/mem.h"
#include "base/settings/typed.h"
#include "base/text.h"
#include "cli/admin/cmd_apply.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/help.h"
#include "cli/frame/result.h"
#include "cli/server/systemd.h"
#include "gateway/gateway.h"
#include "meta/format.h"
#include "store/options.h"

#define APPLY_POLL_MS 50         /* until the store takes requests */
#define APPLY_PAUSE_MAX_MS 10000 /* between two attempts */
#define FILES_MAX 65536
#define CONFIG_FLAG "--config="

static void usage(FILE *out)
{
    struct buf b = {0};

    config_help(server_table, &b);
    fprintf(
        out,
        "usage: godwit server --data DIR [options]\n\n"
        "Serve S3 from DIR: catalogue, drives and gateway in one "
        "process.\n\n%s"
        "  --config FILE             Read \"key = value\" lines from FILE.\n"
        "                            Flags override the file.\n"
        "  --json                    Once the server listens, print its "
        "addresses as\n"
        "                            one line of JSON.\n\n"
        "Root credentials come from GODWIT_ACCESS_KEY_ID and "
        "GODWIT_SECRET_ACCESS_KEY,\n"
        "or else from DIR/credentials, which the first start creates. While "
        "you rotate\n"
        "them, put the old credentials in GODWIT_PREVIOUS_ACCESS_KEY_ID and\n"
        "GODWIT_PREVIOUS_SECRET_ACCESS_KEY, or in the section [previous] of "
        "that file.\n",
        (const char *)b.data);
    buf_free(&b);
}

/* The commands call this program as it was called, so they work in the same
 * folder with nothing else installed. */
static void say_how_to_use(const struct gateway *g,
                           const struct server_options *o)
{
    const char *endpoint = gateway_endpoint(g);
    const char *ca = gateway_ca_file(g);

    printf("Godwit serves S3 on %s\nConsole: %s/-/console\n", endpoint,
           gateway_admin_endpoint(g));
    if (ca != NULL) {
        printf("CA to trust: %s (curl --cacert)\n", ca);
    }
    if (getenv("GODWIT_ACCESS_KEY_ID") == NULL) {
        printf("Credentials: %s/credentials%s\n\n", o->data,
               gateway_made_credentials(g) ? " (just created)" : "");
        cli_print_word("  export AWS_SHARED_CREDENTIALS_FILE=", o->data);
        cli_print_word("/credentials AWS_DEFAULT_REGION=", server_region(o));
    } else {
        printf("Credentials: from the environment\n\n");
        cli_print_word("  export AWS_DEFAULT_REGION=", server_region(o));
    }
    if (ca != NULL) {
        cli_print_word("\n  export AWS_CA_BUNDLE=", ca);
        cli_print_word(" GODWIT_CA_BUNDLE=", ca);
    }
    cli_print_word("\n  export GODWIT_ENDPOINT=", endpoint);
    cli_print_word("\n  ", program_invocation_name);
    cli_print_word(" mb s3://hello\n  echo hello | ", program_invocation_name);
    cli_print_word(" cp - s3://hello/first.txt\n  ", program_invocation_name);
    printf(" ls s3://hello\n\n");
    fflush(stdout);
}

static void print_addresses(const struct gateway *g,
                            const struct server_options *o)
{
    char *file = mem_printf("%s/credentials", o->data);

    result_texts(true,
                 STRINGS("endpoint", gateway_endpoint(g), "admin_endpoint",
                         gateway_admin_endpoint(g), "region", server_region(o),
                         "ca_file", gateway_ca_file(g), "credentials_file",
                         getenv("GODWIT_ACCESS_KEY_ID") == NULL ? file : NULL));
    fflush(stdout);
    free(file);
}

/* Sockets, segments and SQLite need more than the usual 1,024. */
static void raise_file_limit(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < FILES_MAX) {
        limit.rlim_cur =
            limit.rlim_max < FILES_MAX ? limit.rlim_max : FILES_MAX;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
}

static int wait_for_signal(const sigset_t *set)
{
    int number = 0;

    while (sigwait(set, &number) != 0) {
    }
    return number;
}

/* Gives the signal that ends the server; SIGHUP has it load certificates anew.
 */
static int serve_until_signal(struct gateway *g, const sigset_t *ends)
{
    sigset_t all = *ends;
    int number;

    sigaddset(&all, SIGHUP);
    while ((number = wait_for_signal(&all)) == SIGHUP) {
        gateway_reload(g);
    }
    return number;
}

/* A start may have much to read, and has answered nobody yet: told to stop, the
 * process ends at once. SIGUSR1: it has started. */
static void *starting_main(void *set)
{
    if (wait_for_signal(set) != SIGUSR1) {
        log_line(LOG_INFO, "stopped during startup", NULL);
        _exit(EXIT_SUCCESS);
    }
    return NULL;
}

static int start(const struct server_options *o, struct gateway **g,
                 struct err *err)
{
    pthread_t starting;
    sigset_t set, blocked;
    int rc;

    sigemptyset(&set);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGUSR1);
    blocked = set;
    sigaddset(&blocked, SIGHUP); /* it waits until the server serves */
    pthread_sigmask(SIG_BLOCK, &blocked, NULL); /* before any thread is made */
    CHECK(pthread_create(&starting, NULL, starting_main, &set) == 0);
    rc = gateway_start(o, g, err);
    pthread_kill(starting, SIGUSR1);
    pthread_join(starting, NULL);
    return rc;
}

/* Returns the signal that ended the pause, or -1. */
static int pause_for(const sigset_t *set, uint64_t ms)
{
    struct timespec t = {(time_t)(ms / 1000), (long)(ms % 1000) * 1000000};

    return ms > 0 ? sigtimedwait(set, NULL, &t) : -1;
}

/* A refusal does not end the server: other servers may be applying the file, or
 * be about to bring drives, and the remedy may need a running store. The
 * certificate need not be valid for the server's own address. Returns the
 * signal that came first, or -1. */
static int apply_until_done(struct gateway *g, const struct server_options *o,
                            const sigset_t *ends)
{
    const struct cli_options own = {.data = o->data, .insecure = true};
    struct err err = {{0}}, logged = {{0}};
    uint64_t ms = APPLY_POLL_MS;
    int number = -1;

    while (number < 0 &&
           (!gateway_is_serving(g) ||
            cli_apply_file(o->apply, &own, APPLY_AND_LOG, &err) != 0)) {
        if (strcmp(err.text, logged.text) != 0) {
            log_errf(LOG_WARN,
                     "not ready, because --apply has failed; trying again",
                     "%s", err.text);
            logged = err;
        }
        ms *= err.text[0] != '\0' && 2 * ms <= APPLY_PAUSE_MAX_MS ? 2 : 1;
        number = pause_for(ends, ms);
    }
    if (number < 0) {
        gateway_set_applied(g);
    }
    return number;
}

/* Read the file of --config, if it is there, and take both out of @argv. */
static int read_config(const struct config_row *table, int *argc, char **argv,
                       void *o, struct err *err)
{
    int i = 1, words;
    const char *file;

    while (i < *argc && strcmp(argv[i], "--config") != 0 &&
           !text_starts(argv[i], CONFIG_FLAG)) {
        i++;
    }
    if (i == *argc) {
        return 0;
    }
    words = text_starts(argv[i], CONFIG_FLAG) ? 1 : 2;
    if (i + words > *argc) {
        return err_set(err, ERR_BAD_INPUT, "--config: needs a value: FILE");
    }
    file = words == 1 ? argv[i] + strlen(CONFIG_FLAG) : argv[i + 1];
    *argc -= words;
    memmove(&argv[i], &argv[i + words], sizeof argv[0] * (size_t)(*argc - i));
    return config_file(table, o, file, err);
}

/* In @given, a setting that nobody has named is zero. */
[[nodiscard]] static int check_agreement(const struct server_options *given,
                                         struct err *err)
{
    if (given->drives != 0 && given->drive.count != 0 &&
        given->drives != given->drive.count) {
        return err_set(err, ERR_BAD_INPUT,
                       "--drives contradicts the number of --drive options; "
                       "remove one of the two settings");
    }
    if (given->tls != nullptr && strcmp(given->tls, "off") == 0 &&
        given->tls_cert != nullptr) {
        return err_set(err, ERR_BAD_INPUT,
                       "--tls off and --tls-cert exclude each other");
    }
    return 0;
}

[[nodiscard]] static int read_given(const struct config_row *table, int argc,
                                    char **argv, struct server_options *o,
                                    struct err *err)
{
    int rest = 0, rc = read_config(table, &argc, argv, o, err);

    if (rc != 0 ||
        (rc = config_args(table, o, argc - 1, argv + 1, &rest, err)) != 0) {
        return rc;
    }
    if (rest > 0) {
        return err_set(err, ERR_BAD_INPUT, "%s: not an option of godwit %s",
                       argv[1], argv[0]);
    }
    return check_agreement(o, err);
}

int cli_server_options(const struct config_row *table, int argc, char **argv,
                       void *o, struct err *err)
{
    struct server_options *s = o;
    uint64_t usual_drives;
    char *usual_tls;
    int rc;

    /* A default contradicts nothing, so these two are filled in afterwards. */
    config_init(table, o);
    usual_drives = s->drives;
    usual_tls = s->tls;
    s->drives = 0;
    s->tls = nullptr;
    rc = read_given(table, argc, argv, s, err);
    if (s->drives == 0) {
        s->drives = usual_drives;
    }
    if (s->tls == nullptr) {
        s->tls = usual_tls;
    } else {
        free(usual_tls);
    }
    return rc;
}

/* Repeats the periods that delete in words, because "6m" is easily misread. */
static void log_periods(const struct server_options *o)
{
    char words[3][TYPED_WORDS_MAX];

    log_line(
        LOG_INFO, "data is deleted after these times", "unfinished_uploads",
        typed_duration_words(o->upload_expiry_ms, words[0]), "deleted_objects",
        typed_duration_words(o->gc_delay_ms, words[1]), "orphan_shards",
        typed_duration_words(o->orphan_age_ms, words[2]), NULL);
}

int cli_serve(int argc, char **argv, const struct minio_habits *minio)
{
    struct server_options o = {.minio = *minio};
    struct gateway *g = NULL;
    struct err err = {{0}};
    bool json = cli_take_flag(&argc, argv, "--json");
    enum log_level level;
    sigset_t ends;
    int rc;

    if (cli_wants_help(argc, argv)) {
        usage(stdout);
        help_print_level(&cli_server, NULL);
        return 0;
    }
    rc = cli_server_options(server_table, argc, argv, &o, &err);
    if (rc == 0 && !log_level_parse(o.log_level, &level)) {
        rc = err_set(&err, ERR_BAD_INPUT,
                     "log-level: %s is not error, warn, info or debug",
                     o.log_level);
    }
    rc = rc == 0 && o.apply != NULL
             ? cli_apply_file(o.apply, NULL, APPLY_NOTHING, &err)
             : rc;
    if (rc != 0) {
        fprintf(stderr, "godwit server: %s\nTry: godwit server --help\n",
                err.text);
        config_free(server_table, &o);
        return 2;
    }
    log_set_level(level);
    log_writer_start();
    raise_file_limit();
    sigemptyset(&ends);
    sigaddset(&ends, SIGINT);
    sigaddset(&ends, SIGTERM);
    rc = start(&o, &g, &err);
    if (rc != 0) {
        fprintf(stderr, "godwit server: %s%s\n", err.text,
                rc == ERR_BAD_INPUT ? "" : " (try godwit diagnose)");
        config_free(server_table, &o);
        return rc == ERR_BAD_INPUT ? 2 : 1;
    }
    log_periods(&o);
    log_line(LOG_INFO, "serving", "endpoint", gateway_endpoint(g), "data",
             o.data, "version", format_program(), NULL);
    rc = o.apply != NULL ? apply_until_done(g, &o, &ends) : -1;
    if (rc < 0) {
        (json ? print_addresses : say_how_to_use)(g, &o);
        if (minio->volumes.count > 0) { /* MinIO's unit has Type=notify */
            systemd_notify("READY=1");
        }
        rc = serve_until_signal(g, &ends);
    }
    log_line(LOG_INFO, "stopping", "signal", rc == SIGINT ? "INT" : "TERM",
             NULL);
    gateway_leave(g);
    pause_for(&ends, o.stop_delay_ms);
    gateway_stop(g);
    log_line(LOG_INFO, "stopped", NULL);
    config_free(server_table, &o);
    return 0;
}

static int run(int argc, char **argv)
{
    return cli_serve(argc, argv, &(struct minio_habits){0});
}

const struct cli_command cli_server = {
    "server",
    "--data DIR [options]",
    "serve S3 from a folder or drives",
    "Serve S3 from DIR: catalogue, drives and gateway in one process. Root "
    "credentials come from GODWIT_ACCESS_KEY_ID and "
    "GODWIT_SECRET_ACCESS_KEY, or else from DIR/credentials, which the first "
    "start creates. Every option can also be set in a file of "
    "\"key = value\" lines, given with --config FILE; flags override the "
    "file.",
    server_table,
    .run = run,
};
