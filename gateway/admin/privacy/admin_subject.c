/* GET /-/subject: the versions that an erasure of a subject would select.
 *
 * Unlike a search by S3's rights, it leaves out nothing that the caller may not
 * read. So an export can tell whether it is complete. A page may be empty and
 * yet have a next one.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/privacy/erase_report.h"
#include "gateway/admin/privacy/subject_gaps.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "gateway/s3/s3_token.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/objects/meta_cursor.h"
#include "policy/metadata.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/version_id.h"
#include "store/erase/erase_walk.h"
#include "store/jobs/policy_walk.h"
#include "store/remotes/moves/move.h"
#include "store/store.h"

#define ROWS_MAX 100000 /* looked at for one page: a fraction of a second */

int admin_subject_field(struct request *r, const char *name, char *field,
                        struct err *err)
{
    struct meta_bucket bucket = {.owner = NULL};
    struct store_policy *policy;
    int rc = meta_bucket_get(r->store->meta, name, &bucket, err);

    if (rc != 0) {
        return rc;
    }
    policy = policy_of_bucket(&bucket);
    meta_bucket_free(&bucket);
    if (policy != NULL && policy->subject != NULL) {
        snprintf(field, META_ERASE_FIELD_MAX + 1, "%s", policy->subject);
    } else {
        rc = err_set(
            err, ERR_BAD_INPUT,
            "subject: the bucket's policy does not say which metadata field "
            "identifies the data subject; give the subject as FIELD=VALUE");
    }
    store_policy_free(policy);
    return rc;
}

static void put_version(struct json_writer *w, const struct meta_list_entry *e)
{
    char version[VERSION_ID_TEXT], time[TEXT_TIME_MAX];

    json_write_object(w, NULL);
    json_write_text(w, "key", e->name);
    json_write_text(w, "version", version_id_shown(e->version, e->id, version));
    json_write_bool(w, "latest", e->is_latest);
    json_write_text(w, "modified", text_iso8601(e->modified_ms, time));
    json_write_u64(w, "size", e->size_bytes);
    json_write_text(w, "etag", e->etag);
    json_write_end(w);
}

static void put_next(struct json_writer *w, const struct meta_list_entry *e)
{
    char *text = mem_printf("%llu %s", (unsigned long long)e->version, e->name);
    char *token = s3_token(text);

    json_write_text(w, "next", token);
    free(token);
    free(text);
}

/* Writes one page, and closes @c. */
static int put_page(struct json_writer *w, const struct meta_erase *subject,
                    uint64_t max, struct meta_cursor *c, struct err *err)
{
    const struct meta_list_entry *e = NULL;
    uint64_t looked = 0, found = 0, unsorted = 0;
    struct subject_near near = {0};
    char *example = NULL;

    json_write_array(w, "versions");
    while (found < max && looked++ < ROWS_MAX &&
           (e = meta_cursor_next(c)) != NULL) {
        if (erase_selects(subject, e)) {
            put_version(w, e);
            found++;
        } else if (subject_is_unsorted(e, subject->field) && unsorted++ == 0) {
            example = mem_strdup(e->name);
        } else {
            subject_near_see(&near, subject, e);
        }
    }
    json_write_end(w);
    json_write_u64(w, "unsorted_versions", unsorted);
    json_write_text(w, "unsorted_key", example != NULL ? example : "");
    subject_near_finish(&near, true, w);
    free(example);
    if (e != NULL) {
        put_next(w, e);
        meta_cursor_skip_rest(c);
    }
    return meta_cursor_close(c, 0, err);
}

static int list(struct request *r, const struct meta_erase *subject,
                uint64_t max, struct err *err)
{
    const char *token = admin_param(r, "continuation-token");
    char *place = token != NULL ? s3_token_name(token) : mem_strdup("0 ");
    const char *space = place != NULL ? strchr(place, ' ') : NULL;
    uint64_t version;
    int rc;

    if (space != NULL && text_u64_n(place, (size_t)(space - place), &version)) {
        struct meta_cursor c = meta_cursor_versions(
            r->store->meta, subject->bucket, admin_param_text(r, "prefix"));
        c.query.after = space + 1;
        c.query.after_version = version;
        rc = put_page(r->json, subject, max, &c, err);
    } else {
        rc = err_set(err, ERR_BAD_INPUT, "continuation-token: is not valid");
    }
    free(place);
    return rc;
}

/* An export has the gaps of an erasure. The first page counts the devices. */
static int warn_of_gaps(struct request *r, const struct meta_erase *subject,
                        struct err *err)
{
    struct json_tree *page;
    struct buf lines = {0};
    int rc = 0;

    if (admin_param(r, "continuation-token") == NULL) {
        rc = subject_put_devices(r->store, subject, false, r->json, err);
    }
    page = notices_answer_so_far(r);
    erase_report_left(json_tree_root(page), "not exported", &lines);
    notices_take_lines(r, &lines);
    json_tree_free(page);
    return rc;
}

int admin_subject(struct request *r, struct err *err)
{
    char field[META_ERASE_FIELD_MAX + 1];
    struct meta_erase subject = {
        .selector = META_ERASE_SUBJECT,
        .created_ms = r->time_ms,
        .key = "",
        .bucket = (char *)admin_param_text(r, "bucket"),
        .field = (char *)admin_param(r, "field"),
        .value = (char *)admin_param_text(r, "value")};
    struct move_state move;
    uint64_t max = admin_number(r, "max");
    int rc = 0;

    if (subject.field == NULL) {
        subject.field = field;
        rc = admin_subject_field(r, subject.bucket, field, err);
    } else if (!metadata_name_ok(subject.field)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "field: expected a metadata name in lower case");
    }
    rc = rc == 0 ? move_get(r->store, subject.bucket, &move, err) : rc;
    if (rc != 0 && rc != ERR_NOT_FOUND) {
        return rc;
    }
    json_write_text(r->json, "field", subject.field);
    json_write_bool(r->json, "moving", rc == 0 && move.switched_ms == 0);
    rc = list(r, &subject, max, err);
    if (rc != 0) {
        return rc;
    }
    return warn_of_gaps(r, &subject, err);
}
