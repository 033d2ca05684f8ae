#include "store/events/minio_hooks.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_mend.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/rng.h"
#include "base/text.h"
#include "meta/command/revision.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/events/command_event.h"
#include "meta/tables/events/command_task.h"
#include "meta/tables/events/meta_event.h"
#include "store/documents/s3_attrs.h"
#include "store/events/event_record.h"
#include "store/events/event_sender.h"
#include "store/keys/secret.h"
#include "store/options.h"
#include "store/store.h"

#define PREFIX "MINIO_NOTIFY_WEBHOOK_"
#define ENABLE PREFIX "ENABLE"
#define UNUSABLE "a webhook cannot be used"
#define SECRET_BYTES 24
#define NO_TYPE "binary/octet-stream"
#define USER_META "x-amz-meta-"

/* ---- variables ---- */

/* Removes the variable, and returns its value or "". The caller frees that.
 * @suffix is "" for the default webhook, and otherwise "_NAME". */
static char *take(const char *setting, const char *suffix)
{
    char *name = mem_printf(PREFIX "%s%s", setting, suffix);
    const char *value = getenv(name);
    char *copy = mem_strdup(value != NULL ? value : "");

    unsetenv(name);
    free(name);
    return copy;
}

/* MinIO sends one word as a bearer token, two as they are, and no more. */
static char *authorization_of(const char *token)
{
    size_t words = 0;

    for (const char *p = token; *p != '\0'; p++) {
        words += *p != ' ' && (p == token || p[-1] == ' ');
    }
    if (words == 1) {
        return mem_printf("Bearer %s", token);
    }
    return words == 2 ? mem_strdup(token) : NULL;
}

/* No value is shown, because URLs and tokens are secrets. */
static bool is_usable(const struct minio_hook *hook, const char *token,
                      const char *suffix)
{
    if (!name_is_plain(hook->name, "-_", META_EVENT_NAME_MAX)) {
        log_errf(LOG_ERROR, UNUSABLE,
                 ENABLE "%s: a name has 1 to %d letters, digits, - or _",
                 suffix, META_EVENT_NAME_MAX);
    } else if (strlen(hook->url) + strlen(MINIO_HOOKS_MARK) >
                   META_EVENT_URL_MAX ||
               event_url_check(hook->url, &(struct err){{0}}) != 0) {
        log_errf(LOG_ERROR, UNUSABLE,
                 PREFIX
                 "ENDPOINT%s: must be a URL such as http://HOST:PORT/PATH, "
                 "without a user or a fragment",
                 suffix);
    } else if (text_has_control(token, strlen(token))) {
        log_errf(LOG_ERROR, UNUSABLE,
                 PREFIX "AUTH_TOKEN%s: has a control character", suffix);
    } else {
        return true;
    }
    return false;
}

/* The queue is always durable, so it need not be as short as MinIO's. */
static uint64_t take_room(const char *suffix)
{
    char *text = take("QUEUE_LIMIT", suffix);
    uint64_t room = 0;

    if (text[0] != '\0' && !text_u64(text, &room)) {
        log_errf(LOG_WARN, "this setting is ignored",
                 PREFIX "QUEUE_LIMIT%s, which is no number", suffix);
    }
    free(text);
    room = room > EVENT_ROOM ? room : EVENT_ROOM;
    return room < EVENT_ROOM_MAX ? room : EVENT_ROOM_MAX;
}

static void take_hook(struct minio_habits *out, const char *suffix)
{
    char *token = take("AUTH_TOKEN", suffix);
    struct minio_hook hook = {
        .name = mem_strdup(suffix[0] != '\0' ? suffix + 1 : "_"),
        .url = take("ENDPOINT", suffix),
        .room = take_room(suffix)};

    free(take("ENABLE", suffix));
    free(take("QUEUE_DIR", suffix));
    if (is_usable(&hook, token, suffix)) {
        hook.authorization = authorization_of(token);
        out->hooks = array_grow(out->hooks, out->hook_count, sizeof hook);
        out->hooks[out->hook_count++] = hook;
    } else {
        free(hook.name);
        free(hook.url);
    }
    free(token);
}

/* Returns the suffix of an enabled webhook, or NULL. The caller frees it. */
static char *find_enabled(void)
{
    for (char **v = environ; *v != NULL; v++) {
        const char *suffix, *value = strchr(*v, '=');
        if (value == NULL || !text_starts(*v, ENABLE)) {
            continue;
        }
        suffix = *v + strlen(ENABLE);
        if ((suffix == value || suffix[0] == '_') &&
            names_have_any_case(STRINGS("on", "true", "t", "1", "enabled"),
                                value + 1)) {
            return mem_strndup(suffix, (size_t)(value - suffix));
        }
    }
    return NULL;
}

void minio_hooks_take(struct minio_habits *out)
{
    for (char *suffix; (suffix = find_enabled()) != NULL; free(suffix)) {
        take_hook(out, suffix);
    }
}

/* ---- targets ---- */

bool minio_hooks_owns(const char *url)
{
    return text_ends(url, MINIO_HOOKS_MARK);
}

/* The catalogue wants a secret, though MinIO's receivers check no signature. */
static int put_target(struct store *store, const struct minio_hook *hook,
                      const char *url, struct revision read, struct err *err)
{
    struct buf command = {};
    uint8_t random[SECRET_BYTES];
    char drawn[2 * SECRET_BYTES + 1];
    struct secret stored;
    int rc;

    rng_bytes(random, sizeof random);
    rc = secret_store(store, META_SECRET_OF_TARGET, hook->name,
                      text_hex(random, sizeof random, drawn), &stored, err);
    if (rc != 0) {
        return rc;
    }
    COMMAND(&command, EVENT_TARGET, .name = bytes_of(hook->name),
            .url = bytes_of(url), .secret = bytes_of(stored.text),
            .room = hook->room, .time_ms = store_date_ms(store));
    revision_add(&command, meta_format(store->meta), read);
    return propose_and_free(store->meta, &command, err);
}

/* @old is the stored target of that name, or NULL. */
static int store_hook(struct store *store, const struct minio_hook *hook,
                      const struct meta_event_target *old, struct err *err)
{
    char *url;
    int rc = 0;

    if (old != NULL && !minio_hooks_owns(old->url)) {
        log_errf(LOG_WARN, "this setting is ignored",
                 PREFIX "* of the target %s, because a stored one has its name",
                 hook->name);
        return 0;
    }
    url = mem_printf("%s" MINIO_HOOKS_MARK, hook->url);
    if (old == NULL || strcmp(old->url, url) != 0 || old->room != hook->room) {
        rc = put_target(store, hook, url, meta_event_target_revision(old), err);
    }
    /* In MinIO, whoever may set a bucket's rules may use every target. */
    if (rc == 0 && (old == NULL || old->users == NULL)) {
        rc = PROPOSE(store->meta, err, TARGET_USERS,
                     .target = bytes_of(hook->name), .users = bytes_of("*"));
    }
    free(url);
    return rc;
}

static int store_one(struct store *store, const struct minio_hook *hook,
                     struct err *err)
{
    struct meta_event_target *list = NULL;
    const struct meta_event_target *old = NULL;
    size_t count = 0;
    int rc = meta_event_targets(store->meta, &list, &count, err);

    for (size_t i = 0; i < count; i++) {
        old = strcmp(list[i].name, hook->name) == 0 ? &list[i] : old;
    }
    if (rc == 0) {
        rc = store_hook(store, hook, old, err);
    }
    meta_event_targets_free(list, count);
    return rc;
}

void minio_hooks_store(struct store *store)
{
    const struct minio_habits *minio = &store->options->minio;

    for (size_t i = 0; i < minio->hook_count; i++) {
        struct err err = {{0}};
        if (REVISION_RETRY(&err, store_one(store, &minio->hooks[i], &err)) !=
            0) {
            log_errf(LOG_ERROR, UNUSABLE, PREFIX "* of the target %s: %s",
                     minio->hooks[i].name, err.text);
        }
    }
}

int minio_hooks_find(const struct store *store, const char *name,
                     const struct minio_hook **out, struct err *err)
{
    const struct minio_habits *minio = &store->options->minio;

    for (size_t i = 0; i < minio->hook_count; i++) {
        if (strcmp(minio->hooks[i].name, name) == 0) {
            *out = &minio->hooks[i];
            return 0;
        }
    }
    return err_set(err, ERR_UNAVAILABLE,
                   "its variables " PREFIX
                   "* are gone; set them again, or replace it with godwit "
                   "event target add");
}

/* ---- messages ---- */

/* As Go's url.QueryEscape: a slash is escaped, and a blank is a plus. */
static void put_key(struct json_writer *w, const struct command_bytes *key)
{
    struct buf escaped = {0};

    buf_reserve(&escaped, key->len);
    for (size_t i = 0; i < key->len; i++) {
        if (key->p[i] == ' ') {
            buf_char(&escaped, '+');
        } else {
            text_uri_encode(&escaped, &key->p[i], 1, false);
        }
    }
    json_write_text(w, "key", (const char *)escaped.data);
    buf_free(&escaped);
}

/* MinIO capitalizes the words in the names of a user's metadata only. */
static bool put_attribute(void *writer, const char *name, const char *value)
{
    char *shown = mem_strdup(name);
    bool is_users = text_starts(name, USER_META);

    for (char *p = shown; is_users && *p != '\0'; p++) {
        if (p == shown || p[-1] == '-') {
            *p = (char)toupper((unsigned char)*p);
        }
    }
    if (is_users || text_starts(name, "content-") ||
        names_have(STRINGS("cache-control", "expires"), name)) {
        json_write_text(writer, shown, value);
    }
    free(shown);
    return true;
}

/* An event does not hold the metadata, so that an erasure leaves none behind.
 * It is missing if the object has been replaced or deleted since. */
static void put_metadata(struct json_writer *w, struct store *store,
                         const struct event *e)
{
    char *bucket = mem_strndup((const char *)e->bucket.p, e->bucket.len);
    char *key = mem_strndup((const char *)e->key.p, e->key.len);
    struct meta_object o = {.attrs = NULL};
    uint64_t which = e->version != 0 ? e->version : META_VERSION_CURRENT;

    if (meta_version_get(store->meta, bucket, key, which, false, &o,
                         &(struct err){{0}}) == 0 &&
        !o.is_marker && strlen(o.etag) == e->etag.len &&
        memcmp(o.etag, e->etag.p, e->etag.len) == 0) {
        char *type = s3_attrs_get(o.attrs, o.attrs_len, "content-type");
        json_write_text(w, "contentType", type != NULL ? type : NO_TYPE);
        json_write_object(w, "userMetadata");
        s3_attrs_each(o.attrs, o.attrs_len, put_attribute, w);
        if (type == NULL) {
            json_write_text(w, "content-type", NO_TYPE);
        }
        json_write_end(w);
        free(type);
    }
    meta_object_free(&o);
    free(bucket);
    free(key);
}

static void put_object(struct json_writer *w, struct store *store,
                       const struct event *e, uint64_t number)
{
    json_write_object(w, "object");
    put_key(w, &e->key);
    if (event_has_bytes(e->type)) {
        json_write_u64(w, "size", e->size_bytes);
        event_put_text(w, "eTag", &e->etag);
        put_metadata(w, store, e);
    }
    event_put_version(w, e);
    event_put_sequencer(w, e, number);
    json_write_end(w);
}

/* The row of a user in root's account has a slash before the user's name. */
static void put_principal(struct json_writer *w, const struct event *e)
{
    struct command_bytes name = e->user;

    if (name.len > 0 && name.p[0] == '/') {
        name.p++;
        name.len--;
    }
    event_put_text(w, "principalId", &name);
}

static void put_identity(struct json_writer *w, const char *name,
                         const struct event *e)
{
    json_write_object(w, name);
    put_principal(w, e);
    json_write_end(w);
}

static void put_request(struct json_writer *w, const struct event *e,
                        const char *region)
{
    put_identity(w, "userIdentity", e);
    json_write_object(w, "requestParameters");
    put_principal(w, e);
    json_write_text(w, "region", region);
    event_put_text(w, "sourceIPAddress", &e->address);
    json_write_end(w);
    json_write_object(w, "responseElements");
    event_put_text(w, "x-amz-id-2", &e->request);
    event_put_text(w, "x-amz-request-id", &e->request);
    json_write_end(w);
    json_write_object(w, "source");
    event_put_text(w, "host", &e->address);
    json_write_text(w, "port", "");
    json_write_text(w, "userAgent", "");
    json_write_end(w);
}

bool minio_hooks_message(struct store *store, const struct meta_event *event,
                         struct buf *body)
{
    const char *region = store->options->region != NULL ? store->region : "";
    char time[TEXT_TIME_MAX];
    struct json_writer w;
    struct event e;

    if (!event_read(event->content, event->len, &e) || e.type == EVENT_TEST) {
        return false;
    }
    w = json_write_start(body);
    json_write_textf(&w, "EventName", "s3:%s", event_name(e.type));
    json_write_textf(&w, "Key", "%.*s/%.*s", (int)e.bucket.len, e.bucket.p,
                     (int)e.key.len, e.key.p);
    json_write_array(&w, "Records");
    json_write_object(&w, NULL);
    json_write_text(&w, "eventVersion", "2.0");
    json_write_text(&w, "eventSource", "minio:s3");
    json_write_text(&w, "awsRegion", region);
    json_write_text(&w, "eventTime", text_iso8601(e.time_ms, time));
    json_write_textf(&w, "eventName", "s3:%s", event_name(e.type));
    put_request(&w, &e, region);
    json_write_object(&w, "s3");
    json_write_text(&w, "s3SchemaVersion", "1.0");
    json_write_text(&w, "configurationId", "Config");
    json_write_object(&w, "bucket");
    event_put_text(&w, "name", &e.bucket);
    put_identity(&w, "ownerIdentity", &e);
    json_write_textf(&w, "arn", "arn:aws:s3:::%.*s", (int)e.bucket.len,
                     e.bucket.p);
    json_write_end(&w);
    put_object(&w, store, &e, event->number);
    json_write_finish(&w);
    json_mend(body);
    return true;
}
