/* move_page.h: walks both stores side by side, for a pass or a proof.
 *
 * A page has about 1,000 versions of the old store, and the keys between them
 * that only this store has. Several threads visit one key each.
 *
 * Threads: a job's own, and those that it starts for the visits.
 */
#ifndef GODWIT_STORE_MOVE_PAGE_H
#define GODWIT_STORE_MOVE_PAGE_H

#include <stdatomic.h>

#include "store/documents/version_id.h"
#include "store/remotes/moves/move_erased.h"
#include "store/remotes/moves/move_job.h"
#include "store/remotes/moves/move_source.h"

/* What has become of a version of the old store. */
enum move_standing {
    MOVE_IS_ABSENT,
    MOVE_IS_HERE,
    MOVE_IS_STALE, /* the old store has replaced a null version since it came */
    MOVE_IS_CHANGED, /* a client has written the null version here */
    MOVE_IS_DELETED, /* it was deleted here */
};

struct move_pair {
    const struct s3_version *there;
    char id[VERSION_ID_TEXT]; /* its id here */
    uint64_t name;            /* ... as version_id_parse gives it */
    /* Its time, but not before that of an older version, so that this store
     * orders them as the old one does. */
    uint64_t time_ms;
    enum move_standing standing;
    const struct meta_list_entry *here; /* NULL if absent or deleted */
};

struct move_page;

struct move_key {
    const struct move_page *page;
    const char *name;
    struct move_pair *pairs; /* the oldest first */
    size_t count;
    struct meta_list here; /* all versions here, the newest first */
    bool unread;           /* they could not be read */
    bool *paired;          /* for each of those: a pair refers to it */
};

struct move_page {
    struct move_job *job;
    const char *bucket;
    const struct move_state *state;
    bool is_proof; /* which of the state's walks this is */
    /* Of the keys that only this store has: none are visited, those with a
     * replica, or all. */
    enum { MOVE_NO_OTHERS, MOVE_OTHER_REPLICAS, MOVE_ALL_OTHERS } others;
    unsigned threads;
    /* Counts what it finds and does. An error is counted as a failure of the
     * key. */
    int (*visit)(const struct move_key *k, struct move_tally *t,
                 struct err *err);
    /* move_page_run sets the rest. */
    struct store *store;
    struct move_source source;
    struct move_erasures erasures;
    uint64_t site;                     /* of the bucket here: replica_name.h */
    bool is_linked;                    /* the bucket here is replicated */
    bool has_copied_rules;             /* move_rules.h */
    struct move_tally changes;         /* of move_find_changes */
    atomic_uint silence;               /* how often a store has not answered */
    atomic_bool lacks_tags;            /* for the source */
    bool copies_small;                 /* see move_small.h */
    bool needs_witness, lacks_witness; /* see move_witness.h */
    char witness[META_KEY_MAX + 1];
    atomic_uint
        *probes; /* counts the sample reads of a page (move_current.c) */
};

/* Visits the next few pages of the walk, and saves the result of each.
 * Returns true if it has got on. A page that cannot be listed, or during which
 * a store stops answering, is tried again later. */
bool move_page_run(struct move_page *p);

/* Returns why the old store's lack of a version does not show that a client has
 * deleted or replaced it, or NULL. */
const char *move_why_keep(const struct move_page *p);

/* Reads the version @e of the key, or returns ERR_NO_KEY if it is gone. */
int move_key_read(const struct move_key *k, const struct meta_list_entry *e,
                  bool with_content, struct meta_object *out, struct err *err);

/* Sets *@set to those of COPY_TAGS and COPY_HOLD that a client has
 * changed of the key's version @o. */
int move_key_changed(const struct move_key *k, const struct meta_object *o,
                     unsigned *set, struct err *err);

/* Gets a setting, or "" if the store has none such (move.c). Free it. */
int move_get_document(struct s3_client *client, const char *bucket,
                      const char *setting, char **out, struct err *err);
/* Gets digests of the old store's settings, also after a failure. */
int move_read_settings(struct s3_client *client, const char *bucket,
                       uint64_t out[MOVE_SETTINGS], struct err *err);
/* Adds changed settings and unmoved buckets to @t. Before the switch it also
 * blocks public access that the old store may no longer grant. */
int move_find_changes(const struct move_page *p, struct move_tally *t,
                      struct err *err);

/* ---- move_pairs.c ---- */

/* Reads the versions of @name here, and pairs the @count versions at @there,
 * the newest first, with them. Call move_key_free even after a failure. */
int move_key_pair(const struct move_page *p, const char *name,
                  const struct s3_version *there, size_t count,
                  struct move_key *out, struct err *err);
void move_key_free(struct move_key *k);
/* These two give what a listing shows of a version, for copy_compare.h. */
struct copy_version move_shown_there(const struct s3_version *there);
struct copy_version move_shown_here(const struct meta_list_entry *here);
/* These return true if @here has the size and ETag of a copy of @there. */
bool move_is_alike(const struct s3_version *there,
                   const struct meta_list_entry *here);
bool move_is_described(const struct move_version *there,
                       const struct meta_list_entry *here);
/* Sets *@erased if an erasure covers the version of @pair, which is not here.
 * @v describes it; if @v is NULL, *@erased is set only if no description could
 * change that. Returns ERR_DENIED if the version is covered but locked, because
 * it may then be neither brought nor dropped. */
int move_is_erased(const struct move_key *k, const struct move_pair *pair,
                   const struct move_version *v, bool *erased, struct err *err);
/* Like move_is_erased, but asks the old store for the description if it
 * matters. It does for a version that was erased here, because the old store
 * may have locked it after it was copied. */
int move_ask_erased(const struct move_key *k, const struct move_pair *pair,
                    bool *erased, struct err *err);
/* Returns ERR_EXISTS if the delete marker of @pair would hide an object that
 * was written here. Gives the ETag of the key's @current object, or "". */
int move_judge_marker(const struct move_key *k, const struct move_pair *pair,
                      char current[META_ETAG_MAX + 1], struct err *err);

/* ---- move_conflict.c ---- */

/* Counts and names the key in @t if clients have changed it in both stores. */
int move_find_conflict(const struct move_key *k, struct move_tally *t,
                       struct err *err);

/* ---- move_current.c ---- */

/* Compares what a client gets for the key in each store, and names a difference
 * in @t, which is the tally of this key alone. In a cut-over, that or a version
 * that cannot be read also counts as a problem. Call it after the visit. */
int move_check_current(const struct move_key *k, struct move_tally *t,
                       struct err *err);
/* Counts a failure in @t unless the bucket here takes writes. @away_bytes are
 * still to be fetched. */
void move_check_writable(const struct move_page *p, uint64_t away_bytes,
                         struct move_tally *t);

/* ---- move_take.c ---- */

/* Fills the zeroed @out with the place of all bytes of @there, which @v
 * describes. */
int move_locate(const struct move_key *k, const struct s3_version *there,
                const struct move_version *v, struct meta_away *out,
                struct err *err);

/* Stores the version of @pair, which @v describes, with the time @time_ms and
 * its bytes away, unless @v has them. @v is NULL for a delete marker. Returns
 * ERR_EXISTS if it is here or was deleted, or if move_judge_marker does. */
int move_take(const struct move_key *k, const struct move_pair *pair,
              const struct move_version *v, uint64_t time_ms, struct err *err);
/* Gives the version here the tags, hold and retention of @there, as far as the
 * enum copy_aspect bits in @differ say. What a client has set here stays.
 */
int move_update(const struct move_key *k, const struct move_pair *pair,
                const struct move_facts *there, unsigned differ,
                struct err *err);
/* Gives the version @o of @pair the headers and the checksum of @there. Returns
 * ERR_PRECONDITION if its attrs have changed since it was read. */
int move_amend(const struct move_key *k, const struct move_pair *pair,
               const struct meta_object *o, const struct move_facts *there,
               struct err *err);
/* Removes the version @e, which the old store has deleted or replaced. */
int move_remove(const struct move_key *k, const struct meta_list_entry *e,
                struct err *err);
/* Aborts the uploads that an interrupted move_take has left in @bucket. */
int move_abort_uploads(struct store *store, const char *bucket,
                       struct err *err);

#endif
