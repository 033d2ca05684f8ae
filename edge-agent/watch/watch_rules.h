/* watch_rules.h: what each event does to a watched file.
 *
 * A file has one state. The rest of the watch looks at the disk and the spool,
 * names what it has seen as an event, and does what the table in watch_rules.c
 * says. No action deletes an object.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_WATCH_RULES_H
#define GODWIT_EDGE_WATCH_RULES_H

#include <stdbool.h>

enum watched_state {
    WATCHED_NEW,        /* it waits for its turn, or to prove unchanged */
    WATCHED_WRITTEN,    /* a program is still writing it */
    WATCHED_MISSING,    /* a scan is to tell what has become of it */
    WATCHED_NEEDS_ROOM, /* younger files wait behind it */
    WATCHED_NEEDS_LINK, /* even an empty spool has no room for it */
    WATCHED_STUCK,
    WATCHED_OPEN,   /* on its way into the spool, or to the store */
    WATCHED_STORED, /* as it was seen last */
    WATCHED_NONE,   /* it needs no entry in the queue */
    WATCHED_SAME,   /* only in a rule: the state stays */
};

enum watched_event {
    /* A scan or the kernel has shown the file, and it ... */
    FOUND_UNKNOWN,
    FOUND_TAKEN,  /* is in the list of stored originals */
    FOUND_STORED, /* has nothing that a recent object lacks */
    FOUND_ALIKE,  /* has the name, size and time of a recent object's file */
    FOUND_EMPTY,  /* is empty after a power cut */
    FOUND_HIDDEN, /* is stored, and awaits its deletion */
    /* Another program has been at it. */
    FILE_CHANGED,
    FILE_REWRITTEN,   /* and its writer has closed it */
    FILE_GREW,        /* without a close, as far as is known */
    FILE_RENAMED,     /* to this name */
    FILE_OVERWRITTEN, /* so that its complete contents are gone */
    FILE_MISSING,     /* it was complete, or its volume is gone too */
    FILE_GONE,        /* renamed, unfinished, or on an absent volume */
    FILE_REMOVED,     /* it was complete, and its volume is still there */
    FILE_PRUNED,      /* the same, and a newer file of --watch-latest exists */
    /* It has had its turn. */
    TURN_IN_USE,
    TURN_UNSURE, /* nothing tells whether it has a writer */
    TURN_NO_ROOM,
    TURN_NO_WAY, /* no delivery can make room for it */
    TURN_FAILED,
    TURN_SHED,
    TURN_OPENED,
    TURN_BROKEN_OFF,
    TURN_RETRY, /* a flush or free space gives it another */
    TURN_STORED,
    TURN_UNCHANGED,
    TURN_HIDDEN,
    TURN_UNDELETABLE,
    TURN_DELETED,
    WATCHED_EVENTS
};

enum watch_action {
    DO_UNLIST = 1 << 0,   /* from the waiting files (watch_inventory.h) */
    DO_REMEMBER = 1 << 1, /* as a stored original (watch_taken.h) */
    DO_HIDE = 1 << 2,     /* at once, before its object can be forgotten */
    DO_DELETE = 1 << 3,   /* unless it has a writer (watch_file.h) */
    DO_SYNC = 1 << 4,     /* because it may outlast its object */
    DO_DOUBT = 1 << 5,    /* reports a possible loss */
    COUNT_STORED = 1 << 6,
    COUNT_REPEATED = 1 << 7,
    COUNT_SUPERSEDED = 1 << 8,
    COUNT_SHED = 1 << 9,
    COUNT_OVERWRITTEN = 1 << 10,
    COUNT_REMOVED = 1 << 11,
};

/* When the file has its next turn. */
enum watch_turn {
    DUE_AS_BEFORE,
    DUE_FIRST, /* it need not wait for older files to settle */
    DUE_NOW,
    DUE_SETTLED, /* WATCH_STABLE_MS after its last change */
    DUE_LATER,   /* after a pause that comes with the event */
};

struct watch_case {
    enum watched_state state;
    enum watched_event event;
    bool leaves;    /* --watch-leave applies to the file */
    bool is_latest; /* it matches a pattern of --watch-latest */
};

struct watch_outcome {
    enum watched_state state;
    enum watch_turn due;
    unsigned actions;
};

/* An event without a rule changes nothing. */
struct watch_outcome watch_decide(struct watch_case c);

#endif
