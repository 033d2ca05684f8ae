/* Storage classes: GET, POST and DELETE of /-/classes, and POST of
 * /-/classes/empty and /-/classes/check. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/settings/typed.h"
#include "base/text.h"
#include "base/units.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/command/revision.h"
#include "meta/tables/classes/meta_away.h"
#include "meta/tables/objects/meta_cursor.h"
#include "policy/store_policy.h"
#include "store/documents/s3_lifecycle.h"
#include "store/documents/s3_names.h"
#include "store/objects/tiering/away_outage.h"
#include "store/objects/tiering/away_put.h"
#include "store/objects/tiering/storage_class.h"
#include "store/open/labels.h"
#include "store/open/layout.h"
#include "store/open/open.h"
#include "store/remotes/classes/away_sweep.h"
#include "store/remotes/classes/class_tidy.h"
#include "store/store.h"

#define KEEP_MS (7 * DAY_MS)
#define CHECK_MS (7 * DAY_MS)
#define TIME_MAX_MS (3650 * DAY_MS)
#define PIECE_BYTES ((uint64_t)128 << 20)

int admin_classes(struct request *r, struct err *err)
{
    struct json_writer *w = r->json;
    struct classes all = {0};
    int rc = classes_read(r->store, false, &all, err);

    json_write_array(w, "classes");
    for (size_t i = 0; i < all.count && rc == 0; i++) {
        const struct storage_class *c = &all.items[i];
        struct meta_away_count count = {0};
        json_write_object(w, NULL);
        class_put_members(c, w);
        if (class_is_remote(c)) {
            char why[ERR_TEXT_SIZE];
            away_outage_why(c->name, why);
            json_write_text(w, "read_trouble", why);
            rc = meta_away_count(r->store->meta, c->name, false, &count, err);
            json_write_u64(w, "runs", count.runs);
            json_write_u64(w, "bytes", count.bytes);
            json_write_u64(w, "to_delete", count.unused);
            json_write_u64(w, "missing", count.missing);
        }
        json_write_text(w, "name", c->name);
        json_write_end(w);
    }
    classes_free(&all);
    return rc;
}

/* ---- parameters; these return ERR_BAD_INPUT with a message ---- */

static int take_time(const struct request *r, const char *name, uint64_t min_ms,
                     uint64_t *out, struct err *err)
{
    const char *text = admin_param(r, name);

    if (text == NULL) {
        return 0;
    }
    const char *cause = typed_lifetime_ms(text, out);

    if (cause != nullptr || *out < min_ms || *out > TIME_MAX_MS) {
        return err_set(
            err, ERR_BAD_INPUT,
            "%s: expected a time from %llus to 3650d, such as 7d%s%s", name,
            (unsigned long long)min_ms / 1000, typed_colon(cause),
            cause != nullptr ? cause : "");
    }
    return 0;
}

/* Takes the settings of a remote class that may change at any time. */
static int take_settings(const struct request *r, struct storage_class *c,
                         struct err *err)
{
    static const char *const names[] = {"keep", "read-max", "check-every",
                                        "piece-bytes"};
    const char *read_max = admin_param(r, "read-max");
    const char *piece = admin_param(r, "piece-bytes");
    int rc;

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (!class_is_remote(c) && admin_param(r, names[i]) != NULL) {
            return err_set(err, ERR_BAD_INPUT,
                           "%s: applies only to a storage class that keeps its "
                           "data in a remote store",
                           names[i]);
        }
    }
    if (read_max != NULL && typed_size(read_max, &c->read_max) != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "read-max: expected a size such as 100GiB, or 0");
    }
    if (piece != NULL && (typed_size(piece, &c->piece_bytes) != NULL ||
                          (c->piece_bytes & (c->piece_bytes - 1)) != 0 ||
                          c->piece_bytes >> META_AWAY_SHIFT_MIN == 0 ||
                          c->piece_bytes >> META_AWAY_SHIFT_MAX > 1)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "piece-bytes: expected a power of two from 1MiB to 4GiB");
    }
    rc = take_time(r, "keep", 0, &c->keep_ms, err);
    return rc == 0 ? take_time(r, "check-every", 1000, &c->check_ms, err) : rc;
}

static int take_remote(const struct request *r, struct storage_class *c,
                       struct err *err)
{
    const char *remote = admin_param(r, "remote");
    const char *bucket = admin_param(r, "bucket"), *why = "it is missing";

    if (remote == NULL || remote[0] == '\0' ||
        strlen(remote) > META_REMOTE_NAME_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "remote: expected a name from godwit remote ls");
    }
    if (bucket == NULL || !s3_bucket_name_valid(bucket, &why)) {
        return err_set(err, ERR_BAD_INPUT, "bucket: %s", why);
    }
    snprintf(c->remote, sizeof c->remote, "%s", remote);
    snprintf(c->bucket, sizeof c->bucket, "%s", bucket);
    snprintf(c->prefix, sizeof c->prefix, "godwit-%016llx/",
             (unsigned long long)rng_u64());
    c->piece_bytes = PIECE_BYTES;
    c->keep_ms = KEEP_MS;
    c->check_ms = CHECK_MS;
    c->checked_ms = r->time_ms;
    return 0;
}

/* The zones become a policy's residency rule, which gives them the same
 * placement groups as a bucket that is kept to them. */
static int take_zones(const char *list, struct storage_class *c,
                      struct store_policy **out, struct err *err)
{
    struct buf doc = {0}, sorted = {0};
    struct json_writer w = json_write_start(&doc);
    bool more = true;
    int rc = 0;

    json_write_u64(&w, "version", 1);
    json_write_text(&w, "bucket", "zones");
    json_write_raw(&w, "rules", "[{\"name\":\"a\"}]");
    json_write_object(&w, "residency");
    json_write_array(&w, "data");
    while (more && rc == 0) {
        char *zone = mem_strndup(list, strcspn(list, ","));
        rc = command_is_zone(zone) ? 0
                                   : err_set(err, ERR_BAD_INPUT,
                                             "expected a label, or names of "
                                             "zones separated by commas");
        list += strlen(zone);
        more = *list++ == ',';
        json_write_text(&w, NULL, zone);
        free(zone);
    }
    json_write_finish(&w);
    rc = rc == 0 ? store_policy_read(doc.data, doc.len, out, err) : rc;
    for (size_t i = 0; rc == 0 && i < (*out)->data.count; i++) {
        buf_printf(&sorted, "%s%s", i > 0 ? "," : "", (*out)->data.names[i]);
        snprintf(c->zones, sizeof c->zones, "%s", (const char *)sorted.data);
        c->realm = (*out)->realm;
    }
    buf_free(&doc);
    buf_free(&sorted);
    return rc == 0 ? 0 : err_wrap(err, ERR_BAD_INPUT, "drives");
}

/* Takes @drives as a label if a drive has it, and otherwise as zones. For a
 * class that exists as @old, the name keeps the meaning that it had. */
static int take_drives(struct store *store, const char *drives,
                       const struct storage_class *old, struct storage_class *c,
                       struct store_policy **zones, struct err *err)
{
    bool is_label = drives[0] != '\0' && strcmp(drives, old->label) == 0;
    int rc = 0;

    if (!is_label && map_label_is_valid(drives) &&
        strcmp(drives, old->zones) != 0) {
        rc = labels_have(store, drives, &is_label, err);
    }
    if (rc != 0 || !is_label) {
        return rc == 0 ? take_zones(drives, c, zones, err) : rc;
    }
    snprintf(c->label, sizeof c->label, "%s", drives);
    c->realm = map_class_realm(&(struct map_class){c->label, c->policy});
    return 0;
}

/* Takes where the class stores its objects. The caller frees *@zones. */
static int take_place(const struct request *r, const struct storage_class *old,
                      struct storage_class *c, struct store_policy **zones,
                      struct err *err)
{
    const char *ec = admin_param(r, "ec"), *drives = admin_param(r, "drives");
    bool remote =
        admin_param(r, "remote") != NULL || admin_param(r, "bucket") != NULL;

    if (remote == (ec != NULL || drives != NULL)) {
        return err_set(err, ERR_BAD_INPUT,
                       "give either --remote and --bucket, to keep the class's "
                       "data in a remote store, or --ec or --drives, to keep "
                       "it on the cluster's drives");
    }
    if (remote) {
        return take_remote(r, c, err);
    }
    c->policy = r->store->policy;
    if (ec != NULL && ec_policy_parse(ec, &c->policy, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "ec");
    }
    return drives != NULL ? take_drives(r->store, drives, old, c, zones, err)
                          : 0;
}

/* ---- the changes; ERR_BUCKET_STATE refuses one with a message ---- */

/* What a change tells the caller. */
struct outcome {
    struct err *err;
    char warning[LABELS_WARNING_MAX]; /* "": none */
};

static bool is_same_place(const struct storage_class *a,
                          const struct storage_class *b)
{
    return ec_policy_same(a->policy, b->policy) &&
           strcmp(a->zones, b->zones) == 0 && strcmp(a->label, b->label) == 0 &&
           strcmp(a->remote, b->remote) == 0 &&
           strcmp(a->bucket, b->bucket) == 0;
}

static void warn_of_hidden(struct away_hidden hidden, char *warning)
{
    static const char lifecycle[] =
        "the remote hides its lifecycle rules, which may delete data; give its "
        "key s3:GetLifecycleConfiguration";
    static const char policy[] =
        "the remote hides its bucket's policy, which may delete data; let its "
        "key reach the admin API with godwit:AdminPolicy";

    snprintf(warning, LABELS_WARNING_MAX, "%s%s%s",
             hidden.lifecycle ? lifecycle : "",
             hidden.lifecycle && hidden.policy ? "; also, " : "",
             hidden.policy ? policy : "");
}

/* Makes sure that objects can be stored in the class. Labelled drives are only
 * checked; they are reserved once the class is stored. */
static int prepare(struct store *store, struct storage_class *c,
                   const struct store_policy *zones, char *warning,
                   struct err *err)
{
    int rc;

    if (class_is_remote(c)) {
        struct away_hidden hidden;
        rc = away_try(store, c, &hidden, err);
        if (rc == 0) {
            warn_of_hidden(hidden, warning);
        }
        return rc == 0 ? 0
                       : err_wrap(err, ERR_BAD_INPUT, "bucket %s of remote %s",
                                  c->bucket, c->remote);
    }
    rc = store_check_segments(store, c->policy, err);
    if (rc == 0) {
        rc = c->label[0] != '\0'
                 ? labels_check_class(store,
                                      &(struct map_class){c->label, c->policy},
                                      warning, err)
                 : layout_add_policy(store, c->policy, zones, false, err);
    }
    if (rc == 0 && c->label[0] == '\0') {
        layout_warn_of_sharing(store, c->policy,
                               zones != NULL ? zones->realm : 0, warning,
                               LABELS_WARNING_MAX);
    }
    if (rc == ERR_NOT_FOUND && map_label_is_valid(c->zones)) {
        struct err zone = *err;
        err_set(err, rc,
                "drives: no drive has the label %s (see `godwit drive label`), "
                "and the value cannot be used as a zone name either: %s",
                c->zones, zone.text);
    }
    return rc == ERR_NOT_FOUND || rc == ERR_PRECONDITION ? ERR_BUCKET_STATE
                                                         : rc;
}

/* @c has only its name if the class is new. */
static int add(struct request *r, struct storage_class *c, struct outcome *out)
{
    struct storage_class asked = {.state = CLASS_OPEN};
    struct store_policy *zones = NULL;
    struct err *err = out->err;
    int rc = take_place(r, c, &asked, &zones, err);

    memcpy(asked.name, c->name, sizeof asked.name);
    if (rc == 0 && c->document == NULL) {
        *c = asked;
    } else if (rc == 0 && !is_same_place(c, &asked)) {
        rc = err_set(err, ERR_BUCKET_STATE,
                     "the class %s already exists with a different location; "
                     "empty and remove it first",
                     c->name);
    }
    c->state = CLASS_OPEN;
    rc = rc == 0 ? take_settings(r, c, err) : rc;
    rc = rc == 0 ? prepare(r->store, c, zones, out->warning, err) : rc;
    store_policy_free(zones);
    return rc;
}

static int empty(struct request *r, struct storage_class *c,
                 struct outcome *out)
{
    c->state = c->state == CLASS_OPEN ? CLASS_EMPTYING : c->state;
    return take_settings(r, c, out->err);
}

/* The comparison is requested even if the remote fails now. */
static int check(struct request *r, struct storage_class *c,
                 struct outcome *out)
{
    struct err why = {{0}};

    if (!class_is_remote(c)) {
        return err_set(out->err, ERR_BUCKET_STATE,
                       "the class %s does not use a remote store", c->name);
    }
    c->checked_ms = 0;
    snprintf(out->warning, sizeof out->warning, "%.*s",
             (int)sizeof out->warning - 1,
             away_try_listing(r->store, c, &why) == 0 ? "" : why.text);
    return 0;
}

struct search {
    struct store *store;
    const char *name;
};

static int refuse_if_named(void *arg, const char *bucket, struct err *err)
{
    const struct search *s = arg;
    struct meta_bucket b = {0};
    const struct meta_config *c = &b.config[META_CONFIG_LIFECYCLE];
    char *element = mem_printf("<StorageClass>%s</StorageClass>", s->name);
    int rc = meta_bucket_get(s->store->meta, bucket, &b, err);

    /* The stored document was written by s3_lifecycle_write. */
    if (c->value != NULL && strstr((const char *)c->value, element) != NULL) {
        rc =
            err_set(err, ERR_BUCKET_STATE,
                    "a lifecycle rule of the bucket %s still uses the class %s",
                    bucket, s->name);
    }
    free(element);
    meta_bucket_free(&b);
    return rc;
}

static int may_remove(struct request *r, struct storage_class *c,
                      struct outcome *out)
{
    struct search s = {r->store, c->name};
    struct meta_away_count count;
    struct err *err = out->err;
    int rc = meta_away_count(r->store->meta, c->name, false, &count, err);

    if (rc != 0) {
        return rc;
    }
    if (c->state == CLASS_OPEN) {
        return err_set(err, ERR_BUCKET_STATE,
                       "the class %s may still hold objects; run `godwit class "
                       "empty` first",
                       c->name);
    }
    if (c->state != CLASS_EMPTY || count.runs > 0) {
        return err_set(err, ERR_BUCKET_STATE, "%s is not empty yet", c->name);
    }
    if (count.unused > 0 && c->keep_ms == 0) {
        return err_set(
            err, ERR_BUCKET_STATE,
            "%llu objects or parts are still waiting to be deleted "
            "from the remote store; that takes the servers' "
            "--gc-delay, or their --orphan-age after a failed upload",
            (unsigned long long)count.unused);
    }
    if (count.unused > 0) {
        return err_set(err, ERR_BUCKET_STATE,
                       "%llu objects or parts are still waiting to be deleted "
                       "from the remote store; to delete them now, run `godwit "
                       "class empty %s --keep 0`",
                       (unsigned long long)count.unused, c->name);
    }
    /* Rules may name AWS's classes even if they are not defined. */
    return s3_lifecycle_is_aws_class(c->name)
               ? 0
               : meta_each_bucket(r->store->meta, refuse_if_named, &s, err);
}

typedef int change_fn(struct request *r, struct storage_class *c,
                      struct outcome *out);

static int try_change(struct request *r, const char *name, change_fn *fn,
                      struct outcome *out)
{
    struct err *err = out->err;
    struct storage_class made = {.state = CLASS_OPEN};
    struct classes all = {0};
    int rc = classes_read(r->store, false, &all, err);
    struct storage_class *c = classes_find(&all, name);

    if (rc == 0 && c == NULL && fn != add) {
        rc = err_set(err, ERR_NOT_FOUND, "there is no class %s", name);
    } else if (rc == 0 && c == NULL && all.count >= META_CLASSES_MAX) {
        rc = err_set(err, ERR_BUCKET_STATE,
                     "the limit of %d classes is reached", META_CLASSES_MAX);
    } else if (rc == 0) {
        snprintf(made.name, sizeof made.name, "%s", name);
        c = c != NULL ? c : &made;
        rc = fn(r, c, out);
        if (rc == 0) {
            buf_clear(&r->command);
            class_command(c, fn == may_remove, &r->command);
            rc = request_propose_wait(r, NULL, err);
        }
        /* If this fails, the job "transition" catches up on it. */
        if (rc == 0 && c->label[0] != '\0') {
            labels_follow_classes(r->store, NULL);
        }
    }
    classes_free(&all);
    return rc;
}

static int change(struct request *r, change_fn *fn, struct err *err)
{
    const char *name = admin_param(r, "name");
    struct outcome out = {.err = err};

    if (!s3_lifecycle_is_class_name(name)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "name: must have 1 to %d capital letters, digits, _ and -, "
            "and must not be STANDARD",
            META_CLASS_NAME_MAX);
    }
    int rc = REVISION_RETRY(err, try_change(r, name, fn, &out));

    admin_warn(r, out.warning);
    return rc == ERR_BUCKET_STATE
               ? admin_refuse(r, S3_PreconditionFailed, "%s", err->text)
           : rc == ERR_NOT_FOUND ? admin_show_error(r, rc, err)
                                 : rc;
}

int admin_class_put(struct request *r, struct err *err)
{
    return change(r, add, err);
}

int admin_class_empty(struct request *r, struct err *err)
{
    return change(r, empty, err);
}

int admin_class_check(struct request *r, struct err *err)
{
    return change(r, check, err);
}

int admin_class_remove(struct request *r, struct err *err)
{
    return change(r, may_remove, err);
}
