#include "meta/tables/events/meta_event.h"

#include <stdlib.h>
#include <string.h>

#include "base/decimal.h"
#include "base/mem.h"
#include "meta/command/revision.h"
#include "meta/meta_core.h"
#include "meta/read/meta_internal.h"

static void target_row(sqlite3_stmt *s, void *row)
{
    struct meta_event_target *t = row;

    READ_ROW(s, TO(t->name), TO(t->url), TO(t->secret), TO(t->created_ms),
             TO(t->room), TO(t->waiting), TO(t->sent), TO(t->lost),
             TO(t->sent_ms), TO(t->trouble), TO(t->trouble_ms),
             TO_UNLESS_NULL(t->users), TO(t->held), TO(t->refused),
             TO(t->retrying));
}

static void target_drop(void *row)
{
    struct meta_event_target *t = row;

    mem_wipe(t->secret, strlen(t->secret));
    free(t->secret);
    free(t->url);
    free(t->users);
    free(t->trouble);
}

void meta_event_targets_free(struct meta_event_target *list, size_t count)
{
    ROWS_FREE(list, count, target_drop);
}

struct revision meta_event_target_revision(const struct meta_event_target *t)
{
    return t == nullptr ? REVISION_OF({}, {}, {})
                        : REVISION_OF(bytes_of(t->url), bytes_of(t->secret),
                                      bytes_of(DECIMAL(t->room)));
}

static void event_row(sqlite3_stmt *s, void *row)
{
    struct meta_event *e = row;

    READ_ROW(s, TO(e->number), TO_SIZED(e->content, e->len));
}

static void event_drop(void *row)
{
    free(((struct meta_event *)row)->content);
}

void meta_events_free(struct meta_event *list, size_t count)
{
    ROWS_FREE(list, count, event_drop);
}

static int targets_of(struct meta *one, struct meta_event_target **out,
                      size_t *count, struct err *err)
{
    struct query q = meta_query(
        one, err,
        SQL("SELECT name, url, secret, created, room, waiting, sent, lost,"
            " sent_at, trouble, trouble_since,"
            " (SELECT users FROM event_users WHERE target = name),"
            " (SELECT sum(waiting) FROM event_hold WHERE target = name),"
            " (SELECT count(*) FROM event_refused"
            " WHERE target = name AND retry = 0),"
            " (SELECT count(*) FROM event_refused"
            " WHERE target = name AND retry = 1)"
            " FROM event_target ORDER BY name"));

    return QUERY_ROWS(q, target_row, target_drop, out, count);
}

/* What another partition has of the target. */
static void add_up(struct meta_event_target *t,
                   const struct meta_event_target *other)
{
    t->waiting += other->waiting;
    t->held += other->held;
    t->refused += other->refused;
    t->retrying += other->retrying;
    t->sent += other->sent;
    t->lost += other->lost;
    t->sent_ms = other->sent_ms > t->sent_ms ? other->sent_ms : t->sent_ms;
    if (t->trouble[0] == '\0' && other->trouble[0] != '\0') {
        free(t->trouble);
        t->trouble = mem_strdup(other->trouble);
        t->trouble_ms = other->trouble_ms;
    }
}

int meta_event_targets(struct meta *m, struct meta_event_target **out,
                       size_t *count, struct err *err)
{
    int rc = targets_of(meta_first(m), out, count, err);

    for (unsigned i = 1; rc == 0 && i < meta_partitions(m); i++) {
        struct meta_event_target *list;
        size_t n = 0, at = 0;
        rc = targets_of(meta_partition(m, i), &list, &n, err);
        for (size_t j = 0; j < n; j++) { /* both in order */
            while (at < *count && strcmp((*out)[at].name, list[j].name) < 0) {
                at++;
            }
            if (at < *count && strcmp((*out)[at].name, list[j].name) == 0) {
                add_up(&(*out)[at], &list[j]);
            }
        }
        meta_event_targets_free(list, n);
    }
    if (rc != 0) {
        meta_event_targets_free(*out, *count);
        *out = NULL;
        *count = 0;
    }
    return rc;
}

int meta_events(struct meta *m, const char *target, size_t max,
                struct meta_event **out, size_t *count, struct err *err)
{
    struct query q =
        meta_query(m, err,
                   SQL("SELECT number, content FROM event WHERE target = ?1"
                       " ORDER BY number LIMIT ?2",
                       STRING(target), U64(max)));

    return QUERY_ROWS(q, event_row, event_drop, out, count);
}

int meta_refused_events(struct meta *m, const char *target, uint64_t from,
                        size_t max,
                        void (*fn)(void *arg,
                                   const struct meta_refused_event *e),
                        void *arg, struct err *err)
{
    struct query q =
        meta_query(m, err,
                   SQL("SELECT number, content, time, reason FROM event_refused"
                       " WHERE target = ?1 AND retry = 0 AND number >= ?2"
                       " ORDER BY number LIMIT ?3",
                       STRING(target), U64(from), U64(max)));

    while (query_next(&q)) {
        struct meta_refused_event e = {
            .time_ms = column_u64(q.row, 2),
            .reason = (const char *)sqlite3_column_text(q.row, 3)};
        event_row(q.row, &e.event);
        fn(arg, &e);
        event_drop(&e.event);
    }
    return query_close(&q);
}

static void hold_row(sqlite3_stmt *s, void *row)
{
    struct meta_event_hold *h = row;

    READ_ROW(s, TO(h->bucket), TO(h->releasing));
}

int meta_event_holds(struct meta *m, const char *target,
                     struct meta_event_hold **out, size_t *count,
                     struct err *err)
{
    struct query q = meta_query(
        m, err,
        SQL("SELECT bucket, releasing FROM event_hold WHERE target = ?1"
            " ORDER BY bucket",
            STRING(target)));

    return QUERY_ROWS(q, hold_row, NULL, out, count);
}

void meta_on_events(struct meta *m, void (*fn)(void *arg), void *arg)
{
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        struct meta *one = meta_partition(m, i);
        meta_watch_set(one, &one->on_events, fn, arg);
    }
}
