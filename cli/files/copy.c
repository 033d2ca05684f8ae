#include "cli/files/copy.h"

#include <search.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/check.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/special.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/files/move_links.h"
#include "cli/frame/cli.h"
#include "cli/frame/outcome.h"
#include "cli/frame/progress.h"
#include "cli/frame/stores.h"
#include "cli/transfer/download.h"
#include "cli/transfer/unseal.h"
#include "cli/transfer/upload.h"
#include "client/s3_about.h"

/* A batch limits what an interrupted move must copy again. */
#define BATCH_BYTES_MAX ((uint64_t)1 << 30)
#define BATCH_ITEMS_MAX 1000

bool copy_between_stores(const struct copy *c)
{
    return c->direction == COPY_ACROSS && c->from.store != c->to.store;
}

bool copy_within_bucket(const struct copy *c)
{
    return c->direction == COPY_ACROSS &&
           strcmp(c->from.store->endpoint, c->to.store->endpoint) == 0 &&
           strcmp(c->from.bucket, c->to.bucket) == 0;
}

struct objects copy_objects(const struct copy *c,
                            const struct copy_place *place)
{
    return (struct objects){.client = place->store->client,
                            .bucket = place->bucket,
                            .names = c->o->names,
                            .outcome = c->outcome};
}

/* ---- one ---- */

struct upload_options copy_upload_options(const struct copy *c,
                                          unsigned parallel)
{
    return (struct upload_options){
        .client = c->to.store->client,
        .endpoint = c->to.store->endpoint,
        .parallel = parallel,
        .part_bytes = c->o->part_bytes,
        /* rclone empties a file before it writes it, and so would destroy a
         * source that is its own target. It writes parts only once it has them
         * all. */
        .multipart_min = c->naming == NAMING_OPAQUE ? 1 : c->o->multipart_min,
        .content_type = c->o->content_type,
        .headers = c->o->about->headers,
        .header_count = c->o->about->count,
        .no_clobber = !c->o->clobber,
        .honours_condition = target_honours_conditions(c->target),
        .wrote_blindly = &c->target->wrote_blindly,
        .progress = c->progress};
}

static int copy_up(const struct copy *c, struct copy_pair *i, unsigned parallel,
                   struct err *err)
{
    struct upload_options o = copy_upload_options(c, parallel);

    o.etag = c->copied != nullptr ? &i->copy_etag : nullptr;
    return strcmp(i->from, "-") == 0
               ? upload_stream(&o, STDIN_FILENO, c->to.bucket, i->to, err)
               : upload_file(&o, i->from, c->to.bucket, i->to, err);
}

static int refuse_spelling(const struct copy_pair *i, const char *besides,
                           struct err *err)
{
    return err_set(err, ERR_DENIED,
                   "%s: not written: %sthe disk takes this name for that of "
                   "another file, which may differ only in case",
                   i->to, besides);
}

/* A backup may copy millions of such objects, so this is said once. */
static void tell_sealed(void)
{
    static atomic_flag told = ATOMIC_FLAG_INIT;

    if (!atomic_flag_test_and_set(&told)) {
        fputs(
            "note: sealed objects are copied as ciphertext; --identity FILE "
            "decrypts them\n",
            stderr);
    }
}

/* A move compares this time with that of a HEAD, and a listing may have
 * another: rclone lists the end of an upload in parts, but has its start in the
 * headers. A match of --where keeps its time, because a later object may not
 * match. */
void copy_note_headers(void *pair, const struct s3_info *source)
{
    struct copy_pair *i = pair;

    i->is_replaced = i->etag != NULL && strcmp(i->etag, source->etag) != 0;
    if (!i->is_pinned && i->etag != NULL && !i->is_replaced) {
        i->time_ms = source->time_ms;
    }
}

/* The step after a download must know what the file holds, even if the object
 * was replaced after its listing. */
static void adopt_etag(void *pair, const struct s3_info *source)
{
    struct copy_pair *i = pair;

    if (source->etag[0] == '\0') {
        return;
    }
    free(i->etag);
    i->etag = mem_strdup(source->etag);
}

static int copy_down(const struct copy *c, struct copy_pair *i, struct err *err)
{
    bool sealed = false;
    struct download_options o = {
        .client = c->from.store->client,
        .endpoint = c->from.store->endpoint,
        .no_clobber = !c->o->clobber,
        .only_new = i->spelling == SPELLING_ABSENT,
        .is_in_tree = c->root_len > 0,
        .version = c->o->version,
        .etag = i->is_pinned ? i->etag : NULL,
        .on_headers = c->copied != NULL ? adopt_etag : copy_note_headers,
        .arg = i,
        .progress = c->progress,
        .identities = c->o->identities,
        .left_sealed = &sealed};
    bool astray;
    int rc = folder_make_above(c->strays, i->to, c->given_len, &astray, err);

    rc = rc != 0 ? rc : download_file(&o, c->from.bucket, i->from, i->to, err);
    if (rc == 0 && sealed && !c->o->quiet) {
        tell_sealed();
    }
    if (rc == 0 && astray) {
        folder_stray_add(c->strays, i->to);
    }
    return rc == ERR_EXISTS && o.only_new
               ? refuse_spelling(i,
                                 "a file, or the folder of other objects, has "
                                 "got this name meanwhile, or ",
                                 err)
               : rc;
}

static int copy_one(struct copy *c, struct copy_pair *i, unsigned parallel,
                    struct err *err)
{
    int rc = c->direction == COPY_UP     ? copy_up(c, i, parallel, err)
             : c->direction == COPY_DOWN ? copy_down(c, i, err)
                                         : copy_across(c, i, parallel, err);

    if (rc == ERR_NO_BUCKET && c->direction == COPY_ACROSS &&
        c->target->missing) {
        return target_examine(c->target, err);
    }
    return rc != 0 && c->direction != COPY_UP
               ? err_wrap(err, rc, "s3://%s/%s", c->from.bucket, i->from)
               : rc;
}

/* What a dry run does instead of copy_one. */
static int pretend(struct copy *c, const struct copy_pair *i, struct err *err)
{
    struct upload_options o;
    int rc;

    if (c->direction == COPY_DOWN) {
        return !c->o->clobber && access(i->to, F_OK) == 0
                   ? err_set(err, ERR_EXISTS, "%s: already exists", i->to)
                   : 0;
    }
    o = copy_upload_options(c, 1);
    rc = upload_refuse_clobber(&o, c->to.bucket, i->to, err);
    return rc == 0 && c->asks_encryption &&
                   c->target->encryption == TARGET_UNKNOWN
               ? copy_foresee_encryption(c, i, err)
               : rc;
}

/* A special file holds no copy that would allow a move to remove its source.
 * And a key from a listing must not choose one: a pipe would block, and a
 * device might be a disk. */
static int check_special(const struct copy *c, const struct copy_pair *i,
                         struct err *err)
{
    if (c->direction != COPY_DOWN || !c->o->clobber ||
        (i->is_named && !c->o->move) || !special_is(i->to)) {
        return 0;
    }
    return err_set(err, ERR_DENIED,
                   "%s: not written: it " SPECIAL_IS
                   "; only godwit cp of a single object writes there",
                   i->to);
}

/* Returns true for a move whose copies may replace each other, because the
 * target may take two names for one. */
static bool may_collide(const struct copy *c)
{
    return c->o->move &&
           (c->direction == COPY_DOWN || !target_keeps_keys(c->target));
}

/* ERR_EXISTS: it is there, and is not to be replaced. */
static int make_copy(struct copy *c, struct copy_pair *i, unsigned parallel,
                     struct err *err)
{
    int rc;

    if (c->direction == COPY_UP && fs_same_file(c->o->names_file, i->from)) {
        return err_set(err, ERR_DENIED,
                       "%s: not uploaded: it is the identity file that seals "
                       "the names; leave it out with --exclude",
                       i->from);
    }
    if (c->direction == COPY_DOWN && c->o->clobber &&
        ((rc = unseal_check_target_of_all(c->o->identity_files, i->to, err)) !=
             0 ||
         (rc = unseal_check_target(c->o->names_file, i->to, err)) != 0)) {
        return rc;
    }
    /* A move needs no trial of a final slash, because it looks at each name. */
    if (c->o->exact && c->direction != COPY_DOWN &&
        (rc = target_check_key(c->target, i->to, c->o->move ? 0 : i->size,
                               err)) != 0) {
        return rc;
    }
    if ((rc = copy_check_names(c, i, err)) != 0) {
        return rc;
    }
    if (i->spelling == SPELLING_OTHER ||
        (i->spelling == SPELLING_OWN &&
         folder_may_be_stray(c->strays, i->to))) {
        return refuse_spelling(i, "", err);
    }
    if ((rc = check_special(c, i, err)) != 0 ||
        (rc = copy_check_pending(c, i, err)) != 0 ||
        (rc = copy_check_move(c, i, err)) != 0) {
        return rc;
    }
    rc = c->outcome->dry_run ? pretend(c, i, err)
                             : copy_one(c, i, parallel, err);

    if (c->direction == COPY_DOWN) {
        return rc; /* a condition of a GET speaks of the source */
    }
    if (rc == ERR_PRECONDITION && !c->o->clobber) {
        return err_set(err, ERR_EXISTS, "%s: already exists", i->to);
    }
    return rc == ERR_EXISTS ? ERR_IO : rc; /* some other conflict */
}

/* Returns the path, or the object's plain s3:// name. The caller frees it. */
static char *shown_name(const struct copy *c, const struct copy_place *place,
                        const char *name)
{
    char *key, *shown;

    if (place->bucket == NULL) {
        return mem_strdup(name);
    }
    key = objects_plain_key(c->o->names, name);
    shown = mem_printf("s3://%s/%s", place->bucket, key != NULL ? key : name);
    free(key);
    return shown;
}

/* Looks up the files of downloads. Only a cp to a file that the user has named
 * replaces whatever that name leads to. */
static void survey(const struct copy *c, struct copy_pair *items, size_t count)
{
    void *seen = NULL;

    for (size_t n = 0; c->direction == COPY_DOWN && n < count; n++) {
        bool named = c->given_len == strlen(items[n].to);
        if (!named || c->o->move) {
            items[n].spelling =
                folder_spelling(&seen, items[n].to, c->given_len - named);
        }
    }
    tdestroy(seen, free);
}

/* After a survey: makes sure that the download is a file of its own, and stays
 * one after a power cut. */
static int check_arrived(const struct copy_pair *i, struct err *err)
{
    struct folder_file now;

    if (i->spelling != SPELLING_OWN || folder_stat(i->to, &now, NULL) != 0 ||
        !now.regular || now.is_link || now.size != i->arrived->size) {
        return err_set(err, ERR_PRECONDITION,
                       "%s has changed meanwhile, or the disk lists it under "
                       "another spelling",
                       i->to);
    }
    return folder_sync(i->to, err);
}

/* A page of matches may be hours old, and tags change without a new ETag. So
 * this asks again, and updates @now unless that is NULL. Returns ERR_NO_KEY if
 * the source of @i no longer matches. */
static int match_again(const struct copy *c, const struct copy_pair *i,
                       struct copy_pair *now, struct err *err)
{
    struct s3_page page = {0};
    struct objects b;
    int rc;

    if (!i->is_pinned || c->outcome->dry_run) {
        return 0;
    }
    b = copy_objects(c, &c->from);
    b.where = c->o->where;
    rc = objects_match_again(&b, i->from, &page, err);
    if (rc == 0 && now != NULL) {
        free(now->etag);
        now->etag = mem_strdup(page.objects[0].etag);
        now->size = page.objects[0].size;
        now->time_ms = page.objects[0].time_ms;
    }
    s3_page_free(&page);
    /* A policy may allow only certain prefixes. The ETag still protects. */
    return rc == ERR_DENIED ? 0 : rc;
}

/* Returns false, and tells the outcome, if @i is not to be copied after all. */
static bool is_still_selected(const struct copy *c, struct copy_pair *i)
{
    struct err err = {{0}};
    int rc = match_again(c, i, i, &err);
    char *from;

    if (rc == 0) {
        return true;
    }
    from = shown_name(c, &c->from, i->from);
    if (rc == ERR_NO_KEY) {
        outcome_warn(c->outcome, "%s: skipped: %s", from, err.text);
    } else {
        outcome_failed(c->outcome, err_wrap(&err, rc, "%s", from), &err);
    }
    free(from);
    return false;
}

/* Removes the source of a download, or of a copy between buckets. */
static int remove_object(const struct copy *c, struct copy_pair *i,
                         const char *shown, struct err *err)
{
    struct s3_object seen = {
        .key = i->from, .etag = i->etag, .time_ms = i->time_ms};
    int rc = copy_check_distinct(c, i, err);

    if (rc == 0 && c->direction == COPY_DOWN) {
        rc = check_arrived(i, err);
    }
    if (rc == 0) {
        rc = match_again(c, i, NULL, err);
    }
    if (rc == 0) {
        struct objects b = copy_objects(c, &c->from);
        rc = objects_remove_unchanged(&b, &seen, err);
    }
    return rc != 0 ? err_wrap(err, rc, "%s", shown) : 0;
}

/* Removes the source of an upload, or sets *@held if that must wait. */
static int remove_file(const struct copy *c, const struct copy_pair *i,
                       struct move_held file, bool *held, struct err *err)
{
    int rc = 0;

    *held = move_links_hold(c->o->links, file);
    if (!*held) {
        rc = folder_remove(i->from, &file.seen, err);
    }
    if (rc == 0 && c->root_len > 0) {
        folder_prune(i->from, c->root_len);
    }
    return rc;
}

/* Keeps what the source of a failed move leads to, and returns @rc. */
static int fail_pair(const struct copy *c, const struct copy_pair *i, int rc)
{
    if (c->o->move && c->direction == COPY_UP) {
        move_links_fail(c->o->links, i->from);
    }
    return rc;
}

static int remove_source(const struct copy *c, struct copy_pair *i, char *from,
                         char *to, bool *held, struct err *err)
{
    const struct move_held file = {.path = from,
                                   .target = to,
                                   .seen = *i->arrived,
                                   .root_len = c->root_len};
    int rc = c->direction == COPY_UP ? remove_file(c, i, file, held, err)
                                     : remove_object(c, i, from, err);

    return rc != 0 ? err_wrap(err, ERR_IO, "copied, but not removed") : 0;
}

static void forget_arrival(struct copy_pair *i)
{
    free(i->arrived);
    i->arrived = NULL;
}

/* After the copy: compares it, removes the source of a move, and tells the
 * outcome. */
static int finish_pair(const struct copy *c, struct copy_pair *i,
                       struct err *err)
{
    char *from = shown_name(c, &c->from, i->from);
    char *to = shown_name(c, &c->to, i->to);
    bool held = false;
    int rc = 0;

    CHECK((i->arrived != NULL) == (c->o->move && !c->outcome->dry_run));
    if (!c->outcome->dry_run && c->direction != COPY_DOWN &&
        copy_confirm(c, i, err) != 0) {
        rc = fail_pair(c, i, err_wrap(err, ERR_IO, "%s", from));
    } else if (i->arrived != NULL) {
        rc = remove_source(c, i, from, to, &held, err);
    }
    if (rc == 0 && !held) {
        outcome_copied(c->outcome, c->o->move ? "move" : "copy", from, to,
                       i->size_unknown ? NULL : &i->size);
    }
    forget_arrival(i);
    free(from);
    free(to);
    return rc;
}

/* If it leaves @i->arrived set, a look at the copy's name and finish_pair must
 * follow. */
static int start_pair(struct copy *c, struct copy_pair *i, unsigned parallel,
                      struct err *err)
{
    bool real = !c->outcome->dry_run, up = c->direction == COPY_UP;
    struct folder_file file = {.size = 0};
    int rc = c->o->move && up ? folder_stat(i->from, &file, err) : 0;

    rc = rc != 0 ? rc : make_copy(c, i, parallel, err);
    if (rc != 0) {
        return rc == ERR_EXISTS ? rc : fail_pair(c, i, rc);
    }
    if (real && c->copied != NULL) {
        c->copied(c->copied_arg, i);
    }
    if (!real || !c->o->move) {
        return finish_pair(c, i, err);
    }
    if (c->direction == COPY_DOWN &&
        (rc = folder_stat(i->to, &file, err)) != 0) {
        return rc;
    }
    i->arrived = mem_realloc(NULL, sizeof file);
    *i->arrived = file;
    return may_collide(c) ? 0 : finish_pair(c, i, err);
}

/* Finds out whether the store lists a copy that has arrived under its name. */
static int look_at_copy(struct copy *c, struct copy_pair *i, struct err *err)
{
    struct objects b;
    int rc;

    if (i->arrived == NULL || c->direction == COPY_DOWN) {
        return 0;
    }
    b = copy_objects(c, &c->to);
    rc = key_spelling(&b, &c->listed, i->to, i->size, &i->spelling, err);
    if (rc != 0) {
        char *from = shown_name(c, &c->from, i->from);
        i->spelling = SPELLING_OTHER; /* it may be the rival of another copy */
        forget_arrival(i);
        rc = err_wrap(err, ERR_IO, "copied, but not removed: %s", from);
        free(from);
        return fail_pair(c, i, rc);
    }
    return 0;
}

int copy_pair(struct copy *c, struct copy_pair *i, unsigned parallel,
              struct err *err)
{
    int rc;

    survey(c, i, 1);
    rc = start_pair(c, i, parallel, err);
    if (i->arrived == NULL) {
        return rc;
    }
    survey(c, i, 1);
    listed_folders_forget(&c->listed);
    rc = look_at_copy(c, i, err);
    return rc != 0 ? rc : finish_pair(c, i, err);
}

/* ---- many ---- */

void copy_add(struct copy *c, struct copy_pair i)
{
    c->items = array_grow(c->items, c->count, sizeof *c->items);
    c->items[c->count++] = i;
}

static void free_items(struct copy *c)
{
    for (size_t i = 0; i < c->count; i++) {
        free(c->items[i].from);
        free(c->items[i].to);
        free(c->items[i].plain);
        free(c->items[i].etag);
        free(c->items[i].copy_etag);
    }
    free(c->items);
    c->items = NULL;
    c->count = 0;
}

void copy_refuse(const struct copy *c, const char *key, const char *why)
{
    struct err err;

    outcome_failed(c->outcome,
                   err_set(&err, ERR_DENIED, "s3://%s/%s: not copied: %s",
                           c->from.bucket, key, why),
                   &err);
}

/* Large uploads are parallel in themselves and go one at a time, after the
 * small ones. */
static bool is_large(const struct copy *c, const struct copy_pair *i)
{
    return (c->direction == COPY_UP || copy_between_stores(c) ||
            (c->direction == COPY_ACROSS && c->naming == NAMING_OPAQUE)) &&
           i->size >= c->o->multipart_min;
}

/* "a//b" and "a/b" are one file: it gets the bytes of the key that is called
 * so, and else of one of the others. */
static int check_file(struct copy *c, const struct copy_pair *i,
                      struct err *err)
{
    bool taken;
    int rc;

    if (i->plain == NULL) {
        return 0;
    }
    rc = s3_client_head_object(c->from.store->client, c->from.bucket, i->plain,
                               NULL, err);
    if (rc == ERR_NO_KEY) {
        pthread_mutex_lock(&c->mutex);
        taken = !folder_set_add(&c->files, mem_strdup(i->to));
        pthread_mutex_unlock(&c->mutex);
        if (!taken) {
            return 0;
        }
    } else if (rc != 0) {
        return err_wrap(err, rc, "s3://%s/%s", c->from.bucket, i->plain);
    }
    return err_set(err, ERR_EXISTS,
                   "s3://%s/%s: not copied: " COPY_SAME_FILE ", %s",
                   c->from.bucket, i->from, i->to);
}

/* Of many, what is there already is passed over. */
static void copy_item(struct copy *c, struct copy_pair *i, unsigned parallel)
{
    struct err err = {{0}};
    int rc;

    if (!is_still_selected(c, i)) {
        return;
    }
    rc = check_file(c, i, &err);
    if (rc == 0 && c->direction == COPY_DOWN) {
        rc = download_check_inside(i->to, c->root_len, &err);
    }
    if (rc == 0) {
        rc = start_pair(c, i, parallel, &err);
        rc = rc == ERR_EXISTS && !c->o->clobber ? 0 : rc;
    }
    if (rc != 0) {
        outcome_failed(c->outcome, rc, &err);
    }
}

/* Items that are all copied before a move removes any of their sources. */
struct batch {
    struct copy *c;
    struct copy_pair *items;
    size_t count;
};

static struct batch next_batch(struct copy *c, size_t first)
{
    struct batch b = {c, c->items + first, c->count - first};
    uint64_t bytes = 0;

    for (size_t n = 0; may_collide(c) && n < b.count; n++) {
        if (n == BATCH_ITEMS_MAX ||
            (bytes >= BATCH_BYTES_MAX && n >= c->o->parallel)) {
            b.count = n;
        }
        bytes += b.items[n].size;
    }
    return b;
}

static void copy_if_small(void *arg, size_t index)
{
    const struct batch *b = arg;

    if (!is_large(b->c, &b->items[index])) {
        copy_item(b->c, &b->items[index], 1);
    }
}

static void look_at_item(void *arg, size_t index)
{
    const struct batch *b = arg;
    struct err err = {{0}};

    if (look_at_copy(b->c, &b->items[index], &err) != 0) {
        outcome_failed(b->c->outcome, ERR_IO, &err);
    }
}

static void find_rivals(const struct batch *b)
{
    for (size_t stray = 0; stray < b->count; stray++) {
        if (b->items[stray].spelling != SPELLING_OTHER) {
            continue;
        }
        for (size_t n = 0; n < b->count; n++) {
            b->items[n].has_rival |= b->items[n].size == b->items[stray].size;
        }
    }
}

static void finish_item(void *arg, size_t index)
{
    const struct batch *b = arg;
    struct err err = {{0}};

    if (b->items[index].arrived != NULL &&
        finish_pair(b->c, &b->items[index], &err) != 0) {
        outcome_failed(b->c->outcome, ERR_IO, &err);
    }
}

static void copy_batch(struct batch *b)
{
    struct copy *c = b->c;
    unsigned parallel = (unsigned)c->o->parallel;

    survey(c, b->items, b->count);
    /* A dry run prints its lines in order. */
    parallel_each(b->count, c->outcome->dry_run ? 1 : parallel, copy_if_small,
                  b);
    for (size_t n = 0; n < b->count; n++) {
        if (is_large(c, &b->items[n])) {
            copy_item(c, &b->items[n], parallel);
        }
    }
    if (!may_collide(c)) {
        return;
    }
    survey(c, b->items, b->count);
    listed_folders_forget(&c->listed); /* a copy may have hidden one */
    parallel_each(b->count, parallel, look_at_item, b);
    find_rivals(b);
    parallel_each(b->count, parallel, finish_item, b);
}

void copy_all(struct copy *c)
{
    for (size_t first = 0; first < c->count;) {
        struct batch b = next_batch(c, first);

        CHECK(b.count > 0);
        copy_batch(&b);
        first += b.count;
    }
    free_items(c);
}

int copy_init(struct copy *c, struct err *err)
{
    int rc = 0;

    pthread_mutex_init(&c->mutex, NULL);
    pthread_mutex_init(&c->listed.mutex, NULL);
    c->target->client = c->to.store->client;
    c->target->bucket = c->to.bucket;
    c->target->dry_run = c->outcome->dry_run;
    c->target->same_store = c->from.store == c->to.store;
    if (c->direction == COPY_ACROSS ||
        (c->direction == COPY_UP &&
         (c->o->exact || !c->o->clobber || c->outcome->dry_run))) {
        rc = target_examine(c->target, err);
    }
    if (c->direction == COPY_ACROSS) {
        target_read_default(c->target);
        c->asks_encryption = target_needs_asking(c->target);
    }
    if (c->direction == COPY_ACROSS || c->o->move) {
        c->naming = copy_find_naming(c);
    }
    return c->outcome->dry_run ? rc : 0; /* a real copy will tell */
}

void copy_close(struct copy *c)
{
    free_items(c);
    pthread_mutex_destroy(&c->mutex);
    listed_folders_forget(&c->listed);
    pthread_mutex_destroy(&c->listed.mutex);
    progress_free(c->progress);
    tdestroy(c->files, free);
}
