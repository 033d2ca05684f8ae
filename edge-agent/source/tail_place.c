#include "edge-agent/source/tail_place.h"

#include <dirent.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/fs.h"
#include "base/json.h"
#include "base/log.h"
#include "base/mem.h"

#define FILE_MAX 1024

static void put_place(struct buf *b, const char *name,
                      const struct tail_place *p)
{
    buf_printf(b, "\"%s\":{", name);
    put_json_u64(b, "inode", p->inode, false);
    put_json_u64(b, "offset", p->offset, false);
    put_json_u64(b, "check", p->check, false);
    put_json_u64(b, "changed_ns", p->changed_ns, true);
    buf_char(b, '}');
}

void tail_place_save(const char *data, const char *name,
                     const struct tail_place *before, uint64_t id,
                     const struct tail_place *after)
{
    char *folder = mem_printf("%s/tail", data);
    char *path = mem_printf("%s/%s", folder, name);
    struct buf b = {0};
    struct err err = {{0}};

    buf_char(&b, '{');
    put_place(&b, "before", before);
    if (id != 0) {
        buf_printf(&b, ",\"id\":%llu,", (unsigned long long)id);
        put_place(&b, "after", after);
    }
    buf_str(&b, "}\n");
    if (fs_mkdirs(folder, &err) != 0 ||
        fs_write(path, b.data, b.len, 0600, &err) != 0) {
        log_line(LOG_ERROR,
                 "could not save the position in a followed file; a restart "
                 "may repeat lines",
                 "err", err.text, NULL);
    }
    buf_free(&b);
    free(path);
    free(folder);
}

/* Returns true if the file names an object that never became durable. */
static bool read_place(const char *data, const char *name, uint64_t coming_id,
                       struct tail_place *out)
{
    char *path = mem_printf("%s/tail/%s", data, name);
    struct buf b = {0};
    const char *json = fs_read(path, FILE_MAX, &b, NULL) == 0 && b.len > 0
                           ? (const char *)b.data
                           : "";
    uint64_t id = json_u64(json, "id");
    size_t len;
    const char *place =
        json_find(json, id != 0 && id < coming_id ? "after" : "before", &len);

    *out = (struct tail_place){0};
    if (place != NULL) {
        *out = (struct tail_place){
            json_u64(place, "inode"), json_u64(place, "offset"),
            json_u64(place, "check"), json_u64(place, "changed_ns")};
    }
    buf_free(&b);
    free(path);
    return id >= coming_id;
}

void tail_place_load(const char *data, const char *name, uint64_t coming_id,
                     struct tail_place *out)
{
    (void)read_place(data, name, coming_id, out);
}

void tail_places_settle(const char *data, uint64_t coming_id)
{
    char *folder = mem_printf("%s/tail", data);
    DIR *dir = opendir(folder);

    for (struct dirent *e; dir != NULL && (e = readdir(dir)) != NULL;) {
        struct tail_place place;
        /* The names of sources have no dot; other files here do. */
        if (strchr(e->d_name, '.') == NULL &&
            read_place(data, e->d_name, coming_id, &place)) {
            tail_place_save(data, e->d_name, &place, 0, &place);
        }
    }
    if (dir != NULL) {
        closedir(dir);
    }
    free(folder);
}
