/* reseal_stream.h: turns sealed bytes into the same text, sealed to other
 * recipients.
 *
 * An envelope stays an envelope, with its algorithm and its zstd frame, and an
 * age file stays an age file. The text exists only in this module's buffers.
 * All output is opened again with a new identity, and compared with the input.
 *
 * No I/O. Threads: any for the keys; one at a time for a stream.
 */
#ifndef GODWIT_CLI_RESEAL_STREAM_H
#define GODWIT_CLI_RESEAL_STREAM_H

#include <stdbool.h>
#include <stddef.h>

#include "cli/transfer/unseal.h"
#include "crypto/seal/seal_key.h"

struct buf;
struct err;
struct reseal_stream;

/* The "head" of an object is this many bytes, or all if it is shorter. It holds
 * any header, and no whole chunk. */
#define RESEAL_HEAD ((size_t)32 << 10)
#define RESEAL_MARK_TEXT 33

struct reseal_keys {
    struct unseal_identities all;
    struct seal_recipient to[SEAL_RECIPIENTS_MAX]; /* sorted and distinct */
    size_t count;
    /* The identities in @all that belong to recipients; at least one. */
    const struct seal_identity *held[SEAL_RECIPIENTS_MAX];
    size_t held_count;
};

/* Sorts @k->to, drops repeats, and fills @k->held. Returns false if no identity
 * belongs to a recipient. */
bool reseal_keys_finish(struct reseal_keys *k);

enum reseal_need {
    RESEAL_NOT_SEALED,
    RESEAL_NOT_NEEDED, /* it is sealed to exactly these recipients */
    RESEAL_NEEDED,
    RESEAL_NOT_MEANT, /* it lacks the recipients that are to be replaced */
};

/* Judges an object by its head. @mark is what reseal_mark gave when the object
 * was stored, or NULL. Returns ERR_DENIED if no identity opens the header, and
 * another error if the header is damaged or in ASCII armor. */
int reseal_look(const struct reseal_keys *k, const struct buf *head,
                const char *mark, enum reseal_need *out, struct err *err);
/* Returns true if @identity opens the header in @head. */
[[nodiscard]] bool reseal_opens(const struct seal_identity *identity,
                                const struct buf *head);
/* An age file does not name its recipients. This computes a text from them and
 * from the file's head, by which a later run knows the file. Returns false for
 * an envelope, which needs none. */
bool reseal_mark(const struct reseal_keys *k, const struct buf *head,
                 char out[RESEAL_MARK_TEXT]);
/* Appends the attr OBJECT_ENVELOPE that the object will have when resealed. */
void reseal_describe(const struct reseal_keys *k, const struct buf *head,
                     struct buf *out);

/* Begins to reseal the object that has @head, which reseal_look has accepted.
 * The head must still be passed to reseal_update. The stream appends its output
 * to @to, which the caller may empty between calls. */
int reseal_begin(const struct reseal_keys *k, const struct buf *head,
                 struct buf *to, struct reseal_stream **out, struct err *err);
void reseal_free(struct reseal_stream *s); /* wipes; accepts NULL */
/* These return ERR_MISMATCH if the input was changed or cut. The output may
 * replace the input only after reseal_final has succeeded. */
int reseal_update(struct reseal_stream *s, const void *p, size_t len,
                  struct err *err);
int reseal_final(struct reseal_stream *s, struct err *err);

#endif
