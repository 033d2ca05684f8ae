/* godwit event: where buckets send what happens to their objects. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text_file.h"
#include "cli/cli.h"
#include "cli/misspelt.h"

#define SECRET_FILE_MAX 4096

struct options {
    struct cli_options common;
    char *data;
    bool json;
    char *url;
    char *secret_file;
    char *password_file;
    char *users;
    uint64_t room;
};

static const struct config_row table[] = {
    CLI_ROW_DATA(struct options),
    CLI_ROW(struct options, "url", STRING, url, NULL, 0, 0, "URL",
            "target add: where to send events: https://HOST/PATH, or a "
            "broker's URL."),
    CLI_ROW(struct options, "password-file", STRING, password_file, NULL, 0, 0,
            "FILE",
            "target add: the password for the broker. An existing target keeps "
            "its password unless the URL's scheme, user or hosts change."),
    CLI_ROW(struct options, "secret-file", STRING, secret_file, NULL, 0, 0,
            "FILE",
            "target add: the secret that signs messages (16 to 256 bytes). By "
            "default a new target gets a random secret, which the command "
            "prints. An existing target keeps its secret."),
    CLI_ROW(struct options, "users", STRING, users, NULL, 0, 0, "LIST",
            "target add: the accounts and users (ACCOUNT/NAME, or /NAME in "
            "root's account) who may send events to the target, separated by "
            "commas, or *. Administrators always may. An existing target keeps "
            "its users."),
    CLI_ROW(struct options, "room", UINT, room, "100000", 1, 10000000, "N",
            "target add: the maximum number of events queued for the target. "
            "The limit applies to each partition of the catalogue. Further "
            "events are dropped and counted."),
    CLI_ROW(struct options, "json", BOOL, json, NULL, 0, 0, NULL,
            "ls, refused: print all details as JSON."),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static void print_state(const char *item, const char *trouble)
{
    uint64_t refused = json_u64(item, "refused");
    const char *state = trouble[0] != '\0'           ? trouble
                        : json_u64(item, "held") > 0 ? "paused for some buckets"
                        : json_u64(item, "waiting") > 0 ? "sending"
                                                        : "";

    if (refused > 0) {
        printf("%llu refused%s", (unsigned long long)refused,
               state[0] != '\0' ? "; " : "");
    }
    puts(state);
}

static int list(const struct options *o, struct err *err)
{
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "GET", "/-/events", NULL, &json, err);
    const char *item;

    if (rc == 0 && o->json) {
        fputs((const char *)json.data, stdout);
    } else if (rc == 0) {
        printf("%-20s %10s %10s %10s  %-19s  %s\n", "TARGET", "WAITING", "SENT",
               "LOST", "LAST", "");
        item = json_item((const char *)json.data, "targets", 0);
        for (; item != NULL; item = json_next(item)) {
            char *name = json_text(item, "name");
            char *trouble = json_text(item, "trouble");
            uint64_t last = json_u64(item, "sent_ms");
            char when[40];
            printf("%-20s %10llu %10llu %10llu  %-19s  ", name,
                   (unsigned long long)json_u64(item, "waiting"),
                   (unsigned long long)json_u64(item, "sent"),
                   (unsigned long long)json_u64(item, "lost"),
                   last > 0 ? cli_time(last, when) : "never");
            print_state(item, trouble);
            free(name);
            free(trouble);
        }
    }
    buf_free(&json);
    return rc;
}

static void print_refused(const char *item)
{
    char *id = json_text(item, "id"), *event = json_text(item, "event");
    char *bucket = json_text(item, "bucket"), *key = json_text(item, "key");
    char *reason = json_text(item, "reason");
    char when[40];

    printf("%s  %s  %s  s3://%s/", id,
           cli_time(json_u64(item, "time_ms"), when), event, bucket);
    cli_print_name(json_true(item, "erased") ? "(erased)" : key);
    printf("\n    %s\n", reason);
    free(id);
    free(event);
    free(bucket);
    free(key);
    free(reason);
}

static int list_refused(const struct options *o, const char *name,
                        struct err *err)
{
    const char *const pairs[] = {"name", name, NULL};
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "GET", "/-/events/refused", pairs,
                     &json, err);
    const char *text = (const char *)json.data;
    uint64_t shown = 0;

    if (rc == 0 && o->json) {
        fputs(text, stdout);
    } else if (rc == 0) {
        for (const char *item = json_item(text, "refused", 0); item != NULL;
             item = json_next(item), shown++) {
            print_refused(item);
        }
        if (json_u64(text, "total") > shown) {
            printf("and %llu more\n",
                   (unsigned long long)(json_u64(text, "total") - shown));
        }
    }
    buf_free(&json);
    return rc;
}

static int retry_or_drop(const struct options *o, bool retry, const char *name,
                         const char *id, struct err *err)
{
    const char *const pairs[] = {"name", name, "id", id, NULL};
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, retry ? "POST" : "DELETE",
                     "/-/events/refused", pairs, &json, err);

    if (rc == 0) {
        printf("events %s: %llu\n", retry ? "queued again" : "dropped",
               (unsigned long long)json_u64((const char *)json.data, "events"));
    }
    buf_free(&json);
    return rc;
}

static int add(const struct options *o, const char *name, struct err *err)
{
    struct buf json = {0}, secret = {0}, password = {0}, body = {0};
    char *drawn;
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
        buf_char(&body, '{');
        put_json_member(&body, "name", name, false);
        put_json_member(&body, "url", o->url, false);
        if (secret.len > 0) {
            put_json_member(&body, "secret", (const char *)secret.data, false);
        }
        if (password.len > 0) {
            put_json_member(&body, "password", (const char *)password.data,
                            false);
        }
        if (o->users != NULL) {
            put_json_member(&body, "users", o->users, false);
        }
        put_json_u64(&body, "room", o->room, true);
        buf_char(&body, '}');
        rc = cli_tell(&o->common, o->data, "/-/events", NULL, body.data,
                      body.len, &json, err);
    }
    if (rc == 0) {
        drawn = json_text((const char *)json.data, "secret");
        if (drawn[0] != '\0') {
            printf("secret: %s\n", drawn);
        }
        mem_wipe(drawn, strlen(drawn));
        free(drawn);
        printf("ARN for notification rules: arn:aws:sqs:::%s\n", name);
        misspelt_users(&o->common, o->data, o->users);
    }
    buf_wipe(&json);
    buf_wipe(&secret);
    buf_wipe(&password);
    buf_wipe(&body);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;
    const char *const noun = argv[1];

    if (rest == 1 && strcmp(noun, "ls") == 0) {
        return list(o, err);
    }
    if (rest == 2 && strcmp(noun, "refused") == 0) {
        return list_refused(o, argv[2], err);
    }
    if (rest == 3 &&
        (strcmp(noun, "retry") == 0 || strcmp(noun, "drop") == 0)) {
        return retry_or_drop(o, strcmp(noun, "retry") == 0, argv[2], argv[3],
                             err);
    }
    if (rest == 3 && strcmp(noun, "target") == 0) {
        const char *const pairs[] = {"name", argv[3], NULL};
        if (strcmp(argv[2], "add") == 0) {
            return add(o, argv[3], err);
        }
        if (strcmp(argv[2], "rm") == 0) {
            return cli_order(&o->common, o->data, "DELETE", "/-/events", pairs,
                             err);
        }
    }
    return err_set(err, ERR_BAD_INPUT,
                   "expected ls, target add NAME --url URL, target rm NAME, "
                   "refused NAME, retry NAME ID, or drop NAME ID");
}

static int run(int argc, char **argv)
{
    struct options o;

    return cli_do(&cli_event, &o, argc, argv, 1, 3, act);
}

const struct cli_command cli_event = {
    "event",
    "ls | target add NAME --url URL | target rm NAME | refused NAME | retry "
    "NAME ID | drop NAME ID",
    "manage the targets of event notifications",
    "A target is an HTTP endpoint or a message broker. An endpoint gets a POST "
    "of S3 event "
    "records in JSON, signed with the target's secret (x-godwit-signature, see "
    "docs/EVENTS.md). A bucket's PutBucketNotificationConfiguration selects "
    "events and names the target as arn:aws:sqs:::NAME. An event is kept until "
    "the endpoint answers 2xx, or the broker confirms it.\n\n"
    "Brokers need the package godwit-events. Their URLs are "
    "kafka://HOST/TOPIC, "
    "amqp://HOST/VHOST?exchange=NAME&routing-key=KEY, mqtt://HOST/TOPIC, "
    "nats://HOST/SUBJECT, redis://HOST?stream=NAME and "
    "postgres://USER@HOST/DATABASE?table=NAME. Add +tls to the scheme for TLS, "
    "and USER@ before the host to log in.\n\n"
    "ls shows for each target how many events are waiting, sent and dropped, "
    "and the last error. Repeat target add to change a target. target rm "
    "removes a target that no bucket uses, with its events.\n\n"
    "An event that a target refuses as invalid is set aside, and later events "
    "go on. refused lists such events with their ids and the reasons. retry "
    "sends one again, and drop deletes it. The ID all means all of them.",
    table,
    run,
};
