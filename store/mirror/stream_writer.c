#include "store/mirror/stream_writer.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/threads/latch.h"
#include "crypto/prim.h"
#include "store/mirror/folder.h"

/* A fragment is given up when so many of its bytes wait for the drive. */
#define BEHIND_BYTES_MAX ((uint64_t)64 << 20)

struct fragment {
    struct mirror_drive *drive;
    int fd;
    bool given_up, unsynced;
    unsigned waiting[MIRROR_THREADS];
    uint64_t waiting_bytes;
};

struct stream_writer {
    struct stream_head head;
    bool together;
    bool completes; /* it adds fragments to an existing stream */
    /* The appending thread's. */
    struct prim_aead *cipher;
    uint64_t frames;
    pthread_mutex_t mutex; /* guards all below */
    pthread_cond_t done;
    unsigned refs;
    struct stream_state state;
    struct fragment fragments[GEOMETRY_SLOTS_MAX];
};

enum { CREATE = 1, WRITE = 2, SYNC = 4, NAME = 8 };

/* The same steps for each fragment, with @size of @bytes for each. */
struct order {
    struct stream_writer *w;
    enum mirror_thread thread;
    unsigned steps;
    unsigned left; /* under the writer's mutex */
    struct errand {
        struct work work;
        struct order *order;
    } errands[GEOMETRY_SLOTS_MAX];
    size_t size;
    uint8_t bytes[];
};

static bool has_final_name(const struct stream_writer *w)
{
    return w->head.name.kind == STREAM_JOURNAL && !w->completes;
}

/* ---- on a drive's thread ---- */

static int create(const struct stream_writer *w, struct fragment *p,
                  struct err *err)
{
    const char *dir = mirror_drive_dir(p->drive);
    char *path = fragment_path(dir, &w->head.name, !has_final_name(w));
    /* An earlier attempt to complete a stream may have left its file. */
    int mode = w->completes ? O_TRUNC : O_EXCL;
    int rc = mirror_drive_make_dir(p->drive, err);

    if (rc == 0) {
        p->fd = open(path, O_WRONLY | O_CREAT | mode | O_CLOEXEC, 0600);
        rc = p->fd >= 0 ? 0 : err_errno(err, "%s: open", path);
    }
    free(path);
    return rc;
}

static int name(const struct stream_writer *w, const char *dir, struct err *err)
{
    char *from = fragment_path(dir, &w->head.name, true);
    char *to = fragment_path(dir, &w->head.name, false);
    int rc = has_final_name(w) || rename(from, to) == 0
                 ? fs_sync_dir(dir, err)
                 : err_errno(err, "%s: rename", from);

    free(from);
    free(to);
    return rc;
}

static int take_steps(const struct order *o, size_t slot, struct err *err)
{
    struct fragment *p = &o->w->fragments[slot];
    const char *dir = mirror_drive_dir(p->drive);
    int rc = o->steps & CREATE ? create(o->w, p, err) : 0;

    if (rc == 0 && o->steps & WRITE &&
        fs_write_all(p->fd, o->bytes + slot * o->size, o->size) != 0) {
        rc = err_errno(err, "%s: write", dir);
    }
    if (rc == 0 && o->steps & SYNC && fdatasync(p->fd) != 0) {
        rc = err_errno(err, "%s: fdatasync", dir);
    }
    return rc == 0 && o->steps & NAME ? name(o->w, dir, err) : rc;
}

/* The mutex is held. */
static void give_up(struct stream_writer *w, struct fragment *p, int status,
                    const struct err *why)
{
    p->given_up = true;
    if (w->state.status == 0) {
        w->state.status = status;
        w->state.why = *why;
    }
}

/* The mutex is held. */
static bool is_done(const struct stream_writer *w, enum mirror_thread thread)
{
    for (unsigned i = 0; i < w->head.n; i++) {
        if (!w->fragments[i].given_up && w->fragments[i].waiting[thread] > 0) {
            return false;
        }
    }
    return true;
}

/* Closes the file of a fragment that was given up, once no thread uses it, so
 * that its disk can be unmounted. The mutex is held, but not for the closing.
 */
static void close_if_given_up(struct stream_writer *w, struct fragment *p)
{
    int fd;

    if (!p->given_up || p->waiting[MIRROR_FAST] + p->waiting[MIRROR_SLOW] > 0 ||
        p->fd < 0) {
        return;
    }
    fd = p->fd;
    p->fd = -1;
    pthread_mutex_unlock(&w->mutex);
    close(fd);
    pthread_mutex_lock(&w->mutex);
}

/* Releases the mutex, and a reference. */
static void let_go(struct stream_writer *w)
{
    bool last = --w->refs == 0;

    pthread_mutex_unlock(&w->mutex);
    if (!last) {
        return;
    }
    for (unsigned i = 0; i < w->head.n; i++) {
        if (w->fragments[i].fd >= 0) {
            close(w->fragments[i].fd);
        }
    }
    prim_aead_free(w->cipher);
    pthread_cond_destroy(&w->done);
    pthread_mutex_destroy(&w->mutex);
    free(w);
}

static void order_free(struct order *o)
{
    if (o->steps & CREATE) { /* the heads have the shares */
        mem_wipe(o->bytes, o->w->head.n * o->size);
    }
    free(o);
}

static void run_errand(struct work *work)
{
    struct errand *e = LIST_OF(work, struct errand, work);
    struct order *o = e->order;
    struct stream_writer *w = o->w;
    size_t slot = (size_t)(e - o->errands);
    struct fragment *p = &w->fragments[slot];
    struct err err;
    bool skip;
    int rc;

    pthread_mutex_lock(&w->mutex);
    skip = p->given_up;
    p->unsynced = p->unsynced && !(o->steps & SYNC);
    pthread_mutex_unlock(&w->mutex);
    rc = skip ? 0 : take_steps(o, slot, &err);
    pthread_mutex_lock(&w->mutex);
    if (rc != 0) {
        give_up(w, p, rc, &err);
    }
    p->unsynced = p->unsynced || (o->steps & (WRITE | SYNC)) == WRITE;
    p->waiting[o->thread]--;
    p->waiting_bytes -= o->size;
    if (is_done(w, o->thread)) {
        pthread_cond_broadcast(&w->done);
    }
    if (--o->left == 0) {
        order_free(o);
    }
    close_if_given_up(w, p);
    let_go(w);
}

/* ---- for the caller ---- */

static struct order *order_new(struct stream_writer *w,
                               enum mirror_thread thread, unsigned steps,
                               size_t size)
{
    struct order *o = mem_realloc(NULL, sizeof *o + w->head.n * size);

    *o = (struct order){.w = w, .thread = thread, .steps = steps, .size = size};
    return o;
}

/* The mutex is held. */
static void give_up_late(struct stream_writer *w, struct fragment *p)
{
    struct err why;

    err_set(&why, ERR_TIMEOUT, "%s: the drive is too slow",
            mirror_drive_dir(p->drive));
    give_up(w, p, ERR_TIMEOUT, &why);
}

/* A sync on the fast thread follows the writes that wait there. One on the slow
 * thread is repeated often, and must not pile up. The mutex is held. */
static bool needs(const struct order *o, const struct fragment *p)
{
    if (p->given_up || o->steps != SYNC) {
        return !p->given_up;
    }
    return o->thread == MIRROR_FAST ||
           (p->unsynced && p->waiting[MIRROR_SLOW] == 0);
}

static void submit(struct order *o)
{
    struct stream_writer *w = o->w;
    enum mirror_thread thread = o->thread;
    bool together = w->together && thread == MIRROR_FAST;
    uint32_t slots = 0;

    pthread_mutex_lock(&w->mutex);
    for (unsigned i = 0; i < w->head.n; i++) {
        struct fragment *p = &w->fragments[i];
        if (!p->given_up && p->waiting_bytes > BEHIND_BYTES_MAX) {
            give_up_late(w, p);
        }
        if (needs(o, p)) {
            slots |= 1u << i;
            o->errands[i] = (struct errand){.work.fn = run_errand, .order = o};
            o->left++;
            w->refs++;
            p->waiting[o->thread]++;
            p->waiting_bytes += o->size;
        }
    }
    pthread_mutex_unlock(&w->mutex);
    if (slots == 0) {
        order_free(o);
    }
    for (unsigned i = 0; slots >> i != 0; i++) { /* the last one frees @o */
        if (slots >> i & 1) {
            mirror_drive_run(w->fragments[together ? 0 : i].drive, thread,
                             &o->errands[i].work);
        }
    }
}

static struct stream_writer *begin(const struct stream_head *head,
                                   const uint8_t root[ROOT_KEY],
                                   const uint8_t secret[SHARE_BYTES],
                                   const struct stream_drives *drives,
                                   bool completes)
{
    struct stream_writer *w = mem_alloc(sizeof *w);
    struct order *o;

    w->head = *head;
    w->together = drives->together;
    w->completes = completes;
    w->state.name = head->name;
    w->refs = 1;
    CHECK(pthread_mutex_init(&w->mutex, NULL) == 0);
    latch_cond_init(&w->done);
    w->cipher = stream_cipher(head, root, secret);
    o = order_new(w, MIRROR_SLOW,
                  CREATE | WRITE | (has_final_name(w) ? SYNC | NAME : 0),
                  FRAGMENT_HEAD);
    for (unsigned i = 0; i < head->n; i++) {
        struct share share = share_of(secret, 0, head->k, (uint16_t)(i + 1));
        fragment_encode_head(head, &share, o->bytes + i * o->size);
        mem_wipe(&share, sizeof share);
        w->fragments[i] = (struct fragment){.drive = drives->of[i],
                                            .fd = -1,
                                            .given_up = drives->of[i] == NULL};
    }
    submit(o);
    return w;
}

struct stream_writer *stream_create(const struct stream_head *head,
                                    const uint8_t root[ROOT_KEY],
                                    const struct stream_drives *drives)
{
    uint8_t secret[SHARE_BYTES];
    struct stream_writer *w;

    rng_bytes(secret, sizeof secret);
    w = begin(head, root, secret, drives, false);
    mem_wipe(secret, sizeof secret);
    return w;
}

struct stream_writer *stream_complete(const struct stream_head *head,
                                      const uint8_t root[ROOT_KEY],
                                      const uint8_t secret[SHARE_BYTES],
                                      const struct stream_drives *drives)
{
    return begin(head, root, secret, drives, true);
}

void stream_writer_free(struct stream_writer *w)
{
    if (w != NULL) {
        pthread_mutex_lock(&w->mutex);
        let_go(w);
    }
}

void stream_append(struct stream_writer *w, enum mirror_thread thread,
                   const void *frame, size_t len, bool sync)
{
    struct order *o = order_new(w, thread, WRITE | (sync ? SYNC : 0),
                                part_bytes(&w->head, len));

    frame_split(&w->head, w->cipher, w->frames++, frame, len, o->bytes);
    pthread_mutex_lock(&w->mutex);
    w->state.bytes += len;
    pthread_mutex_unlock(&w->mutex);
    submit(o);
}

void stream_sync(struct stream_writer *w, enum mirror_thread thread)
{
    submit(order_new(w, thread, SYNC, 0));
}

int stream_wait(struct stream_writer *w, enum mirror_thread thread,
                struct err *err)
{
    uint64_t now = clock_mono_ms(), end = now + mirror_patience_ms(thread);
    unsigned left = 0, needed = w->completes ? 1 : w->head.k;
    int rc = 0;

    pthread_mutex_lock(&w->mutex);
    for (; !is_done(w, thread) && now < end; now = clock_mono_ms()) {
        latch_cond_wait(&w->done, &w->mutex, end - now);
    }
    for (unsigned i = 0; i < w->head.n; i++) {
        if (!w->fragments[i].given_up && w->fragments[i].waiting[thread] > 0) {
            give_up_late(w, &w->fragments[i]);
        }
        left += !w->fragments[i].given_up;
    }
    if (left < needed) {
        rc = err_set(err, ERR_UNAVAILABLE,
                     "%u drives are needed, but only %u can be written%s%s",
                     needed, left, w->state.status != 0 ? ": " : "",
                     w->state.why.text);
    }
    pthread_mutex_unlock(&w->mutex);
    return rc;
}

int stream_finish(struct stream_writer *w, struct err *err)
{
    int rc = stream_wait(w, MIRROR_SLOW, err);

    if (rc == 0) {
        stream_sync(w, MIRROR_SLOW);
        rc = stream_wait(w, MIRROR_SLOW, err);
    }
    if (rc == 0) {
        submit(order_new(w, MIRROR_SLOW, NAME, 0));
        rc = stream_wait(w, MIRROR_SLOW, err);
    }
    return rc;
}

void stream_leave_drive(struct stream_writer *w, const struct mirror_drive *d)
{
    struct err why;

    err_set(&why, ERR_IO, "%s: the drive has failed", mirror_drive_dir(d));
    pthread_mutex_lock(&w->mutex);
    for (unsigned i = 0; i < w->head.n; i++) {
        if (w->fragments[i].drive == d) {
            give_up(w, &w->fragments[i], ERR_IO, &why);
            close_if_given_up(w, &w->fragments[i]);
        }
    }
    pthread_mutex_unlock(&w->mutex);
}

void stream_state(struct stream_writer *w, struct stream_state *out)
{
    pthread_mutex_lock(&w->mutex);
    *out = w->state;
    pthread_mutex_unlock(&w->mutex);
}
