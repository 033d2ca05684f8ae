#include "store/open/way_back.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/wire.h"
#include "client/s3_client.h"
#include "meta/raft/raft_entry.h"
#include "meta/raft/raft_log.h"
#include "meta/restore/meta_rebuild.h"
#include "meta/restore/source.h"
#include "store/keys/master_keys.h"
#include "store/keys/root_source.h"
#include "store/open/open.h"
#include "store/open/stopped.h"
#include "store/store.h"

struct way_back {
    struct place place;
    struct chains chains; /* in the end, those of one store that have a head */
    struct root_keys roots;
    const struct chain *chain; /* of the base that was written last */
    size_t passed_over; /* so many of the newest chains serve no moment */
    bool (*pace)(void *arg, uint64_t bytes); /* only in a check */
    void *arg;
};

/* Replaces @out by the contents of the piece @name. */
static int read_piece(struct way_back *w, const char *name, struct buf *out,
                      struct err *err)
{
    struct buf piece = {0};
    int rc = place_get(&w->place, name, NULL, &piece, err);

    buf_clear(out);
    if (rc == 0 && (rc = piece_open(&piece, &w->roots, name, out, err)) != 0) {
        err_wrap(err, rc, "%s%s", w->place.prefix, name);
    }
    if (rc == 0 && w->pace != NULL && !w->pace(w->arg, piece.len)) {
        rc = err_set(err, ERR_CLOSED, "the server is stopping");
    }
    buf_free(&piece);
    return rc;
}

/* ---- the source ---- */

static int copy_base(struct way_back *w, unsigned partition, int fd,
                     const char *path, struct err *err)
{
    char name[PIECE_NAME_MAX];
    struct buf part = {0};
    uint64_t size = 0;
    int rc = read_piece(w, piece_head_name(w->chain->id, name), &part, err);

    if (rc == 0 && part.len / 8 <= partition) {
        rc = err_set(err, ERR_CORRUPT, "%s: has too few partitions", name);
    } else if (rc == 0) {
        size = load_u64(part.data + (size_t)8 * partition);
    }
    for (uint64_t n = 0; rc == 0 && n * PIECE_BYTES < size; n++) {
        piece_base_name(w->chain->id, partition, n, name);
        rc = read_piece(w, name, &part, err);
        if (rc == 0 && fd >= 0 && fs_write_all(fd, part.data, part.len) != 0) {
            rc = err_errno(err, "%s: write", path);
        }
    }
    buf_wipe(&part);
    return rc;
}

/* Returns the newest of the first @count chains that was made by @until_ms. */
static const struct chain *newest_by(const struct way_back *w, size_t count,
                                     uint64_t until_ms)
{
    for (size_t i = count; i-- > 0;) {
        if (w->chains.items[i].made_ms <= until_ms) {
            return &w->chains.items[i];
        }
    }
    return NULL;
}

static int get_base(void *arg, unsigned partition, uint64_t until_ms,
                    const char *path, uint64_t *made_ms, struct err *err)
{
    struct way_back *w = arg;
    char when[TEXT_TIME_MAX];
    int fd, rc;

    w->chain = newest_by(
        w, w->chains.count - (until_ms != UINT64_MAX ? w->passed_over : 0),
        until_ms);
    if (w->chain == NULL) {
        return err_set(err, ERR_NOT_FOUND,
                       "--until: the copy goes back only to %s; older states "
                       "are deleted after --gc-delay, and by an erasure. With "
                       "--incomplete, you get the oldest state instead",
                       text_iso8601(w->chains.items[0].made_ms, when));
    }
    if (!w->chain->complete) {
        return err_set(err, ERR_CORRUPT,
                       "%s%s: lacks a part of its base; delete this folder to "
                       "restore from an older one",
                       w->place.prefix, w->chain->id);
    }
    *made_ms = w->chain->made_ms;
    if (path == NULL) {
        return copy_base(w, partition, -1, NULL, err);
    }
    fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return err_errno(err, "%s: open", path);
    }
    rc = copy_base(w, partition, fd, path, err);
    return close(fd) != 0 && rc == 0 ? err_errno(err, "%s: close", path) : rc;
}

/* All partitions must come from the chain that the first one has chosen. */
static bool pass_over(void *arg, unsigned partition, uint64_t until_ms)
{
    struct way_back *w = arg;
    const size_t older = (size_t)(w->chain - w->chains.items);

    if (partition > 0 || newest_by(w, older, until_ms) == NULL) {
        return false;
    }
    w->passed_over = w->chains.count - older;
    return true;
}

/* A date that has yet to come counts only if no chain has another. */
static uint64_t get_beginning(void *arg)
{
    const struct way_back *w = arg;

    CHECK(w->chains.count > 0);
    for (size_t i = 0; i < w->chains.count; i++) {
        if (w->chains.items[i].made_ms <= clock_real_ms()) {
            return w->chains.items[i].made_ms;
        }
    }
    return w->chains.items[0].made_ms;
}

static uint64_t get_next_change(void *arg, unsigned partition)
{
    const struct way_back *w = arg;
    const struct chain *next = w->chain + 1;

    return next < w->chains.items + w->chains.count
               ? next->first_changes[partition]
               : UINT64_MAX;
}

static int give_entries(const struct buf *batch, unsigned partition,
                        uint64_t after, meta_source_fn *fn, void *fn_arg,
                        struct err *err)
{
    struct wire_reader in;
    int rc = 0;

    wire_init(&in, batch->data, batch->len);
    while (rc == 0 && in.left > 0) {
        struct raft_log_entry e = {.type = RAFT_ENTRY_COMMAND};
        unsigned of = get_u16(&in);
        uint64_t logged_ms;
        e.index = get_u64(&in);
        logged_ms = get_u64(&in);
        e.data = get_blob(&in, PIECE_BYTES_MAX, &e.len);
        if (!wire_ok(&in)) {
            return err_set(err, ERR_CORRUPT, "a log entry is cut off");
        }
        if (of == partition && e.index > after) {
            void *aligned = mem_dup(e.data, e.len);
            e.data = aligned;
            rc = fn(fn_arg, &e, logged_ms, err);
            free(aligned);
        }
    }
    return rc;
}

/* Pieces are written in order, so a gap is damage, and not the end. */
static int get_entries(void *arg, unsigned partition, uint64_t after,
                       meta_source_fn *fn, void *fn_arg, struct err *err)
{
    struct way_back *w = arg;
    char name[PIECE_NAME_MAX];
    struct buf batch = {0};
    int rc = 0;

    for (uint64_t n = 0; n < w->chain->logs && rc == 0; n++) {
        rc = read_piece(w, piece_log_name(w->chain->id, n, name), &batch, err);
        if (rc == ERR_NO_KEY || rc == ERR_CORRUPT) {
            rc = err_wrap(err, ERR_CORRUPT,
                          "to restore what came before, delete this object and "
                          "the later ones in its folder");
        } else if (rc == 0) {
            rc = give_entries(&batch, partition, after, fn, fn_arg, err);
        }
    }
    buf_wipe(&batch);
    return rc;
}

/* ---- whose chains count ---- */

static bool is_of(const struct chain *c, const uint8_t cluster[16])
{
    return c->has_head && memcmp(c->last.cluster, cluster, 16) == 0;
}

/* A passphrase gives another key for each cluster. */
static int has_key(struct way_back *w, struct store *store, bool *has,
                   struct err *err)
{
    int rc = root_source_is_none(store)
                 ? err_set(err, ERR_BAD_INPUT, "--master-key: is needed")
                 : root_source_read(store, &w->roots, err);

    *has = false;
    for (size_t i = 0; rc == 0 && i < w->chains.count; i++) {
        const struct chain *c = &w->chains.items[i];
        *has = *has || (is_of(c, store->cluster_id) &&
                        root_keys_find(&w->roots, c->last.mark) != NULL);
    }
    return rc == ERR_NOT_FOUND
               ? err_wrap(err, rc, "pass the root key with --master-key")
               : rc;
}

static bool is_first_of_cluster(const struct chains *all, size_t at)
{
    for (size_t i = 0; i < at; i++) {
        if (is_of(&all->items[i], all->items[at].last.cluster)) {
            return false;
        }
    }
    return all->items[at].has_head;
}

/* Sets the store's cluster to the one whose copy the root key opens, unless the
 * data folder is of a cluster already. */
static int find_cluster(struct way_back *w, struct store *store,
                        struct err *err)
{
    uint8_t found[16] = {0};
    size_t tried = 0, opened = 0;
    bool has = false;
    int rc = store_read_cluster(store, err);

    if (rc != ERR_NOT_FOUND) {
        return rc == 0 ? has_key(w, store, &has, err) : rc;
    }
    for (size_t i = 0; i < w->chains.count; i++) {
        if (!is_first_of_cluster(&w->chains, i)) {
            continue;
        }
        memcpy(store->cluster_id, w->chains.items[i].last.cluster, 16);
        if ((rc = has_key(w, store, &has, err)) != 0) {
            return rc;
        }
        tried++;
        if (has && opened++ == 0) {
            memcpy(found, store->cluster_id, sizeof found);
        }
    }
    if (opened > 1) {
        return err_set(err, ERR_MISMATCH,
                       "has the copies of several stores with this root key");
    }
    if (opened == 0) {
        return tried == 0 ? 0
                          : err_set(err, ERR_DENIED,
                                    "was not written with this root key");
    }
    memcpy(store->cluster_id, found, sizeof found);
    return tried > 1 ? has_key(w, store, &has, err) : 0;
}

/* An era is the time at which it began. */
static int check_one_writer(const struct way_back *w, struct err *err)
{
    const struct chain *newest = &w->chains.items[w->chains.count - 1];

    for (size_t i = 0; i < w->chains.count; i++) {
        const struct chain *c = &w->chains.items[i];
        if (c->last.era < newest->last.era &&
            c->last.written_ms > newest->made_ms) {
            return err_set(err, ERR_MISMATCH,
                           "a restored copy of the store wrote the folder %s, "
                           "while the store went on in %s: delete the folders "
                           "of the one that you do not want",
                           newest->id, c->id);
        }
    }
    return 0;
}

static int choose_chains(struct way_back *w, struct store *store,
                         struct err *err)
{
    struct chains *all = &w->chains;
    size_t count = 0;
    int rc = place_chains(&w->place, false, all, err);

    for (size_t i = 0; i < all->count && rc == 0; i++) {
        if (all->items[i].has_head && !all->items[i].readable) {
            rc = err_set(err, ERR_CORRUPT,
                         "%s%s: its head or its last object is damaged, or was "
                         "written by a later release",
                         w->place.prefix, all->items[i].id);
        }
    }
    if (rc != 0 ||
        (w->pace == NULL && (rc = find_cluster(w, store, err)) != 0)) {
        return rc;
    }
    for (size_t i = 0; i < all->count; i++) {
        if (is_of(&all->items[i], store->cluster_id)) {
            all->items[count++] = all->items[i];
        }
    }
    all->count = count;
    return count > 0
               ? check_one_writer(w, err)
               : err_set(err, ERR_NOT_FOUND,
                         "has no complete copy of this store's catalogue");
}

int way_back_restore(const struct server_options *o, struct s3_client *client,
                     const char *path, struct meta_rebuild *r,
                     struct piece_label *newest, struct err *err)
{
    struct store *store = store_new(o);
    struct way_back w = {.chain = NULL};
    struct meta_source source = {.arg = &w,
                                 .has_one_log = true,
                                 .begins_ms = get_beginning,
                                 .base = get_base,
                                 .pass_over = pass_over,
                                 .entries = get_entries,
                                 .next_change = get_next_change};
    int rc = root_source_check(o, err);

    rc = rc == 0 ? place_init(&w.place, path, err) : rc;
    w.place.client = client;
    if (rc == 0 && (rc = choose_chains(&w, store, err)) != 0) {
        err_wrap(err, rc, "%s", r->from);
    }
    memcpy(r->cluster, store->cluster_id, sizeof r->cluster);
    store_free(store);
    if (rc == 0 && newest != NULL) {
        *newest = w.chains.items[w.chains.count - 1].last;
    } else if (rc == 0) {
        source.partitions = w.chains.items[0].last.partitions;
        r->source = &source;
        rc = store_catalogue_rebuild(o, r, err);
        r->source = NULL;
    }
    mem_wipe(&w.roots, sizeof w.roots);
    free(w.chains.items);
    place_free(&w.place);
    return rc;
}

int way_back_check(struct store *store, const struct follower_state *copy,
                   bool (*pace)(void *arg, uint64_t bytes), void *arg,
                   struct err *err)
{
    struct way_back w = {.pace = pace, .arg = arg};
    struct master_roots roots;
    uint64_t made_ms;
    int rc = follower_place(store, &w.place, err);

    master_keys_roots(store, &roots);
    w.roots = roots.keys;
    if (rc == 0) {
        rc = place_check_chain(&w.place, copy->chain, copy->bases, copy->logs,
                               err);
    }
    if (rc == 0) {
        rc = choose_chains(&w, store, err);
        rc = rc == ERR_CORRUPT ? ERR_IO : rc; /* the operator must delete it */
    }
    for (unsigned i = 0; rc == 0 && i < store->partitions; i++) {
        rc = get_base(&w, i, UINT64_MAX, NULL, &made_ms, err);
    }
    rc = rc == 0 ? get_entries(&w, 0, UINT64_MAX, NULL, NULL, err) : rc;
    if (rc == 0 &&
        (strcmp(w.chain->id, copy->chain) != 0 || w.chain->logs < copy->logs)) {
        rc = err_set(err, ERR_CORRUPT, "%s: lacks objects", copy->chain);
    }
    mem_wipe(&roots, sizeof roots);
    mem_wipe(&w.roots, sizeof w.roots);
    free(w.chains.items);
    s3_client_free(w.place.client);
    place_free(&w.place);
    return rc == 0
               ? 0
               : err_wrap(err, rc, "the continuous backup (the followed copy)");
}
