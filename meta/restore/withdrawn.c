#include "meta/restore/withdrawn.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/names.h"
#include "meta/command/values.h"
#include "meta/meta_groups.h"
#include "meta/read/meta_internal.h"
#include "meta/restore/edits.h"
#include "meta/restore/provider_rows.h"
#include "meta/restore/replay.h"
#include "meta/restore/survivor.h"
#include "meta/tables/objects/version_acl.h"
#include "meta/tables/users/command_user.h"
#include "policy/iam_record.h"
#include "policy/provider_narrow.h"

#define NAMES_MAX 20 /* in a line of the report */
#define WRITES_MAX 3

/* The columns of a selected row, and the parameters of the other statements. */
enum { NAME, FIRST_KEY, VALUE = 4, PARAMETERS = 10 };
/* The row of a version has these too. */
enum { OBJECT_KEY = FIRST_KEY + 1, OBJECT_BUCKET = VALUE + 1 };

struct kind {
    enum restore_change change;
    enum edit_topic topic;
    const char *what;
    bool everywhere; /* not only in the first partition */
    /* If it is NULL, @probe itself finds the narrower value. */
    narrow_f *narrow;
    /* In the new catalogue: a name or NULL, three keys, and the value. */
    const char *select;
    /* In the heir: the later value, and perhaps its site item. Without a row,
     * there is no evidence. If it is NULL, @select runs in the heir instead,
     * and its rows are merged into those of the new catalogue. */
    const char *probe;
    const char *writes[WRITES_MAX];
};

_Static_assert(META_CONFIG_POLICY == 3 && META_CONFIG_ACL == 4 &&
                   META_CONFIG_PUBLIC_ACCESS == 6,
               "as in the table");

#define ITEM_OF(owner) \
    "'setting\n' || b.name || '\n' || " owner " || '\n' || ?2"
#define SETTING(kind)                                                                   \
    "SELECT name, id, " #kind ", EXISTS (SELECT 1 FROM site_item), value FROM bucket" \
    " LEFT JOIN bucket_config ON bucket = id AND kind = " #kind, \
    "SELECT c.value, i.name, stamp, i.value, number, i.seen FROM bucket b" \
    " LEFT JOIN bucket_config c ON bucket = id AND kind = ?2 LEFT JOIN site_item i ON ?3" \
    " AND i.name IN (" ITEM_OF("owner") ", " ITEM_OF("'" META_ROOT_USER "'") ")" \
    " WHERE id = ?1 ORDER BY stamp DESC", \
    {                                                                                   \
        "DELETE FROM bucket_config WHERE bucket = ?1 AND kind = ?2",                    \
            "INSERT INTO bucket_config SELECT ?1, ?2, ?4 WHERE ?4 NOT NULL",            \
            "INSERT OR REPLACE INTO site_item SELECT ?5, ?6, ?7, ?8, ?9, '' "           \
            "WHERE ?5 NOT NULL"                                                         \
    }
#define VERSIONS(columns, where)                                         \
    "SELECT " columns " FROM version" where " UNION ALL SELECT " columns \
    " FROM history" where
#define BUCKET_NAME "(SELECT b.name FROM bucket b WHERE b.id = bucket)"
#define SAME_VERSION " WHERE bucket = ?1 AND key = ?2 AND seq = ?3"
#define CODES                                                                 \
    "(SELECT name, code, 1 AS uses FROM device UNION ALL SELECT name, code, " \
    "uses FROM device_group)"
#define USES_LEFT "SELECT min(?4, ifnull(max(uses), 0)) FROM "
#define SET_USES " SET uses = CAST(?4 AS INTEGER)"

/* These kinds are found by policy/provider_narrow.h. */
enum { PROVIDERS, RULE_POLICIES };

static const struct kind kinds[] = {
    [PROVIDERS] =
        {CHANGE_PROVIDER,
         EDIT_USER,
         "Identity providers that stay removed or keep later restrictions",
         false,
         NULL,
         "SELECT " PROVIDER_LABEL
         ", name, 0, 0, policy FROM user WHERE " IS_PROVIDER,
         "SELECT (SELECT policy FROM user WHERE name = ?1)",
         {"DELETE FROM user WHERE name = ?1 AND ?4 IS NULL",
          "UPDATE user SET policy = ?4 WHERE name = ?1"}},
    [RULE_POLICIES] =
        {CHANGE_PROVIDER,
         EDIT_USER,
         "Policies that the providers' rules need for that",
         false,
         NULL,
         NULL,
         NULL,
         {"INSERT OR IGNORE INTO user (name, created, policy) VALUES (?1, ?2, "
          "?4)",
          "INSERT OR REPLACE INTO site_item SELECT ?5, ?6, ?7, ?8, ?9, ''"
          " WHERE ?5 NOT NULL AND changes() > 0"
          " AND EXISTS (SELECT 1 FROM site_item)"}},
    {CHANGE_BUCKET_ACCESS, EDIT_BUCKET_POLICY,
     "Bucket policies that keep later restrictions", false, narrow_policy,
     SETTING(3)},
    {CHANGE_BUCKET_ACCESS, EDIT_BUCKET_ACL,
     "Bucket ACLs that keep later restrictions", false, narrow_acl, SETTING(4)},
    {CHANGE_BUCKET_ACCESS, EDIT_ACCESS_BLOCK,
     "Public access blocks that keep later restrictions", false,
     narrow_public_access, SETTING(6)},
    {CHANGE_BUCKET_ACCESS,
     EDIT_OBJECT_ACL,
     "Object ACLs that keep later restrictions",
     true,
     version_acl_narrow,
     VERSIONS("NULL, bucket, key, seq, attrs, " BUCKET_NAME,
              " WHERE instr(attrs, CAST('" VERSION_ACL_ATTRIBUTE "' AS BLOB))"),
     VERSIONS("attrs", SAME_VERSION),
     {"UPDATE version SET attrs = ?4" SAME_VERSION,
      "UPDATE history SET attrs = ?4" SAME_VERSION}},
    /* Such a row only ever ends more sessions (store/identity/sign_out.h). */
    {CHANGE_PROVIDER,
     EDIT_USER,
     "Records of sign-outs that stay in force",
     false,
     NULL,
     "SELECT NULL, name, created, 0, policy FROM user"
     " WHERE name GLOB '/provider:signed-out:*'"
     " OR name GLOB '/provider:ended:*'",
     NULL,
     {"INSERT INTO user (name, created, policy) VALUES (?1, ?2, ?4)"
      " ON CONFLICT (name) DO UPDATE SET policy = ?4"}},
    {CHANGE_CODE_USED,
     EDIT_CODES,
     "Enrolment codes that stay used or cancelled",
     false,
     NULL,
     "SELECT name, code, 0, 0, uses FROM " CODES " WHERE code NOT NULL",
     USES_LEFT CODES " WHERE code = ?1",
     {"UPDATE device SET code = NULL, expires = 0 WHERE code = ?1",
      "UPDATE device_group" SET_USES " WHERE code = ?1"}},
    {CHANGE_CODE_USED,
     EDIT_TOKENS,
     "Join tokens that stay used or revoked",
     false,
     NULL,
     "SELECT NULL, hash, 0, 0, uses FROM token",
     USES_LEFT "token WHERE hash = ?1",
     {"UPDATE token" SET_USES " WHERE hash = ?1"}},
};

#define KINDS (sizeof kinds / sizeof kinds[0])

struct change {
    const struct kind *kind;
    sqlite3_value *parameters[PARAMETERS]; /* but not VALUE */
    struct buf value;
};

/* A partition's changes wait here, because an heir whose database is lost
 * borrows the new one while it is open (survivor.h). */
struct work {
    const struct withdrawn_task *task;
    struct survivor heir; /* open during find_changes */
    struct meta_db made;  /* the new catalogue; open during find_changes */
    /* The names of the buckets that ignore public ACLs in either catalogue. A
     * newline precedes and follows each name. */
    struct buf ignoring;
    bool
        is_branch; /* the heir is of another history, so only its edits count */
    struct change *changes;
    size_t count;
    uint64_t totals[KINDS];
    struct buf names[KINDS];
};

/* ---- reading ---- */

static struct iam_text text_of(struct command_bytes bytes)
{
    return (struct iam_text){.p = bytes.p, .len = bytes.len};
}

/* Only the first partition has the buckets' settings. */
static int note_ignoring(struct work *w, struct meta_db *db, struct err *err)
{
    struct query q = sql_open(
        db, err,
        SQL("SELECT name, value FROM bucket JOIN bucket_config ON bucket = id"
            " WHERE kind = ?1",
            U64(META_CONFIG_PUBLIC_ACCESS)));

    while (query_next(&q)) {
        if (narrow_ignores_public_acls(text_of(column_bytes(q.row, 1)))) {
            buf_printf(&w->ignoring, "\n%s\n",
                       (const char *)sqlite3_column_text(q.row, 0));
        }
    }
    return query_close(&q);
}

/* In doubt it returns true, which keeps less access. */
static bool ignores_public_acls(struct work *w, uint64_t bucket)
{
    struct query q;
    bool ignores;

    if (w->ignoring.len == 0) {
        return false;
    }
    q = sql_open(
        &w->made, NULL,
        SQL("SELECT instr(?2, char(10) || name || char(10)) FROM bucket"
            " WHERE id = ?1",
            U64(bucket), TEXT(bytes_of_buf(&w->ignoring))));
    ignores = !query_next(&q) || column_u64(q.row, 0) > 0;
    query_close(&q);
    return ignores;
}

/* In doubt it returns true, which keeps less access. */
static bool is_restricted(struct meta_db *db, uint64_t bucket)
{
    struct buf block = {0};
    const bool is = meta_config_append(db, bucket, META_CONFIG_PUBLIC_ACCESS,
                                       &block, NULL) != 0 ||
                    narrow_restricts_public_buckets(narrow_text(&block));

    buf_free(&block);
    return is;
}

/* Returns true if the value in @out differs from the backup's. */
static bool find_value(struct work *w, const struct kind *k, sqlite3_stmt *row,
                       sqlite3_stmt *later, struct buf *out)
{
    const struct command_bytes then = column_bytes(row, VALUE),
                               now = column_bytes(later, 0);
    bool has_site_item = sqlite3_column_count(later) > 1 &&
                         sqlite3_column_type(later, 1) != SQLITE_NULL;

    if (bytes_same(then, now)) {
        return false;
    }
    if (k->narrow != NULL) {
        const uint64_t bucket = column_u64(row, FIRST_KEY);
        const bool is_policy = k->narrow == narrow_policy;
        const struct narrow_values v = {
            .then = text_of(then),
            .now = text_of(now),
            .ignores_public_acls = ignores_public_acls(w, bucket),
            .was_restricted = is_policy && is_restricted(&w->made, bucket),
            .is_restricted = is_policy && is_restricted(&w->heir.db, bucket)};
        k->narrow(&v, out);
        if (bytes_same(then, bytes_of_buf(out))) {
            return false;
        }
    }
    /* A site group would take a third value for a new change, which would beat
     * the later changes of other sites. */
    if (k->narrow == NULL || has_site_item) {
        buf_clear(out);
        column_append(later, 0, out);
    }
    return true;
}

static void count(struct work *w, size_t kind, const char *name)
{
    struct buf *names = &w->names[kind];

    if (name != NULL && w->totals[kind] < NAMES_MAX) {
        buf_printf(names, "%s%s", names->len > 0 ? ", " : "", name);
    } else if (name != NULL && w->totals[kind] == NAMES_MAX) {
        buf_str(names, " and more");
    }
    w->totals[kind]++;
}

static sqlite3_value *copy_column(sqlite3_stmt *row, int at)
{
    sqlite3_value *copy = sqlite3_value_dup(sqlite3_column_value(row, at));

    CHECK(copy != NULL);
    return copy;
}

static void add_change(struct work *w, size_t kind, sqlite3_stmt *row,
                       struct change c)
{
    for (int i = FIRST_KEY; i < VALUE; i++) {
        c.parameters[i] = copy_column(row, i);
    }
    w->changes = array_grow(w->changes, w->count, sizeof c);
    w->changes[w->count++] = c;
    count(w, kind, (const char *)sqlite3_column_text(row, NAME));
}

static bool has_policy(const struct work *w, const char *row)
{
    for (size_t i = 0; i < w->count; i++) {
        const struct change *c = &w->changes[i];
        if (c->kind == &kinds[RULE_POLICIES] &&
            strcmp((const char *)sqlite3_value_text(c->parameters[FIRST_KEY]),
                   row) == 0) {
            return true;
        }
    }
    return false;
}

/* If the heir cannot be read, the policy is missing, which denies everything.
 */
static void add_policy(void *arg, const char *row, const char *record)
{
    struct work *w = arg;
    struct change c = {.kind = &kinds[RULE_POLICIES]};
    struct query q = sql_open(
        &w->heir.db, NULL,
        SQL("SELECT substr(?1, instr(?1, ':') + 1), ?1, ifnull(created, ?2), 0,"
            " policy, i.name, stamp, i.value, number, i.seen FROM (SELECT 1)"
            " LEFT JOIN user u ON u.name = ?1"
            " LEFT JOIN site_item i ON i.name = 'user\n' || u.name",
            STRING(row), U64(clock_real_ms())));

    if (!has_policy(w, row) && query_next(&q)) {
        column_append(q.row, VALUE, &c.value);
        if (c.value.len == 0 && record != NULL) {
            buf_str(&c.value, record);
        }
        for (int i = VALUE + 1; i < PARAMETERS; i++) {
            c.parameters[i] = copy_column(q.row, i);
        }
        add_change(w, RULE_POLICIES, q.row, c);
    }
    query_close(&q);
}

/* Like find_value. */
static bool find_provider(struct work *w, sqlite3_stmt *row,
                          sqlite3_stmt *later, struct buf *out)
{
    const struct command_bytes then = column_bytes(row, VALUE);
    const struct narrow_values v = {.then = text_of(then),
                                    .now = text_of(column_bytes(later, 0))};

    provider_narrow(w->task->policies, &v, out, add_policy, w);
    return !bytes_same(then, bytes_of_buf(out));
}

/* Returns true if @row has to change. */
static bool compare(struct work *w, size_t kind, sqlite3_stmt *row,
                    sqlite3_stmt *later)
{
    struct change c = {.kind = &kinds[kind]};

    if (kind == PROVIDERS ? !find_provider(w, row, later, &c.value)
                          : !find_value(w, c.kind, row, later, &c.value)) {
        buf_free(&c.value);
        return false;
    }
    CHECK(VALUE + sqlite3_column_count(later) <= PARAMETERS);
    for (int i = 1; i < sqlite3_column_count(later); i++) {
        c.parameters[VALUE + i] = copy_column(later, i);
    }
    add_change(w, kind, row, c);
    return true;
}

/* Returns the name by which edits.h knows @row. It may be in @hash. */
static const char *name_in_edits(enum edit_topic topic, sqlite3_stmt *row,
                                 char hash[EDITS_OBJECT_NAME])
{
    switch (topic) {
        case EDIT_OBJECT_ACL:
            edits_name_object(column_bytes(row, OBJECT_BUCKET),
                              column_bytes(row, OBJECT_KEY), hash);
            return hash;
        case EDIT_USER:
            return (const char *)sqlite3_column_text(row, FIRST_KEY);
        case EDIT_CODES:
        case EDIT_TOKENS:
            return "";
        default:
            return (const char *)sqlite3_column_text(row, NAME);
    }
}

static int find_of_kind(struct work *w, size_t kind, struct meta_db *heir,
                        struct meta_db *made, struct err *err)
{
    const enum edit_topic topic = kinds[kind].topic;
    struct query rows = sql_open_once(made, err, kinds[kind].select);
    struct query later = sql_open_once(heir, NULL, kinds[kind].probe);

    while (later.status == 0 && query_next(&rows)) {
        char hash[EDITS_OBJECT_NAME];
        const char *name = name_in_edits(topic, rows.row, hash);
        if (w->is_branch && !edits_may_have(w->task->edits, topic, name)) {
            continue;
        }
        sqlite3_reset(later.row);
        for (int i = FIRST_KEY; i <= VALUE; i++) {
            sqlite3_bind_value(later.row, i, sqlite3_column_value(rows.row, i));
        }
        if (query_next(&later) && compare(w, kind, rows.row, later.row)) {
            edits_add(w->task->kept, topic, name);
        }
    }
    query_close(&later);
    return query_close(&rows);
}

/* Each entry of such a record is a time, and a later one ends more sessions. */
static void merge_sign_outs(struct command_bytes then, struct command_bytes now,
                            struct buf *out)
{
    struct iam_record old, both;

    iam_record_try(then.p, then.len, &old);
    if (iam_record_try(now.p, now.len, &both)) {
        for (size_t i = 0; i < old.about.count; i++) {
            const struct iam_entry *e = &old.about.entries[i];
            const char *time = iam_list_find(&both.about, e->name);
            if (time == NULL ||
                strtoull(time, NULL, 10) < strtoull(e->text, NULL, 10)) {
                iam_list_put(&both.about, e->name, e->text);
            }
        }
        iam_record_write(&both, out);
    }
    iam_record_free(&old);
    iam_record_free(&both);
}

/* The order of the heirs does not matter, and neither does their history. */
static int find_sign_outs(struct work *w, size_t kind, struct err *err)
{
    struct query rows = sql_open_once(&w->heir.db, NULL, kinds[kind].select);
    int rc = 0;

    while (rc == 0 && query_next(&rows)) {
        struct change c = {.kind = &kinds[kind]};
        struct query q = sql_open(&w->made, err,
                                  SQL("SELECT policy FROM user WHERE name = ?1",
                                      TEXT(column_bytes(rows.row, FIRST_KEY))));
        const struct command_bytes then =
            query_next(&q) ? column_bytes(q.row, 0) : bytes_of("");
        merge_sign_outs(then, column_bytes(rows.row, VALUE), &c.value);
        if (c.value.len > 0 && !bytes_same(then, bytes_of_buf(&c.value))) {
            add_change(w, kind, rows.row, c);
        } else {
            buf_free(&c.value);
        }
        rc = query_close(&q);
    }
    query_close(&rows);
    return rc;
}

static int find_of_all_kinds(struct work *w, unsigned partition,
                             struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < KINDS && rc == 0; i++) {
        if (i == RULE_POLICIES || (partition != 0 && !kinds[i].everywhere) ||
            !restore_keeps(w->task->mode, kinds[i].change)) {
            continue;
        }
        if (kinds[i].probe == NULL) {
            rc = find_sign_outs(w, i, err);
        } else {
            rc = find_of_kind(w, i, &w->heir.db, &w->made, err);
        }
    }
    return rc;
}

static int find_changes(struct work *w, const char *dir, unsigned partition,
                        const char *made_path, struct err *err)
{
    struct err unreadable = {{0}};
    struct meta_db *made = &w->made;
    int rc;

    if (survivor_open(&w->heir, dir, partition, made_path, &unreadable) != 0) {
        return 0;
    }
    *made = (struct meta_db){0};
    rc = meta_db_open(made, made_path, META_DB_READER, err);
    if (rc == 0 && partition == 0) {
        note_ignoring(w, &w->heir.db, NULL);
        rc = note_ignoring(w, made, err);
    }
    if (rc == 0) {
        w->is_branch = !survivor_continues(&w->heir, made);
        if (w->is_branch && partition > 0) {
            edits_read(w->task->edits, partition, &w->heir.db, made,
                       w->task->made_ms);
        }
        rc = find_of_all_kinds(w, partition, err);
    }
    meta_db_close(made);
    survivor_close(&w->heir);
    return rc;
}

/* ---- writing ---- */

static int run_write(struct meta_db *db, const char *sql,
                     const struct change *c, struct err *err)
{
    struct query q = sql_open_once(db, err, sql);

    for (int i = FIRST_KEY; i < PARAMETERS && q.status == 0; i++) {
        if (c->parameters[i] != NULL) {
            sqlite3_bind_value(q.row, i, c->parameters[i]);
        } else if (i == VALUE && c->value.len > 0) {
            sqlite3_bind_blob64(q.row, i, c->value.data, c->value.len,
                                SQLITE_STATIC);
        }
    }
    query_next(&q);
    return query_close(&q);
}

static int write_changes(const struct work *w, const char *dir,
                         unsigned partition, struct err *err)
{
    struct survivor made;
    int rc = survivor_open(&made, dir, partition, NULL, err);

    if (rc != 0) {
        return rc;
    }
    /* survivor_open may have left a transaction open. */
    if (sqlite3_get_autocommit(made.db.sqlite)) {
        rc = meta_apply_begin(&made.apply, err);
    }
    for (size_t i = 0; i < w->count && rc == 0; i++) {
        const char *const *writes = w->changes[i].kind->writes;
        for (size_t n = 0; n < WRITES_MAX && writes[n] != NULL && rc == 0;
             n++) {
            rc = run_write(&made.db, writes[n], &w->changes[i], err);
        }
    }
    if (rc == 0) {
        rc = survivor_finish(&made, err);
    }
    survivor_close(&made);
    return rc;
}

static void free_changes(struct work *w)
{
    for (size_t i = 0; i < w->count; i++) {
        for (size_t n = 0; n < PARAMETERS; n++) {
            sqlite3_value_free(w->changes[i].parameters[n]);
        }
        buf_free(&w->changes[i].value);
    }
    free(w->changes);
    w->changes = NULL;
    w->count = 0;
}

/* ---- all of it ---- */

static void print_total(struct work *w, size_t kind, struct buf *report)
{
    char *names = (char *)w->names[kind].data;

    buf_printf(report, "%s: %llu", kinds[kind].what,
               (unsigned long long)w->totals[kind]);
    if (names != NULL) {
        name_make_printable(names);
        buf_printf(report, " (%s)", names);
    }
    buf_char(report, '\n');
}

int withdrawn_carry(const struct withdrawn_task *task, struct buf *report,
                    struct err *err)
{
    struct work w = {.task = task};
    bool exists = true;
    int rc = 0;

    CHECK(strcmp(task->heir, task->made) != 0);
    for (unsigned partition = 0; exists && rc == 0; partition++) {
        char *from = meta_partition_dir(task->heir, partition);
        char *to = meta_partition_dir(task->made, partition);
        char *path = mem_printf("%s/" CATALOGUE_FILE, to);
        exists = !fs_lacks(path);
        if (exists) {
            rc = find_changes(&w, from, partition, path, err);
        }
        if (rc == 0 && w.count > 0) {
            rc = write_changes(&w, to, partition, err);
        }
        free_changes(&w);
        free(path);
        free(to);
        free(from);
    }
    for (size_t i = 0; i < KINDS; i++) {
        if (w.totals[i] > 0) {
            print_total(&w, i, report);
        }
        buf_free(&w.names[i]);
    }
    buf_free(&w.ignoring);
    edits_sort(task->kept);
    return rc;
}
