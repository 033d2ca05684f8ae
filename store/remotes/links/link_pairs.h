/* link_pairs.h: pairs the versions of one key with their replicas, and decides
 * about a version that has none.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_LINK_PAIRS_H
#define GODWIT_STORE_LINK_PAIRS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/s3_client.h"
#include "meta/meta.h"
#include "meta/tables/replication/meta_mend.h"
#include "store/remotes/links/link_check.h"

struct s3_lifecycle;
struct s3_tags;

/* A key with more versions on one side is not compared, which bounds memory. */
#define LINK_PAIRS_MAX 20000

/* The versions of one key, newest first. It starts zeroed. */
struct link_pairs {
    struct meta_list here;
    struct s3_versions there;
    const struct s3_version **replica; /* for each of @here, or NULL */
    bool *taken;                       /* for each of @there */
};
void link_pairs_free(struct link_pairs *p);

/* Forgets all pairs. */
void link_pairs_reset(struct link_pairs *p);
void link_pairs_join(struct link_pairs *p, size_t here, size_t there);
/* Forgets the pairs of erased versions, whose replicas may have to go. */
void link_pairs_part_erased(struct link_pairs *p);
/* Pairs the versions for a remote that keeps ids and times. */
void link_pairs_by_id(struct link_pairs *p);
/* Pairs version @i, which the remote says that it has under another id, with a
 * listed one of the same time and content, if one is left. */
void link_pairs_join_twin(struct link_pairs *p, size_t i);
/* Pairs objects with the same size and ETag, keeping their order. */
void link_pairs_by_content(struct link_pairs *p);
/* Returns true if the object @e has @size and @etag, which may be in quotes. */
bool link_same_content(const struct meta_list_entry *e, uint64_t size,
                       const char *etag);

/* Returns the index of the remote's current version, or the count of all. */
size_t link_pairs_current(const struct link_pairs *p);
/* Returns true if the remote has the current version, but serves the replica of
 * an older one with other contents. */
bool link_pairs_serves_older(const struct link_pairs *p);

/* Where a version would stand among the remote's versions of its key. */
struct link_place {
    uint64_t since_ms; /* when a newer one was written; 0: it is the newest */
    size_t newer;      /* how many newer ones there are, at most */
    size_t markers; /* the delete markers among them, apart from the newest */
};
struct link_place link_pairs_place(const struct link_pairs *p, size_t i);
/* Returns true if the remote's lifecycle @rules may have removed the version @e
 * by @now_ms. @alone says that the remote has no older version of the key. */
bool link_may_have_expired(const struct s3_lifecycle *rules,
                           const struct meta_list_entry *e,
                           const struct s3_tags *tags, struct link_place place,
                           bool alone, uint64_t now_ms);

/* What is known about a version that the remote does not list. */
struct link_absence {
    /* META_FATE_FORGOTTEN if the remote is no Godwit, and so cannot tell. */
    enum meta_fate fate;
    /* The remote's deletions count as much as ours: the link goes both ways, or
     * the version has come from there. */
    bool peer;
    bool removals; /* the link replicates permanent deletions */
    /* A restore may have brought the version back here, or the remote's
     * lifecycle rules are unknown. */
    bool doubtful;
    bool force;
    /* The remote replaces another, and is offered all, as by a new link. */
    bool is_new;
};
/* Returns LINK_COMPARED if the remote has the version after all, and otherwise
 * LINK_SENT, LINK_WITHHELD, LINK_ENDED or LINK_PENDING. */
enum link_count link_decide(const struct link_absence *a);

#endif
