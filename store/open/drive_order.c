#include "store/open/drive_order.h"

#include <string.h>

#include "base/check.h"
#include "base/err.h"

struct seating {
    const struct drive_places *places;
    const struct drive_folder *folders;
    uint16_t folder_at[DRIVES_MAX];
    bool seated[DRIVES_MAX];
};

static void seat(struct seating *s, size_t folder, size_t place)
{
    s->folder_at[place] = (uint16_t)folder;
    s->seated[folder] = true;
}

static bool is_free(const struct seating *s, size_t place)
{
    return s->folder_at[place] == DRIVE_ORDER_NONE;
}

static int check_drive(const struct seating *s, size_t folder, struct err *err)
{
    const struct drive_folder *f = &s->folders[folder];
    const uint8_t *cluster = s->places->cluster;

    if (cluster != NULL &&
        memcmp(f->peek.cluster, cluster, sizeof f->peek.cluster) != 0) {
        return err_set(
            err, ERR_MISMATCH,
            "drive: %s is a drive of another cluster. If a start with the "
            "wrong options has made the data folder, move that folder away",
            f->path);
    }
    for (size_t i = 0; i < folder; i++) {
        const struct drive_folder *other = &s->folders[i];
        if (other->peek.is_drive && memcmp(other->peek.cluster, f->peek.cluster,
                                           sizeof f->peek.cluster) != 0) {
            return err_set(err, ERR_MISMATCH,
                           "drive: %s and %s are drives of different clusters",
                           other->path, f->path);
        }
        if (other->peek.is_drive && other->peek.id == f->peek.id) {
            return err_set(err, ERR_MISMATCH,
                           "drive: %s and %s both hold drive %u, so one is a "
                           "copy or is named twice: pass only the one that "
                           "the server used last",
                           other->path, f->path, (unsigned)f->peek.id);
        }
    }
    return 0;
}

/* Returns false if no free place has the id @id. */
static bool seat_by_id(struct seating *s, size_t folder, uint16_t id)
{
    for (size_t place = 0; place < s->places->count; place++) {
        if (s->places->ids[place] == id && is_free(s, place)) {
            seat(s, folder, place);
            return true;
        }
    }
    return false;
}

static int seat_drive(struct seating *s, size_t folder, struct err *err)
{
    const struct drive_folder *f = &s->folders[folder];
    int rc = check_drive(s, folder, err);

    /* A full disk may have kept a new drive's id from being written down.
     * Opening the drive then checks it. */
    if (rc == 0 && !seat_by_id(s, folder, f->peek.id) &&
        !seat_by_id(s, folder, DRIVE_ORDER_NONE)) {
        rc = err_set(err, ERR_MISMATCH,
                     "drive: %s holds drive %u, which is not among this "
                     "server's %zu drives: pass all of its usual --drive "
                     "options, and no others. Give an empty folder for each "
                     "drive that is lost",
                     f->path, (unsigned)f->peek.id, s->places->count);
    }
    return rc;
}

/* Seats the remaining folders that the last start had (@known), or the rest. */
static void fill(struct seating *s, size_t count, bool known)
{
    size_t place = 0;

    for (size_t i = 0; i < count; i++) {
        if (!s->seated[i] &&
            (s->folders[i].last_place != DRIVE_ORDER_NONE) == known) {
            while (!is_free(s, place)) {
                place++;
            }
            seat(s, i, place);
        }
    }
}

/* Appends those of the first @count places that are @vacant, or the rest. */
static void list(const struct seating *s, size_t count, bool vacant,
                 struct drive_order *out)
{
    for (size_t place = 0; place < count; place++) {
        if (is_free(s, place) == vacant) {
            out->places[out->count] = (uint8_t)place;
            out->ids[out->count] = place < s->places->count
                                       ? s->places->ids[place]
                                       : DRIVE_ORDER_NONE;
            out->folders[out->count++] = s->folder_at[place];
        }
    }
}

int drive_order_decide(const struct drive_places *places,
                       const struct drive_folder *folders, size_t count,
                       struct drive_order *out, struct err *err)
{
    struct seating s = {.places = places, .folders = folders};
    size_t all = count > places->count ? count : places->count;

    CHECK(all <= DRIVES_MAX);
    for (size_t place = 0; place < DRIVES_MAX; place++) {
        s.folder_at[place] = DRIVE_ORDER_NONE;
    }
    for (size_t i = 0; i < count; i++) {
        int rc = folders[i].peek.is_drive ? seat_drive(&s, i, err) : 0;
        if (rc != 0) {
            return rc;
        }
    }
    for (size_t i = 0; i < count; i++) {
        size_t last = folders[i].last_place;
        if (!s.seated[i] && last < places->count && is_free(&s, last)) {
            seat(&s, i, last);
        }
    }
    fill(&s, count, true);
    fill(&s, count, false);
    *out = (struct drive_order){0};
    list(&s, all, false, out);
    list(&s, all, true, out);
    return 0;
}
