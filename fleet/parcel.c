#include "fleet/parcel.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/seal/seal_key.h"

#define MAGIC "godwit-edge-parcel-1"

static int refuse(struct err *err, const char *why)
{
    return err_set(err, ERR_BAD_INPUT, "%s", why);
}

/* ---- writing ---- */

static void put_file(const struct parcel_file *f, struct buf *out)
{
    buf_printf(out, "file %s %llu %s\n", f->sha256, (unsigned long long)f->size,
               f->path);
}

static void put_files(const struct parcel *p, struct buf *out)
{
    size_t i = 0;

    while (i < p->file_count && strcmp(p->files[i].path, PARCEL_SOURCES) < 0) {
        put_file(&p->files[i++], out);
    }
    if (p->sources.size > 0) {
        put_file(&p->sources, out);
    }
    while (i < p->file_count) {
        put_file(&p->files[i++], out);
    }
}

void parcel_statement(const struct parcel *p, struct buf *out)
{
    buf_printf(out, MAGIC " %llu %s\n", (unsigned long long)p->serial,
               p->place);
    for (size_t i = 0; i < p->recipient_count; i++) {
        buf_printf(out, "recipient %s\n", p->recipients[i]);
    }
    put_files(p, out);
}

void parcel_put_signature(const struct buf *signature, struct buf *out)
{
    buf_str(out, "signature ");
    for (size_t i = 0; i < signature->len; i++) {
        buf_printf(out, "%02x", signature->data[i]);
    }
    buf_char(out, '\n');
}

/* ---- names ---- */

/* Returns true for UTF-8 without the control characters C0, DEL and C1. */
static bool is_plain(const char *text)
{
    for (const uint8_t *p = (const uint8_t *)text; *p != '\0'; p++) {
        if (*p < ' ' || *p == 0x7f || (*p == 0xc2 && p[1] < 0xa0)) {
            return false;
        }
    }
    return text_utf8(text, strlen(text));
}

int parcel_check_path(const char *path, struct err *err)
{
    if (!is_plain(path)) {
        return refuse(err, "a path must be UTF-8 without control characters");
    }
    for (size_t at = 0, depth = 1;; depth++) {
        size_t len = strcspn(path + at, "/");
        if (len <= 2 && strspn(path + at, ".") == len) {
            return refuse(err,
                          "a path must be relative, and no part of it may "
                          "be empty, \".\" or \"..\"");
        }
        at += len;
        if (at > PARCEL_PATH_MAX || depth > PARCEL_DEPTH_MAX ||
            len > PARCEL_NAME_MAX) {
            return err_set(err, ERR_BAD_INPUT,
                           "a path may have at most %d bytes, in %d parts of "
                           "up to %d bytes",
                           PARCEL_PATH_MAX, PARCEL_DEPTH_MAX, PARCEL_NAME_MAX);
        }
        if (path[at++] == '\0') {
            return 0;
        }
    }
}

const char *parcel_digest(const void *p, size_t len,
                          char out[PARCEL_DIGEST_TEXT])
{
    uint8_t sum[PRIM_SHA256];

    prim_sha256(p, len, sum);
    return text_hex(sum, sizeof sum, out);
}

bool parcel_is_digest(const char *text)
{
    size_t len = strspn(text, "0123456789abcdef");

    return len == 2 * PRIM_SHA256 && text[len] == '\0';
}

const struct parcel_file *parcel_find(const struct parcel *p,
                                      const char *sha256)
{
    for (size_t i = 0; i < p->file_count; i++) {
        if (strcmp(p->files[i].sha256, sha256) == 0) {
            return &p->files[i];
        }
    }
    return p->sources.size > 0 && strcmp(p->sources.sha256, sha256) == 0
               ? &p->sources
               : NULL;
}

/* ---- reading ---- */

/* Cuts the next word off *@rest, which is "" after the last. */
static char *next_word(char **rest)
{
    char *word = *rest;

    *rest += strcspn(word, " ");
    if (**rest != '\0') {
        *(*rest)++ = '\0';
    }
    return word;
}

static int take_head(struct parcel *p, char *line, struct err *err)
{
    if (strcmp(next_word(&line), MAGIC) != 0 ||
        !text_u64(next_word(&line), &p->serial) || p->serial == 0 ||
        p->serial > PARCEL_SERIAL_MAX || strchr(line, '/') == NULL ||
        !is_plain(line)) {
        return refuse(err, "expected " MAGIC " SERIAL BUCKET/PREFIX");
    }
    p->place = line;
    return 0;
}

static int take_recipient(struct parcel *p, char *text, struct err *err)
{
    struct seal_recipient key;

    if (p->recipient_count == PARCEL_RECIPIENTS_MAX) {
        return err_set(err, ERR_BAD_INPUT, "more than %d recipients",
                       PARCEL_RECIPIENTS_MAX);
    }
    p->recipients[p->recipient_count++] = text;
    return seal_recipient_parse(text, &key, err);
}

/* Returns true if @f cannot be in one folder with the earlier file @e. */
static bool clashes(const struct parcel_file *e, const struct parcel_file *f)
{
    return strcmp(e->path, f->path) >= 0 ||
           (text_starts(f->path, e->path) && f->path[strlen(e->path)] == '/') ||
           (e->size != f->size && strcmp(e->sha256, f->sha256) == 0);
}

static int take_file(struct parcel *p, char *line, struct err *err)
{
    const char *sha256 = next_word(&line);
    struct parcel_file f = {.size = 0};

    if (!parcel_is_digest(sha256) || !text_u64(next_word(&line), &f.size)) {
        return refuse(err, "expected file SHA256 SIZE PATH");
    }
    if (p->file_count == PARCEL_FILES_MAX ||
        f.size > PARCEL_BYTES_MAX - p->bytes) {
        return err_set(err, ERR_BAD_INPUT, "more than %d files or %d GiB",
                       PARCEL_FILES_MAX, (int)(PARCEL_BYTES_MAX >> 30));
    }
    memcpy(f.sha256, sha256, sizeof f.sha256);
    f.path = line;
    for (size_t i = 0; i < p->file_count; i++) {
        if (clashes(&p->files[i], &f)) {
            return refuse(err,
                          "the file is out of order, or clashes with an "
                          "earlier one");
        }
    }
    p->files = mem_realloc(p->files, (p->file_count + 1) * sizeof f);
    p->files[p->file_count++] = f;
    p->bytes += f.size;
    return parcel_check_path(f.path, err);
}

static int take_line(struct parcel *p, char *line, struct err *err)
{
    const char *kind = next_word(&line);
    size_t len = strlen(line);

    if (p->signature_len > 0) {
        return refuse(err, "nothing may follow the signature");
    }
    if (strcmp(kind, "recipient") == 0 && p->file_count == 0) {
        return take_recipient(p, line, err);
    }
    if (strcmp(kind, "file") == 0) {
        return take_file(p, line, err);
    }
    p->signed_len = (size_t)(kind - p->words);
    p->signature_len = len / 2;
    return strcmp(kind, "signature") == 0 && len > 0 &&
                   len <= 2 * sizeof p->signature &&
                   text_unhex(line, len, p->signature, len / 2)
               ? 0
               : refuse(err, "expected recipients, files and a signature");
}

static int take_lines(struct parcel *p, struct err *err)
{
    char *line = p->words;
    unsigned number = 0;

    for (char *end; (end = strchr(line, '\n')) != NULL; line = end + 1) {
        *end = '\0';
        if ((number++ == 0 ? take_head : take_line)(p, line, err) != 0) {
            return err_wrap(err, ERR_BAD_INPUT, "line %u of the parcel",
                            number);
        }
    }
    return line == p->words + p->len && p->signature_len > 0 &&
                   p->recipient_count + p->file_count > 0
               ? 0
               : refuse(err, "the parcel is incomplete");
}

static void set_sources_apart(struct parcel *p)
{
    size_t count = 0;

    for (size_t i = 0; i < p->file_count; i++) {
        const struct parcel_file f = p->files[i];

        if (strcmp(f.path, PARCEL_SOURCES) == 0 && f.size > 0 &&
            f.size <= PARCEL_SOURCES_MAX) {
            p->sources = f;
            p->bytes -= f.size;
        } else {
            p->files[count++] = f;
        }
    }
    p->file_count = count;
}

int parcel_parse(const void *text, size_t len, struct parcel *out,
                 struct err *err)
{
    struct parcel p = {.len = len};

    if (len == 0 || len > PARCEL_TEXT_MAX || memchr(text, 0, len) != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "a parcel must be a text of at most %u KiB",
                       PARCEL_TEXT_MAX >> 10);
    }
    p.text = mem_strndup(text, len);
    p.words = mem_strdup(p.text);
    if (take_lines(&p, err) != 0) {
        parcel_free(&p);
        return ERR_BAD_INPUT;
    }
    set_sources_apart(&p);
    parcel_digest(text, len, p.sha256);
    *out = p;
    return 0;
}

void parcel_free(struct parcel *p)
{
    free(p->files);
    free(p->text);
    free(p->words);
    *p = (struct parcel){.serial = 0};
}

/* ---- decisions ---- */

int parcel_check_recipients(const struct parcel *p, struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < p->recipient_count && rc == 0; i++) {
        struct seal_segment *trial = NULL;
        struct seal_recipient key;
        rc = seal_recipient_parse(p->recipients[i], &key, err);
        if (rc == 0) { /* only this finds a point of low order */
            rc = seal_segment_new(&key, 1, PRIM_CHACHA20_POLY1305, &trial, err);
        }
        seal_segment_free(trial);
    }
    return rc;
}

bool parcel_is_below(const char *group, const char *place, const char *device)
{
    if (!text_starts(place, group)) {
        return false;
    }
    const char *rest = place + strlen(group);

    return *group == '\0' || text_ends(group, "/") || *rest == '/' ||
           *rest == '\0' ||
           (text_starts(rest, device) && rest[strlen(device)] == '/');
}

int parcel_check_follows(const struct parcel *next, const struct parcel *held,
                         const char *place, const char *device, struct err *err)
{
    if (!parcel_is_below(next->place, place, device)) {
        return err_set(err, ERR_DENIED,
                       "the parcel is for devices below %.80s, but this one "
                       "was enrolled below %.80s",
                       next->place, place);
    }
    if (next->serial <= held->serial) {
        return err_set(err, ERR_DENIED,
                       "the parcel is not newer than parcel %llu",
                       (unsigned long long)held->serial);
    }
    /* Otherwise a server that hides the previous parcel from the owner could
     * bring back the keys of the enrolment, or have the files removed. */
    if ((next->recipient_count == 0 && held->recipient_count > 0) ||
        (next->file_count == 0 && held->file_count > 0)) {
        return err_set(err, ERR_DENIED,
                       "the parcel has no %s, unlike parcel %llu; send both",
                       next->file_count == 0 ? "files" : "recipients",
                       (unsigned long long)held->serial);
    }
    return 0;
}
