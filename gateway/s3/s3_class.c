/* RestoreObject records the wish in the version's attributes, and the
 * transition job fulfils it (store/objects/tiering/class_plan.h).
 *
 * Source: AWS S3 API Reference, RestoreObject.
 */
#include "gateway/s3/s3_class.h"

#include <string.h>

#include "base/text.h"
#include "gateway/access/audit_request.h"
#include "gateway/access/s3_version.h"
#include "gateway/http/request.h"
#include "meta/command/revision.h"
#include "store/documents/s3_tree.h"
#include "store/expiry/lifecycle.h"
#include "store/objects/tiering/class_move.h"
#include "store/store.h"

#define DAYS_MAX 30000 /* as on AWS */

void s3_class_reply(struct request *r, const struct meta_object *o)
{
    char date[TEXT_TIME_MAX];
    struct class_marks marks;

    /* Nearly all objects have no such attribute, and this is on every GET. */
    if (o->attrs_len == 0 || memmem(o->attrs, o->attrs_len, CLASS_RESTORE_ATTR,
                                    strlen(CLASS_RESTORE_ATTR)) == NULL) {
        return;
    }
    class_marks_read(o->attrs, o->attrs_len, &marks);
    if (marks.restore_days > 0) {
        reply_header_text(r, "x-amz-restore", "ongoing-request=\"true\"");
    } else if (marks.restored_ms > 0) {
        reply_header(r, "x-amz-restore",
                     "ongoing-request=\"false\", expiry-date=\"%s\"",
                     text_http_date(marks.restored_ms, date));
    }
}

/* ---- lifecycle rules ---- */

/* Returns a class that @rules name but that does not exist, or NULL. */
static const char *find_unknown(const struct s3_lifecycle *rules,
                                const struct classes *all)
{
    for (size_t i = 0; i < rules->count; i++) {
        for (size_t j = 0; j < rules->rules[i].transition_count; j++) {
            const char *name = rules->rules[i].transitions[j].class;
            if (!s3_lifecycle_is_aws_class(name) &&
                classes_find(all, name) == NULL) {
                return name;
            }
        }
    }
    return NULL;
}

bool s3_class_rules_fit(struct request *r, const struct buf *document)
{
    struct s3_lifecycle rules = {0};
    struct classes all = {0};
    struct err err = {{0}};
    const char *unknown;
    int rc = classes_read(r->store, false, &all, &err);
    bool fit;

    s3_lifecycle_read(document->data, document->len, &rules, NULL);
    unknown = find_unknown(&rules, &all);
    fit = rc == 0 && unknown == NULL;
    if (rc != 0) {
        reply_err(r, rc, &err);
    } else if (unknown != NULL) {
        reply_error(r, S3_MalformedXML,
                    "StorageClass: there is no class %s (godwit class add)",
                    unknown);
    }
    s3_lifecycle_free(&rules);
    classes_free(&all);
    return fit;
}

/* ---- RestoreObject ---- */

/* There is one speed, so the tier is accepted and has no effect. Returns false
 * if an error reply was sent. */
static bool parse_days(struct request *r, uint64_t *days)
{
    static const char *const names[] = {"!Days", "GlacierJobParameters", "Tier",
                                        "Description", NULL};
    struct s3_node *root = NULL;
    struct err err = {{0}};
    bool good = s3_tree_read(r->document.data, r->document.len,
                             "RestoreRequest", &root, &err) == 0 &&
                s3_node_check(root, names, &err) == 0 &&
                s3_node_u64(s3_node_child(root, "Days"), days, &err) == 0;

    s3_tree_free(root);
    if (!good) {
        return reply_refuse(r, S3_MalformedXML, "%s", err.text);
    }
    return (*days >= 1 && *days <= DAYS_MAX) ||
           reply_refuse(r, S3_InvalidArgument, "Days must be between 1 and %d",
                        DAYS_MAX);
}

/* Returns ERR_PRECONDITION if @o has changed; otherwise a reply was sent. */
static int restore(struct request *r, const struct classes *all,
                   struct meta_object *o)
{
    const struct storage_class *c;
    struct class_marks marks;
    struct err err = {{0}};
    struct command_actor who;
    uint64_t days = 0;
    bool restored;
    int rc;

    class_marks_read(o->attrs, o->attrs_len, &marks);
    c = classes_find(all, marks.shown);
    if (c == NULL || !class_is_remote(c)) {
        reply_error(r, S3_InvalidObjectState,
                    "Restore is not allowed for the object's current storage "
                    "class");
        return 0;
    }
    if (!parse_days(r, &days)) {
        return 0;
    }
    if (marks.restore_days > 0) {
        reply_error(r, S3_RestoreAlreadyInProgress, NULL);
        return 0;
    }
    /* An expired copy may be partly gone, so it is restored anew. */
    restored = marks.restored_ms > r->date_ms;
    marks.restored_ms =
        restored ? s3_lifecycle_days_after(r->date_ms, (uint32_t)days) : 0;
    marks.restore_days = restored ? 0 : (uint32_t)days;
    request_who(r, &who);
    rc = class_mark(r->store, r->bucket, r->key, o, &marks, &who, &err);
    if (rc == 0) {
        reply(r, restored ? 200 : 202);
        s3_version_reply_read(r, o);
        lifecycle_wake(r->store->lifecycle);
    } else if (rc != ERR_PRECONDITION) {
        reply_err(r, rc, &err);
    }
    return rc;
}

void s3_restore_object(struct request *r)
{
    struct classes all = {0};
    struct err err = {{0}};
    uint64_t which;
    int rc;

    if (!s3_version_param(r, &which)) {
        return;
    }
    rc = classes_read(r->store, false, &all, &err);
    if (!request_ok(r, rc, &err)) {
        return;
    }
    rc = ERR_PRECONDITION;
    for (unsigned i = 0; i < REVISION_TRIES_MAX && rc == ERR_PRECONDITION;
         i++) {
        struct meta_object o = {0};
        rc = s3_version_get(r, which, false, &o) ? restore(r, &all, &o) : 0;
        meta_object_free(&o);
    }
    if (rc == ERR_PRECONDITION) {
        reply_error(r, S3_SlowDown, "the object changed repeatedly; try again");
    }
    classes_free(&all);
}
