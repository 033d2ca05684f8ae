/* Targets of events below /-/: GET, POST and DELETE of /-/events, and of
 * /-/events/refused for the events that a target has refused. */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/rng.h"
#include "base/text.h"
#include "events/broker_url.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/command/revision.h"
#include "meta/tables/events/command_event.h"
#include "meta/tables/events/command_refused.h"
#include "meta/tables/events/command_task.h"
#include "meta/tables/events/meta_event.h"
#include "store/events/event_erased.h"
#include "store/events/event_password.h"
#include "store/events/event_process.h"
#include "store/events/event_sender.h"
#include "store/events/minio_hooks.h"
#include "store/keys/secret.h"
#include "store/store.h"

#define LISTED_MAX 1000 /* refused events in one reply */
#define SECRET_BYTES 24 /* of one that is drawn */

static void show(struct json_writer *w, const struct meta_event_target *t)
{
    json_write_object(w, NULL);
    json_write_text(w, "name", t->name);
    json_write_text(w, "url", t->url);
    json_write_u64(w, "created_ms", t->created_ms);
    json_write_u64(w, "room", t->room);
    json_write_u64(w, "waiting", t->waiting + t->held + t->retrying);
    json_write_u64(w, "refused", t->refused);
    json_write_u64(w, "held", t->held);
    if (t->users != NULL) {
        json_write_text(w, "users", t->users);
    }
    json_write_u64(w, "sent", t->sent);
    json_write_u64(w, "lost", t->lost);
    json_write_u64(w, "sent_ms", t->sent_ms);
    json_write_text(w, "trouble", t->trouble);
    json_write_u64(w, "trouble_ms", t->trouble_ms);
    json_write_end(w);
}

int admin_events(struct request *r, struct err *err)
{
    struct meta_event_target *list = NULL;
    size_t count = 0;
    int rc = meta_event_targets(r->store->meta, &list, &count, err);

    json_write_array(r->json, "targets");
    for (size_t i = 0; i < count; i++) {
        show(r->json, &list[i]);
    }
    meta_event_targets_free(list, count);
    return rc;
}

/* A name stands at the end of an ARN. */
static int check_name(const char *name, struct err *err)
{
    return name_is_plain(name, "-_", META_EVENT_NAME_MAX)
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "name: must have 1 to %d letters, digits, hyphens or "
                         "underscores",
                         META_EVENT_NAME_MAX);
}

/* What is asked for; borrowed from the request's body. */
struct asked {
    struct revision read; /* of the target that is replaced */
    bool is_outdated;
    const char *name, *url;
    const char *secret;   /* NULL: none is said */
    const char *password; /* NULL if none is given */
    const char *users;    /* NULL if none are given */
    uint64_t room;
    bool is_broker;
    struct broker_url broker; /* the parsed URL of a broker; owned */
};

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

static int check_url(struct asked *a, struct err *err)
{
    int rc;

    if (a->url[0] == '\0' || strlen(a->url) > META_EVENT_URL_MAX) {
        return err_set(
            err, ERR_BAD_INPUT,
            "url: must be https://HOST/PATH or a broker's URL, of at "
            "most %d bytes",
            META_EVENT_URL_MAX);
    }
    a->is_broker = broker_url_is_broker(a->url);
    rc = a->is_broker ? check_broker(a, err) : check_endpoint(a, err);
    return rc == 0 ? 0 : ERR_BAD_INPUT;
}

static int check_users(const char *users, struct err *err)
{
    if (strlen(users) > META_TARGET_USERS_MAX || strchr(users, ' ') != NULL) {
        return err_set(
            err, ERR_BAD_INPUT,
            "users: must be names that are separated by commas, without "
            "spaces, of at most %d bytes in all",
            META_TARGET_USERS_MAX);
    }
    return 0;
}

static int read_asked(struct request *r, struct asked *a, struct err *err)
{
    *a = (struct asked){.name = admin_member_text(r, "name", ""),
                        .url = admin_member_text(r, "url", ""),
                        .secret = admin_member_text(r, "secret", NULL),
                        .password = admin_member_text(r, "password", NULL),
                        .users = admin_member_text(r, "users", NULL)};
    if (check_name(a->name, err) != 0 ||
        (a->users != NULL && check_users(a->users, err) != 0)) {
        return ERR_BAD_INPUT;
    }
    return check_url(a, err);
}

static int propose(struct request *r, struct asked *a, const char *secret,
                   struct err *err)
{
    buf_wipe(&r->command);
    COMMAND(&r->command, EVENT_TARGET, .name = bytes_of(a->name),
            .url = bytes_of(a->url), .secret = bytes_of(secret),
            .room = a->room, .time_ms = r->time_ms);
    revision_add(&r->command, meta_format(r->store->meta), a->read);
    int rc = request_propose_wait(r, NULL, err);

    a->is_outdated = rc == ERR_PRECONDITION;
    return rc;
}

/* Stores an HTTP target, which replaces @old unless that is NULL. If it needs a
 * new secret, that is written to @drawn. */
static int put_endpoint(struct request *r, struct asked *a,
                        const struct meta_event_target *old, char *drawn,
                        struct err *err)
{
    const char *secret = a->secret;
    uint8_t random[SECRET_BYTES];
    struct secret stored;
    int rc;

    /* Nobody was told the secret of a target that MinIO's variables made. */
    if (secret == NULL && old != NULL && !broker_url_is_broker(old->url) &&
        !minio_hooks_owns(old->url)) {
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
static int put_broker(struct request *r, struct asked *a,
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

static int store_target(struct request *r, struct asked *a, char *drawn,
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
    a->read = meta_event_target_revision(old);
    a->room = admin_member_number(r, "room");
    if (a->room == 0) {
        a->room = old != nullptr ? old->room : EVENT_ROOM;
    }
    rc = a->is_broker ? put_broker(r, a, old, err)
                      : put_endpoint(r, a, old, drawn, err);
    if (rc == 0 && (a->users != NULL || old == NULL)) {
        buf_wipe(&r->command);
        COMMAND(&r->command, TARGET_USERS, .target = bytes_of(a->name),
                .users = bytes_of(a->users != NULL ? a->users : ""));
        rc = request_propose_wait(r, NULL, err);
    }
    meta_event_targets_free(list, count);
    return rc;
}

/* Without a secret a target that is there keeps its own, and a new one gets
 * one, which is told once. */
int admin_event_target(struct request *r, struct err *err)
{
    struct asked a;
    char drawn[2 * SECRET_BYTES + 1] = "";
    int rc = read_asked(r, &a, err);
    const bool is_valid = rc == 0;

    for (unsigned i = 0;
         is_valid && revision_retry_if(i, a.is_outdated, &rc, err); i++) {
        a.is_outdated = false;
        drawn[0] = '\0';
        rc = store_target(r, &a, drawn, err);
    }
    if (rc == 0) {
        json_write_text(r->json, "name", a.name);
        json_write_text(r->json, "secret", drawn);
    } else if (rc == ERR_LIMIT) {
        rc = admin_refuse(r, S3_PreconditionFailed,
                          "the limit of %d targets is reached",
                          META_EVENT_TARGETS_MAX);
    }
    buf_wipe(&r->command);
    mem_wipe(drawn, sizeof drawn);
    broker_url_free(&a.broker);
    return rc;
}

int admin_event_target_remove(struct request *r, struct err *err)
{
    const char *name = admin_param_text(r, "name");
    int rc = check_name(name, err);

    if (rc == 0) {
        COMMAND(&r->command, EVENT_TARGET_REMOVE, .name = bytes_of(name));
        rc = request_propose_wait(r, NULL, err);
    }
    if (rc == ERR_PRECONDITION) {
        err_set(err, rc, "%s: a bucket still sends events to this target",
                name);
    } else if (rc == ERR_NOT_FOUND) {
        err_set(err, rc, "%s: there is no such target", name);
    }
    return admin_show_error(r, rc, err);
}

/* ---- refused events ---- */

/* Gets how many refused events the target @name has. */
static int count_refused(struct request *r, const char *name, uint64_t *out,
                         struct err *err)
{
    struct meta_event_target *list = NULL;
    size_t count = 0;
    bool found = false;
    int rc = check_name(name, err);

    rc = rc == 0 ? meta_event_targets(r->store->meta, &list, &count, err) : rc;
    for (size_t i = 0; i < count && !found; i++) {
        found = strcmp(list[i].name, name) == 0;
        *out = list[i].refused;
    }
    meta_event_targets_free(list, count);
    return rc != 0 || found ? rc
                            : admin_refuse(r, S3_NotFound,
                                           "%s: there is no such target", name);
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
static void show_refused(struct json_writer *w, const struct refusal *r,
                         const struct event_object *o)
{
    json_write_object(w, NULL);
    json_write_textf(w, "id", META_REFUSED_ID, r->partition,
                     (unsigned long long)r->number);
    if (o->key != NULL) {
        json_write_text(w, "event", event_name(r->type));
        json_write_u64(w, "time_ms", o->time_ms);
        json_write_text(w, "bucket", o->bucket);
    }
    if (o->key != NULL && !o->erased) {
        json_write_text(w, "key", o->key);
    }
    json_write_bool(w, "erased", o->erased);
    json_write_u64(w, "refused_ms", r->time_ms);
    json_write_text(w, "reason",
                    o->erased ? "the target refused it" : r->reason);
    json_write_end(w);
}

static bool parse_refused_id(const char *id, uint64_t *partition,
                             uint64_t *number)
{
    const char *dash = strchr(id, '-');

    return dash != NULL && text_u64_n(id, (size_t)(dash - id), partition) &&
           text_u64(dash + 1, number) && *number > 0 && *number < INT64_MAX;
}

/* Writes the page that follows the event @after of @partition. */
static int put_refused(struct meta *m, const char *name, unsigned partition,
                       uint64_t after, struct json_writer *w, struct err *err)
{
    struct listing *l = mem_alloc(sizeof *l);
    int rc = 0;

    for (l->partition = partition; rc == 0 && l->partition < meta_partitions(m);
         l->partition++) {
        rc = meta_refused_events(meta_partition(m, l->partition), name,
                                 l->partition == partition ? after + 1 : 0,
                                 LISTED_MAX - l->count, add_refused, l, err);
    }
    if (l->count == LISTED_MAX) {
        const struct refusal *last = &l->refusals[LISTED_MAX - 1];

        json_write_textf(w, "next", META_REFUSED_ID, last->partition,
                         (unsigned long long)last->number);
    }
    json_write_array(w, "refused");
    rc = rc == 0 ? event_find_erased(m, l->objects, l->count, err) : rc;
    for (size_t i = 0; i < l->count; i++) {
        show_refused(w, &l->refusals[i], &l->objects[i]);
        free(l->refusals[i].reason);
        free(l->objects[i].bucket);
        free(l->objects[i].key);
    }
    free(l);
    return rc;
}

int admin_events_refused(struct request *r, struct err *err)
{
    const char *name = admin_param_text(r, "name");
    const char *after = admin_param_text(r, "after");
    uint64_t total = 0, partition = 0, number = 0;
    int rc = count_refused(r, name, &total, err);

    if (rc != 0) {
        return rc;
    }
    if (after[0] != '\0' && (!parse_refused_id(after, &partition, &number) ||
                             partition >= meta_partitions(r->store->meta))) {
        return err_set(err, ERR_BAD_INPUT,
                       "after: expected the id of a refused event");
    }
    json_write_u64(r->json, "total", total);
    return put_refused(r->store->meta, name, (unsigned)partition, number,
                       r->json, err);
}

static void note_number(void *number, const struct meta_refused_event *e)
{
    *(uint64_t *)number = e->event.number;
}

/* Parses @id, and checks that @name has such an event. */
static int find_refused(struct request *r, const char *name, const char *id,
                        uint64_t *partition, uint64_t *number, struct err *err)
{
    uint64_t found = 0;
    int rc = 0;

    if (!parse_refused_id(id, partition, number)) {
        return err_set(err, ERR_BAD_INPUT,
                       "id: expected all, or an id from godwit event refused");
    }
    if (*partition < meta_partitions(r->store->meta)) {
        rc = meta_refused_events(
            meta_partition(r->store->meta, (unsigned)*partition), name, *number,
            1, note_number, &found, err);
    }
    return rc != 0 || found == *number
               ? rc
               : admin_refuse(r, S3_NotFound, "id: %s has no refused event %s",
                              name, id);
}

static int decide(struct request *r, enum command_type type, struct err *err)
{
    const char *name = admin_param_text(r, "name");
    const char *id = admin_param_text(r, "id");
    bool all = strcmp(id, "all") == 0;
    uint64_t total = 0, partition = 0, number = 0;
    int rc = count_refused(r, name, &total, err);

    if (rc == 0 && !all) {
        rc = find_refused(r, name, id, &partition, &number, err);
    }
    if (rc == 0 && total > 0) {
        command_encode(
            &r->command, type,
            &(struct command_event_retry){.target = bytes_of(name),
                                          .partition = (uint32_t)partition,
                                          .number = number,
                                          .time_ms = r->time_ms});
        rc = request_propose_wait(r, NULL, err);
    }
    json_write_u64(r->json, "events", all ? total : 1);
    return rc;
}

int admin_event_retry(struct request *r, struct err *err)
{
    return decide(r, COMMAND_EVENT_RETRY, err);
}

int admin_event_drop(struct request *r, struct err *err)
{
    return decide(r, COMMAND_EVENT_DROP, err);
}
