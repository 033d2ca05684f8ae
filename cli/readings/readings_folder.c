#include "cli/readings/readings_folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/files/fs.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "crypto/digest.h"

#define RECORD "_columns.json"
#define FORMAT 1
#define SUFFIX ".parquet"
#define HOUR_LEN 11 /* 20261226T09 */

/* ---- names ---- */

static const char *name_of(uint64_t hour_ms, char out[TEXT_TIME_MAX])
{
    strcpy(text_basic8601(hour_ms, out) + HOUR_LEN, SUFFIX);
    return out;
}

static bool parse_name(const char *name, uint64_t *hour_ms)
{
    char time[TEXT_TIME_MAX];

    snprintf(time, sizeof time, "%.*s0000Z", HOUR_LEN, name);
    return text_parse_basic8601(time, hour_ms) &&
           strcmp(name + HOUR_LEN, SUFFIX) == 0;
}

/* Lists the names in the folder, each with its NUL. It goes by the descriptor,
 * because the path may have come to mean another folder. */
static int list(const struct readings_folder *f, struct buf *names,
                struct err *err)
{
    int fd = openat(f->fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;
    const struct dirent *e;
    int rc;

    if (dir == NULL) {
        rc = err_errno(err, "%s", f->path);
        close(fd);
        return rc;
    }
    for (errno = 0; (e = readdir(dir)) != NULL; errno = 0) {
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0) {
            buf_append(names, e->d_name, strlen(e->d_name) + 1);
        }
    }
    rc = errno != 0 ? err_errno(err, "%s", f->path) : 0;
    closedir(dir);
    return rc;
}

/* ---- files ---- */

/* A file whose checksum was right. */
struct checked {
    uint64_t hour_ms, inode, size, changed_s, changed_ns;
};

/* Returns the hour's entry, and adds one that fits no file if there is none. */
static struct checked *checked_of(struct readings_folder *f, uint64_t hour_ms)
{
    const struct checked none = {.hour_ms = hour_ms};
    struct checked *all = (struct checked *)f->checked.data;
    size_t count = f->checked.len / sizeof none, at = 0;

    for (size_t end = count; at < end;) {
        size_t middle = (at + end) / 2;
        if (all[middle].hour_ms < hour_ms) {
            at = middle + 1;
        } else {
            end = middle;
        }
    }
    if (at == count || all[at].hour_ms != hour_ms) {
        buf_append(&f->checked, &none, sizeof none);
        all = (struct checked *)f->checked.data;
        memmove(all + at + 1, all + at, (count - at) * sizeof none);
        all[at] = none;
    }
    return all + at;
}

static int sync_names(const struct readings_folder *f, struct err *err)
{
    return fsync(f->fd) == 0 ? 0 : err_errno(err, "%s: fsync", f->path);
}

static int remove_name(const struct readings_folder *f, const char *name,
                       struct err *err)
{
    if (unlinkat(f->fd, name, 0) == 0) {
        return sync_names(f, err);
    }
    return errno == ENOENT ? 0 : err_errno(err, "remove %s/%s", f->path, name);
}

int readings_folder_begin(struct readings_folder *f, int *fd, struct err *err)
{
    *fd = openat(f->fd, READINGS_PART, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                 0600);
    return *fd >= 0 ? 0 : err_errno(err, "%s/" READINGS_PART, f->path);
}

void readings_folder_abort(struct readings_folder *f, int fd)
{
    close(fd);
    unlinkat(f->fd, READINGS_PART, 0);
}

static int commit_as(struct readings_folder *f, int fd, const char *name,
                     struct err *err)
{
    if (fsync(fd) != 0 || renameat(f->fd, READINGS_PART, f->fd, name) != 0) {
        int rc = err_errno(err, "%s/%s", f->path, name);
        readings_folder_abort(f, fd);
        return rc;
    }
    close(fd);
    return sync_names(f, err);
}

int readings_folder_commit(struct readings_folder *f, int fd, uint64_t hour_ms,
                           struct err *err)
{
    char name[TEXT_TIME_MAX];

    return commit_as(f, fd, name_of(hour_ms, name), err);
}

int readings_folder_remove(struct readings_folder *f, uint64_t hour_ms,
                           uint64_t *removed, struct err *err)
{
    char name[TEXT_TIME_MAX];

    *removed += faccessat(f->fd, name_of(hour_ms, name), F_OK, 0) == 0;
    return remove_name(f, name, err);
}

int readings_folder_prune(struct readings_folder *f,
                          const struct readings_plan *p, uint64_t *removed,
                          struct err *err)
{
    struct buf names = {0};
    int rc = list(f, &names, err);

    if (f->checked.len / sizeof(struct checked) > 2 * p->hour_count) {
        buf_clear(&f->checked); /* most of its hours are gone */
    }
    for (size_t at = 0; at < names.len && rc == 0;) {
        const char *name = (const char *)names.data + at;
        uint64_t hour_ms;
        if (parse_name(name, &hour_ms) && !readings_plan_has(p, hour_ms)) {
            rc = remove_name(f, name, err);
            *removed += rc == 0;
        }
        at += strlen(name) + 1;
    }
    buf_free(&names);
    return rc;
}

static bool has_crc(int fd, off_t len, const char *hex)
{
    char piece[64 << 10];
    uint32_t crc = 0;
    ssize_t n = 1;

    for (off_t at = 0; at < len && n > 0; at += n) {
        n = pread(fd, piece, smaller_u64((uint64_t)(len - at), sizeof piece),
                  at);
        crc = crc32c(crc, piece, n > 0 ? (size_t)n : 0);
    }
    return crc == strtoul(hex, NULL, 16);
}

/* Reads the mark without its checksum. Returns false if the file is damaged. */
static bool read_mark(int fd, bool is_checked, char mark[PARQUET_MARK_SIZE])
{
    char tail[PARQUET_TAIL], *slash;
    off_t size = lseek(fd, 0, SEEK_END);
    off_t from = size > PARQUET_TAIL ? size - PARQUET_TAIL : 0;
    ssize_t len = pread(fd, tail, sizeof tail, from);
    size_t at = len > 0 ? parquet_find_mark(tail, (size_t)len, mark) : 0;

    if (at == 0) {
        return false;
    }
    slash = strchr(mark, '/');
    if (slash == NULL) {
        return true; /* 0.3.0 wrote no checksum */
    }
    *slash = '\0';
    return is_checked || has_crc(fd, from + (off_t)at, slash + 1);
}

bool readings_folder_mark(struct readings_folder *f, uint64_t hour_ms,
                          char mark[PARQUET_MARK_SIZE])
{
    char name[TEXT_TIME_MAX];
    int fd = openat(f->fd, name_of(hour_ms, name), O_RDONLY | O_CLOEXEC);
    struct stat st;
    bool is_whole = false;

    if (fd < 0) {
        return false;
    }
    if (fstat(fd, &st) == 0) {
        const struct checked now = {hour_ms, st.st_ino, (uint64_t)st.st_size,
                                    (uint64_t)st.st_ctim.tv_sec,
                                    (uint64_t)st.st_ctim.tv_nsec};
        struct checked *last = checked_of(f, hour_ms);
        is_whole = read_mark(fd, memcmp(last, &now, sizeof now) == 0, mark);
        *last = is_whole ? now : (struct checked){.hour_ms = hour_ms};
    }
    close(fd);
    return is_whole;
}

/* ---- the record ---- */

static int write_record(struct readings_folder *f, const struct buf *text,
                        struct err *err)
{
    int fd, rc = f->bare
                     ? fs_write(f->outside, text->data, text->len, 0600, err)
                     : 0;

    if (rc != 0 || (rc = readings_folder_begin(f, &fd, err)) != 0) {
        return rc;
    }
    if (!f->bare && fs_write_all(fd, text->data, text->len) != 0) {
        rc = err_errno(err, "%s/" RECORD, f->path);
        readings_folder_abort(f, fd);
        return rc;
    }
    return commit_as(f, fd, RECORD, err);
}

int readings_folder_record(struct readings_folder *f,
                           const struct readings_table *t, struct err *err)
{
    struct buf text = {0};
    struct json_writer w = json_write_start(&text);
    int rc = 0;

    json_write_u64(&w, "format", FORMAT);
    json_write_text(&w, "source", f->source);
    if (t != NULL) {
        readings_table_write(t, &w);
    }
    if (t != NULL && t->is_open) {
        json_write_bool(&w, "open", true);
        json_write_array(&w, "guessed");
        for (size_t i = READINGS_LEADING; i < t->count; i++) {
            if (t->guessed[i]) {
                json_write_u64(&w, NULL, i);
            }
        }
        json_write_end(&w);
    }
    if (t != NULL && f->shape[0] != '\0') {
        json_write_text(&w, "shape", f->shape);
    }
    json_write_finish(&w);
    buf_char(&text, '\n');
    if (text.len != f->record.len ||
        memcmp(text.data, f->record.data, text.len) != 0) {
        rc = write_record(f, &text, err);
    }
    if (rc == 0) {
        buf_clear(&f->record);
        buf_append(&f->record, text.data, text.len);
    }
    buf_free(&text);
    return rc;
}

static int take_record(const struct readings_folder *f,
                       const struct json_node *root, struct readings_table *t,
                       bool *chosen, struct err *err)
{
    if (json_u64_or(root, "format", 0) != FORMAT) {
        return err_set(err, ERR_BAD_INPUT, "format: expected %d", FORMAT);
    }
    /* Otherwise a mistyped prefix or key would empty the folder. */
    if (!json_is_text(root, "source", f->source)) {
        return err_set(err, ERR_BAD_INPUT,
                       "the folder holds the readings of another place, %s: "
                       "check the prefix and --names, or choose another folder",
                       json_text_or(root, "source", "?"));
    }
    JSON_EACH (column, root, "columns") {
        int rc = readings_table_set(t, column->text, err);
        if (rc != 0) {
            return err_wrap(err, rc, "column %s", column->text);
        }
    }
    JSON_EACH (number, root, "guessed") {
        t->guessed[json_u64_or(number, "", 0) % PARQUET_COLUMNS_MAX] = true;
    }
    t->is_open =
        json_is_true(root, "open") || !json_is_text(root, "shape", f->shape);
    *chosen = json_at(root, "columns") != NULL;
    return 0;
}

/* A first run that was killed may have left its temporary file. */
static int check_unused(const struct readings_folder *f, struct err *err)
{
    struct buf names = {0};
    int rc = list(f, &names, err);

    if (rc == 0 && names.len > 0 &&
        (names.len != sizeof READINGS_PART ||
         strcmp((const char *)names.data, READINGS_PART) != 0)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "%s is not empty and has no " RECORD
                     ": choose a new or empty folder",
                     f->path);
    }
    buf_free(&names);
    return rc;
}

static int read_record(struct readings_folder *f, struct readings_table *t,
                       bool *chosen, struct err *err)
{
    char *path = mem_printf("%s/" RECORD, f->path);
    char *real = realpath(f->path, NULL);
    struct json_tree *tree = NULL;
    int rc = fs_read(path, JSON_TREE_BYTES_MAX, &f->record, err);
    bool is_new = rc == ERR_NOT_FOUND, was_bare = rc == 0 && f->record.len == 0;

    f->bare |= was_bare;
    f->outside = mem_printf("%s" RECORD, real != NULL ? real : f->path);
    free(real);
    if (was_bare) {
        rc = fs_read(f->outside, JSON_TREE_BYTES_MAX, &f->record, err);
    }
    if (is_new) {
        rc = check_unused(f, err);
    } else if (rc == 0) {
        rc = json_tree_read(f->record.data, f->record.len, &tree, err);
        if (rc == 0) {
            rc = take_record(f, json_tree_root(tree), t, chosen, err);
        }
        if (rc != 0) {
            err_wrap(err, rc, "%s", path);
        }
    }
    if (f->bare && !was_bare) {
        buf_clear(&f->record); /* it is still to be written outside */
    }
    json_tree_free(tree);
    free(path);
    return rc;
}

/* ---- life ---- */

int readings_folder_open(struct readings_folder *f, struct readings_table *t,
                         bool *chosen, struct err *err)
{
    int rc = fs_mkdirs(f->path, err);

    if (rc != 0) {
        return rc;
    }
    f->fd = open(f->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (f->fd < 0) {
        return err_errno(err, "%s", f->path);
    }
    if (flock(f->fd, LOCK_EX | LOCK_NB) != 0) {
        rc =
            errno == EWOULDBLOCK
                ? err_set(err, ERR_LOCKED, "%s: in use by another run", f->path)
                : err_errno(err, "%s: lock", f->path);
    }
    rc = rc != 0 ? rc : read_record(f, t, chosen, err);
    rc = rc != 0 ? rc : remove_name(f, READINGS_PART, err);
    /* A run that was killed may not have synced its last rename or removal. */
    rc = rc != 0 ? rc : sync_names(f, err);
    if (rc != 0) {
        readings_folder_close(f);
    }
    return rc;
}

void readings_folder_close(struct readings_folder *f)
{
    close(f->fd);
    buf_free(&f->record);
    buf_free(&f->checked);
    free(f->outside);
}
