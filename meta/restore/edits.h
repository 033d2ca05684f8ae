/* edits.h: tells which access was changed in another history of a catalogue.
 *
 * The restore of an earlier state begins a history that lacks later grants,
 * although nobody has withdrawn them. Only its audit log tells those from real
 * withdrawals. That log has each change whatever its level is, and a restore
 * adds an entry for each restriction that it has kept.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_RESTORE_EDITS_H
#define GODWIT_META_RESTORE_EDITS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"

struct meta_db;

/* The operation of an entry whose detail is the subject of a restriction. */
#define EDITS_KEPT "RESTRICTION_KEPT"

enum edit_topic {
    EDIT_BUCKET_POLICY, /* these three have a bucket's name */
    EDIT_BUCKET_ACL,
    EDIT_ACCESS_BLOCK,
    EDIT_OBJECT_ACL, /* this has the name from edits_name_object */
    EDIT_USER,       /* a provider is a row among the users */
    EDIT_DEVICE_END,
    EDIT_CODES, /* these two have the name "", because entries name neither */
    EDIT_TOKENS,
    EDIT_TOPICS
};

/* It starts zeroed. */
struct edits {
    char **subjects; /* each has a topic and a name */
    size_t count;
    bool is_partial; /* entries have expired or cannot be read */
};

#define EDITS_OBJECT_NAME 72
void edits_name_object(struct command_bytes bucket, struct command_bytes key,
                       char out[EDITS_OBJECT_NAME]);

void edits_add(struct edits *e, enum edit_topic topic, const char *name);
/* Sorts the subjects, and removes repeated ones. */
void edits_sort(struct edits *e);
/* Adds what the @partition @db of a survivor has changed after @made, which is
 * that partition of the new catalogue and of the time @made_ms, and sorts. */
void edits_read(struct edits *e, unsigned partition, struct meta_db *db,
                struct meta_db *made, uint64_t made_ms);
/* @e must be sorted. In doubt it returns true, which keeps less access. */
bool edits_may_have(const struct edits *e, enum edit_topic topic,
                    const char *name);
void edits_free(struct edits *e);

#endif
