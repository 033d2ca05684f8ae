/* readings_single.h: readings that arrived before their gather rule, or
 * without one.
 *
 * Each is an object of its own, below the stem of the gathered objects. A large
 * reading from after the rule is one too, but has a line as well, and must not
 * count twice. The listing chooses candidates, and their headers and content
 * decide.
 *
 * Threads: any; the structs start zeroed, and belong to their caller.
 */
#ifndef GODWIT_CLI_READINGS_SINGLE_H
#define GODWIT_CLI_READINGS_SINGLE_H

#include <stdbool.h>

#include "base/buf.h"

struct http_response;
struct readings_name;
struct readings_object;

/* The stems of a listing's gathered objects, and when each began. */
struct readings_stems {
    struct readings_stem *items;
    size_t count;
};

void readings_stems_add(struct readings_stems *s, const char *name,
                        const struct readings_name *n, uint64_t received_ms);
/* Call after the last readings_stems_add. */
void readings_stems_sort(struct readings_stems *s);
/* Returns true, and sets o->rule, if the single object @o is worth fetching. */
bool readings_stems_admit(const struct readings_stems *s,
                          struct readings_object *o);
/* Returns true if @name lies below the stem of some gathered object. */
bool readings_stems_cover(const struct readings_stems *s, const char *name);
/* Returns true if @o, which was not admitted, may be a reading from a time when
 * its rule was off. */
bool readings_stems_doubt(const struct readings_stems *s,
                          const struct readings_object *o);
void readings_stems_free(struct readings_stems *s);

/* Returns false if an object with another name than a message's is too large to
 * be a reading. */
bool readings_single_may_have(uint64_t stored_bytes);
/* Returns false if the reading is so large that a rule would give it a line. */
[[nodiscard]] bool readings_single_is_small(uint64_t stored_bytes);

/* What the headers of a single object say. The caller frees @meta. */
struct readings_single {
    uint64_t time_ms; /* by its device; 0 if it is not a device's */
    bool keeps_key;  /* even under a rule, because of its headers or metadata */
    bool is_watched; /* its agent says that it is a watched file */
    struct buf meta; /* a JSON object, or empty */
};

void readings_single_describe(const struct http_response *r,
                              struct readings_single *out);
/* Does the same by an object's @attrs (s3_attrs.h) and its device's time. */
void readings_single_describe_attrs(const void *attrs, size_t len,
                                    uint64_t time_ms,
                                    struct readings_single *out);
/* Returns what tells the object from others that its key has had. */
[[nodiscard]] uint64_t readings_single_mark(const struct readings_single *s,
                                            const struct buf *text);
/* Returns false if the headers show that @o is no reading. */
bool readings_single_counts(const struct readings_single *s,
                            const struct readings_object *o);
/* Returns true if @o, which does not count, may be a reading without a line. */
bool readings_single_is_doubtful(const struct readings_single *s,
                                 const struct readings_object *o);
/* Returns true if the name of @o has an extension, as most watched files do. */
bool readings_single_is_like_file(const struct readings_object *o);
/* Appends the line that a rule would have made of @text, or nothing if @o has a
 * line or is no reading. @device may be NULL. */
void readings_single_line(const struct readings_single *s,
                          const struct readings_object *o, const char *device,
                          const struct buf *text, struct buf *out);

#endif
