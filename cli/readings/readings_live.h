/* readings_live.h: asks a Godwit for live pieces and for the objects that have
 * arrived, and opens both on this machine (fleet/live.h).
 *
 * Its requests fail with ERR_DENIED, ERR_NO_BUCKET or ERR_BAD_INPUT if the
 * store refuses, with ERR_UNSUPPORTED if it has no live path, and with
 * ERR_UNAVAILABLE if another attempt may succeed. ERR_CORRUPT means lines that
 * cannot be opened, unless the job skips those.
 *
 * Threads: one at a time.
 */
#ifndef GODWIT_CLI_READINGS_LIVE_H
#define GODWIT_CLI_READINGS_LIVE_H

#include "cli/readings/readings_run.h"
#include "cli/readings/readings_seen.h"

struct readings_live;

/* The opened lines of a piece or an object. */
struct readings_lines {
    const struct reading_origin *origin;
    uint64_t stream; /* as in readings_seen.h */
    uint32_t first;  /* the number of its first line */
    bool is_whole;   /* Its stream has no other lines. */
    bool is_listed;  /* It came from the listing, and not live. */
    const char *text;
    size_t len;
};

/* Passes the rows of one line to @sink, if the job's filters take them. Each
 * has an id, which follows from the stream and from the line's @number. */
[[nodiscard]] int readings_lines_give(const struct readings_job *job,
                                      const struct readings_lines *lines,
                                      uint32_t number, const char *line,
                                      size_t len, reading_sink_f sink,
                                      void *arg, struct err *err);

struct readings_taker {
    /* Returns true if it needs no line of the stream of @lines, which has no
     * text yet. It may be nullptr. */
    bool (*has)(void *arg, const struct readings_lines *lines);
    int (*take)(void *arg, const struct readings_lines *lines, struct err *err);
    void *arg;
};

/* Keeps @job and @c, and copies @taker. */
struct readings_live *readings_live_new(const struct readings_job *job,
                                        struct s3_client *c,
                                        const struct readings_taker *taker);
void readings_live_free(struct readings_live *l); /* accepts nullptr */

struct readings_poll {
    uint64_t wait_ms;    /* for a piece, if there is none */
    uint64_t age_max_ms; /* older pieces are left out */
    /* The call sets these. */
    size_t pieces;
    bool has_begun;    /* as in struct live_answer */
    bool has_deletion; /* of readings below the prefix */
};

/* Passes the pieces that it has not had yet to the taker. It leaves objects
 * that were stored before @l was made to the listing, because they may be gone.
 */
[[nodiscard]] int readings_live_poll(struct readings_live *l,
                                     struct readings_poll *p, struct err *err);

/* A stored object that is yet to be fetched. Its owner frees the key. */
struct readings_arrival {
    char *key; /* as the store knows it */
    uint64_t size, received_ms;
};

struct readings_arrivals {
    struct readings_arrival *items;
    size_t count;
};

/* Takes @a. */
void readings_arrivals_add(struct readings_arrivals *all,
                           struct readings_arrival a);
/* Empties @from, and adds those of its keys to @to that this lacks. */
void readings_arrivals_move(struct readings_arrivals *from,
                            struct readings_arrivals *to);
void readings_arrivals_free(struct readings_arrivals *all);

/* A listing of arrivals. It starts zeroed, and owns its texts. */
struct readings_listing {
    /* It has what came after the place @since, if there is one, and not before
     * @since_ms. */
    char *since;
    uint64_t since_ms;
    size_t depth; /* of READINGS_NEWEST, in each folder; 0 stands for 1 */
    /* While it is under way: where it ends, and how far it has come. */
    char *until, *after;
    uint64_t partition;
    /* The last answer gave the store's time, its mark of erasures, and the id
     * of the newest one that the mark covers. */
    uint64_t time_ms, erasures, newest_erasure;
};

void readings_listing_free(struct readings_listing *listing);

enum readings_which : uint8_t { READINGS_ALL, READINGS_NEWEST, READINGS_NONE };

/* Appends the next page of @listing to @out. After the last page, @until is
 * nullptr, and @since is where the listing has ended. */
[[nodiscard]] int readings_live_list(struct readings_live *l,
                                     enum readings_which which,
                                     struct readings_listing *listing,
                                     struct readings_arrivals *out,
                                     struct err *err);
/* Passes the objects of @all to the taker, and removes them from it. If some
 * cannot be fetched, those stay, and it returns ERR_UNAVAILABLE. */
[[nodiscard]] int readings_live_fetch(struct readings_live *l,
                                      struct readings_arrivals *all,
                                      struct err *err);

#endif
