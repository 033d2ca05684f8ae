/* readings_board.h: the latest and the recent values of a fleet, in memory.
 *
 * A series is a member of the readings of one device and key. MQTT topics are
 * keys that recur, but some programs give every reading a key of its own. So
 * once a device has many keys that have not recurred, those share the key "",
 * and each gets its own series only if it comes again.
 *
 * Readings may come in any order, and more than once.
 *
 * It does no I/O. Threads: one at a time.
 */
#ifndef GODWIT_CLI_READINGS_BOARD_H
#define GODWIT_CLI_READINGS_BOARD_H

#include "cli/readings/readings_rows.h"
#include "cli/readings/readings_thin.h"

/* With names of the usual length, these keep a board near 130 MiB at most. */
constexpr size_t READINGS_DEVICES_MAX = 20'000;
constexpr size_t READINGS_SERIES_MAX = 100'000;
constexpr size_t READINGS_POINTS_MAX = 4
                                       << 20; /* in all tails, 16 bytes each */
/* One device cannot crowd out the others. Its oldest key gives way. */
constexpr size_t READINGS_DEVICE_SERIES_MAX = 1000;
constexpr size_t READINGS_DEVICE_KEYS_MAX = 256;
/* A device rarely has more topics that it has used only once. */
constexpr size_t READINGS_SINGLE_KEYS_MAX = 12;
/* Of a name, in bytes. A longer text is cut to this length. */
constexpr size_t READINGS_LABEL_MAX = 200;

enum readings_type : uint8_t {
    READINGS_NUMBER,
    READINGS_BOOLEAN,
    READINGS_TEXT
};

/* A member as a series takes it. A SenML record is one, by its own name. */
struct readings_measure {
    char member[READINGS_LABEL_MAX + 2]; /* A name that fills it is too long. */
    enum readings_type type;
    double number;    /* 0 or 1 for a boolean */
    const char *text; /* borrowed, and without a NUL */
    size_t len;
};

/* Returns false if member @index of @r has no value for a series. */
[[nodiscard]] bool readings_measure_of(const struct reading *r, size_t index,
                                       struct readings_measure *out);

struct readings_series {
    char *member;
    char *text; /* of READINGS_TEXT */
    double number;
    uint64_t time_ms, received_ms;
    uint64_t key_hash; /* of the latest value's own key */
    /* Its points after @foreign_ms all come from the latest value's stream. */
    uint64_t stream, foreign_ms;
    uint32_t line;
    uint32_t pauses_ms[3]; /* between its last values; 0 if unknown */
    enum readings_type type;
    struct readings_tail tail;
};

struct readings_key {
    char *name;
    bool recurs;
    uint64_t line_hash; /* of the first line that had it */
    uint64_t turn;      /* the board's count of readings when it last came */
    struct readings_series *series;
    size_t count;
};

struct readings_device {
    char *name;                /* "" if the store has not recorded one */
    struct readings_key *keys; /* sorted by name */
    size_t key_count, series_count;
    /* Its objects lie below these prefixes, as the store knows them. */
    char **folders;
    size_t folder_count;
    /* While it has the key "": marks of the last keys that went there. */
    uint64_t *shared;
    size_t shared_next;
};

/* It starts zeroed. Others may read its fields. */
struct readings_board {
    struct readings_device **devices; /* sorted by name, as versions are */
    size_t device_count, series_count;
    size_t tail_max;
    uint64_t turn;
    uint64_t left_out; /* values, at a bound */
    const char *bound; /* says which was met last, or is nullptr */
};

/* @r must have an id (readings_live.h). */
void readings_board_add(struct readings_board *b, const struct reading *r);
/* Adds to @b what @former surely has from one of the @count sorted @streams. */
void readings_board_carry(struct readings_board *b,
                          const struct readings_board *former,
                          const uint64_t *streams, size_t count);
/* Frees all that it has, and leaves it zeroed. */
void readings_board_clear(struct readings_board *b);
/* Returns nullptr if there is no such device. */
[[nodiscard]] const struct readings_device *readings_board_find(
    const struct readings_board *b, const char *name);

/* Returns the latest value's time, but none after its arrival. */
[[nodiscard]] uint64_t readings_series_time_ms(const struct readings_series *s);
/* Returns true if it has paused for three times as long as usual, and for at
 * least a minute. One with a single value gets a quarter of an hour. */
[[nodiscard]] bool readings_series_is_stale(const struct readings_series *s,
                                            uint64_t now_ms);
[[nodiscard]] uint64_t readings_hash(const char *text, size_t len);

#endif
