#include "store/identity/record_row.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/prim.h"
#include "meta/propose.h"
#include "meta/tables/users/command_user.h"
#include "store/store.h"

void record_row_init(struct record_row *out, const char *name)
{
    *out = (struct record_row){.record.path = "/"};
    snprintf(out->stored.name, sizeof out->stored.name, "%s", name);
}

static int parse(struct record_row *row, struct err *err)
{
    return iam_record_read(row->stored.policy != NULL ? row->stored.policy : "",
                           row->stored.policy_len, &row->record, err);
}

int record_row_read(const struct store *store, const char *name, bool local,
                    struct record_row *out, struct err *err)
{
    int rc;

    record_row_init(out, name);
    rc = local ? meta_user_local(store->meta, name, &out->stored, err)
               : meta_user_get(store->meta, name, &out->stored, err);
    return rc == 0 ? parse(out, err) : rc;
}

void record_row_free(struct record_row *row)
{
    iam_record_free(&row->record);
    meta_user_free(&row->stored);
}

int record_rows_read(const struct store *store, const char *prefix,
                     struct record_row **out, size_t *count, struct err *err)
{
    struct meta_user *users = NULL;
    size_t user_count = 0;
    int rc = meta_users_in(store->meta, (struct meta_span){prefix, "", 0},
                           &users, &user_count, err);

    if (rc != 0) {
        return rc;
    }
    *out = mem_calloc(user_count + 1, sizeof **out);
    *count = 0;
    for (size_t i = 0; i < user_count; i++) {
        struct record_row row = {.stored = users[i]};
        if (parse(&row, NULL) == 0) {
            (*out)[(*count)++] = row;
        } else {
            record_row_free(&row);
        }
    }
    free(users);
    return 0;
}

void record_rows_free(struct record_row *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        record_row_free(&rows[i]);
    }
    free(rows);
}

const char *record_row_text(const struct record_row *row, const char *key)
{
    const char *text = iam_list_find(&row->record.about, key);

    return text != NULL ? text : "";
}

uint64_t record_row_u64(const struct record_row *row, const char *key)
{
    uint64_t v = 0;

    return text_u64(record_row_text(row, key), &v) ? v : 0;
}

bool record_row_has(const struct record_row *row, const char *key)
{
    return record_row_text(row, key)[0] != '\0';
}

bool record_row_set(struct record_row *row, const char *key, const char *text)
{
    if (text[0] == '\0') {
        iam_list_remove(&row->record.about, key);
        return true;
    }
    return iam_list_put(&row->record.about, key, text);
}

bool record_row_set_u64(struct record_row *row, const char *key, uint64_t v)
{
    return record_row_set(row, key, DECIMAL(v));
}

int record_row_command(const struct record_row *row, uint64_t time_ms,
                       struct buf *out, struct err *err)
{
    const struct meta_user *old = &row->stored;
    struct buf text = {0};
    int rc = 0;

    iam_record_write(&row->record, &text);
    if (text.len > META_USER_POLICY_MAX) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "the settings and rules would exceed %d KiB",
                     META_USER_POLICY_MAX >> 10);
    } else {
        COMMAND(out, USER_PUT, .name = bytes_of(old->name),
                .mode = old->policy == NULL ? COMMAND_PUT_CREATE
                                            : COMMAND_PUT_REPLACE,
                .read = bytes_at(old->policy, old->policy_len),
                .policy = bytes_of_buf(&text), .time_ms = time_ms);
    }
    buf_free(&text);
    return rc;
}

int record_row_store(struct store *store, const struct record_row *row,
                     uint64_t time_ms, struct err *err)
{
    struct buf command = {0};
    int rc = record_row_command(row, time_ms, &command, err);

    return rc == 0 ? propose_and_free(store->meta, &command, err) : rc;
}

void record_row_removal(const struct record_row *row, struct buf *out)
{
    COMMAND(out, USER_REMOVE_IF, .name = bytes_of(row->stored.name),
            .read = bytes_at(row->stored.policy, row->stored.policy_len));
}

bool record_row_is_conflict(int rc)
{
    return rc == ERR_EXISTS || rc == ERR_NOT_FOUND || rc == ERR_PRECONDITION;
}

void record_row_hash(const char *a, const char *b,
                     char out[RECORD_ROW_HASH + 1])
{
    struct buf both = {0};
    uint8_t sha256[PRIM_SHA256];

    buf_append(&both, a, strlen(a) + 1);
    buf_str(&both, b);
    prim_sha256(both.data, both.len, sha256);
    text_hex(sha256, RECORD_ROW_HASH / 2, out);
    buf_free(&both);
}
