/* readings_name.h: the names of objects of readings and of log lines.
 *
 *     STEM TIME-ID.jsonl
 *
 * TIME is that of the first line, and STEM is usually a folder. ID consists of
 * the object's number in the spool (10 digits or more), the seconds from the
 * first line to the last (5 digits), and a random tag (18 digits). Clocks and
 * numbers repeat on a new card and on another device; tags do not. The pieces
 * of a group share an odd tag, and the object that replaces them has the even
 * one before it. Up to release 0.3.0, ID was only the number.
 *
 * Threads: any.
 */
#ifndef GODWIT_FLEET_READINGS_NAME_H
#define GODWIT_FLEET_READINGS_NAME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* No reading is this much later than its object's name. It exceeds the longest
 * `wait` of a gather rule. */
#define READINGS_SPAN_MAX_MS ((uint64_t)25 * 3600 * 1000)

struct readings_name {
    size_t stem_len;
    uint64_t time_ms;
    uint64_t end_ms; /* after the last line; 0 if the name does not say */
    uint64_t tag;    /* likewise */
};

/* Returns a new name, which the caller frees. @tag is any random number. */
char *readings_name_make(const char *stem, uint64_t first_ms, uint64_t last_ms,
                         uint64_t number, uint64_t tag);
/* Returns false unless @name is such a name, of any release. */
bool readings_name_parse(const char *name, struct readings_name *out);
/* Returns false if the ID of @name, which readings_name_parse has accepted, is
 * shorter than any that an agent has made. */
bool readings_name_has_agent_id(const char *name);
/* Parses the name of an MQTT message that was not gathered: TOPIC/TIME-NUMBER.
 * Its stem is the topic, without the slash. */
bool readings_name_parse_message(const char *name, struct readings_name *out);
/* Returns false if @name has the extension of a file that is no JSON. */
[[nodiscard]] bool readings_name_suggests_readings(const char *name);

#endif
