/* spool_state.h: the inside of a spool, for spool*.c alone. */
#ifndef GODWIT_EDGE_SPOOL_STATE_H
#define GODWIT_EDGE_SPOOL_STATE_H

#include "base/buf.h"
#include "edge-agent/spool/spool.h"
#include "edge-agent/spool/spool_index.h"

#define SPOOL_ROUND (256U * 1024) /* bytes that wait for one write */

/* A segment's file. */
struct spool_slot {
    uint64_t sequence; /* 0: holds nothing */
    uint32_t salt;
    uint32_t live;   /* records held, parts and those of open uploads, too */
    uint64_t weight; /* of those: about the bytes that moving them takes */
    uint32_t open_parts; /* those of the records that open uploads hold */
    uint32_t awaited;    /* records that open streams have yet to read */
    bool moved;          /* it begins with moved objects */
    bool confirmed; /* at the start: a later round follows its moved objects */
    bool flawed;    /* a part could not be read: see spool_doubt.h */
    bool pinned;    /* it is held for the objects that it may hide */
    uint8_t
        failures; /* of reads and writes; the slot with the fewest is used */
    struct spool_tail tails[SPOOL_TAILS]; /* in its last blocks */
};

struct spool_lane {
    bool open;
    uint32_t pieces; /* held or pending, also after it was closed */
    uint64_t first_id;
    size_t failures; /* the spool's, when it was opened */
    /* A whole that does not count, but may be on the disk. A later whole of the
     * lane would make it count, so there is none until the cursor is past it.
     */
    uint64_t void_id;
};

/* The time of a class's oldest object, as it was read last. */
struct spool_age {
    uint64_t id, time_ms;
};

/* The refused objects of a class (spool_refused.h). */
struct spool_refused {
    size_t count;
    uint64_t after; /* all have higher ids */
};

#define SPOOL_REASONS 8       /* a store has few reasons to refuse objects */
#define SPOOL_REASON_SIZE 200 /* enough for the sentences of a cluster */

#define SPOOL_READ_WINDOW (32U * 1024)

struct spool_part {
    uint32_t slot;
    uint32_t at;
    uint32_t len; /* of its payload */
};

/* The objects to move out of a segment, in the order of their ids. */
struct spool_move {
    uint64_t *ids;
    size_t count;
    size_t room; /* bytes that the new segment must have left for a record */
    bool tight;  /* it shares blocks, and may be filled up to that room */
};

/* The ids that flawed segments may hide (spool_doubt.h). All zero: none. */
struct spool_doubt {
    uint64_t first, end;
    uint8_t *seen;    /* a bit for each id from @first to before @end */
    uint64_t missing; /* objects that are known to be among the others */
};

#define SPOOL_LEFT_BYTES 512U /* a bit in common only costs an early save */

/* What has left since the last spool_save, so that a start may hold it again.
 */
struct spool_unsaved {
    uint8_t hashes[SPOOL_LEFT_BYTES];   /* a bit for each */
    uint8_t followed[SPOOL_LEFT_BYTES]; /* those that a newer object has, too */
    uint64_t given_up; /* the lowest id that was not delivered, or 0 */
};

/* What a start finds in the file of spool_witness.c. */
struct spool_witness {
    bool exists, unread;
    uint64_t next_id;
};

/* The notes on objects that were sent (spool_overtaken.c). */
struct spool_notes {
    struct buf pair; /* those of the last pair of blocks */
    uint64_t at;     /* of that pair */
    bool exist;
    bool unread;     /* the last reading may have missed some */
    bool some_found; /* hidden objects have come to light since the start */
};

struct spool {
    struct spool_disk disk;
    struct spool_options options;
    struct spool_rules rules;
    struct spool_age ages[SPOOL_CLASSES];
    uint64_t expired;
    uint64_t promised; /* the sum over the open uploads */
    bool unsized; /* the record that room is made for is of such an upload */
    bool planned; /* a segment has begun since the rules were set */
    unsigned hopeless; /* a bit for each class that can free no segment now */
    struct spool_index *index;
    struct spool_slot *slots;
    uint32_t slot_count, slot_max;
    bool overcounted;     /* slots count the parts of an object that has left */
    uint32_t segment;     /* bytes of each */
    uint64_t sequence;    /* of the last segment begun */
    uint32_t shed_slots;  /* freed by shedding, and not yet used again */
    uint32_t peak_slots;  /* the most in use since the last spool_trim */
    uint64_t trim_due_ms; /* 0 before its first call */

    /* The segment that is written, and the round not yet on the disk. */
    uint32_t active; /* SPOOL_NONE: none */
    int file;
    uint32_t at; /* where the round will stand */
    uint8_t *round;
    uint32_t round_len;
    uint32_t tail_len; /* of those, the first are durable as a tail */
    unsigned next_tail;
    uint8_t features;   /* of the segment */
    uint32_t begun_len; /* of the record between begin and end */
    uint8_t *entries;   /* of the footer to come */
    uint32_t entry_count;
    uint64_t entry_first;
    struct index_entry *pending; /* ended, not durable */
    size_t pending_count, pending_cap;
    size_t failures; /* rounds that failed */

    /* The segment last read. */
    uint32_t read_slot;
    int read_file;
    /* Bytes of a segment that were read at once, since objects are looked at in
     * their order: heads, keys and small ones come from here. */
    uint8_t *window;
    uint32_t window_slot, window_at, window_len;

    struct spool_lane lanes[SPOOL_LANES];
    bool uses_lanes;
    bool released;     /* see spool_lane_released */
    uint32_t replaced; /* pieces that the cursor being saved gives up */

    struct spool_references *references; /* or NULL */

    struct spool_refused refused[SPOOL_INDEX_CLASSES];
    char reasons[SPOOL_REASONS][SPOOL_REASON_SIZE];

    struct spool_doubt doubt;
    struct spool_notes notes;
    struct spool_unsaved unsaved;
    struct spool_witness witness;
    size_t unsure_count;
    uint64_t
        again_ms; /* when spool_doubt_tick is due; 0 before its first call */
    size_t misread_count;
    uint64_t misread_before;    /* the cursor's misread_id at the start */
    uint8_t misreads_before;    /* and its misreads */
    uint8_t cursor_failures[2]; /* of each slot's writes, in a row */

    uint64_t next_id;
    /* The highest id of each class that has left since the start. */
    uint64_t newest_left[SPOOL_INDEX_CLASSES];
    uint64_t newest_given_up[SPOOL_INDEX_CLASSES]; /* among those */
    bool list_short; /* the last list had no room to tell of such an object */
    size_t
        early_pages[2]; /* of each list; the start found no cursor for them */
    size_t list_pages;
    bool slots_agree; /* both have been written since an object last left */
    struct spool_cursor cursor;
    bool cursor_moved;
    bool gave_up;    /* something, since the cursor was written */
    bool lost_some;  /* the same, but as damaged */
    bool counted;    /* counters changed that are worth no write of their own */
    bool unwritable; /* the last write failed */
    bool name_unsynced; /* a new file may be whole, and its name not durable */
    int cursor_file;    /* -1: not open for writing */
    uint64_t found_damaged; /* by the start */
    uint64_t syncs;
};

/* spool.c */
/* Returns the number of held objects, without references. */
size_t spool_record_count(const struct spool *s);
/* Writes the round if @need more bytes do not fit into it. */
int spool_round_room(struct spool *s, size_t need, struct err *err);
/* Completes the record whose body is at the round's end; returns its place. */
uint32_t spool_round_add(struct spool *s, struct spool_record *r);
/* Returns the bytes at the segment's end that records must leave to the tails
 * and to a footer of @count entries. */
size_t spool_end_room(const struct spool *s, size_t count);
void spool_footer_add(struct spool *s, const struct index_entry *e);
/* Closes the active segment, if there is one, and forgets its unwritten round.
 */
void spool_leave_segment(struct spool *s);

/* spool_segment.c */
/* Begins a segment that has room for a record of @need bytes. */
[[nodiscard]] int spool_open_segment(struct spool *s, size_t need,
                                     uint8_t class_id, struct err *err);
/* Counts a failure, so that other slots are preferred. */
void spool_distrust(struct spool *s, uint32_t slot);
/* Fills a file with zeros from @from on, and makes its name and size durable.
 */
int spool_zero(struct spool *s, int file, uint64_t from, uint64_t to,
               struct err *err);

/* spool_hold.c */
void spool_hold(struct spool *s, uint32_t slot, uint64_t weight);
void spool_release(struct spool_slot *slot, uint64_t weight);
/* Takes the records of an object, parts included, off @slots: those of the
 * spool, or a copy of them. */
void spool_release_object(struct spool *s, const struct index_entry *e,
                          struct spool_slot *slots);
/* Corrects overcounted slots, unless the parts of a held object cannot be found
 * now. No move may be under way, except for one that has failed. */
void spool_recount(struct spool *s);

/* spool_doubt.c */
/* For a start: notes which ids the index has. Later, it judges the flaws. */
void spool_doubt_prepare(struct spool *s);
void spool_doubt_begin(struct spool *s);
void spool_doubt_mark(struct spool *s, uint64_t id, bool seen);
bool spool_is_hidden(const struct spool *s, uint64_t id);
/* Returns the next hidden id after @id, or UINT64_MAX. */
uint64_t spool_hidden_after(const struct spool *s, uint64_t id);
/* Returns the id after the last hidden one that was used, or 0. */
uint64_t spool_hidden_end(const struct spool *s);

/* spool_overtaken.c */
void spool_note_leaving(struct spool *s, const struct index_entry *e,
                        bool given_up);
/* Call this for each object that has become durable. */
void spool_note_coming(struct spool *s, uint32_t hash);
/* Returns true if a new object of @hash gets SPOOL_FLAG_FIRST. */
bool spool_is_first(struct spool *s, uint32_t hash);
/* Removes the notes if they are of no more use. */
void spool_notes_remove(struct spool *s);
/* Applies the notes, and decides which objects are unsure. Call this when
 * hidden objects may have come to light. */
void spool_drop_overtaken(struct spool *s, bool knows_hidden_end);

/* For a start that has lost the record of what is done: makes the objects
 * unsure that a newer one of their key follows. */
void spool_note_superseded(struct spool *s);

/* spool_witness.c */
void spool_witness_load(struct spool *s);
/* Returns true if the store might take an object that a start holds again. */
bool spool_fears_repeats(const struct spool *s);
/* Returns false if the file is needed, and cannot be made. */
[[nodiscard]] bool spool_witness_create(struct spool *s);
/* Call this before the newest ids can lose their records, or if they have none.
 */
[[nodiscard]] int spool_witness_save(struct spool *s, struct err *err);

/* spool_lane.c */
/* For a start that found a damaged cursor: takes the wholes that only the lost
 * one can have known. */
void spool_lanes_recover(struct spool *s);
/* For a start: returns false if the object is a replaced piece or a void whole.
 */
bool spool_lane_adopt(struct spool *s, const struct index_entry *e);
/* Adds @change to the number of pieces in the lane of @e, if it is a piece. */
void spool_lane_count(struct spool *s, const struct index_entry *e, int change);

/* spool_refused.c */
/* Returns the oldest refused object of a class, or NULL. */
const struct index_entry *spool_refused_oldest(struct spool *s,
                                               uint8_t class_id);
/* Saves the list of held ids for @cursor, if it needs one. That cursor may be
 * written only after this has succeeded. */
int spool_list_save(struct spool *s, struct spool_cursor *cursor,
                    struct err *err);
/* For a start: removes from the sorted index what the lists show to be done.
 * Returns true if the cursor's list, or its twin, was read to its end. */
bool spool_list_load(struct spool *s);

/* spool_move.c */
/* Returns true if the objects are undamaged and fit into a new segment. */
bool spool_move_fits(struct spool *s, const struct spool_move *m);
/* Copies them into the active segment, which is empty. On failure nothing has
 * moved, and no segment is active. */
int spool_move(struct spool *s, const struct spool_move *m, struct err *err);

/* spool_room.c */
/* Sets s->slot_max by the rules, and s->segment if no segment was ever begun.
 */
void spool_set_size(struct spool *s);
bool spool_can_move(uint64_t stored_size);
/* Of an object's own record; of a part of an object of @stored_size bytes. */
uint64_t spool_weight(const struct index_entry *e);
uint64_t spool_part_weight(const struct spool_part *p, uint64_t stored_size);
enum spool_shed {
    SHED_SOME,
    SHED_NONE, /* those that give way to this class would free no segment */
    SHED_MOVE_FIRST, /* none: the spool filled up under other rules */
};
/* Sheds an expired object, or as many as it takes to free a segment. Returns
 * SHED_MOVE_FIRST only with @can_move. */
enum spool_shed spool_shed_segment(struct spool *s, uint8_t class_id,
                                   bool can_move);
/* Call when a segment is about to begin; @slots_max is how many there can be.
 * If it is the last free one, *@out receives the objects to move into it so
 * that others can be freed later. They leave @room bytes. The caller frees
 * out->ids. */
void spool_plan_move(struct spool *s, uint32_t slots_max, size_t room,
                     struct spool_move *out);
/* Shed one object for one of this class; false when none gives way. */
bool spool_shed_one(struct spool *s, uint8_t class_id);
/* Is there room for @need bytes beside what is reserved for other classes? */
bool spool_may_take(const struct spool *s, uint8_t class_id, size_t need);
uint32_t spool_slots_used(const struct spool *s);
/* Returns how many more segments the disk has space for. */
uint32_t spool_slots_on_disk(const struct spool *s);

/* spool_start.c */
int spool_start(struct spool *s, struct err *err);
/* Reads the flawed segments, and holds the hidden objects that they show. */
void spool_scan_again(struct spool *s);

/* spool_read.c */
int spool_slot_file(struct spool *s, uint32_t slot, int *file, struct err *err);
/* Returns the place of a segment's spare block @number. */
uint32_t spool_tail_place(const struct spool *s, unsigned number);
void spool_read_forget(struct spool *s, uint32_t slot);
/* Drops a segment from all caches. @slot may be SPOOL_NONE. Returns ERR_CORRUPT
 * if its file is gone. */
int spool_read_afresh(struct spool *s, uint32_t slot);
/* The fixed part of a record. */
int spool_peek(struct spool *s, uint32_t slot, uint32_t at,
               struct spool_record *out, struct err *err);
/* Appends the whole record to @out, checked. */
int spool_read_record(struct spool *s, uint32_t slot, uint32_t at,
                      struct buf *out, struct spool_record *r, struct err *err);
/* Returns true if all records of the object can be read and are valid. */
bool spool_is_sound(struct spool *s, const struct index_entry *e);
/* Give (free()) the places of an object's parts in order, by its last record.
 * ERR_CORRUPT: the chain is broken. */
int spool_parts(struct spool *s, uint32_t slot, uint32_t at,
                struct spool_part **parts, size_t *count, struct err *err);

#endif
