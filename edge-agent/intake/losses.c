#include "edge-agent/intake/losses.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "edge-agent/link/reserve.h"
#include "edge-agent/link/small_file.h"
#include "edge-agent/link/state_file.h"

#define PATH_FORMAT "%s/losses.json"
#define FILE_MAX 1024
#define FILE_BYTES 512 /* one sector, which a power cut does not tear */

static const struct {
    const char *member;
    const char *words; /* for a flush; NULL if others tell it */
} kinds[LOSS_KINDS] = {
    [LOSS_MESSAGE] = {"lost_messages", "discarded lines or messages"},
    [LOSS_LOG] = {"lost_logs", "log files with unread lines"},
    [LOSS_FILE] = {"lost_files", "overwritten or deleted files"},
    [LOSS_DROPPED] = {"dropped_files", "files dropped from a full disk"},
    [LOSS_REPLACED] = {"replaced_files", NULL},
    [LOSS_VANISHED] = {"vanished_lines", "lines that were only in memory"},
    [LOSS_POSSIBLE] = {"possible_losses", NULL},
    [LOSS_REPEATED] = {"repeated_files", NULL},
};

static void put_counts(const uint64_t *counts, struct json_writer *w)
{
    for (size_t i = 0; i < LOSS_KINDS; i++) {
        if (counts[i] > 0) {
            json_write_u64(w, kinds[i].member, counts[i]);
        }
    }
}

static void encode(const struct losses *l, struct buf *text)
{
    struct json_writer w = json_write_start(text);

    put_counts(l->count, &w);
    json_write_object(&w, "flushed");
    put_counts(l->flushed, &w);
    json_write_end(&w);
    json_write_finish(&w);
    CHECK(text->len <= FILE_MAX);
    while (text->len < FILE_BYTES) {
        buf_char(text, ' ');
    }
}

/* Puts the counts into the page cache, which outlasts a kill. The kernel writes
 * that page about twice a minute, however often it changes. */
static bool overwrite(const struct losses *l)
{
    char *path = mem_printf(PATH_FORMAT, l->data);
    int fd = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    struct buf text = {0};
    bool written;

    free(path);
    if (fd < 0) {
        return false;
    }
    encode(l, &text);
    written = write(fd, text.data, text.len) == (ssize_t)text.len;
    buf_free(&text);
    close(fd);
    return written;
}

void losses_load(struct losses *l, const char *data)
{
    char *path = mem_printf(PATH_FORMAT, data);
    struct json_tree *tree = small_file_load_json(path, FILE_MAX);
    const struct json_node *root = json_tree_root(tree);

    CHECK(l->data == NULL);
    l->data = data;
    for (size_t i = 0; i < LOSS_KINDS; i++) {
        l->count[i] += json_u64_or(root, kinds[i].member, 0);
        l->flushed[i] =
            json_u64_or(json_at(root, "flushed"), kinds[i].member, 0);
    }
    json_tree_free(tree);
    free(path);
}

void losses_add(struct losses *l, enum loss_kind kind, uint64_t count,
                bool is_quiet)
{
    CHECK(kind < LOSS_KINDS);
    l->count[kind] += count;
    l->flushed[kind] += is_quiet ? count : 0;
    l->dirty = true;
    (void)losses_tick(l);
    if (l->dirty && l->data != NULL) {
        (void)overwrite(l); /* The next save reports a failing disk. */
    }
}

void losses_save(struct losses *l)
{
    struct buf text = {0};
    struct err err = {{0}};
    char *path;

    if (!l->dirty || l->data == NULL) {
        return;
    }
    encode(l, &text);
    path = mem_printf(PATH_FORMAT, l->data);
    l->dirty = reserve_write(l->data, path, &text, 0600, &err) != 0;
    if (l->dirty) {
        log_line(LOG_WARN, "could not save the counts of losses", "err",
                 err.text, NULL);
    } else {
        state_file_copy(path, &text);
    }
    free(path);
    buf_free(&text);
}

uint64_t losses_tick(struct losses *l)
{
    uint64_t now;

    if (!l->dirty) {
        return UINT64_MAX;
    }
    now = clock_mono_ms();
    if (now >= l->save_ms) {
        l->save_ms = now + LOSSES_SAVE_MS;
        losses_save(l);
    }
    return l->save_ms - now;
}

void losses_put(const struct losses *l, struct json_writer *w)
{
    put_counts(l->count, w);
}

void losses_end_flush(struct losses *l, struct buf *fields)
{
    bool any = false;

    for (size_t i = 0; i < LOSS_KINDS; i++) {
        if (kinds[i].words != NULL && l->count[i] > l->flushed[i]) {
            buf_printf(fields, "%s%s (%" PRIu64 ")",
                       any ? ", " : LOSSES_FIELD ": ", kinds[i].words,
                       l->count[i] - l->flushed[i]);
            l->flushed[i] = l->count[i];
            any = true;
        }
    }
    if (any) {
        buf_str(fields, "\r\n");
        l->dirty = true;
        losses_save(l); /* The device may be switched off after a flush. */
    }
}
