#include "gateway/admin/privacy/erase_dry_run.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/text.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_effect.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/buckets/pattern_guard.h"
#include "gateway/admin/privacy/erase_previewed.h"
#include "gateway/admin/privacy/erase_report.h"
#include "gateway/admin/privacy/subject_gaps.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "meta/tables/erasures/meta_erase.h"
#include "store/documents/bucket_policy.h"
#include "store/erase/erase_walk.h"
#include "store/jobs/key_slice.h"
#include "store/jobs/policy_walk.h"
#include "store/remotes/links/link_remote.h"
#include "store/remotes/moves/move.h"
#include "store/store.h"

bool erase_may_see_names(struct request *r, const struct meta_erase *asked)
{
    enum audit_rule rule = r->rule;
    struct buf values = {0};
    char *head = key_scope_head(meta_erase_scope(asked));
    bool may;

    s3_values_add(&values, KEY_PREFIX,
                  meta_erase_is_of_scope(asked) ? head : NULL);
    free(head);
    may = s3_may_cause(r, &(struct s3_effect){"s3:ListBucketVersions",
                                              asked->bucket, NULL, &values});
    buf_free(&values);
    r->rule = rule;
    return may;
}

/* What a dry run finds. */
struct tally {
    struct store *store;
    const char *bucket, *field, *value;
    size_t folder_len; /* of a prefix that does not end in a slash; or 0 */
    uint64_t beyond_folder, joint, encoded;
    struct store_policy *policy;
    uint64_t clock_ms, versions, keys, bytes, held, retained, uploads, unsorted;
    struct json_writer *names;
    uint64_t names_left;
};

static void name_version(struct tally *t, const struct meta_list_entry *e,
                         const struct store_verdict *verdict)
{
    json_write_object(t->names, NULL);
    json_write_text(t->names, "key", e->name);
    json_write_u64(t->names, "bytes", e->size_bytes);
    json_write_u64(t->names, "modified_ms", e->modified_ms);
    json_write_bool(t->names, "delete_marker", e->is_marker);
    json_write_bool(t->names, "postponed", verdict->kept != STORE_KEPT_NOT);
    json_write_end(t->names);
    t->names_left--;
}

static void count_beyond(struct tally *t, const struct meta_list_entry *e)
{
    char next = t->folder_len > 0 ? e->name[t->folder_len] : '/';

    t->beyond_folder += next != '/' && next != '\0';
}

static int count_version(void *arg, const struct meta_list_entry *e,
                         enum meta_erased_how how, struct err *err)
{
    struct tally *t = arg;
    struct store_version v = {.key = e->name,
                              .modified_ms = e->modified_ms,
                              .is_marker = e->is_marker,
                              .is_latest = true};
    struct store_verdict verdict;
    int rc =
        e->is_marker ? 0 : policy_read_lock(t->store, t->bucket, e, &v, err);

    store_policy_judge(t->policy, &v, t->clock_ms, &verdict);
    t->held += verdict.kept == STORE_KEPT_HOLD;
    t->retained += verdict.kept == STORE_KEPT_RETENTION;
    if (verdict.kept == STORE_KEPT_NOT) {
        t->versions++;
        t->keys += how == META_ERASED_KEY;
        t->bytes += e->size_bytes;
    }
    count_beyond(t, e);
    if (t->names_left > 0) {
        name_version(t, e, &verdict);
    }
    return rc;
}

static void count_other(void *arg, const struct meta_list_entry *e,
                        bool selected)
{
    struct tally *t = arg;

    if (!selected && *t->field != '\0') {
        enum erase_match match = erase_match(e, t->field, t->value);
        t->unsorted += subject_is_unsorted(e, t->field);
        t->joint += match == ERASE_MATCH_AMONG_OTHERS;
        t->encoded += match == ERASE_MATCH_ENCODED;
    }
}

static int count_upload(const struct erase_walk *w,
                        const struct meta_list_entry *e, struct err *err)
{
    struct tally *t = w->arg;

    (void)err;
    count_beyond(t, e);
    t->uploads++;
    return 0;
}

static void put_doubts(struct json_writer *w, const struct tally *t)
{
    if (t->beyond_folder > 0) {
        json_write_u64(w, "beyond_folder", t->beyond_folder);
    }
    if (t->unsorted > 0) {
        json_write_u64(w, "unsorted_versions", t->unsorted);
    }
    if (t->joint > 0) {
        json_write_u64(w, "joint_versions", t->joint);
    }
    if (t->encoded > 0) {
        json_write_u64(w, "encoded_versions", t->encoded);
    }
}

static void warn_of_found(struct request *r, const struct meta_erase *asked)
{
    struct json_tree *found = notices_answer_so_far(r);
    struct buf lines = {0};

    erase_report_dry_run(json_tree_root(found), asked->key, &lines);
    notices_take_lines(r, &lines);
    if (asked->selector == META_ERASE_PATTERN) {
        pattern_guard_notice(r, asked->bucket);
    }
    json_tree_free(found);
}

int erase_dry_run(struct request *r, const struct meta_erase *asked,
                  struct err *err)
{
    struct tally t = {.store = r->store,
                      .bucket = asked->bucket,
                      .field = asked->field,
                      .value = asked->value};
    [[gnu::cleanup(meta_bucket_free)]] struct meta_bucket bucket = {};
    struct json_writer *w = r->json;
    struct move_state move;
    struct key_slice slice = admin_read_slice(r);
    uint64_t names = admin_number(r, "names");
    int rc;

    rc = meta_bucket_get(r->store->meta, asked->bucket, &bucket, err);
    if (rc != 0 || (rc = erase_previewed_mark(r, err)) != 0 ||
        (rc = erase_previewed_replicas(r, asked, err)) != 0) {
        return rc;
    }
    if (names > 0 && erase_may_see_names(r, asked)) {
        t.names = w;
        t.names_left = names;
        json_write_array(w, "names");
    }
    if (asked->selector == META_ERASE_PREFIX && !text_ends(asked->key, "/")) {
        t.folder_len = strlen(asked->key);
    }
    t.policy = policy_of_bucket(&bucket);
    t.clock_ms = meta_clock_ms(r->store->meta);
    rc = erase_walk(&(struct erase_walk){.store = r->store,
                                         .erase = asked,
                                         .slice = &slice,
                                         .version = count_version,
                                         .other = count_other,
                                         .upload = count_upload,
                                         .arg = &t},
                    err);
    store_policy_free(t.policy);
    if (t.names != NULL) {
        json_write_end(w);
    }
    json_write_u64(w, "versions", t.versions);
    json_write_u64(w, "keys_destroyed", t.keys);
    json_write_u64(w, "bytes", t.bytes);
    json_write_u64(w, "held", t.held);
    json_write_u64(w, "retained", t.retained);
    if (rc == 0 && asked->selector == META_ERASE_KEY &&
        t.versions + t.held + t.retained == 0 &&
        remote_may_have_key(r->store, &bucket, asked->key)) {
        json_write_bool(w, "only_replicas", true);
    }
    if (rc == 0 && move_get(r->store, asked->bucket, &move, err) == 0) {
        json_write_u64(w, "moves", 1);
    }
    if (rc == 0) {
        rc = subject_put_keeper_count(r->store, asked, w, err);
    }
    if (rc == 0) {
        rc = subject_put_folder(r->store, asked, w, err);
    }
    json_write_u64(w, "uploads", t.uploads);
    put_doubts(w, &t);
    warn_of_found(r, asked);
    admin_write_slice(r, &slice);
    return rc;
}
