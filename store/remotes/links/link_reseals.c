#include "store/remotes/links/link_reseals.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/number.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "crypto/seal/seal.h"
#include "fleet/sealed_to.h"
#include "meta/meta.h"
#include "meta/tables/replication/meta_link.h"
#include "meta/tables/replication/meta_reseal.h"
#include "policy/object_facts.h"
#include "store/documents/replica_name.h"
#include "store/documents/reseal_stamp.h"
#include "store/documents/s3_replication.h"
#include "store/documents/version_id.h"
#include "store/keys/remote.h"
#include "store/remotes/links/link_internal.h"
#include "store/remotes/links/link_remote.h"
#include "store/store.h"

/* An answer ends after so long, or with so many bytes. Its askers wait longer.
 */
static constexpr uint64_t PAGE_MS = 5'000;
static constexpr size_t PAGE_BYTES = 256 << 10;
static constexpr uint64_t ANSWER_MS = 20'000;
static constexpr char ARMOR[] = "-----BEGIN AGE";

struct survey {
    const struct link_reseals_question *q;
    struct link_transfer transfer;
    struct json_writer json;
};

/* Returns the prefix below which the link may have sent keys of @q, or nullptr
 * if it cannot have sent any. The remote's key may be limited to its rule's. */
static const char *prefix_there(const struct s3_replication *rules,
                                const struct link_reseals_question *q)
{
    const char *found = nullptr;

    if (s3_replication_removes(rules, q->prefix, true)) {
        return q->prefix;
    }
    for (size_t i = 0; i < rules->count && !q->is_exact; i++) {
        const char *prefix = rules->rules[i].prefix;

        if (text_starts(prefix, q->prefix)) {
            found = found == nullptr ? prefix : q->prefix;
        }
    }
    return found;
}

/* ---- the backlog ---- */

static int tell_backlog(struct survey *s, struct err *err)
{
    const struct link_transfer *t = &s->transfer;
    uint64_t owed, moving = 0;
    int rc = meta_reseals_owed(t->store->meta, t->bucket, s->q->prefix, true,
                               &owed, err);

    if (rc == 0 && owed > 0 &&
        s3_link_is_open(&t->rules->options, clock_real_ms())) {
        rc = meta_reseals_owed(t->store->meta, t->bucket, s->q->prefix, false,
                               &moving, err);
    }
    if (rc == 0) {
        json_write_u64(&s->json, "owed", owed);
        json_write_bool(&s->json, "paused", owed > 0 && moving == 0);
    }
    return rc;
}

/* ---- the versions there ---- */

static int read_recipients(const struct link_transfer *t,
                           const struct s3_version *v, struct sealed_to *out,
                           struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf head = {};
    const struct s3_get get = {.bucket = t->rules->bucket,
                               .key = v->key,
                               .version = v->version,
                               .length = smaller_u64(v->size, SEAL_OPENING_MAX),
                               .into = &head};
    int rc = s3_client_get_object(t->client, &get, err);

    if (rc != 0) {
        return rc;
    }
    if (head.len != get.length) {
        return err_set(err, ERR_CORRUPT, "it is shorter than it was listed");
    }
    *out = memmem(head.data, head.len, ARMOR, strlen(ARMOR)) != nullptr
               ? (struct sealed_to){OBJECT_ENVELOPE_AGE}
               : sealed_to_read(head.data, head.len);
    return 0;
}

/* Sets @why to the reason that the replica of @o has other bytes. */
static void explain(const struct survey *s, const struct s3_version *v,
                    const struct meta_object *o, struct err *why)
{
    [[gnu::cleanup(buf_free)]] struct buf answer = {};
    const struct meta_owed owed = {.key = v->key, .version = o->number};
    struct link_transfer t = s->transfer;

    t.owed = &owed;
    if (link_site_offer(&t, o, &answer, why) != 0) {
        return;
    }
    err_set(why, ERR_MISMATCH, "%s",
            text_starts((const char *)answer.data, RESEAL_WANTED)
                ? "it has yet to get the new bytes. godwit link check sends "
                  "them again, and the server's log says what refuses them"
                : "it was resealed or changed apart from its source, so reseal "
                  "it at that store");
}

/* Reads the version with the id of @v. Returns ERR_NO_VERSION if there is none.
 */
static int read_here(const struct link_transfer *t, const struct s3_version *v,
                     struct meta_object *o, struct err *err)
{
    const char *why;
    uint64_t which;

    if (v->version == nullptr || !version_id_parse(v->version, &which, &why)) {
        return ERR_NO_VERSION;
    }
    int rc = meta_version_get(t->store->meta, t->bucket, v->key, which, false,
                              o, err);

    return rc == ERR_NO_KEY || (rc == 0 && o->is_marker) ? ERR_NO_VERSION : rc;
}

/* @o is the version here, or nullptr. Only then is the key told, because the
 * asker has no rights at the remote. */
static void tell_difference(struct survey *s, const struct s3_version *v,
                            const struct meta_object *o)
{
    struct sealed_to to = {};
    struct err why = {};
    int rc = read_recipients(&s->transfer, v, &to, &why);

    if (rc == ERR_NO_KEY || (rc == 0 && to.text[0] == '\0')) {
        return;
    }
    json_write_object(&s->json, nullptr);
    if (rc == 0) {
        json_write_text(&s->json, "sealed_to", to.text);
    }
    if (rc == 0 && o != nullptr) {
        explain(s, v, o, &why);
    }
    if (o != nullptr) {
        json_write_text(&s->json, "key", v->key);
        json_write_text(&s->json, "version_id", v->version);
        json_write_text(&s->json, "reason", why.text);
    }
    json_write_end(&s->json);
}

static int compare(struct survey *s, const struct s3_version *v,
                   struct err *err)
{
    [[gnu::cleanup(meta_object_free)]] struct meta_object o = {};

    if (v->is_marker || v->size == 0 ||
        (s->q->is_exact && strcmp(v->key, s->q->prefix) != 0) ||
        !s3_replication_removes(s->transfer.rules, v->key, true)) {
        return 0;
    }
    int rc = read_here(&s->transfer, v, &o, err);

    if (rc != 0 && rc != ERR_NO_VERSION) {
        return rc;
    }
    if (rc != 0 || v->etag == nullptr || v->size != o.size_bytes ||
        !link_is_etag(v->etag, o.etag)) {
        tell_difference(s, v, rc == 0 ? &o : nullptr);
    }
    return 0;
}

static void tell_next(struct survey *s, const char *key, const char *version)
{
    json_write_text(&s->json, "next_key", key);
    if (version != nullptr) {
        json_write_text(&s->json, "next_version", version);
    }
}

static int tell_versions(struct survey *s, struct err *err)
{
    [[gnu::cleanup(s3_versions_free)]] struct s3_versions page = {};
    const struct link_transfer *t = &s->transfer;
    const struct s3_list_versions list = {
        .bucket = t->rules->bucket,
        .prefix = prefix_there(t->rules, s->q),
        .after_key = s->q->after_key,
        .after_version = s->q->after_version};
    const uint64_t until_ms = clock_mono_ms() + PAGE_MS;
    int rc = s3_client_list_versions(t->client, &list, &page, err);
    size_t done = 0;

    CHECK(list.prefix != nullptr);
    s3_versions_interleave(&page);
    json_write_array(&s->json, "different");
    while (rc == 0 && done < page.count &&
           (done == 0 ||
            (clock_mono_ms() < until_ms && s->json.out->len < PAGE_BYTES))) {
        rc = compare(s, &page.items[done++], err);
    }
    json_write_end(&s->json);
    if (rc == 0 && done < page.count) {
        tell_next(s, page.items[done - 1].key, page.items[done - 1].version);
    } else if (page.next_key != nullptr &&
               (!s->q->is_exact || s3_versions_go_on(&page, list.prefix))) {
        tell_next(s, page.next_key, page.next_version);
    }
    return rc;
}

/* ---- hops ---- */

static bool has_visited(const char *via, uint64_t site)
{
    char *all = mem_printf(",%s", via),
         *one = mem_printf(",%s,", DECIMAL(site));
    bool has = strstr(all, one) != nullptr;

    free(all);
    free(one);
    return has;
}

static int pass_on(const struct survey *s, struct buf *out, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf via = {};
    const struct link_transfer *t = &s->transfer;
    const struct link_reseals_question *q = s->q;
    const struct s3_put p = {.bucket = t->rules->bucket, .body.data = ""};

    CHECK(q->hop > 0);
    buf_printf(&via, "%s%s,", q->via, DECIMAL(t->shared->own_site));
    int rc = s3_client_post(
        t->client, &p,
        STRINGS(RESEAL_SUBRESOURCE, q->lists ? "replicas" : "backlog", "prefix",
                prefix_there(t->rules, q), "exact", q->is_exact ? "1" : "0",
                "key-marker", q->after_key, "version-id-marker",
                q->after_version, "hop", DECIMAL(q->hop - 1), "via",
                (const char *)via.data),
        out, err);

    if (rc == ERR_BAD_INPUT || rc == ERR_UNSUPPORTED) {
        return err_wrap(err, rc,
                        "it must run release 0.9.0 or later to take reseals");
    }
    return rc;
}

static int ask_destination(struct survey *s, struct buf *out, struct err *err)
{
    const struct s3_replication *rules = s->transfer.rules;
    struct remote_bucket there;
    int rc = remote_ask_bucket(s->transfer.client, rules->bucket, &there, err);

    if (rc != 0) {
        return rc;
    }
    if (!rules->ordered || there.naming != REMOTE_GODWIT) {
        return err_set(
            err, ERR_UNSUPPORTED,
            "the link uses plain S3 or MinIO's protocol, which "
            "cannot give a replica other bytes. Remove the link, "
            "reseal, link to an empty bucket, and delete the old one");
    }
    if (has_visited(s->q->via, there.site)) {
        buf_str(out, "{}");
        return 0;
    }
    if (s->q->hop > 0) {
        return pass_on(s, out, err);
    }
    s->json = json_write_start(out);
    json_write_textf(&s->json, "destination", "%s/%s", rules->remote,
                     rules->bucket);
    rc = s->q->lists ? tell_versions(s, err) : tell_backlog(s, err);
    json_write_finish(&s->json);
    return rc;
}

static int follow_link(struct store *store, const struct meta_bucket *bucket,
                       const struct s3_replication *rules,
                       const struct link_reseals_question *q, struct buf *out,
                       struct err *err)
{
    struct link_shared shared = {.own_site =
                                     replica_site(store->cluster_id, bucket)};
    struct survey s = {.q = q,
                       .transfer = {.store = store,
                                    .rules = rules,
                                    .bucket = q->bucket,
                                    .shared = &shared}};
    int rc = remote_connect(store, rules->remote, ANSWER_MS, &s.transfer.client,
                            err);

    link_shared_init(&shared);
    snprintf(shared.header, sizeof shared.header, "%s",
             link_header_value(store, bucket, rules));
    if (rc == 0) {
        rc = ask_destination(&s, out, err);
    }
    s3_client_free(s.transfer.client);
    link_shared_close(&shared);
    return rc != 0 ? err_wrap(err, rc, "the link to %s/%s", rules->remote,
                              rules->bucket)
                   : 0;
}

int link_reseals_answer(struct store *store, const struct meta_bucket *bucket,
                        const struct link_reseals_question *q, struct buf *out,
                        struct err *err)
{
    [[gnu::cleanup(s3_replication_free)]] struct s3_replication rules = {};
    const struct meta_config *c = &bucket->config[META_CONFIG_REPLICATION];

    if (c->len > 0 && !s3_replication_read(c->value, c->len, &rules)) {
        return err_set(err, ERR_CORRUPT, "the bucket's link cannot be read");
    }
    if ((c->len > 0 || q->via[0] != '\0') &&
        meta_format(store->meta) < LINK_FLAGS_FORMAT) {
        return err_set(err, ERR_VERSION,
                       "links carry reseals only when all servers run release "
                       "0.9.0 or later");
    }
    if (c->len == 0 || prefix_there(&rules, q) == nullptr) {
        buf_str(out, "{}");
        return 0;
    }
    return follow_link(store, bucket, &rules, q, out, err);
}
