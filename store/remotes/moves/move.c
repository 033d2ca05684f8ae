#include "store/remotes/moves/move.h"
#include "store/identity/minio_original.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/http_endpoint.h"
#include "client/s3_client.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/moves/command_move.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/replication/meta_link.h"
#include "store/jobs/jobs.h"
#include "store/objects/tiering/away_remote.h"
#include "store/remotes/links/link_remote.h"
#include "store/remotes/moves/move_digest.h"
#include "store/remotes/moves/move_erased.h"
#include "store/remotes/moves/move_page.h"
#include "store/remotes/moves/move_rules.h"
#include "store/store.h"

#define ANSWER_MS 20000 /* that a request waits for a busy old store */

void move_place(const char *bucket, char out[META_AWAY_PLACE_MAX + 1])
{
    snprintf(out, META_AWAY_PLACE_MAX + 1, "move/%s", bucket);
}

int move_away(struct store *store, const char *bucket,
              struct meta_away_count *out, struct err *err)
{
    char place[META_AWAY_PLACE_MAX + 1];

    move_place(bucket, place);
    return meta_away_count(store->meta, place, false, out, err);
}

static int no_move(struct err *err)
{
    return err_set(err, ERR_NOT_FOUND,
                   "the bucket is not being moved in from another store");
}

int move_get(struct store *store, const char *bucket, struct move_state *out,
             struct err *err)
{
    struct buf record = {0};
    int rc =
        meta_record_get(store->meta, bucket, META_RECORD_MOVE, &record, err);

    if (rc == 0 && !move_state_read(record.data, record.len, out)) {
        rc = no_move(err);
    }
    buf_free(&record);
    return rc;
}

/* ---- the old store ---- */

bool move_same_remote(struct store *store, const char *a, const char *b)
{
    struct meta_remote x = {0}, y = {0};
    bool same =
        strcmp(a, b) == 0 || (meta_remote_get(store->meta, a, &x, NULL) == 0 &&
                              meta_remote_get(store->meta, b, &y, NULL) == 0 &&
                              http_endpoint_same(x.url, y.url));

    meta_remote_free(&x);
    meta_remote_free(&y);
    return same;
}

int move_old_copies(struct store *store, const struct meta_erase *e,
                    const char **out, struct err *err)
{
    struct meta_bucket bucket = {0};
    struct buf moved = {0};
    int rc = meta_bucket_get(store->meta, e->bucket, &bucket, err);

    if (rc == 0) {
        rc = meta_record_get(store->meta, e->bucket, META_RECORD_MOVED, &moved,
                             err);
    }
    /* A later bucket of that name tells nothing about the erased one. */
    *out = moved.len > 0                                  ? "not erased"
           : rc != 0 || bucket.created_ms > e->created_ms ? "unknown"
                                                          : "none";
    meta_bucket_free(&bucket);
    buf_free(&moved);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

static int put_buckets(struct s3_client *client, struct json_writer *w,
                       struct err *err)
{
    struct s3_buckets buckets;
    int rc = s3_client_list_buckets(client, &buckets, err);

    if (rc != 0) {
        return rc;
    }
    json_write_array(w, "buckets");
    for (size_t i = 0; i < buckets.count; i++) {
        json_write_object(w, NULL);
        json_write_text(w, "name", buckets.items[i].name);
        json_write_end(w);
    }
    json_write_end(w);
    s3_buckets_free(&buckets);
    return 0;
}

/* Returns the limits of @bucket in an answer of /-/usage, or NULL. Free them.
 */
static char *copy_limits(const char *usage, const char *bucket)
{
    struct json_tree *tree = json_tree_of(usage);
    const struct json_node *item = json_first(json_tree_root(tree), "buckets");
    char *limits;

    while (item != NULL && !json_is_text(item, "bucket", bucket)) {
        item = item->next;
    }
    item = json_at(item, "limits");
    limits = item != NULL ? mem_strndup(item->raw, item->raw_len) : NULL;
    json_tree_free(tree);
    return limits;
}

/* S3 has no quotas, so only the admin APIs of MinIO and Godwit tell them. */
static int get_quota(struct s3_client *client, const char *bucket, char **out,
                     struct err *err)
{
    const char *const pairs[] = {"bucket", bucket, NULL};
    struct remote_bucket there;
    struct buf json = {0};
    int rc = remote_ask_bucket(client, bucket, &there, err);

    if (rc != 0 || there.kind == REMOTE_PLAIN) {
        return rc;
    }
    rc = there.kind == REMOTE_MINIO
             ? s3_client_ask(client, "GET", "/minio/admin/v3/get-bucket-quota",
                             pairs, &json, err)
             : s3_client_ask(client, "GET", "/-/usage", NULL, &json, err);
    if (rc == 0 && json.len > 0) {
        *out = there.kind == REMOTE_MINIO
                   ? mem_strdup((char *)json.data)
                   : copy_limits((char *)json.data, bucket);
    }
    buf_free(&json);
    return rc == ERR_NO_KEY ? ERR_NOT_FOUND : rc;
}

/* A store that ignores an unknown subresource answers with a listing. */
int move_get_document(struct s3_client *client, const char *bucket,
                      const char *setting, char **out, struct err *err)
{
    int rc = s3_client_get_document(client, bucket, setting, out, err);

    if (rc == 0 && strstr(*out, "<ListBucketResult") != NULL &&
        (*out)[0] == '<') {
        (*out)[0] = '\0';
    }
    return rc;
}

/* Under the name minio, a Godwit shows a policy as it was written for MinIO. */
[[nodiscard]] static int ask_meaning(struct s3_client *client,
                                     const char *bucket, bool *of_minio,
                                     struct err *err)
{
    const char *const pairs[] = {"policy", "", nullptr};
    const struct s3_put at = {.bucket = bucket};
    struct http_response response = {};
    struct remote_bucket there = {.kind = REMOTE_PLAIN};
    int rc = remote_ask_bucket(client, bucket, &there, err);

    *of_minio = there.kind == REMOTE_MINIO;
    if (rc != 0 || there.kind != REMOTE_GODWIT) {
        return rc == ERR_UNSUPPORTED ? 0 : rc; /* MinIO has versioning */
    }
    rc = s3_client_call(client, "GET", &at, pairs, &response, err);
    *of_minio =
        http_response_header(&response, MINIO_ORIGINAL_HEADER) != nullptr;
    http_response_free(&response);
    return rc;
}

/* The document is "" if the bucket has none, or its store has no such setting.
 */
static int put_setting(struct s3_client *client, const char *bucket,
                       const char *setting, struct json_writer *w,
                       struct err *err)
{
    bool of_minio = false;
    char *document = NULL;
    int rc = strcmp(setting, "quota") == 0
                 ? get_quota(client, bucket, &document, err)
                 : move_get_document(client, bucket, setting, &document, err);

    if (rc == ERR_NOT_FOUND || rc == ERR_UNSUPPORTED) {
        rc = 0;
    } else if (rc == 0 && strcmp(setting, "policy") == 0) {
        rc = ask_meaning(client, bucket, &of_minio, err);
    }
    if (rc != 0) {
        free(document);
        return rc;
    }
    if (of_minio) {
        json_write_bool(w, "minio", true);
    }
    json_write_text(w, "document", document != NULL ? document : "");
    free(document);
    return 0;
}

/* Only a Godwit has rules. For any other store the document is "". */
static int put_rules(struct s3_client *client, const char *bucket,
                     struct json_writer *w, struct err *err)
{
    const char *const pairs[] = {"bucket", bucket, NULL};
    struct remote_bucket there = {.kind = REMOTE_PLAIN};
    struct buf json = {0};
    int rc = remote_ask_bucket(client, bucket, &there, err);

    if (there.kind == REMOTE_GODWIT) {
        rc = s3_client_ask(client, "GET", "/-/policy", pairs, &json, err);
    } else if (move_source_refuses(rc)) {
        rc = 0;
    }
    if (rc == 0) {
        json_write_text(w, "document", json.len > 0 ? (char *)json.data : "");
    }
    buf_free(&json);
    return rc;
}

int move_get_remote(struct store *store, const char *name,
                    struct meta_remote *out, struct err *err)
{
    int rc = meta_remote_get(store->meta, name, out, err);

    return rc == ERR_NOT_FOUND
               ? err_set(err, rc,
                         "there is no remote \"%.64s\"; see godwit remote",
                         name)
               : rc;
}

/* The move's own transfers may be what keeps the old store busy, so this asks
 * again for a while. The client pauses in between. */
static int ask(struct s3_client *client, const char *bucket,
               const char *setting, struct json_writer *w, struct err *err)
{
    uint64_t end_ms = clock_mono_ms() + ANSWER_MS;
    int rc;

    do {
        if (bucket == NULL) {
            rc = put_buckets(client, w, err);
        } else if (strcmp(setting, "rules") == 0) {
            rc = put_rules(client, bucket, w, err);
        } else {
            rc = put_setting(client, bucket, setting, w, err);
        }
    } while (rc == ERR_BUSY && clock_mono_ms() < end_ms);
    return rc;
}

/* A new client would list all buckets to check who answers, so this borrows the
 * server's own. Return it with away_client_put. */
static int borrow_client(struct store *store, const char *remote,
                         struct s3_client **out, struct err *err)
{
    struct meta_remote r = {0};
    int rc = move_get_remote(store, remote, &r, err);

    meta_remote_free(&r);
    if (rc != 0) {
        return rc;
    }
    return away_client_get(store, remote, out, err);
}

int move_ask_remote(struct store *store, const char *remote, const char *bucket,
                    const char *setting, struct json_writer *w, struct err *err)
{
    struct s3_client *client = NULL;
    int rc = borrow_client(store, remote, &client, err);

    if (rc == 0 && ask(client, bucket, setting, w, err) != 0) {
        rc = err_wrap(err, ERR_PRECONDITION, "%s", remote);
    }
    away_client_put(store, client);
    return rc;
}

int move_ask_godwit(struct store *store, const char *remote, const char *path,
                    const char *const *pairs, struct json_writer *w,
                    struct err *err)
{
    struct s3_client *client = NULL;
    struct buf json = {0};
    int rc = borrow_client(store, remote, &client, err);

    if (rc == 0 && s3_client_ask(client, "GET", path, pairs, &json, err) != 0) {
        rc = err_wrap(err, ERR_PRECONDITION, "%s", remote);
    }
    if (rc == 0) {
        json_write_text(w, "document", json.len > 0 ? (char *)json.data : "");
    }
    buf_free(&json);
    away_client_put(store, client);
    return rc;
}

bool move_is_from_minio(struct store *store, const char *remote,
                        const char *bucket)
{
    struct remote_bucket there = {.kind = REMOTE_PLAIN};
    struct s3_client *client = NULL;
    struct err unknown = {{0}};

    if (borrow_client(store, remote, &client, &unknown) == 0) {
        (void)remote_ask_bucket(client, bucket, &there, &unknown);
    }
    away_client_put(store, client);
    return there.kind == REMOTE_MINIO;
}

/* ---- requests ---- */

const char *const move_verbs[MOVE_VERBS] = {"start", "switch",   "prove",
                                            "end",   "catch-up", "cutover"};

struct asked {
    const struct move_request *request;
    uint64_t away; /* bytes */
    bool empty;    /* the bucket has no version */
    uint64_t first_erasure;
    char url[META_REMOTE_URL_MAX + 1]; /* of the remote */
    uint64_t settings[MOVE_SETTINGS];
    uint64_t rules; /* their digest, if they have just been copied; or 0 */
};

static int apply_request(const struct asked *a, struct move_state *s,
                         struct err *err)
{
    const struct move_request *r = a->request;

    if (r->verb == MOVE_DO_SWITCH || r->verb == MOVE_DO_END) {
        return move_state_order(s,
                                r->verb == MOVE_DO_END ? MOVE_END : MOVE_SWITCH,
                                r->force, a->away, err);
    }
    if (s->order == MOVE_ENDING) {
        return err_set(err, ERR_PRECONDITION,
                       "the bucket's move is already ending");
    }
    if (r->verb == MOVE_DO_CATCH_UP) {
        return move_state_order(s, MOVE_CATCH_UP, false, a->away, err);
    }
    if (r->verb == MOVE_DO_CUT_OVER) {
        return move_state_cut_over(s, clock_real_ms(), err);
    }
    if (r->verb == MOVE_DO_START) {
        if (r->force) { /* the settings were copied again */
            memcpy(s->settings, a->settings, sizeof s->settings);
        }
        s->all_buckets = s->all_buckets || r->all_buckets;
        s->pass.due_ms = 0;
        s->rate = r->sets_rate ? r->rate : s->rate;
        s->copies_rules = s->copies_rules || r->copies_rules;
        s->no_events = true;
        /* Each start looks at these again, and names what is still left out. */
        move_lines_remove(s->left_out, MOVE_OF_GODWIT);
        move_lines_merge(s->left_out, r->left_out != NULL ? r->left_out : "");
        return 0;
    }
    if (r->bytes && a->away > 0) {
        return err_set(err, ERR_PRECONDITION,
                       "--bytes cannot be used until all data has been fetched "
                       "from the old store");
    }
    /* A proof that reads all bytes takes long, so asking again joins it. */
    if (!(r->bytes && s->proof_bytes && s->proof.done_ms == 0)) {
        move_walk_restart(&s->proof);
    }
    s->proof.due_ms = 0;
    s->proof.trouble[0] = '\0';
    s->proof_bytes = r->bytes;
    s->conflicts_accepted = r->force;
    return 0;
}

static int change(void *arg, const struct buf *old, struct buf *out,
                  struct err *err)
{
    const struct asked *a = arg;
    const struct move_request *r = a->request;
    struct move_state s;
    int rc;

    if (!move_state_read(old->data, old->len, &s)) {
        if (r->verb != MOVE_DO_START) {
            return no_move(err);
        }
        snprintf(s.remote, sizeof s.remote, "%s", r->remote);
        s.started_ms = clock_real_ms();
        s.mirrors = a->empty;
        memcpy(s.start_url, a->url, sizeof s.start_url);
        s.first_erasure = a->first_erasure;
        memcpy(s.settings, a->settings, sizeof s.settings);
        s.rules = MOVE_SETTING_ABSENT;
        s.keeps_setters = true;
        move_walk_restart(&s.pass);
    }
    if (a->rules != MOVE_SETTING_UNKNOWN) {
        s.rules = a->rules;
    }
    rc = strcmp(s.remote, r->remote) != 0
             ? err_set(err, ERR_PRECONDITION,
                       "the bucket is already being moved in from %s", s.remote)
             : apply_request(a, &s, err);
    if (rc == 0) {
        move_state_write(&s, out);
    }
    return rc;
}

static int set_moved(void *arg, const struct buf *old, struct buf *out,
                     struct err *err)
{
    const struct asked *a = arg;
    bool with_rules = a->request->copies_rules ||
                      (old->len > 0 && old->data[0] == META_MOVED_WITH_RULES);

    (void)err;
    buf_char(out, with_rules ? META_MOVED_WITH_RULES : META_MOVED);
    return 0;
}

/* The command line copies the rules right before these requests. */
static bool follows_copy_of_rules(struct store *store,
                                  const struct move_request *r)
{
    struct move_state s;

    if (r->verb == MOVE_DO_START && r->copies_rules) {
        return true;
    }
    return (r->verb == MOVE_DO_START || r->verb == MOVE_DO_CATCH_UP ||
            r->verb == MOVE_DO_SWITCH) &&
           move_get(store, r->bucket, &s, &(struct err){{0}}) == 0 &&
           s.copies_rules && s.switched_ms == 0;
}

/* Sets a->rules if both stores are seen to have the same. */
static void compare_rules(struct store *store, struct asked *a)
{
    const struct move_request *r = a->request;
    struct meta_bucket bucket = {0};
    struct s3_client *client = NULL;
    struct err unread = {{0}};
    uint64_t there = MOVE_SETTING_ABSENT;

    if (meta_bucket_get(store->meta, r->bucket, &bucket, &unread) != 0) {
        return;
    }
    if (move_rules_digest(&bucket) != MOVE_SETTING_ABSENT &&
        borrow_client(store, r->remote, &client, &unread) == 0) {
        (void)move_rules_ask(client, r->bucket, &there, NULL, &unread);
    }
    if (there == move_rules_digest(&bucket)) {
        a->rules = there;
    }
    away_client_put(store, client);
    meta_bucket_free(&bucket);
}

static int prepare_start(struct store *store, struct asked *a, struct err *err)
{
    const struct move_request *r = a->request;
    const struct meta_record_change moved = {.bucket = r->bucket,
                                             .kind = META_RECORD_MOVED,
                                             .change = set_moved,
                                             .arg = a};
    struct meta_remote remote = {0};
    struct s3_client *client = NULL;
    struct buf unused = {0};
    struct json_writer w = json_write_start(&unused);
    /* The bucket must be in the old store too. */
    int rc =
        move_ask_remote(store, r->remote, r->bucket, "versioning", &w, err);

    buf_free(&unused);
    if (rc == 0) {
        rc = move_get_remote(store, r->remote, &remote, err);
    }
    if (rc == 0) {
        snprintf(a->url, sizeof a->url, "%s", remote.url);
        if (away_client_get(store, r->remote, &client, err) == 0) {
            move_read_settings(client, r->bucket, a->settings, err);
        }
        away_client_put(store, client);
        meta_remote_free(&remote);
        rc =
            move_erasures_first(store->meta, r->bucket, &a->first_erasure, err);
    }
    return rc == 0 ? meta_record_change(store->meta, &moved, err) : rc;
}

int move_request(struct store *store, const struct move_request *r,
                 struct err *err)
{
    struct asked a = {.request = r};
    struct meta_away_count away;
    char note[META_NOTE_MAX + 1];
    const struct meta_record_change c = {.bucket = r->bucket,
                                         .kind = META_RECORD_MOVE,
                                         .change = change,
                                         .arg = &a,
                                         .note = note,
                                         .actor = r->actor};
    int rc = meta_bucket_is_empty(store->meta, r->bucket, &a.empty, err);

    snprintf(note, sizeof note, "move/%.64s/%s%s", r->remote,
             move_verbs[r->verb], r->force ? "/force" : "");
    if (rc == 0 && r->verb == MOVE_DO_START) {
        rc = prepare_start(store, &a, err);
    }
    if (rc == 0 && follows_copy_of_rules(store, r)) {
        compare_rules(store, &a);
    }
    if (rc == 0) {
        rc = move_away(store, r->bucket, &away, err);
    }
    if (rc == 0) {
        a.away = away.bytes;
        rc = meta_record_change(store->meta, &c, err);
    }
    if (rc == 0) {
        job_wake(jobs_find(store->jobs, r->verb == MOVE_DO_PROVE
                                            ? move_proof_job.name
                                            : move_names_job.name));
    }
    return rc;
}
