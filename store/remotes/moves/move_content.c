#include "store/remotes/moves/move_content.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "meta/tables/classes/command_away.h"
#include "store/objects/run_copy.h"
#include "store/objects/sse.h"
#include "store/objects/tiering/away.h"
#include "store/store.h"

#define READ_BYTES ((size_t)1 << 20)
#define MD5_BYTES 16

enum side { HERE, THERE, SIDES };

/* A range of a version, and its digest in each store. */
struct range {
    uint64_t offset, bytes;
    uint8_t sum[SIDES][DIGEST_MAX];
};

/* ---- reading ---- */

static int hash_here(const struct move_page *p, const struct meta_object *o,
                     const struct range *r, struct digest *d, struct err *err)
{
    struct store_get get = {
        .store = p->store, .object = o, .offset = r->offset, .left = r->bytes};
    uint8_t key[AEAD_KEY];
    int rc = 0;

    if (sse_kind_of(o->attrs, o->attrs_len) != SSE_NONE) {
        rc = sse_unwrap(p->store, o->attrs, o->attrs_len, NULL, true, key, err);
        get.key = key;
    }
    while (rc == 0 && get.left > 0) {
        struct object_bytes bytes = {0};
        rc = move_job_goes_on(p->job)
                 ? store_get_take(&get, READ_BYTES, &bytes, err)
                 : err_set(err, ERR_CLOSED, "the job was stopped");
        if (rc == 0) {
            digest_update(d, bytes.p, bytes.len);
            object_bytes_free(p->store->objects, &bytes);
        }
    }
    store_get_close(&get);
    mem_wipe(key, sizeof key);
    return rc;
}

static bool keep_pace(void *job, uint64_t bytes)
{
    return move_job_pace(job, bytes, NULL, NULL);
}

struct hashing {
    struct move_job *job;
    struct digest digest;
};

static int hash_some(void *arg, const void *p, size_t len, struct err *err)
{
    struct hashing *h = arg;

    digest_update(&h->digest, p, len);
    return keep_pace(h->job, len)
               ? 0
               : err_set(err, ERR_CLOSED, "the job was stopped");
}

static int hash_both(const struct move_key *k, const struct move_pair *pair,
                     const struct meta_object *o, enum digest_kind kind,
                     struct range *r, struct err *err)
{
    struct hashing there = {.job = k->page->job};
    struct digest here;
    const struct s3_get get = {
        .bucket = k->page->bucket,
        .key = k->name,
        .version = move_source_id(pair->there),
        .offset = r->offset,
        .length = r->bytes < o->size_bytes ? r->bytes : 0,
        .sink = hash_some,
        .arg = &there};
    int rc = 0;

    digest_init(&here, kind);
    digest_init(&there.digest, kind);
    if (r->bytes > 0 || o->size_bytes == 0) {
        rc = s3_client_get_object(k->page->source.client, &get, err);
    }
    if (rc == 0) {
        rc = hash_here(k->page, o, r, &here, err);
    }
    digest_final(&here, r->sum[HERE]);
    digest_final(&there.digest, r->sum[THERE]);
    return rc;
}

static bool differs(const struct range *r)
{
    return memcmp(r->sum[HERE], r->sum[THERE], DIGEST_MAX) != 0;
}

int move_content_compare(const struct move_key *k, const struct move_pair *pair,
                         const struct meta_object *o, bool *same,
                         struct err *err)
{
    struct range all = {.bytes = o->size_bytes};
    int rc = hash_both(k, pair, o, DIGEST_SHA256, &all, err);

    *same = !differs(&all);
    return rc;
}

/* ---- which store is right ---- */

/* Gets the MD5 of each run of @o in both stores. */
static int hash_runs(const struct move_key *k, const struct move_pair *pair,
                     const struct meta_object *o, struct range *runs,
                     struct err *err)
{
    int rc = 0;

    for (uint32_t i = 0; rc == 0 && i < run_count(o); i++) {
        struct meta_part run = {0};
        rc = run_get(k->page->store, o, i, &run, err);
        if (rc == 0 && command_is_away(run.manifest, run.manifest_len)) {
            rc = err_set(err, ERR_LOCKED,
                         "its bytes are in a remote storage class");
        }
        if (rc == 0) {
            runs[i].offset = run.offset;
            runs[i].bytes = run.size_bytes;
            rc = hash_both(k, pair, o, DIGEST_MD5, &runs[i], err);
        }
        meta_part_free(&run);
    }
    return rc;
}

/* Returns true if S3 would give the ETag of @o to the bytes of @side. */
static bool matches_etag(const struct meta_object *o, const struct range *runs,
                         enum side side)
{
    char etag[META_ETAG_MAX + 1];
    uint8_t sum[DIGEST_MAX];
    struct digest d;

    digest_init(&d, DIGEST_MD5);
    for (uint32_t i = 0; i < o->parts; i++) {
        digest_update(&d, runs[i].sum[side], MD5_BYTES);
    }
    digest_final(&d, sum);
    text_hex(o->parts > 0 ? sum : runs[0].sum[side], MD5_BYTES, etag);
    if (o->parts > 0) {
        snprintf(etag + 2 * MD5_BYTES, sizeof etag - 2 * MD5_BYTES, "-%u",
                 o->parts);
    }
    return text_ieq(etag, o->etag);
}

/* Returns true if the ETag of @o is that of parts, but @o was copied whole. Its
 * bytes may then be those of the ETag, although matches_etag cannot see it. */
static bool has_unknown_parts(const struct meta_object *o)
{
    const char *dash = strrchr(o->etag, '-');
    uint64_t parts;

    return o->parts == 0 && dash == o->etag + 2 * MD5_BYTES &&
           text_u64(dash + 1, &parts);
}

/* ---- replacing ---- */

struct repair {
    struct away_fetch fetch;
    struct meta_away source; /* the whole version in the old store */
    bool proven;             /* its bytes match the ETag */
};

/* The reader refuses bytes with another MD5 than they had the first time. */
static int replace_run(struct repair *r, const struct meta_part *run,
                       const struct range *range, struct err *err)
{
    struct meta_away a = r->source;
    struct buf manifest = {0};
    struct meta_part from;
    int rc;

    a.offset = range->offset;
    a.bytes = range->bytes;
    a.has_md5 = true;
    memcpy(a.md5, range->sum[THERE], MD5_BYTES);
    away_plain_manifest(&a, &manifest);
    from = (struct meta_part){.manifest = manifest.data,
                              .manifest_len = manifest.len};
    rc = away_replace_run(&r->fetch, run, &from, r->proven, err);
    buf_free(&manifest);
    return rc;
}

static int replace_runs(struct repair *r, const struct range *runs,
                        struct err *err)
{
    int rc = 0;

    for (uint32_t i = 0; rc == 0 && i < run_count(r->fetch.o); i++) {
        struct meta_part run = {0};
        if (differs(&runs[i]) &&
            (rc = run_get(r->fetch.store, r->fetch.o, i, &run, err)) == 0) {
            rc = run.manifest != NULL
                     ? replace_run(r, &run, &runs[i], err)
                     : err_set(err, ERR_UNSUPPORTED,
                               "its bytes are stored in the catalogue");
        }
        meta_part_free(&run);
    }
    return rc;
}

int move_content_repair(const struct move_key *k, const struct move_pair *pair,
                        const struct move_version *there,
                        const struct meta_object *o, struct err *err)
{
    const struct move_page *p = k->page;
    const struct away_pace pace = {keep_pace, p->job};
    struct repair r = {
        .fetch = {p->store, p->bucket, k->name, o, o->body, &pace}};
    struct range *runs = mem_calloc(run_count(o), sizeof *runs);
    int rc = move_locate(k, pair->there, there, &r.source, err);

    if (rc == 0 && has_unknown_parts(o)) {
        rc = err_set(err, ERR_MISMATCH,
                     "the old store does not tell the sizes of its parts, so "
                     "its ETag does not show which bytes are right");
    }
    if (rc == 0) {
        rc = hash_runs(k, pair, o, runs, err);
    }
    r.proven = matches_etag(o, runs, THERE);
    if (rc == 0 && !r.proven && matches_etag(o, runs, HERE)) {
        rc = err_set(err, ERR_MISMATCH,
                     "those here match the ETag, so the old store's are "
                     "damaged");
    }
    if (rc == 0) {
        rc = replace_runs(&r, runs, err);
    }
    free(runs);
    return rc == ERR_RETAINED
               ? err_set(err, rc,
                         "the version is locked, and its ETag does not show "
                         "which bytes are right")
               : rc;
}
