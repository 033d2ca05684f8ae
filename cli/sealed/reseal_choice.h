/* reseal_choice.h: decides which recipients an object gets from a reseal.
 *
 * A recipient goes only if the user has asked for that. An envelope names its
 * recipients by ids, from which nobody can seal, and an age file names none. So
 * a recipient can stay only if the user has given its key, and an object that
 * would lose any other is refused.
 *
 * No I/O. Threads: any.
 */
#ifndef GODWIT_CLI_RESEAL_CHOICE_H
#define GODWIT_CLI_RESEAL_CHOICE_H

#include "base/buf.h"
#include "cli/sealed/reseal_stream.h"

struct config_list;

/* It starts zeroed. */
struct reseal_wish {
    struct reseal_keys keys; /* of --recipient and --identity */
    /* The ids of --replace, in hex with commas. If there are none, the
     * recipients in @keys replace all whose identities are in @keys. */
    struct buf replaced;
    struct buf kept; /* of struct seal_recipient: those of --keep */
    bool drops_others;
};

/* Reads the values of --replace and --keep into @w, whose keys are finished.
 * Returns ERR_BAD_INPUT. */
[[nodiscard]] int reseal_wish_read(struct reseal_wish *w,
                                   const struct config_list *replace,
                                   const struct config_list *keep,
                                   struct err *err);
void reseal_wish_free(struct reseal_wish *w); /* wipes the identities */

/* Like reseal_look, but also sets @keys, which borrows from @w, to what the
 * object must be resealed with. Returns ERR_DENIED if that would drop a
 * recipient unasked, and ERR_LIMIT if it would have too many. */
[[nodiscard]] int reseal_choose(const struct reseal_wish *w,
                                const struct buf *head, const char *mark,
                                struct reseal_keys *keys,
                                enum reseal_need *need, struct err *err);

/* Returns true if @sealed_to (fleet/sealed_to.h) proves that an object needs no
 * reseal. */
[[nodiscard]] bool reseal_wish_is_met(const struct reseal_wish *w,
                                      const char *sealed_to);

#endif
