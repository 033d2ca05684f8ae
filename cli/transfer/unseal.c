#include "cli/transfer/unseal.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/special.h"
#include "base/files/text_file.h"
#include "base/mem.h"
#include "base/settings/config.h"
#include "cli/transfer/squeeze.h"
#include "crypto/seal/age.h"
#include "crypto/seal/seal.h"
#include "crypto/seal/seal_name.h"
#include "store/open/self_test.h"

#define FILE_MAX ((size_t)64 << 10)
#define ARMOR "-----BEGIN AGE ENCRYPTED FILE-----"
#define STEP ((size_t)128 << 10)

enum kind { UNKNOWN, ENVELOPE, AGE };

struct unseal {
    int (*sink)(void *arg, const void *p, size_t len, struct err *err);
    void *arg;
    enum kind kind;
    struct seal_opener *opener;
    struct age_reader *age;
    struct squeeze *unpack; /* of an envelope that says so */
    size_t first_len;
    uint8_t first[UNSEAL_SNIFF];
    uint8_t out[SEAL_OPEN_UPDATE_MAX(STEP)];
};

/* ---- identities ---- */

static int add_line(struct unseal_identities *all, const char *line,
                    struct err *err)
{
    struct seal_identity *grown;
    size_t size = sizeof *grown;
    int rc;

    if (*line == '\0' || *line == '#') {
        return 0;
    }
    if (all->count == UNSEAL_IDENTITIES_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "the file has more than %d identities",
                       UNSEAL_IDENTITIES_MAX);
    }
    if (all->items == NULL) {
        all->items = mem_calloc(UNSEAL_IDENTITIES_MAX, size);
    }
    grown = &all->items[all->count];
    rc = seal_identity_parse(line, grown, err);
    all->count += rc == 0;
    return rc;
}

int unseal_read_identities(const char *path, struct unseal_identities *out,
                           struct err *err)
{
    struct unseal_identities all = {NULL, 0};
    struct buf text = {0};
    unsigned number = 0;
    int rc;

    if (seal_holds_identity(path)) {
        return err_set(err, ERR_BAD_INPUT,
                       "identity file: give the name of the file, not the "
                       "private key itself");
    }
    if ((rc = text_file_read(path, FILE_MAX, &text, err)) != 0) {
        return err_wrap(err, rc, "identity file");
    }
    buf_char(&text, '\n');
    for (char *line = (char *)text.data, *end; rc == 0; line = end + 1) {
        end = strchr(line, '\n');
        if (end == NULL) {
            break;
        }
        number++;
        *end = '\0';
        rc = add_line(&all, text_file_trim_line(line), err);
    }
    if (rc != 0) {
        err_wrap(err, rc, "%s:%u", path, number);
    } else if (all.count == 0) {
        rc = err_set(err, ERR_BAD_INPUT, "%s: contains no identity", path);
    }
    buf_wipe(&text);
    if (rc != 0) {
        unseal_identities_free(&all);
        return rc;
    }
    *out = all;
    return 0;
}

static void append(struct unseal_identities *all,
                   const struct unseal_identities *more)
{
    CHECK(all->count + more->count <= UNSEAL_IDENTITIES_MAX);
    for (size_t i = 0; i < more->count; i++) {
        all->items[all->count++] = more->items[i];
    }
}

/* Adds the identities in @path if @all then has at most @max. */
static int add_identities(const char *path, struct unseal_identities *all,
                          struct err *err)
{
    struct unseal_identities more = {NULL, 0};
    int rc = unseal_read_identities(path, &more, err);

    if (rc != 0) {
        return rc;
    }
    if (all->count + more.count > UNSEAL_IDENTITIES_MAX) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "--identity %s: the files have more than %d identities",
                     path, UNSEAL_IDENTITIES_MAX);
    } else {
        append(all, &more);
    }
    unseal_identities_free(&more);
    return rc;
}

int unseal_read_identity_files(const struct config_list *paths,
                               struct unseal_identities *out, struct err *err)
{
    struct unseal_identities all = {
        mem_calloc(UNSEAL_IDENTITIES_MAX, sizeof *all.items), 0};

    CHECK(paths->count > 0);
    for (size_t i = 0; i < paths->count; i++) {
        int rc = add_identities(paths->items[i], &all, err);

        if (rc != 0) {
            unseal_identities_free(&all);
            return rc;
        }
    }
    *out = all;
    return 0;
}

void unseal_identities_free(struct unseal_identities *i)
{
    if (i->items != NULL) {
        mem_wipe(i->items, UNSEAL_IDENTITIES_MAX * sizeof *i->items);
        free(i->items);
    }
    *i = (struct unseal_identities){NULL, 0};
}

static int read_recipient(const char *text, struct seal_recipient *out,
                          struct err *err)
{
    int rc = seal_recipient_parse(text, out, err);

    if (rc != 0 && seal_holds_identity(text)) {
        return err_wrap(err, rc, "--recipient");
    }
    return rc == 0 ? 0 : err_wrap(err, rc, "--recipient %s", text);
}

int unseal_refuse_identities(const struct config_list *list, struct err *err)
{
    struct seal_recipient unused;

    for (size_t i = 0; i < list->count; i++) {
        if (seal_holds_identity(list->items[i])) {
            return read_recipient(list->items[i], &unused, err);
        }
    }
    return 0;
}

int unseal_read_recipients(const struct config_list *list,
                           struct seal_recipient out[SEAL_RECIPIENTS_MAX],
                           struct err *err)
{
    if (list->count < 1 || list->count > SEAL_RECIPIENTS_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "give from 1 to %d --recipient options",
                       SEAL_RECIPIENTS_MAX);
    }
    for (size_t i = 0; i < list->count; i++) {
        int rc = read_recipient(list->items[i], &out[i], err);
        if (rc != 0) {
            return rc;
        }
    }
    return self_test_sealing(err);
}

int unseal_read_names_key(const char *path, uint8_t key[SEAL_NAMES_KEY],
                          struct err *err)
{
    struct unseal_identities all;
    int rc = self_test_sealing(err);

    if (rc == 0) {
        rc = unseal_read_identities(path, &all, err);
    }
    if (rc == 0) {
        seal_names_key(&all.items[0], key);
        unseal_identities_free(&all);
    }
    return rc;
}

int unseal_read_names(const char *path, struct seal_names *out, struct err *err)
{
    uint8_t key[SEAL_NAMES_KEY];
    int rc = unseal_read_names_key(path, key, err);

    if (rc == 0) {
        seal_names_init(key, out);
        mem_wipe(key, sizeof key);
    }
    return rc;
}

int unseal_name(const struct seal_names *n, const char *name, char **out,
                struct err *err)
{
    struct buf b = {0};
    int rc = seal_name(n, name, strlen(name), &b, err);

    if (rc == 0) {
        *out = mem_strndup(b.len > 0 ? (const char *)b.data : "", b.len);
    }
    buf_free(&b);
    return rc;
}

/* ---- opening ---- */

bool unseal_is_sealed(const void *p, size_t len)
{
    return len >= UNSEAL_SNIFF &&
           (seal_is_envelope(p, len) || age_is_file(p, len));
}

struct unseal *unseal_new(const struct unseal_identities *identities,
                          int (*sink)(void *arg, const void *p, size_t len,
                                      struct err *err),
                          void *arg)
{
    struct unseal *u = mem_alloc(sizeof *u);

    u->sink = sink;
    u->arg = arg;
    u->opener = seal_opener_new(identities->items, identities->count);
    u->age = age_reader_new(identities->items, identities->count);
    return u;
}

void unseal_free(struct unseal *u)
{
    if (u == NULL) {
        return;
    }
    seal_opener_free(u->opener);
    age_reader_free(u->age);
    squeeze_free(u->unpack);
    mem_wipe(u, sizeof *u);
    free(u);
}

static bool is_packed(const struct unseal *u)
{
    return u->kind == ENVELOPE &&
           (seal_opener_flags(u->opener) & SEAL_FLAG_ZSTD) != 0;
}

static int give(struct unseal *u, size_t len, struct err *err)
{
    if (len == 0) {
        return 0;
    }
    if (!is_packed(u)) {
        return u->sink(u->arg, u->out, len, err);
    }
    if (u->unpack == NULL) {
        u->unpack = squeeze_new(true, u->sink, u->arg);
    }
    return squeeze_update(u->unpack, u->out, len, err);
}

static int give_last(struct unseal *u, size_t len, struct err *err)
{
    int rc = give(u, len, err);

    if (rc != 0 || !is_packed(u)) {
        return rc;
    }
    return u->unpack != NULL ? squeeze_final(u->unpack, err)
                             : err_set(err, ERR_CORRUPT, "zstd: cut");
}

static int open_bytes(struct unseal *u, const uint8_t *p, size_t len,
                      struct err *err)
{
    int rc = 0;

    while (len > 0 && rc == 0) {
        size_t n = len < STEP ? len : STEP;
        size_t made = 0;
        rc = u->kind == ENVELOPE
                 ? seal_opener_update(u->opener, p, n, u->out, &made, err)
                 : age_reader_update(u->age, p, n, u->out, &made, err);
        if (rc == 0) {
            rc = give(u, made, err);
        }
        p += n;
        len -= n;
    }
    return rc;
}

int unseal_update(struct unseal *u, const void *p, size_t len, struct err *err)
{
    const uint8_t *at = p;

    if (u->kind == UNKNOWN) {
        size_t n = UNSEAL_SNIFF - u->first_len;
        n = n < len ? n : len;
        memcpy(u->first + u->first_len, at, n);
        u->first_len += n;
        at += n;
        len -= n;
        if (u->first_len < UNSEAL_SNIFF) {
            return 0;
        }
        if (seal_is_envelope(u->first, UNSEAL_SNIFF)) {
            u->kind = ENVELOPE;
        } else if (age_is_file(u->first, UNSEAL_SNIFF)) {
            u->kind = AGE;
        } else if (memcmp(u->first, ARMOR, UNSEAL_SNIFF) == 0) {
            return err_set(err, ERR_BAD_INPUT,
                           "this age file is in ASCII armor: decrypt it with "
                           "godwit open --armor");
        }
        if (u->kind != UNKNOWN) {
            int rc = open_bytes(u, u->first, UNSEAL_SNIFF, err);
            if (rc != 0) {
                return rc;
            }
        }
    }
    return u->kind == UNKNOWN
               ? err_set(err, ERR_BAD_INPUT,
                         "not sealed: the data is neither in Godwit's sealed "
                         "format nor an age file")
               : open_bytes(u, at, len, err);
}

int unseal_final(struct unseal *u, struct err *err)
{
    size_t made = 0;
    int rc;

    if (u->kind == UNKNOWN) {
        return err_set(err, ERR_BAD_INPUT,
                       "not sealed: the data is neither in Godwit's sealed "
                       "format nor an age file");
    }
    rc = u->kind == ENVELOPE ? seal_opener_final(u->opener, u->out, &made, err)
                             : age_reader_final(u->age, u->out, &made, err);
    return rc != 0 ? rc : give_last(u, made, err);
}

static struct chunk_reader *chunks_of(const struct unseal *u, size_t *offset)
{
    return u->kind == AGE ? age_reader_chunks(u->age, offset)
                          : seal_opener_chunks(u->opener, offset);
}

bool unseal_layout(const struct unseal *u, struct unseal_layout *out)
{
    out->compressed = is_packed(u);
    return chunks_of(u, &out->offset) != NULL;
}

int unseal_chunk(struct unseal *u, uint32_t number, bool last, const void *p,
                 size_t len, struct err *err)
{
    size_t offset;
    struct chunk_reader *chunks = chunks_of(u, &offset);
    int rc;

    CHECK(chunks != NULL);
    if (number == 0) {
        squeeze_free(u->unpack);
        u->unpack = NULL;
    }
    rc = chunk_reader_open(chunks, number, last, p, len, u->out, err);
    if (rc != 0) {
        return rc;
    }
    return last ? give_last(u, len - PRIM_TAG, err)
                : give(u, len - PRIM_TAG, err);
}

int unseal_check_target(const char *identity, const char *path, struct err *err)
{
    return fs_same_file(identity, path) && !special_is(path)
               ? err_set(err, ERR_DENIED,
                         "%s: not replaced: it is the identity file", path)
               : 0;
}

int unseal_check_target_of_all(const struct config_list *identities,
                               const char *path, struct err *err)
{
    int rc = 0;

    for (size_t i = 0; identities != NULL && i < identities->count && rc == 0;
         i++) {
        rc = unseal_check_target(identities->items[i], path, err);
    }
    return rc;
}
