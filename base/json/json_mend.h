/* json_mend.h: makes JSON valid UTF-8 before it leaves for other programs.
 *
 * The writer keeps the bytes of a text, because our own readers need them back.
 * But header values and file names need not be UTF-8, and JSON must be.
 *
 * Threads: any.
 */
#ifndef GODWIT_BASE_JSON_JSON_MEND_H
#define GODWIT_BASE_JSON_JSON_MEND_H

struct buf;

/* Replaces each byte of @json that is no part of a UTF-8 sequence by the escape
 * of its character in Latin-1, which is how HTTP libraries encode headers. */
void json_mend(struct buf *json);

#endif
