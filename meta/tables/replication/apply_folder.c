/* Keeps the table left_folder (command_folder.h). */
#include "meta/apply/apply_step.h"
#include "meta/tables/replication/command_folder.h"

static int has_folder(struct step *s, uint64_t bucket, const void *name,
                      size_t len, bool *has)
{
    return step_has(
        s, has,
        SQL("SELECT 1 FROM left_folder WHERE bucket = ?1 AND name = ?2",
            U64(bucket), U64(command_replica_key(name, len))));
}

static int add_folder(struct step *s, uint64_t bucket, const void *name,
                      size_t len)
{
    return step_run(s, SQL("INSERT OR IGNORE INTO left_folder VALUES (?1, ?2)",
                           U64(bucket), U64(command_replica_key(name, len))));
}

int apply_folders_note(struct step *s, const struct command_folders_note *c)
{
    uint64_t bucket;
    int rc = step_bucket(s, &c->bucket, &bucket);

    return rc == 0 && s->status == 0 ? add_folder(s, bucket, "", 0) : rc;
}

int folder_note_left(struct step *s, uint64_t bucket,
                     const struct command_bytes *key)
{
    bool notes = false;
    int rc = 0;

    /* A bucket without versioning has never had a link. */
    if ((s->bucket_flags & (BUCKET_VERSIONED | BUCKET_SUSPENDED)) != 0) {
        rc = has_folder(s, bucket, "", 0, &notes);
    }
    for (size_t len = 1; len < key->len && notes && rc == 0; len++) {
        if (key->p[len] == '/') {
            size_t noted = command_folder_noted_len(key->p, len);
            rc = add_folder(s, bucket, key->p, noted);
            notes = noted == len; /* the deeper folders share that row */
        }
    }
    return rc;
}
