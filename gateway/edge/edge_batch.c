/* POST /-/edge/v1/batch: many small objects of a device (fleet/batch.h).
 *
 * The whole body is read before anything is stored. What does not fit into a
 * row goes to the drives first; then all commands are proposed at once, so that
 * they are one entry of the log, and each is answered for by itself.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "base/threads/latch.h"
#include "crypto/digest.h"
#include "fleet/batch.h"
#include "fleet/keep_orders.h"
#include "gateway/access/audit_request.h"
#include "gateway/access/edge_auth.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_effect.h"
#include "gateway/edge/backlog_pace.h"
#include "gateway/edge/device_terms.h"
#include "gateway/edge/edge_live.h"
#include "gateway/http/request.h"
#include "gateway/http/same_bucket.h"
#include "gateway/s3/access_line.h"
#include "gateway/s3/recordings/device_erasures.h"
#include "gateway/s3/recordings/kept_names.h"
#include "gateway/s3/s3_sse.h"
#include "gateway/s3/sealed/edge_open.h"
#include "gateway/s3/sealed/edge_seal_mode.h"
#include "gateway/s3/sealed/envelope.h"
#include "gateway/s3/upload/free_key.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/objects/version_order.h"
#include "meta/tables/usage/meta_limit.h"
#include "policy/metadata.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_names.h"
#include "store/identity/access.h"
#include "store/identity/access_judge.h"
#include "store/objects/store_put.h"
#include "store/store.h"

#define OWN METADATA_HEADER METADATA_OWN
#define TIME_MAX_MS 253402300799999 /* the last of year 9999 */

struct item {
    struct meta_proposal proposal;
    struct buf command;
    struct store_put *put; /* its bytes; NULL: none */
    uint64_t sequence;
    const char *bucket, *key;
    uint64_t site; /* of the bucket that it was judged against */
    enum batch_status status;
    bool deletes, proposed;
    bool needs_free_key;
};

struct batch {
    struct request *r;
    struct batch_reader reader;
    char *bucket;   /* that of the device */
    uint64_t floor; /* all below came, or never will */
    struct edge_opener *opener;
    struct edge_seal_mode seal_mode;
    const void *foreign; /* the last header that was sealed to others */
    const char *asked;   /* the last bucket that free_key_is_needed was asked */
    bool needs_free_keys; /* its answer */
    struct item *items;
    size_t count;
    bool replied;
    struct err reason; /* why an object is not stored now; "" if all are */
    bool holds_up_all; /* that reason is not the object's own */
    struct latch latch;
};

/* Notes why an object gets BATCH_RETRY. A reason that holds up all objects
 * takes precedence over one that is an object's @own. */
static void not_now(struct batch *b, bool own, int code, const struct err *why)
{
    if (b->reason.text[0] == '\0' || (!own && !b->holds_up_all)) {
        err_set(&b->reason, code, "%s",
                why->text[0] != '\0' ? why->text : err_text(code));
    }
    b->holds_up_all = b->holds_up_all || !own;
}

/* ---- what an object is ---- */

/* Attrs as PutObject keeps them, and whose the object is and when it was, by
 * the device's clock. */
static bool put_attrs(const struct request *r, const struct batch_object *o,
                      struct buf *out)
{
    size_t size = 0;
    bool has_period = false; /* the agent adds it to a program's metadata */
    char time[40];

    s3_attrs_begin(out);
    if (o->content_type != NULL) {
        s3_attrs_add(out, "content-type", o->content_type);
        if (!metadata_value_ok(o->content_type)) {
            return false;
        }
    }
    for (size_t i = 0; i < o->pair_count; i++) {
        const struct batch_pair *p = &o->pairs[i];
        char *name = mem_printf(METADATA_HEADER "%s", p->name);
        bool is_period = !has_period && strcmp(p->name, KEEP_RECORDED) == 0 &&
                         strlen(p->value) <= KEEP_RECORDED_MAX;
        bool ok = (is_period || metadata_name_ok(p->name)) &&
                  metadata_value_ok(p->value);

        has_period = has_period || is_period;
        size += is_period ? 0 : strlen(p->name) + strlen(p->value);
        if (ok) {
            s3_attrs_add(out, name, p->value);
        }
        free(name);
        if (!ok || size > METADATA_BYTES_MAX) {
            return false;
        }
    }
    s3_attrs_add(out, OWN "device",
                 r->user->name + strlen(ACCESS_DEVICE_PREFIX));
    s3_attrs_add(
        out, OWN "device-time",
        text_iso8601(o->time_ms < TIME_MAX_MS ? o->time_ms : TIME_MAX_MS,
                     time));
    return true;
}

bool edge_batch_may_put(struct request *r, const struct batch_object *o,
                        const char *bucket)
{
    struct buf attrs = {0}, values = {0};
    const struct s3_effect e = {"s3:PutObject", bucket, o->key, &values};
    bool good;

    if (put_attrs(r, o, &attrs)) {
        s3_values_delivery(&values, r, &attrs);
    }
    good = s3_may_put(r, &e, false);
    buf_free(&values);
    buf_free(&attrs);
    return good;
}

static void log_item(const struct batch *b, const struct item *item, int status)
{
    const struct access_line_object o = {
        .operation = item->deletes ? "BATCH.DELETE.OBJECT" : "BATCH.PUT.OBJECT",
        .bucket = item->bucket,
        .key = item->key,
        .status = item->deletes ? 204 : 200,
        .error = s3_error_of(status)};

    access_line_object(b->r, &o);
}

/* May it be, and go on? Sets the item's status otherwise. */
static bool judge(struct batch *b, const struct batch_object *o,
                  const char *bucket, struct item *item)
{
    size_t key_len = strlen(o->key);
    struct access_bucket *access = NULL;
    struct err err = {{0}};
    const char *why;
    uint64_t asks;
    bool good;
    int rc;

    item->status = BATCH_BAD;
    if (!s3_bucket_name_valid(bucket, &why) || key_len == 0 ||
        key_len > META_KEY_MAX || !text_utf8(o->key, key_len)) {
        return false;
    }
    rc = access_bucket(b->r->store, bucket, &access, &err);
    asks = access_asks(
        &(struct access_question){.user = b->r->user, .bucket = access});
    item->site = rc == 0 ? access->site : 0;
    access_bucket_free(access);
    if (rc != 0) { /* it may come back; what the device has is all there is */
        item->status = BATCH_RETRY;
        err_set(&err, rc, "bucket %s: %s", bucket, err_text(rc));
        not_now(b, rc == ERR_NO_BUCKET && strcmp(bucket, b->bucket) != 0, rc,
                &err);
        return false;
    }
    item->bucket = bucket;
    item->key = o->key;
    item->deletes = (o->flags & BATCH_DELETE) != 0;
    item->status = BATCH_DENIED;
    good = (o->flags & BATCH_DELETE) != 0
               ? s3_may(b->r, "s3:DeleteObject", bucket, o->key)
           : asks == 0 ? s3_may(b->r, "s3:PutObject", bucket, o->key)
                       : edge_batch_may_put(b->r, o, bucket);
    audit_key(b->r,
              (o->flags & BATCH_DELETE) != 0 ? "DeleteObject" : "PutObject",
              bucket, o->key, 0, !good);
    if (!good) {
        log_item(b, item, ERR_DENIED);
    }
    /* A denied deletion would hold up the later objects of its key for ever. */
    if (item->deletes && !good &&
        access_only_adds(b->r->user, bucket, o->key)) {
        item->status = BATCH_NAME_TAKEN;
    }
    return good;
}

/* ---- bytes ---- */

/* What seals the bytes as the bucket has it by default, and in any case what
 * was @opened. A refusal, as by a disabled key, concerns this object alone. A
 * failure of the server ends the batch with a reply, since every further object
 * could wait for it too. */
static int bucket_seals(struct batch *b, const char *bucket, char *key,
                        bool opened, struct sse **out, struct err *err)
{
    struct request *r = b->r;
    struct sse_how how;
    char *kept = r->key;
    bool ok;

    snprintf(r->bucket, sizeof r->bucket, "%s", bucket);
    r->key = key; /* a policy may want a master key by it */
    if (opened) {
        ok = edge_open_sse(r, out);
    } else {
        ok = s3_sse_asked(r, &how);
        if (ok && how.kind != SSE_NONE) {
            ok = s3_sse_new_as(r, &how, NULL, out);
        }
        mem_wipe(&how, sizeof how);
    }
    r->key = kept;
    if (ok) {
        return 0;
    }
    err_set(err, ERR_PRECONDITION, "%s", r->err.text);
    b->replied = r->status >= 500;
    if (!b->replied) {
        reply_forget(r);
    }
    return ERR_PRECONDITION;
}

/* The object's bytes; what is sealed to the cluster is opened. Returns
 * ERR_POLICY if it must be opened and cannot be, so that the device sets it
 * aside. */
static int read_bytes(struct batch *b, const struct batch_object *o,
                      struct buf *out, bool *opened, struct err *err)
{
    bool for_cluster;
    int rc;

    *opened = false;
    batch_content(o, out);
    if (o->segment == NULL || o->segment == b->foreign) {
        return 0;
    }
    for_cluster = edge_seal_mode_is_cluster(
        &b->seal_mode, key_id_of_header(o->segment, o->segment_len));
    if (!for_cluster &&
        !edge_open_names_cluster(b->r->store, o->segment, o->segment_len)) {
        b->foreign = o->segment;
        return 0;
    }
    rc = edge_open_bytes(b->opener, out, err);
    *opened = rc == 0;
    if (edge_open_is_hopeless(rc)) {
        if (for_cluster) {
            return ERR_POLICY;
        }
        log_line(LOG_WARN,
                 "could not decrypt a sealed object; stored as received",
                 "device", b->r->user->name, "key", o->key, "reason", err->text,
                 NULL);
        rc = 0;
    }
    return rc;
}

/* Bytes into a row or to the drives, and a command that names them. */
static int store(struct batch *b, const struct batch_object *o,
                 const char *bucket, const struct buf *bytes, struct sse *sse,
                 struct buf *attrs, struct item *item, struct err *err)
{
    struct store_put_how how = {
        .bucket = bucket, .sse = sse, .size_bytes = bytes->len};
    const struct meta_condition condition = {
        .if_none_match = item->needs_free_key ? "*" : nullptr};
    struct meta_content content;
    uint8_t md5[DIGEST_MAX];
    char etag[2 * DIGEST_MAX + 1];
    int rc;

    text_hex(md5, digest_of(DIGEST_MD5, bytes->data, bytes->len, md5), etag);
    if (sse != NULL) {
        sse_etag(sse, md5, etag);
        sse_attrs(sse, attrs);
    }
    envelope_attr(bytes->data, bytes->len, attrs);
    item->put = store_put_open(b->r->store, &how);
    rc = store_put_write(item->put, bytes->data, bytes->len, err);
    if (rc == 0) {
        rc = store_put_commit(item->put, bytes->len, &content, err);
    }
    if (rc == 0) {
        COMMAND(&item->command, OBJECT_PUT, .bucket = bytes_of(bucket),
                .key = bytes_of(o->key), .content = command_content(&content),
                .etag = bytes_of(etag), .attrs = bytes_of_buf(attrs),
                .condition = command_condition(&condition),
                .time_ms = b->r->date_ms);
    }
    return rc;
}

static int find_repeat(const struct batch *b, const struct batch_object *o,
                       const char *bucket, bool *repeated, struct err *err)
{
    const struct command_more delivery = {.device = b->r->user->device,
                                          .sequence = o->sequence,
                                          .floor = b->floor};

    return meta_delivered(b->r->store->meta, bucket, o->key, &delivery,
                          repeated, err);
}

/* Returns ERR_POLICY if a rule of end-to-end sealing refuses @bytes, so that
 * they reach no disk. A delivery from before the rule may still be repeated. */
static int check_sealing(const struct batch *b, const struct batch_object *o,
                         const char *bucket, const struct buf *bytes,
                         struct err *err)
{
    struct access_bucket *access = NULL;
    struct buf attr = {0};
    bool passes = true;
    int rc = access_bucket(b->r->store, bucket, &access, err);

    envelope_attr(bytes->data, bytes->len, &attr);
    if (rc == 0 && envelope_is_refused(access, o->key, &attr)) {
        rc = find_repeat(b, o, bucket, &passes, err);
    }
    if (rc == 0 && !passes) {
        rc = err_set(err, ERR_POLICY, "%s", err_text(ERR_POLICY));
    }
    access_bucket_free(access);
    buf_free(&attr);
    return rc;
}

/* A repeated delivery replaces nothing. If the device renamed it, its number
 * would have two objects, as if the device had been copied. Returns ERR_EXISTS,
 * and sets *@status, if the object is not to be stored. */
static int check_name(const struct batch *b, const struct batch_object *o,
                      const char *bucket, const struct buf *attrs,
                      enum batch_status *status, struct err *err)
{
    bool repeated = false;
    enum kept_name name;
    int rc = kept_names_check(b->r->store, bucket, o->key, attrs->data,
                              attrs->len, &name, err);

    if (rc != 0 || name == KEPT_NAME_FREE) {
        return rc;
    }
    rc = find_repeat(b, o, bucket, &repeated, err);
    if (rc != 0 || repeated) {
        return rc;
    }
    /* A repeat under a new number would tell the device that it was copied. */
    *status = name == KEPT_NAME_STORED ? BATCH_STORED : BATCH_NAME_TAKEN;
    return ERR_EXISTS;
}

/* Finds whether the object may be stored only if its key is free. */
static int choose_condition(struct batch *b, const struct batch_object *o,
                            struct item *item, struct err *err)
{
    item->needs_free_key = access_only_adds(b->r->user, item->bucket, o->key);
    if (item->needs_free_key || (o->flags & BATCH_IF_FREE) == 0) {
        return 0;
    }
    if (b->asked == nullptr || strcmp(b->asked, item->bucket) != 0) {
        int rc = free_key_is_needed(b->r->store, item->bucket,
                                    &b->needs_free_keys, err);

        if (rc != 0) {
            return rc;
        }
        b->asked = item->bucket;
    }
    item->needs_free_key = b->needs_free_keys;
    return 0;
}

static int prepare_put(struct batch *b, const struct batch_object *o,
                       const char *bucket, struct item *item, struct err *err)
{
    struct buf attrs = {0}, bytes = {0};
    struct sse *sse = NULL;
    bool opened;
    int rc = choose_condition(b, o, item, err);

    if (rc != 0) {
        return rc;
    }
    if (!put_attrs(b->r, o, &attrs)) {
        item->status = BATCH_BAD;
        buf_free(&attrs);
        return ERR_BAD_INPUT;
    }
    rc = o->pair_count == 0
             ? 0
             : check_name(b, o, bucket, &attrs, &item->status, err);
    if (rc != 0) {
        buf_free(&attrs);
        return rc;
    }
    rc = read_bytes(b, o, &bytes, &opened, err);
    if (rc == 0) {
        rc = check_sealing(b, o, bucket, &bytes, err);
    }
    if (rc == 0) {
        rc = bucket_seals(b, bucket, (char *)o->key, opened, &sse, err);
    }
    if (rc == 0) {
        rc = store(b, o, bucket, &bytes, sse, &attrs, item, err);
    }
    sse_free(sse);
    buf_wipe(&bytes);
    buf_free(&attrs);
    return rc;
}

/* Make the command of one object, unless its status is clear already. */
static void prepare(struct batch *b, const struct batch_object *o,
                    struct item *item)
{
    struct command_more more = {.device = b->r->user->device,
                                .sequence = o->sequence,
                                .floor = b->floor};
    const char *bucket = o->bucket != NULL ? o->bucket : b->bucket;
    struct err err = {{0}};
    int rc = 0;

    if (!judge(b, o, bucket, item)) {
        return;
    }
    item->status = BATCH_RETRY;
    more.mark = (o->flags & BATCH_RENAMED) != 0
                    ? o->mark
                    : batch_mark(o->key, o->time_ms, o->len + o->segment_len);
    if ((o->flags & BATCH_DELETE) != 0) {
        COMMAND(&item->command, OBJECT_DELETE, .bucket = bytes_of(bucket),
                .key = bytes_of(o->key), .time_ms = b->r->date_ms);
    } else {
        rc = prepare_put(b, o, bucket, item, &err);
    }
    if (rc == 0) {
        command_add_more(&item->command, 0, &more);
        version_order_add_option(&item->command);
    } else if (item->status == BATCH_RETRY && !b->replied) {
        not_now(b, rc == ERR_POLICY, rc, &err);
        log_line(LOG_WARN,
                 "could not store an object; the device will send it again",
                 "device", b->r->user->name, "reason", err.text, NULL);
    }
}

/* ---- committing ---- */

static void committed(struct meta_proposal *p)
{
    struct batch *b = p->owner;

    latch_signal(&b->latch);
}

/* Withdraws the commands whose bucket has gone since they were judged. The
 * device sends those objects again, and they are then judged anew. */
static void check_buckets(struct batch *b)
{
    struct err err = {{0}};
    int behind = same_bucket_barrier_wait(b->r, &err);

    for (size_t i = 0; i < b->count; i++) {
        struct item *item = &b->items[i];
        int rc;

        if (item->command.len == 0) {
            continue;
        }
        rc = behind != 0 ? behind
                         : same_bucket(b->r, item->bucket, item->site, &err);
        if (rc != 0) {
            buf_clear(&item->command);
            not_now(b, false, rc, &err);
        }
    }
}

/* Many at once, and the catalogue's one thread makes one entry of them. */
static void propose_all(struct batch *b)
{
    size_t proposed = 0;

    for (size_t i = 0; i < b->count; i++) {
        struct item *item = &b->items[i];
        if (item->command.len > 0) {
            item->proposal = (struct meta_proposal){
                .command = item->command.data,
                .command_len = item->command.len,
                .done = committed,
                .owner = b,
            };
            item->proposed = true;
            proposed++;
            meta_propose(b->r->store->meta, &item->proposal);
        }
    }
    /* done() comes for each, however it ends. */
    while (!latch_wait(&b->latch, proposed, 60000)) {
        log_line(LOG_WARN,
                 "objects from a device are still waiting to be committed to "
                 "the catalogue",
                 NULL);
    }
}

/* A partition may lack room under a limit that others have not used up. */
static void retry_over_limit(struct batch *b)
{
    for (size_t i = 0; i < b->count; i++) {
        struct item *item = &b->items[i];
        if (item->proposed) {
            meta_limit_retry(b->r->store->meta, item->bucket, item->key,
                             &item->command, &item->proposal);
        }
    }
}

/* A repeated delivery has changed nothing. */
static void log_all(const struct batch *b)
{
    for (size_t i = 0; i < b->count; i++) {
        const struct item *item = &b->items[i];
        if (item->proposed && item->proposal.status != ERR_EXISTS) {
            log_item(b, item, item->proposal.status);
        }
    }
}

static enum batch_status status_of(const struct item *item)
{
    switch (item->proposal.status) {
        case 0:
            return BATCH_STORED;
        case ERR_EXISTS:
            return BATCH_REPEATED;
        case ERR_PRECONDITION:
            return item->needs_free_key ? BATCH_NAME_TAKEN : BATCH_RETRY;
        case ERR_DENIED:
        case ERR_RETAINED:
            return BATCH_DENIED;
        case ERR_BAD_INPUT:
        case ERR_NO_LOCK:
            return BATCH_BAD;
        default:
            return BATCH_RETRY;
    }
}

/* Let go of an item; its shards stay when the catalogue names them, or may. */
static void end_item(struct item *item)
{
    int status = item->proposed ? item->proposal.status : ERR_CLOSED;

    store_put_close(item->put, status == 0 || status == ERR_UNKNOWN);
    buf_free(&item->command);
}

/* ---- the request ---- */

/* Finds the bucket of objects that name none, and whether to open them. */
static int find_device(struct batch *b, struct err *err)
{
    struct meta_device d = {.policy = NULL};
    int rc = meta_device_local(b->r->store->meta, b->r->user->device, &d, err);

    if (rc == 0) {
        b->bucket = device_setting(&d, "bucket");
        edge_seal_mode_init(&b->seal_mode, b->r, &d);
        b->opener = edge_opener_new(b->r->store);
    }
    meta_device_free(&d);
    return rc;
}

/* Read all of the body; prepare nothing before that is done. */
static int read_all(struct batch *b, struct batch_object *objects,
                    struct err *err)
{
    bool more = true;
    int rc = 0;

    while (rc == 0 && more) {
        struct batch_object o;
        rc = batch_next(&b->reader, &o, &more, err);
        if (rc == 0 && more) {
            objects[b->count++] = o;
        }
    }
    return rc;
}

/* Returns the first item that the catalogue answered with @code, or NULL. */
static const struct item *first_with(const struct batch *b, int code)
{
    for (size_t i = 0; i < b->count; i++) {
        if (b->items[i].proposed && b->items[i].proposal.status == code) {
            return &b->items[i];
        }
    }
    return NULL;
}

static void tell_reason(struct batch *b)
{
    name_make_printable(b->reason.text);
    if (b->reason.text[0] != '\0') {
        reply_header_text(b->r, BATCH_REASON, b->reason.text);
        if (!b->holds_up_all) {
            reply_header_text(b->r, BATCH_SET_ASIDE, "true");
        }
    }
}

static void answer(struct batch *b)
{
    const struct item *conflict = first_with(b, ERR_MISMATCH);
    struct request *r = b->r;
    struct err err = {{0}};

    /* The device trusts a repeat unless the floor shows that a copy of it has
     * delivered, so the floor must be up to date. */
    if (first_with(b, ERR_EXISTS) != NULL &&
        meta_barrier(r->store->meta, &err) != 0) {
        edge_error(r, 503, "%s", err.text);
        return;
    }
    reply(r, 200);
    edge_reply_floor(r);
    if (conflict != NULL) {
        reply_header(r, EDGE_CONFLICT, "%llu",
                     (unsigned long long)conflict->sequence);
    }
    batch_answer_begin(&r->reply_body, b->count);
    for (size_t i = 0; i < b->count; i++) {
        struct item *item = &b->items[i];
        if (item->proposed) {
            item->status = status_of(item);
        }
        if (item->proposed && item->status == BATCH_RETRY) {
            not_now(b, item->proposal.status == ERR_POLICY,
                    item->proposal.status, &item->proposal.err);
        }
        batch_answer_add(&r->reply_body, item->sequence, item->status);
    }
    batch_answer_end(&r->reply_body);
    tell_reason(b);
}

/* Followers find the objects of a backlog by their listing. The last of those
 * still replace their live pieces. */
static void tell_followers(const struct batch *b,
                           const struct batch_object *objects)
{
    size_t told =
        b->count < BACKLOG_COMMANDS_MIN ? b->count : BACKLOG_COMMANDS_MIN;

    for (size_t i = b->count - told; i < b->count; i++) {
        if (b->items[i].proposed && b->items[i].proposal.status == 0) {
            edge_live_stored(b->r, &objects[i], b->items[i].bucket,
                             b->count >= BACKLOG_COMMANDS_MIN);
        }
    }
}

/* Returns false, after a reply, if an erasure may cover a kept object. */
static bool heed_erasures(struct batch *b, const struct batch_object *objects)
{
    for (size_t i = 0; i < b->count; i++) {
        for (size_t j = 0; j < objects[i].pair_count; j++) {
            if (strcmp(objects[i].pairs[j].name, KEEP_RECORDED) == 0) {
                return device_erasures_admit(b->r);
            }
        }
    }
    return true;
}

void edge_batch(struct request *r)
{
    struct batch b = {.r = r};
    struct batch_object *objects = NULL;
    struct err err = {{0}};
    int rc;

    rc = batch_open(&b.reader, r->document.data, r->document.len, &err);
    if (rc == 0) {
        objects = mem_calloc(b.reader.count, sizeof *objects);
        rc = read_all(&b, objects, &err);
    }
    if (rc != 0) {
        edge_error(r, 400, "%s", err.text);
    } else if (find_device(&b, &err) != 0) {
        edge_error(r, 503, "%s", err.text);
    } else {
        latch_init(&b.latch);
        b.floor =
            meta_device_floor(r->store->meta, r->user->device, b.reader.floor);
        b.items = mem_calloc(b.count, sizeof *b.items);
        b.replied = !heed_erasures(&b, objects);
        for (size_t i = 0; i < b.count && !b.replied; i++) {
            b.items[i].sequence = objects[i].sequence;
            prepare(&b, &objects[i], &b.items[i]);
        }
        if (!b.replied) {
            backlog_enter(b.count, &r->store->leaving);
            /* An erasure may have come while it stored and waited. */
            b.replied = !heed_erasures(&b, objects);
            if (!b.replied) {
                check_buckets(&b);
                propose_all(&b);
            }
            backlog_leave(b.count);
        }
        if (!b.replied) {
            retry_over_limit(&b);
            log_all(&b);
            tell_followers(&b, objects);
            answer(&b);
        }
        for (size_t i = 0; i < b.count; i++) {
            end_item(&b.items[i]);
        }
        latch_close(&b.latch);
        edge_opener_free(b.opener);
        edge_seal_mode_close(&b.seal_mode);
    }
    free(b.items);
    free(b.bucket);
    free(objects);
}
