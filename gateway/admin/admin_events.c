/* Targets of events below /-/: GET, POST and DELETE of /-/events, and of
 * /-/events/refused for the events that a target has refused. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json.h"
#include "base/json_tree.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "events/broker_url.h"
#include "gateway/admin/admin.h"
#include "gateway/http/request.h"
#include "meta/command/command_event.h"
#include "meta/command/command_refused.h"
#include "meta/command/command_task.h"
#include "meta/read/meta_event.h"
#include "store/events/event_erased.h"
#include "store/events/event_password.h"
#include "store/events/event_process.h"
#include "store/events/event_sender.h"
#include "store/keys/secret.h"
#include "store/store.h"

#define ROOM 100000 /* events that may wait, when nothing is said */
#define ROOM_MAX 10000000
#define LISTED_MAX 1000 /* refused events in one reply */
#define SECRET_BYTES 24 /* of one that is drawn */

static void show(struct buf *b, const struct meta_event_target *t)
{
    buf_char(b, '{');
    put_json_member(b, "name", t->name, false);
    put_json_member(b, "url", t->url, false);
    put_json_u64(b, "created_ms", t->created_ms, false);
    put_json_u64(b, "room", t->room, false);
    put_json_u64(b, "waiting", t->waiting + t->held + t->retrying, false);
    put_json_u64(b, "refused", t->refused, false);
    put_json_u64(b, "held", t->held, false);
    if (t->users != NULL) {
        put_json_member(b, "users", t->users, false);
    }
    put_json_u64(b, "sent", t->sent, false);
    put_json_u64(b, "lost", t->lost, false);
    put_json_u64(b, "sent_ms", t->sent_ms, false);
    put_json_member(b, "trouble", t->trouble, false);
    put_json_u64(b, "trouble_ms", t->trouble_ms, true);
    buf_char(b, '}');
}

void admin_events(struct request *r)
{
    struct meta_event_target *list = NULL;
    struct err err = {{0}};
    size_t count = 0;
    int rc;

    if (!admin_is_ready(r)) {
        return;
    }
    rc = meta_event_targets(r->store->meta, &list, &count, &err);
    if (rc != 0) {
        reply_err(r, rc, &err);
        return;
    }
    reply_json(r);
    buf_str(&r->reply_body, "{\"targets\":[");
    for (size_t i = 0; i < count; i++) {
        buf_str(&r->reply_body, i > 0 ? "," : "");
        show(&r->reply_body, &list[i]);
    }
    buf_str(&r->reply_body, "]}\n");
    meta_event_targets_free(list, count);
}

/* As it stands at the end of an ARN. False: a reply was made. */
static bool check_name(struct request *r, const char *name)
{
    size_t len = name != NULL ? strlen(name) : 0;
    bool good = len > 0 && len <= META_EVENT_NAME_MAX;

    for (size_t i = 0; i < len; i++) {
        good = good && (isalnum((unsigned char)name[i]) || name[i] == '-' ||
                        name[i] == '_');
    }
    if (!good) {
        reply_error(
            r, S3_InvalidArgument,
            "name: must have 1 to %d letters, digits, hyphens or underscores",
            META_EVENT_NAME_MAX);
    }
    return good;
}

/* What is asked for; borrowed from @tree. */
struct asked {
    struct json_tree *tree;
    const char *name, *url;
    const char *secret;   /* NULL: none is said */
    const char *password; /* NULL if none is given */
    const char *users;    /* NULL if none are given */
    uint64_t room;
    bool is_broker;
    struct broker_url broker; /* the parsed URL of a broker; owned */
};

/* "": there is none. */
static const char *text_of(const struct json_node *root, const char *name)
{
    const struct json_node *n = json_tree_member(root, name);

    return n != NULL ? n->text : "";
}

/* Sets *@out to the string @name, or to NULL if there is no such member.
 * Returns false if an error reply was sent. */
static bool read_optional(struct request *r, const struct json_node *root,
                          const char *name, const char **out)
{
    const struct json_node *n = json_tree_member(root, name);

    if (n != NULL && n->kind != JSON_STRING && n->kind != JSON_NUMBER) {
        reply_error(r, S3_InvalidArgument, "%s: must be a string", name);
        return false;
    }
    *out = n != NULL ? n->text : NULL;
    return true;
}

static int check_broker(struct asked *a, struct err *err)
{
    int rc = broker_url_parse(a->url, &a->broker, err);

    if (rc == 0 && a->secret != NULL) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "secret: only messages to HTTP targets are signed; a "
                     "broker takes a password");
    }
    return rc == 0 ? event_process_check(a->broker.kind, err) : rc;
}

static int check_endpoint(const struct asked *a, struct err *err)
{
    return a->password != NULL
               ? err_set(err, ERR_BAD_INPUT,
                         "password: only a broker takes a password; messages "
                         "to an HTTP target are signed with a secret")
               : event_url_check(a->url, err);
}

static bool check_url(struct request *r, struct asked *a)
{
    struct err err = {{0}};

    if (a->url[0] == '\0' || strlen(a->url) > META_EVENT_URL_MAX) {
        reply_error(r, S3_InvalidArgument,
                    "url: must be https://HOST/PATH or a broker's URL, of at "
                    "most %d bytes",
                    META_EVENT_URL_MAX);
        return false;
    }
    a->is_broker = broker_url_is_broker(a->url);
    if ((a->is_broker ? check_broker(a, &err) : check_endpoint(a, &err)) != 0) {
        reply_error(r, S3_InvalidArgument, "%s", err.text);
        return false;
    }
    return true;
}

static bool check_secret(struct request *r, const char *secret)
{
    size_t len = strlen(secret);
    bool good = len >= META_EVENT_SECRET_MIN && len <= META_EVENT_SECRET_MAX;

    if (!good) {
        reply_error(r, S3_InvalidArgument, "secret: must have %d to %d bytes",
                    META_EVENT_SECRET_MIN, META_EVENT_SECRET_MAX);
    }
    return good;
}

static bool check_room(struct request *r, const char *text, uint64_t *out)
{
    *out = ROOM;
    if (text[0] != '\0' &&
        (!text_u64(text, out) || *out == 0 || *out > ROOM_MAX)) {
        reply_error(r, S3_InvalidArgument,
                    "room: the queue size must be 1 to %d events", ROOM_MAX);
        return false;
    }
    return true;
}

static bool check_users(struct request *r, const char *users)
{
    if (strlen(users) > META_TARGET_USERS_MAX || strchr(users, ' ') != NULL) {
        reply_error(
            r, S3_InvalidArgument,
            "users: must be names that are separated by commas, without "
            "spaces, of at most %d bytes in all",
            META_TARGET_USERS_MAX);
        return false;
    }
    if (meta_format(r->store->meta) < META_FORMAT_TASKS) {
        reply_error(r, S3_PreconditionFailed,
                    "users: upgrade all servers of the cluster first");
        return false;
    }
    return true;
}

/* The body: {"name", "url", "secret", "password", "users", "room"}. Returns
 * false if an error reply was sent. */
static bool read_asked(struct request *r, struct asked *a)
{
    const struct json_node *root;
    struct err err = {{0}};

    *a = (struct asked){.tree = NULL};
    if (json_tree_read(r->document.data, r->document.len, &a->tree, &err) !=
        0) {
        reply_error(r, S3_InvalidArgument, "%s", err.text);
        return false;
    }
    root = json_tree_root(a->tree);
    a->name = text_of(root, "name");
    a->url = text_of(root, "url");
    return check_name(r, a->name) &&
           read_optional(r, root, "secret", &a->secret) &&
           read_optional(r, root, "password", &a->password) &&
           read_optional(r, root, "users", &a->users) &&
           (a->users == NULL || check_users(r, a->users)) && check_url(r, a) &&
           (a->secret == NULL || check_secret(r, a->secret)) &&
           check_room(r, text_of(root, "room"), &a->room);
}

static int propose(struct request *r, const struct asked *a, const char *secret,
                   struct err *err)
{
    buf_wipe(&r->command);
    COMMAND(&r->command, EVENT_TARGET, .name = bytes_of(a->name),
            .url = bytes_of(a->url), .secret = bytes_of(secret),
            .room = a->room, .time_ms = r->time_ms);
    return request_propose_wait(r, NULL, err);
}

/* Stores an HTTP target, which replaces @old unless that is NULL. If it needs a
 * new secret, that is written to @drawn. */
static int put_endpoint(struct request *r, const struct asked *a,
                        const struct meta_event_target *old, char *drawn,
                        struct err *err)
{
    const char *secret = a->secret;
    uint8_t random[SECRET_BYTES];
    struct secret stored;
    int rc;

    if (secret == NULL && old != NULL && !broker_url_is_broker(old->url)) {
        return propose(r, a, old->secret, err);
    }
    if (secret == NULL) {
        rng_bytes(random, sizeof random);
        secret = text_hex(random, sizeof random, drawn);
    }
    rc = secret_store(r->store, META_SECRET_OF_TARGET, a->name, secret, &stored,
                      err);
    rc = rc == 0 ? propose(r, a, stored.text, err) : rc;
    mem_wipe(&stored, sizeof stored);
    return rc;
}

/* Returns true if @old has a password, for the same scheme, user and hosts. */
static bool keeps_password(const struct meta_event_target *old,
                           const struct broker_url *url)
{
    struct broker_url was;
    bool same;

    if (old == NULL || strcmp(old->secret, EVENT_PASSWORD_NONE) == 0 ||
        broker_url_parse(old->url, &was, NULL) != 0) {
        return false;
    }
    same = strcmp(was.login, url->login) == 0;
    broker_url_free(&was);
    return same;
}

/* Stores a broker target, which replaces @old unless that is NULL. */
static int put_broker(struct request *r, const struct asked *a,
                      const struct meta_event_target *old, struct err *err)
{
    const char *password = a->password != NULL ? a->password : "";
    char *secret = NULL;
    int rc;

    if (a->password == NULL && keeps_password(old, &a->broker)) {
        return propose(r, a, old->secret, err);
    }
    rc = broker_url_check_login(&a->broker, password[0] != '\0', err);
    if (rc == 0) {
        rc = event_password_seal(r->store, &a->broker, password, &secret, err);
    }
    if (rc != 0) { /* so that the reply gives the reason */
        return rc == ERR_BAD_INPUT ? rc : ERR_UNAVAILABLE;
    }
    rc = propose(r, a, secret, err);
    free(secret);
    return rc;
}

static int store_target(struct request *r, const struct asked *a, char *drawn,
                        struct err *err)
{
    struct meta_event_target *list = NULL;
    const struct meta_event_target *old = NULL;
    size_t count = 0;
    int rc = meta_event_targets(r->store->meta, &list, &count, err);

    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < count; i++) {
        old = strcmp(list[i].name, a->name) == 0 ? &list[i] : old;
    }
    rc = a->is_broker ? put_broker(r, a, old, err)
                      : put_endpoint(r, a, old, drawn, err);
    if (rc == 0 && (a->users != NULL || old == NULL) &&
        meta_format(r->store->meta) >= META_FORMAT_TASKS) {
        buf_wipe(&r->command);
        COMMAND(&r->command, TARGET_USERS, .target = bytes_of(a->name),
                .users = bytes_of(a->users != NULL ? a->users : ""));
        rc = request_propose_wait(r, NULL, err);
    }
    meta_event_targets_free(list, count);
    return rc;
}

static void put_target(struct request *r, const struct asked *a)
{
    char drawn[2 * SECRET_BYTES + 1] = "";
    struct err err = {{0}};
    int rc = store_target(r, a, drawn, &err);

    if (rc == ERR_LIMIT) {
        reply_error(r, S3_PreconditionFailed,
                    "the limit of %d targets is reached",
                    META_EVENT_TARGETS_MAX);
    } else if (rc != 0) {
        reply_err(r, rc, &err);
    } else {
        reply_json(r);
        buf_char(&r->reply_body, '{');
        put_json_member(&r->reply_body, "name", a->name, false);
        put_json_member(&r->reply_body, "secret", drawn, true);
        buf_str(&r->reply_body, "}\n");
    }
    buf_wipe(&r->command);
    mem_wipe(drawn, sizeof drawn);
}

/* Without a secret a target that is there keeps its own, and a new one gets
 * one, which is told once. */
void admin_event_target(struct request *r)
{
    struct asked a;

    if (!admin_is_ready(r)) {
        return;
    }
    if (read_asked(r, &a)) {
        put_target(r, &a);
    }
    broker_url_free(&a.broker);
    json_tree_free(a.tree);
}

void admin_event_target_remove(struct request *r)
{
    const char *name = request_param(r, "name");
    struct err err = {{0}};
    int rc;

    if (!admin_is_ready(r) || !check_name(r, name)) {
        return;
    }
    COMMAND(&r->command, EVENT_TARGET_REMOVE, .name = bytes_of(name));
    rc = request_propose_wait(r, NULL, &err);
    if (rc == ERR_PRECONDITION) {
        reply_error(r, S3_PreconditionFailed,
                    "%s: a bucket still sends events to this target", name);
    } else if (rc == ERR_NOT_FOUND) {
        reply_error(r, S3_NotFound, "%s: there is no such target", name);
    } else if (rc != 0) {
        reply_err(r, rc, &err);
    } else {
        reply_json(r);
        buf_str(&r->reply_body, "{}\n");
    }
}

/* ---- refused events ---- */

/* Gets how many refused events the target @name has. Returns false if an error
 * reply was sent. */
static bool count_refused(struct request *r, const char *name, uint64_t *out)
{
    struct meta_event_target *list = NULL;
    struct err err = {{0}};
    size_t count = 0;
    bool found = false;
    int rc;

    if (!admin_is_ready(r) || !check_name(r, name)) {
        return false;
    }
    rc = meta_event_targets(r->store->meta, &list, &count, &err);
    for (size_t i = 0; i < count && !found; i++) {
        found = strcmp(list[i].name, name) == 0;
        *out = list[i].refused;
    }
    meta_event_targets_free(list, count);
    if (rc != 0) {
        reply_err(r, rc, &err);
    } else if (!found) {
        reply_error(r, S3_NotFound, "%s: there is no such target", name);
    }
    return found;
}

struct listing {
    unsigned partition; /* that is being read */
    size_t count;
    struct refusal {
        unsigned partition;
        uint64_t number, time_ms;
        enum event_type type;
        char *reason;
    } refusals[LISTED_MAX];
    struct event_object objects[LISTED_MAX];
};

static void add_refused(void *arg, const struct meta_refused_event *refused)
{
    struct listing *l = arg;
    struct refusal *r = &l->refusals[l->count];
    struct event_object *o = &l->objects[l->count++];
    struct event e;

    *r = (struct refusal){.partition = l->partition,
                          .number = refused->event.number,
                          .time_ms = refused->time_ms,
                          .reason = mem_strdup(refused->reason)};
    if (event_read(refused->event.content, refused->event.len, &e)) {
        r->type = e.type;
        o->time_ms = e.time_ms;
        o->bucket = mem_strndup((const char *)e.bucket.p, e.bucket.len);
        o->key = mem_strndup((const char *)e.key.p, e.key.len);
    }
}

/* A broker's reason may quote the event, and so the name of an erased key. */
static void show_refused(struct buf *b, const struct refusal *r,
                         const struct event_object *o)
{
    buf_printf(b, "{\"id\":\"" META_REFUSED_ID "\",", r->partition,
               (unsigned long long)r->number);
    if (o->key != NULL) {
        put_json_member(b, "event", event_name(r->type), false);
        put_json_u64(b, "time_ms", o->time_ms, false);
        put_json_member(b, "bucket", o->bucket, false);
    }
    if (o->key != NULL && !o->erased) {
        put_json_member(b, "key", o->key, false);
    }
    put_json_bool(b, "erased", o->erased, false);
    put_json_u64(b, "refused_ms", r->time_ms, false);
    put_json_member(b, "reason",
                    o->erased ? "the target refused it" : r->reason, true);
    buf_char(b, '}');
}

static int put_refused(struct meta *m, const char *name, struct buf *out,
                       struct err *err)
{
    struct listing *l = mem_alloc(sizeof *l);
    int rc = 0;

    for (; rc == 0 && l->partition < meta_partitions(m); l->partition++) {
        rc = meta_refused_events(meta_partition(m, l->partition), name, 0,
                                 LISTED_MAX - l->count, add_refused, l, err);
    }
    rc = rc == 0 ? event_find_erased(m, l->objects, l->count, err) : rc;
    for (size_t i = 0; i < l->count; i++) {
        buf_str(out, i > 0 ? "," : "");
        show_refused(out, &l->refusals[i], &l->objects[i]);
        free(l->refusals[i].reason);
        free(l->objects[i].bucket);
        free(l->objects[i].key);
    }
    free(l);
    return rc;
}

void admin_events_refused(struct request *r)
{
    const char *name = request_param(r, "name");
    struct buf *out = &r->reply_body;
    struct err err = {{0}};
    uint64_t total = 0;
    int rc;

    if (!count_refused(r, name, &total)) {
        return;
    }
    buf_printf(out, "{\"total\":%llu,\"refused\":[", (unsigned long long)total);
    rc = put_refused(r->store->meta, name, out, &err);
    buf_str(out, "]}\n");
    if (rc != 0) {
        buf_clear(out);
        reply_err(r, rc, &err);
    } else {
        reply_json(r);
    }
}

static void note_number(void *number, const struct meta_refused_event *e)
{
    *(uint64_t *)number = e->event.number;
}

/* Parses @id, and checks that @name has such an event. Returns false if an
 * error reply was sent. */
static bool find_refused(struct request *r, const char *name, const char *id,
                         uint64_t *partition, uint64_t *number)
{
    const char *dash = strchr(id, '-');
    struct err err = {{0}};
    uint64_t found = 0;
    int rc = 0;

    if (dash == NULL || !text_u64_n(id, (size_t)(dash - id), partition) ||
        !text_u64(dash + 1, number) || *number == 0 || *number > INT64_MAX) {
        reply_error(r, S3_InvalidArgument,
                    "id: expected all, or an id from godwit event refused");
        return false;
    }
    if (*partition < meta_partitions(r->store->meta)) {
        rc = meta_refused_events(
            meta_partition(r->store->meta, (unsigned)*partition), name, *number,
            1, note_number, &found, &err);
    }
    if (rc != 0) {
        reply_err(r, rc, &err);
    } else if (found != *number) {
        reply_error(r, S3_NotFound, "id: %s has no refused event %s", name, id);
    }
    return rc == 0 && found == *number;
}

static void decide(struct request *r, enum command_type type)
{
    const char *name = request_param(r, "name"), *id = request_param(r, "id");
    bool all = id != NULL && strcmp(id, "all") == 0;
    uint64_t total = 0, partition = 0, number = 0;
    struct err err = {{0}};
    int rc = 0;

    if (!count_refused(r, name, &total) ||
        (!all &&
         !find_refused(r, name, id != NULL ? id : "", &partition, &number))) {
        return;
    }
    if (total > 0) {
        command_encode(
            &r->command, type,
            &(struct command_event_retry){.target = bytes_of(name),
                                          .partition = (uint32_t)partition,
                                          .number = number,
                                          .time_ms = r->time_ms});
        rc = request_propose_wait(r, NULL, &err);
    }
    if (rc != 0) {
        reply_err(r, rc, &err);
    } else {
        reply_json(r);
        buf_printf(&r->reply_body, "{\"events\":%llu}\n",
                   (unsigned long long)(all ? total : 1));
    }
}

void admin_event_retry(struct request *r)
{
    decide(r, COMMAND_EVENT_RETRY);
}

void admin_event_drop(struct request *r)
{
    decide(r, COMMAND_EVENT_DROP);
}
