#include "gateway/readonly/readonly_body.h"

#include <microhttpd.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/units.h"
#include "gateway/http/request.h"

#define BODY_MAGIC 0x47524231u
/* Together these two are most of the memory that a download takes. */
#define RING_BYTES (512 * KIB)
#define SEND_BYTES (256 * KIB)
/* The reader is ahead by at most a share of what the client has taken, so that
 * little is fetched in vain for one who hangs up. */
#define AHEAD_MIN (32 * KIB)
#define AHEAD_SHARE 16

struct body {
    uint32_t magic;
    const struct readonly_source *source;
    void *object;
    struct readonly_range range;
    char id[REQUEST_ID_HEX + 1]; /* of the request */
    pthread_t reader;
    /* It guards the rest. In the ring, the bytes from @taken to @given belong
     * to the connection's thread, and the others to the reader. */
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    uint64_t given, taken;
    bool abandoned; /* by the client */
    bool ended;     /* the reader has, with: */
    int rc;
    struct err err;
    uint8_t ring[RING_BYTES];
};

static void advance(struct body *b, uint64_t *position, size_t len)
{
    pthread_mutex_lock(&b->mutex);
    *position += len;
    pthread_mutex_unlock(&b->mutex);
    pthread_cond_broadcast(&b->changed);
}

/* ---- the reader ---- */

static uint64_t free_bytes(const struct body *b)
{
    uint64_t ahead = larger_u64(AHEAD_MIN, b->taken / AHEAD_SHARE);

    return b->taken + smaller_u64(ahead, RING_BYTES) - b->given;
}

/* Returns 0 if the client has gone. */
static uint64_t wait_for_space(struct body *b)
{
    uint64_t len;

    pthread_mutex_lock(&b->mutex);
    while (free_bytes(b) == 0 && !b->abandoned) {
        pthread_cond_wait(&b->changed, &b->mutex);
    }
    len = b->abandoned ? 0 : free_bytes(b);
    pthread_mutex_unlock(&b->mutex);
    return len;
}

static int give(void *arg, const void *p, size_t len, struct err *err)
{
    struct body *b = arg;
    const uint8_t *from = p;

    CHECK(len <= b->range.length - b->given);
    while (len > 0) {
        size_t at = b->given % RING_BYTES;
        size_t n =
            smaller_u64(wait_for_space(b), smaller_u64(len, RING_BYTES - at));

        if (n == 0) {
            return err_set(err, ERR_IO, "the client has gone");
        }
        memcpy(b->ring + at, from, n);
        advance(b, &b->given, n);
        from += n;
        len -= n;
    }
    return 0;
}

static void *read_all(void *arg)
{
    struct body *b = arg;
    int rc = b->source->read(b->object, &b->range, give, b, &b->err);

    CHECK(rc != 0 || b->given == b->range.length);
    pthread_mutex_lock(&b->mutex);
    b->rc = rc;
    b->ended = true;
    pthread_cond_broadcast(&b->changed);
    pthread_mutex_unlock(&b->mutex);
    return NULL;
}

/* ---- the connection ---- */

/* Returns 0 if the reader has failed. The last bytes wait for its success,
 * because they tell the client that all is well. */
static uint64_t wait_for_bytes(struct body *b)
{
    uint64_t len;

    pthread_mutex_lock(&b->mutex);
    while (!b->ended && (b->given == b->taken || b->given == b->range.length)) {
        pthread_cond_wait(&b->changed, &b->mutex);
    }
    len = b->rc != 0 ? 0 : b->given - b->taken;
    pthread_mutex_unlock(&b->mutex);
    return len;
}

static ssize_t take(void *arg, uint64_t position, char *out, size_t max)
{
    struct body *b = arg;
    size_t at = position % RING_BYTES, n;

    CHECK_OBJ(b, BODY_MAGIC);
    CHECK(position == b->taken);
    n = smaller_u64(wait_for_bytes(b), smaller_u64(max, RING_BYTES - at));
    if (n == 0) {
        log_line(LOG_WARN, "broke off a download", "req", b->id, "err",
                 b->err.text, NULL);
        return MHD_CONTENT_READER_END_WITH_ERROR;
    }
    memcpy(out, b->ring + at, n);
    advance(b, &b->taken, n);
    return (ssize_t)n;
}

static void body_free(struct body *b)
{
    b->source->close(b->object);
    pthread_cond_destroy(&b->changed);
    pthread_mutex_destroy(&b->mutex);
    mem_wipe(b, sizeof *b);
    free(b);
}

static void body_stop(void *arg)
{
    struct body *b = arg;

    CHECK_OBJ(b, BODY_MAGIC);
    pthread_mutex_lock(&b->mutex);
    b->abandoned = true;
    pthread_cond_broadcast(&b->changed);
    pthread_mutex_unlock(&b->mutex);
    pthread_join(b->reader, NULL);
    body_free(b);
}

static int body_start(struct request *r, const struct readonly_source *source,
                      void *object, const struct readonly_range *range,
                      struct err *err)
{
    struct body *b = mem_alloc(sizeof *b);

    b->magic = BODY_MAGIC;
    b->source = source;
    b->object = object;
    b->range = *range;
    memcpy(b->id, r->id, sizeof b->id);
    CHECK(pthread_mutex_init(&b->mutex, NULL) == 0);
    CHECK(pthread_cond_init(&b->changed, NULL) == 0);
    if (pthread_create(&b->reader, NULL, read_all, b) != 0) {
        body_free(b);
        return err_set(err, ERR_BUSY, "no further thread can be started");
    }
    if (wait_for_bytes(b) == 0) {
        int rc = err_set(err, b->rc, "%s", b->err.text);

        body_stop(b);
        return rc;
    }
    r->response = MHD_create_response_from_callback(range->length, SEND_BYTES,
                                                    take, b, body_stop);
    CHECK(r->response != NULL);
    return 0;
}

int readonly_collect(void *arg, const void *p, size_t len, struct err *err)
{
    (void)err;
    buf_append(arg, p, len);
    return 0;
}

int readonly_body(struct request *r, const struct readonly_source *source,
                  void *object, const struct readonly_range *range,
                  struct err *err)
{
    int rc = 0;

    if (range->length > RING_BYTES) {
        return body_start(r, source, object, range, err);
    }
    if (range->length > 0) {
        buf_reserve(&r->reply_body, range->length);
        rc = source->read(object, range, readonly_collect, &r->reply_body, err);
    }
    source->close(object);
    return rc;
}
