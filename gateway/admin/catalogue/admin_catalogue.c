/* GET /-/catalogue: a backup of the catalogue, with all that was acknowledged
 * before it was asked for. POST: its database gives back what is free in it.
 *
 * A backup that was sent may still fail at the client, as on a full disk. With
 * ?unconfirmed, it therefore counts only once the client has returned its mark
 * in ?confirm. That is a GET too, so that it needs no further right. The mark
 * has all that is recorded, so any server can take it. */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/backup/meta_backup.h"
#include "meta/meta.h"
#include "meta/tables/history/meta_last_backup.h"
#include "meta/tables/users/meta_user.h"
#include "object/object_bytes.h"
#include "store/keys/master_keys.h"
#include "store/recovery/backups.h"
#include "store/recovery/rehearsal.h"
#include "store/store.h"

struct sending {
    struct meta_backup *backup;
    uint64_t left; /* bytes */
    bool awaits_confirmation;
};

/* ---- the mark: the time, and each partition's log index, with dots ---- */

static void reply_mark(struct request *r, const struct meta_backup *b)
{
    struct meta_backup_mark mark;
    struct buf text = {0};

    meta_backup_mark(b, &mark);
    buf_printf(&text, "%llu", (unsigned long long)mark.made_ms);
    for (unsigned i = 0; i < meta_partitions(r->store->meta); i++) {
        buf_printf(&text, ".%llu", (unsigned long long)mark.entries[i]);
    }
    reply_header_text(r, "x-godwit-backup", (const char *)text.data);
    buf_free(&text);
}

/* Reads the number at *@text, which @end must follow, and moves past both. */
static bool take_number(const char **text, char end, uint64_t *out)
{
    size_t len = strcspn(*text, ".");
    char *digits = mem_strndup(*text, len);
    bool ok = (*text)[len] == end && text_u64(digits, out);

    free(digits);
    *text += len + 1;
    return ok;
}

static int confirm(struct request *r, const char *text, struct err *err)
{
    unsigned count = meta_partitions(r->store->meta);
    struct meta_backup_mark mark = {.made_ms = 0};
    bool ok = take_number(&text, '.', &mark.made_ms) && mark.made_ms > 0;

    for (unsigned i = 0; i < count && ok; i++) {
        ok = take_number(&text, i + 1 < count ? '.' : '\0', &mark.entries[i]);
    }
    if (!ok) {
        return err_set(err, ERR_BAD_INPUT,
                       "confirm: must be the header x-godwit-backup of a "
                       "backup of this store");
    }
    /* A time in the future would hide that its chunks are deleted. */
    mark.made_ms = mark.made_ms < r->time_ms ? mark.made_ms : r->time_ms;
    return backups_record(r->store, &mark, err);
}

/* ---- sending ---- */

/* A failure is only logged, because the backup itself is good. */
static void record_as_sent(struct store *store, const struct meta_backup *b)
{
    struct meta_backup_mark mark;
    struct err err = {{0}};

    meta_backup_mark(b, &mark);
    if (backups_record(store, &mark, &err) != 0) {
        log_errf(LOG_WARN, "a backup could not be recorded", "%s", err.text);
    }
}

static void free_sending(void *state)
{
    struct sending *s = state;

    meta_backup_free(s->backup);
    free(s);
}

static int next_bytes(struct request *r, size_t max, struct object_bytes *out,
                      struct err *err)
{
    struct sending *s = r->state;
    int rc;

    if (!object_bytes_new(r->store->objects, max, false, out)) {
        return err_set(err, ERR_NOMEM, "no memory for a send buffer");
    }
    rc = meta_backup_read(s->backup, out->p, max, &out->len, err);
    if (rc != 0) {
        object_bytes_free(r->store->objects, out);
        return rc;
    }
    s->left -= out->len;
    if (s->left == 0 && out->len > 0 && !s->awaits_confirmation) {
        record_as_sent(r->store, s->backup);
    }
    return 0;
}

static const struct reply_source backup = {.next = next_bytes};

/* With the root key that seals it, if there is one. A store of before there was
 * one has no keys that a backup could tell. */
static int begin(struct store *store, struct meta_backup **out, struct err *err)
{
    struct meta_master_key *keys = NULL;
    uint8_t root[ROOT_KEY];
    size_t count = 0;
    int rc;

    if (master_keys_root(store, root)) {
        rc = meta_backup_now(store->meta, store->cluster_id, root, out, err);
        mem_wipe(root, sizeof root);
        return rc;
    }
    rc = meta_master_keys(store->meta, false, &keys, &count, err);
    free(keys);
    if (rc == 0 && count > 0) {
        rc = err_set(err, ERR_UNAVAILABLE,
                     "this server has no root key to encrypt the backup with; "
                     "ask another server or, if the key is lost, run `godwit "
                     "kms root rotate`");
    }
    return rc == 0
               ? meta_backup_now(store->meta, store->cluster_id, NULL, out, err)
               : rc;
}

int admin_catalogue(struct request *r, struct err *err)
{
    const char *mark = admin_param(r, "confirm");
    bool unconfirmed = admin_boolean(r, "unconfirmed");
    struct meta_backup *b = NULL;
    int rc;

    if (strcmp(r->method, "GET") != 0) {
        reply_error(r, S3_MethodNotAllowed, NULL);
        return ADMIN_REPLIED;
    }
    if (mark != NULL) {
        return confirm(r, mark, err);
    }
    rc = begin(r->store, &b, err);
    if (rc == 0) {
        const struct sending s = {b, meta_backup_bytes(b), unconfirmed};
        r->state = mem_dup(&s, sizeof s);
        r->state_free = free_sending;
        rc = reply_stream(r, 200, s.left, &backup, err);
    }
    if (rc == 0) {
        reply_header(r, "Content-Type", "application/octet-stream");
    }
    if (rc == 0 && unconfirmed) {
        reply_mark(r, b);
    }
    return rc;
}

int admin_catalogue_shrink(struct request *r, struct err *err)
{
    (void)err;
    meta_shrink(r->store->meta);
    return 0;
}

int admin_rehearse(struct request *r, struct err *err)
{
    (void)err;
    rehearsal_ask();
    rehearsal_json(r->store, r->json);
    return 0;
}
