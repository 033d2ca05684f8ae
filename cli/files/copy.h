/* copy.h: files to objects, objects to files, and objects to objects.
 *
 * One by one, or all that is below a folder or prefix: then several at a time,
 * and what cannot be copied is told by its name and reason while the rest goes
 * on. Objects are copied by CopyObject within one store, and through memory
 * (transfer.h) between two, or if the target may be the source. A move removes
 * each source by the rules of copy_rule.h, if the source is unchanged. A
 * download replaces only a file of exactly its name, and counts for a move only
 * under that name.
 *
 * Threads: a recursive copy runs threads of its own and blocks its caller.
 */
#ifndef GODWIT_CLI_COPY_H
#define GODWIT_CLI_COPY_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cli/transfer/folder.h"
#include "cli/transfer/key_spelling.h"
#include "cli/transfer/objects.h"
#include "cli/transfer/target.h"

struct cli_store;
struct err;
struct move_links;
struct progress;
struct s3_about;
struct seal_names;
struct unseal_identities;
struct upload_options;

struct copy_options {
    bool clobber; /* replace what is there */
    bool quiet;
    bool move;
    bool deletes; /* at the target, what the source lacks */
    bool exact;   /* refuse a copy that might lose its key */
    const struct filter *filter;
    struct move_links *links; /* of a move */
    /* The prefixes below the target that are still to be copied, as in
     * "s3://b/p/". NULL ends the list, which may itself be NULL. */
    char *const *pending;
    uint64_t parallel;
    uint64_t part_bytes;
    uint64_t multipart_min;
    char *content_type; /* NULL: that of the source, or by the key's ending */
    const struct s3_about *about; /* the further headers of uploads */
    char *version;                /* of the one source; NULL: the current one */
    const struct unseal_identities *identities; /* NULL: as stored */
    const struct seal_names *names;             /* NULL: keys are not sealed */
    /* Where those come from, or NULL. Neither file is replaced, and that of the
     * names is not uploaded. */
    const struct config_list *identity_files;
    const char *names_file;
    /* These select what a recursive copy takes from a store; or NULL. */
    char *where, *subject;
    bool no_match_ok;   /* a prefix may yield nothing */
    bool skip_unsorted; /* for export.h */
};

enum copy_direction { COPY_UP, COPY_DOWN, COPY_ACROSS };

/* Whether a source and its target can be two names of one object. */
enum copy_naming : uint8_t {
    /* One side keeps its keys, or is a file, whose change would be noticed. */
    NAMING_UNIQUE,
    NAMING_VISIBLE, /* the stores' answers can show that they are not */
    /* Each is a file or at rclone, which may serve that file or follow links,
     * and answers from a cache. */
    NAMING_OPAQUE,
};

/* What the request for a copy of an object has asked the target to keep. */
struct copy_sent {
    bool encryption, tags;
    unsigned header_kinds; /* as in struct transfer_source */
};

/* One file or object to copy. */
struct copy_pair {
    char *from; /* path or key */
    char *to;   /* key or path */
    uint64_t size;
    bool size_unknown;
    bool is_named; /* on the command line, and not found in a listing */
    char *plain; /* a file's name is that of this key, too; NULL: of no other */
    /* Of a source that is an object; @etag is NULL if it was not looked at. */
    char *etag;
    uint64_t time_ms; /* as listed, until copy_note_headers */
    bool is_pinned;   /* --where has selected it, so it must still have @etag */
    bool has_rival;   /* as in struct move_evidence */
    bool may_be_source;     /* @to is not proved to be another object */
    enum spelling spelling; /* of @to */
    struct copy_sent sent;
    char *copy_etag;  /* of the object that an upload has made, or NULL */
    bool is_replaced; /* the copy has read an object with another ETag */
    size_t number;    /* for the step after the copy */
    /* In a move, it is not NULL while the copy is written and the source is
     * still to be removed. It describes an upload's file before it was read,
     * and a download's file when it arrived. */
    struct folder_file *arrived;
};

/* Where objects are. */
struct copy_place {
    const struct cli_store *store;
    const char *bucket;
};

struct copy {
    const struct copy_options *o;
    struct copy_place from, to; /* if it is objects that are there */
    struct progress *progress;
    enum copy_direction direction;
    enum copy_naming naming;
    struct outcome *outcome;
    struct target *target; /* examined unless a plain cp uploads or downloads */
    bool link_unknown;    /* the source's replication rules could not be read */
    bool link_elsewhere;  /* they send delete markers to a third bucket */
    bool asks_encryption; /* the target does not keep it by itself */
    /* An optional step after each copy. */
    void (*copied)(void *arg, const struct copy_pair *i);
    void *copied_arg;
    size_t given_len;             /* of the target, as the user has spelt it */
    struct folder_strays *strays; /* of all sources */
    /* of a recursive copy */
    size_t root_len; /* of the local folder, with which each path begins */
    struct copy_pair *items;
    size_t count;
    struct listed_folders listed; /* of a move's target, during one step */
    pthread_mutex_t mutex;
    void *files; /* under mutex; names that are those of other keys, too */
};

/* Before the first copy, when options, places, target and direction are set.
 * Call copy_close even after a failure. */
int copy_init(struct copy *c, struct err *err);
void copy_close(struct copy *c);

/* Returns the objects at @place, which is @c->from or @c->to. */
struct objects copy_objects(const struct copy *c,
                            const struct copy_place *place);

struct upload_options copy_upload_options(const struct copy *c,
                                          unsigned parallel);

bool copy_between_stores(const struct copy *c);
/* Returns true if both places are one bucket at one endpoint. */
bool copy_within_bucket(const struct copy *c);

/* Returns ERR_BAD_INPUT if the source @from and the target @to are the same
 * key, or if they are @prefixes and one contains the other. It also notices a
 * bucket that is reached by two addresses, and deletions that a link
 * would pass on to the other side. */
int copy_check_apart(struct copy *c, const char *from, const char *to,
                     bool prefixes, struct err *err);
/* Returns ERR_DENIED if the copy would replace an object of a pending source,
 * or would be taken for one. */
int copy_check_pending(const struct copy *c, const struct copy_pair *i,
                       struct err *err);
/* After copy_check_apart: returns ERR_DENIED if a link might pass the removal
 * of this source on to its copy. */
int copy_check_move(const struct copy *c, const struct copy_pair *i,
                    struct err *err);

/* Takes the time of @pair from the headers that its copy has read. */
void copy_note_headers(void *pair, const struct s3_info *source);

/* Copies one object to an object. copy_foresee_encryption is for a dry run, if
 * the target's default encryption cannot be read. */
int copy_across(struct copy *c, struct copy_pair *i, unsigned parallel,
                struct err *err);
int copy_foresee_encryption(struct copy *c, const struct copy_pair *i,
                            struct err *err);

/* Asks the stores, once the target is examined. */
enum copy_naming copy_find_naming(const struct copy *c);
/* Before a copy: sets @i->may_be_source. Returns ERR_DENIED if a store might
 * write the copy of a move over the object of another key. */
int copy_check_names(struct copy *c, struct copy_pair *i, struct err *err);
/* After the copy: fails unless it is proved to be another object. */
[[nodiscard]] int copy_check_distinct(const struct copy *c, struct copy_pair *i,
                                      struct err *err);

/* After a copy to a store: fails if the source of a move must stay. Otherwise
 * it only warns of what the target has dropped. */
int copy_confirm(const struct copy *c, const struct copy_pair *i,
                 struct err *err);
/* Says what the copies have besides their bytes, as in "tags were". It leaves
 * out what copy_confirm has missed, or could not read. */
const char *copy_what_was_kept(const struct target *t);

/* Copies or moves one file or object, and tells the outcome if that succeeds.
 * ERR_EXISTS: it is there, and is not to be replaced. */
int copy_pair(struct copy *c, struct copy_pair *i, unsigned parallel,
              struct err *err);

/* copy_add takes the strings of @i. copy_all copies what was added, tells the
 * outcome of each, and empties the list. */
void copy_add(struct copy *c, struct copy_pair i);
void copy_all(struct copy *c);

/* Copies everything below the folder or prefix @from to below @to. */
int copy_recursive(struct copy *c, const char *from, const char *to,
                   struct err *err);

/* Tells the outcome that the source object @key is not copied, and @why. */
void copy_refuse(const struct copy *c, const char *key, const char *why);
#define COPY_FOREIGN_NAME "its name is not sealed by this identity"
#define COPY_SAME_FILE "another key maps to the same file"

/* @s with a '/' at its end, unless it is empty; free(). */
char *copy_as_folder(const char *s);

#endif
