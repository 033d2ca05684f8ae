#include "cli/readings/readings_fetch.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "base/threads/latch.h"
#include "base/threads/workers.h"
#include "cli/readings/readings_single.h"
#include "cli/transfer/unseal.h"
#include "cli/transfer/unseal_many.h"
#include "client/s3_client.h"
#include "crypto/seal/age.h"
#include "crypto/seal/seal.h"
#include "fleet/edge_policy.h"
#include "fleet/live.h"

#define THREADS 8
#define SLOTS 32
#define WAIT_MS 60000 /* of one wait; the client has the real time limits */

/* A download. Its thread owns it until the latch is signalled. */
struct slot {
    struct work work;
    struct readings_fetcher *fetcher;
    struct latch done;
    uint64_t started; /* downloads */
    const struct readings_object *object;
    int rc;
    struct err err;
    struct buf bytes;
    char *device;
    bool is_log;
    uint32_t first_line;
    uint64_t stored_ms;         /* to the second */
    uint64_t first_ms, last_ms; /* its readings lie between these */
    struct readings_single single;
};

struct readings_fetcher {
    struct s3_client *client;
    const char *bucket;
    struct unseal_many *opener; /* NULL without identities */
    struct buf text;
    struct workers *workers;
    atomic_bool abandoned; /* the downloads that have not begun are unwanted */
    struct slot slots[SLOTS];
};

/* ---- downloading ---- */

/* The time in the object's name counts too, because a reading may go by it. */
static void take_times(struct slot *s, const struct s3_info *info)
{
    const char *first =
        http_response_header(&info->response, "x-amz-meta-" EDGE_FIRST);
    const char *last =
        http_response_header(&info->response, "x-amz-meta-" EDGE_LAST);

    if (s->object->kind == READINGS_LINES && first != NULL && last != NULL &&
        text_parse_rfc3339(first, &s->first_ms) &&
        text_parse_rfc3339(last, &s->last_ms) && s->first_ms <= s->last_ms) {
        s->first_ms = smaller_u64(s->first_ms, s->object->time_ms);
        s->last_ms = larger_u64(s->last_ms, s->object->time_ms);
        return;
    }
    s->first_ms = 0;
    s->last_ms = UINT64_MAX;
}

/* Another store may have lost the metadata that marks a gathered object. */
static int take_headers(void *arg, const struct s3_info *info, struct err *err)
{
    struct slot *s = arg;
    const char *device =
        http_response_header(&info->response, "x-amz-meta-godwit-device");

    if (info->size > READINGS_OBJECT_MAX) {
        return err_set(err, ERR_LIMIT, "it has more than %zu bytes",
                       READINGS_OBJECT_MAX);
    }
    s->device = device != NULL ? mem_strdup(device) : NULL;
    if (s->object->kind != READINGS_LINES) {
        readings_single_describe(&info->response, &s->single);
    }
    take_times(s, info);
    s->stored_ms = info->time_ms;
    s->first_line = live_first_line(
        http_response_header(&info->response, "x-amz-meta-" EDGE_FIRST_LINE),
        http_response_header(&info->response, "x-amz-meta-" EDGE_INDEX));
    s->is_log =
        device != NULL && s->object->kind == READINGS_LINES &&
        http_response_header(&info->response, "x-amz-meta-readings") == NULL;
    return 0;
}

static void download(struct work *w)
{
    struct slot *s = LIST_OF(w, struct slot, work);
    const struct s3_get get = {.bucket = s->fetcher->bucket,
                               .key = s->object->key,
                               .begin = take_headers,
                               .into = &s->bytes,
                               .arg = s};

    if (!atomic_load(&s->fetcher->abandoned)) {
        s->rc = s3_client_get_object(s->fetcher->client, &get, &s->err);
    }
    latch_signal(&s->done);
}

static void start(struct readings_fetcher *f, struct slot *s,
                  const struct readings_object *object)
{
    s->object = object;
    s->started++;
    CHECK(workers_run(f->workers, &s->work));
}

static void await(struct slot *s)
{
    while (!latch_wait(&s->done, s->started, WAIT_MS)) {
    }
}

static void empty(struct slot *s)
{
    buf_free(&s->bytes);
    buf_free(&s->single.meta);
    free(s->device);
    s->device = NULL;
}

/* ---- opening ---- */

static enum readings_outcome classify_failure(const struct slot *s)
{
    if (s->rc == ERR_NO_KEY) {
        return READINGS_GONE;
    }
    /* Credentials that have expired give ERR_DENIED too. */
    if (s->rc == ERR_DENIED && strstr(s->err.text, "AccessDenied") != NULL) {
        return READINGS_DENIED;
    }
    return s->rc == ERR_LIMIT ? READINGS_UNREADABLE : READINGS_FAILED;
}

int readings_fetcher_open(struct readings_fetcher *f, const struct buf *bytes,
                          const struct buf **text, struct err *err)
{
    if (f->opener != NULL) {
        *text = &f->text;
        return unseal_many_open(f->opener, bytes, READINGS_OBJECT_MAX, &f->text,
                                err);
    }
    if (seal_is_envelope(bytes->data, bytes->len) ||
        age_is_file(bytes->data, bytes->len)) {
        err_set(err, ERR_DENIED, "it is sealed: give its key with --identity");
        return ERR_DENIED;
    }
    *text = bytes;
    return 0;
}

static enum readings_outcome open_slot(struct readings_fetcher *f,
                                       const struct slot *s,
                                       const struct buf **text, struct err *err)
{
    if (s->rc != 0) {
        *err = s->err;
        return classify_failure(s);
    }
    return readings_fetcher_open(f, &s->bytes, text, err) == 0
               ? READINGS_READ
               : READINGS_UNREADABLE;
}

static int visit(struct readings_fetcher *f, const struct slot *s,
                 const struct readings_visitor *v, struct err *err)
{
    struct reading_origin origin = {.name = s->object->name,
                                    .key = s->object->key,
                                    .device = s->device,
                                    .is_log = s->is_log,
                                    .first_line = s->first_line,
                                    .time_ms = s->object->time_ms,
                                    .reach = s->object->reach,
                                    .received_ms = s->object->received_ms};
    const struct buf *text = NULL;
    bool single = s->object->kind != READINGS_LINES;
    enum readings_outcome outcome;
    struct buf line = {0};
    int rc = 0;

    if (single && s->rc == 0 &&
        !readings_single_counts(&s->single, s->object)) {
        outcome = readings_single_is_doubtful(&s->single, s->object)
                      ? READINGS_DOUBTED
                      : READINGS_READ;
        return v->object(v->arg, s->object, outcome, err);
    }
    outcome = open_slot(f, s, &text, err);
    if (single && outcome == READINGS_READ) {
        readings_single_line(&s->single, s->object, s->device, text, &line);
        origin.mark = readings_single_mark(&s->single, text);
        text = &line;
        origin.is_single = true;
        /* Its key may have got another reading since the listing. */
        origin.received_ms = larger_u64(origin.received_ms, s->stored_ms);
    }
    if (outcome == READINGS_READ && v->text != nullptr) {
        rc = v->text(v->arg, &origin, text, err);
    } else if (outcome == READINGS_READ) {
        rc = readings_parse(&origin, text->data, text->len, v->reading, v->arg,
                            err);
    }
    if (outcome == READINGS_UNREADABLE && s->rc == 0 && v->period != NULL &&
        (s->last_ms < v->period->since_ms ||
         s->first_ms >= v->period->until_ms)) {
        outcome = READINGS_READ;
    }
    if (line.len > 0 && readings_single_is_like_file(s->object)) {
        outcome = READINGS_TAKEN;
    }
    buf_wipe(&line);
    return rc != 0 ? rc : v->object(v->arg, s->object, outcome, err);
}

int readings_fetch(struct readings_fetcher *f, const struct readings_hour *hour,
                   const struct readings_visitor *v, struct err *err)
{
    size_t next = 0;
    int rc = 0;

    atomic_store(&f->abandoned, false);
    for (size_t i = 0; i < next || (rc == 0 && i < hour->count); i++) {
        struct slot *s = &f->slots[i % SLOTS];
        for (; rc == 0 && next < hour->count && next < i + SLOTS; next++) {
            start(f, &f->slots[next % SLOTS], &hour->objects[next]);
        }
        await(s);
        if (rc == 0) {
            rc = visit(f, s, v, err);
            atomic_store(&f->abandoned, rc != 0);
        }
        empty(s);
    }
    return rc;
}

/* ---- life ---- */

struct readings_fetcher *readings_fetcher_new(
    struct s3_client *c, const char *bucket,
    const struct unseal_identities *identities)
{
    struct readings_fetcher *f = mem_alloc(sizeof *f);

    f->client = c;
    f->bucket = bucket;
    f->opener = identities->count > 0 ? unseal_many_new(identities) : NULL;
    f->workers = workers_new("fetch", THREADS, SLOTS);
    for (size_t i = 0; i < SLOTS; i++) {
        f->slots[i].work.fn = download;
        f->slots[i].fetcher = f;
        latch_init(&f->slots[i].done);
    }
    return f;
}

void readings_fetcher_free(struct readings_fetcher *f)
{
    workers_free(f->workers);
    for (size_t i = 0; i < SLOTS; i++) {
        latch_close(&f->slots[i].done);
    }
    unseal_many_free(f->opener);
    buf_wipe(&f->text);
    free(f);
}
