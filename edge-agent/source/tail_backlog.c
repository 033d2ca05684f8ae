#include "edge-agent/source/tail_backlog.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "edge-agent/link/reserve.h"
#include "edge-agent/link/small_file.h"
#include "edge-agent/source/rotated.h"
#include "edge-agent/spool/spool_format.h"

#define HEAD_BYTES 256
#define FILE_MAX (128 * TAIL_BACKLOG_FILES_MAX)

static void save(const struct tail_backlog *b)
{
    struct buf text = {0};
    struct json_writer w;
    struct err err = {{0}};

    if (b->size == 0 && b->count == 0) {
        unlink(b->path);
        return;
    }
    w = json_write_start(&text);
    json_write_u64(&w, "inode", b->inode);
    json_write_u64(&w, "size", b->size);
    json_write_array(&w, "later");
    for (size_t i = 0; i < b->count; i++) {
        json_write_object(&w, NULL);
        json_write_u64(&w, "size", b->later[i].size);
        json_write_u64(&w, "head_len", b->later[i].head_len);
        json_write_u64(&w, "head_hash", b->later[i].head_hash);
        json_write_end(&w);
    }
    json_write_end(&w);
    json_write_finish(&w);
    if (reserve_write(b->data, b->path, &text, 0600, &err) != 0) {
        log_line(LOG_WARN, "could not save which parts of a log are unread",
                 "err", err.text, NULL);
    }
    buf_free(&text);
}

/* Describes @f in @out. Returns its index, or b->count if it has none. */
static size_t find(const struct tail_backlog *b, const struct log_file *f,
                   struct later_file *out)
{
    char head[HEAD_BYTES];
    ssize_t n = log_file_read(f, head, sizeof head, 0);
    /* NULs may be space that the writer fills later. */
    size_t len = n > 0 ? strnlen(head, (size_t)n) : 0, i = 0;

    *out = (struct later_file){f->size, (uint32_t)len, spool_hash(head, len)};
    while (i < b->count &&
           (b->later[i].head_len > len ||
            b->later[i].head_hash != spool_hash(head, b->later[i].head_len))) {
        i++;
    }
    mem_wipe(head, sizeof head);
    return i;
}

void tail_backlog_init(struct tail_backlog *b, const char *data,
                       const char *name)
{
    char *path = mem_printf("%s/tail/%s.backlog", data, name);
    struct json_tree *tree = small_file_load_json(path, FILE_MAX);
    const struct json_node *root = json_tree_root(tree);

    *b = (struct tail_backlog){.data = data,
                               .path = path,
                               .inode = json_u64_or(root, "inode", 0),
                               .size = json_u64_or(root, "size", 0)};
    for (const struct json_node *f = json_first(root, "later");
         f != NULL && b->count < TAIL_BACKLOG_FILES_MAX; f = f->next) {
        b->later[b->count++] = (struct later_file){
            json_u64_or(f, "size", 0), (uint32_t)json_u64_or(f, "head_len", 0),
            (uint32_t)json_u64_or(f, "head_hash", 0)};
    }
    json_tree_free(tree);
}

void tail_backlog_close(struct tail_backlog *b)
{
    save(b);
    free(b->path);
}

void tail_backlog_set_current(struct tail_backlog *b, uint64_t inode,
                              uint64_t size)
{
    bool is_other = inode != b->inode;

    b->inode = inode;
    b->size = size;
    if (is_other) {
        save(b);
    }
}

uint32_t tail_backlog_add(struct tail_backlog *b, const struct log_file *f)
{
    struct later_file seen = {0};
    size_t i = find(b, f, &seen);

    if (seen.head_len == 0 || i == TAIL_BACKLOG_FILES_MAX) {
        return 0;
    }
    b->later[i] = seen;
    if (i == b->count) {
        b->count++;
        save(b);
    }
    return seen.head_hash;
}

void tail_backlog_forget(struct tail_backlog *b, uint32_t head_hash)
{
    for (size_t i = 0; i < b->count; i++) {
        if (b->later[i].head_hash == head_hash) {
            b->later[i] = b->later[--b->count];
            save(b);
            return;
        }
    }
}

void tail_backlog_remove(struct tail_backlog *b, const struct log_file *f)
{
    struct later_file seen = {0};
    size_t i = find(b, f, &seen);

    if (i < b->count) {
        tail_backlog_forget(b, b->later[i].head_hash);
    }
}

void tail_backlog_clear(struct tail_backlog *b)
{
    if (b->count > 0) {
        b->count = 0;
        save(b);
    }
}
