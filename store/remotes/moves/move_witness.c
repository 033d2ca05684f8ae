#include "store/remotes/moves/move_witness.h"

#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "client/s3_trial.h"
#include "store/keys/remote.h"
#include "store/store.h"

#define SAMPLE_PAGE 1000
#define SAMPLES 32 /* that are spread over that page */

struct search {
    const struct move_page *page;
    char witness[META_KEY_MAX + 1]; /* or "" */
    unsigned gone;
};

/* Returns true if @key has a copy here, and gives its size and time. */
static bool read_copy(const struct move_page *p, const char *key,
                      uint64_t *size_bytes, uint64_t *time_ms)
{
    struct meta_object o = {0};
    bool has =
        key[0] != '\0' && strlen(key) <= META_KEY_MAX &&
        meta_object_get(p->store->meta, p->bucket, key, false, &o, NULL) == 0 &&
        o.is_moved;

    *size_bytes = o.size_bytes;
    *time_ms = o.modified_ms;
    meta_object_free(&o);
    return has;
}

static bool is_unchanged(const struct move_page *p, const char *key,
                         uint64_t size_bytes, uint64_t time_ms)
{
    uint64_t copy_bytes = 0, copy_ms = 0;

    return read_copy(p, key, &copy_bytes, &copy_ms) &&
           size_bytes == copy_bytes && time_ms / 1000 <= copy_ms / 1000;
}

static int ask_for(struct search *s, const char *key, struct err *err)
{
    const struct move_page *p = s->page;
    struct s3_info info;
    int rc;

    if (s->witness[0] != '\0' ||
        !read_copy(p, key, &(uint64_t){0}, &(uint64_t){0})) {
        return 0;
    }
    rc = s3_client_head_object(p->source.client, p->bucket, key, &info, err);
    if (rc != 0) {
        s->gone += rc == ERR_NO_KEY;
        return move_source_refuses(rc) ? 0 : rc;
    }
    if (is_unchanged(p, key, info.size, info.time_ms)) {
        strcpy(s->witness, key);
    }
    s3_info_free(&info);
    return 0;
}

/* Asks for the key @likely, and then for samples of the copies. */
static int search(struct search *s, const char *likely, struct err *err)
{
    const struct meta_list_query q = {s->page->bucket, "", .delimiter = "",
                                      .after = "", .max = SAMPLE_PAGE};
    struct meta_list here = {0};
    int rc = ask_for(s, likely, err);

    if (rc != 0 || s->witness[0] != '\0') {
        return rc;
    }
    rc = meta_list_objects(s->page->store->meta, &q, &here, err);
    for (size_t i = 0; rc == 0 && i < here.count;
         i += here.count / SAMPLES + 1) {
        rc = ask_for(s, here.entries[i].name, err);
    }
    meta_list_free(&here);
    return rc;
}

/* Returns ERR_MISMATCH if the old store may serve a folder. A folder's date
 * moves, but rclone may show the earlier date for minutes. */
static int refuse_folder(const struct move_page *p, struct err *err)
{
    struct remote_marks marks = {{0}};
    /* The date may have moved for the first time just now, as the disk went. */
    int rc = remote_guard_marks_since(p->source.client, p->bucket,
                                      clock_mono_us(), &marks, err);
    bool is_folder = marks.of[MARK_REDATED] != 0;

    if (rc == 0 && !is_folder) {
        rc = s3_trial_rclone(p->source.client, p->source.bucket, &is_folder,
                             err);
    }
    if (rc != 0 || !is_folder) {
        return rc;
    }
    return err_set(err, ERR_MISMATCH,
                   "the old store has none of the copied objects; mount its "
                   "disk, or delete here what was deleted there");
}

int move_witness_find(struct move_page *p, const char *after,
                      const struct s3_versions *listed, struct err *err)
{
    struct remote_marks marks = {{0}};
    struct search s = {.page = p};
    int rc;

    if (p->is_proof || p->source.kind != REMOTE_PLAIN ||
        !move_state_follows_deletions(p->state)) {
        return 0;
    }
    rc = remote_guard_marks(p->source.client, p->bucket, &marks, err);
    p->needs_witness = marks.of[MARK_VERSIONING] != MARK_OF(true);
    if (rc != 0 || !p->needs_witness || move_why_keep(p) != NULL) {
        return rc;
    }
    for (size_t i = 0; i < listed->count; i++) {
        const struct s3_version *v = &listed->items[i];
        if (is_unchanged(p, v->key, v->size, v->time_ms)) {
            strcpy(p->witness, v->key);
            return 0;
        }
    }
    rc = search(&s, after, err);
    strcpy(p->witness, s.witness);
    if (rc != 0 || s.witness[0] != '\0' || s.gone == 0) {
        return rc;
    }
    rc = refuse_folder(p, err);
    p->needs_witness = rc != 0;
    /* A forced switch goes on, and keeps the copies. */
    p->lacks_witness = rc == ERR_MISMATCH && p->state->force;
    return p->lacks_witness ? 0 : rc;
}

int move_witness_confirm(const struct move_page *p, struct err *err)
{
    struct search s = {.page = p};
    int rc;

    CHECK(move_state_follows_deletions(p->state));
    if (!p->needs_witness) {
        return 0;
    }
    rc = search(&s, p->witness, err);
    if (rc != 0 || s.witness[0] != '\0') {
        return rc;
    }
    return refuse_folder(p, err);
}
