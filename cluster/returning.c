#include "cluster/returning.h"

#include <string.h>

#include "base/err.h"
#include "cluster/join_wire.h"
#include "meta/command/command_decode.h"
#include "meta/tables/registry/meta_cluster.h"

/* Returns the server of the drive @id, or NULL. */
static const struct meta_server *owner_of(const struct meta_registry *r,
                                          uint16_t id)
{
    const struct meta_drive *d = meta_registry_drive(r, id);

    return d != NULL ? meta_registry_server(r, d->server) : NULL;
}

/* Returns the one server whose drives @q holds, or NULL with the reason. */
static const struct meta_server *find_server(const struct meta_registry *r,
                                             const struct join_question *q,
                                             struct err *err)
{
    const struct meta_server *found = NULL;

    err_set(err, ERR_MISMATCH, "none of the folders holds a drive");
    for (unsigned i = 0; i < q->drive_count; i++) {
        uint16_t id = q->held.ids[i];
        const struct meta_server *s = owner_of(r, id);
        if (id == JOIN_NO_DRIVE) {
            continue;
        }
        if (s == NULL) {
            err_set(err, ERR_MISMATCH,
                    "the catalogue does not know drive %u, so it is older "
                    "than that drive, which may have the only copy of some "
                    "shards: keep its contents. If objects cannot be read, "
                    "undo the restore. Otherwise pass another, empty folder",
                    (unsigned)id);
            return NULL;
        }
        if (found != NULL && s != found) {
            err_set(err, ERR_MISMATCH,
                    "the drives belong to different servers, %u (%s) and %u "
                    "(%s): pass only the drives of one",
                    found->id, found->name, s->id, s->name);
            return NULL;
        }
        found = s;
    }
    return found;
}

static int check_server(const struct meta_server *s,
                        const struct join_question *q, struct err *err)
{
    if (s->state == META_SERVER_REMOVED) {
        return err_set(err, ERR_MISMATCH,
                       "the drives belong to server %u (%s), which was removed "
                       "for good: join with empty drives",
                       s->id, s->name);
    }
    if (strcmp(s->zone, q->zone) != 0) {
        return err_set(err, ERR_MISMATCH,
                       "zone: the drives belong to server %u (%s): start it "
                       "with --zone %s",
                       s->id, s->name, s->zone);
    }
    if (s->roles != q->roles) {
        return err_set(err, ERR_MISMATCH,
                       "roles: the drives belong to server %u (%s): start it "
                       "with --roles %snode%s",
                       s->id, s->name,
                       s->roles & META_SERVER_GATEWAY ? "gateway," : "",
                       s->roles & META_SERVER_META ? ",meta" : "");
    }
    return 0;
}

/* Returns the index of the first drive of @a with this @id, or their count. */
static unsigned index_of(const struct join_answer *a, uint16_t id)
{
    unsigned i = 0;

    while (i < a->drive_count && a->drives[i] != id) {
        i++;
    }
    return i;
}

static int place_drives(const struct meta_registry *r,
                        const struct meta_server *s,
                        const struct join_question *q, struct join_answer *a,
                        struct err *err)
{
    a->drive_count = q->drive_count;
    memcpy(a->drives, q->held.ids, q->drive_count * sizeof a->drives[0]);
    for (size_t i = 0; i < r->drive_count; i++) {
        const struct meta_drive *d = &r->drives[i];
        unsigned at = index_of(a, JOIN_NO_DRIVE);
        if (d->server != s->id || d->state == META_DRIVE_REMOVED ||
            index_of(a, d->id) < a->drive_count) {
            continue;
        }
        if (at == a->drive_count &&
            (!q->held.may_lack || at == JOIN_DRIVES_MAX)) {
            return err_set(err, ERR_MISMATCH,
                           "drive: server %u (%s) also has drive %u: pass all "
                           "of its usual --drive options. To run without the "
                           "others, add --accept-new-drives",
                           s->id, s->name, (unsigned)d->id);
        }
        if (at == a->drive_count) {
            a->drive_count++;
        }
        a->drives[at] = d->id;
    }
    return 0;
}

int returning_judge(const struct meta_registry *r,
                    const struct join_question *q, struct join_answer *a,
                    struct err *err)
{
    const struct meta_server *s;
    int rc;

    if (memcmp(q->held.cluster, r->cluster.id, sizeof r->cluster.id) != 0) {
        return err_set(err, ERR_MISMATCH,
                       "the drives belong to another cluster: join that one, "
                       "or pass empty drives");
    }
    s = find_server(r, q, err);
    if (s == NULL) {
        return ERR_MISMATCH;
    }
    rc = check_server(s, q, err);
    a->server = s->id;
    return rc == 0 ? place_drives(r, s, q, a, err) : rc;
}
