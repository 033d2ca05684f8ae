#include "store/remotes/moves/move_small.h"

#include <errno.h>
#include <semaphore.h>
#include <string.h>

#include "base/check.h"
#include "base/list.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "object/object_space.h"
#include "store/jobs/jobs.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/store_put.h"
#include "store/store.h"

#define BYTES_MAX ((uint64_t)64 << 10)
#define VERSIONS_MIN 500 /* a smaller bucket has no time to gain */
#define MD5_BYTES 16

/* The operator limits or stops transfers through the job that fetches bytes. */
static bool may_fetch(const struct move_page *p)
{
    struct job_progress status;

    job_look(jobs_find(p->store->jobs, move_bytes_job.name), &status);
    return p->state->rate == 0 && status.state != JOB_PAUSED;
}

bool move_small_suits(const struct move_page *p,
                      const struct s3_versions *listed)
{
    uint64_t seen = p->state->pass.tally.count[MOVE_VERSIONS] + listed->count;
    size_t small = 0;

    if (p->is_proof || p->source.kind != REMOTE_MINIO || !may_fetch(p)) {
        return false;
    }
    for (size_t i = 0; i < listed->count; i++) {
        small += listed->items[i].size <= BYTES_MAX;
    }
    return (seen >= VERSIONS_MIN || p->copies_small) &&
           2 * small >= listed->count;
}

/* ---- reading ---- */

/* Replaces the listed facts of the version, but for its tags. */
static int take_headers(void *version, const struct s3_info *info,
                        struct err *err)
{
    struct move_version *v = version;
    const struct http_response *r = &info->response;
    struct move_facts facts = {.tags = v->facts.tags};

    if (info->size != v->size_bytes ||
        info->time_ms / 1000 != v->modified_ms / 1000) {
        return err_set(err, ERR_PRECONDITION, "the object was replaced");
    }
    for (size_t i = 0; i < r->header_count; i++) {
        move_facts_add(&facts, r->headers[i].name, r->headers[i].value);
    }
    v->facts.tags = (struct buf){0};
    move_facts_free(&v->facts);
    v->facts = facts;
    return move_facts_finish(&v->facts, err);
}

static bool has_md5(const struct buf *bytes, const uint8_t md5[MD5_BYTES])
{
    uint8_t sum[DIGEST_MAX];
    struct digest d;

    digest_init(&d, DIGEST_MD5);
    digest_update(&d, bytes->data, bytes->len);
    digest_final(&d, sum);
    return memcmp(sum, md5, MD5_BYTES) == 0;
}

static bool download(const struct move_source *s,
                     const struct s3_version *there, struct move_version *out)
{
    const struct s3_get get = {.bucket = s->bucket,
                               .key = there->key,
                               .version = move_source_id(there),
                               .begin = take_headers,
                               .arg = out,
                               .into = &out->bytes};
    uint8_t md5[MD5_BYTES];
    struct err err = {{0}};

    if (there->size == 0 || there->size > BYTES_MAX ||
        !move_source_is_listed(there) ||
        !text_unhex(there->etag, strlen(there->etag), md5, sizeof md5)) {
        return false;
    }
    if (move_source_describe(s, there, true, out, &err) != 0 ||
        out->facts.encrypted || out->facts.had_system_tags) {
        return false;
    }
    return s3_client_get_object(s->client, &get, &err) == 0 &&
           has_md5(&out->bytes, md5);
}

int move_small_describe(const struct move_source *s,
                        const struct s3_version *there,
                        struct move_version *out, struct err *err)
{
    CHECK(s->kind == REMOTE_MINIO);
    if (download(s, there, out)) {
        return 0;
    }
    /* The job that fetches bytes reports what is wrong with them. */
    move_facts_free(&out->facts);
    buf_free(&out->bytes);
    *out = (struct move_version){0};
    return move_source_describe(s, there, false, out, err);
}

/* ---- writing ---- */

struct commit {
    struct store_put_then then;
    sem_t done;
    int rc;
};

static void on_commit(struct store_put_then *then, int rc)
{
    struct commit *c = LIST_OF(then, struct commit, then);

    c->rc = rc;
    sem_post(&c->done);
}

/* Only this form of the commit lets objects share a chunk. */
static int commit_shared(struct store_put *put, uint64_t bytes,
                         struct meta_content *content, struct err *err)
{
    struct commit c = {.then = {on_commit}};

    CHECK(sem_init(&c.done, 0, 0) == 0);
    CHECK(store_put_commit_then(put, bytes, content, err, &c.then, true));
    while (sem_wait(&c.done) != 0) {
        CHECK(errno == EINTR);
    }
    sem_destroy(&c.done);
    return c.rc;
}

static bool has_room(const struct move_page *p, uint64_t bytes)
{
    struct bucket_rule rule;

    return bucket_rules_get(p->store, p->bucket, &rule, NULL) == 0 &&
           object_space_fits(p->store->objects, rule.policy, rule.realm, bytes);
}

struct store_put *move_small_store(const struct move_key *k,
                                   const struct buf *bytes,
                                   struct meta_content *content)
{
    const struct store_put_how how = {
        .bucket = k->page->bucket,
        .size_bytes = bytes->len,
        .key = bytes->len <= META_INLINE_MAX ? k->name : NULL};
    struct err err = {{0}};
    struct store_put *put;

    if (bytes->len > META_INLINE_MAX && !has_room(k->page, bytes->len)) {
        return NULL;
    }
    put = store_put_open(k->page->store, &how);
    if (store_put_write(put, bytes->data, bytes->len, &err) != 0 ||
        commit_shared(put, bytes->len, content, &err) != 0) {
        store_put_close(put, false);
        return NULL;
    }
    return put;
}
