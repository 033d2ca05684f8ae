#include "edge-agent/intake/account.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "base/units.h"
#include "edge-agent/intake/account_file.h"
#include "edge-agent/intake/losses.h"
#include "edge-agent/link/file_times.h"

#define NAME_SHOWN_MAX 200
#define OLDER_VOLUMES UINT32_MAX

static const char *const kind_names[] = {[SOURCE_WATCH] = "watch",
                                         [SOURCE_TAIL] = "tail",
                                         [SOURCE_COMMAND] = "command",
                                         [SOURCE_SYSLOG] = "syslog",
                                         [SOURCE_MQTT] = "mqtt"};

enum term { TERM_NONE, TERM_STORED, TERM_DROPPED, TERM_LOST };

/* Where each entry counts: in the equation, and in the totals. */
static const struct {
    enum term term;
    enum loss_kind total; /* LOSS_KINDS: in none */
    bool is_quiet;        /* a flush does not mention it */
} entries[ENTRY_KINDS] = {
    [ENTRY_STORED] = {TERM_STORED, LOSS_KINDS, true},
    [ENTRY_SUPERSEDED] = {TERM_DROPPED, LOSS_DROPPED, true},
    [ENTRY_SHED] = {TERM_DROPPED, LOSS_DROPPED, false},
    [ENTRY_REMOVED] = {TERM_LOST, LOSS_FILE, false},
    [ENTRY_DISCARDED] = {TERM_LOST, LOSS_MESSAGE, false},
    [ENTRY_VANISHED] = {TERM_LOST, LOSS_VANISHED, false},
    [ENTRY_LOG_LOST] = {TERM_NONE, LOSS_LOG, false},
    [ENTRY_RESERVED] = {TERM_NONE, LOSS_KINDS, true},
    [ENTRY_REPEATED] = {TERM_NONE, LOSS_REPEATED, false},
    [ENTRY_DOUBT] = {TERM_NONE, LOSS_POSSIBLE, false},
};

/* ---- saving ---- */

static void save(struct account *a, bool durably)
{
    struct err err = {{0}};
    bool failed;

    a->now.written_ms = clock_real_ms();
    failed = account_file_save(a->totals->data, a->path, &a->now, durably,
                               &err) != 0;
    if (failed && !a->failed) {
        log_line(LOG_WARN, "could not save the account of a source", "err",
                 err.text, NULL);
    }
    a->failed = failed;
    a->uncached = false;
    a->unsynced = failed || !durably;
    a->has_loss &= a->unsynced;
}

/* Gathered messages may cost the flash far less than a block each half minute,
 * which is how often the kernel would write the account. */
static void note_change(struct account *a)
{
    a->uncached |= a->kind != SOURCE_MQTT && !a->failed;
    a->unsynced = true;
}

/* What a power cut must not take is synced, but only once in a while. */
static void note_loss(struct account *a)
{
    a->uncached |= !a->failed;
    a->unsynced = a->has_loss = true;
}

static bool may_lose_items(const struct account *a)
{
    return a->now.waiting > 0 && a->kind != SOURCE_WATCH;
}

uint64_t account_tick(struct account *a)
{
    uint64_t now = clock_mono_ms(), due = UINT64_MAX;

    if (a->now.exposed && now >= a->cover_ms && !may_lose_items(a)) {
        a->now.exposed = false;
        a->uncached = true;
    }
    if (a->has_loss && now >= a->sync_ms) {
        a->sync_ms = now + LOSSES_SAVE_MS;
        save(a, true);
    } else if (a->uncached) {
        save(a, false);
    }
    if (a->now.exposed && now < a->cover_ms) {
        due = a->cover_ms - now;
    }
    return a->has_loss ? smaller_u64(due, a->sync_ms - now) : due;
}

/* ---- entries ---- */

void account_enter(struct account *a, enum entry_kind kind, uint64_t count)
{
    CHECK(kind < ENTRY_KINDS);
    if (count == 0) {
        return;
    }
    a->now.count[kind] += count;
    a->now.untold_repeats += kind == ENTRY_REPEATED ? count : 0;
    if (kind == ENTRY_STORED) {
        note_change(a);
    } else {
        losses_add(a->totals, entries[kind].total, count,
                   entries[kind].is_quiet);
        note_loss(a);
    }
    /* Lines are counted after a kill by their object, but files are not. */
    if (a->kind == SOURCE_WATCH && a->uncached) {
        save(a, false);
    }
}

void account_set_waiting(struct account *a, uint64_t count)
{
    if (count != a->now.waiting) {
        a->now.waiting = count;
        note_change(a);
    }
}

void account_set_held(struct account *a, struct account_held held)
{
    if (memcmp(&held, &a->now.held, sizeof held) == 0) {
        return;
    }
    a->now.held = held;
    note_change(a);
    if (held.object_id != 0 && a->uncached) {
        save(a, false);
    }
}

void account_expose(struct account *a)
{
    uint64_t now = clock_mono_ms();

    a->cover_ms = larger_u64(a->cover_ms, now + FILE_WRITEBACK_MS);
    if (!a->now.exposed) {
        a->now.exposed = true;
        a->cover_ms = now + LOSSES_SAVE_MS; /* which bounds these syncs */
        save(a, true);
    }
}

static void enter_doubt(struct account *a, uint64_t after_ms)
{
    a->now.doubt_after_ms = after_ms;
    a->now.doubt_before_ms = clock_real_ms();
    a->now.untold_doubts++;
    account_enter(a, ENTRY_DOUBT, 1);
}

void account_note_lost_session(struct account *a, uint64_t after_ms)
{
    CHECK(a->kind == SOURCE_MQTT);
    enter_doubt(a, after_ms);
    save(a, true); /* The broker tells it only once. */
    log_line(LOG_WARN,
             "the broker has lost the agent's session, with any messages that "
             "it had queued",
             "broker", a->name, NULL);
}

void account_doubt(struct account *a)
{
    char after[TEXT_TIME_MAX];

    if (a->doubted) {
        return;
    }
    a->doubted = true;
    enter_doubt(a, a->previous_ms);
    log_line(LOG_WARN,
             "a source may have lost data in a sudden stop or a rotation",
             "kind", kind_names[a->kind], "source", a->name, "stopped_after",
             text_iso8601(a->previous_ms, after), NULL);
}

/* A power cut takes stored lines from a log that nobody has synced, which loses
 * nothing. Whether it can have taken others, the start has judged already. */
void account_note_lost_end(struct account *a, bool is_same_log)
{
    if (a->start != ACCOUNT_CUT || !is_same_log) {
        account_doubt(a);
    }
}

/* ---- volumes ---- */

static bool is_among(uint32_t id, const struct account_mount *mounts,
                     size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (mounts[i].id == id || mounts[i].former_id == id ||
            mounts[i].narrow_id == id) {
            return true;
        }
    }
    return false;
}

/* Lists the volumes below the folder that have waiting files, or the others.
 * The last place is left for absent volumes. */
static void add_mounted(struct account_state *s, size_t *used,
                        const struct account_mount *mounts, size_t count,
                        bool with_files)
{
    for (size_t i = 1; i < count && *used < ACCOUNT_VOLUMES_MAX - 1; i++) {
        if ((mounts[i].files > 0) == with_files) {
            s->others[(*used)++] =
                (struct account_volume){mounts[i].id, true, mounts[i].files};
        }
    }
}

static void add_absent(struct account_state *s, size_t *used,
                       const struct account_volume *v)
{
    struct account_volume *last = &s->others[ACCOUNT_VOLUMES_MAX - 1];

    if (*used < ACCOUNT_VOLUMES_MAX) {
        s->others[(*used)++] = (struct account_volume){v->id, false, v->files};
    } else {
        *last = (struct account_volume){OLDER_VOLUMES, false,
                                        last->files + v->files};
    }
    s->untold_absent += v->is_mounted ? v->files : 0;
}

bool account_set_volumes(struct account *a, const struct account_mount *mounts,
                         size_t count)
{
    struct account_state *s = &a->now;
    struct account_volume before[1 + ACCOUNT_VOLUMES_MAX] = {
        {s->volume, true, s->waiting}};
    uint64_t waiting = 0, absent = account_absent(a);
    bool has_left = false;
    size_t used = 0;

    for (size_t i = 0; i < ACCOUNT_VOLUMES_MAX; i++) {
        before[1 + i] = s->others[i];
        if (s->others[i].is_mounted) {
            before[0].files -= smaller_u64(before[0].files, s->others[i].files);
        }
        s->others[i] = (struct account_volume){0};
    }
    add_mounted(s, &used, mounts, count, true);
    for (size_t i = 0; i <= ACCOUNT_VOLUMES_MAX; i++) {
        if (before[i].id != 0 && !is_among(before[i].id, mounts, count)) {
            has_left |= before[i].is_mounted;
            if (before[i].files > 0) {
                add_absent(s, &used, &before[i]);
            }
        }
    }
    add_mounted(s, &used, mounts, count, false);
    for (size_t i = 0; i < count; i++) {
        waiting += mounts[i].files;
    }
    account_set_waiting(a, waiting);
    s->volume = count > 0 ? mounts[0].id : 0;
    if (has_left || s->volume != before[0].id || account_absent(a) != absent) {
        save(a, true);
    }
    return has_left;
}

void account_found_file(struct account *a, uint32_t volume)
{
    bool was_waiting = volume == a->now.volume;

    for (size_t i = 0; i < ACCOUNT_VOLUMES_MAX; i++) {
        struct account_volume *v = &a->now.others[i];

        if (v->id == volume && v->files > 0) {
            v->files--;
            was_waiting = v->is_mounted;
            if (!v->is_mounted) {
                note_loss(a);
            }
        }
    }
    if (was_waiting && a->now.waiting > 0) {
        account_set_waiting(a, a->now.waiting - 1);
    }
}

uint64_t account_absent(const struct account *a)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < ACCOUNT_VOLUMES_MAX; i++) {
        sum += a->now.others[i].is_mounted ? 0 : a->now.others[i].files;
    }
    return sum;
}

/* ---- telling ---- */

static uint64_t sum_of(const struct account *a, enum term term)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < ENTRY_KINDS; i++) {
        sum += entries[i].term == term ? a->now.count[i] : 0;
    }
    return sum;
}

void account_put(const struct account *a, struct json_writer *w)
{
    const struct account_state *s = &a->now;
    uint64_t stored = sum_of(a, TERM_STORED), lost = sum_of(a, TERM_LOST);
    uint64_t dropped = sum_of(a, TERM_DROPPED), absent = account_absent(a);

    json_write_object(w, NULL);
    json_write_text(w, "kind", kind_names[a->kind]);
    json_write_text(w, "name", a->name);
    json_write_u64(w, "seen", stored + s->waiting + absent + dropped + lost);
    json_write_u64(w, "stored", stored);
    json_write_u64(w, "waiting", s->waiting);
    json_write_u64(w, "absent", absent);
    json_write_u64(w, "dropped", dropped);
    json_write_u64(w, "lost", lost);
    if (s->count[ENTRY_DOUBT] > 0) {
        json_write_u64(w, "possible_losses", s->count[ENTRY_DOUBT]);
        json_write_u64(w, "stopped_after_ms", s->doubt_after_ms);
        json_write_u64(w, "stopped_before_ms", s->doubt_before_ms);
    }
    json_write_end(w);
}

/* A folder's name may have any bytes, and a field only some. */
static void begin_notice(const struct account *a, struct buf *fields)
{
    buf_printf(fields, FLUSH_NOTICE ": The source %s ", kind_names[a->kind]);
    for (const char *c = a->name; *c != '\0' && c < a->name + NAME_SHOWN_MAX;
         c++) {
        buf_char(fields, *c >= ' ' && *c <= '~' ? *c : '?');
    }
}

static void tell(const struct account *a, struct buf *fields)
{
    const struct account_state *s = &a->now;
    char after[TEXT_TIME_MAX], before[TEXT_TIME_MAX];

    if (s->untold_doubts > 0) {
        begin_notice(a, fields);
        buf_str(fields, " may have lost its last data");
        if (s->untold_doubts > 1) {
            buf_printf(fields, " %" PRIu64 " times, most recently",
                       s->untold_doubts);
        }
        if (s->doubt_after_ms != 0) {
            buf_printf(fields, " between %s and",
                       text_iso8601(s->doubt_after_ms, after));
        } else {
            buf_str(fields, " before");
        }
        buf_printf(fields,
                   " %s. The agent's log says if %s; otherwise, suspect a "
                   "sudden stop.\r\n",
                   text_iso8601(s->doubt_before_ms, before),
                   a->kind == SOURCE_MQTT ? "the broker has lost the session"
                                          : "rotated lines were left unread");
    }
    if (s->untold_absent > 0 && account_absent(a) > 0) {
        begin_notice(a, fields);
        buf_printf(fields,
                   " has waiting files on an absent volume (%" PRIu64
                   "). They arrive if it returns.\r\n",
                   account_absent(a));
    }
    if (s->untold_repeats > 0) {
        begin_notice(a, fields);
        buf_printf(fields,
                   " has files that may arrive twice after a sudden stop "
                   "(%" PRIu64 ").\r\n",
                   s->untold_repeats);
    }
}

void account_end_flush(struct account *a, struct buf *fields)
{
    struct account_state *s = &a->now;
    bool matters = a->has_loss || s->exposed ||
                   s->untold_doubts + s->untold_absent + s->untold_repeats > 0;

    tell(a, fields);
    s->untold_doubts = s->untold_absent = s->untold_repeats = 0;
    s->exposed &= s->waiting > 0;
    if (matters || a->unsynced) {
        save(a, true); /* The device may be switched off after a flush. */
    }
}

/* ---- life ---- */

static enum account_start start_after(const struct account_state *s,
                                      uint64_t mount)
{
    if (s->running) {
        return s->mount == mount ? ACCOUNT_KILLED : ACCOUNT_CUT;
    }
    return s->mount == mount ? ACCOUNT_RESTARTED : ACCOUNT_REBOOTED;
}

struct account *account_open(struct losses *totals, enum source_kind kind,
                             const char *name, uint64_t mount)
{
    struct account *a = mem_alloc(sizeof *a);
    struct account_state *s = &a->now;
    bool damaged, may_have_lost;
    int code;

    CHECK(totals->data != NULL);
    a->totals = totals;
    a->kind = kind;
    a->name = mem_strdup(name);
    a->path = account_file_path(totals->data, kind_names[kind], name);
    code = account_file_load(a->path, s);
    damaged = code == ERR_CORRUPT || code == ERR_IO;
    a->start = damaged ? ACCOUNT_CUT : start_after(s, mount);
    a->previous_ms = s->written_ms;
    /* The page cache does not have the number of waiting messages. */
    may_have_lost =
        damaged ||
        (s->exposed && (a->start != ACCOUNT_KILLED || kind == SOURCE_MQTT));
    if (kind != SOURCE_WATCH &&
        (a->start != ACCOUNT_KILLED || kind == SOURCE_MQTT)) {
        s->waiting = 0;
        s->held = (struct account_held){
            .check = kind != SOURCE_TAIL ? s->held.check : 0};
    }
    s->mount = mount;
    s->running = true;
    s->exposed &= !may_have_lost;
    a->cover_ms = clock_mono_ms() + FILE_WRITEBACK_MS;
    if (may_have_lost) {
        account_doubt(a);
    }
    /* After a power cut, the next start must look for files that are back. */
    save(a, may_have_lost || (kind == SOURCE_WATCH && a->start != ACCOUNT_CUT));
    a->unsynced = a->failed;
    return a;
}

bool account_was_sudden(const struct account *a)
{
    return a->start == ACCOUNT_KILLED || a->start == ACCOUNT_CUT;
}

void account_close(struct account *a)
{
    bool was_remounted =
        a->start == ACCOUNT_REBOOTED || a->start == ACCOUNT_CUT;

    a->now.running = a->is_recovering && account_was_sudden(a);
    a->now.mount += a->is_recovering && was_remounted;
    a->now.exposed = false;
    save(a, a->unsynced || a->cover_ms > clock_mono_ms());
    free(a->path);
    free(a->name);
    free(a);
}
