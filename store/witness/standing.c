#include "store/witness/standing.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "base/threads/patience.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/history/meta_timeline.h"
#include "object/drives.h"
#include "store/store.h"
#include "store/witness/folder_home.h"
#include "store/witness/witness.h"

#define HOME_MAX 8192 /* a path, and two short lines */

static const struct {
    const char *name, *why, *todo;
} words[] = {
    [STANDING_LIVE] = {"live", "", ""},
    [STANDING_RESTORED] = {"restored",
                           "its catalogue was restored, recovered or rolled "
                           "back",
                           "resume"},
    [STANDING_COPIED] = {"copied", "a data folder was copied or moved",
                         "resume"},
    [STANDING_DRILL] = {"drill", "it was resumed as a drill", "resume --live"},
};

static const struct alarm_kind held_alarm = {
    "store-not-live",
    "This may be a copy of the live store, so replication, events and all "
    "other changes to remote stores are paused.",
    "If the original runs elsewhere, run godwit catalogue resume --drill. If "
    "this is the live store, run godwit catalogue resume --live, which sends "
    "the backlog."};

static atomic_bool is_drill;      /* at the last standing_look */
static atomic_bool drives_marked; /* as those of the live store */

/* ---- DATA/home ---- */

/* Returns true if DATA/home describes another folder, or cannot be read. It is
 * written if it is missing, after a rename, and with @adopt. */
static bool visit_home(const char *data, bool adopt)
{
    char *path = mem_printf("%s/home", data);
    struct buf was = {0}, is = {0};
    struct err err = {{0}};
    int rc = fs_read(path, HOME_MAX, &was, NULL);
    enum folder_home home =
        rc == 0 ? folder_home_judge(data, was.data, was.len) : FOLDER_OTHER;

    folder_home_describe(data, &is);
    if ((adopt || rc == ERR_NOT_FOUND || home == FOLDER_RENAMED) &&
        fs_write(path, is.data, is.len, 0600, &err) != 0) {
        log_errf(LOG_WARN, "could not record where the data folder is", "%s",
                 err.text);
    }
    buf_free(&was);
    buf_free(&is);
    free(path);
    return rc != ERR_NOT_FOUND && home == FOLDER_OTHER;
}

/* ---- DRIVE/home ---- */

struct visitor {
    char data[HOME_MAX];
    bool adopts;
};

/* The file describes the drive's folder, which a copy does not fit, and then
 * the data folder that last used it as the live store. */
static bool serves_another(const struct buf *home, const char *dir,
                           const char *data)
{
    const char *drive = home->len > 0 ? (const char *)home->data : "";
    const char *rest = memmem(drive, home->len, "\n" FOLDER_HOME_START,
                              strlen("\n" FOLDER_HOME_START));
    size_t len;

    if (rest == NULL) {
        return false;
    }
    len = (size_t)(rest - drive);
    return folder_home_judge(dir, drive, len) != FOLDER_OTHER &&
           folder_home_judge(data, rest + 1, home->len - len - 1) ==
               FOLDER_OTHER;
}

static int visit_drive(const char *dir, void *state, struct buf *out,
                       struct err *err)
{
    const struct visitor *v = state;
    char *path = mem_printf("%s/home", dir);
    struct buf was = {0}, is = {0};
    bool same;
    int rc = 0;

    (void)out;
    fs_read(path, (size_t)2 * HOME_MAX, &was, NULL);
    folder_home_describe(dir, &is);
    buf_char(&is, '\n');
    folder_home_describe(v->data, &is);
    same = was.len == is.len && memcmp(was.data, is.data, is.len) == 0;
    if (!same && v->adopts && fs_has(dir, "drive")) {
        rc = fs_write(path, is.data, is.len, 0600, err);
    } else if (!same && serves_another(&was, dir, v->data)) {
        rc = err_set(err, ERR_PRECONDITION,
                     "%s is the live store's own drive, whose shards a drill "
                     "would delete: give the drill a copy. If it is one, "
                     "remove its file \"home\"",
                     dir);
    }
    buf_free(&was);
    buf_free(&is);
    free(path);
    return rc;
}

static int visit(struct store *store, size_t i, bool adopt, struct err *err)
{
    struct visitor v = {.adopts = adopt};

    snprintf(v.data, sizeof v.data, "%s", store->options->data);
    return patience_call(drives_path(store->drives, i), visit_drive, &v,
                         sizeof v, NULL, err);
}

bool standing_release_live_drives(struct store *store)
{
    bool found = false;

    for (size_t i = 0; standing_is_drill() && i < drives_count(store->drives);
         i++) {
        struct err why = {{0}};
        if (drives_works(store->drives, i) &&
            visit(store, i, false, &why) == ERR_PRECONDITION) {
            drives_release(store->drives, i);
            log_errf(LOG_ERROR, "a drive is not used", "%s", why.text);
            found = true;
        }
    }
    return found;
}

int standing_visit_drives(struct store *store, bool adopt, struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < drives_count(store->drives); i++) {
        if ((adopt || rc == 0) && drives_works(store->drives, i)) {
            rc = visit(store, i, adopt, err);
        }
    }
    return rc;
}

/* ---- the standing ---- */

int standing_get(struct store *store, enum standing *out, struct err *err)
{
    /* This comes first: the catalogue has the doubt before it is cleared. */
    bool copied = atomic_load(&store->copied);
    struct meta_doubts doubts = {0};
    int rc = meta_doubts_get(store->meta, false, &doubts, err);
    const struct meta_doubt *d = meta_doubt_of(&doubts, DOUBT_OF_STANDING);

    if (rc == 0) {
        *out = d != NULL && d->evidence == STANDING_DRILL ? STANDING_DRILL
               : meta_doubts_pause(&doubts) ||
                       witness_refuses_changes(store->witness)
                   ? STANDING_RESTORED
               : d != NULL || copied ? STANDING_COPIED
                                     : STANDING_LIVE;
    }
    free(doubts.items);
    return rc;
}

int standing_begin(struct store *store, struct err *err)
{
    enum standing s = STANDING_LIVE;

    atomic_store(&store->copied, visit_home(store->options->data, false));
    standing_get(store, &s, NULL);
    if (s == STANDING_DRILL &&
        standing_visit_drives(store, false, err) == ERR_PRECONDITION) {
        return ERR_PRECONDITION;
    }
    return 0;
}

bool store_may_send(struct store *store, struct err *why)
{
    enum standing s = STANDING_LIVE;
    int rc = standing_get(store, &s, why);

    if (s != STANDING_LIVE) {
        rc = err_set(why, ERR_UNAVAILABLE,
                     "this store changes nothing outside itself, because %s; "
                     "godwit catalogue %s declares it the live store",
                     words[s].why, words[s].todo);
    }
    return rc == 0;
}

int standing_declare(struct store *store, enum standing standing,
                     struct err *err)
{
    struct meta_doubts doubts = {0};
    int rc = meta_doubts_get(store->meta, true, &doubts, err);
    const struct meta_doubt *d = meta_doubt_of(&doubts, DOUBT_OF_STANDING);

    if (rc == 0 && d != NULL && standing == STANDING_LIVE) {
        rc = PROPOSE(store->meta, err, DOUBT_FORGET, .drive = DOUBT_OF_STANDING,
                     .evidence = d->evidence);
    } else if (rc == 0 &&
               standing > (d != NULL ? d->evidence : STANDING_LIVE)) {
        rc = PROPOSE(store->meta, err, DOUBT_RAISE, .drive = DOUBT_OF_STANDING,
                     .kind = DOUBT_ORPHANS, .evidence = standing,
                     .time_ms = clock_real_ms());
    }
    free(doubts.items);
    return rc == 0 ? meta_barrier(store->meta, err) : rc;
}

static bool is_surely_alone(struct store *store)
{
    size_t count;

    return meta_outside_each(store->meta, NULL, NULL, &count) == 0 &&
           count == 0;
}

/* A store that knows nothing outside itself may be moved without an operator.
 */
void standing_look(struct store *store)
{
    enum standing s;

    if (atomic_load(&store->copied) &&
        !witness_refuses_changes(store->witness) &&
        (is_surely_alone(store) ||
         standing_declare(store, STANDING_COPIED, NULL) == 0)) {
        visit_home(store->options->data, true);
        atomic_store(&store->copied, false);
    }
    if (standing_get(store, &s, NULL) != 0) {
        return;
    }
    atomic_store(&is_drill, s == STANDING_DRILL);
    if (!atomic_exchange(&drives_marked, s == STANDING_LIVE) &&
        s == STANDING_LIVE) {
        standing_visit_drives(store, true, NULL);
    }
    if (s == STANDING_LIVE || is_surely_alone(store)) {
        alarm_clear(&held_alarm, 0);
    } else {
        alarm_raise(&held_alarm, 0,
                    "That is because %s. Replicas, erasures, events and all "
                    "other changes for remotes and event targets are kept, "
                    "and wait.",
                    words[s].why);
    }
}

void standing_meet_drive(void)
{
    atomic_store(&drives_marked, false);
}

bool standing_is_drill(void)
{
    return atomic_load(&is_drill);
}

static void write_place(void *w, const char *name, const char *url)
{
    json_write_object(w, NULL);
    json_write_text(w, "kind", url[0] != '\0' ? "remote" : "event target");
    json_write_text(w, "name", name);
    json_write_text(w, "url", url);
    json_write_end(w);
}

void standing_json(struct store *store, enum standing standing,
                   struct json_writer *w)
{
    size_t count;

    json_write_text(w, "standing", words[standing].name);
    json_write_array(w, "outside");
    if (standing != STANDING_LIVE) {
        meta_outside_each(store->meta, write_place, w, &count);
    }
    json_write_end(w);
}
