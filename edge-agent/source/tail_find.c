#include "edge-agent/source/tail_find.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/number.h"
#include "edge-agent/source/lines.h"

/* A program may write to a rotated file for so long until it reopens its log,
 * and logrotate may take so long to copy one. */
#define LATE_NS ((uint64_t)60 * 1000000000)
#define HEADING_LINES_MAX 2 /* that differ from the one before them */

struct search {
    struct tail *tail;
    const struct log_file *next; /* it ends the gap; it may be closed */
    struct tail_place place;
    uint64_t gap_start_ns, gap_end_ns, until_ns;
    uint64_t named_ns; /* of the open file, which may just have been renamed */
    struct log_facts log; /* the facts that all files share */
    bool with_marks, passes_gap, wants_all;
    struct tail_found found;
    uint64_t order; /* of that file, among those with its verdict */
    size_t lost;
    /* Of the alike files after the open one: the first to be finished, and the
     * earliest birth of any other. */
    struct log_file first;
    uint64_t second_ns;
    bool met_copy, met_inode, doubts;
    bool met_place;  /* The open file, or its copy, is still beside the log. */
    bool met_usual;  /* A file since the place has one of the log's names. */
    bool has_parted; /* The live file only looks as if it had the place. */
};

/* ---- facts ---- */

/* A copy is made after the place was written, or while it was. Another log with
 * the same lines began together with this one, or is still being written. */
static bool may_be_copy(const struct search *s, const struct log_file *f)
{
    const struct tail_place *at = &s->tail->at;
    bool is_young = f->born_ns == 0 || f->born_ns >= at->changed_ns ||
                    (f->born_ns + LATE_NS >= at->changed_ns &&
                     f->born_ns > at->born_ns + LATE_NS);

    return is_young && (f->gzip != nullptr || f->changed_ns <= s->gap_end_ns);
}

/* Other files cause doubt only if the place's file shows that the rotation
 * gives unknown names. Once that file is gone, only a likeness does. */
static bool is_suspect(const struct search *s, const struct candidate *c)
{
    if (c->is_dated_alike) {
        return true;
    }
    if (s->met_usual) {
        return false;
    }
    return c->kind >= NAME_RENUMBERED || c->is_alike ||
           (s->met_place && c->may_follow);
}

static void gather_times(const struct search *s, const struct log_file *f,
                         struct log_facts *is)
{
    const struct tail *t = s->tail;
    const struct account *account = lines_account(t->lines);
    uint64_t born_ns = f->born_ns, ns = f->changed_ns;
    uint64_t since_ns = t->at.changed_ns;
    bool is_next = s->next->fd >= 0 && f->inode == s->next->inode;
    bool is_after = f->size > 0 && ns > s->gap_start_ns && !is_next;

    if (is->unreadable && since_ns == 0) {
        since_ns = t->started_ns;
    }
    /* Files that are compressed in one go may get the same time. */
    is->later = ns + (is->reading && !is->unreadable) > since_ns;
    is->stale = ns + LATE_NS < since_ns;
    is->same_time = f->gzip != NULL || ns == t->file.changed_ns;
    is->was_there = ns < t->unrotated_ns;
    is->named_before = f->named_ns < s->named_ns;
    is->same_birth = f->inode == t->at.inode && born_ns == t->at.born_ns;
    is->newborn =
        account->is_recovering && born_ns > account->previous_ms * 1000000;
    is->original = t->left.born_ns != 0 && t->left.born_ns < born_ns &&
                   born_ns < t->at.born_ns;
    if (born_ns != 0 && is->reading && t->file.gzip == NULL) {
        is->elder = born_ns + LATE_NS < t->at.born_ns;
        is->overlaps = born_ns + LATE_NS < s->gap_start_ns;
    }
    is->follows = !is->named_before &&
                  (born_ns == 0 ||
                   born_ns >= (is->reading ? t->at.born_ns : s->gap_start_ns));
    is->in_gap = is_after && ns <= s->gap_end_ns;
    is->near_gap =
        is_after && born_ns <= s->gap_end_ns &&
        (s->next->fd < 0 ||
         ns <= smaller_u64(s->next->changed_ns, s->gap_end_ns + LATE_NS));
    is->beyond = ns > s->until_ns;
    /* A file is compressed after the next one has begun. */
    if ((f->gzip != nullptr || (is->opaque && !is->reading)) && !is->named &&
        (is->infixed || is->renumbered || is->alike)) {
        is->in_gap = is->near_gap = is_after && !is->beyond;
    }
}

/* Returns the facts that need no read. */
static struct log_facts describe(const struct search *s,
                                 const struct candidate *c)
{
    const struct tail *t = s->tail;
    const struct log_file *f = &c->file;
    struct log_facts is = s->log;

    is.live = c->name == NULL;
    is.named = is.live || c->kind >= NAME_SERIES ||
               (c->is_denied && f->inode == t->at.inode && f->born_ns != 0 &&
                f->born_ns == t->at.born_ns);
    is.infixed = c->kind == NAME_INFIXED || c->kind == NAME_SERIES;
    is.renumbered = c->kind == NAME_RENUMBERED;
    is.alike = c->is_alike && !is.named;
    is.suspect = !is.named && is_suspect(s, c);
    is.heir = !is.named && c->kind != NAME_NEIGHBOUR &&
              (is.infixed || may_be_copy(s, f));
    is.same_inode =
        is.reading ? tail_has_open_inode(t, f) : f->inode == t->at.inode;
    is.same_size = f->size == t->at.offset;
    is.empty = f->size == 0;
    is.large = f->size >= TAIL_CHECK_BYTES;
    is.packed = f->gzip != NULL || t->file.gzip != NULL;
    is.unreadable = c->is_denied || c->is_opaque;
    is.opaque = c->is_opaque;
    is.own_time = c->has_own_time;
    gather_times(s, f, &is);
    return is;
}

static void compare_with_old(const struct tail *t, const struct log_file *f,
                             struct log_facts *is)
{
    bool may_be_previous =
        f->gzip != NULL
            ? t->left.offset >= TAIL_CHECK_BYTES && f->size > t->left.offset
            : f->inode == t->left.inode;

    is->old = old_files_have(&t->old, f, OLD_EXACTLY);
    if (!is->old && (is->later || is->went_back)) {
        is->like_old = old_files_have(&t->old, f, OLD_BY_CONTENT);
        is->previous = may_be_previous && tail_place_is_in(&t->left, f);
        is->twin = is->reading && log_file_is_copy(f, &t->file);
        is->same_head = is->reading && log_file_shares_head(&t->file, f);
    }
}

/* Adds the facts of the content. Those that take long, because a file must be
 * decoded or compared with the marks, are left out where no row needs them. */
static struct trail_match read_content(const struct search *s,
                                       const struct log_file *f,
                                       struct log_facts *is)
{
    const struct tail *t = s->tail;
    bool has_log_name = is->named || is->infixed;
    bool follows_cut =
        is->reading && t->cut_inode != 0 && f->inode != t->cut_inode;
    struct trail_match m = {0};

    if (is->unreadable) {
        is->old = old_files_have(&t->old, f, OLD_BY_TIME);
        return m;
    }
    if (!has_log_name && !is->same_inode && !is->in_gap && !is->near_gap &&
        !(is->heir && (!is->reading || follows_cut))) {
        return m;
    }
    if (!is->live) {
        compare_with_old(t, f, is);
    }
    if (f->gzip == NULL ||
        (!is->old && (!is->reading || follows_cut || !is->named))) {
        is->has_place = !(s->has_parted && f->inode == s->next->inode) &&
                        tail_place_is_in(&s->place, f);
    }
    follows_cut &= is->has_place && !is->at_start;
    if (!is->old && ((has_log_name && s->with_marks) ||
                     ((has_log_name || is->heir) && follows_cut))) {
        tail_trail_sync(t->trail);
        m = tail_trail_match(t->trail, t->at.marks, f);
        is->marked = s->with_marks && m.different > HEADING_LINES_MAX;
        is->all_marked = s->with_marks && m.marks > 0 && m.offset == f->size;
        is->shortened = m.is_short;
        is->longer_copy = follows_cut && m.offset == t->at.offset &&
                          m.different > HEADING_LINES_MAX;
    }
    return m;
}

/* A log has one file at a time, which lasts from its birth until it is last
 * written or renamed. So files that overlap belong to two logs, as do all whose
 * births are not known. */
static void note_alike(struct search *s, const struct log_file *f)
{
    struct log_file other = *f;

    if (f->named_ns <= s->tail->at.born_ns || f->inode == s->first.inode) {
        return;
    }
    if (f->named_ns < s->first.named_ns) {
        other = s->first;
        s->first = *f;
    }
    s->second_ns = smaller_u64(s->second_ns, other.born_ns);
    s->log.one_series =
        s->first.born_ns >= s->named_ns && s->second_ns >= s->first.named_ns;
}

/* A log that begins again may repeat the bytes before the place, such as its
 * heading. Returns true if @f has other lines after them than the log.
 */
static bool goes_on_differently(const struct search *s,
                                const struct log_file *f)
{
    struct tail_place end = {.offset = f->size};

    return f->size > s->place.offset &&
           !old_files_have(&s->tail->old, f, OLD_BY_CONTENT) &&
           tail_place_is_in(&s->place, s->next) &&
           tail_place_is_in(&s->place, f) &&
           tail_place_read_check(f, end.offset, &end.check) &&
           !tail_place_is_in(&end, s->next);
}

static bool is_new_log(const struct search *s)
{
    const struct tail_place *at = &s->tail->at;

    return s->next->inode != at->inode ||
           (at->born_ns != 0 && s->next->born_ns != at->born_ns);
}

/* Gathers the facts of the log that only its other files show. */
static void survey(void *arg, struct candidate *c)
{
    struct search *s = arg;
    struct tail *t = s->tail;
    struct log_facts is = describe(s, c);
    bool has_log_name = is.named || is.infixed;
    bool may_be_rotated = has_log_name || (is.heir && c->file.gzip != nullptr);
    bool is_copy = may_be_rotated && is.reading && is.same_time &&
                   !is.unreadable && log_file_is_copy(&c->file, &t->file);
    bool is_same = is.same_inode && (is.reading || c->is_denied);

    if (is_same || (is_copy && !s->met_inode)) {
        snprintf(t->model, sizeof t->model, "%s", c->name);
    }
    if (c->is_alike && !is_same && !is.packed) {
        note_alike(s, &c->file);
    }
    s->met_inode |= is_same;
    s->met_place |= is_same || is_copy;
    s->has_parted |= !is.reading && is.later && !is.unreadable &&
                     (is.named || (may_be_rotated && is_new_log(s))) &&
                     goes_on_differently(s, &c->file);
    s->log.vanished &= !is_copy && !(has_log_name && is.same_inode);
    s->met_usual |= is.named && c->file.changed_ns >= t->at.changed_ns;
}

static struct search begin(struct tail *t, const struct log_file *live,
                           const struct log_file *next)
{
    const struct account *account = lines_account(t->lines);
    uint64_t born_ns = next->fd >= 0 ? next->born_ns : UINT64_MAX;
    struct log_file now = t->file;
    bool reading = t->file.fd >= 0;
    struct search s = {
        .tail = t,
        .next = next,
        .place = t->at,
        /* The search is repeated at each poll until the log goes on. */
        .wants_all =
            live->fd >= 0 && (live->size > 0 || (!reading && !t->released)),
        .named_ns = reading && log_file_stat(&now) ? now.named_ns : 0,
        .first = {.named_ns = UINT64_MAX, .born_ns = UINT64_MAX},
        .second_ns = UINT64_MAX,
        .gap_start_ns = larger_u64(t->at.changed_ns, t->unrotated_ns),
        /* A log that was truncated has no new birth to show when it began. */
        .gap_end_ns = born_ns > t->at.born_ns ? born_ns : next->changed_ns,
        .until_ns = next->inode == live->inode ? UINT64_MAX : next->changed_ns,
        .log = {.reading = reading,
                .vanished = reading,
                .released = t->released,
                .at_start = t->at.offset == 0,
                .truncated = !reading && live->inode == t->at.inode,
                .went_back =
                    live->fd >= 0 && live->changed_ns < t->at.changed_ns,
                .sudden =
                    account->is_recovering && account_was_sudden(account)},
        .found = {.file.fd = -1, .verdict = LOG_SKIP}};

    /* Until a line is complete, the beginning of that line is the place. */
    if (reading && t->at.offset == 0) {
        s.place.offset = tail_place_check_len(t->file.size);
        (void)tail_place_read_check(&t->file, s.place.offset, &s.place.check);
    }
    return s;
}

/* ---- verdicts ---- */

static int rank_of(enum log_verdict verdict)
{
    return verdict == LOG_REPLACES ? LOG_NEXT : (int)verdict;
}

/* The subtractions wrap around, which puts a file from before the place, or
 * from after a step back of the clock, behind the others. */
static uint64_t order_in(const struct search *s, enum log_verdict verdict,
                         const struct candidate *c, uint64_t marks)
{
    uint64_t ns = c->file.changed_ns;

    if (verdict == LOG_MARKED) {
        return ~marks;
    }
    if (verdict == LOG_COPIED || verdict == LOG_ADOPTED) {
        return ns >= s->gap_start_ns ? ns - s->gap_start_ns : ~ns;
    }
    return c->name == NULL
               ? UINT64_MAX
               : smaller_u64(ns - s->tail->at.changed_ns, UINT64_MAX - 1);
}

/* Waiting for the right to read a file would hold up all later lines. */
static void pass(struct search *s, const struct log_rule *rule,
                 const struct candidate *c)
{
    struct tail *t = s->tail;
    /* A log that was empty or missing when the agent stopped has no place. */
    const bool has_gap =
        t->at.changed_ns != 0 || lines_account(t->lines)->previous_ms != 0;

    if (rule->verdict == LOG_DOUBTFUL && has_gap && !s->doubts) {
        s->doubts = true;
        log_line(LOG_WARN,
                 "a file with an unknown name may hold rotated lines, and is "
                 "not read",
                 "path", t->path, "file", c->name, "rule", rule->name, NULL);
    }
    if (rule->verdict == LOG_LOST || rule->verdict == LOG_LOCKED_COPY) {
        old_files_add(&t->old, &c->file);
        s->lost += rule->verdict == LOG_LOST;
    }
}

static void consider(void *arg, struct candidate *c)
{
    struct search *s = arg;
    struct log_facts is = describe(s, c);
    struct trail_match match = read_content(s, &c->file, &is);
    const struct log_rule *rule = log_rules_decide(&is);
    uint64_t order = order_in(s, rule->verdict, c, match.marks);
    int rank = rank_of(rule->verdict), best = rank_of(s->found.verdict);

    s->found.has_denied |= rule->verdict == LOG_LOST && c->is_denied;
    if (rule->verdict == LOG_LOCKED_COPY) {
        s->log.truncated = false;
        s->met_copy = true;
    }
    if (s->passes_gap) {
        pass(s, rule, c);
    } else if (rank < LOG_SKIP &&
               (rank != best ? rank < best : order < s->order)) {
        CHECK(!is.unreadable);
        if ((rule->verdict <= LOG_COPIED || rule->verdict == LOG_ADOPTED) &&
            !is.live) {
            snprintf(s->tail->model, sizeof s->tail->model, "%s", c->name);
        }
        log_file_close(&s->found.file);
        s->found.file = c->file;
        s->found.verdict = rule->verdict;
        s->found.match = match;
        s->order = order;
        c->file.fd = -1;
    }
}

static bool visit(struct search *s, void (*fn)(void *, struct candidate *))
{
    const struct tail *t = s->tail;
    struct rotated_visitor v = {fn, s, t->model, t->at.inode, s->wants_all};

    return rotated_each(t->path, &v);
}

/* The survey classifies names by the model, which it may also find. */
static void survey_all(struct search *s)
{
    const struct search before = *s;
    char model[sizeof s->tail->model];

    strcpy(model, s->tail->model);
    visit(s, survey);
    if (strcmp(model, s->tail->model) != 0) {
        *s = before;
        visit(s, survey);
    }
}

struct tail_found tail_find(struct tail *t, const struct log_file *live,
                            bool with_marks)
{
    struct search s = begin(t, live, live);
    struct candidate own = {.file = *live};

    s.with_marks = with_marks;
    survey_all(&s);
    own.file.fd = fcntl(live->fd, F_DUPFD_CLOEXEC, 0);
    if (own.file.fd >= 0) {
        consider(&s, &own);
        log_file_close(&own.file);
    }
    if (s.found.verdict != LOG_UNCHANGED) {
        visit(&s, consider);
    }
    s.found.has_vanished = s.log.vanished;
    return s.found;
}

size_t tail_pass_gap(struct tail *t, const struct log_file *live,
                     const struct log_file *next)
{
    struct search s = begin(t, live, next);

    s.passes_gap = s.wants_all = true;
    survey_all(&s);
    if (!visit(&s, consider) && !s.log.reading && !s.log.at_start) {
        s.doubts = true;
        log_line(
            LOG_WARN,
            "cannot list a followed file's folder; rotated lines may be lost",
            "path", t->path, NULL);
    }
    if (s.doubts) {
        account_doubt(lines_account(t->lines));
    }
    if (s.found.has_denied) {
        log_line(LOG_WARN, "cannot open a rotated file; check its rights",
                 "path", t->path, NULL);
    }
    /* The known rest of the place's file is counted already. */
    return s.lost -
           (s.lost > 0 && !s.log.reading && t->unread > 0 && !s.met_copy);
}

static void look_in(void *arg, struct candidate *c)
{
    const struct tail_place **missing = arg;

    if (*missing != NULL && tail_place_is_in(*missing, &c->file)) {
        *missing = NULL;
    }
}

bool tail_has_place(const struct tail *t, const struct tail_place *place)
{
    struct candidate live = {.file = log_file_open(t->path)};

    look_in(&place, &live);
    log_file_close(&live.file);
    if (place != NULL) {
        rotated_each(t->path, &(struct rotated_visitor){look_in, &place, "",
                                                        place->inode, true});
    }
    return place == NULL;
}
