#include "meta/space/meta_room.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/monitor/alarm.h"
#include "base/text.h"
#include "meta/command/command.h"
#include "meta/db/meta_wal.h"
#include "meta/disk/meta_reserve.h"
#include "meta/meta_core.h"
#include "meta/space/meta_trim.h"

/* Of the log, beyond which a snapshot is taken when there is little room. */
#define SEGMENTS_LOW 2
#define ENTRIES_LOW 64
#define KEEP_MS                                                   \
    1000 /* between two looks at the reserve, and at what is held \
          */

/* Proposals wait this long for a successor, which allows for one failed
 * hand-over. After that, the leader takes the deletes that fit again. */
#define YIELD_MS 5000

/* A bucket's setting of this size is taken when there is little room: it may
 * withdraw access, or let objects expire. */
#define SETTING_BYTES (32 << 10)

/* In a cluster, writes go on without this server, so nobody would notice. */
static const struct alarm_kind full_alarm = {
    "catalogue-disk-full", "The catalogue's disk is full or read-only.",
    "Free some space on that disk, or remount it."};

/* ---- how it is ---- */

static enum meta_room look(struct meta *m, struct err *why)
{
    uint64_t free_bytes = 0, size_bytes = 0;
    char has[TEXT_SIZE_MAX], kept[TEXT_SIZE_MAX];
    int rc = fs_space(m->dir, &free_bytes, &size_bytes, why);

    m->free_bytes = rc == 0 ? free_bytes : 0;
    if (rc == ERR_READ_ONLY) {
        err_wrap(why, rc, "the catalogue cannot be written");
        return META_ROOM_NONE;
    }
    if (rc != 0) { /* the writes will tell */
        why->text[0] = '\0';
        return META_ROOM;
    }
    err_set(why, ERR_FULL,
            "the catalogue's disk has %s free, which is below the reserve of "
            "%s: make room at %s",
            text_size_human(free_bytes, has),
            text_size_human(m->reserve_bytes, kept), m->dir);
    if (meta_wal_held(m->db_path) > 0 ||
        (m->store != NULL && raft_store_waits(m->store, NULL))) {
        /* Newer kernels do not show that an error turned a disk read-only. */
        if (free_bytes > m->reserve_bytes) {
            err_set(why, ERR_FULL,
                    "the catalogue cannot be written, although its disk has %s "
                    "free: "
                    "check whether %s is read-only or over a quota",
                    has, m->dir);
        }
        return META_ROOM_NONE;
    }
    if (free_bytes < m->reserve_bytes) {
        size_t len = strlen(why->text);
        snprintf(why->text + len, sizeof why->text - len,
                 ", enlarge that disk, or restart with a smaller --reserve");
        return META_ROOM_LOW;
    }
    why->text[0] = '\0';
    return META_ROOM;
}

/* Returns true if this member leads without room, and a fit voter is about to
 * take over. The caller holds @apply_mutex. */
static bool expects_successor(struct meta *m, enum meta_room room)
{
    uint64_t now_ms = clock_mono_ms();

    if (room == META_ROOM || !m->is_leader) {
        m->yield_end_ms = 0;
        return false;
    }
    if (m->yield_end_ms == 0) {
        m->yield_end_ms = now_ms + YIELD_MS;
    }
    for (size_t i = 0; i < m->member_count; i++) {
        if (m->is_successor[i] && m->members[i].role == META_VOTER) {
            return now_ms < m->yield_end_ms;
        }
    }
    return false;
}

static void show(struct meta *m, enum meta_room room, const struct err *why)
{
    enum meta_room before = (enum meta_room)atomic_load(&m->room);

    pthread_mutex_lock(&m->apply_mutex);
    m->room_why = *why;
    m->is_yielding = expects_successor(m, room);
    atomic_store(&m->room, room);
    pthread_cond_broadcast(&m->apply_done); /* a start waits for no room */
    pthread_mutex_unlock(&m->apply_mutex);
    if (m->net != NULL && m->partition == 0 && room != META_ROOM) {
        alarm_raise(&full_alarm, 0, "%s", why->text);
    } else if (m->partition == 0 && before != META_ROOM) {
        alarm_clear(&full_alarm, 0);
    }
    if (room > before) {
        log_errf(LOG_ERROR,
                 room == META_ROOM_NONE
                     ? "catalogue: nothing can be written"
                     : "catalogue: only deletes are accepted",
                 "%s", why->text);
    } else if (room == META_ROOM && before != META_ROOM) {
        log_line(LOG_INFO, "catalogue: its disk has free space again", "path",
                 m->dir, NULL);
    }
}

int meta_room_admit(struct meta *m, int type, size_t bytes, struct err *err)
{
    bool fits = command_row(type)->space == COMMAND_FITS ||
                (type == COMMAND_BUCKET_CONFIG && bytes <= SETTING_BYTES);
    int room = atomic_load(&m->room);
    struct err why;
    bool judges;

    if (room == META_ROOM || (room == META_ROOM_LOW && fits)) {
        return 0;
    }
    pthread_mutex_lock(&m->apply_mutex);
    judges = m->net == NULL || (m->is_leader && !m->is_yielding);
    why = m->room_why;
    pthread_mutex_unlock(&m->apply_mutex);
    return judges ? err_set(err, ERR_FULL, "%s", why.text) : 0;
}

/* ---- the reserve ---- */

static void fill_in_keeper(struct work *w)
{
    struct meta *m = LIST_OF(w, struct meta, reserve_work);

    meta_reserve_fill(m->dir, m->keep_bytes, NULL); /* or in a second */
    atomic_store(&m->filling, false);
}

/* Not when the disk is so full that it would be given again at once. */
static void keep_reserve(struct meta *m)
{
    uint64_t free_bytes, size_bytes;

    if (m->reserve_bytes > 0 && !atomic_load(&m->filling) &&
        meta_reserve_left(m->dir) < m->keep_bytes &&
        fs_space(m->dir, &free_bytes, &size_bytes, NULL) == 0 &&
        free_bytes > 2 * m->keep_bytes) {
        m->reserve_work.fn = fill_in_keeper;
        atomic_store(&m->filling, workers_run(m->keeper, &m->reserve_work));
    }
}

/* ---- acting on it ---- */

void meta_room_check(struct meta *m)
{
    struct err why = {{0}};
    enum meta_room room = look(m, &why);
    uint64_t now = clock_mono_ms();

    show(m, room, &why);
    if (room == META_ROOM_LOW && m->leading &&
        raft_store_segments(m->store) > SEGMENTS_LOW &&
        m->given > raft_store_snapshot_index(m->store) + ENTRIES_LOW) {
        meta_trim_now(m); /* gives segments of the log back */
    }
    if (room == META_ROOM_NONE && meta_leads_alone(m)) {
        meta_refuse_waiting(m, &why);
    }
    if (m->room_ms == 0 || now - m->room_ms >= KEEP_MS) {
        m->room_ms = now;
        m->db_bytes = meta_file_bytes(m->db_path);
        if (room != META_ROOM_NONE) {
            keep_reserve(m);
        } else if (meta_wal_held(m->db_path) > 0) {
            meta_start_checkpoint(m); /* writes what is held, if it can be */
        }
    }
}
