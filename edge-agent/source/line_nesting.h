/* line_nesting.h: tells the lines of a JSON value that spans several lines.
 *
 * Redaction sees one line at a time, and the line `  52.5` does not say that it
 * is an item of the member "gps". So one byte of state follows the brackets
 * that members have left open. It is 0 outside them. Its low six bits count the
 * brackets, bit 6 says that the value is not indented, and bit 7 that a
 * value is still to come. Bit 6 by itself marks an array that has no name.
 *
 * An indented line such as `  52.5,` is an item even if no line has begun its
 * value, and so is the one that its comma announces.
 *
 * Threads: any; it is pure.
 */
#ifndef GODWIT_EDGE_LINE_NESTING_H
#define GODWIT_EDGE_LINE_NESTING_H

#include <stddef.h>
#include <stdint.h>

enum line_part {
    LINE_WHOLE,  /* it stands for itself */
    LINE_MEMBER, /* it has members, and is either whole JSON or a piece */
    LINE_ITEM    /* it is a part of the value of a member in an earlier line */
};

/* Takes the next line, without its end. */
enum line_part line_nesting_step(uint8_t *state, const char *p, size_t len);

#endif
