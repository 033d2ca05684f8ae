/* Compares the bucket of a remote class with the catalogue.
 *
 * The keys of one partition sort like the ids of its rows, so the two lists are
 * merged page by page. Both change meanwhile, so every difference is checked
 * once more before anything follows from it.
 *
 * Each partition keeps its place in the catalogue (store/jobs/walk_place.h).
 * Its @at has the first bytes of the next id. A row that cannot be compared
 * holds up no other, but the comparison fails in the end, and is made again.
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "base/wire.h"
#include "client/s3_client.h"
#include "crypto/digest.h"
#include "meta/meta.h"
#include "meta/tables/classes/away_slice.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/classes/meta_away.h"
#include "meta/tables/objects/meta_manifests.h"
#include "meta/tables/objects/meta_place.h"
#include "store/jobs/job.h"
#include "store/jobs/timekeeper.h"
#include "store/jobs/walk_place.h"
#include "store/objects/sse.h"
#include "store/objects/tiering/away.h"
#include "store/objects/tiering/away_get.h"
#include "store/objects/tiering/away_loss.h"
#include "store/objects/tiering/away_put.h"
#include "store/objects/tiering/away_remote.h"
#include "store/objects/tiering/storage_class.h"
#include "store/remotes/classes/away_sweep.h"
#include "store/store.h"

#define PAGE 1000
#define ID_HEX (2 * META_AWAY_ID)
#define NUMBER_HEX 8
#define STEP_MS 10000 /* then deletions and other classes have their turn */

struct comparison {
    struct store *store;
    struct job *job;
    const struct storage_class *class;
    struct s3_client *client;
    uint64_t old_ms; /* unknown pieces count only if they are older than this */
    uint64_t unknown; /* such pieces that were left alone */
    uint64_t lost;    /* runs that were newly found to be missing */
    uint64_t damaged; /* runs that are known to be damaged, and look whole */
    uint8_t read_id[META_AWAY_ID]; /* of the last of them that was read */

    uint64_t until_ms; /* when the step is over, by job_clock_ms */
    struct err why;    /* of the last row that has failed */

    /* Of one partition: */
    struct walk_place *place;
    char *after; /* the key behind which the listing begins, or NULL */
    struct meta *one;
    char *prefix;
    struct s3_page page;
    size_t at;                     /* in @page, of the next entry */
    bool listed;                   /* a page was read */
    const struct s3_object *piece; /* the present one; NULL: the end */
    uint8_t id[META_AWAY_ID];      /* ... and what its key says */
    uint64_t number;
};

/* ---- the remote's list ---- */

/* Returns false for a key that this store cannot have made. */
static bool parse_key(struct comparison *c, const char *key)
{
    uint8_t n[NUMBER_HEX / 2];

    if (!text_starts(key, c->prefix)) {
        return false;
    }
    key += strlen(c->prefix);
    if (strlen(key) != ID_HEX + 1 + NUMBER_HEX ||
        strspn(key, "0123456789abcdef") != ID_HEX || key[ID_HEX] != '-' ||
        !text_unhex(key, ID_HEX, c->id, sizeof c->id) ||
        !text_unhex(key + ID_HEX + 1, NUMBER_HEX, n, sizeof n)) {
        return false;
    }
    c->number = (uint64_t)n[0] << 24 | (uint64_t)n[1] << 16 |
                (uint64_t)n[2] << 8 | n[3];
    return true;
}

static int next_page(struct comparison *c, struct err *err)
{
    const struct s3_list list = {.bucket = c->class->bucket,
                                 .prefix = c->prefix,
                                 .token = c->page.next,
                                 .after = c->listed ? NULL : c->after};
    struct s3_page page = {0};
    int rc = job_goes_on(c->job)
                 ? s3_client_list_objects(c->client, &list, &page, err)
                 : err_set(err, ERR_CLOSED, "stopping");

    s3_page_free(&c->page);
    c->page = page;
    c->at = 0;
    c->listed = true;
    return rc == ERR_NO_BUCKET ? 0 : rc; /* then everything is missing */
}

static int next_piece(struct comparison *c, struct err *err)
{
    int rc = 0;

    c->piece = NULL;
    while (rc == 0 && c->piece == NULL) {
        if (c->at < c->page.object_count) {
            const struct s3_object *o = &c->page.objects[c->at++];
            c->piece = parse_key(c, o->key) ? o : NULL;
        } else if (c->listed && c->page.next == NULL) {
            break;
        } else {
            rc = next_page(c, err);
        }
    }
    return rc;
}

int away_try_listing(struct store *store, const struct storage_class *c,
                     struct err *err)
{
    const struct s3_list list = {
        .bucket = c->bucket, .prefix = c->prefix, .max_keys = 1};
    struct s3_client *client = NULL;
    struct s3_page page = {0};
    int rc = away_client_get(store, c->remote, &client, err);

    rc = rc == 0 ? s3_client_list_objects(client, &list, &page, err) : rc;
    s3_page_free(&page);
    away_client_put(store, client);
    return rc;
}

/* ---- differences ---- */

static int set_aside(struct comparison *c, const struct err *why)
{
    c->place->counts.failed++;
    c->why = *why;
    return 0;
}

/* A request about one piece has failed with @rc. That ends the step only if the
 * remote fails as a whole. */
static int pass_failure(struct comparison *c, int rc, const struct err *why)
{
    CHECK(rc != 0);
    return away_try_listing(c->store, c->class, &(struct err){{0}}) == 0
               ? set_aside(c, why)
               : rc;
}

/* A row is made before its pieces are uploaded. So a piece that has no row
 * after it was listed will never be used by this catalogue. It is deleted only
 * when an operator asks: this catalogue may be a copy that was started for a
 * test, while the original still needs the piece. */
static int see_unknown(struct comparison *c, struct err *err)
{
    struct meta_away_row *rows = NULL;
    size_t count = 0;
    bool known;
    int rc;

    if (c->piece->time_ms >= c->old_ms) {
        return 0;
    }
    rc = meta_away_rows(c->one, c->class->name, c->id, 1, &rows, &count, err);
    known = count > 0 && memcmp(rows[0].id, c->id, META_AWAY_ID) == 0;
    meta_away_rows_free(rows, count);
    if (rc != 0 || known) {
        return rc;
    }
    if (c->class->checked_ms != 0 || !store_may_send(c->store, NULL)) {
        c->unknown++;
        return 0;
    }
    rc = away_delete_key(c->client, c->class->bucket, c->piece->key, err);
    return rc == 0 || rc == ERR_DENIED ? 0 : pass_failure(c, rc, err);
}

/* Goes through the remote's list up to the id @next of the next row, or to its
 * end if that is NULL. */
static int pass_unknown(struct comparison *c, const uint8_t *next,
                        struct err *err)
{
    int rc = 0;

    while (rc == 0 && c->piece != NULL &&
           (next == NULL || memcmp(c->id, next, META_AWAY_ID) < 0)) {
        rc = see_unknown(c, err);
        rc = rc == 0 ? next_piece(c, err) : rc;
    }
    return rc;
}

/* Asks for each piece by its name, and sets *@whole if all are there. */
static int ask_for(const struct comparison *c, const struct meta_away *a,
                   bool *whole, struct err *err)
{
    int rc = 0;

    *whole = true;
    for (uint64_t i = 0; i < away_pieces(a) && *whole; i++) {
        char *key = away_piece_key(a, i);
        struct s3_info info;
        rc = s3_client_head_object(c->client, a->bucket, key, &info, err);
        *whole =
            rc == 0 && info.size == sse_sealed_bytes(away_piece_bytes(a, i));
        if (rc == 0) {
            s3_info_free(&info);
        }
        free(key);
    }
    return rc == ERR_NO_KEY ? 0 : rc;
}

/* Goes through the remote's list up to the last piece of @row. */
static int compare_row(struct comparison *c, const struct meta_away_row *row,
                       struct err *err)
{
    struct meta_away a;
    uint64_t good = 0;
    bool whole, missing = row->loss == META_AWAY_MISSING;
    int rc;

    if (!command_away_decode(row->manifest, row->manifest_len, &a)) {
        err_set(err, ERR_CORRUPT, "a manifest is damaged");
        return set_aside(c, err);
    }
    rc = pass_unknown(c, row->id, err);
    while (rc == 0 && c->piece != NULL &&
           memcmp(c->id, row->id, META_AWAY_ID) == 0) {
        if (c->number < away_pieces(&a)) {
            good += c->piece->size ==
                    sse_sealed_bytes(away_piece_bytes(&a, c->number));
        }
        rc = next_piece(c, err);
    }
    whole = good == away_pieces(&a);
    c->damaged += whole && row->loss == META_AWAY_DAMAGED;
    if (rc != 0 || row->state != META_AWAY_USED ||
        row->loss == META_AWAY_DAMAGED || whole != missing) {
        return rc;
    }
    rc = ask_for(c, &a, &whole, err);
    if (rc != 0) {
        return pass_failure(c, rc, err);
    }
    if (whole != missing) {
        return 0;
    }
    c->lost += !whole;
    return away_loss_set(c->store, &a,
                         whole ? META_AWAY_INTACT : META_AWAY_MISSING, err);
}

static int compare_partition(struct comparison *c, struct err *err)
{
    uint8_t from[META_AWAY_ID] = {0};
    char hex[2 * sizeof c->place->at + 1];
    size_t count = PAGE + 1;
    int rc;

    store_u64(from, c->place->at);
    if (c->place->at != 0) {
        c->after = mem_printf("%s%s", c->prefix,
                              text_hex(from, sizeof c->place->at, hex));
    }
    rc = next_piece(c, err);

    /* The row after a page is where the next one begins. */
    while (rc == 0 && count > PAGE) {
        struct meta_away_row *rows = NULL;
        count = 0;
        rc = meta_away_rows(c->one, c->class->name, from, PAGE + 1, &rows,
                            &count, err);
        for (size_t i = 0; i < count && i < PAGE && rc == 0; i++) {
            rc = compare_row(c, &rows[i], err);
            job_did(c->job, 1);
        }
        if (count > PAGE) {
            memcpy(from, rows[PAGE].id, sizeof from);
        }
        meta_away_rows_free(rows, count);
        if (rc == 0 && count > PAGE && job_clock_ms() >= c->until_ms) {
            c->place->at = load_u64(from);
            /* The next listing begins behind the pieces before that row. */
            return pass_unknown(c, from, err);
        }
    }
    rc = rc == 0 ? pass_unknown(c, NULL, err) : rc;
    c->place->has_ended = rc == 0;
    return rc;
}

/* ---- damaged bytes ---- */

static bool goes_on(void *job, uint64_t bytes)
{
    (void)bytes;
    return job_goes_on(job);
}

/* Whatever fails here leaves the bytes recorded as damaged. */
static bool read_if_damaged(void *arg, const void *manifest, size_t len)
{
    struct comparison *c = arg;
    const struct away_pace pace = {goes_on, c->job};
    enum meta_away_loss loss;
    struct err err = {{0}};
    struct meta_away a;
    int rc;

    if (!command_away_decode(manifest, len, &a) || !a.sealed ||
        memcmp(a.id, c->read_id, sizeof a.id) == 0 ||
        strcmp(a.place, c->class->name) != 0 ||
        away_loss_get(c->store, &a, &loss, NULL) != 0 ||
        loss != META_AWAY_DAMAGED) {
        return job_goes_on(c->job);
    }
    /* One good slice says nothing about the others. */
    away_slice_widen(&a);
    memcpy(c->read_id, a.id, sizeof a.id);
    rc = away_get_check(c->store, &a, 0, a.bytes, &pace, &err);
    rc = rc == 0 ? away_loss_set(c->store, &a, META_AWAY_INTACT, &err) : rc;
    if (rc != 0 && rc != ERR_CORRUPT && rc != ERR_CLOSED) {
        log_line(LOG_WARN, "could not check damaged data at a remote", "class",
                 a.place, "err", err.text, NULL);
    }
    return job_goes_on(c->job);
}

/* ---- steps ---- */

static struct walk_site site_of(const struct comparison *c, size_t number,
                                unsigned partition)
{
    return (struct walk_site){meta_partition(c->store->meta, partition), "",
                              (enum walk_name)(WALK_FIRST_CLASS + number)};
}

_Static_assert(WALK_FIRST_CLASS + META_CLASSES_MAX <= UINT8_MAX,
               "each class has a place");

/* The place counts the damaged runs as found. */
static int step_in(struct comparison *c, unsigned partition,
                   struct walk_place *place, struct err *err)
{
    int rc;

    c->one = meta_partition(c->store->meta, partition);
    c->place = place;
    c->prefix = away_prefix(c->class, partition);
    c->listed = false;
    c->damaged = c->at = 0;
    rc = compare_partition(c, err);
    place->counts.found += c->damaged;
    s3_page_free(&c->page);
    c->page = (struct s3_page){0};
    free(c->prefix);
    free(c->after);
    c->after = NULL;
    return rc;
}

static int conclude(struct comparison *c, const struct walk_counts *all,
                    struct err *err)
{
    /* Only the manifests have the data keys. */
    int rc = all->found > 0
                 ? meta_scan_manifests(c->store->meta, read_if_damaged, c, err)
                 : 0;

    if (rc == 0 && all->failed > 0) {
        return err_set(err, ERR_UNAVAILABLE,
                       "%llu objects or parts could not be compared%s%s",
                       (unsigned long long)all->failed,
                       c->why.text[0] != '\0' ? ": " : "", c->why.text);
    }
    return rc;
}

static int take_step(struct comparison *c, size_t number, bool *has_ended,
                     struct err *err)
{
    const char *name = c->class->name;
    uint64_t tag = crc64nvme(c->class->checked_ms, name, strlen(name));
    unsigned count = meta_partitions(c->store->meta);
    struct walk_place *places = mem_calloc(count, sizeof *places);
    struct walk_counts all = {0};
    unsigned opened = 0;
    int rc = 0;

    for (*has_ended = true; opened < count && rc == 0 && *has_ended;) {
        const struct walk_site site = site_of(c, number, opened);
        struct walk_place *p = &places[opened];
        rc = walk_place_open(&site, tag, p, err);
        if (rc == 0 && !p->has_ended) {
            rc = step_in(c, opened, p, err);
        }
        all.found += p->counts.found;
        all.failed += p->counts.failed;
        *has_ended = rc == 0 && p->has_ended;
        opened++;
    }
    for (unsigned i = 0; i < opened; i++) {
        const struct walk_site site = site_of(c, number, i);
        if (rc == 0) {
            rc = *has_ended ? walk_place_remove(&site, &places[i], err)
                            : walk_place_save(&site, &places[i], err);
        }
        walk_place_free(&places[i]);
    }
    free(places);
    return rc == 0 && *has_ended ? conclude(c, &all, err) : rc;
}

int away_compare(struct store *store, struct job *job,
                 const struct storage_class *c, size_t number, bool *has_ended,
                 struct err *err)
{
    uint64_t age_ms = larger_u64(c->keep_ms, store->options->orphan_age_ms);
    uint64_t now_ms = timekeeper_now_ms(store);
    /* Without a place to keep, each step would begin at the first id. */
    bool pauses = !job_is_requested(job);
    struct comparison k = {
        .store = store,
        .job = job,
        .class = c,
        .old_ms = now_ms > age_ms ? now_ms - age_ms : 0,
        .until_ms = pauses ? job_clock_ms() + STEP_MS : UINT64_MAX};
    int rc = away_client_get(store, c->remote, &k.client, err);

    job_begin(job, 0, "comparing %s with its remote", c->name);
    if (rc == 0) {
        rc = take_step(&k, number, has_ended, err);
    }
    away_client_put(store, k.client);
    if (k.unknown > 0) {
        log_errf(LOG_WARN,
                 "a remote store has data that is not in the catalogue",
                 "class %s: %llu unknown objects; run godwit class check to "
                 "delete them",
                 c->name, (unsigned long long)k.unknown);
    }
    if (k.lost > 0) {
        log_errf(LOG_ERROR, "a remote has lost data",
                 "class %s: %llu objects or parts are missing; run godwit "
                 "explain --lost s3://BUCKET to list them",
                 c->name, (unsigned long long)k.lost);
    }
    return rc;
}
