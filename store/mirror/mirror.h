/* mirror.h: keeps an encrypted copy of the catalogue on this server's drives,
 * so that they alone bring everything back (promise P3).
 *
 * For each partition the drives hold a base, which is a copy of the database,
 * and journals with the log entries that followed it. They also hold the small
 * files of DATA, and shares of the root key unless the operator provides it.
 * A base is never changed. Whenever something is amiss, such as a replaced
 * drive, an erasure or a long journal, a new base is written, and only then is
 * the old one destroyed. While an old one is kept for --gc-delay, its lost
 * fragments are rebuilt. mirror_reader.h is the way back.
 *
 * Threads: one at a time may call the functions; any may call
 * mirror_save_files, mirror_status and those after it.
 */
#ifndef GODWIT_STORE_MIRROR_H
#define GODWIT_STORE_MIRROR_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/restore/source.h"
#include "store/mirror/folder.h"
#include "store/mirror/prospect.h"

struct mirror;
struct store;

struct mirror *mirror_new(struct store *store);
/* Syncs what was written. Call it after meta_close. It accepts NULL. */
void mirror_free(struct mirror *m);

/* Looks at what the drives have, once they and the catalogue are open. It
 * changes nothing. Returns true if they have changes that the log lacks. */
bool mirror_begin(struct mirror *m);
/* Looks in the same way at the drives that have arrived since, which no round
 * touches before. If it returns true, mirror_begin has a new answer. */
bool mirror_meet_drives(struct mirror *m);
/* Does what is due, and returns the milliseconds until it should be called
 * again. It gives up when @goes_on returns false. A @brief round leaves out the
 * base of a large database. */
uint64_t mirror_round(struct mirror *m, bool brief, bool (*goes_on)(void *arg),
                      void *arg);
/* Brings the small files on the drives up to date now. */
void mirror_save_files(struct mirror *m);

struct mirror_status {
    /* "kept", "writing" (its first base), "failing", "off", "no-key" or
     * "no-drives". The fields below are set for the first three. */
    const char *state;
    bool waits; /* writes are acknowledged only when the drives have them */
    const char *why;
    unsigned k;
    unsigned key_threshold; /* 0: the root key is not on the drives */
    bool key_shared;        /* the drives are known to have its newest shares */
    uint64_t bytes;
    struct recovery_window window;
    struct prospect prospect;       /* what the drives in service really have */
    bool unwanted;                  /* "off", "no-key" or "no-drives" */
    uint64_t serving, late, shared; /* bit i stands for drive i */
    uint64_t vacated; /* removed drives with which the mirror has finished */
    uint64_t inside;  /* the drives that are lost with the data folder */
    struct stream_name shares;
    unsigned lacking; /* the serving drives that lack a part of a kept mirror */
    uint64_t attachments[MIRROR_FOLDERS_MAX]; /* as in struct shard_note */
    /* @setup changes with the drives and the root key, and @contents also with
     * each base. That is 0 unless the mirror was "kept" at @looked_ms. */
    uint64_t setup, contents, looked_ms;
};
void mirror_status(struct mirror *m, struct mirror_status *out);
/* Returns how many drives in service wait for their part, which the mirror's
 * alarm does not say. Either the round that made the status left them without
 * it, or they have entered service since. */
unsigned mirror_unseen_drives(struct mirror *m);
/* Reads the shares, the files and all fragments of @partition, with @pace as in
 * chain.h. It blocks. A failure may only mean that @s is outdated. */
int mirror_check(struct mirror *m, const struct mirror_status *s,
                 unsigned partition, bool (*pace)(void *arg, uint64_t bytes),
                 void *arg, struct err *err);
void mirror_mend(struct mirror *m, unsigned partition); /* writes them anew */

#endif
