/* watch_send.c: files for which the spool has no room go straight to the store
 * (struct sync_files).
 *
 * Only a file's deletion frees a full disk. Nobody knows how much space to
 * reserve for the largest file, and cutting a file as it is copied would lose
 * data in a power cut.
 *
 * The file takes a delivery number from the spool just before its upload is
 * completed, and a restarted agent asks for that number. It cannot compare with
 * the stored object, which a consumer may have deleted.
 */
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/sync/sync.h"
#include "edge-agent/watch/watch_file.h"
#include "edge-agent/watch/watch_internal.h"

static void retry_blocked(struct watch *w)
{
    LIST_EACH (node, &w->queue.files) {
        struct watched *f = LIST_OF(node, struct watched, node);
        if (watched_is_blocked(f)) {
            (void)watch_apply(f, TURN_RETRY, 0);
        }
    }
    watch_soon(w);
}

static bool begin_sending(struct watched *f, struct spool_object *out)
{
    struct watch *w = f->watch;

    if (!watch_advance(f, AIM_STORE) || f->state != WATCHED_OPEN) {
        return false;
    }
    *out = intake_put_object(f->put);
    out->stored_size = intake_sealed_max((uint64_t)f->seen.st_size);
    /* An earlier version of the key must arrive first. */
    if (sync_is_pending(w->sync, out->key, out->key_len)) {
        (void)watch_apply(f, TURN_NO_WAY, WATCH_RETRY_MS);
        return false;
    }
    w->sending = f;
    watch_soon(w); /* younger files may pass it now */
    return true;
}

static bool on_send_open(void *arg, uint64_t rival_ms, struct spool_object *out,
                         char **identity)
{
    struct watch *w = arg;

    CHECK(w->sending == NULL);
    LIST_EACH_SAFE (node, &w->queue.files) {
        struct watched *f = LIST_OF(node, struct watched, node);
        if (!watched_is_blocked(f)) {
            continue;
        }
        if (watch_fit_of(f) == SPOOL_FITS) {
            retry_blocked(w);
            return false;
        }
        /* The spool is the safer way, so a file waits while deliveries can make
         * room for it. */
        if (file_modified_ms(&f->seen) >= rival_ms ||
            (f->state == WATCHED_NEEDS_ROOM &&
             (rival_ms != SYNC_NO_RIVAL || w->open > 0))) {
            return false;
        }
        if (begin_sending(f, out)) {
            *identity = watch_file_identity(f->root, f->name, &f->seen);
            return true;
        }
    }
    return false;
}

static int on_send_read(void *arg, struct buf *out, bool *more, struct err *err)
{
    struct watch *w = arg;
    size_t len = 0;
    int code = watch_read_run(w->sending, &len, err);

    if (code != 0) {
        return code;
    }
    *more = len > 0;
    return intake_put_drain(w->sending->put, !*more, out, err);
}

/* The sync forgets the file next, so its removal must survive a power cut. */
static void end_sending(struct watched *f, int code, const char *why)
{
    struct watch_taken *taken = f->watch->taken;
    const char *last;
    int dir = watch_file_folder(watch_dir(f), f->name, &last);

    watch_on_done(f, code, why);
    watch_taken_sync(taken);
    if (dir >= 0) {
        (void)fsync(dir);
        close(dir);
    }
}

static void on_send_close(void *arg, int code, const char *why)
{
    struct watch *w = arg;
    struct watched *f = w->sending;

    CHECK(f != NULL);
    w->sending = NULL;
    if (code == ERR_UNAVAILABLE || code == ERR_BUSY) {
        (void)watch_apply(f, TURN_BROKEN_OFF,
                          code == ERR_BUSY ? WATCH_RETRY_MS : 0);
        watch_soon(w);
    } else {
        end_sending(f, code, why);
    }
}

static void on_settle(void *arg, bool arrived)
{
    struct watch *w = arg;

    LIST_EACH (node, &w->queue.files) {
        struct watched *f = LIST_OF(node, struct watched, node);
        if (arrived && watch_is_in_doubt(f)) {
            end_sending(f, 0, "");
            break;
        }
    }
    retry_blocked(w);
}

void watch_send_start(struct watch *w)
{
    sync_set_files(w->sync, &(struct sync_files){on_send_open, on_send_read,
                                                 on_send_close, on_settle, w});
}
