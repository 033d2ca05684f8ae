#include "meta/restore/going_back.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/db/meta_sql.h"
#include "meta/db/query.h"
#include "meta/meta_groups.h"
#include "meta/restore/carry.h"
#include "meta/restore/replay.h"
#include "meta/restore/restore_rules.h"
#include "meta/restore/survivor.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/erasures/meta_erase.h"

#define NAMES_MAX 20
#define NAME_BYTES_MAX 200

/* Which protected versions are added to the earlier state, if it lacks them. */
enum adding {
    ADD_NONE,
    ADD_ALL,
    ADD_FITTING /* they come from another branch of the history */
};

/* ---- locks ---- */

/* Gives @s numbers that no command has had, or will have in the new era. */
static void number_step(struct going_back *g, struct step *s)
{
    s->id = (s->a->state.applied + 1) * META_IDS_PER_ENTRY + g->steps++;
}

/* @row has the bucket's name, the key, the flags and the number. */
static int find(struct survivor *in, sqlite3_stmt *row, struct side *out,
                struct err *err)
{
    static const struct command none;
    const struct command_bytes name = column_bytes(row, 0);
    const struct command_bytes key = column_bytes(row, 1);
    struct step *s = &out->step;
    int rc;

    *out = (struct side){
        .step = {.a = &in->apply, .db = &in->db, .c = &none, .err = err}};
    rc = step_bucket(s, &name, &out->bucket);
    if (rc != 0 || s->status == ERR_NO_BUCKET) {
        return rc;
    }
    rc = version_find_number(
        s, out->bucket, &key,
        version_name_in_row(column_u64(row, 2), column_u64(row, 3), 0),
        &out->row);
    return rc == 0 ? policy_see(s, out->bucket, &key, &out->row) : rc;
}

/* Both are judged by the later catalogue's clock. */
static bool is_weaker(const struct version_row *then, const struct side *now)
{
    bool weaker = false;

    for (int bypass = 0; bypass < 2; bypass++) {
        uint64_t had_ms, has_ms;
        enum version_kept had = version_kept(&now->step, then, bypass, &had_ms);
        enum version_kept has =
            version_kept(&now->step, &now->row, bypass, &has_ms);
        weaker = weaker || had_ms < has_ms ||
                 (has == VERSION_ON_HOLD && had != VERSION_ON_HOLD);
    }
    return weaker;
}

/* Returns @then with the locks of @now, and with its own legal hold. */
static struct version_row with_locks(struct version_row then,
                                     const struct version_row *now)
{
    then.flags =
        (then.flags & VERSION_FLAGS) |
        (now->flags & (~VERSION_FLAGS | VERSION_HELD | VERSION_HOLD_SAID));
    then.lock = now->lock;
    then.retain_ms = now->retain_ms;
    return then;
}

static void note_unlocked(struct going_back *g, sqlite3_stmt *row)
{
    size_t at = g->names.len;

    if (g->was_refused) {
        return;
    }
    if (g->unlocked < NAMES_MAX) {
        buf_printf(&g->names, "%s%s/%.*s", at > 0 ? ", " : "",
                   sqlite3_column_text(row, 0), NAME_BYTES_MAX,
                   sqlite3_column_text(row, 1));
    } else if (g->unlocked == NAMES_MAX) {
        buf_str(&g->names, " and more");
    }
    for (; at < g->names.len; at++) { /* a name must not begin a line */
        g->names.data[at] = g->names.data[at] < ' ' ? '?' : g->names.data[at];
    }
    g->unlocked++;
}

/* Leaves @then without the version if it does not fit there. */
static int add_version(struct going_back *g, enum adding adding,
                       struct side *now, struct side *then,
                       const struct command_bytes *key)
{
    bool clashes = false;
    int rc = 0;

    CHECK(adding != ADD_NONE);
    if (adding == ADD_FITTING) {
        rc = carry_clashes(now, then, key, &clashes);
    }
    if (rc != 0 || clashes) {
        return rc;
    }
    number_step(g, &then->step);
    return carry_version(now, then, key);
}

static int keep_lock(struct going_back *g, enum adding adding,
                     struct survivor *later, struct survivor *made,
                     sqlite3_stmt *row, struct err *err)
{
    const struct command_bytes key = column_bytes(row, 1);
    struct version_row locked;
    struct side now, then;
    bool respected;
    int rc = find(later, row, &now, err);

    if (rc != 0 || (rc = find(made, row, &then, err)) != 0) {
        return rc;
    }
    /* A bucket without Object Lock would not respect a lock. */
    respected =
        (now.step.bucket_flags & ~then.step.bucket_flags & BUCKET_LOCKED) == 0;
    if (adding != ADD_NONE && respected && then.step.status == 0 &&
        !(then.row.there && then.row.seq == now.row.seq) &&
        is_weaker(&(struct version_row){.there = false}, &now)) {
        if ((rc = add_version(g, adding, &now, &then, &key)) != 0 ||
            (rc = find(made, row, &then, err)) != 0) {
            return rc;
        }
        g->kept.added += then.row.there;
    }
    if (!then.row.there || then.row.body != now.row.body ||
        then.row.modified_ms != now.row.modified_ms) {
        then.row = (struct version_row){.there = false};
    }
    if (!is_weaker(&then.row, &now)) {
        return 0;
    }
    locked = with_locks(then.row, &now.row);
    if (!locked.there || is_weaker(&locked, &now) || !respected) {
        note_unlocked(g, row);
        return 0;
    }
    g->kept.carried++;
    return version_write(&then.step, then.bucket, &key, &locked, NULL);
}

#define MAY_BE_KEPT(table)                                                \
    "SELECT b.name, key, v.flags, seq FROM " table                        \
    " v JOIN bucket b ON b.id = v.bucket WHERE lock <> 0 OR v.flags & ?1" \
    " OR b.flags & ?2"

static int keep_locks(struct going_back *g, enum adding adding,
                      struct survivor *later, struct survivor *made,
                      struct err *err)
{
    struct query q = sql_open(
        &later->db, err,
        SQL(MAY_BE_KEPT("version") " UNION ALL " MAY_BE_KEPT("history"),
            U64((INT64_MAX & ~VERSION_FLAGS) | VERSION_HELD),
            U64(BUCKET_RULED)));
    int rc = 0;

    while (rc == 0 && query_next(&q)) {
        rc = keep_lock(g, adding, later, made, q.row, err);
    }
    return query_close(&q) != 0 ? q.status : rc;
}

/* ---- migrations ---- */

/* The second byte is 1 for the data of a storage class (command_away.h). */
#define IS_UNFETCHED \
    "kind = 2 AND " META_SQL_IS_AWAY " AND substr(content, 2, 1) <> x'01'"
#define UNFETCHED(table)                                                     \
    "SELECT b.name, key, v.flags, seq FROM " table                           \
    " v JOIN bucket b ON b.id = v.bucket WHERE body IN (SELECT id FROM body" \
    " WHERE " IS_UNFETCHED                                                   \
    " UNION ALL SELECT body FROM part WHERE " IS_UNFETCHED ")"

/* The old store may be gone, so the fetched data may be the only copy. */
static int keep_fetched(struct survivor *later, struct survivor *made,
                        struct err *err)
{
    bool has_any = false;
    const int rc = sql_has(
        &made->db, err, &has_any,
        SQL("SELECT 1 FROM away_count WHERE runs > 0 AND instr(place, '/')"));

    if (rc != 0 || !has_any) {
        return rc;
    }
    /* The sort reads all rows before the first is changed. */
    struct query q = sql_open(
        &made->db, err,
        SQL("SELECT * FROM (" UNFETCHED("version") " UNION ALL " UNFETCHED(
            "history") ") ORDER BY +seq"));
    while (query_next(&q)) {
        const struct command_bytes key = column_bytes(q.row, 1);
        struct side now, then;
        if ((q.status = find(later, q.row, &now, err)) == 0 &&
            (q.status = find(made, q.row, &then, err)) == 0) {
            q.status = carry_fetched(&now, &then, &key);
        }
    }
    return query_close(&q);
}

/* ---- erasures, and data that is gone ---- */

static bool take_number(void *out, sqlite3_stmt *row)
{
    *(uint64_t *)out = column_u64(row, 0);
    return true;
}

_Static_assert(META_ERASE_DONE == 3 && META_AWAY_DOOMED == 4 &&
                   META_ERASE_POLICY == 6 && META_ERASE_LISTED_MAX == 10000,
               "they are in the queries below");

/* Counts the listed versions that the start will erase again. */
static int count_erased(struct going_back *g, struct survivor *later,
                        struct survivor *made, struct err *err)
{
    struct query q = sql_open(
        &later->db, err,
        SQL("SELECT r.bucket, e.key, e.version, size, etag FROM erased e"
            " JOIN erasure r ON r.id = request WHERE entry > ?1",
            U64(made->apply.state.applied)));

    while (query_next(&q)) {
        const struct command c = {.bucket = column_bytes(q.row, 0),
                                  .key = column_bytes(q.row, 1)};
        struct step s = {
            .a = &made->apply, .db = &made->db, .c = &c, .err = err};
        struct version_row v;
        uint64_t bucket;
        if ((q.status = step_bucket(&s, &c.bucket, &bucket)) == 0 &&
            s.status != ERR_NO_BUCKET &&
            (q.status = version_find(&s, bucket, &c.key, column_u64(q.row, 2),
                                     &v)) == 0 &&
            v.there && v.size_bytes == column_u64(q.row, 3) &&
            column_is(q.row, 4,
                      &(struct command_bytes){(uint8_t *)v.etag, v.etag_len})) {
            g->erased++;
        }
    }
    return query_close(&q);
}

/* An erasure from before the ledger may have nothing but its list. The first
 * partition has the requests, and each has its own share of the lists. */
static int find_unlisted(struct going_back *g, struct survivor *later,
                         struct survivor *made, struct err *err)
{
    static const char lacks[] =
        "SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM erasure WHERE id = ?1"
        " AND versions >= ?2 AND state = ?3)";
    int rc = survivor_join(&later->db,
                           "SELECT 0, id, versions, state FROM erasure"
                           " WHERE state <> 3 OR selector = 6",
                           &made->db, lacks, survivor_count, &g->partial, err);

    return rc == 0 && g->partial > 0
               ? survivor_join(
                     &later->db,
                     "SELECT id, id, versions, state FROM erasure"
                     " WHERE versions > 10000 AND (state <> 3 OR "
                     "selector IN (0, 6)) AND NOT EXISTS"
                     " (SELECT 1 FROM ledger WHERE request = erasure.id)",
                     &made->db, lacks, take_number, &g->erasure, err)
               : rc;
}

/* A run has a row until its shards are deleted. */
static int find_collected(struct meta_db *later, struct meta_db *made,
                          uint64_t *count, struct err *err)
{
    int rc =
        survivor_join(made, "SELECT 0, hi, lo FROM run WHERE refs > 0", later,
                      "SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM run"
                      " WHERE hi = ?1 AND lo = ?2)",
                      survivor_count, count, err);

    if (rc == 0) {
        rc = survivor_join(made, "SELECT 0, place, id FROM away WHERE refs > 0",
                           later,
                           "SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM away"
                           " WHERE place = ?1 AND id = ?2 AND state <> 4)",
                           survivor_count, count, err);
    }
    return rc;
}

/* ---- one later catalogue ---- */

struct visit {
    const char *dir;
    bool is_present, foreign, continues;
    uint64_t collected;
};

static int find_obstacles(struct going_back *g, struct visit *v, bool continues,
                          struct survivor *later, struct survivor *made,
                          struct err *err)
{
    int rc = find_unlisted(g, later, made, err);

    if (rc == 0) {
        rc = count_erased(g, later, made, err);
    }
    if (rc != 0 || !continues) {
        return rc;
    }
    return find_collected(&later->db, &made->db, &v->collected, err);
}

static bool keeps(const struct going_back *g, enum restore_change change)
{
    return restore_keeps(g->is_choice ? RESTORE_TO_MOMENT : RESTORE_PLAIN,
                         change);
}

/* Later buckets and master keys are added along with the versions. */
static int carry_over(struct going_back *g, enum adding adding,
                      unsigned partition, struct survivor *later,
                      struct survivor *made, struct err *err)
{
    const bool adds = adding != ADD_NONE;
    uint64_t shadows = 0;
    int rc = 0;

    CHECK(!sqlite3_get_autocommit(made->db.sqlite));
    if (adds && keeps(g, CHANGE_LOCKED_BUCKET)) {
        rc = carry_buckets(later, made,
                           partition == 0 ? &g->kept.buckets : &shadows, err);
    }
    /* A choice is refused instead, so that it changes no rules unasked. */
    if (rc == 0 && adds && keeps(g, CHANGE_BUCKET_LOCK)) {
        rc = carry_bucket_locks(
            later, made, partition == 0 ? &g->kept.policies : &shadows, err);
    }
    if (rc == 0 && adds && keeps(g, CHANGE_MASTER_KEY)) {
        rc = carry_master_keys(later, made, &g->keyless, err);
    }
    if (rc == 0 && adding == ADD_ALL && !g->moved && !g->keyless) {
        rc = keep_fetched(later, made, err);
    }
    if (rc != 0 || !keeps(g, CHANGE_VERSION_LOCK)) {
        return rc;
    }
    /* They would be unreadable, for which going_back_judge refuses a choice. */
    if ((g->moved || g->keyless) && !g->is_choice) {
        adding = ADD_NONE;
    }
    return keep_locks(g, adding, later, made, err);
}

/* The present catalogue may not continue the earlier state, as when a restore
 * of an older backup has made it. Its locks are in force all the same. */
static enum adding adding_from(const struct visit *v, bool continues)
{
    if (!v->is_present) {
        return ADD_NONE;
    }
    return continues ? ADD_ALL : ADD_FITTING;
}

static int compare(struct going_back *g, struct visit *v, unsigned partition,
                   struct survivor *later, struct survivor *made,
                   struct err *err)
{
    bool continues = survivor_continues(later, &made->db);
    bool is_behind = !continues && survivor_continues(made, &later->db);
    bool has_locks = continues || (v->is_present && !is_behind);
    int rc = 0;

    v->foreign = partition == 0 && !survivor_is_related(later, &made->db);
    v->continues = v->continues && continues && !v->foreign;
    if (v->foreign) {
        return 0;
    }
    /* survivor_open may have left a transaction open. */
    if (sqlite3_get_autocommit(made->db.sqlite)) {
        rc = meta_apply_begin(&made->apply, err);
    }
    if (rc == 0 && partition == 0 && g->is_member) {
        rc = carry_founding(later, made, err);
    }
    if (rc == 0 && has_locks) {
        rc = carry_layout(later, made, &g->moved, err);
    }
    if (rc == 0 && has_locks && g->is_choice) {
        rc = find_obstacles(g, v, continues, later, made, err);
    }
    if (rc == 0 && has_locks) {
        rc = carry_over(g, adding_from(v, continues), partition, later, made,
                        err);
    }
    if (rc == 0 && partition == 0 && keeps(g, CHANGE_DESTINATION)) {
        rc = carry_destinations(later, made, err);
    }
    if (rc != 0) {
        return rc;
    }
    return survivor_finish(made, err);
}

/* A failure rolls the partition back, and so its counts too. */
static int carry_partition(struct going_back *g, struct visit *v,
                           unsigned partition, struct survivor *later,
                           const char *made_dir, struct err *err)
{
    const struct going_back_kept before = g->kept;
    struct survivor made;
    int rc = survivor_open(&made, made_dir, partition, NULL, err);

    if (rc != 0) {
        return rc;
    }
    rc = compare(g, v, partition, later, &made, err);
    survivor_close(&made);
    if (rc != 0) {
        g->kept = before;
        return err_wrap(err, rc, "carrying later locks over to %s", made_dir);
    }
    return 0;
}

static int visit_partition(struct going_back *g, struct visit *v,
                           unsigned partition, struct err *err)
{
    char *dir = meta_partition_dir(v->dir, partition);
    char *made_dir = meta_partition_dir(g->made, partition);
    struct survivor later;
    int rc = ERR_CORRUPT;

    if (survivor_open(&later, dir, partition, NULL, err) == 0) {
        rc = carry_partition(g, v, partition, &later, made_dir, err);
        /* A damaged page and a failed write give the same error. */
        if (rc != 0 && !survivor_is_sound(&later)) {
            rc = ERR_CORRUPT;
        }
        survivor_close(&later);
    }
    free(made_dir);
    free(dir);
    return rc;
}

int going_back_add(struct going_back *g, const char *dir, bool is_present,
                   struct err *err)
{
    struct visit v = {.dir = dir, .is_present = is_present, .continues = true};
    uint64_t erased = g->erased, added = g->kept.added;
    int rc = 0;

    CHECK(g->partitions > 0);
    CHECK(strcmp(dir, g->made) != 0);
    /* Most catalogues say the same, so these findings are not added up. */
    g->erased = 0;
    g->was_refused = g->unlocked > 0;
    for (unsigned i = 0; i < g->partitions && rc == 0 && !v.foreign; i++) {
        rc = visit_partition(g, &v, i, err);
    }
    g->erased = erased > g->erased ? erased : g->erased;
    /* An older catalogue lacks the data of the added versions too. */
    if (v.collected > 0 && g->giver != NULL &&
        survivor_includes(g->giver, dir, g->partitions)) {
        v.collected = 0;
    }
    g->giver = g->kept.added > added ? dir : g->giver;
    g->collected = v.collected > g->collected ? v.collected : g->collected;
    g->compared = g->compared || (rc == 0 && v.continues);
    return rc;
}

static void print_count(struct buf *out, const char *what, uint64_t count)
{
    if (count > 0) {
        buf_printf(out, "%s: %llu\n", what, (unsigned long long)count);
    }
}

void going_back_print(const struct going_back *g, struct buf *out)
{
    print_count(out, "Versions that keep a later retention or legal hold",
                g->kept.carried);
    print_count(out,
                "Later versions that stay, because they are under retention or "
                "legal hold",
                g->kept.added);
    print_count(
        out,
        "Later buckets that stay, because they have Object Lock or a policy",
        g->kept.buckets);
    print_count(out, "Policies that keep a later hold or minimum",
                g->kept.policies);
    print_count(out, "Versions that stay erased", g->erased);
    if (g->unlocked > 0) {
        buf_printf(out,
                   "Versions whose retention or legal hold cannot be kept: "
                   "%llu (%s)\n",
                   (unsigned long long)g->unlocked,
                   (const char *)g->names.data);
    }
    if (!g->is_choice) {
        return;
    }
    if (g->window == WINDOW_CLOCK_DIFFERS) {
        buf_str(out,
                "A server's clock was wrong around that time, so this may be "
                "an earlier or a later state than you want.\n");
    } else if (g->window != WINDOW_COVERS) {
        buf_str(out,
                "This copy does not cover that time, so changes from before it "
                "may be undone too.\n");
    }
    print_count(out,
                "Objects, parts or shared chunks of that time whose data has "
                "already been deleted",
                g->collected);
    if (g->moved) {
        buf_str(out,
                "The layout of the drives has changed since, so shards may not "
                "be where they were.\n");
    }
    if (!g->compared) {
        buf_str(out,
                "No catalogue here continues the one of that time, so nothing "
                "shows whether its data is still on the drives.\n");
    }
}

int going_back_judge(const struct going_back *g, bool incomplete,
                     struct err *err)
{
    if (g->erasure != 0) {
        return err_set(err, ERR_PRECONDITION,
                       "--until: erasure %llu has erased more versions since "
                       "that time than it lists, "
                       "and is never undone: choose a later time",
                       (unsigned long long)g->erasure);
    }
    if (g->unlocked > 0) {
        return err_set(
            err, ERR_PRECONDITION,
            "--until: this would end the retention or legal hold of "
            "%llu versions that cannot be carried over: choose a later time",
            (unsigned long long)g->unlocked);
    }
    if (g->kept.added > 0 && (g->moved || g->keyless)) {
        return err_set(
            err, ERR_PRECONDITION,
            "--until: later versions under retention or legal hold would be "
            "unreadable, because the %s has changed: choose a later time",
            g->moved ? "layout of the drives" : "root key");
    }
    if (!incomplete && g->window == WINDOW_CLOCK_DIFFERS) {
        return err_set(
            err, ERR_PRECONDITION,
            "--until: the server that wrote this copy had a clock that was set "
            "back, or behind the other servers', so that time may mean two "
            "states: check what --dry-run lists, and add --incomplete if that "
            "is the state that you want. If that was one server of a cluster, "
            "use only the mirrors of other servers");
    }
    if (!incomplete && g->window == WINDOW_HAS_GAP) {
        return err_set(
            err, ERR_PRECONDITION,
            "--until: this copy of the catalogue has a gap around that time, "
            "so it may lack earlier changes: choose another time or another "
            "copy, or add --incomplete to accept the state before the gap");
    }
    if (!incomplete && g->window == WINDOW_MEMBER_LAGGED) {
        return err_set(
            err, ERR_PRECONDITION,
            "--until: this server's mirror breaks off before that time, so it "
            "may lack earlier changes: restore on a server that was running "
            "then, or add --incomplete");
    }
    if (!incomplete && (g->collected > 0 || g->moved || !g->compared)) {
        return err_set(err, ERR_PRECONDITION,
                       "--until: %s: choose a later time, or add --incomplete "
                       "to accept objects that cannot be read",
                       g->collected > 0
                           ? "data of that time has been deleted, because it "
                             "is kept only for --gc-delay"
                           : "data of that time may have moved or be gone");
    }
    return 0;
}

void going_back_free(struct going_back *g)
{
    buf_free(&g->names);
}
