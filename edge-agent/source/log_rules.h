/* log_rules.h: decides which file continues a log.
 *
 * tail_find.c gathers the facts of each file beside the log. The first row of
 * one table that fits those facts says what the file is. Of the files that
 * continue the log, the one with the lowest verdict is read.
 *
 * "The place" is the end of what was read (tail_place.h). "The gap" is the time
 * from the last write to the place's file until the next known file began.
 *
 * Threads: any; it is pure.
 */
#ifndef GODWIT_EDGE_LOG_RULES_H
#define GODWIT_EDGE_LOG_RULES_H

#include <stdbool.h>
#include <stdint.h>

struct log_facts {
    /* Of the log. */
    bool reading : 1;   /* the place's file is open, and read to its end */
    bool vanished : 1;  /* that file has no rotated name, and no copy has */
    bool released : 1;  /* it was deleted, read to its end, and closed */
    bool at_start : 1;  /* nothing was read from it */
    bool truncated : 1; /* the log has its inode, and no copy was met yet */
    bool went_back : 1; /* the log is older than the place; the clock was set */
    bool sudden : 1;    /* the previous run has ended in a kill or a cut */
    bool one_series : 1; /* the alike files were written one after another */
    /* Of the file's name (log_name.h). */
    bool live : 1;    /* the log's path leads to it */
    bool named : 1;   /* live, suffixed, or of the log's series */
    bool infixed : 1; /* of any series */
    bool renumbered : 1;
    bool suspect : 1; /* not named, but the rotation may have made the name */
    bool alike : 1; /* not named, but it may count on from the open file's */
    /* Of its identity and content. The live file is compared with no other. */
    bool same_inode : 1; /* as the place's file */
    bool same_size : 1;  /* as the place's offset */
    bool has_place : 1;  /* it has the bytes that were read last */
    bool empty : 1;
    bool large : 1;      /* it has at least 256 bytes */
    bool packed : 1;     /* it or the open file is compressed */
    bool unreadable : 1; /* it may not be opened, or is opaque */
    bool opaque : 1;     /* the agent cannot decompress it */
    bool twin : 1;       /* it has the open file's size and first bytes */
    bool same_head : 1;  /* it has the open file's first bytes */
    bool old : 1;        /* it is among the old files (rotated.h) */
    bool like_old : 1;   /* it has such a file's size and first bytes */
    bool previous : 1;   /* it is the file before the place's */
    /* Of the marks of the lines that were read (tail_trail.h). */
    bool marked : 1;     /* it begins with more such lines than a heading has */
    bool all_marked : 1; /* it has no other lines */
    bool shortened : 1;  /* it once had more of them */
    bool longer_copy : 1; /* it has all of the open file, which is a copy */
    /* Of its times. */
    bool later : 1;        /* last written after the place's file */
    bool stale : 1;        /* last written over a minute before that file */
    bool same_time : 1;    /* as the open file, or it is compressed with gzip */
    bool own_time : 1;     /* its time is that of its compression */
    bool was_there : 1;    /* last written while the log still had the place */
    bool named_before : 1; /* last renamed before the open file */
    bool same_birth : 1;   /* born with the place's file, and with its inode */
    bool newborn : 1;      /* born since the previous run */
    bool original : 1;     /* born between the previous and the open file */
    bool elder : 1;        /* born over a minute before the open file */
    bool overlaps : 1;     /* born over a minute before the gap */
    bool follows : 1;      /* born and renamed after the place's file */
    bool heir : 1;         /* it may have been made from the place's file */
    bool in_gap : 1;       /* last written in the gap */
    bool near_gap : 1; /* the same, or born in it and written a bit longer */
    bool beyond : 1;   /* last written after the next file */
};

/* Up to LOG_ADOPTED, the log goes on within a file that is yet to be opened. */
enum log_verdict {
    LOG_UNCHANGED,
    LOG_RENAMED,
    LOG_COPIED, /* the first copy since the place was seen, or else the last */
    LOG_RESTORED, /* another file has the log's name */
    LOG_MARKED,   /* it goes on after the marked lines; the latest mark wins */
    LOG_ADOPTED,  /* like LOG_COPIED, but the copy may have any name */
    /* Of these two kinds, the first to be written wins, and the live is last.
     */
    LOG_REPLACES,   /* it goes on at the place, instead of in the open file */
    LOG_NEXT,       /* it goes on at the file's beginning */
    LOG_SKIP,       /* the file has no unread lines of the log */
    LOG_DOUBTFUL,   /* it is not read, and counts as a possible loss */
    LOG_LOST,       /* it has unread lines, and cannot be read */
    LOG_LOCKED_COPY /* it cannot be read, and has only lines that were */
};

struct log_rule {
    const char *name;
    struct log_facts is, is_not;
    uint8_t verdict; /* enum log_verdict */
};

/* The last row is "next", and fits all facts. */
extern const struct log_rule log_rules[];

/* Returns the first row that fits. */
const struct log_rule *log_rules_decide(const struct log_facts *facts);

#endif
