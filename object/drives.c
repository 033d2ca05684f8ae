#include "object/drives.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/threads/patience.h"
#include "base/units.h"
#include "erasure/placement.h"
#include "node/peers.h"
#include "node/shard_server.h"

/* Where a drive stands: its disk may be replaced, and the new one be another
 * drive. */
struct place {
    struct drives *drives;
    struct shard_store *store;
    /* Of who opened it; asked first. */
    int (*may_make)(void *arg, const char *path, uint16_t *drive,
                    struct err *err);
    void *arg;
    atomic_bool asks;   /* an empty folder waits for drives_permit */
    atomic_uint permit; /* what it may become, once; or PLACEMENT_NO_DRIVE */
    atomic_bool removed, draining;
    uint64_t wiped; /* the attachment for which drives_wipe_once has begun */
};

struct drives {
    bool alone; /* of no cluster: a place always has the same drive */
    struct peers *peers;
    struct shard_server *server; /* NULL: alone */
    struct place places[DRIVES_MAX];
    size_t count;
    bool hangs; /* a drive that was closed may still use its place */
};

/* Called by the place's drive, for an empty folder. */
static int judge_empty(void *arg, const char *path, uint16_t *drive,
                       struct err *err)
{
    struct place *p = arg;
    struct stat folder;
    uint16_t permit;
    int rc = p->may_make != NULL ? p->may_make(p->arg, path, drive, err) : 0;

    if (rc != 0 || p->drives->alone) {
        return rc;
    }
    /* Not asked before there is a folder: the drive may yet be removed. */
    if (stat(path, &folder) != 0) {
        return err_set(err, ERR_NOT_FOUND, "no such folder");
    }
    permit = (uint16_t)atomic_exchange(&p->permit, PLACEMENT_NO_DRIVE);
    if (permit == PLACEMENT_NO_DRIVE) {
        atomic_store(&p->asks, true);
        return err_set(err, ERR_IO,
                       "the folder is empty, and the cluster has not assigned "
                       "it a drive id yet");
    }
    if (permit != *drive) {
        peers_renumber(p->drives->peers, *drive, permit);
        *drive = permit;
        atomic_store(&p->removed, false);
    }
    return 0;
}

/* The place of drive @id; NULL when there is none. */
static struct place *place_of(struct drives *d, uint16_t id)
{
    struct shard_store *s = peers_store(d->peers, id);

    for (size_t i = 0; i < d->count && s != NULL; i++) {
        if (d->places[i].store == s) {
            return &d->places[i];
        }
    }
    return NULL;
}

/* A drive on its way into its place. */
struct opening {
    struct place *place;
    struct shard_store_options options;
    pthread_t thread;
    bool has_thread;
    int status;
    struct err err;
};

/* @permit: PLACEMENT_NO_DRIVE, or @id. */
static int prepare(struct drives *d, size_t i, const char *path, uint16_t id,
                   uint16_t permit, const struct shard_store_options *shared,
                   struct opening *out, struct err *err)
{
    struct place *p;

    if (i >= DRIVES_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "drive: a server may have at most %d drives",
                       DRIVES_MAX);
    }
    p = &d->places[i];
    p->drives = d;
    p->may_make = shared->may_make;
    p->arg = shared->arg;
    atomic_store(&p->permit, permit);
    *out = (struct opening){.place = p, .options = *shared};
    out->options.path = path;
    out->options.drive = id;
    out->options.may_make = judge_empty;
    out->options.arg = p;
    return 0;
}

static void *open_place(void *opening)
{
    struct opening *o = opening;

    o->status = shard_store_open(&o->options, &o->place->store, &o->err);
    return NULL;
}

static int outcome_of(const struct opening *o, struct err *err)
{
    return o->status == 0 ? 0
                          : err_set(err, o->status, "drive %s: %s",
                                    o->options.path, o->err.text);
}

/* Opening a full drive takes minutes, so those that have shards are opened side
 * by side. The others follow, so that a start that is refused makes no drive of
 * a folder behind the fault. */
static int open_all(struct opening *all, size_t count, struct err *err)
{
    int rc = 0;

    for (struct opening *o = all; o < all + count; o++) {
        struct drive_peek found;
        drives_peek(o->options.path, &found, NULL);
        o->has_thread = found.used && found.id == o->options.drive &&
                        pthread_create(&o->thread, NULL, open_place, o) == 0;
    }
    for (struct opening *o = all; o < all + count; o++) {
        if (o->has_thread) {
            pthread_join(o->thread, NULL);
            rc = rc == 0 ? outcome_of(o, err) : rc;
        }
    }
    for (struct opening *o = all; o < all + count && rc == 0; o++) {
        if (!o->has_thread) {
            open_place(o);
            rc = outcome_of(o, err);
        }
    }
    return rc;
}

/* Takes the @count drives in, all or none. */
static int add_all(struct drives *d, struct opening *all, size_t count,
                   struct err *err)
{
    int rc = open_all(all, count, err);

    for (struct opening *o = all; o < all + count; o++) {
        if (rc == 0) {
            peers_add(d->peers, o->place->store, o->options.drive);
            d->count++;
        } else {
            d->hangs |= !shard_store_close(o->place->store);
            o->place->store = NULL;
        }
    }
    return rc;
}

int drives_add(struct drives *d, const char *path, uint16_t id,
               const struct shard_store_options *shared, struct err *err)
{
    struct opening o;
    int rc = prepare(d, d->count, path, id, id, shared, &o, err);

    return rc == 0 ? add_all(d, &o, 1, err) : rc;
}

int drives_open(const char *const *paths, const uint16_t *ids, size_t count,
                bool ask, const struct shard_store_options *shared,
                struct drives **out, struct err *err)
{
    struct drives *d = mem_alloc(sizeof *d);
    struct opening *all = mem_calloc(count + 1, sizeof *all);
    size_t wanted = 0;
    int rc = 0;

    d->alone = ids == NULL;
    d->peers = peers_new();
    for (size_t i = 0; i < count && rc == 0; i++) {
        uint16_t id = ids != NULL ? ids[i] : (uint16_t)i;
        if (id != PLACEMENT_NO_DRIVE) {
            rc = prepare(d, wanted, paths[i], id, ask ? PLACEMENT_NO_DRIVE : id,
                         shared, &all[wanted], err);
            wanted++;
        }
    }
    rc = rc == 0 ? add_all(d, all, wanted, err) : rc;
    free(all);
    if (rc != 0) {
        drives_close(d);
        return rc;
    }
    *out = d;
    return 0;
}

void drives_serve(struct drives *d, struct net *n)
{
    CHECK(d->server == NULL);
    d->server = shard_server_new(n, d->peers);
}

void drives_stop(struct drives *d)
{
    if (d != NULL && d->server != NULL) {
        shard_server_stop(d->server);
        peers_stop(d->peers);
    }
}

void drives_close(struct drives *d)
{
    if (d == NULL) {
        return;
    }
    shard_server_free(d->server);
    for (size_t i = 0; i < d->count; i++) {
        d->hangs |= !shard_store_close(d->places[i].store);
    }
    if (!d->hangs) {
        peers_free(d->peers);
        free(d);
    }
}

size_t drives_count(const struct drives *d)
{
    return d->count;
}

bool drives_has(const struct drives *d, const char *path)
{
    for (size_t i = 0; i < d->count; i++) {
        if (strcmp(drives_path(d, i), path) == 0) {
            return true;
        }
    }
    return false;
}

bool drives_asks(struct drives *d, uint16_t id)
{
    const struct place *p = place_of(d, id);

    return p != NULL && atomic_load(&p->asks);
}

void drives_permit(struct drives *d, uint16_t id, uint16_t as)
{
    struct place *p = place_of(d, id);

    CHECK(p != NULL);
    atomic_store(&p->permit, as);
    atomic_store(&p->asks, false);
}

void drives_note_removed(struct drives *d, uint16_t id, bool removed)
{
    struct place *p = place_of(d, id);

    peers_note_retiring(d->peers, id, PEER_REMOVED, removed);
    if (p != NULL) {
        atomic_store(&p->removed, removed);
    }
    if (p != NULL && removed) { /* a permission from before has ended */
        atomic_store(&p->permit, PLACEMENT_NO_DRIVE);
    }
}

bool drives_removed(const struct drives *d, size_t i)
{
    CHECK(i < d->count);
    return atomic_load(&d->places[i].removed);
}

void drives_note_draining(struct drives *d, size_t i, bool draining)
{
    CHECK(d->alone);
    CHECK(i < d->count);
    atomic_store(&d->places[i].draining, draining);
    peers_note_retiring(d->peers, drives_id(d, i), PEER_DRAINED, draining);
}

bool drives_draining(const struct drives *d, size_t i)
{
    CHECK(i < d->count);
    return atomic_load(&d->places[i].draining);
}

struct peers *drives_peers(struct drives *d)
{
    return d->peers;
}

static struct shard_store *drives_store(const struct drives *d, size_t i)
{
    CHECK(i < d->count);
    return d->places[i].store;
}

void drives_release(struct drives *d, size_t i)
{
    shard_store_release(drives_store(d, i));
}

bool drives_wipe_once(struct drives *d, size_t i)
{
    struct shard_store *s = drives_store(d, i);
    uint64_t attachment = shard_store_losses(s).opens;
    int status;

    if (d->places[i].wiped != attachment) {
        d->places[i].wiped = attachment;
        shard_store_wipe(s);
    }
    return shard_store_wipe_ended(s, &status, NULL);
}

const char *drives_path(const struct drives *d, size_t i)
{
    return shard_store_path(drives_store(d, i));
}

uint16_t drives_id(const struct drives *d, size_t i)
{
    return shard_store_drive(drives_store(d, i));
}

void drives_stats(struct drives *d, size_t i, struct shard_store_stats *out)
{
    peers_local_stats(d->peers, drives_store(d, i), out);
}

uint64_t drives_index_bytes(struct drives *d)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < d->count; i++) {
        bytes += shard_store_index_bytes(d->places[i].store);
    }
    return bytes;
}

size_t drives_list(struct drives *d, size_t i, const struct shard_key *after,
                   struct shard_info *out, size_t max)
{
    return shard_store_list(drives_store(d, i), after, out, max);
}

bool drives_holds(struct drives *d, size_t i, const struct shard_key *key)
{
    struct shard_info info;

    return shard_store_stat(drives_store(d, i), key, &info);
}

bool drives_works(struct drives *d, size_t i)
{
    return shard_store_state(drives_store(d, i)) != DRIVE_FAILED;
}

bool drives_note(struct drives *d, size_t i, struct shard_note *out,
                 struct buf *bytes)
{
    return shard_store_note(drives_store(d, i), out, bytes);
}

void drives_set_note(struct drives *d, size_t i, uint64_t attachment,
                     const struct buf *bytes, bool sync)
{
    shard_store_set_note(drives_store(d, i), attachment, bytes, sync);
}

static int call_peek(const char *path, void *state, struct buf *out,
                     struct err *err)
{
    (void)err;
    drive_peek(drive_posix(), path, state, out);
    return 0;
}

void drives_peek(const char *path, struct drive_peek *out, struct buf *note)
{
    *out = (struct drive_peek){.is_late = true};
    patience_call(path, call_peek, out, sizeof *out, note, NULL);
}

void drives_wipe(struct drives *d)
{
    for (size_t i = 0; i < d->count; i++) {
        shard_store_wipe(d->places[i].store);
    }
}

bool drives_wipe_ended(struct drives *d, size_t i, int *status, struct err *err)
{
    bool ended = shard_store_wipe_ended(drives_store(d, i), status, err);

    if (ended && drives_removed(d, i)) {
        *status = 0;
    }
    return ended;
}

int drives_check(struct drives *d, size_t i,
                 const struct shard_store_stats *before, struct err *err)
{
    struct shard_store_stats now;

    drives_stats(d, i, &now);
    if (now.state == DRIVE_FAILED) {
        return drives_removed(d, i)
                   ? 0
                   : err_set(err, ERR_IO, "drive %u is down: %.260s",
                             (unsigned)now.drive, now.reason);
    }
    return now.attachment == before->attachment
               ? 0
               : err_set(err, ERR_IO, "drive %u was down for a while",
                         (unsigned)now.drive);
}

static int call_measure(const char *path, void *state, struct buf *out,
                        struct err *err)
{
    (void)out;
    return disk_measure(path, state, err);
}

struct disk drives_measure(const char *path)
{
    struct disk disk = {0};

    patience_call(path, call_measure, &disk, sizeof disk, NULL, NULL);
    return disk;
}

static uint32_t weight_of(uint64_t size_bytes, uint64_t sharing)
{
    return (uint32_t)MIN(MAX(size_bytes / MIB / sharing, 1), UINT32_MAX);
}

uint32_t drives_weigh(const char *const *paths, size_t count, size_t i)
{
    struct disk own = drives_measure(paths[i]);
    uint64_t sharing = 1;

    for (size_t n = 0; n < count; n++) {
        sharing +=
            n != i && drives_measure(paths[n]).file_system == own.file_system;
    }
    return weight_of(own.size_bytes, sharing);
}

/* A drive that has failed still counts, so that it changes no other's weight.
 */
void drives_weights(struct drives *d, uint32_t out[DRIVES_MAX])
{
    uint64_t sizes[DRIVES_MAX], file_systems[DRIVES_MAX];

    for (size_t i = 0; i < d->count; i++) {
        struct shard_store_stats s;
        shard_store_stats(drives_store(d, i), &s);
        sizes[i] = s.steady_size_bytes;
        file_systems[i] = s.file_system;
    }
    for (size_t i = 0; i < d->count; i++) {
        uint64_t sharing = 1;
        for (size_t n = 0; n < d->count; n++) {
            sharing += n != i && file_systems[n] == file_systems[i];
        }
        out[i] = sizes[i] > 0 ? weight_of(sizes[i], sharing) : 0;
    }
}

uint32_t drives_weight(struct drives *d, uint16_t id)
{
    const char *paths[DRIVES_MAX];
    size_t at = 0;

    for (size_t i = 0; i < d->count; i++) {
        paths[i] = drives_path(d, i);
        at = place_of(d, id) == &d->places[i] ? i : at;
    }
    return drives_weigh(paths, d->count, at);
}
