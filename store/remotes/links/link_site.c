/* Sends changes to another Godwit, which keeps the names and times of versions
 * and ignores what it already has (docs/internals/WIRE.md). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/log.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "meta/meta.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/lock_setter.h"
#include "meta/tables/replication/meta_link.h"
#include "policy/object_facts.h"
#include "store/documents/replica_name.h"
#include "store/documents/reseal_stamp.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_replication.h"
#include "store/documents/version_id.h"
#include "store/identity/accounts.h"
#include "store/remotes/links/link_fate.h"
#include "store/remotes/links/link_hide.h"
#include "store/remotes/links/link_internal.h"
#include "store/remotes/links/link_ring.h"
#include "store/store.h"

/* One version, as all sites name it. */
struct named {
    const struct link_transfer *transfer;
    struct s3_client *client;
    struct meta_replica replica;
    char text[REPLICA_NAME_MAX];
    char id[VERSION_ID_TEXT];
    char checksum[META_CHECK_MAX];
    char age[DECIMAL_MAX], epoch[DECIMAL_MAX];
    struct reseal_stamp stamp;
    char stamp_text[RESEAL_STAMP_TEXT];
    struct link_naming naming;
    bool is_stored; /* the site has just taken its upload */
};

static void add_header(struct named *n, const char *name, const char *value)
{
    CHECK(n->naming.count < LINK_NAMING_MAX);
    n->naming.headers[n->naming.count++] = (struct http_header){name, value};
}

static void add_checksum(struct named *n, const struct meta_object *o)
{
    char value[S3_CHECKSUM_TEXT];
    enum digest_kind kind;

    if (s3_attrs_checksum(o->attrs, o->attrs_len, &kind, value)) {
        snprintf(n->checksum, sizeof n->checksum, "%s:%s",
                 s3_checksum_header(kind), value);
        add_header(n, REPLICA_CHECKSUM_HEADER, n->checksum);
    }
}

/* Only the clock that has dated a version can tell its age. */
static void add_age(struct named *n, const struct meta_object *o)
{
    uint64_t now_ms = store_date_ms(n->transfer->store);

    if (!o->is_replica && o->modified_ms <= now_ms) {
        add_header(n, REPLICA_AGE_HEADER,
                   decimal_write(now_ms - o->modified_ms, n->age));
    }
}

/* @o is the version, or NULL if it was removed. */
static int read_name(const struct link_transfer *t, const struct meta_object *o,
                     struct named *n, struct err *err)
{
    struct command_replica name = {
        .modified_ms = o != NULL ? o->modified_ms : t->owed->modified_ms};
    int rc = link_read_replica(t, name.modified_ms, &n->replica, err);
    const char *id =
        o != NULL ? version_id_shown(o->version, o->id, n->id)
                  : version_id_text(link_removed_name(t, &n->replica), n->id);

    name.site = n->replica.site != 0 ? n->replica.site : t->shared->own_site;
    name.origin = n->replica.origin;
    n->transfer = t;
    n->client = t->client;
    n->naming = (struct link_naming){
        .headers = {{REPLICA_HEADER, replica_name_text(&name, n->text)},
                    {REPLICA_ID_HEADER, id}},
        .count = 2,
        .replica = true,
        .takes_sealed = true};
    n->stamp = (struct reseal_stamp){};
    n->is_stored = false;
    if (o != NULL && !o->is_marker) {
        add_header(n, REPLICA_ETAG_HEADER, o->etag);
        add_checksum(n, o);
        n->stamp = reseal_stamp_of(o->attrs, o->attrs_len);
    }
    if (n->stamp.time_ms != 0) {
        add_header(n, RESEAL_STAMP_HEADER,
                   reseal_stamp_text(n->stamp, n->stamp_text));
    }
    if (o != NULL) {
        add_age(n, o);
    }
    if (rc == 0 && t->rules->options.both) {
        struct meta_account owner;
        rc = accounts_read(t->store, t->shared->header, &owner, err);
        add_header(n, REPLICA_LINK_HEADER, t->shared->header);
        add_header(n, REPLICA_EPOCH_HEADER,
                   decimal_write(owner.epoch, n->epoch));
    }
    return rc;
}

/* A site ignores a request that it gets twice, so a kept connection will do.
 * s3_client_post opens a new one, which is needed only if that was closed. */
static int request(const struct named *n, const char *const *pairs,
                   const void *body, size_t len, struct buf *answer,
                   struct err *err)
{
    const struct s3_put p = {
        .bucket = n->transfer->rules->bucket,
        .key = n->transfer->owed->key,
        .headers = n->naming.headers,
        .header_count = n->naming.count,
        .body = {.data = len > 0 ? body : "", .size = len}};
    struct http_response r = {0};
    int rc = s3_client_call(n->client, "POST", &p, pairs, &r, err);

    if (rc == ERR_CLOSED) {
        return s3_client_post(n->client, &p, pairs, answer, err);
    }
    if (rc == 0) {
        buf_append(answer, r.body.data, r.body.len);
        http_response_free(&r);
    }
    return rc;
}

/* Makes one request with the query @pairs, and @tags as its body if that is not
 * NULL. Sets *@known, unless it is NULL, to whether the site knew the version.
 */
static int post(const struct named *n, const char *const *pairs,
                const struct meta_object *tags, bool *known, struct err *err)
{
    struct buf answer = {0};
    int rc = tags != NULL
                 ? request(n, pairs, tags->tags, tags->tags_len, &answer, err)
                 : request(n, pairs, NULL, 0, &answer, err);

    if (known != NULL) {
        *known = answer.len == strlen(REPLICA_KNOWN) &&
                 memcmp(answer.data, REPLICA_KNOWN, answer.len) == 0;
    }
    buf_free(&answer);
    return rc;
}

static int tell(const struct named *n, const char *change, bool *known,
                struct err *err)
{
    const char *pairs[] = {REPLICA_SUBRESOURCE, change, NULL};

    return post(n, pairs, NULL, known, err);
}

int link_site_ask(const struct link_transfer *t, const struct meta_object *o,
                  const char *const *pairs, const struct buf *body,
                  struct buf *answer, struct err *err)
{
    struct named n;
    int rc = read_name(t, o, &n, err);

    return rc == 0 ? request(&n, pairs, body->data, body->len, answer, err)
                   : rc;
}

/* ---- a new version ---- */

static int ask_another_site(const void *named, struct s3_client *client,
                            bool *known)
{
    struct named n = *(const struct named *)named;
    struct err err = {{0}};

    n.client = client;
    return tell(&n, "ask", known, &err);
}

static int send_object(struct named *n, const struct meta_object *o,
                       struct err *err)
{
    const struct link_transfer *t = n->transfer;
    struct link_claim claim;
    bool known = false;
    int rc = 0;

    if (t->tried || t->claims != NULL ||
        (t->owed->what & META_OWED_WALK) != 0 ||
        n->replica.site == t->shared->own_site ||
        n->replica.site == REPLICA_SITE_FOREIGN) {
        rc = tell(n, "ask", &known, err); /* cheaper than sending the bytes */
    }
    if (rc != 0 || known) {
        return rc;
    }
    if (t->claims != NULL && !link_ring_begin(t, ask_another_site, n, &claim)) {
        return LINK_LATER;
    }
    rc = link_send_object(t, o, &n->naming, err);
    n->is_stored = rc == 0;
    if (t->claims != NULL) {
        link_ring_end(&claim);
    }
    /* The site names the header if it has the version already. */
    return rc == ERR_PRECONDITION && strstr(err->text, REPLICA_HEADER) != NULL
               ? 0
               : rc;
}

/* ---- tags, hold and retention ---- */

/* Returns @stamp if the value that @what stands for must be sent, or else 0. */
static uint64_t stamp_of(const struct meta_owed *row, unsigned what,
                         uint64_t stamp)
{
    return (row->what & (what | META_OWED_NEW)) != 0 ? stamp : 0;
}

/* A change may lack a stamp if the bucket had no link then. If a check finds
 * it, it gets the link's time, which is too small for a real stamp. So it
 * replaces only what the replica has come with, or got under an earlier link.
 */
static uint64_t least_stamp(const struct named *n, unsigned what)
{
    const struct link_transfer *t = n->transfer;

    return n->replica.site == 0 &&
                   (t->owed->what & (what | META_OWED_NEW)) == what
               ? t->rules->since_ms
               : 0;
}

static int send_hold(const struct named *n, uint64_t stamp, bool on,
                     struct err *err)
{
    const char *pairs[] = {
        REPLICA_SUBRESOURCE, "hold", "stamp", DECIMAL(stamp), "on",
        on ? "1" : "0",      NULL};

    return post(n, pairs, NULL, NULL, err);
}

static int send_until(const struct named *n, const char *mode,
                      uint64_t until_ms, uint64_t stamp, struct err *err)
{
    const char *pairs[] = {
        REPLICA_SUBRESOURCE, "retention", "mode",         mode, "until",
        DECIMAL(until_ms),   "stamp",     DECIMAL(stamp), NULL};

    return post(n, pairs, NULL, NULL, err);
}

/* The site merges retentions, so it also gets a governance retention that
 * outlasts one in compliance mode. */
static int send_retention(const struct named *n, const struct meta_object *o,
                          uint64_t stamp, struct err *err)
{
    const char *mode = link_retention(o);
    int rc;

    if (mode == NULL) {
        return stamp != REPLICA_NEVER_WEAKENED
                   ? send_until(n, "GOVERNANCE", REPLICA_NOT_RETAINED, stamp,
                                err)
                   : 0;
    }
    rc = send_until(n, mode, o->retain_ms, stamp, err);
    if (rc == 0 && o->whole_lock.governance_ms > o->retain_ms) {
        rc = send_until(n, "GOVERNANCE", o->whole_lock.governance_ms, stamp,
                        err);
    }
    return rc;
}

/* The values are read after their stamps. An old value under a new stamp would
 * make the site ignore the new value when it follows. */
static int send_changes(const struct named *n, bool weakened, struct err *err)
{
    const struct link_transfer *t = n->transfer;
    uint64_t tags = stamp_of(t->owed, META_OWED_TAGS, n->replica.tags_stamp);
    uint64_t hold = stamp_of(t->owed, META_OWED_LOCK, n->replica.hold_stamp);
    uint64_t retention = REPLICA_NEVER_WEAKENED;
    bool retains = (t->owed->what & META_OWED_LOCK) != 0 ||
                   stamp_of(t->owed, META_OWED_LOCK, weakened) != 0;
    struct meta_object o = {0};
    int rc = 0;

    tags = tags != 0 ? tags : least_stamp(n, META_OWED_TAGS);
    if (tags == 0 && hold == 0 && !retains) {
        return 0;
    }
    if (weakened) {
        rc = meta_retention_stamp(t->store->meta, t->bucket, t->owed->key,
                                  t->owed->version, &retention, err);
    }
    if (rc == 0) {
        rc = link_read_version(t, false, &o, err);
    }
    if (rc == 0 && tags != 0) {
        const char *pairs[] = {REPLICA_SUBRESOURCE, "tags", "stamp",
                               DECIMAL(tags), NULL};
        rc = post(n, pairs, &o, NULL, err);
    }
    hold = hold != 0 || !o.hold_said ? hold : least_stamp(n, META_OWED_LOCK);
    /* The stamp is that of a rule's hold which link_read_version leaves out. */
    if (!o.hold && (uint16_t)hold == (LOCK_STAMP_OF_RULE | 1)) {
        hold = 0;
    }
    if (rc == 0 && hold != 0 && !t->without_locks) {
        rc = send_hold(n, hold, o.hold, err);
    }
    if (rc == 0 && retains && !t->without_locks) {
        rc = send_retention(n, &o, retention, err);
    }
    meta_object_free(&o);
    return rc == ERR_NO_VERSION ? 0 : rc;
}

/* ---- the new bytes of a resealed version ---- */

struct offer {
    struct named named;
    const struct meta_object *object;
};

/* The offer borrows the texts of @n. */
static struct offer offer_of(const struct named *n, const struct meta_object *o)
{
    struct offer offer = {*n, o};

    if (n->stamp.bypassed) {
        add_header(&offer.named, "x-amz-bypass-governance-retention", "true");
    }
    return offer;
}

static bool is_answer(const struct buf *answer, const char *start)
{
    return answer->len > 0 && text_starts((const char *)answer->data, start);
}

/* Replaces @answer. It goes into a header, so it must be a plain line. */
static int ask_about(const struct offer *offer, struct buf *answer,
                     struct err *err)
{
    const struct meta_object *o = offer->object;
    char *to = s3_attrs_get(o->attrs, o->attrs_len, OBJECT_ENVELOPE);
    const char *pairs[] = {REPLICA_SUBRESOURCE, "reseal", "to",
                           to != nullptr ? to : "", nullptr};

    buf_clear(answer);
    int rc = request(&offer->named, pairs, nullptr, 0, answer, err);

    free(to);
    if (rc != 0) {
        return rc;
    }
    bool is_valid =
        is_answer(answer, RESEAL_SAME) || is_answer(answer, RESEAL_ABSENT) ||
        is_answer(answer, RESEAL_LATER) ||
        (is_answer(answer, RESEAL_WANTED) &&
         strcspn((const char *)answer->data, "\r\n") == answer->len);

    return is_valid
               ? 0
               : err_set(err, ERR_CORRUPT,
                         "the remote does not answer like a Godwit server");
}

int link_site_offer(const struct link_transfer *t, const struct meta_object *o,
                    struct buf *answer, struct err *err)
{
    struct named n;
    int rc = read_name(t, o, &n, err);

    if (rc != 0) {
        return rc;
    }
    const struct offer offer = offer_of(&n, o);

    return ask_about(&offer, answer, err);
}

static int offer_to_another_site(const void *given, struct s3_client *client,
                                 bool *has_them)
{
    [[gnu::cleanup(buf_free)]] struct buf answer = {};
    struct offer offer = *(const struct offer *)given;

    offer.named.client = client;
    int rc = ask_about(&offer, &answer, &(struct err){});

    *has_them = rc == 0 && is_answer(&answer, RESEAL_SAME);
    return rc;
}

/* @answer says that the site wants the bytes. */
static int upload_offered(const struct offer *offer, struct buf *answer,
                          struct err *err)
{
    const struct link_transfer *t = offer->named.transfer;
    struct named n = offer->named;
    struct link_claim claim;

    if (t->claims != nullptr &&
        !link_ring_begin(t, offer_to_another_site, offer, &claim)) {
        return LINK_LATER;
    }
    add_header(&n, RESEAL_HEADER,
               (const char *)answer->data + strlen(RESEAL_WANTED));
    int rc = link_send_object(t, offer->object, &n.naming, err);

    if (t->claims != nullptr) {
        link_ring_end(&claim);
    }
    /* Another site may have been faster, or the version has gone. */
    if (rc == ERR_PRECONDITION &&
        ask_about(offer, answer, &(struct err){}) == 0 &&
        !is_answer(answer, RESEAL_WANTED)) {
        return 0;
    }
    return rc;
}

/* A lock may keep a replica's bytes for years, and the key's later versions
 * must not wait behind it. So a reseal that the site refuses leaves the
 * backlog, and each check offers it again. @why is the refusal. */
static int skip_refused(const struct named *n, const struct err *why,
                        struct err *err)
{
    const struct link_transfer *t = n->transfer;
    int rc = tell(n, "ask", nullptr, err); /* It may refuse the key itself. */

    if (rc != 0) {
        return rc;
    }
    log_errf(LOG_WARN, "a replica keeps its bytes from before a reseal",
             "%s/%s: %s", t->bucket, t->owed->key, why->text);
    return LINK_SKIPPED;
}

static int send_reseal(const struct named *n, const struct meta_object *o,
                       struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf answer = {};
    const struct offer offer = offer_of(n, o);
    struct err why = {};
    int rc = ask_about(&offer, &answer, &why);
    bool is_unknown = rc == ERR_BAD_INPUT; /* to release 0.8.0 */

    if (is_unknown && (n->transfer->owed->what & META_OWED_RESEALED) == 0) {
        return 0; /* Only a check can tell whether it has other bytes. */
    }
    if (rc == 0 && is_answer(&answer, RESEAL_WANTED)) {
        rc = upload_offered(&offer, &answer, &why);
    }
    if (is_unknown || rc == ERR_DENIED || rc == ERR_EXISTS) {
        return skip_refused(n, &why, err);
    }
    return rc > 0 ? err_set(err, rc, "%s", why.text) : rc;
}

/* ---- one change ---- */

/* A site also answers with success about a version that it has removed, erased
 * or never had. Returns LINK_SKIPPED unless it has this one. */
static int confirm(const struct named *n, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf answer = {};
    const char *pairs[] = {REPLICA_SUBRESOURCE, "fate", NULL};
    enum meta_fate fate;
    int rc = request(n, pairs, NULL, 0, &answer, err);

    if (rc != 0) {
        return rc;
    }
    if (!link_fate_parse(answer.data, answer.len, &fate)) {
        return err_set(err, ERR_CORRUPT,
                       "the remote does not answer like a Godwit server");
    }
    return fate == META_FATE_PRESENT ? 0 : LINK_SKIPPED;
}

int link_site_send(const struct link_transfer *t, uint64_t site,
                   const struct meta_object *o, struct err *err)
{
    struct named n;
    int rc = read_name(t, o, &n, err);

    /* A version goes back to its origin only if that says it has lost it. */
    if (rc == 0 && (t->owed->what & META_OWED_NEW) != 0 &&
        (n.replica.site != site || (t->owed->what & META_OWED_WALK) != 0)) {
        rc = o->is_marker ? tell(&n, "marker", NULL, err)
                          : send_object(&n, o, err);
    }
    if (rc != 0 || o->is_marker) {
        return rc;
    }
    rc = send_changes(&n, o->is_weakened, err); /* They may end a lock. */
    if (rc == 0 && !n.is_stored && n.stamp.time_ms != 0 &&
        (t->owed->what & (META_OWED_NEW | META_OWED_RESEALED)) != 0) {
        rc = send_reseal(&n, o, err);
    }
    /* A replica has no status, and in a group it may come by another site. */
    if (rc != 0 || n.is_stored || o->is_replica || t->rules->options.group) {
        return rc;
    }
    return confirm(&n, err);
}

int link_site_remove(const struct link_transfer *t,
                     const struct link_removal *what, struct err *err)
{
    bool erased = (t->owed->what & META_OWED_ERASED) != 0, known = true;
    bool by_rule = (t->owed->what & META_OWED_RULE_ENDED) != 0;
    struct link_hiding hiding = {.stays = false};
    const char *pairs[] = {REPLICA_SUBRESOURCE, erased ? "erase" : "remove",
                           what->bypass ? "bypass" : NULL,
                           by_rule ? LOCK_BYPASS_OF_RULE : "1", NULL};
    struct named n;
    int rc = read_name(t, NULL, &n, err);

    if (rc != 0 ||
        ((t->owed->what & META_OWED_REPLICA) != 0 && n.replica.site == 0)) {
        return rc; /* its name was forgotten, a week after the removal */
    }
    if (what->lift && n.replica.hold_stamp != 0) {
        rc = send_hold(&n, n.replica.hold_stamp, false, err);
    }
    if (!what->remove) {
        return rc;
    }
    /* It may have been sent before the remote was upgraded. */
    rc = erased ? tell(&n, "ask", &known, err) : 0;
    if (rc == 0 && !known) {
        rc = link_plain_remove(t, what, err);
    }
    if (rc == 0) {
        rc = link_hide_for_removal(t, true, n.id, &hiding, err);
    }
    if (rc != 0 || hiding.stays) {
        return rc;
    }
    rc = post(&n, pairs, NULL, NULL, err);
    return rc == 0 ? link_hide_end(t, true, &hiding, err) : rc;
}
