#include "gateway/minio/minio_call.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "gateway/http/request.h"
#include "store/identity/minio_parts.h"
#include "store/identity/user_names.h"
#include "store/store.h"

/* ---- the request ---- */

const struct json_node *minio_member(const struct minio_call *c,
                                     const char *name)
{
    const struct json_node *m = c->body != NULL ? c->body->first : NULL;

    for (; m != NULL; m = m->next) {
        if (text_ieq(m->name, name) && m->kind != JSON_NULL) {
            return m;
        }
    }
    return NULL;
}

int minio_check_types(const struct minio_call *c, struct err *err)
{
    static const char *const texts[] = {
        "accessKey", "secretKey", "newSecretKey", "targetUser",
        "user",      "group",     "status",       "newStatus",
        "name",      "newName",   "description",  "newDescription",
        "quotatype", NULL};
    const struct json_node *m;

    for (const char *const *name = texts; *name != NULL; name++) {
        m = minio_member(c, *name);
        if (m != NULL && m->kind != JSON_STRING && m->kind != JSON_NUMBER) {
            return err_set(err, ERR_BAD_INPUT, "%s: must be a string", *name);
        }
    }
    m = minio_member(c, "isRemove");
    if (m != NULL && m->kind != JSON_TRUE && m->kind != JSON_FALSE) {
        return err_set(err, ERR_BAD_INPUT, "isRemove: must be true or false");
    }
    return 0;
}

const char *minio_text(const struct minio_call *c, const char *name)
{
    const struct json_node *m = minio_member(c, name);

    return m != NULL ? m->text : "";
}

int minio_found(struct minio_call *c, const struct iam_sort *kind, int rc)
{
    if (rc == ERR_NOT_FOUND) {
        c->code = kind == &iam_users    ? "XMinioAdminNoSuchUser"
                  : kind == &iam_groups ? "XMinioAdminNoSuchGroup"
                                        : "XMinioAdminNoSuchPolicy";
    }
    if (rc == ERR_NOT_FOUND && kind == &iam_groups) {
        c->message =
            "The specified group does not exist. (Specified group does not "
            "exist)";
    }
    return rc;
}

/* ---- the answer ---- */

void minio_put_time(struct json_writer *w, const char *name, uint64_t time_ms)
{
    char text[TEXT_TIME_MAX];

    json_write_text(w, name, text_iso8601(time_ms, text));
}

/* ---- root's account ---- */

int minio_row(struct minio_call *c, const struct iam_sort *kind,
              const char *name, char row[META_USER_MAX + 1], struct err *err)
{
    struct user_name found;
    int rc = identities_row(kind, "", name, row, err);

    if (rc != 0 || kind != &iam_users) {
        return rc;
    }
    rc = user_names_resolve(c->r->store, name, USER_NAMES_USER_FIRST, &found,
                            err);
    if (rc == 0 && strcmp(found.row, row) != 0) {
        rc = err_set(err, ERR_NOT_FOUND, "%s: " MINIO_IS_ACCOUNT, name);
    }
    return minio_found(c, kind, rc);
}

int minio_entities_read(struct minio_call *c, const struct iam_sort *kind,
                        struct minio_entities *out, struct err *err)
{
    struct meta_user *rows = NULL;
    size_t count = 0;
    int rc = kind->list(c->r->store->meta, (struct meta_span){"/", "", 0},
                        &rows, &count, err);

    out->count = 0;
    out->items = mem_calloc(count + 1, sizeof *out->items);
    for (size_t i = 0; i < count && rc == 0; i++) {
        struct minio_entity *e = &out->items[out->count];
        if (iam_call_name_of(kind, "/", &rows[i]) != NULL) {
            e->row = rows[i];
            rows[i].policy = NULL;
            e->name = iam_call_name_of(kind, "/", &e->row);
            rc = iam_record_read(e->row.policy, e->row.policy_len, &e->record,
                                 err);
            e->held = minio_held_by(&e->record);
            out->count++;
        }
    }
    iam_call_free_rows(rows, count);
    return rc;
}

void minio_entities_free(struct minio_entities *e)
{
    for (size_t i = 0; i < e->count; i++) {
        meta_user_free(&e->items[i].row);
        iam_record_free(&e->items[i].record);
        names_free(e->items[i].held.names, e->items[i].held.count);
    }
    free(e->items);
}

const char *minio_attached(const struct iam_record *record, size_t i)
{
    const char *arn = record->attached.entries[i].name;

    return name_last(arn);
}

void minio_hold(struct minio_held *held, const char *name)
{
    if (!names_include(held->names, held->count, name)) {
        held->names = array_grow(held->names, held->count, sizeof *held->names);
        held->names[held->count++] = mem_strdup(name);
    }
}

/* Scripts detach these names and copy them to others, so an inline policy that
 * was written here, and may hold a Deny, must not be among them. */
struct minio_held minio_held_by(const struct iam_record *record)
{
    struct minio_held held = {.count = 0};
    struct iam_list parts = {.count = 0};

    for (size_t i = 0; i < record->attached.count; i++) {
        minio_hold(&held, minio_attached(record, i));
    }
    if (minio_parts_of(record, &parts) == MINIO_PARTS_UNNAMED) {
        minio_hold(&held, MINIO_PARTS_LEFT);
    }
    for (size_t i = 0; i < parts.count; i++) {
        minio_hold(&held, parts.entries[i].name);
    }
    iam_list_free(&parts);
    return held;
}
