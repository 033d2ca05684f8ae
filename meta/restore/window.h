/* window.h: does the source of a recovery cover the moment that was asked for?
 *
 * A source has bases, and after each base the entries that follow it without a
 * gap. If those entries end before the moment, either nothing changed until the
 * moment, or the source has missed changes. Only a later catalogue can tell: it
 * knows when each run of a server began, and which was the run's last change
 * (meta/tables/history/command_timeline.h).
 *
 * A base has the date of its writer's clock, which may have gone back. The
 * database in it shows that, because it has the latest time that the store has
 * reached (meta/tables/registry/apply_clock.c). Nothing shows which of the two
 * readings was wrong. So a moment between them may mean either of two states.
 *
 * Threads: one; the functions without a source or a query are pure.
 */
#ifndef GODWIT_META_RESTORE_WINDOW_H
#define GODWIT_META_RESTORE_WINDOW_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/backup/copy_order.h"
#include "meta/restore/replay.h"

struct buf;
struct err;

/* The longest --gc-delay. If the present clock is further behind than this,
 * every moment that it allows lies before any window. */
#define WINDOW_MAX_MS ((uint64_t)7 * 24 * 60 * 60 * 1000)

/* The later ones are worse. */
enum window_verdict {
    WINDOW_COVERS,
    WINDOW_HAS_GAP,       /* the source has missed changes around the moment */
    WINDOW_MEMBER_LAGGED, /* another member's mirror may cover the moment */
    WINDOW_CLOCK_DIFFERS, /* the source's dates contradict the store's time */
};

/* Returns the date of a base that a clock showing @made_ms takes of a catalogue
 * whose time has reached @latest_ms. No change in the base is later. */
uint64_t window_date_of(uint64_t made_ms, uint64_t latest_ms);
/* Returns true if @date_ms is so far ahead that it can only be wrong. */
bool window_is_void(uint64_t date_ms, uint64_t now_ms);

enum base_fit {
    BASE_FITS,
    /* It may be later than the moment. The present clock has reached the later
     * reading, so the base's own is the likelier one to be wrong. */
    BASE_SEEMS_LATER,
    BASE_SEEMS_EARLIER, /* likewise, but the later reading has yet to come */
};
/* Judges a base with the times of window_date_of for the moment @until_ms. */
enum base_fit window_fit_of(uint64_t made_ms, uint64_t latest_ms,
                            uint64_t until_ms, uint64_t now_ms);
/* Like the @source's base, but it passes over those that seem later. It sets
 * *@doubts if it has met one that does not fit. */
int window_take_base(const struct meta_source *source, unsigned partition,
                     uint64_t until_ms, const char *path, uint64_t *made_ms,
                     bool *doubts, struct err *err);

/* What is known of one partition. */
struct window_facts {
    enum replay_end end;
    bool any_passed;  /* a partition has an entry from after the moment */
    bool has_one_log; /* as in struct meta_source */
    bool is_member;   /* the source may lag, and the cluster was founded */
    /* The source's newest state has entries that the result lacks. */
    bool source_goes_on;
    /* The source's next base is known to have no change that the result lacks.
     */
    bool is_continued;
    /* The present catalogue's log shows that the first change which the result
     * lacks is later than the moment. A start can make such a change before it
     * has begun its timeline. */
    bool next_is_later;
    /* A run that began by the moment has made a change that the result lacks,
     * according to the source's newest state, or to the present catalogue. */
    bool source_shows_loss, present_shows_loss;
    /* The server ran so long after the moment that the source was due to have
     * all changes up to it. */
    bool was_overdue;
};
enum window_verdict window_judge(const struct window_facts *f);

/* A state that was made from a source. The arrays have an item for each
 * partition. */
struct window_query {
    const struct meta_source *source;
    uint64_t until_ms;
    bool is_clustered;  /* the state belongs to a cluster */
    bool doubts;        /* from window_take_base */
    uint64_t latest_ms; /* the latest time that the state has reached */
    const enum replay_end *ends;
    const struct copy_reach *reach;
    const uint64_t *next_changes; /* from the source's next_change */
    /* The folders of the source's newest state, and of the present catalogue,
     * which may be missing. */
    const char *newest, *present;
    const struct copy_reach *newest_reach;
};
/* Returns the worst verdict of all partitions. */
enum window_verdict window_find(const struct window_query *q);
/* If *@until_ms is before the beginning of @source, moves it there, and says so
 * in a line of @report. */
void window_admit(const struct meta_source *source, uint64_t *until_ms,
                  struct buf *report);

#endif
