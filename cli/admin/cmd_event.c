/* godwit event: where buckets send what happens to their objects. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/files/text_file.h"
#include "base/json/json_write.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/misspelt.h"
#include "cli/frame/pager.h"
#include "cli/frame/summary.h"
#include "cli/frame/table.h"

#define SECRET_FILE_MAX 4096

struct options {
    struct cli_options common;
    char *url;
    char *secret_file;
    char *password_file;
    char *users;
    uint64_t room;
};

static const struct config_row table[] = {
    CLI_ROW_DATA(struct options),
    CLI_TEXT("url", url, "URL",
             "target add: where to send events: https://HOST/PATH, or a "
             "broker's URL."),
    CLI_TEXT(
        "password-file", password_file, "FILE",
        "target add: the password for the broker. An existing target keeps "
        "its password unless the URL's scheme, user or hosts change."),
    CLI_TEXT("secret-file", secret_file, "FILE",
             "target add: the secret that signs messages (16 to 256 bytes). By "
             "default a new target gets a random secret, which the command "
             "prints. An existing target keeps its secret."),
    CLI_NAMES(
        "users", users, "LIST",
        "target add: the accounts and users (ACCOUNT/NAME, or /NAME in "
        "root's account) who may send events to the target, separated by "
        "commas, or *. Administrators always may. An existing target keeps "
        "its users."),
    CLI_ROW(struct options, "room", UINT, room, "100000", 1, 10000000, "N",
            "target add: the maximum number of events queued for the target. "
            "The limit applies to each partition of the catalogue. Further "
            "events are dropped and counted. An existing target keeps "
            "its limit."),
    CLI_ROW_JSON(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static void print_state(const struct json_node *item)
{
    const char *trouble = answer_text(item, "trouble");
    const char *state = trouble[0] != '\0' ? trouble
                        : answer_u64(item, "held?") > 0
                            ? "paused for some buckets"
                        : answer_u64(item, "waiting") > 0 ? "sending"
                                                          : "";

    answer_print_if(
        item, "refused?",
        state[0] != '\0' ? "{refused:n} refused; " : "{refused:n} refused");
    puts(state);
}

static void print_targets(const struct json_node *json)
{
    static const struct column columns[] = {
        {"TARGET", -20, "{name}"},
        {"WAITING", 10, "{waiting:n}"},
        {"SENT", 10, "{sent:n}"},
        {"LOST", 10, "{lost:n}"},
        COLUMN_GAP,
        {"LAST", -19, "{sent_ms:time|never}"},
        COLUMN_GAP,
        COLUMN_GAP,
        COLUMNS_END};

    table_head(columns);
    ANSWER_EACH (item, json, "targets") {
        table_cells(columns, item, NULL);
        print_state(item);
    }
}

static void print_refused(const struct json_node *json)
{
    unsigned long long shown = answer_list(json, "refused")->count;

    ANSWER_EACH (item, json, "refused") {
        if (!summary_shows("refused events")) {
            continue;
        }
        answer_print(item, "{id}  {time_ms?:time}  {event?}  s3://{bucket?}/");
        answer_print(item, answer_bool(item, "erased") ? "(erased)" : "{key?}");
        answer_print(item, "\n    {reason}\n");
    }
    summary_end();
    if (answer_u64(json, "total") > shown) {
        printf("and %llu more\n", answer_u64(json, "total") - shown);
    }
}

static int retry_or_drop(const struct options *o, bool retry, const char *name,
                         const char *id, struct err *err)
{
    struct answer a = {0};
    int rc = cli_ask(&o->common, retry ? "POST" : "DELETE", "/-/events/refused",
                     STRINGS("name", name, "id", id), &a, err);

    if (rc == 0 && answer_show(&o->common, &a, NULL)) {
        printf("events %s: %llu\n", retry ? "queued again" : "dropped",
               answer_u64(a.root, "events"));
    }
    answer_free(&a);
    return rc;
}

static int add(const struct options *o, const char *name, struct err *err)
{
    struct buf secret = {0}, password = {0}, body = {0};
    struct answer a = {0};
    int rc = 0;

    if (o->url == NULL) {
        return err_set(err, ERR_BAD_INPUT, "--url is required");
    }
    if (o->secret_file != NULL) {
        rc = text_file_value(o->secret_file, SECRET_FILE_MAX, &secret, err);
    }
    if (rc == 0 && o->password_file != NULL) {
        rc = text_file_value(o->password_file, SECRET_FILE_MAX, &password, err);
    }
    if (rc == 0) {
        struct json_writer w = json_write_start(&body);
        cli_tidy_list(o->users);
        cli_write_texts(
            &w, STRINGS("name", name, "url", o->url, "secret",
                        secret.len > 0 ? (char *)secret.data : NULL, "password",
                        password.len > 0 ? (char *)password.data : NULL,
                        "users", o->users));
        if (cli_is_given("room")) {
            json_write_u64(&w, "room", o->room);
        }
        json_write_finish(&w);
        rc = cli_post(&o->common, "/-/events", NULL, &body, &a, err);
    }
    if (rc == 0 && answer_show(&o->common, &a, NULL)) {
        answer_print_set(a.root, "secret: {secret}\n");
        printf("ARN for notification rules: arn:aws:sqs:::%s\n", name);
    }
    if (rc == 0) {
        misspelt_users(&o->common, o->users);
    }
    answer_free(&a);
    buf_wipe(&secret);
    buf_wipe(&password);
    buf_wipe(&body);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;
    const char *const noun = argv[1];

    if (strcmp(argv[rest], "ls") == 0 &&
        (rest == 1 || (rest == 2 && strcmp(noun, "target") == 0))) {
        return cli_show(&o->common, "GET", "/-/events", NULL, print_targets,
                        err);
    }
    if (rest == 2 && strcmp(noun, "refused") == 0) {
        return pager_show_all(&o->common, &pager_refused_events,
                              STRINGS("name", argv[2]), print_refused, err);
    }
    if (rest == 3 &&
        (strcmp(noun, "retry") == 0 || strcmp(noun, "drop") == 0)) {
        return retry_or_drop(o, strcmp(noun, "retry") == 0, argv[2], argv[3],
                             err);
    }
    if (rest == 3 && strcmp(noun, "target") == 0) {
        if (strcmp(argv[2], "add") == 0) {
            return add(o, argv[3], err);
        }
        if (strcmp(argv[2], "rm") == 0) {
            return cli_show(&o->common, "DELETE", "/-/events",
                            STRINGS("name", argv[3]), NULL, err);
        }
    }
    return err_set(err, ERR_BAD_INPUT,
                   "expected ls, target add NAME --url URL, target rm NAME, "
                   "refused NAME, retry NAME ID, or drop NAME ID");
}

static const struct cli_verb verbs[] = {
    {"ls",
     "Show each target's waiting, sent and dropped events, and its last "
     "error."},
    {"target add NAME --url URL",
     "Create or change a target. An event is kept until the endpoint answers "
     "2xx, or the broker confirms it.\n\n"
     "Brokers need the package godwit-events. Their URLs are "
     "kafka://HOST/TOPIC, amqp://HOST/VHOST?exchange=NAME&routing-key=KEY, "
     "mqtt://HOST/TOPIC, nats://HOST/SUBJECT, redis://HOST?stream=NAME and "
     "postgres://USER@HOST/DATABASE?table=NAME. Add +tls to the scheme for "
     "TLS, and USER@ before the host to log in."},
    {"target rm NAME", "Remove a target that no bucket uses, with its events."},
    {"refused NAME",
     "List the events that a target refused as invalid. They are set aside, "
     "and later events go on."},
    {"retry NAME ID",
     "Send a refused event again. The ID all means all of them."},
    {"drop NAME ID", "Delete a refused event. The ID all means all of them."},
    {NULL, NULL},
};

const struct cli_command cli_event = {
    "event",
    NULL,
    "manage the targets of event notifications",
    "A target is an HTTP endpoint or a message broker that gets S3 events "
    "(docs/operate/EVENTS.md). A bucket's PutBucketNotificationConfiguration "
    "selects events and names the target as arn:aws:sqs:::NAME.",
    table,
    CLI_ACT(act, struct options, 1, 3),
    .unlisted = "target ls",
    .verbs = verbs,
};
