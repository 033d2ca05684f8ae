/* GET /BUCKET?calendar: until when each version is kept, and when it goes by
 * itself.
 *
 * A page of versions in the order of their keys, the newest of each first.
 * What ends one is a rule of the bucket's lifecycle or of its policy, whichever
 * comes first; but nothing ends what is on hold, nor before its retention ends.
 * Where versions are kept, a lifecycle only hides the newest. Delete markers
 * are left out: they keep nothing.
 *
 * s3:ListBucketVersions shows what listings do. Who lacks s3:GetObjectRetention
 * of an object does not see it here.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "gateway/access/s3_access.h"
#include "gateway/http/request.h"
#include "gateway/s3/s3_token.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/s3_lifecycle.h"
#include "store/documents/version_id.h"
#include "store/expiry/version_end.h"
#include "store/jobs/policy_walk.h"
#include "store/store.h"

struct calendar {
    struct request *request;
    struct s3_lifecycle rules;
    bool keeps; /* versions: its lifecycle hides the newest */
    uint64_t looked;
    struct json_writer json;
    struct policy_place place;
};

/* When and how it goes, and by which rule. */
struct end {
    uint64_t ms; /* 0: never */
    const char *how, *by;
};

static struct end end_of(const struct calendar *c,
                         const struct policy_seen *seen,
                         const struct version_end *by)
{
    const struct store_verdict *v = &seen->verdict;
    struct version_end end = *by;

    if (end.by_policy_ms != S3_LIFECYCLE_NEVER &&
        end.by_policy_ms <= end.by_rule_ms) {
        return (struct end){end.by_policy_ms, store_end_text(v->at_end),
                            v->ended_by->name};
    }
    if (end.by_rule_ms == S3_LIFECYCLE_NEVER) {
        return (struct end){.how = "", .by = ""};
    }
    return (struct end){end.by_rule_ms,
                        seen->entry->is_latest && c->keeps ? "hide" : "delete",
                        end.rule->id};
}

static int see(void *arg, const struct policy_seen *seen, struct err *err)
{
    static const char *const kept[] = {"", "hold", "retention"};
    struct calendar *c = arg;
    const struct meta_list_entry *e = seen->entry;
    const struct store_verdict *v = &seen->verdict;
    struct meta_object o = {.attrs = e->attrs, .attrs_len = e->attrs_len};
    struct json_writer line;
    char version[VERSION_ID_TEXT];
    struct version_end by;
    struct end end;
    int rc;

    c->looked++;
    if (e->is_marker ||
        !s3_listed_allowed(c->request, "s3:GetObjectRetention", e->name, &o)) {
        return 0;
    }
    rc = version_end(c->request->store, c->request->bucket, &c->rules, c->keeps,
                     seen, &by, err);
    if (rc != 0) {
        return rc;
    }
    end = end_of(c, seen, &by);
    line = json_write_line(&c->json);
    json_write_text(&line, "key", e->name);
    json_write_text(&line, "version",
                    version_id_shown(e->version, e->id, version));
    json_write_bool(&line, "latest", e->is_latest);
    json_write_u64(&line, "modified_ms", e->modified_ms);
    json_write_u64(&line, "bytes", e->size_bytes);
    json_write_text(&line, "kept", kept[v->kept]);
    json_write_u64(&line, "until_ms", v->until_ms);
    json_write_text(&line, "kept_by",
                    v->kept_by != NULL ? v->kept_by->name : "");
    json_write_u64(&line, "ends_ms", end.ms);
    json_write_text(&line, "at_end", end.how);
    json_write_text(&line, "ended_by", end.by);
    json_write_finish(&line);
    return 0;
}

static bool is_page(void *arg)
{
    return ((struct calendar *)arg)->looked > 0;
}

/* ---- where it goes on ---- */

/* Markers are named only if there are some. */
static void put_next(struct json_writer *w, const struct policy_place *p)
{
    char *text = mem_printf(
        "%" PRIu64 " %zu %" PRIu64 "%s%.0zu %s", p->version, p->newer,
        p->since_ms, p->newer_markers > 0 ? "+" : "", p->newer_markers, p->key);
    char *token = s3_token(text);

    json_write_text(w, "next", token);
    free(token);
    free(text);
}

/* False: a reply was made. */
static bool read_place(struct request *r, struct policy_place *p)
{
    const char *token = request_param(r, "continuation-token");
    char *text = token != NULL ? s3_token_name(token) : NULL;
    int key = 0;

    if (text != NULL) {
        sscanf(text, "%" SCNu64 " %zu %" SCNu64 "%n", &p->version, &p->newer,
               &p->since_ms, &key);
    }
    if (key > 0 && text[key] == '+') {
        char *end;

        p->newer_markers = strtoul(text + key + 1, &end, 10);
        key = (int)(end - text);
    }
    if (key > 0 && text[key] == ' ') {
        p->key = mem_strdup(text + key + 1);
    }
    free(text);
    if (token != NULL && p->key == NULL) {
        return reply_refuse(r, S3_InvalidArgument,
                            "The continuation token provided is incorrect");
    }
    return true;
}

static int walk(struct calendar *c, const struct meta_bucket *bucket,
                uint64_t now_ms, struct err *err)
{
    const struct meta_config *rules = &bucket->config[META_CONFIG_LIFECYCLE];
    struct store_policy *policy = policy_of_bucket(bucket);
    const char *prefix = request_param(c->request, "prefix");
    int rc;

    c->keeps = bucket->config[META_CONFIG_VERSIONING].len > 0;
    if (rules->value != NULL) {
        s3_lifecycle_read(rules->value, rules->len, &c->rules, NULL);
    }
    rc = policy_walk(&(struct policy_walk){.store = c->request->store,
                                           .bucket = bucket->name,
                                           .prefix = prefix ? prefix : "",
                                           .policy = policy,
                                           .now_ms = now_ms,
                                           .place = &c->place,
                                           .stopping = is_page,
                                           .see = see,
                                           .arg = c},
                     err);
    store_policy_free(policy);
    s3_lifecycle_free(&c->rules);
    return rc;
}

void s3_calendar(struct request *r)
{
    struct calendar c = {.request = r};
    struct meta_bucket bucket = {0};
    uint64_t now_ms = meta_clock_ms(r->store->meta);
    struct err err = {{0}};
    int rc;

    if (!read_place(r, &c.place)) {
        return;
    }
    c.json = json_write_start(&r->reply_body);
    json_write_array(&c.json, "versions");
    rc = meta_bucket_get(r->store->meta, r->bucket, &bucket, &err);
    if (rc == 0) {
        rc = walk(&c, &bucket, now_ms, &err);
    }
    if (rc != 0 && (rc != ERR_BUSY || c.looked == 0)) {
        reply_err(r, rc, &err);
    } else {
        json_write_end(&c.json);
        if (rc == ERR_BUSY) {
            put_next(&c.json, &c.place);
        }
        json_write_u64(&c.json, "looked", c.looked);
        json_write_u64(&c.json, "now_ms", now_ms);
        reply_json_finish(r, 200, &c.json);
    }
    free(c.place.key);
    meta_bucket_free(&bucket);
}
