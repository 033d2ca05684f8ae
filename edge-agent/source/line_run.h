/* line_run.h: finds the lines of a JSON value whose beginning is missing.
 *
 * The line with a redacted name may never reach the agent, so such a value may
 * have had any name. Its lines form a *run* by JSON's grammar alone: each one
 * follows a comma, a colon or an opening bracket, or it closes a bracket. A
 * logger may put text before each, or hold each in a string of a record.
 *
 * A run is *stray* once it closes a bracket that no line has opened, or has an
 * indented item or member outside all brackets. That may show only in its last
 * line, so the caller takes back the earlier ones.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_EDGE_LINE_RUN_H
#define GODWIT_EDGE_LINE_RUN_H

#include <stddef.h>

/* Starts zeroed. */
struct line_run {
    ptrdiff_t depth; /* brackets that lines have opened and not closed */
    unsigned age;    /* lines since that has changed */
    unsigned lines;  /* of the run */
    bool awaits;     /* Its last line announces another. */
    bool is_stray;
};

enum line_role {
    LINE_APART,  /* It is no JSON, and leaves the run as it is. */
    LINE_BEGINS, /* It is the first line of a new run. */
    LINE_JOINS,
    LINE_JOINS_EMPTY /* It has only brackets and commas. */
};

/* Takes the next line, without its end. */
[[nodiscard]] enum line_role line_run_step(struct line_run *run, const char *p,
                                           size_t len);
/* Returns true if the line has only JSON's tokens, and ends with a comma or
 * closes a bracket that it has not opened. */
[[nodiscard]] bool line_run_is_fragment(const char *p, size_t len);

#endif
