/* The audit log of a catalogue in partitions.
 *
 * What is changed at an object (its retention, who may read it) is told by its
 * own partition, in the transaction of the change. From there the entries go
 * into the log of the first, which is the one that is read, chained and signed.
 * The first keeps up to which number it has them, in the transaction that
 * appends them: so each is there once, whoever does this, and however often.
 * Then their partition lets go of them: how long they are kept, and whether
 * keys can be read in them, is said of the first.
 *
 * After a restore, the partitions can be of different ages. If the first is the
 * older one, gather goes on with the entries that are left. If it is the newer
 * one, the restore calls meta_gather_rewind.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/number.h"
#include "base/wire.h"
#include "meta/meta_core.h"
#include "meta/meta_groups.h"
#include "meta/propose.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/audit/meta_audit.h"

static int read_taken(struct meta *m, unsigned partition, uint64_t *taken,
                      struct err *err)
{
    uint8_t value[sizeof *taken];
    struct meta_db *db;
    size_t len = 0;
    int rc = meta_read_begin(m, &db, err);

    if (rc == 0) {
        rc = meta_config_on(db, 0, partition, value, sizeof value, &len, err);
        meta_read_end(m, db);
    }
    *taken = len == sizeof value ? load_u64(value) : 0;
    return rc;
}

/* The entry for this log. False: it is none, which meta_verify tells. */
static bool put_draft(struct buf *out, const struct meta_audit_row *row,
                      bool hash_keys)
{
    struct audit_bytes *key, *bucket;
    struct audit_entry e;
    char hashed[72];

    if (audit_entry_read(row->content, row->len, &e, NULL) != 0) {
        return false;
    }
    key = &e.text[AUDIT_TEXT_KEY];
    bucket = &e.text[AUDIT_TEXT_BUCKET];
    if (hash_keys && key->len > 0) {
        audit_hash_key(bucket->p, bucket->len, key->p, key->len, hashed);
        audit_set_text(&e, AUDIT_TEXT_KEY, hashed);
    }
    command_audit_draft(out, &e);
    return true;
}

static int take_over(struct meta *m, unsigned partition, uint64_t after,
                     uint64_t upto, const struct meta_audit_row *rows,
                     size_t count, struct err *err)
{
    struct buf command = {0}, drafts = {0};
    struct meta_audit_state state = {0};
    int rc = meta_audit_state(m, &state, err);
    uint32_t good = 0;

    for (size_t i = 0; i < count; i++) {
        good += put_draft(&drafts, &rows[i], state.set.hash_keys);
    }
    if (rc == 0) {
        COMMAND(&command, AUDIT_APPEND,
                .drafts = {.count = good, .encoded = bytes_of_buf(&drafts)});
        command_add_more(
            &command, 0,
            &(struct command_more){.origin = {partition, after, upto}});
        rc = meta_propose_wait(m, &command, NULL, err);
    }
    buf_free(&drafts);
    buf_free(&command);
    return rc == ERR_PRECONDITION ? 0 : rc; /* somebody else did */
}

static int let_go(struct meta *one, unsigned partition, uint64_t upto,
                  struct err *err)
{
    struct buf command = {0};

    COMMAND(&command, AUDIT_APPEND, .set = false);
    command_add_more(&command, 0,
                     &(struct command_more){.origin = {partition, 0, upto}});
    return propose_and_free(one, &command, err);
}

static int gather(struct meta *m, unsigned partition, struct err *err)
{
    struct meta *one = meta_partition(m, partition);
    struct meta_audit_row *rows = NULL;
    struct meta_audit_state state;
    uint64_t taken, upto;
    size_t count = 0;
    int rc = meta_audit_state_local(one, &state, err);

    if (rc != 0 || (state.number == m->groups->gathered[partition] &&
                    state.number == state.base)) {
        return rc;
    }
    rc = read_taken(m, partition, &taken, err);
    if (rc == 0 && taken > state.base) {
        rc = let_go(one, partition, taken, err);
    }
    if (rc == 0) {
        rc = meta_audit_list(one, taken, META_AUDIT_BATCH_MAX, &rows, &count,
                             err);
    }
    upto = larger_u64(taken, state.base) + count;
    if (rc == 0 && count > 0) {
        rc = take_over(m, partition, taken, upto, rows, count, err);
    }
    if (rc == 0 && count < META_AUDIT_BATCH_MAX) {
        m->groups->gathered[partition] = upto;
    }
    for (size_t i = 0; i < count; i++) {
        free(rows[i].content);
    }
    free(rows);
    return rc;
}

int meta_gather_audit(struct meta *m, struct err *err)
{
    int rc = 0;

    for (unsigned i = 1; i < meta_partitions(m) && rc == 0; i++) {
        rc = gather(m, i, err);
    }
    return rc;
}

int meta_gather_rewind(struct meta_db *first, const uint64_t *ends,
                       unsigned partitions, struct err *err)
{
    int rc = 0;

    for (unsigned i = 1; i < partitions && rc == 0; i++) {
        uint8_t value[sizeof *ends];
        size_t len = 0;

        rc = meta_config_on(first, 0, i, value, sizeof value, &len, err);
        if (rc == 0 && len == sizeof value && load_u64(value) > ends[i]) {
            store_u64(value, ends[i]);
            rc = sql_run(first, err,
                         SQL("UPDATE bucket_config SET value = ?2"
                             " WHERE bucket = 0 AND kind = ?1",
                             U64(i), BLOB_OF(value, sizeof value)));
        }
    }
    return rc;
}
