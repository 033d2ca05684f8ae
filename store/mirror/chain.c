#include "store/mirror/chain.h"

#include <stdio.h>

#include "base/err.h"
#include "meta/backup/meta_export.h"
#include "meta/raft/raft_entry.h"

static bool follows_base(const struct chain *c, const struct listed *s)
{
    return s->name.kind == STREAM_JOURNAL &&
           s->name.partition == c->head.name.partition &&
           s->name.sequence > c->head.name.sequence;
}

bool chain_has_journal(const struct chain *c, const struct listed *s,
                       struct stream_head *head)
{
    struct stream_head its;
    bool has = follows_base(c, s) &&
               stream_peek(c->folders, s, &its, NULL) == 0 &&
               its.server == c->head.server && its.era == c->head.era;

    *head = has ? its : *head;
    return has;
}

void chain_bytes(const struct chain *c, uint64_t *base, uint64_t *journals)
{
    const struct listing *all = &c->folders->listing;

    *base = c->base->fragment_bytes;
    *journals = 0;
    for (size_t i = 0; i < all->count; i++) {
        struct stream_head head = c->head;
        if (chain_has_journal(c, &all->items[i], &head)) {
            *journals += all->items[i].fragment_bytes;
        }
    }
}

static bool next_frame(const struct chain *c, struct stream_reader *r,
                       const uint8_t **frame, size_t *len)
{
    bool more = stream_next(r, frame, len);

    if (more && c->progress != NULL) {
        c->progress(c->arg, part_bytes(stream_head_of(r), *len));
    }
    return more && (c->pace == NULL || c->pace(c->arg, *len));
}

/* A journal that cannot be read leaves a gap, which @fn notices. */
static int each_frame(const struct chain *c,
                      int (*fn)(void *arg, struct journal_frame *f,
                                struct err *err),
                      void *arg, struct err *err)
{
    const struct listing *all = &c->folders->listing;
    int rc = 0;

    for (size_t i = 0; i < all->count && rc == 0; i++) {
        struct stream_reader *r = NULL;
        struct journal_frame frame;
        const uint8_t *p;
        size_t len;
        if (follows_base(c, &all->items[i]) &&
            stream_open(c->folders, &all->items[i], &r, NULL) == 0 &&
            stream_head_of(r)->server == c->head.server &&
            stream_head_of(r)->era == c->head.era) {
            while (rc == 0 && next_frame(c, r, &p, &len) &&
                   journal_frame_open(&frame, p, len)) {
                rc = fn(arg, &frame, err);
            }
        }
        stream_reader_free(r);
    }
    return rc;
}

static int add_terms(void *arg, struct journal_frame *f, struct err *err)
{
    struct journal_frame again = *f;
    struct chain *c = arg;
    struct raft_point before = c->last_change;
    struct raft_log_entry e;
    bool fits = journal_terms_add(&c->terms, f);

    (void)err;
    while (fits && journal_frame_next(&again, &e) && e.type != JOURNAL_VOID) {
        c->change = before;
        c->last_change = meta_export_is_change(&e) ? again.at : c->last_change;
        c->last_ms = f->time_ms;
    }
    return 0;
}

void chain_follow(struct chain *c)
{
    c->terms = (struct journal_terms){.last.index = c->head.applied};
    c->last_ms = c->head.made_ms;
    each_frame(c, add_terms, c, NULL);
}

struct copy_reach chain_reach(const struct chain *c)
{
    return (struct copy_reach){c->head.era, c->terms.last.term,
                               c->terms.last.index};
}

/* Reads the first @bytes, which must be there, or all with UINT64_MAX. */
static bool is_intact(const struct chain *c, const struct listed *s,
                      uint64_t bytes)
{
    uint64_t done = 0;
    struct stream_reader *r;
    const uint8_t *p;
    size_t len;
    bool whole;

    if (stream_open(c->folders, s, &r, NULL) != 0) {
        return false;
    }
    stream_check_all(r);
    while (done < bytes && next_frame(c, r, &p, &len)) {
        done += len;
    }
    whole = stream_was_whole(r) && (bytes == UINT64_MAX || done >= bytes);
    stream_reader_free(r);
    return whole;
}

bool chain_is_intact(const struct chain *c)
{
    const struct listing *all = &c->folders->listing;
    bool intact = is_intact(c, c->base, c->head.bytes);

    for (size_t i = 0; i < all->count && intact; i++) {
        const struct listed *s = &all->items[i];
        intact =
            !follows_base(c, s) ||
            (c->open != 0 && s->name.sequence > c->open) ||
            is_intact(c, s,
                      s->name.sequence == c->open ? c->open_bytes : UINT64_MAX);
    }
    return intact;
}

struct giving {
    const struct journal_terms *terms;
    uint64_t last;
    meta_source_fn *fn;
    void *arg;
};

static int give_entries(void *arg, struct journal_frame *f, struct err *err)
{
    struct giving *g = arg;
    struct raft_log_entry e;
    int rc = 0;

    while (rc == 0 && journal_frame_next(f, &e)) {
        if (e.index == g->last + 1 && e.type != JOURNAL_VOID &&
            e.term == journal_term_at(g->terms, e.index)) {
            g->last++;
            if (journal_is_void(g->terms, e.index)) {
                e.type = RAFT_ENTRY_NOTHING;
                e.len = 0;
            }
            rc = g->fn(g->arg, &e, f->time_ms, err);
        }
    }
    return rc;
}

int chain_entries(const struct chain *c, uint64_t after, meta_source_fn *fn,
                  void *arg, struct err *err)
{
    struct giving g = {&c->terms, after, fn, arg};
    int rc = each_frame(c, give_entries, &g, err);

    if (rc == 0 && g.last < c->terms.last.index) {
        rc = err_set(err, ERR_IO,
                     "entry %llu could be read only once: a drive is failing",
                     (unsigned long long)g.last + 1);
    }
    return rc;
}

static int copy_frames(const struct chain *c, struct stream_reader *r,
                       FILE *out, const char *path, struct err *err)
{
    uint64_t written = 0;
    const uint8_t *p;
    size_t len;

    for (; next_frame(c, r, &p, &len); written += len) {
        if (fwrite(p, 1, len, out) != len) {
            return err_errno(err, "%s: write", path);
        }
    }
    if (written != c->head.bytes) {
        return err_set(err, ERR_CORRUPT,
                       "it is damaged on too many drives, after %llu bytes",
                       (unsigned long long)written);
    }
    return fflush(out) == 0 ? 0 : err_errno(err, "%s: write", path);
}

int chain_write_base(const struct chain *c, const char *path, struct err *err)
{
    struct stream_reader *r = NULL;
    FILE *out = NULL;
    int rc = stream_open(c->folders, c->base, &r, err);

    if (rc == 0 && (out = fopen(path, "we")) == NULL) {
        rc = err_errno(err, "%s: open", path);
    }
    if (out != NULL) {
        rc = copy_frames(c, r, out, path, err);
        fclose(out);
    }
    stream_reader_free(r);
    return rc;
}

void chain_close(struct chain *c)
{
    journal_terms_free(&c->terms);
}

int journal_read_end(const struct mirror_folders *f, const struct listed *s,
                     struct journal_end *out, struct err *err)
{
    struct stream_reader *r;
    struct journal_frame frame;
    const uint8_t *p;
    size_t len;
    int rc = stream_open(f, s, &r, err);

    if (rc != 0) {
        return rc;
    }
    *out = (struct journal_end){.head = *stream_head_of(r)};
    stream_check_all(r);
    while (stream_next(r, &p, &len) && journal_frame_open(&frame, p, len)) {
        struct journal_frame ahead = frame;
        struct raft_log_entry e;
        if (journal_frame_next(&ahead, &e) && e.type == JOURNAL_VOID) {
            continue;
        }
        out->has_jump |=
            out->last.index != 0 && frame.at.index > out->last.index;
        out->certain = frame.at;
        while (journal_frame_next(&frame, &e)) {
        }
        out->last = frame.at;
    }
    out->is_whole = stream_was_whole(r);
    stream_reader_free(r);
    return 0;
}
