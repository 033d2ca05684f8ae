/* The audit log below /-/: GET and POST of /-/audit.
 *
 *     GET ?state             settings, numbers, and the public key, as JSON
 *     GET ?state&account=A   the same, and whether there is such an account
 *     GET ?state&sign        the same, after signing the last entry
 *     GET ?state&verify=N    checks a page on the way to checkpoint N; the
 *                            next request has &resume; &rotated accepts
 *                            several signing keys
 *     GET ?after=N&max=M     lines (audit_entry.h) of the entries behind
 *                            number N with their checkpoints; without "after"
 *                            the log's head and the checkpoint that it begins
 *                            with stand before them
 *     GET ?since=MS          from the last checkpoint before that time on
 *     GET ...&containing=W   of such a page, the entries with all these words,
 *                            and its first and last entry
 *     POST ?level=L&keys=plain|hashed&keep_ms=T    what is not said stays
 *     POST ?checkpoint       sign the last entry; its number, as JSON
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/access/audit_request.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/command/revision.h"
#include "meta/tables/audit/audit_check.h"
#include "meta/tables/audit/meta_audit.h"
#include "meta/tables/users/meta_user.h"
#include "meta/tables/users/user_row.h"
#include "store/identity/access.h"
#include "store/logs/audit.h"
#include "store/store.h"

#define VERIFY_PAGE 5000     /* entries, unless the request says otherwise */
#define RESUME_BYTES_MAX 768 /* more than audit_check_save writes */

static int show_state(struct request *r, struct err *err)
{
    struct json_writer *w = r->json;
    struct meta_audit_state s;
    uint8_t key[AUDIT_KEY];
    char hex[2 * AUDIT_KEY + 1] = "";
    int rc = meta_audit_state(r->store->meta, &s, err);

    if (rc != 0) {
        return rc;
    }
    if (audit_public(r->store, key)) {
        text_hex(key, sizeof key, hex);
    }
    json_write_text(w, "level", audit_level_name(s.set.level));
    json_write_text(w, "keys", s.set.hash_keys ? "hashed" : "plain");
    json_write_u64(w, "keep_ms", s.set.keep_ms);
    json_write_u64(w, "number", s.number);
    json_write_u64(w, "base", s.base);
    json_write_text(w, "root", access_root_name(r->store));
    json_write_u64(w, "checkpoint", s.checkpoint);
    json_write_u64(w, "checkpoint_ms", s.checkpoint_ms);
    json_write_u64(w, "dropped", audit_lost(r->store));
    json_write_text(w, "key", hex);
    return 0;
}

/* A reader of the log needs this to tell NAME from /NAME, and may lack the
 * right to list users. */
static int show_account(struct request *r, const char *name, struct err *err)
{
    struct meta_user row = {.policy = NULL};
    int rc = user_row_is_account(name)
                 ? meta_user_get(r->store->meta, name, &row, err)
                 : ERR_NOT_FOUND;

    json_write_bool(r->json, "is_account", rc == 0);
    meta_user_free(&row);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* ---- lines ---- */

static int put_entry(struct buf *b, const struct meta_audit_row *row,
                     uint64_t *number, struct err *err)
{
    struct audit_entry e;
    int rc = audit_entry_read(row->content, row->len, &e, err);

    if (rc == 0) {
        audit_line_entry(b, &e, row->hash);
        *number = e.number;
    }
    return rc;
}

/* Entries behind @after, and the checkpoints that stand between them. */
static int put_page(struct request *r, struct buf *b, uint64_t after,
                    size_t max, struct err *err)
{
    struct audit_checkpoint *points = NULL;
    struct meta_audit_row *rows = NULL;
    size_t count = 0, point_count = 0, at = 0;
    int rc = meta_audit_list(r->store->meta, after, max, &rows, &count, err);

    if (rc == 0 && count > 0) { /* after the entries: the last one has its own,
                                   if it has any */
        rc = meta_audit_checkpoints(r->store->meta, after + 1, count, &points,
                                    &point_count, err);
    }
    for (size_t i = 0; i < count; i++) {
        uint64_t number = 0;
        if (rc == 0) {
            rc = put_entry(b, &rows[i], &number, err);
        }
        while (rc == 0 && at < point_count && points[at].number <= number) {
            audit_line_checkpoint(b, &points[at++]);
        }
        free(rows[i].content);
    }
    free(rows);
    free(points);
    return rc;
}

/* @words are separated by spaces. A refusal counts as the text "denied". */
static bool contains_all(const struct audit_entry *e, const char *words)
{
    static const char *const rules[] = {
#define X(name, value, text) [value] = text,
        AUDIT_RULE_TABLE(X)
#undef X
    };
    [[gnu::cleanup(buf_free)]] struct buf texts = {};
    char *copy = mem_strdup(words), *rest = copy;
    bool has_all = true;

    CHECK(e->rule < sizeof rules / sizeof rules[0]);
    buf_printf(&texts, "%s %s", e->denied ? "denied" : "", rules[e->rule]);
    for (int i = 0; i < AUDIT_TEXT_COUNT; i++) {
        buf_printf(&texts, " %.*s", (int)e->text[i].len, e->text[i].p);
    }
    while (has_all && rest != nullptr) {
        has_all = strcasestr((char *)texts.data, strsep(&rest, " ")) != nullptr;
    }
    free(copy);
    return has_all;
}

static int put_found(struct request *r, uint64_t after, size_t max,
                     const char *words, struct err *err)
{
    struct meta_audit_row *rows = nullptr;
    size_t count = 0;
    int rc = meta_audit_list(r->store->meta, after, max, &rows, &count, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        struct audit_entry e;

        rc = audit_entry_read(rows[i].content, rows[i].len, &e, err);
        if (rc == 0 && (i == 0 || i == count - 1 || contains_all(&e, words))) {
            audit_line_entry(&r->reply_body, &e, rows[i].hash);
        }
    }
    for (size_t i = 0; i < count; i++) {
        free(rows[i].content);
    }
    free(rows);
    return rc;
}

/* The head, and, when entries were cut, the checkpoint that the rest begins
 * with; gives its number. */
static int put_head(struct request *r, struct buf *b, uint64_t *base,
                    struct err *err)
{
    struct audit_checkpoint *point = NULL;
    struct meta_audit_state s;
    size_t count = 0;
    int rc = meta_audit_state(r->store->meta, &s, err);

    if (rc == 0 && s.base > 0) {
        rc = meta_audit_checkpoints(r->store->meta, s.base, 1, &point, &count,
                                    err);
    }
    if (rc == 0) {
        *base = s.base;
        audit_line_head(b, r->store->cluster_id);
    }
    if (rc == 0 && count == 1 && point->number == s.base) {
        audit_line_checkpoint(b, point);
    }
    free(point);
    return rc;
}

static int show_lines(struct request *r, struct err *err)
{
    struct buf *lines = &r->reply_body;
    const char *words = admin_param(r, "containing");
    uint64_t after = admin_number(r, "after"), max = admin_number(r, "max");
    int rc = 0;

    if (admin_has(r, "since")) {
        rc = meta_audit_before(r->store->meta, admin_number(r, "since"), &after,
                               err);
    } else if (!admin_has(r, "after")) {
        rc = put_head(r, lines, &after, err);
    }
    if (rc != 0) {
        return rc;
    }
    rc = words != nullptr ? put_found(r, after, (size_t)max, words, err)
                          : put_page(r, lines, after, (size_t)max, err);
    return rc == 0 ? admin_reply_raw(r, "application/x-ndjson") : rc;
}

/* ---- verifying ---- */

static int read_resume(const char *hex, struct audit_check *c, struct err *err)
{
    uint8_t bytes[RESUME_BYTES_MAX];
    size_t len = strlen(hex) / 2;

    if (len > sizeof bytes || !text_unhex(hex, strlen(hex), bytes, len) ||
        !audit_check_load(bytes, len, c)) {
        return err_set(err, ERR_BAD_INPUT,
                       "resume: is not from an earlier answer");
    }
    return 0;
}

/* Returns ERR_BUSY if the check has to go on with the next page. */
static int check_page(struct audit_check *c, const struct buf *page,
                      uint64_t end, struct err *err)
{
    if (page->len == 0) {
        return err_set(err, ERR_CORRUPT, "the log ends before checkpoint %llu",
                       (unsigned long long)end);
    }
    for (size_t at = 0; at < page->len;) {
        const char *line = (const char *)page->data + at;
        size_t len = strcspn(line, "\n");
        if (audit_check_line(c, line, len, err) != 0) {
            return ERR_CORRUPT;
        }
        if (c->at_checkpoint && c->last >= end) {
            return audit_check_end(c, err);
        }
        at += len + 1;
    }
    return ERR_BUSY;
}

static void put_verdict(struct json_writer *w, struct audit_check *c,
                        const struct buf *page, uint64_t end)
{
    char hex[2 * RESUME_BYTES_MAX + 1];
    struct buf text = {0};
    struct err why = {{0}};
    int rc = check_page(c, page, end, &why);
    bool whole = rc == 0 && c->lost == 0;

    json_write_u64(w, "checked", c->last);
    json_write_bool(w, "complete", whole && c->key_count == 1);
    /* The store forgets a replaced root key, so it cannot vouch for the earlier
     * signing keys. */
    if (whole && c->key_count > 1) {
        json_write_bool(w, "several_keys", true);
    }
    if (rc == ERR_BUSY) {
        audit_check_save(c, &text);
        CHECK(text.len <= RESUME_BYTES_MAX);
        json_write_text(w, "resume", text_hex(text.data, text.len, hex));
    } else if (rc == 0) {
        audit_check_verdict(c, &text);
        json_write_text(w, "verdict", (const char *)text.data);
    } else {
        json_write_text(w, "verdict", why.text);
    }
    buf_free(&text);
}

static int verify(struct request *r, struct err *err)
{
    const char *resume = admin_param(r, "resume");
    struct audit_check c = {.lines = 0};
    struct buf page = {0};
    uint64_t end = admin_number(r, "verify"), after = 0;
    uint64_t max = admin_number_or(r, "max", VERIFY_PAGE);
    int rc;

    if (resume != NULL) {
        rc = read_resume(resume, &c, err);
        after = c.last;
    } else {
        rc = put_head(r, &page, &after, err);
    }
    if (rc == 0) {
        rc = put_page(r, &page, after, (size_t)max, err);
    }
    if (rc == 0) {
        c.rotated = admin_boolean(r, "rotated");
        put_verdict(r->json, &c, &page, end);
    }
    buf_free(&page);
    return rc;
}

/* A checkpoint changes no entry and no setting, so every reader may ask for
 * one. */
int admin_audit(struct request *r, struct err *err)
{
    uint64_t number = 0;
    int rc = 0;

    if (!admin_boolean(r, "state")) {
        return show_lines(r, err);
    }
    if (admin_boolean(r, "sign")) {
        rc = admin_show_error(r, audit_sign(r->store, &number, err), err);
        json_write_u64(r->json, "signed", number);
    } else if (admin_has(r, "verify")) {
        rc = verify(r, err);
    } else if (admin_param(r, "account") != NULL) {
        rc = show_account(r, admin_param(r, "account"), err);
    }
    if (rc != 0) {
        return rc;
    }
    return show_state(r, err);
}

/* ---- setting ---- */

/* Changes the members of @set that the request names. */
static void read_settings(const struct request *r, struct audit_settings *set)
{
    const char *level = admin_param(r, "level");
    const char *keys = admin_param(r, "keys");
    enum audit_level l = set->level;
    bool is_known = level == NULL || audit_level_parse(level, &l);

    CHECK(is_known); /* the route's row has the same words */
    set->level = (uint8_t)l;
    if (keys != NULL) {
        set->hash_keys = strcmp(keys, "hashed") == 0;
    }
    set->keep_ms = admin_number_or(r, "keep_ms", set->keep_ms);
}

/* Returns ERR_PRECONDITION if another change has come first. */
static int change_once(struct request *r, struct err *err)
{
    struct meta_audit_state read;
    struct audit_settings set;
    int rc = meta_audit_state(r->store->meta, &read, err);

    if (rc != 0) {
        return rc;
    }
    set = read.set;
    read_settings(r, &set);
    return audit_set(r, &read.set, &set, err);
}

int admin_audit_set(struct request *r, struct err *err)
{
    bool signs = admin_boolean(r, "checkpoint");
    bool changes = admin_param(r, "level") != NULL ||
                   admin_param(r, "keys") != NULL || admin_has(r, "keep_ms");
    uint64_t number = 0;
    int rc;

    if (!signs && !changes) {
        return err_set(
            err, ERR_BAD_INPUT,
            "one of level, keys, keep_ms and checkpoint is required");
    }
    rc = changes ? REVISION_RETRY(err, change_once(r, err)) : 0;
    if (rc != 0 || !signs) {
        return rc;
    }
    rc = audit_sign(r->store, &number, err);
    json_write_u64(r->json, "checkpoint", number);
    return admin_show_error(r, rc, err);
}
