#include "store/remotes/moves/move_count.h"

#include "base/json/json_tree.h"
#include "base/text.h"
#include "store/remotes/moves/move_source.h"

#define HIDDEN "MinIO does not list an object a/b while an object a exists"

struct count {
    uint64_t keys, bytes;
    uint64_t time_ms; /* by MinIO's clock; 0 if it has not counted the bucket */
};

static int parse_count(const struct json_node *json, const char *bucket,
                       struct count *out, struct err *err)
{
    const struct json_node *usage =
        json_tree_member(json_at(json, "bucketsUsageInfo"), bucket);
    const char *time = json_text_or(json, "lastUpdate", "");

    if (time[0] == '\0') {
        return err_set(err, ERR_UNSUPPORTED,
                       "the answer is no report of usage");
    }
    if (usage != NULL) {
        out->keys = json_u64_or(usage, "objectsCount", 0);
        out->bytes = json_u64_or(usage, "size", 0);
        text_parse_rfc3339(time, &out->time_ms); /* in MinIO's own zone */
    }
    return 0;
}

static int ask_count(const struct move_source *s, struct json_tree **usage,
                     struct count *out, struct err *err)
{
    struct buf json = {0};
    int rc = 0;

    if (*usage == NULL) {
        rc = s3_client_ask(s->client, "GET", "/minio/admin/v3/datausageinfo",
                           NULL, &json, err);
        *usage = json_tree_of(rc == 0 ? (char *)json.data : NULL);
        buf_free(&json);
    }
    if (rc != 0) {
        return rc;
    }
    return parse_count(json_tree_root(*usage), s->bucket, out, err);
}

uint64_t move_count_bytes(const struct move_source *s)
{
    struct json_tree *usage = NULL;
    struct count c = {0};

    if (s->kind == REMOTE_MINIO) {
        (void)ask_count(s, &usage, &c, &(struct err){{0}});
    }
    json_tree_free(usage);
    return c.bytes;
}

static bool agrees(const struct count *c, const struct move_tally *walk)
{
    return c->keys == walk->count[MOVE_KEYS] && c->time_ms >= walk->newest_ms;
}

static bool is_counted(const struct move_source *s,
                       const struct move_tally *walk)
{
    return s->kind == REMOTE_MINIO && walk->count[MOVE_KEYS] > 0;
}

bool move_count_is_late(const struct move_source *s,
                        const struct move_tally *walk, uint64_t *counted_ms)
{
    struct json_tree *usage = NULL;
    struct count c = {0};
    bool has_count = is_counted(s, walk) &&
                     ask_count(s, &usage, &c, &(struct err){{0}}) == 0;

    json_tree_free(usage);
    *counted_ms = c.time_ms;
    return has_count && !agrees(&c, walk);
}

static void judge_count(const struct count *c, bool is_proof,
                        const struct move_tally *walk, struct move_tally *t)
{
    uint64_t listed = walk->count[MOVE_KEYS];
    char time[TEXT_TIME_MAX];

    text_iso8601(c->time_ms, time);
    if (c->keys > listed && (is_proof || c->time_ms >= walk->newest_ms)) {
        t->count[MOVE_MISSING] += is_proof ? c->keys - listed : 0;
        move_lines_add(t->problems,
                       "MinIO counted %llu objects at %s, but lists %llu. The "
                       "others were deleted since, or are hidden: " HIDDEN ".",
                       (unsigned long long)c->keys, time,
                       (unsigned long long)listed);
    } else if (is_proof && !agrees(c, walk)) {
        t->count[MOVE_FAILED]++;
        move_lines_add(t->problems,
                       "MinIO has not yet counted the latest objects, so "
                       "hidden ones cannot be ruled out; prove again later.");
    } else if (is_proof) {
        move_lines_add(t->notes,
                       "MinIO's own count of %llu objects at %s agrees with "
                       "its listing.",
                       (unsigned long long)listed, time);
    }
}

void move_count_check(const struct move_source *s, struct json_tree **usage,
                      bool is_proof, const struct move_tally *walk,
                      struct move_tally *t)
{
    struct count c = {0};
    struct err err = {{0}};
    int rc;

    if (is_proof && s->kind == REMOTE_PLAIN) {
        move_lines_add(t->notes,
                       "Not known: objects that are in neither of the old "
                       "store's listings. It gives no count of its own.");
    }
    if (!is_counted(s, walk)) {
        return;
    }
    rc = ask_count(s, usage, &c, &err);
    if (rc == 0) {
        judge_count(&c, is_proof, walk, t);
    } else if (is_proof && move_source_refuses(rc)) {
        move_lines_add(t->notes,
                       "Not known: hidden objects. " HIDDEN
                       ", and its own count is not available: %.200s",
                       err.text);
    } else if (is_proof) {
        move_tally_problem(t, MOVE_FAILED, "MinIO's count", err.text);
    }
}
