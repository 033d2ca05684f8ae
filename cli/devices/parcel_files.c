#include "cli/devices/parcel_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "cli/frame/cli.h"
#include "cli/frame/progress.h"
#include "cli/transfer/upload.h"
#include "client/s3_client.h"
#include "fleet/parcel_sources.h"

#define IDENTITY_MARK "AGE-SECRET-KEY-1"

#define PEM_LINE 64 /* RFC 7468 */

/* ---- reading ---- */

/* Returns the first full line of the PEM text @key, which has a part of the
 * secret, and which an editor leaves as it is. The caller frees it. */
static char *mark_of(const char *key)
{
    const char *line = key;

    while (*line != '\0' && strcspn(line, " \r\n") < PEM_LINE) {
        line += strcspn(line, "\n");
        line += *line != '\0';
    }
    return *line != '\0' ? mem_strndup(line, PEM_LINE) : mem_strdup(key);
}

/* Gives the digest and size of a file. *@secret: its beginning has an identity,
 * or @mark, which may be NULL. */
static int hash_file(const char *path, const char *mark,
                     struct parcel_file *out, bool *secret, struct err *err)
{
    uint8_t block[65536], sum[PRIM_HASH_MAX];
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC), rc;
    struct prim_hash hash;
    ssize_t n;

    if (fd < 0) {
        return err_errno(err, "%s", path);
    }
    prim_hash_init(&hash, PRIM_HASH_SHA256);
    for (out->size = 0; (n = read(fd, block, sizeof block)) > 0;
         out->size += (uint64_t)n) {
        if (out->size == 0) {
            *secret = memmem(block, (size_t)n, IDENTITY_MARK,
                             strlen(IDENTITY_MARK)) != NULL ||
                      (mark != NULL &&
                       memmem(block, (size_t)n, mark, strlen(mark)) != NULL);
        }
        prim_hash_update(&hash, block, (size_t)n);
    }
    rc = n < 0 ? err_errno(err, "%s", path) : 0;
    close(fd);
    prim_hash_final(&hash, sum);
    text_hex(sum, PRIM_SHA256, out->sha256);
    return rc;
}

/* Returns ERR_BAD_INPUT, and puts @path before the reason in @err. */
static int refuse_path(const char *path, struct err *err)
{
    char *shown = mem_strndup(path, strnlen(path, 160));

    name_make_printable(shown);
    err_wrap(err, ERR_BAD_INPUT, "%s", shown);
    free(shown);
    return ERR_BAD_INPUT;
}

static int add_file(struct parcel_files *files, const char *name,
                    const struct stat *st, struct err *err)
{
    if (!S_ISREG(st->st_mode)) {
        return err_set(err, ERR_BAD_INPUT,
                       "a parcel cannot hold links or special files");
    }
    if (strcmp(name, PARCEL_SOURCES) == 0) {
        return err_set(err, ERR_BAD_INPUT, "this name is kept for --sources");
    }
    if (files->count == PARCEL_FILES_MAX ||
        (uint64_t)st->st_size > PARCEL_BYTES_MAX - files->bytes) {
        return err_set(err, ERR_BAD_INPUT,
                       "a parcel may have at most %d files and %d GiB",
                       PARCEL_FILES_MAX, (int)(PARCEL_BYTES_MAX >> 30));
    }
    files->items[files->count++].path = mem_strdup(name);
    files->bytes += (uint64_t)st->st_size;
    return 0;
}

/* Adds the files below @path, whose names begin at its byte @skip. The limit on
 * a name's parts ends the recursion. */
static int list_folder(const char *path, size_t skip,
                       struct parcel_files *files, struct err *err)
{
    DIR *dir = opendir(path);
    const struct dirent *e;
    int rc = 0;

    if (dir == NULL) {
        return err_errno(err, "%s", path);
    }
    while (rc == 0 && (errno = 0, e = readdir(dir)) != NULL) {
        char *inner;
        struct stat st;
        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0) {
            continue;
        }
        inner = mem_printf("%s/%s", path, e->d_name);
        if (parcel_check_path(inner + skip, err) != 0) {
            rc = refuse_path(inner, err);
        } else if (lstat(inner, &st) != 0) {
            rc = err_errno(err, "%s", inner);
        } else if (S_ISDIR(st.st_mode)) {
            rc = list_folder(inner, skip, files, err);
        } else if (add_file(files, inner + skip, &st, err) != 0) {
            rc = err_wrap(err, ERR_BAD_INPUT, "%.160s", inner);
        }
        free(inner);
    }
    rc = rc == 0 && errno != 0 ? err_errno(err, "%s", path) : rc;
    closedir(dir);
    return rc;
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct parcel_file *)a)->path,
                  ((const struct parcel_file *)b)->path);
}

int parcel_files_read(const char *folder, const char *key,
                      struct parcel_files *out, struct err *err)
{
    char *mark = mark_of(key);
    bool secret = false;
    int rc = list_folder(folder, strlen(folder) + 1, out, err);

    if (rc == 0 && out->count == 0) {
        rc = err_set(err, ERR_BAD_INPUT, "%s has no files", folder);
    }
    qsort(out->items, out->count, sizeof out->items[0], by_path);
    for (size_t i = 0; i < out->count && rc == 0; i++) {
        struct parcel_file *f = &out->items[i];
        char *path = mem_printf("%s/%s", folder, f->path);
        rc = hash_file(path, mark, f, &secret, err);
        if (rc == 0 && secret) {
            rc = err_set(err, ERR_BAD_INPUT,
                         "%.160s holds a private key, and the cluster can read "
                         "the files of a parcel",
                         path);
        }
        free(path);
    }
    mem_wipe(mark, strlen(mark));
    free(mark);
    return rc;
}

void parcel_files_free(struct parcel_files *files)
{
    for (size_t i = 0; i < files->count; i++) {
        free((char *)files->items[i].path);
    }
    files->count = 0;
}

int parcel_files_read_sources(const char *path, struct buf *text,
                              struct parcel_file *out, struct err *err)
{
    [[gnu::cleanup(parcel_sources_free)]] struct parcel_sources parsed = {};
    int rc = text_file_read(path, PARCEL_SOURCES_MAX, text, err);

    if (rc != 0) {
        return rc;
    }
    if (text->len == 0) {
        buf_str(text, "\n");
    }
    if (strstr((const char *)text->data, IDENTITY_MARK) != nullptr) {
        return err_set(err, ERR_BAD_INPUT,
                       "the file holds a private key, which no server may see");
    }
    *out = (struct parcel_file){.size = text->len, .path = PARCEL_SOURCES};
    parcel_digest(text->data, text->len, out->sha256);
    return parcel_sources_read((const char *)text->data, text->len, &parsed,
                               err);
}

/* ---- uploading ---- */

/* An object under the wrong digest would never be uploaded again, so the file
 * is read once more afterwards. */
static int upload_one(const struct upload_options *o, const char *folder,
                      const struct parcel_file *f, const char *bucket,
                      const char *key, struct err *err)
{
    char *path = mem_printf("%s/%s", folder, f->path);
    struct parcel_file after = {.size = 0};
    bool secret;
    int rc = upload_file(o, path, bucket, key, err);

    if (rc == 0 && (hash_file(path, NULL, &after, &secret, NULL) != 0 ||
                    strcmp(after.sha256, f->sha256) != 0)) {
        (void)s3_client_delete_object(o->client, bucket, key, NULL);
        rc = err_set(err, ERR_MISMATCH, "it changed while it was being sent");
    }
    free(path);
    return rc;
}

static int store_one(const struct upload_options *o,
                     const struct parcel_file *f, const char *folder,
                     const struct cli_target *from, const struct cli_target *to,
                     struct err *err)
{
    char *key = mem_printf("%s%s", to->key, f->sha256);
    const char *option =
        strcmp(f->path, PARCEL_SOURCES) == 0 ? "--sources" : "--folder";
    struct s3_info info;
    int rc = s3_client_head_object(o->client, to->bucket, key, &info, NULL);
    bool stored = rc == 0 && info.size == f->size;

    if (rc == 0) {
        s3_info_free(&info);
    }
    if (stored) {
        progress_skip(o->progress, f->size);
    } else if (folder != NULL) {
        rc = upload_one(o, folder, f, to->bucket, key, err);
    } else if (strcmp(from->bucket, to->bucket) == 0 &&
               strcmp(from->key, to->key) == 0) {
        rc =
            err_set(err, ERR_NOT_FOUND,
                    "its object is missing or cannot be read; give %s", option);
    } else {
        char *old = mem_printf("%s%s", from->key, f->sha256);
        rc = s3_client_copy_object(
            o->client, from->bucket, old, NULL,
            &(struct s3_put){.bucket = to->bucket, .key = key}, err);
        if (rc != 0) {
            err_wrap(err, rc, "it cannot be kept; give %s", option);
        }
        free(old);
    }
    free(key);
    return rc == 0 ? 0 : err_wrap(err, rc, "%.120s", f->path);
}

int parcel_files_store_sources(const struct upload_options *o,
                               const struct parcel *p, const struct buf *text,
                               const struct cli_target *from,
                               const struct cli_target *to, struct err *err)
{
    if (p->sources.size == 0) {
        return 0;
    }
    if (text->len == 0) {
        return store_one(o, &p->sources, nullptr, from, to, err);
    }
    char *key = mem_printf("%s%s", to->key, p->sources.sha256);
    int rc = upload_bytes(o, text->data, text->len, to->bucket, key, err);

    free(key);
    return rc;
}

int parcel_files_store(const struct upload_options *o, const struct parcel *p,
                       const char *folder, const struct cli_target *from,
                       const struct cli_target *to, struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < p->file_count && rc == 0; i++) {
        rc = store_one(o, &p->files[i], folder, from, to, err);
    }
    return rc;
}
