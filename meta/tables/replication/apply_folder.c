/* Keeps the table left_folder (command_folder.h). */
#include "meta/apply/apply_step.h"
#include "meta/tables/replication/command_folder.h"

/* Deeper folders share one row, whose name ends with the slash after their
 * ancestor at this depth. */
constexpr unsigned DEPTH_MAX = 32;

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

int apply_folders_forget(struct step *s, const struct command_folders_forget *c)
{
    return step_run(s, SQL("DELETE FROM left_folder WHERE (bucket, name) IN"
                           " (SELECT bucket, name FROM left_folder"
                           " ORDER BY bucket, name LIMIT ?1)",
                           U64(c->rows)));
}

/* Returns how many bytes of the folder, which is the first @len of @key, its
 * row stands for. */
static size_t noted_len(const struct command_bytes *key, size_t len)
{
    size_t noted = 0;

    for (unsigned depth = 0; noted < len && depth < DEPTH_MAX;) {
        depth += key->p[noted++] == '/';
    }
    return noted;
}

int folder_note_left(struct step *s, uint64_t bucket,
                     const struct command_bytes *key)
{
    bool notes = false;
    int rc = 0;

    /* A bucket without versioning has never had a link. */
    if ((s->bucket_flags & (BUCKET_VERSIONED | BUCKET_SUSPENDED)) != 0) {
        rc = step_has(
            s, &notes,
            SQL("SELECT 1 FROM left_folder WHERE bucket = ?1 AND name = ?2",
                U64(bucket), U64(command_replica_key("", 0))));
    }
    for (size_t len = 1; len < key->len && notes && rc == 0; len++) {
        if (key->p[len] == '/') {
            size_t noted = noted_len(key, len);
            rc = add_folder(s, bucket, key->p, noted);
            notes = noted == len; /* the deeper folders share that row */
        }
    }
    return rc;
}
