/* access_source.h: chooses the catalogue whose access a restore takes.
 *
 * Access has one history. A restore takes it whole from one catalogue, the
 * *source*, and never combines two. That is the newest one that can be read.
 * Unless it is also known to have the last change that the store has made, the
 * access is unproven (meta/tables/history/meta_access_origin.h).
 *
 * Threads: one.
 */
#ifndef GODWIT_META_RESTORE_ACCESS_SOURCE_H
#define GODWIT_META_RESTORE_ACCESS_SOURCE_H

#include "meta/tables/history/meta_access_origin.h"

struct meta_rebuild;

struct access_source {
    char *dir;        /* null if no catalogue is newer than the new one */
    const char *name; /* of @dir, for the report */
    /* If the source was itself restored to an earlier time, it has never had
     * some buckets and versions of the new catalogue. Their last access is in
     * this catalogue, which continues the new one. It may be null. */
    char *heir;
    /* If the source admits only root, versions may have returned in it. This is
     * then the last catalogue that admitted everybody, if it is left. */
    char *accepted;
    enum access_origin origin; /* of the new catalogue */
};

/* Chooses for the new catalogue in the folder @made, among @r->dir and the
 * folders beside it. One of those is @newest, the newest state of a mirror or a
 * continuous backup, unless that is null. Free @out in any case. */
[[nodiscard]] int access_source_choose(const struct meta_rebuild *r,
                                       const char *made, const char *newest,
                                       struct access_source *out,
                                       struct err *err);
void access_source_free(struct access_source *source);

#endif
