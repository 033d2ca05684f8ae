#include "meta/restore/carry.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "erasure/map_list.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/buckets/command_record.h"
#include "meta/tables/erasures/ledger_id.h"
#include "meta/tables/moves/meta_move.h"
#include "meta/tables/objects/command_bundle.h"
#include "meta/tables/replication/destinations.h"
#include "policy/kept_locks.h"

/* Runs @insert in @to for each row of @select, which it frees. */
static int copy_rows(struct step *from, struct step *to, char *select,
                     const char *insert)
{
    int rc =
        survivor_join(from->db, select, to->db, insert, NULL, NULL, to->err);

    free(select);
    return rc;
}

_Static_assert((BUCKET_LOCKED | BUCKET_RULED) == 36 &&
                   (BUCKET_VERSIONED | BUCKET_SUSPENDED) == 3,
               "they are in the queries below");

/* Without its item, a site group would take a bucket for one that was created
 * just now, which would beat a later deletion at another site. */
static int carry_bucket_items(struct survivor *later, struct survivor *made,
                              struct err *err)
{
    return survivor_join(
        &later->db,
        "SELECT 0, i.name, stamp, i.value, number, i.seen, b.name, id"
        " FROM bucket b JOIN site_item i"
        " ON i.name > 'bucket\n' || b.name || char(10)"
        " AND i.name < 'bucket\n' || b.name || char(11) WHERE flags & 36",
        &made->db,
        "INSERT OR REPLACE INTO site_item SELECT ?1, ?2, ?3, ?4, ?5, ''"
        " WHERE EXISTS (SELECT 1 FROM site_item)"
        " AND NOT EXISTS (SELECT 1 FROM bucket WHERE name = ?6 OR id = ?7)",
        NULL, NULL, err);
}

int carry_buckets(struct survivor *later, struct survivor *made,
                  uint64_t *count, struct err *err)
{
    uint64_t before = *count;
    /* Versioning, Object Lock, ownership, public access, encryption, policy. */
    int rc = survivor_join(
        &later->db,
        "SELECT 0, id, kind, value, name FROM bucket JOIN bucket_config"
        " ON bucket = id WHERE flags & 36 AND kind IN (1, 2, 5, 6, 10, 19)",
        &made->db,
        "INSERT INTO bucket_config SELECT ?1, ?2, ?3"
        " WHERE NOT EXISTS (SELECT 1 FROM bucket WHERE name = ?4 OR id = ?1)",
        NULL, NULL, err);

    if (rc == 0) {
        rc = carry_bucket_items(later, made, err);
    }
    if (rc == 0) {
        rc = survivor_join(
            &later->db,
            "SELECT 0, id, name, owner, created, flags & 39 FROM bucket"
            " WHERE flags & 36",
            &made->db,
            "INSERT OR IGNORE INTO bucket (id, name, owner, created, flags)"
            " VALUES (?1, ?2, ?3, ?4, ?5) RETURNING 1",
            survivor_count, count, err);
    }
    made->apply.state.buckets += *count - before;
    return rc;
}

/* What the bucket refuses stays as it is, and its versions are reported. */
static int configure(struct step *s, enum meta_config_kind kind,
                     struct command_bytes value)
{
    const struct command_bucket_config c = {
        .bucket = s->c->bucket, .kind = kind, .value = value};
    int rc = apply_bucket_config(s, &c);

    buf_free(&s->audit.detail);
    return rc;
}

/* Only the first partition has a row for the versioning. */
static int carry_object_lock(struct meta_db *later, struct step *s,
                             uint64_t bucket)
{
    static const uint8_t enabled = META_VERSIONING_ENABLED;
    struct buf value = {0};
    int rc = meta_config_append(later, bucket, META_CONFIG_OBJECT_LOCK, &value,
                                s->err);

    if (rc == 0) {
        rc = configure(s, META_CONFIG_VERSIONING,
                       bytes_at(&enabled, sizeof enabled));
    }
    if (rc == 0) {
        rc = configure(s, META_CONFIG_OBJECT_LOCK, bytes_of_buf(&value));
    }
    buf_free(&value);
    return rc;
}

static int carry_rules(struct meta_db *later, struct step *s, uint64_t bucket,
                       uint64_t namesake, uint64_t *count)
{
    const enum meta_config_kind kind = META_CONFIG_STORE_POLICY;
    struct buf now = {0}, then = {0}, merged = {0}, added = {0};
    int rc = meta_config_append(later, bucket, kind, &now, s->err);

    if (rc == 0) {
        rc = meta_config_append(s->db, namesake, kind, &then, s->err);
    }
    buf_str(&then, ""); /* without a policy, the tree has no root */
    if (rc == 0 && now.len > 0) {
        struct json_tree *tree = json_tree_of((const char *)then.data);
        kept_locks_add_to_older((const char *)now.data, json_tree_root(tree),
                                &merged, &added);
        json_tree_free(tree);
    }
    if (added.len > 0) {
        rc = configure(s, kind, bytes_of_buf(&merged));
        *count += s->status == 0;
    }
    buf_free(&now);
    buf_free(&then);
    buf_free(&merged);
    buf_free(&added);
    return rc;
}

static int carry_locks_of(struct meta_db *later, struct step *s,
                          uint64_t bucket, uint64_t *count)
{
    uint64_t namesake = 0; /* it differs from a bucket that was made anew */
    int rc = step_bucket(s, &s->c->bucket, &namesake);
    bool was_locked = (s->bucket_flags & BUCKET_LOCKED) != 0;

    if (rc != 0 || s->status == ERR_NO_BUCKET) {
        return rc;
    }
    if (!was_locked) {
        rc = carry_object_lock(later, s, bucket);
    }
    if (rc != 0) {
        return rc;
    }
    return carry_rules(later, s, bucket, namesake, count);
}

int carry_bucket_locks(struct survivor *later, struct survivor *made,
                       uint64_t *count, struct err *err)
{
    struct query q =
        sql_open(&later->db, err,
                 SQL("SELECT name, id FROM bucket WHERE flags & ?1",
                     U64(BUCKET_LOCKED)));

    while (query_next(&q)) {
        const struct command c = {.type = COMMAND_BUCKET_CONFIG,
                                  .bucket = column_bytes(q.row, 0)};
        struct step s = {
            .a = &made->apply, .db = &made->db, .c = &c, .err = err};
        q.status = carry_locks_of(&later->db, &s, column_u64(q.row, 1), count);
    }
    return query_close(&q);
}

int carry_founding(struct survivor *later, struct survivor *made,
                   struct err *err)
{
    /* The server and its drives are in use again (state 0), as they were. */
    static const char *const tables[][2] = {
        {"SELECT 0, * FROM cluster",
         "INSERT INTO cluster VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)"},
        {"SELECT 0, z.* FROM zone z JOIN server s ON zone = z.id AND s.id = 1",
         "INSERT INTO zone VALUES (?1, ?2)"},
        {"SELECT 0, * FROM server WHERE id = 1",
         "INSERT INTO server VALUES (?1, ?2, ?3, ?4, ?5, ?6, 0, ?8, ?9, ?10,"
         " ?11)"},
        {"SELECT 0, d.* FROM drive d JOIN cluster ON added = created"
         " WHERE server = 1",
         "INSERT INTO drive VALUES (?1, ?2, ?3, 0, ?5, ?6)"}};
    bool has = false;
    int rc = sql_has(&made->db, err, &has, SQL("SELECT 1 FROM cluster"));

    if (has) {
        return rc;
    }
    for (size_t i = 0; i < sizeof tables / sizeof tables[0] && rc == 0; i++) {
        rc = survivor_join(&later->db, tables[i][0], &made->db, tables[i][1],
                           NULL, NULL, err);
    }
    return rc;
}

static int read_layout(struct meta_db *db, uint64_t *epoch,
                       struct map_list *out, struct err *err)
{
    struct query q = sql_open(
        db, err,
        SQL("SELECT epoch, content FROM layout ORDER BY epoch DESC LIMIT 1"));

    if (query_next(&q)) {
        const struct command_bytes stored = column_bytes(q.row, 1);
        *epoch = column_u64(q.row, 0);
        q.status = map_list_decode(stored.p, stored.len, out, err);
    }
    return query_close(&q);
}

/* Returns true if @longer has the groups of @shorter in their places, and its
 * further groups use no other drives. Labels are a setting, so there are none.
 */
static bool only_adds_groups(const struct map_list *shorter,
                             const struct map_list *longer)
{
    const uint32_t had = map_list_groups(shorter),
                   has = map_list_groups(longer);
    struct placement_group *then, *now;
    bool *used, fits = true;

    if (had == 0 || had > has ||
        shorter->label_count + longer->label_count > 0) {
        return false;
    }
    then = map_list_flat(shorter);
    now = map_list_flat(longer);
    used = mem_calloc((size_t)UINT16_MAX + 1, sizeof *used);
    for (uint32_t i = 0; i < has && fits; i++) {
        const struct ec_policy code = now[i].policy;
        fits = i >= had || ec_policy_same(then[i].policy, code);
        for (unsigned slot = 0; fits && slot < (unsigned)code.k + code.m;
             slot++) {
            const uint16_t drive = now[i].slots[slot];
            fits = i < had ? then[i].slots[slot] == drive : used[drive];
            used[drive] = true;
        }
    }
    free(used);
    free(now);
    free(then);
    return fits;
}

static int take_layout(struct survivor *later, struct survivor *made,
                       struct err *err)
{
    int rc = sql_run(&made->db, err, SQL("DELETE FROM layout"));

    if (rc != 0) {
        return rc;
    }
    return survivor_join(&later->db, "SELECT 0, * FROM layout", &made->db,
                         "INSERT INTO layout VALUES (?1, ?2)", NULL, NULL, err);
}

int carry_layout(struct survivor *later, struct survivor *made, bool *moved,
                 struct err *err)
{
    struct map_list then = {0}, now = {0};
    uint64_t then_epoch = 0, now_epoch = 0;
    int rc = read_layout(&made->db, &then_epoch, &then, err);

    if (rc == 0) {
        rc = read_layout(&later->db, &now_epoch, &now, err);
    }
    if (rc == 0 && now_epoch > then_epoch && only_adds_groups(&then, &now)) {
        rc = take_layout(later, made, err);
    } else if (rc == 0 && now_epoch != then_epoch) {
        /* The layout may come from a catalogue that is later than this one. */
        *moved = *moved || !only_adds_groups(&now, &then);
    }
    map_list_free(&then);
    map_list_free(&now);
    return rc;
}

static int read_destinations(struct meta_db *db, uint64_t bucket,
                             struct link_destinations *out, struct err *err)
{
    struct buf record = {0};
    int rc =
        meta_config_append(db, bucket, META_RECORD_DESTINATIONS, &record, err);

    if (rc == 0) {
        rc = link_destinations_decode(&record, out, err);
    }
    buf_free(&record);
    return rc;
}

/* @row has the bucket's id and its name. */
static int carry_destinations_of(struct meta_db *later, struct meta_db *made,
                                 sqlite3_stmt *row, struct err *err)
{
    const uint64_t bucket = column_u64(row, 0);
    const struct command_bytes name = column_bytes(row, 1);
    struct link_destinations now = {0}, all = {0};
    struct buf record = {0};
    int rc = read_destinations(later, bucket, &now, err);

    if (rc == 0) {
        rc = read_destinations(made, bucket, &all, err);
    }
    for (size_t i = 0; i < now.count; i++) {
        link_destinations_add(&all, now.items[i].name, now.items[i].since_ms);
    }
    link_destinations_encode(&all, &record);
    if (rc == 0) {
        rc =
            sql_run(made, err,
                    SQL("INSERT OR REPLACE INTO bucket_config SELECT id, ?3, ?4"
                        " FROM bucket WHERE id = ?1 AND name = ?2",
                        U64(bucket), TEXT(name), U64(META_RECORD_DESTINATIONS),
                        BLOB_OF(record.data, record.len)));
    }
    buf_free(&record);
    link_destinations_free(&all);
    link_destinations_free(&now);
    return rc;
}

/* These two are only records. access_outlets.h decides which continuous backup
 * runs. */
static int carry_copies(struct survivor *later, struct survivor *made,
                        struct err *err)
{
    static_assert(META_RECORD_MOVED == 102 && META_MOVE_UNDONE == 3);
    const int rc = survivor_join(
        &later->db,
        "SELECT 0, url, path, since, copied, wiped, whole FROM follow",
        &made->db,
        "INSERT OR IGNORE INTO follow VALUES (?1, ?2, '', x'', ?3, ?4, ?5, ?6)",
        nullptr, nullptr, err);

    if (rc != 0) {
        return rc;
    }
    return survivor_join(&later->db,
                         "SELECT 0, id, name FROM bucket JOIN bucket_config"
                         " ON bucket = id WHERE kind = 102",
                         &made->db,
                         "INSERT OR IGNORE INTO bucket_config SELECT id, 102,"
                         " x'03' FROM bucket WHERE id = ?1 AND name = ?2",
                         nullptr, nullptr, err);
}

int carry_destinations(struct survivor *later, struct survivor *made,
                       struct err *err)
{
    struct query q =
        sql_open(&later->db, err,
                 SQL("SELECT id, name FROM bucket JOIN bucket_config"
                     " ON bucket = id WHERE kind = ?1",
                     U64(META_RECORD_DESTINATIONS)));

    while (query_next(&q)) {
        q.status = carry_destinations_of(&later->db, &made->db, q.row, err);
    }
    return query_close(&q) == 0 ? carry_copies(later, made, err) : q.status;
}

int carry_master_keys(struct survivor *later, struct survivor *made,
                      bool *lacking, struct err *err)
{
    const struct sql root = SQL("SELECT entry FROM root_key");
    uint64_t then = 0, now = 0, missing = 0, clashes = 0;
    int rc = sql_number(&made->db, err, &then, root);

    rc = rc == 0 ? sql_number(&later->db, err, &now, root) : rc;
    /* Two histories may each have made a key with the same name and number. */
    if (rc == 0) {
        rc = survivor_join(
            &later->db, "SELECT 0, name, number, created FROM master_key",
            &made->db,
            "SELECT 1 FROM master_key WHERE name = ?1 AND number = ?2"
            " AND created <> ?3",
            survivor_count, &clashes, err);
    }
    if (rc == 0) {
        rc = survivor_join(
            &later->db, "SELECT 0, * FROM master_key", &made->db,
            then == now
                ? "INSERT OR IGNORE INTO master_key VALUES (?1, ?2, ?3, ifnull("
                  "(SELECT disabled FROM master_key WHERE name = ?1), ?4), ?5)"
                : "SELECT ?5 WHERE NOT EXISTS (SELECT 1 FROM master_key"
                  " WHERE name = ?1 AND number = ?2)",
            survivor_count, &missing, err);
    }
    *lacking = *lacking || missing > 0 || clashes > 0;
    return rc;
}

/* Counts the references of @body and of its parts. The rest of a shared chunk
 * may have been erased, so that chunk is to be rewritten. */
static int keep_data(struct step *from, struct step *to, uint64_t body)
{
    struct query q = step_query(
        from, SQL("SELECT content FROM body WHERE id = ?1 AND kind = 2"
                  " UNION ALL SELECT content FROM part WHERE body = ?1"
                  " AND kind = 2",
                  U64(body)));

    while (to->status == 0 && query_next(&q)) {
        const struct command_content c = {.kind = COMMAND_MANIFEST,
                                          .bytes = column_bytes(q.row, 0)};
        struct run_row run;
        if ((q.status = apply_content_check(to, &c)) == 0 && to->status == 0 &&
            (q.status = apply_content_keep(to, &c)) == 0 &&
            command_is_slice(&c.bytes) &&
            (q.status = bundle_join(to, body, c.bytes.p, c.bytes.len)) == 0 &&
            (q.status = apply_run_read(to, c.bytes.p, &run)) == 0) {
            q.status = step_run(
                to, SQL("INSERT INTO hollow VALUES (?1, ?2, 0, ?3)"
                        " ON CONFLICT DO UPDATE SET share = ?3",
                        U64(run.hi), U64(run.lo), U64(META_HOLLOW_ERASED)));
        }
    }
    return query_close(&q);
}

/* A multipart upload that was open then has become @body. */
static int end_upload(struct side *then, uint64_t body)
{
    struct step *s = &then->step;
    struct query q =
        step_query(s, SQL("SELECT id FROM upload WHERE bucket = ?1 AND key = ?2"
                          " AND body = ?3",
                          U64(then->bucket), BLOB(s->c->key), U64(body)));
    uint8_t id[META_UPLOAD_ID];
    bool open = query_next(&q);

    if (open) {
        memcpy(id, sqlite3_column_blob(q.row, 0), sizeof id);
    }
    return query_close(&q) != 0 || !open
               ? q.status
               : apply_upload_abort(
                     s, &(struct command_upload_abort){.upload = id});
}

static int copy_body(struct step *from, struct step *to, uint64_t id)
{
    const long long body = (long long)id;
    int rc = copy_rows(
        from, to, mem_printf("SELECT 0, * FROM part WHERE body = %lld", body),
        "INSERT INTO part VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)");

    if (rc != 0 ||
        (rc = copy_rows(
             from, to,
             mem_printf("SELECT 0, * FROM twin WHERE body = %lld", body),
             "INSERT INTO twin VALUES (?1, ?2)")) != 0) {
        return rc;
    }
    return copy_rows(
        from, to,
        mem_printf(
            "SELECT 0, id, kind, parts, content FROM body WHERE id = %lld",
            body),
        "INSERT INTO body VALUES (?1, 1, ?2, ?3, ?4)");
}

static int carry_body(struct side *now, struct side *then)
{
    struct step *from = &now->step, *to = &then->step;
    uint64_t names = 0;
    int rc = apply_body_names(to, now->row.body, &names);

    if (rc != 0 || names > 0) {
        return rc == 0 ? apply_body_refs(to, now->row.body, 1) : rc;
    }
    if ((rc = keep_data(from, to, now->row.body)) != 0 || to->status != 0 ||
        (rc = end_upload(then, now->row.body)) != 0) {
        return rc;
    }
    return copy_body(from, to, now->row.body);
}

/* The later references come first, because the two bodies may share runs. */
static int replace_body(struct side *now, struct side *then)
{
    struct step *from = &now->step, *to = &then->step;
    const bool has_same_id = now->row.body == then->row.body;
    int rc = has_same_id ? keep_data(from, to, now->row.body)
                         : carry_body(now, then);

    if (rc != 0 || to->status != 0 ||
        (rc = apply_body_release(to, then->row.body)) != 0) {
        return rc;
    }
    return has_same_id ? copy_body(from, to, now->row.body) : 0;
}

int carry_fetched(struct side *now, struct side *then,
                  const struct command_bytes *key)
{
    const struct version_row *v = &then->row, *later = &now->row;
    bool is_away = false;

    CHECK(v->there);
    if (!later->there || later->seq != v->seq ||
        later->modified_ms != v->modified_ms ||
        !bytes_same(bytes_at(later->etag, later->etag_len),
                    bytes_at(v->etag, v->etag_len))) {
        return 0;
    }
    int rc = lookup_is_away(now->step.db, now->step.err, later->body, &is_away);
    if (rc != 0 || is_away || (rc = replace_body(now, then)) != 0 ||
        then->step.status != 0) {
        return rc;
    }
    /* The attributes have the key of encrypted data. */
    struct query q = step_version_again(&now->step, now->bucket, key, later);
    if (query_next(&q)) {
        q.status = step_run(
            &then->step, SQL_UPDATE_VERSION(
                             v, "body = ?4, attrs = ?5", "", U64(then->bucket),
                             BLOB(*key), U64(v->seq), U64(later->body),
                             BLOB(column_bytes(q.row, VERSION_COLUMN_ATTRS))));
    }
    return query_close(&q);
}

/* The row is made as by a put, and then gets the columns of the original. */
static int put_row(struct side *now, struct side *then, sqlite3_stmt *row)
{
    const struct command_bytes attrs = column_bytes(row, VERSION_COLUMN_ATTRS);
    const struct command_bytes tags = column_bytes(row, VERSION_COLUMN_TAGS);
    const struct command_bytes etag = column_bytes(row, VERSION_COLUMN_ETAG);
    struct step *s = &then->step;
    const struct command_bytes *key = &s->c->key;
    struct version_row v = now->row, current, older;
    int rc = step_version(s, then->bucket, key, &current);

    if (rc != 0 || (rc = step_version_row(s, LOOKUP_NEWEST, then->bucket, key,
                                          0, &older)) != 0) {
        return rc;
    }
    s->bucket_flags &=
        ~(uint64_t)(BUCKET_TELLS |
                    (v.flags & VERSION_IS_REPLICA ? BUCKET_LINKED : 0));
    s->place.number = v.seq;
    s->place.name = v.name;
    s->place.modified_ms = v.modified_ms;
    s->place.late = v.in_history = (current.there && current.seq > v.seq) ||
                                   (older.there && older.seq > v.seq);
    rc = step_version_put(s, &etag, then->bucket, &current, v.size_bytes,
                          v.body, &attrs);
    rc = rc == 0 ? version_write(s, then->bucket, key, &v, &tags) : rc;
    return rc == 0 ? step_run(s, SQL_UPDATE_VERSION(&v, "id = ?4", "",
                                                    U64(then->bucket),
                                                    BLOB(*key), U64(v.seq),
                                                    TEXT_OF(v.id, v.id_len)))
                   : rc;
}

int carry_clashes(struct side *now, struct side *then,
                  const struct command_bytes *key, bool *clashes)
{
    const struct ledger_id id = ledger_id_of_version(
        now->step.bucket_name, *key, now->row.name, now->row.modified_ms);
    struct query q = step_query(
        &now->step,
        SQL("SELECT content FROM body WHERE id = ?1", U64(now->row.body)));

    *clashes = false;
    if (query_next(&q)) {
        const struct command_bytes content = column_bytes(q.row, 0);
        q.status =
            step_has(&then->step, clashes,
                     SQL("SELECT 1 FROM ledger WHERE id = ?1 UNION ALL"
                         " SELECT 1 FROM body WHERE id = ?2 AND content <> ?3",
                         BLOB_OF(id.bytes, sizeof id.bytes), U64(now->row.body),
                         BLOB(content)));
    }
    return query_close(&q);
}

int carry_version(struct side *now, struct side *then,
                  const struct command_bytes *key)
{
    const struct command *none = then->step.c;
    const struct command c = {.type = COMMAND_OBJECT_COPY,
                              .bucket = then->step.bucket_name,
                              .key = *key,
                              .time_ms = now->row.modified_ms};
    struct query q =
        step_version_again(&now->step, now->bucket, key, &now->row);

    then->step.c = &c;
    if (query_next(&q) && (q.status = carry_body(now, then)) == 0 &&
        then->step.status == 0) {
        q.status = put_row(now, then, q.row);
    }
    then->step.c = none;
    return query_close(&q);
}
