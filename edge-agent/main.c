/* main.c: the agent that stands on devices; find the command and run it. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/feature.h"
#include "base/files/folder_lock.h"
#include "base/files/fs.h"
#include "base/files/special.h"
#include "base/json/json_mend.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/settings/config_slips.h"
#include "base/text.h"
#include "crypto/seal/seal_key.h"
#include "edge-agent/agent.h"
#include "edge-agent/enroll.h"
#include "edge-agent/first_start.h"
#include "edge-agent/flags.h"
#include "edge-agent/intake/local_zone.h"
#include "edge-agent/intake/losses.h"
#include "edge-agent/keep/trigger.h"
#include "edge-agent/link/device_id.h"
#include "edge-agent/local/ask.h"
#include "edge-agent/local/save.h"
#include "edge-agent/own_options.h"
#include "edge-agent/ring/ring.h"
#include "edge-agent/spool/spool.h"
#include "edge-agent/update/launcher.h"
#include "edge-agent/update/parcel_state.h"
#include "edge-agent/update/update_state.h"

#define OK 0
#define FAILED 1
#define USAGE 2
#define SIZELESS_MAX (16U << 20) /* of a file that does not tell its size */

struct command {
    const char *name, *usage, *summary;
    int args_min, args_max;
    /* @args ends with NULL. */
    int (*run)(const struct agent_config *c, char **args, struct err *err);
};

/* As they were given: parsing reorders argv, and an update needs them too. */
static char **arguments;

/* ---- asking ---- */

/* The text between <Tag> and </Tag> after @at; NULL when there is none. */
static char *between(char **at, const char *tag)
{
    char open_tag[40], end_tag[40];
    char *from, *end;

    snprintf(open_tag, sizeof open_tag, "<%s>", tag);
    snprintf(end_tag, sizeof end_tag, "</%s>", tag);
    from = strstr(*at, open_tag);
    end = from != NULL ? strstr(from, end_tag) : NULL;
    if (end == NULL) {
        return NULL;
    }
    *end = '\0';
    *at = end + 1;
    return from + strlen(open_tag);
}

/* What the agent's error says, without its XML. */
static int refused(const char *what, int status, const struct buf *body,
                   struct err *err)
{
    char *text =
        mem_strndup(body->data != NULL ? (char *)body->data : "", body->len);
    const char *message = between(&(char *){text}, "Message");

    err_set(err, ERR_DENIED, "%s: %s (%d)", what,
            message != NULL ? message : "the agent refused", status);
    free(text);
    return ERR_DENIED;
}

static int ask_path(const struct agent_config *c, struct ask *a,
                    const char *path, struct buf *body, struct err *err)
{
    char *socket = agent_socket(c), *token = NULL;
    struct buf own = {0};
    int status = 0;
    int code;

    /* Only the agent knows whether a token is needed, and it will say so. */
    (void)flags_token(c->token_file, &token, NULL);
    a->token = token;
    a->socket = socket;
    a->path = path;
    code = ask(a, &status, body != NULL ? body : &own, err);
    if (code == 0 && status / 100 != 2) {
        code = refused(path, status, body != NULL ? body : &own, err);
    }
    buf_free(&own);
    free(token);
    free(socket);
    return code;
}

/* Where what names no place goes: "BUCKET/PREFIX" by the cluster, as the agent
 * says, or by the settings. */
static char *default_place(const struct agent_config *c)
{
    struct ask a = {.method = "GET"};
    struct buf body = {0};
    struct json_tree *status = ask_path(c, &a, "/-/status", &body, NULL) == 0
                                   ? json_tree_of((char *)body.data)
                                   : NULL;
    const char *below = json_text_or(json_tree_root(status), "below", "");
    char *place = *below != '\0' ? mem_strdup(below)
                                 : mem_printf("%s/%s", c->bucket, c->prefix);

    json_tree_free(status);
    buf_free(&body);
    return place;
}

/* "/BUCKET/KEY", escaped, from "[s3://]BUCKET/KEY"; a name without '/', and
 * that of a file when @key is NULL, is in the default place. A key that ends in
 * '/' gets the file's name. */
static char *path_of(const struct agent_config *c, const char *key,
                     const char *file)
{
    const char *name = key != NULL ? key : name_last(file);
    char *place = strchr(name, '/') == NULL ? default_place(c) : mem_strdup("");
    struct buf b = {0};
    size_t len;

    name += text_starts(name, "s3://") ? strlen("s3://") : 0;
    buf_char(&b, '/');
    text_uri_encode(&b, place, strlen(place), true);
    text_uri_encode(&b, name, strlen(name), true);
    if (text_ends(name, "/")) {
        text_uri_encode(&b, name_last(file), strlen(name_last(file)), true);
    }
    free(place);
    return (char *)buf_take(&b, &len);
}

/* ---- commands ---- */

static int cmd_run(const struct agent_config *c, char **args, struct err *err)
{
    const struct update_options o = {c->data, &c->update_key, c->update_trial};
    int code = c->update_key.count > 0 ? launcher_run(&o, arguments, err) : 0;

    (void)args;
    return code == 0 ? first_start_run(c, err) : code;
}

/* The server may have chosen them, so the owner should compare them with the
 * real keys. They go to the standard error, because scripts read the standard
 * output. */
static void print_used(const struct config_list *used,
                       const struct device_id_settings *s, const char *source)
{
    for (size_t i = 0; i < used->count; i++) {
        fprintf(stderr, "seals to %s\n", used->items[i]);
    }
    for (size_t i = 0; i < s->recipients.count; i++) {
        if (!names_include(used->items, used->count, s->recipients.items[i])) {
            fprintf(stderr, "does not use %s, because %s precedence\n",
                    s->recipients.items[i], source);
        }
    }
    if (device_id_seals_to_cluster(s)) {
        fprintf(stderr, "the cluster can read this device's objects\n");
    }
}

static int print_recipients(const struct agent_config *c, struct err *err)
{
    struct device_id id = {0};
    struct device_id_settings s = {0};
    struct parcel_state parcels = {.held.serial = 0};
    struct parcel *p;
    int code = device_id_load(c->data, &id, err);

    if (code == 0) {
        code = device_id_settings_read(&id.settings, &s, err);
    }
    if (code == 0) {
        code = parcel_state_load(c->data, &id, &c->update_key, &parcels, err);
    }
    p = parcel_state_in_force(&parcels);
    if (code == 0 && p->recipient_count > 0) {
        print_used(&(struct config_list){p->recipients, p->recipient_count}, &s,
                   "a parcel takes");
    } else if (code == 0) {
        print_used(c->recipient.count > 0 ? &c->recipient : &s.recipients, &s,
                   "the device's own recipients take");
    }
    parcel_state_free(&parcels);
    device_id_settings_free(&s);
    device_id_free(&id);
    return code;
}

static int cmd_enroll(const struct agent_config *c, char **args,
                      struct err *err)
{
    struct buf name = {0};
    int code;

    (void)args;
    if (c->gateway == NULL || c->code == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "usage: godwit-edge enroll --gateway URL --code CODE");
    }
    for (size_t i = 0; i < c->recipient.count; i++) {
        struct seal_recipient key; /* a secret key must not be printed */
        if (seal_recipient_parse(c->recipient.items[i], &key, err) != 0) {
            return err_wrap(err, ERR_BAD_INPUT, "--recipient");
        }
    }
    code = enroll(c, ENROLL_BY_HAND, &name, err);
    if (code == 0) {
        printf("enrolled as %s\n", (char *)name.data);
        fflush(stdout);
        code = print_recipients(c, err);
    }
    buf_free(&name);
    return code;
}

/* A wildcard that matches two files looks like a file and its name. */
static void note_wildcard(char **args, const struct stat *first)
{
    struct stat st;

    if (args[1] != NULL && stat(args[1], &st) == 0 && S_ISREG(st.st_mode) &&
        st.st_ino != first->st_ino) {
        fprintf(stderr,
                "godwit-edge: put stores one file: %s is only the name for %s, "
                "and the file of that name is not stored\n",
                args[1], args[0]);
    }
}

/* @args[2] has its options as lines of a request's head. */
static int cmd_put(const struct agent_config *c, char **args, struct err *err)
{
    struct ask a = {.method = "PUT", .fields = args[2]};
    struct stat st;
    char *path;
    int code;

    a.body_fd = open(args[0], O_RDONLY | O_CLOEXEC);
    if (a.body_fd < 0) {
        return err_errno(err, "open %s%s", args[0],
                         strcmp(args[0], "-") == 0
                             ? " (send a stream to the agent with curl -T -)"
                             : "");
    }
    if (fstat(a.body_fd, &st) != 0 || !S_ISREG(st.st_mode)) {
        close(a.body_fd);
        return err_set(err, ERR_BAD_INPUT,
                       "%s: not a file; send a stream to the agent with curl "
                       "-T -",
                       args[0]);
    }
    note_wildcard(args, &st);
    /* A file in /proc claims no size, and one in /sys that of a page. */
    a.body_len = st.st_size > sysconf(_SC_PAGESIZE) ? (uint64_t)st.st_size : 0;
    code = a.body_len == 0 ? fs_read(args[0], SIZELESS_MAX, &a.start, err) : 0;
    path = path_of(c, args[1], args[0]);
    code = code == 0 ? ask_path(c, &a, path, NULL, err) : code;
    free(path);
    buf_wipe(&a.start);
    close(a.body_fd);
    return code;
}

static int download(const struct agent_config *c, const char *path,
                    const char *file, struct err *err)
{
    struct save *save;
    int code = save_open(file, &save, err);

    if (code == 0) {
        struct ask_sink to = {save_write, save};
        struct ask a = {.method = "GET", .to = &to};
        code = save_end(save, ask_path(c, &a, path, NULL, err), err);
    }
    return code;
}

static int cmd_get(const struct agent_config *c, char **args, struct err *err)
{
    char *path = path_of(c, args[0], "");
    int code = download(c, path, args[1] != NULL ? args[1] : "-", err);

    free(path);
    return code;
}

/* For a command whose only result is what it has printed. */
static int check_printed(int code, struct err *err)
{
    if (code == 0 && (fflush(stdout) != 0 || ferror(stdout))) {
        return err_set(err, ERR_IO, "could not write to the standard output");
    }
    return code;
}

/* Replaces @out by @key. What a terminal would obey is written as in a URL. */
static void escape_controls(const char *key, struct buf *out)
{
    buf_clear(out);
    for (size_t len; *key != '\0'; key += len > 0 ? len : 1) {
        len = text_control_len(key);
        if (len > 0) {
            text_uri_encode(out, key, len, false);
        } else {
            buf_char(out, *key);
        }
    }
    buf_char(out, '\0');
}

/* Keys as the XML has them: escaped ones stay so. One page after the other. */
static int cmd_ls(const struct agent_config *c, char **args, struct err *err)
{
    char *place = args[0] != NULL ? mem_strdup(args[0]) : default_place(c);
    const char *where =
        place + (text_starts(place, "s3://") ? strlen("s3://") : 0);
    const char *slash = strchr(where, '/');
    size_t bucket_len = slash != NULL ? (size_t)(slash - where) : strlen(where);
    const char *prefix = slash != NULL ? slash + 1 : "";
    char *token = mem_strdup("");
    int code = 0;

    while (code == 0 && token != NULL) {
        struct ask a = {.method = "GET"};
        struct buf path = {0}, body = {0};
        [[gnu::cleanup(buf_free)]] struct buf shown = {};
        char *at, *key, *next;
        buf_printf(&path, "/%.*s?list-type=2&prefix=", (int)bucket_len, where);
        text_uri_encode(&path, prefix, strlen(prefix), false);
        buf_str(&path, "&continuation-token=");
        text_uri_encode(&path, token, strlen(token), false);
        code = ask_path(c, &a, (char *)path.data, &body, err);
        free(token);
        token = NULL;
        if (code == 0) {
            buf_char(&body, '\0');
            at = (char *)body.data;
            next = between(&at, "NextContinuationToken");
            token = next != NULL ? mem_strdup(next) : NULL;
            at = next != NULL ? at : (char *)body.data;
            while ((key = between(&at, "Key")) != NULL) {
                const char *time = between(&at, "LastModified");
                const char *size = between(&at, "Size");
                escape_controls(key, &shown);
                printf("%s %12s %.*s/%s\n", time, size, (int)bucket_len, where,
                       (const char *)shown.data);
            }
        }
        buf_free(&path);
        buf_free(&body);
    }
    free(token);
    free(place);
    return check_printed(code, err);
}

static void print_account(const struct json_node *account)
{
    static const char *const terms[] = {"seen",   "stored",  "waiting",
                                        "absent", "dropped", "lost"};

    printf("%-22s %s %s:", "source", json_text_or(account, "kind", ""),
           json_text_or(account, "name", ""));
    for (size_t i = 0; i < sizeof terms / sizeof terms[0]; i++) {
        printf("%s %llu %s", i > 0 ? "," : "",
               (unsigned long long)json_u64_or(account, terms[i], 0), terms[i]);
    }
    putchar('\n');
}

/* {"name":value,...}, a line for each; strings without their quotes. */
static void print_members(const char *json)
{
    struct json_tree *tree = json_tree_of(json);
    const struct json_node *root = json_tree_root(tree);

    for (const struct json_node *m =
             root != NULL && root->kind == JSON_OBJECT ? root->first : NULL;
         m != NULL; m = m->next) {
        if (strcmp(m->name, "sources") == 0) {
            JSON_EACH (account, root, "sources") {
                print_account(account);
            }
        } else if (m->kind == JSON_STRING) {
            printf("%-22s %s\n", m->name, m->text);
        } else {
            printf("%-22s %.*s\n", m->name, (int)m->raw_len, m->raw);
        }
    }
    json_tree_free(tree);
}

/* @args[0] is set with --json. */
static int cmd_status(const struct agent_config *c, char **args,
                      struct err *err)
{
    struct ask a = {.method = "GET"};
    struct buf body = {0};
    int code = ask_path(c, &a, "/-/status", &body, err);

    if (code == 0 && args[0] != NULL) {
        json_mend(&body);
        fwrite(body.data, 1, body.len, stdout);
    } else if (code == 0) {
        print_members((char *)body.data);
    }
    buf_free(&body);
    return check_printed(code, err);
}

/* Prints the value of each field @name in @head, between two texts. */
static void print_fields(const struct buf *head, const char *name,
                         const char *before, const char *after)
{
    char *start = mem_printf("\r\n%s: ", name);
    const char *at = head->len > 0 ? (const char *)head->data : "";

    while ((at = strstr(at, start)) != NULL) {
        at += strlen(start);
        fprintf(stderr, "%s%.*s%s\n", before, (int)strcspn(at, "\r"), at,
                after);
    }
    free(start);
}

/* A loss does not fail the flush: scripts repeat a flush until it succeeds, and
 * no repetition brings the data back. */
static int cmd_flush(const struct agent_config *c, char **args, struct err *err)
{
    struct buf head = {0};
    struct ask a = {.method = "POST", .head = &head};
    int code = ask_path(c, &a, "/-/flush", NULL, err);

    (void)args;
    print_fields(&head, LOSSES_FIELD,
                 "The sources have lost data since the previous flush: ",
                 ". The agent's log has the names.");
    print_fields(&head, FLUSH_NOTICE, "", "");
    buf_free(&head);
    return code;
}

/* ---- a trigger ---- */

/* @args[0] has its options as a query. Prints the trigger's id. */
static int cmd_trigger(const struct agent_config *c, char **args,
                       struct err *err)
{
    struct ask a = {.method = "POST"};
    struct trigger t = TRIGGER_DEFAULT;
    struct buf body = {0};
    struct json_writer w;
    int code = trigger_read_query(&t, args[0], err);

    if (code != 0) {
        return code;
    }
    w = json_write_start(&a.start);
    trigger_write(&w, &t);
    json_write_finish(&w);
    code = ask_path(c, &a, "/-/trigger", &body, err);
    if (code == 0) {
        struct json_tree *answer = json_tree_of((char *)body.data);
        const char *warning =
            json_text_or(json_tree_root(answer), "warning", NULL);

        puts(json_text_or(json_tree_root(answer), "id", ""));
        if (warning != NULL) {
            fprintf(stderr, "Warning: %s.\n", warning);
        }
        json_tree_free(answer);
    }
    buf_free(&a.start);
    buf_free(&body);
    return code;
}

/* ---- refused objects ---- */

static void print_refused(const struct json_node *o)
{
    unsigned long long behind = json_u64_or(o, "waits_for", 0);
    char *key = mem_strdup(json_text_or(o, "key", ""));
    char *reason = behind != 0 ? mem_printf("waiting behind %llu", behind)
                               : mem_strdup(json_text_or(o, "reason", ""));
    char time[TEXT_TIME_MAX];

    for (char *p = key; *p != '\0'; p++) {
        *p = (unsigned char)*p < ' ' ? '?' : *p;
    }
    printf("%llu %s %12llu %s%s (%s)\n",
           (unsigned long long)json_u64_or(o, "id", 0),
           text_iso8601(json_u64_or(o, "time_ms", 0), time),
           (unsigned long long)json_u64_or(o, "size", 0),
           json_is_true(o, "delete") ? "deletion of " : "", key, reason);
    free(key);
    free(reason);
}

/* Writes FOLDER/ID, and then its description @o as FOLDER/ID.json. */
static int export_refused(const struct agent_config *c,
                          const struct json_node *o, const char *folder,
                          struct err *err)
{
    unsigned long long id = json_u64_or(o, "id", 0);
    char *path = mem_printf("/-/refused/%llu", id);
    char *file = mem_printf("%s/%llu", folder, id);
    char *about = mem_printf("%s.json", file);
    int code = json_is_true(o, "delete") ? 0 : download(c, path, file, err);

    if (code == 0) {
        code = fs_write(about, o->raw, o->raw_len, 0600, err);
    }
    free(path);
    free(file);
    free(about);
    return code;
}

/* Lists the refused objects and those that wait behind them. It exports the
 * former if @folder is not NULL, also after one of them has failed. */
static int walk_refused(const struct agent_config *c, const char *folder,
                        struct err *err)
{
    uint64_t after = 0, before = UINT64_MAX, failed = 0;
    int code = folder != NULL ? fs_mkdirs(folder, err) : 0;

    while (code == 0 && after != before) {
        struct ask a = {.method = "GET"};
        char *path =
            mem_printf("/-/refused?after=%llu", (unsigned long long)after);
        struct buf body = {0};
        struct json_tree *page;
        before = after;
        code = ask_path(c, &a, path, &body, err);
        page = json_tree_of((char *)body.data);
        for (const struct json_node *o =
                 json_first(json_tree_root(page), "objects");
             code == 0 && o != NULL; o = o->next) {
            after = json_u64_or(o, "id", 0);
            print_refused(o);
            if (folder != NULL && json_u64_or(o, "waits_for", 0) == 0 &&
                export_refused(c, o, folder, err) != 0) {
                fprintf(stderr, "godwit-edge: %s\n", err->text);
                failed++;
            }
        }
        json_tree_free(page);
        buf_free(&body);
        free(path);
    }
    if (code == 0 && failed > 0) {
        return err_set(err, ERR_IO, "objects that could not be exported: %llu",
                       (unsigned long long)failed);
    }
    return folder == NULL ? check_printed(code, err) : code;
}

static int drop_refused(const struct agent_config *c, const char *which,
                        struct err *err)
{
    struct ask a = {.method = "DELETE"};
    char *path = mem_printf("/-/refused/%s", which);
    struct buf body = {0};
    int code = ask_path(c, &a, path, &body, err);

    if (code == 0) {
        struct json_tree *answer = json_tree_of((char *)body.data);
        printf("objects dropped: %llu\n",
               (unsigned long long)json_u64_or(json_tree_root(answer),
                                               "dropped", 0));
        if (strcmp(which, "all") == 0 &&
            json_u64_or(json_tree_root(answer), "left", 0) > 0) {
            fputs(
                "The objects that the store may yet take were kept; `refused "
                "drop backlog` drops them too.\n",
                stderr);
        }
        json_tree_free(answer);
    }
    buf_free(&body);
    free(path);
    return code;
}

static int cmd_refused(const struct agent_config *c, char **args,
                       struct err *err)
{
    uint64_t id;

    if (strcmp(args[0], args[1] == NULL ? "ls" : "export") == 0) {
        return walk_refused(c, args[1], err);
    }
    if (args[1] == NULL && strcmp(args[0], "retry") == 0) {
        return cmd_flush(c, NULL, err);
    }
    if (args[1] != NULL && strcmp(args[0], "drop") == 0 &&
        (strcmp(args[1], "all") == 0 || strcmp(args[1], "backlog") == 0 ||
         text_u64(args[1], &id))) {
        return drop_refused(c, args[1], err);
    }
    return err_set(err, ERR_BAD_INPUT,
                   "refused: expected ls, retry, export DIR, drop ID, drop all "
                   "or drop backlog");
}

/* ---- the spool of a stopped agent ---- */

static int verify_ring(struct ring *r, void *arg, struct err *err)
{
    uint64_t objects = 0, *damaged = arg;
    int code = ring_verify(r, &objects, damaged, err);

    if (code == 0 && ring_in_use(r)) {
        printf("%llu kept objects, %llu damaged\n", (unsigned long long)objects,
               (unsigned long long)*damaged);
    }
    return code;
}

static int cmd_verify(const struct agent_config *c, char **args,
                      struct err *err)
{
    struct spool_options options = {.max_bytes = SPOOL_BYTES_MAX,
                                    .max_objects = UINT64_MAX,
                                    .look_only = true};
    char *path = agent_path(c->data, "spool");
    struct spool_disk disk = {0};
    struct spool *s = NULL;
    struct spool_status st;
    uint64_t objects = 0, damaged = 0, kept_damaged = 0;
    struct folder_lock lock = {0};
    /* An empty mount point must not pass for an intact spool. */
    int code = fs_has(c->data, "spool") || fs_has(c->data, "identity")
                   ? folder_lock_take(&lock, c->data, err)
                   : err_set(err, ERR_NOT_FOUND,
                             "%s is not an agent's data folder", c->data);

    (void)args;
    if (code == ERR_LOCKED) {
        code = err_wrap(err, code, "stop the agent first");
    }
    if (code == 0) {
        code = spool_disk_open(path, &disk, err);
    }
    if (code == 0) {
        code = spool_open(&disk, &options, &s, err);
    }
    if (code == 0) {
        code = spool_verify(s, &objects, &damaged, err);
    }
    if (code == 0) {
        printf("%llu objects, %llu damaged\n", (unsigned long long)objects,
               (unsigned long long)damaged);
        spool_status(s, &st);
        if (st.counters.damaged_objects > damaged) {
            printf(
                "%llu objects have been lost to damage since the spool was "
                "created\n",
                (unsigned long long)st.counters.damaged_objects);
        }
        code = ring_inspect(c->data, verify_ring, &kept_damaged, err);
        if (damaged + kept_damaged > 0) {
            code = err_set(err, ERR_CORRUPT, "the %s is damaged",
                           damaged > 0 ? "spool" : "ring");
        }
    }
    spool_close(s);
    spool_disk_close(&disk);
    folder_lock_close(&lock);
    free(path);
    return code;
}

static const struct command commands[] = {
    {"run", "", "accept, buffer and deliver objects", 0, 0, cmd_run},
    {"enroll", "", "enrol with a cluster (--gateway, --code)", 0, 0,
     cmd_enroll},
    {"put", "FILE [NAME | BUCKET/KEY]",
     "store a file, and wait until it is durable (a kept clip may have --start "
     "T and --duration 10s)",
     1, 2, cmd_put},
    {"get", "NAME | BUCKET/KEY [FILE]",
     "read back a buffered object (--local-read)", 1, 2, cmd_get},
    {"ls", "[BUCKET[/PREFIX]]", "list the buffered objects", 0, 1, cmd_ls},
    {"status", "[--json]",
     "show the backlog, the connection state and the counters", 0, 0,
     cmd_status},
    {"flush", "", "deliver now", 0, 0, cmd_flush},
    {"trigger", "[--before 1m --after 30s]",
     "deliver the kept recordings around now or --time T (--since T, --until "
     "T, --prefix P, --urgent, --reason TEXT)",
     0, 0, cmd_trigger},
    {"refused", "ACTION",
     "handle refused objects: ls, retry, export DIR, drop ID|all|backlog", 1, 2,
     cmd_refused},
    {"verify", "",
     "check every byte of a stopped agent's spool (its queue on disk)", 0, 0,
     cmd_verify},
};

#define COMMANDS (sizeof commands / sizeof commands[0])

static void print_help(FILE *out)
{
    struct buf b = {0};

    fprintf(out,
            "usage: godwit-edge COMMAND [options]\n\n"
            "The agent of a Godwit store, for devices. Commands:\n\n");
    for (size_t i = 0; i < COMMANDS; i++) {
        fprintf(out, "  %-8s%-27s%s\n", commands[i].name, commands[i].usage,
                commands[i].summary);
    }
    fprintf(out,
            "\nLevel: %s; %s for kept recordings; %s for updates and parcels;\n"
            "%s for changing to another store.\n",
            feature_level_name(FEATURE_DEVICES),
            feature_level_name(FEATURE_KEPT),
            feature_level_name(FEATURE_UPDATES),
            feature_level_name(FEATURE_DEVICES_ACROSS));
    config_help(agent_current_options(), &b);
    fprintf(out,
            "\nOptions:\n\n%s\n`godwit-edge --version` prints the "
            "version.\n",
            b.data != NULL ? (char *)b.data : "");
    buf_free(&b);
}

static void print_man(void)
{
    struct buf b = {0};

    buf_str(&b, ".TH GODWIT-EDGE 1 \"\" \"godwit-edge " GODWIT_VERSION
                "\" \"User Commands\"\n"
                ".SH NAME\ngodwit-edge \\- agent of a Godwit store, for "
                "devices\n"
                ".SH SYNOPSIS\n.B godwit\\-edge\n.I COMMAND\n"
                "[\\fIoptions\\fR]\n"
                ".SH DESCRIPTION\n"
                "Accepts objects over a local S3\\-like HTTP API, seals them "
                "to the owner's key before\n"
                "the first write to the disk, keeps them through power cuts "
                "and delivers them.\n"
                ".SH COMMANDS\n");
    for (size_t i = 0; i < COMMANDS; i++) {
        buf_printf(&b, ".TP\n.B \"%s ", commands[i].name);
        for (const char *p = commands[i].usage; *p != '\0'; p++) {
            buf_str(&b, *p == '-' ? "\\-" : (char[]){*p, '\0'});
        }
        buf_printf(&b, "\"\n%s\n", commands[i].summary);
    }
    buf_str(&b, ".SH OPTIONS\n");
    config_man(agent_current_options(), &b);
    buf_str(&b,
            ".SH EXIT STATUS\n"
            "0 on success, 1 on failure, 2 on a usage error.\n"
            ".SH FILES\n"
            ".TP\n"
            ".I /etc/godwit/edge.conf\n"
            "The settings that the service reads with \\-\\-config.\n"
            ".TP\n"
            ".I DATA/socket\n"
            "The socket through which the other commands reach the running "
            "agent.\n");
    fwrite(b.data, 1, b.len, stdout);
    buf_free(&b);
}

static void warn_of_names(const char *setting, const struct config_list *names)
{
    for (size_t i = 0; i < names->count; i++) {
        const char *slip = config_slips_in_name(names->items[i]);

        if (slip != NULL) {
            log_line(LOG_WARN, "a name is probably mistyped", "setting",
                     setting, "name", names->items[i], "why", slip, NULL);
        }
    }
}

static int run_command(const struct command *cmd, int argc, char **argv)
{
    struct agent_config c = {0};
    struct err err = {{0}};
    enum log_level level = LOG_INFO;
    char *own[3] = {NULL}; /* its arguments, and what its own options give */
    struct buf query = {0};
    int rest = 0;
    int code = 0;

    if (cmd->run == cmd_trigger) {
        own_options_of_trigger(&argc, argv, &query);
        own[0] = (char *)query.data;
    } else if (cmd->run == cmd_put) {
        code = own_options_of_put(&argc, argv, &query, &err);
        own[2] = (char *)query.data;
    }
    for (int i = 0; i < argc && strcmp(cmd->name, "status") == 0; i++) {
        if (strcmp(argv[i], "--json") == 0) {
            own[0] = argv[i];
            memmove(argv + i, argv + i + 1,
                    (size_t)(argc - i) * sizeof argv[0]);
            argc--;
            break;
        }
    }
    code = code == 0 ? flags_read(&c, argc, argv, &rest, &err) : code;
    warn_of_names("redact-metadata", &c.redact_metadata);
    warn_of_names("reveal-subject", &c.reveal_subject);
    if (code == 0 && !log_level_parse(c.log_level, &level)) {
        code = err_set(&err, ERR_BAD_INPUT,
                       "--log-level \"%s\": must be error, warn, info or debug",
                       c.log_level);
    }
    for (int i = 0; code == 0 && i < rest; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            print_help(stdout);
            config_free(agent_table, &c);
            buf_free(&query);
            return OK;
        }
    }
    if (code == 0 && (rest < cmd->args_min || rest > cmd->args_max)) {
        code = err_set(&err, ERR_BAD_INPUT, "usage: godwit-edge %s %s",
                       cmd->name, cmd->usage);
    }
    if (code == 0) {
        log_set_level(level);
        for (int i = 0; i < rest; i++) {
            own[i] = argv[i];
        }
        code = cmd->run(&c, own, &err);
    }
    config_free(agent_table, &c);
    buf_free(&query);
    if (code != 0) {
        fprintf(stderr, "godwit-edge: %s\n", err.text);
    }
    return code == 0 ? OK : code == ERR_BAD_INPUT ? USAGE : FAILED;
}

int main(int argc, char **argv)
{
    const char *name = argc > 1 ? argv[1] : "";

    special_begin();
    local_zone_adopt("/etc/TZ", "/etc/localtime");
    if (strcmp(name, "--version") == 0 || strcmp(name, "version") == 0) {
        printf("godwit-edge %s (commit %s)\n", GODWIT_VERSION, GODWIT_COMMIT);
        return OK;
    }
    if (strcmp(name, "--help") == 0 || strcmp(name, "-h") == 0 ||
        strcmp(name, "help") == 0) {
        print_help(stdout);
        return OK;
    }
    if (strcmp(name, "man") == 0) {
        print_man();
        return OK;
    }
    for (size_t i = 0; i < COMMANDS; i++) {
        if (strcmp(commands[i].name, name) == 0) {
            arguments = mem_dup(argv, (size_t)(argc + 1) * sizeof argv[0]);
            return run_command(&commands[i], argc - 2, argv + 2);
        }
    }
    if (*name != '\0') {
        fprintf(stderr, "godwit-edge: unknown command \"%s\"\n", name);
    }
    print_help(stderr);
    return USAGE;
}
