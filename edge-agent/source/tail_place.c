#include "edge-agent/source/tail_place.h"

#include <dirent.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/link/reserve.h"
#include "edge-agent/link/small_file.h"
#include "edge-agent/source/rotated.h"

#define FILE_MAX 1024

size_t tail_place_check_len(uint64_t offset)
{
    return offset < TAIL_CHECK_BYTES ? (size_t)offset : TAIL_CHECK_BYTES;
}

bool tail_place_read_check(const struct log_file *f, uint64_t offset,
                           uint64_t *check)
{
    char bytes[TAIL_CHECK_BYTES];
    size_t len = tail_place_check_len(offset);

    if (len == 0 ||
        log_file_read(f, bytes, len, offset - len) != (ssize_t)len) {
        return false;
    }
    *check = spool_hash(bytes, len);
    return true;
}

bool tail_place_is_in(const struct tail_place *place, const struct log_file *f)
{
    uint64_t check = 0;

    return tail_place_read_check(f, place->offset, &check) &&
           check == place->check;
}

static void put_place(struct json_writer *w, const char *name,
                      const struct tail_place *p)
{
    json_write_object(w, name);
    json_write_u64(w, "inode", p->inode);
    json_write_u64(w, "offset", p->offset);
    json_write_u64(w, "check", p->check);
    json_write_u64(w, "changed_ns", p->changed_ns);
    json_write_u64(w, "born_ns", p->born_ns);
    json_write_u64(w, "marks", p->marks);
    if (p->is_torn) {
        json_write_bool(w, "torn", true);
    }
    if (p->nesting != 0) {
        json_write_u64(w, "nesting", p->nesting);
    }
    json_write_end(w);
}

void tail_place_save(const char *data, const char *name,
                     const struct tail_place *before, uint64_t id,
                     const struct tail_place *after)
{
    char *folder = mem_printf("%s/tail", data);
    char *path = mem_printf("%s/%s", folder, name);
    struct buf b = {0};
    struct json_writer w = json_write_start(&b);
    struct err err = {{0}};

    put_place(&w, "before", before);
    if (id != 0) {
        json_write_u64(&w, "id", id);
        put_place(&w, "after", after);
    }
    json_write_finish(&w);
    buf_char(&b, '\n');
    /* The spool keeps its space, so it takes lines on a full disk too. */
    if (reserve_mkdirs(data, folder, &err) != 0 ||
        reserve_write(data, path, &b, 0600, &err) != 0) {
        log_line(LOG_ERROR,
                 "could not save the position in a followed file; a restart "
                 "may repeat lines",
                 "err", err.text, NULL);
    }
    buf_free(&b);
    free(path);
    free(folder);
}

bool tail_place_load(const char *data, const char *name, struct intake *in,
                     struct tail_place *out)
{
    char *path = mem_printf("%s/tail/%s", data, name);
    struct json_tree *tree = small_file_load_json(path, FILE_MAX);
    uint64_t id = json_u64_or(json_tree_root(tree), "id", 0);
    bool stored = intake_was_stored(in, id);
    const struct json_node *place =
        json_at(json_tree_root(tree), id != 0 && stored ? "after" : "before");

    *out = (struct tail_place){
        json_u64_or(place, "inode", 0),   json_u64_or(place, "offset", 0),
        json_u64_or(place, "check", 0),   json_u64_or(place, "changed_ns", 0),
        json_u64_or(place, "born_ns", 0), json_u64_or(place, "marks", 0),
        json_is_true(place, "torn"),      json_u64_or(place, "nesting", 0)};
    json_tree_free(tree);
    free(path);
    return !stored;
}

void tail_places_settle(const char *data, struct intake *in)
{
    char *folder = mem_printf("%s/tail", data);
    DIR *dir = opendir(folder);

    for (struct dirent *e; dir != NULL && (e = readdir(dir)) != NULL;) {
        struct tail_place place;
        /* The names of sources have no dot; other files here do. */
        if (strchr(e->d_name, '.') == NULL &&
            tail_place_load(data, e->d_name, in, &place)) {
            tail_place_save(data, e->d_name, &place, 0, &place);
        }
    }
    if (dir != NULL) {
        closedir(dir);
    }
    free(folder);
}
