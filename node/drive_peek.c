#include "node/drive_peek.h"

#include <string.h>

#include "base/buf.h"
#include "node/drive_identity.h"
#include "node/drive_note.h"

struct names {
    bool any, used;
};

static void see_name(void *arg, const char *name)
{
    struct names *n = arg;

    n->any = n->any || !drive_name_is_harmless(name);
    n->used = n->used || strstr(name, ".seg") != NULL ||
              strcmp(name, DRIVE_NOTE_NAME) == 0;
}

static bool has_note(const struct drive_ops *ops, const char *dir)
{
    struct drive_file *file;

    if (ops->open(ops->data, dir, DRIVE_NOTE_NAME, 0, &file, NULL) != 0) {
        return false;
    }
    ops->close(ops->data, file);
    return true;
}

void drive_peek(const struct drive_ops *ops, const char *dir,
                struct drive_peek *out, struct buf *note)
{
    struct drive_identity id;
    bool is_drive = drive_identity_read(ops, dir, &id, NULL) == 0;
    struct names names = {.any = is_drive,
                          .used = is_drive && has_note(ops, dir)};
    struct drive_note file;
    /* Listing a full rotating drive takes seconds. */
    int status =
        names.used ? 0 : ops->list(ops->data, dir, see_name, &names, NULL);

    *out = (struct drive_peek){.is_empty = status == ERR_NOT_FOUND ||
                                           (status == 0 && !names.any)};
    if (!is_drive) {
        return;
    }
    out->is_drive = true;
    out->used = names.used || status != 0;
    out->id = id.drive;
    memcpy(out->cluster, id.cluster, sizeof out->cluster);
    if (note != NULL) {
        drive_note_read(ops, dir, &file, note, NULL);
    }
}
