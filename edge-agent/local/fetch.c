#include "edge-agent/local/fetch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "base/threads/loop.h"
#include "edge-agent/link/uplink.h"
#include "edge-agent/local/cache.h"
#include "edge-agent/sync/answer_error.h"
#include "edge-agent/sync/sync.h"
#include "policy/metadata.h"

#define RANGE ((uint64_t)UPLINK_BODY_MAX)
#define CHANGES_MAX 3 /* while it is read; then it fails */

/* Who asked. */
struct ask {
    struct list_node node;
    struct fetch *fetch;
    struct loop_timer patience;
    struct buf name;
    bool head;
    fetch_done done;
    void *arg;
};

struct fetch {
    struct loop *loop;
    struct cache *cache;
    struct sync *sync;
    struct list_node asks; /* the first is being answered */
    size_t count;
    uint64_t down_until_ms;
    uint64_t given, asked; /* from the cache; of the cluster */
    /* The exchange under way; who asked may be gone. */
    bool busy;
    struct buf name;
    bool head, whole; /* the head alone; without a range */
    bool old;         /* it was put or deleted here meanwhile */
    unsigned changes;
    uint64_t at; /* bytes that came */
    struct cache_info info;
    struct cache_write *write;
};

static void next(struct fetch *f);
static void end(struct fetch *f, int code, const char *why);

/* ---- answering ---- */

static void end_ask(struct ask *a)
{
    list_remove(&a->node);
    a->fetch->count--;
    loop_timer_clear(&a->patience);
    buf_free(&a->name);
    free(a);
}

static void answer(struct ask *a, int code, const char *why,
                   const struct cache_info *info, struct cache_read *bytes,
                   bool current)
{
    fetch_done done = a->done;
    void *arg = a->arg;

    end_ask(a);
    /* A missing file of the cache does not mean that the object is missing. */
    done(arg, code == ERR_NOT_FOUND ? ERR_IO : code, why, info, bytes, current);
}

/* From the cache, if it is there. */
static bool give_cached(struct ask *a, bool current)
{
    struct cache_read *r;

    if (!cache_read_open(a->fetch->cache, (char *)a->name.data, a->name.len,
                         &r)) {
        return false;
    }
    a->fetch->given++;
    if (a->head) {
        struct cache_info info = *cache_read_info(r);
        answer(a, 0, "", &info, NULL, current);
        cache_read_close(r);
    } else {
        answer(a, 0, "", cache_read_info(r), r, current);
    }
    return true;
}

/* Whoever asks for what the exchange was about. */
static struct ask *asker(struct fetch *f)
{
    struct ask *a = LIST_OF(f->asks.next, struct ask, node);

    return !list_empty(&f->asks) && a->name.len == f->name.len &&
                   memcmp(a->name.data, f->name.data, f->name.len) == 0
               ? a
               : NULL;
}

static void end_exchange(struct fetch *f)
{
    cache_write_abort(f->write);
    f->write = NULL;
    cache_info_free(&f->info);
    f->busy = false;
    f->at = 0;
    f->whole = false;
    f->old = false;
    f->changes = 0;
}

/* The exchange is over, with nothing new in the cache. */
static void end(struct fetch *f, int code, const char *why)
{
    struct ask *a = asker(f);

    end_exchange(f);
    if (a != NULL &&
        (code == ERR_NO_KEY || code == ERR_DENIED || !give_cached(a, false))) {
        answer(a, code, why, NULL, NULL, false);
    }
    next(f);
}

static void end_down(struct fetch *f, const char *why)
{
    f->down_until_ms = clock_mono_ms() + FETCH_DOWN_MS;
    end(f, ERR_UNAVAILABLE, why);
}

/* ---- asking ---- */

static void on_answer(void *arg, int code, const struct uplink_answer *a,
                      const char *why);

static void send(struct fetch *f)
{
    struct buf path = {0}, fields = {0}, name = {0};
    struct uplink_request r = {.method = "GET"};
    struct err err = {{0}};

    if (sync_cloud_name(f->sync, (char *)f->name.data, f->name.len, &name,
                        &err) != 0) {
        end(f, ERR_NO_KEY, err.text); /* there can be none of that name */
        buf_free(&name);
        return;
    }
    buf_char(&path, '/');
    text_uri_encode(&path, (char *)name.data, name.len, true);
    if (!f->whole) {
        buf_printf(&fields, "Range: bytes=%llu-%llu\r\n",
                   (unsigned long long)f->at,
                   (unsigned long long)(f->head ? f->at : f->at + RANGE - 1));
    }
    if (f->info.etag != NULL) {
        buf_printf(&fields, "%s: %s\r\n",
                   f->write != NULL ? "If-Match" : "If-None-Match",
                   f->info.etag);
    }
    buf_char(&fields, '\0');
    r.path = (char *)path.data;
    r.fields = (char *)fields.data;
    f->asked++;
    sync_ask(f->sync, &r, on_answer, f);
    buf_free(&name);
    buf_free(&path);
    buf_free(&fields);
}

/* Ask for what the first wants, with the ETag that is cached. */
static void begin(struct fetch *f, const struct ask *a)
{
    struct cache_read *r;

    f->busy = true;
    f->head = a->head;
    buf_clear(&f->name);
    buf_append(&f->name, a->name.data, a->name.len);
    if (cache_read_open(f->cache, (char *)f->name.data, f->name.len, &r)) {
        f->info.etag = mem_strdup(cache_read_info(r)->etag);
        cache_read_close(r);
    }
    send(f);
}

static void next(struct fetch *f)
{
    while (!f->busy && !list_empty(&f->asks)) {
        struct ask *a = LIST_OF(f->asks.next, struct ask, node);
        if (clock_mono_ms() >= f->down_until_ms || !give_cached(a, false)) {
            begin(f, a);
        }
    }
}

/* ---- what comes ---- */

/* "bytes 0-99/1234", or all of it. */
static bool read_total(const struct uplink_answer *a, uint64_t at,
                       uint64_t *total)
{
    const char *range = http_field(a->head, "Content-Range");
    const char *slash = range != NULL ? strchr(range, '/') : NULL;
    char want[40];

    *total = a->body_len;
    if (a->status == 200) {
        return at == 0;
    }
    snprintf(want, sizeof want, "bytes %llu-", (unsigned long long)at);
    return slash != NULL && text_starts(range, want) &&
           text_u64(slash + 1, total) && a->body_len > 0 &&
           *total >= at + a->body_len;
}

/* What describes the object, as it is given on. */
static void take_fields(struct fetch *f, const struct http_head *h,
                        uint64_t total)
{
    static const char *const names[] = {
        "ETag",          "Last-Modified",       "Content-Type",
        "Cache-Control", "Content-Disposition", "Content-Encoding",
        "Expires",       "Content-Language",    NULL};
    struct buf b = {0};
    size_t len;

    for (size_t i = 0; i < h->field_count; i++) {
        const char *name = h->fields[i].name;
        if (strncasecmp(name, METADATA_HEADER, strlen(METADATA_HEADER)) == 0 ||
            names_have_any_case(names, name)) {
            buf_printf(&b, "%s: %s\r\n", name, h->fields[i].value);
        }
    }
    buf_char(&b, '\0');
    cache_info_free(&f->info);
    f->info.fields = (char *)buf_take(&b, &len);
    f->info.etag = mem_strdup(http_field(h, "ETag"));
    f->info.size = total;
}

/* It is all in the cache. */
static void give_whole(struct fetch *f)
{
    struct err err = {{0}};
    struct ask *a = asker(f);
    int code = cache_write_commit(f->write, &err);
    bool old = f->old;

    f->write = NULL;
    end_exchange(f);
    if (a != NULL && (code != 0 || !give_cached(a, true))) {
        answer(a, code != 0 ? code : ERR_IO, err.text, NULL, NULL, false);
    }
    if (old) { /* who reads it goes on */
        cache_drop(f->cache, (char *)f->name.data, f->name.len);
    }
    next(f);
}

static void take_bytes(struct fetch *f, const struct uplink_answer *a)
{
    struct err err = {{0}};
    uint64_t total;
    int code = 0;

    if (!read_total(a, f->at, &total) || http_field(a->head, "ETag") == NULL) {
        end_down(f, "the gateway sent a different range than requested");
        return;
    }
    if (f->write == NULL) {
        struct ask *who = asker(f);
        take_fields(f, a->head, total);
        if (f->head) {
            if (who != NULL && who->head) { /* who wants all is next */
                /* Its reads must not get an older copy than it is told of. */
                cache_drop(f->cache, (char *)f->name.data, f->name.len);
                answer(who, 0, "", &f->info, NULL, true);
            }
            end_exchange(f);
            next(f);
            return;
        }
        code = cache_write_open(f->cache, (char *)f->name.data, f->name.len,
                                &f->info, &f->write, &err);
    }
    if (code == 0) {
        code = cache_write_add(f->write, a->body, a->body_len, &err);
    }
    f->at += a->body_len;
    if (code != 0) {
        cache_drop(f->cache, (char *)f->name.data, f->name.len);
        end(f, code, err.text);
    } else if (f->at < total) {
        send(f);
    } else {
        give_whole(f);
    }
}

static void begin_again(struct fetch *f, bool whole)
{
    unsigned changes = f->changes + 1;
    bool head = f->head;

    end_exchange(f);
    if (changes > CHANGES_MAX) {
        end(f, ERR_UNAVAILABLE, "the object changed while it was read");
        return;
    }
    f->busy = true;
    f->head = head;
    f->changes = changes;
    f->whole = whole;
    send(f);
}

static void on_answer(void *arg, int code, const struct uplink_answer *a,
                      const char *why)
{
    struct fetch *f = arg;
    struct ask *who = asker(f);
    struct err text;

    if (code != 0) {
        end_down(f, why);
        return;
    }
    switch (a->status) {
        case 200:
        case 206:
            take_bytes(f, a);
            return;
        case 304:
            end_exchange(f);
            if (who != NULL) {
                (void)give_cached(who, true); /* or it went, and is asked for */
            }
            next(f);
            return;
        case 412:
            begin_again(f, false);
            return;
        case 416: /* an empty object has no range */
            begin_again(f, true);
            return;
        case 404:
            cache_drop(f->cache, (char *)f->name.data, f->name.len);
            end(f, ERR_NO_KEY, "the cluster has no such object");
            return;
        case 403:
            cache_drop(f->cache, (char *)f->name.data, f->name.len);
            end(f, ERR_DENIED,
                "the cluster does not let this device read the object; enrol "
                "the device with godwit edge enroll --read");
            return;
        default:
            end_down(f,
                     answer_error_text(a->status, a->body, a->body_len, &text));
    }
}

/* ---- who asks ---- */

static void on_patience(struct loop_timer *t)
{
    (void)give_cached(LIST_OF(t, struct ask, patience), false);
}

void fetch_get(struct fetch *f, const char *name, size_t len, bool head,
               fetch_done done, void *arg)
{
    struct ask *a;

    if (f->count == FETCH_WAITING_MAX) {
        done(arg, ERR_BUSY, "too many requests are waiting for the cluster",
             NULL, NULL, false);
        return;
    }
    a = mem_alloc(sizeof *a);
    a->fetch = f;
    buf_append(&a->name, name, len);
    a->head = head;
    a->done = done;
    a->arg = arg;
    loop_timer_init(&a->patience, on_patience);
    loop_timer_set(f->loop, &a->patience, FETCH_PATIENCE_MS);
    list_push(&f->asks, &a->node);
    f->count++;
    next(f);
}

void fetch_forget(struct fetch *f, const void *arg)
{
    LIST_EACH_SAFE (node, &f->asks) {
        struct ask *a = LIST_OF(node, struct ask, node);
        if (a->arg == arg) {
            end_ask(a);
        }
    }
}

void fetch_changed(struct fetch *f, const char *name, size_t len)
{
    cache_drop(f->cache, name, len);
    f->old = f->old || (f->busy && f->name.len == len &&
                        memcmp(f->name.data, name, len) == 0);
}

void fetch_status(const struct fetch *f, struct json_writer *w)
{
    uint64_t objects, bytes;

    cache_status(f->cache, &objects, &bytes);
    json_write_u64(w, "cached_objects", objects);
    json_write_u64(w, "cached_bytes", bytes);
    json_write_u64(w, "cache_given", f->given);
    json_write_u64(w, "cache_asked", f->asked);
}

/* ---- life ---- */

struct fetch *fetch_new(struct loop *loop, struct cache *c, struct sync *s)
{
    struct fetch *f = mem_alloc(sizeof *f);

    f->loop = loop;
    f->cache = c;
    f->sync = s;
    list_init(&f->asks);
    return f;
}

void fetch_free(struct fetch *f)
{
    if (f != NULL) {
        while (!list_empty(&f->asks)) {
            end_ask(LIST_OF(f->asks.next, struct ask, node));
        }
        end_exchange(f);
        buf_free(&f->name);
        free(f);
    }
}
