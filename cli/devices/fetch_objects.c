/* Finds the objects of a request by their metadata. The request cannot name
 * them, because their number has no bound. */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/units.h"
#include "cli/devices/edge_fetch.h"
#include "cli/devices/edge_groups.h"
#include "cli/devices/playlist.h"
#include "cli/frame/answer.h"
#include "cli/frame/link.h"
#include "cli/frame/result.h"
#include "cli/frame/warnings.h"
#include "cli/transfer/unseal.h"
#include "client/credentials.h"
#include "client/http_endpoint.h"
#include "client/s3_client.h"
#include "crypto/seal/seal_name.h"
#include "fleet/init_segment.h"
#include "fleet/keep_orders.h"

#define RECORDED "meta." KEEP_RECORDED
#define DEVICE_TIME "meta.godwit-device-time"

struct recording {
    char *key;
    uint64_t taken_ms;
    char period[KEEP_RECORDED_MAX + 1]; /* sorts by its beginning */
};

struct search {
    const struct json_node *request;
    const struct seal_names *names; /* NULL without --names */
    struct s3_client *client;
    const char *filter; /* --prefix, or "" */
    bool json, wants_playlist;
    const struct cli_options *options;
    const char *proxy_url;
    struct http_endpoint proxy;
    struct credentials proxy_keys;
    /* The rest is about the current device. */
    const char *device, *bucket, *prefix;
    uint64_t delivered, present; /* objects, whatever the filter says */
    bool sealed, needs_inits, has_mp4, has_estimates;
    bool reaches; /* A clip may last half as long again as its metadata says. */
    char *plain_prefix;
    struct buf found, inits; /* of struct recording */
};

static struct playlist_clip clip_of(const struct recording *r)
{
    struct playlist_clip c = {.key = r->key, .taken_ms = r->taken_ms};
    size_t len = strcspn(r->period, "/");
    char *begin = mem_strndup(r->period, len);

    (void)text_parse_iso8601(begin, &c.begin_ms);
    (void)text_parse_iso8601(
        r->period[len] == '/' ? r->period + len + 1 : begin, &c.end_ms);
    free(begin);
    return c;
}

/* The server has compared only the time of arrival, which may be much later. */
static bool is_of_period(const struct search *s, const struct recording *r)
{
    uint64_t until_ms = answer_u64(s->request, "until_ms");
    const struct playlist_clip c = clip_of(r);
    uint64_t reach_ms =
        s->reaches && c.begin_ms < c.end_ms ? (c.end_ms - c.begin_ms) / 2 : 0;

    if (strcmp(r->period, "unknown") == 0) {
        return until_ms == 0 || answer_bool(s->request, "uncertain");
    }
    return c.begin_ms <= until_ms &&
           (strchr(r->period, '/') == NULL ||
            c.end_ms + reach_ms >= answer_u64(s->request, "since_ms"));
}

/* The caller frees *@out. */
static int plain_name(const struct search *s, const char *stored, char **out,
                      struct err *err)
{
    struct buf plain = {0};
    int rc;

    if (!s->sealed || *stored == '\0') {
        *out = mem_strdup(stored);
        return 0;
    }
    rc = seal_name_open(s->names, stored, strlen(stored), &plain, err);
    if (rc != 0) {
        buf_free(&plain);
        err_wrap(err, rc, "--names");
        return rc;
    }
    *out = mem_strndup((const char *)plain.data, plain.len);
    buf_free(&plain);
    return 0;
}

static bool is_under(const struct search *s, const char *key,
                     const char *prefix)
{
    return text_starts(key, s->plain_prefix) &&
           text_starts(key + strlen(s->plain_prefix), prefix);
}

/* Each star before a slash at the filter's beginning skips one folder. */
static bool is_chosen(const struct search *s, const char *key)
{
    const char *filter = s->filter;

    if (!text_starts(key, s->plain_prefix)) {
        return false;
    }
    for (key += strlen(s->plain_prefix); text_starts(filter, "*/");
         filter += strlen("*/")) {
        key = strchr(key, '/');
        if (key++ == NULL) {
            return false;
        }
    }
    return text_starts(key, filter);
}

static struct recording recording_of(const struct json_node *object)
{
    struct recording r = {.key = NULL};

    snprintf(r.period, sizeof r.period, "%s",
             answer_text(object, RECORDED "?"));
    (void)text_parse_iso8601(answer_text(object, DEVICE_TIME "?"), &r.taken_ms);
    return r;
}

/* An agent may have sent it at once, if no keep rule covers its name. */
static int take_init(struct search *s, const struct json_node *object,
                     struct err *err)
{
    struct recording r = recording_of(object);
    int rc = plain_name(s, answer_text(object, "key"), &r.key, err);

    if (rc != 0 || !init_segment_is_named(r.key, strlen(r.key))) {
        free(r.key);
        return rc;
    }
    buf_append(&s->inits, &r, sizeof r);
    return 0;
}

static int take_clip(struct search *s, const struct json_node *object,
                     struct err *err)
{
    struct recording r = recording_of(object);
    bool asked;
    int rc;

    if (!is_of_period(s, &r)) {
        return 0;
    }
    rc = plain_name(s, answer_text(object, "key"), &r.key, err);
    if (rc != 0) {
        return rc;
    }
    asked = is_under(s, r.key, answer_text(s->request, "prefix"));
    s->present += asked;
    if (!asked || !is_chosen(s, r.key)) {
        free(r.key);
        return 0;
    }
    s->needs_inits |= playlist_needs_init(&(struct playlist){0}, r.key);
    s->has_mp4 |= playlist_needs_init(
        &(struct playlist){.mp4_are_fragments = true}, r.key);
    buf_append(&s->found, &r, sizeof r);
    return 0;
}

/* Passes the device's objects that meet @condition to @take. */
static int collect(struct search *s, const char *condition,
                   int (*take)(struct search *, const struct json_node *,
                               struct err *),
                   struct err *err)
{
    char *path = mem_printf("/%s", s->bucket);
    char *query = mem_printf("meta.godwit-device like \"%s\" and %s", s->device,
                             condition);
    struct answer page = {0};
    const char *next = NULL;
    int rc;

    do {
        rc = answer_ask(s->client, "GET", path,
                        STRINGS("query", query, "prefix", s->prefix,
                                "continuation-token", next),
                        &page, err);
        if (rc != 0) {
            break;
        }
        ANSWER_EACH (object, page.root, "objects") {
            rc = rc == 0 ? take(s, object, err) : rc;
        }
        next = answer_text(page.root, "next?");
    } while (rc == 0 && *next != '\0');
    answer_free(&page);
    free(query);
    free(path);
    return rc;
}

static size_t count_of(const struct buf *list)
{
    return list->len / sizeof(struct recording);
}

static struct recording *recording_at(const struct buf *list, size_t i)
{
    return (struct recording *)(void *)list->data + i;
}

static void forget(struct buf *list)
{
    for (size_t i = 0; i < count_of(list); i++) {
        free(recording_at(list, i)->key);
    }
    buf_free(list);
}

/* Returns true if @key lies in or below the folder of one of @inits. */
static bool is_served(const struct buf *inits, const char *key)
{
    for (size_t i = 0; i < count_of(inits); i++) {
        const char *init = recording_at(inits, i)->key;

        if (strncmp(init, key, init_segment_folder_len(init, strlen(init))) ==
            0) {
            return true;
        }
    }
    return false;
}

/* The store cannot see the content. Beside init.mp4, a small trinity-1.m4s is a
 * clip, although its name contains "init". */
static void drop_false_inits(struct buf *inits)
{
    [[gnu::cleanup(buf_free)]] struct buf clear = {};
    size_t kept = 0;

    for (size_t i = 0; i < count_of(inits); i++) {
        if (init_segment_is_clearly_named(recording_at(inits, i)->key)) {
            buf_append(&clear, recording_at(inits, i),
                       sizeof(struct recording));
        }
    }
    for (size_t i = 0; i < count_of(inits); i++) {
        const struct recording r = *recording_at(inits, i);

        if (init_segment_is_clearly_named(r.key) || !is_served(&clear, r.key)) {
            *recording_at(inits, kept++) = r;
        } else {
            free(r.key);
        }
    }
    inits->len = kept * sizeof(struct recording);
}

static int collect_all(struct search *s, struct err *err)
{
    char since[TEXT_TIME_MAX], condition[256];
    int rc;

    snprintf(condition, sizeof condition,
             RECORDED " and (" DEVICE_TIME " >= %s or " RECORDED " = unknown)",
             text_iso8601(answer_u64(s->request, "since_ms"), since));
    s->needs_inits = s->has_mp4 = s->reaches = false;
    rc = collect(s, condition, take_clip, err);
    /* The device may have let a clip reach into the period. */
    if (rc == 0 && s->present < s->delivered && s->has_estimates) {
        forget(&s->found);
        s->present = 0;
        s->reaches = true;
        rc = collect(s, condition, take_clip, err);
    }
    if (rc != 0 || !(s->needs_inits || (s->has_mp4 && s->wants_playlist))) {
        return rc;
    }
    /* A query returns only the metadata that it names. A seal adds bytes. */
    snprintf(condition, sizeof condition,
             "(" RECORDED " or " DEVICE_TIME ") and size < %u",
             2 * INIT_SEGMENT_MAX);
    rc = collect(s, condition, take_init, err);
    drop_false_inits(&s->inits);
    return rc;
}

static int by_period(const void *left, const void *right)
{
    const struct recording *a = left, *b = right;
    int order = strcmp(a->period, b->period);

    return order != 0 ? order : strcmp(a->key, b->key);
}

/* Sorts @list, and returns a clip for each recording. The caller frees them. */
static struct playlist_clip *clips_of(struct buf *list)
{
    struct playlist_clip *clips = mem_calloc(count_of(list) + 1, sizeof *clips);

    if (list->len > 0) {
        qsort(list->data, count_of(list), sizeof(struct recording), by_period);
    }
    for (size_t i = 0; i < count_of(list); i++) {
        clips[i] = clip_of(recording_at(list, i));
    }
    return clips;
}

static void print_object(const struct search *s, const struct recording *r)
{
    char *url;

    if (!result_texts(s->json, STRINGS("device", s->device, "bucket", s->bucket,
                                       "key", r->key, "recorded", r->period))) {
        return;
    }
    url = mem_printf("s3://%s/%s", s->bucket, r->key);
    /* A device chooses its keys, and must not add lines to the list. */
    for (char *c = url; (c = strpbrk(c, "\r\n")) != NULL; c++) {
        *c = '?';
    }
    result_line(url);
    free(url);
}

/* Each initialization segment stands once, before the first that needs it. */
static void print_objects(const struct search *s, const struct playlist *p)
{
    bool *is_listed = mem_calloc(p->init_count + 1, sizeof *is_listed);

    for (size_t i = 0; i < p->count; i++) {
        const struct playlist_clip *init =
            playlist_find_init(p, p->clips[i].key);
        bool is_init = init != NULL;

        init = is_init ? init : playlist_init_of(p, &p->clips[i]);
        if (init != NULL && !is_listed[init - p->inits]) {
            is_listed[init - p->inits] = true;
            print_object(s, recording_at(&s->inits, (size_t)(init - p->inits)));
        }
        if (!is_init) {
            print_object(s, recording_at(&s->found, i));
        }
    }
    free(is_listed);
}

static char *link_to(void *arg, const char *key)
{
    const struct search *s = arg;

    return link_sign(&(struct link){.method = "GET",
                                    .bucket = s->bucket,
                                    .key = key,
                                    .now_ms = clock_real_ms() / 1000 * 1000,
                                    .expires_ms = DAY_MS},
                     &s->proxy, &s->proxy_keys);
}

static int read_beginning(const struct search *s, const char *key,
                          struct buf *out, struct err *err)
{
    const struct s3_client_options options = {
        .endpoint = s->proxy_url,
        .region = s->proxy_keys.region,
        .access_key = s->proxy_keys.access_key,
        .secret_key = s->proxy_keys.secret_key,
        .session_token = s->proxy_keys.session_token,
        .ca_file = s->options->ca,
        .insecure = s->options->insecure,
        .attempts_max = 1};
    const struct s3_get get = {
        .bucket = s->bucket, .key = key, .length = 8, .into = out};
    struct s3_client *proxy = NULL;
    int rc = s3_client_new(&options, &proxy, err);

    if (rc == 0) {
        rc = s3_client_get_object(proxy, &get, err);
        s3_client_free(proxy);
    }
    return rc;
}

/* An initialization segment may be left over from another recorder, so only the
 * content tells whether the .mp4 files beside it need it. */
static bool has_mp4_fragments(const struct search *s, struct playlist p)
{
    const struct playlist complete = p;
    struct buf bytes = {0};
    struct err err = {{0}};
    bool is_fragment;

    p.mp4_are_fragments = true;
    for (const struct playlist_clip *c = p.clips; c < p.clips + p.count; c++) {
        if (playlist_needs_init(&complete, c->key) ||
            playlist_find_init(&p, c->key) != NULL ||
            playlist_init_of(&p, c) == NULL) {
            continue;
        }
        if (read_beginning(s, c->key, &bytes, &err) != 0) {
            warnings_print(
                "the .mp4 files are taken as complete, because "
                "the proxy did not tell whether they are fragments: %s",
                err.text);
        }
        break;
    }
    is_fragment = playlist_is_fragment(bytes.data, bytes.len);
    buf_free(&bytes);
    return is_fragment;
}

static int print_found(struct search *s, struct err *err)
{
    struct playlist_clip *clips = clips_of(&s->found);
    struct playlist_clip *inits = clips_of(&s->inits);
    struct playlist p = {.clips = clips,
                         .count = count_of(&s->found),
                         .inits = inits,
                         .init_count = count_of(&s->inits),
                         .link = link_to,
                         .arg = s};
    struct buf text = {0};
    int rc = 0;

    p.mp4_are_fragments = s->wants_playlist && has_mp4_fragments(s, p);
    if (!p.mp4_are_fragments && !s->needs_inits) {
        p.init_count = 0; /* A small clip may have "init" in its name. */
    }
    if (!s->wants_playlist) {
        print_objects(s, &p);
    } else if ((rc = playlist_write(&p, &text, err)) == 0) {
        result_line((const char *)text.data);
        if (playlist_warning(&p) != NULL) {
            warnings_print("%s", playlist_warning(&p));
        }
    }
    buf_wipe(&text);
    free(inits);
    free(clips);
    return rc;
}

static int search_device(struct search *s, const struct json_node *device,
                         struct err *err)
{
    int rc;

    s->prefix = answer_text(device, "settings.prefix");
    s->bucket = answer_text(device, "settings.bucket");
    s->sealed = answer_bool(device, "settings.names?");
    if (s->sealed && s->names == NULL) {
        return err_set(
            err, ERR_BAD_INPUT,
            "the device seals its names, so --names FILE is required");
    }
    if (s->wants_playlist && answer_is(device, "settings.format?", "cluster")) {
        warnings_print(
            "the device has --seal cluster, so no proxy serves its "
            "clips. The links play only if --proxy "
            "is the store's own address, and the file of --playlist has a key "
            "of the store");
    }
    rc = plain_name(s, s->prefix, &s->plain_prefix, err);
    if (rc != 0) {
        return rc;
    }
    rc = collect_all(s, err);
    rc = rc == 0 ? print_found(s, err) : rc;
    forget(&s->found);
    forget(&s->inits);
    if (rc == 0 && s->present < s->delivered) {
        warnings_print(
            "%s: found %llu of %llu delivered objects. If the "
            "others were deleted, or lie where the device delivered before "
            "a move, a new fetch with --again brings back "
            "those that the device still holds",
            s->device, (unsigned long long)s->present,
            (unsigned long long)s->delivered);
    }
    free(s->plain_prefix);
    return rc;
}

static int search_devices(struct search *s, struct err *err)
{
    ANSWER_EACH (member, s->request, "devices") {
        struct answer a = {0};
        int rc;

        s->device = answer_text(member, "name");
        s->delivered = answer_u64(member, "delivered_objects");
        s->has_estimates = json_first(member, "estimated") != NULL;
        s->present = 0;
        rc = answer_ask(s->client, "GET", "/-/devices",
                        STRINGS("name", s->device), &a, err);
        if (rc == ERR_NOT_FOUND && s->delivered == 0) {
            continue;
        }
        if (rc == 0) {
            rc = search_device(s, json_first(a.root, "devices"), err);
        }
        answer_free(&a);
        if (rc != 0) {
            return err_wrap(err, rc, "%s: %s",
                            s->wants_playlist ? "--playlist" : "--objects",
                            s->device);
        }
    }
    return 0;
}

static int find_proxy(const struct edge_options *o, struct search *s,
                      struct err *err)
{
    int rc;

    if (json_first(s->request, "devices") != NULL &&
        json_first(s->request, "devices")->next != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--playlist needs a request to a single device");
    }
    rc = credentials_of_file(o->playlist, &s->proxy_keys, err);
    if (rc != 0) {
        return err_wrap(err, rc, "--playlist");
    }
    if (s->proxy_keys.region == NULL) {
        s->proxy_keys.region = mem_strdup("us-east-1"); /* It takes any. */
    }
    s->proxy_url = o->proxy != NULL ? o->proxy : "http://" CLI_PROXY_ADDRESS;
    rc = http_endpoint_parse(s->proxy_url, &s->proxy, err);
    return rc != 0 ? err_wrap(err, rc, "--proxy") : 0;
}

int edge_fetch_objects(const struct edge_options *o,
                       const struct json_node *request, struct err *err)
{
    struct search s = {.request = request,
                       .options = &o->common,
                       .filter = o->prefix != NULL ? o->prefix : "",
                       .json = o->common.json,
                       .wants_playlist = o->playlist != NULL};
    struct seal_names names = {0};
    int rc = cli_open_root(&o->common, &s.client, err);

    if (rc != 0) {
        return rc;
    }
    if (o->names != NULL) {
        s.names = &names;
        rc = unseal_read_names(o->names, &names, err);
    }
    if (rc == 0 && s.wants_playlist) {
        rc = find_proxy(o, &s, err);
    }
    if (rc == 0) {
        rc = search_devices(&s, err);
    }
    http_endpoint_free(&s.proxy);
    credentials_free(&s.proxy_keys);
    mem_wipe(&names, sizeof names);
    s3_client_free(s.client);
    return rc;
}
