/* apply_away.h: what apply_body.c and apply_away.c share, and what other
 * commands need to store a manifest. The conventions are those of apply_step.h.
 *
 * Threads: the apply thread.
 */
#ifndef GODWIT_META_APPLY_AWAY_H
#define GODWIT_META_APPLY_AWAY_H

#include "meta/apply/apply_step.h"
#include "meta/tables/classes/command_away.h"

/* ---- apply_body.c ---- */

/* These are apply_content_check and apply_content_keep for any manifest. */
int apply_manifest_check(struct step *s, const uint8_t *manifest, size_t len);
int apply_manifest_keep(struct step *s, const uint8_t *manifest, size_t len);
/* Returns the time at which something that the command releases is released. */
uint64_t apply_released_ms(const struct step *s);
/* Sets the status to ERR_PRECONDITION unless the command's body or part has the
 * run that the command names. Otherwise *@manifest is a copy of its manifest,
 * or NULL if the bytes are in the row. */
int apply_recoded_row(struct step *s, const struct command_body_recode *c,
                      uint8_t **manifest, size_t *len);
/* Gives @body, or the command's part of it, the command's manifest, and
 * releases the @old one unless that is NULL. With @leaves, the body also gives
 * up its slice of a shared chunk. */
int apply_content_replace(struct step *s, const struct command_body_recode *c,
                          const struct command_bytes *check, uint64_t body,
                          const uint8_t *old, size_t old_len, bool leaves);

/* ---- apply_away.c ---- */

/* The three steps for a manifest of version 4, including its restored copy. */
int apply_away_check(struct step *s, const uint8_t *manifest, size_t len);
int apply_away_keep(struct step *s, const uint8_t *manifest, size_t len);
int apply_away_release(struct step *s, const uint8_t *manifest, size_t len);
/* Sets the status to ERR_PRECONDITION if any of @body is away, because a copy
 * must not share such bytes. */
int apply_away_judge_copy(struct step *s, uint64_t body);

#endif
