/* apply_step.h: one command on its way into the database.
 *
 * What the files of apply share. Functions return 0 or a failure of the
 * database; what the command comes to (0, or a refusal that
 * meta/command/command.h names) is left in status. A command is judged whole
 * before its first write.
 *
 * Threads: the apply thread.
 */
#ifndef GODWIT_META_APPLY_STEP_H
#define GODWIT_META_APPLY_STEP_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/apply/meta_apply.h"
#include "meta/command/command.h"
#include "meta/db/lookup.h"
#include "meta/tables/events/event.h"
#include "meta/tables/replication/command_link.h"
#include "policy/version_lock.h"

#define APPLY_RUN_LOW_BITS 0xffffffu /* of a chunk id: place in its run */
#define META_IDS_PER_ENTRY 1024      /* ids by place in an entry */
#define APPLY_BODY_PARTS 3           /* kind after enum command_content */

_Static_assert(COMMAND_MANIFEST + 1 == APPLY_BODY_PARTS, "kept in rows");

struct step {
    struct meta_apply *a;
    struct meta_db *db;
    const struct command *c;
    uint64_t id; /* free for what this command makes */
    int status;
    uint64_t body;    /* what it gives */
    uint64_t refusal; /* enum command_refusal, with a status */
    uint64_t version; /* of META_VERSION_*: what was made or removed */
    uint8_t *codes;
    uint64_t bucket_flags;  /* of step_bucket: the bucket's */
    uint64_t bucket_due;    /* ... and META_DUE_*, or rules */
    uint64_t bucket_shared; /* ... and its site, if it gives shared names */
    struct command_bytes version_id; /* of the version that an event is of */
    bool erases;    /* the bytes of what goes have to go, too, and at once */
    uint64_t ruled; /* the bucket whose policy db->policy is; 0: not read */
    struct command_bytes bucket_name;
    uint32_t events;              /* noted so far */
    uint32_t owed;                /* likewise: apply_link.c */
    uint32_t changes;             /* as well: due_note */
    struct command_bytes changed; /* the last key of those */
    /* Of the version that is made; from the command, unless it is set. */
    struct {
        bool given; /* lock, retain_ms and hold are not the command's */
        uint8_t lock;
        uint64_t retain_ms;
        bool hold;
        uint8_t *tags; /* not NULL: instead of the command's; owned */
        size_t tags_len;
    } made;
    /* Where that version goes, as replica_place has decided. */
    struct {
        uint64_t number, name, modified_ms;
        bool late; /* the key has a newer version */
    } place;
    /* The event of a VERSION_PLACE, while it is recorded. */
    const struct command_place_event *class_event;
    /* What an audited command adds to its row in command_table.h. */
    struct {
        bool skip; /* this one changes nothing that the audit log shows */
        /* A variant is logged under the name of its plain form, because it
         * makes the same change, and programs search the log for that name. */
        enum command_type as;
        struct buf detail; /* see audit_detail */
    } audit;
    struct err *err;
};

/* ---- apply_step.c: statements and names ---- */

/* Returns the index of the log entry that is being applied. */
uint64_t step_entry(const struct step *s);

/* The functions of meta/db/query.h, on the step's connection. */
struct query step_query(struct step *s, struct sql sql);
int step_run(struct step *s, struct sql sql);
int step_has(struct step *s, bool *found, struct sql sql);
int step_number(struct step *s, uint64_t *out, struct sql sql);
/* Runs the statements in their order, until one fails. */
#define step_run_all(s, ...) step_run_list(s, SQL_LIST(__VA_ARGS__))
#define SQL_LIST(...) ((const struct sql[]){__VA_ARGS__, {NULL, NULL}})
int step_run_list(struct step *s, const struct sql *list);

/* Gives the command the outcome @status, for the reason @why. Returns 0. */
int step_refuse(struct step *s, int status, enum command_refusal why);

/* The bucket's id, or status ERR_NO_BUCKET; ERR_BUSY: it is being deleted. */
int step_bucket(struct step *s, const struct command_bytes *name, uint64_t *id);

struct version_row {
    bool there;
    char etag[META_ETAG_MAX];
    size_t etag_len;
    uint64_t body;
    uint64_t size_bytes;
    uint64_t modified_ms;
    uint64_t seq;
    uint64_t name;                /* meta/tables/objects/version_name.h */
    char id[META_VERSION_ID_MAX]; /* if the name is a hash */
    size_t id_len;
    uint64_t flags; /* VERSION_* */
    uint8_t lock;
    uint64_t retain_ms;
    bool in_history;
    struct version_lock by_rules; /* of the bucket's policy: policy_see */
};
/* The columns that the tables version and history share. */
#define VERSION_COLUMNS                                                 \
    "bucket, key, seq, size, etag, modified, body, attrs, flags, lock," \
    " retain, tags, name, id"
/* An UPDATE of the row of @v. The values begin with its bucket, key and seq. */
#define SQL_UPDATE_VERSION(v, set, more, ...)                              \
    ((v)->in_history                                                       \
         ? SQL("UPDATE history SET " set                                   \
               " WHERE bucket = ?1 AND key = ?2 AND seq = ?3" more,        \
               __VA_ARGS__)                                                \
         : SQL("UPDATE version SET " set " WHERE bucket = ?1 AND key = ?2" \
               " AND version = 0 AND seq = ?3" more,                       \
               __VA_ARGS__))
/* Reads one row of the key, without what the policy says of it. */
int step_version_row(struct step *s, enum version_lookup which, uint64_t bucket,
                     const struct command_bytes *key, uint64_t value,
                     struct version_row *v);
/* Opens the row of @v again, for the columns that it leaves out. */
struct query step_version_again(struct step *s, uint64_t bucket,
                                const struct command_bytes *key,
                                const struct version_row *v);
/* What the key names now. */
int step_version(struct step *s, uint64_t bucket,
                 const struct command_bytes *key, struct version_row *v);
/* 0, ERR_NO_KEY or ERR_PRECONDITION. */
int step_judge(const struct command_bytes *if_match,
               const struct command_bytes *if_none_match,
               const struct version_row *v);
/* Where an object is to be named: its bucket, and what the key names now.
 * Status is ERR_NO_BUCKET or that of the condition. */
int step_place(struct step *s, const struct command_bytes *attrs,
               const struct command_condition *condition, uint64_t *bucket,
               struct version_row *old);
/* Let the key name @body, then let go of what it named. The new name comes
 * first: an object copied onto itself keeps its body. */
int step_version_put(struct step *s, const struct command_bytes *etag,
                     uint64_t bucket, const struct version_row *old,
                     uint64_t size_bytes, uint64_t body,
                     const struct command_bytes *attrs);

/* ---- what each command does: a function of its name, in an apply_*.c ---- */

#define X(name, number, format, fields, apply, ...) \
    int apply_##apply(struct step *s, const struct command_##fields *c);
COMMAND_TABLE(X)
#undef X

/* ---- apply_version.c: versions of a key ---- */

/* The version that META_VERSION_* or a name stands for. */
int version_find(struct step *s, uint64_t bucket,
                 const struct command_bytes *key, uint64_t which,
                 struct version_row *v);
/* The same by a number or META_VERSION_NULL. */
int version_find_number(struct step *s, uint64_t bucket,
                        const struct command_bytes *key, uint64_t number,
                        struct version_row *v);
/* Finds a version of the command's key. The status is ERR_PRECONDITION unless
 * it still has @body and @attrs, and 0 otherwise. */
int version_find_unchanged(struct step *s, uint64_t bucket, uint64_t which,
                           uint64_t body, const struct command_bytes *attrs,
                           struct version_row *v);
/* Returns the number of @v, or META_VERSION_NULL. */
uint64_t version_number_of(const struct version_row *v);
enum version_kept { VERSION_FREE, VERSION_ON_HOLD, VERSION_RETAINED };
/* Does something keep it? Hold beats retention; *@until_ms is when the longest
 * of retentions ends. @bypass as in the command. */
enum version_kept version_kept(const struct step *s,
                               const struct version_row *v, bool bypass,
                               uint64_t *until_ms);
/* Status ERR_RETAINED when @v must stay. */
void version_judge_retained(struct step *s, const struct version_row *v,
                            bool bypass);
/* Stores the flags and the retention of @v, and @tags unless that is NULL. */
int version_write(struct step *s, uint64_t bucket,
                  const struct command_bytes *key, const struct version_row *v,
                  const struct command_bytes *tags);
/* Judge what a put, or a delete without a version, would replace. */
int version_judge_delete(struct step *s, uint64_t bucket,
                         const struct command_bytes *key,
                         const struct version_row *old);
/* ... and what a put asks for. */
int version_judge_put(struct step *s, const struct command_bytes *attrs,
                      uint64_t bucket, const struct version_row *old);
/* Sets status ERR_QUOTA if the bucket has no room for a new version of the
 * command's key. @ended is what the command frees apart from the version that
 * it replaces. */
int version_judge_room(struct step *s, uint64_t bucket,
                       const struct version_row *old, uint64_t size_bytes,
                       const uint64_t ended[META_QUOTAS]);
/* Keep in the history what the key names now, if its bucket keeps versions, and
 * remove the null version from there if a new one comes. *@kept: @old is not to
 * be released. */
int version_make_room(struct step *s, uint64_t bucket,
                      const struct command_bytes *key,
                      const struct version_row *old, bool *kept);
/* Delete what the key names, as its bucket has it: for good, or by a marker,
 * the @i-th that the command makes. Sets s->version. */
int version_delete_newest(struct step *s, uint64_t bucket,
                          const struct command_bytes *key,
                          const struct version_row *v, uint32_t i);
/* Puts a delete marker, the @i-th of the command, right above the current
 * version @v, which it updates. That replaces nothing, and records no event. */
int version_hide(struct step *s, uint64_t bucket,
                 const struct command_bytes *key, struct version_row *v,
                 uint32_t i);
/* Delete one version for good; what is newest then is what the key names. */
int version_remove(struct step *s, uint64_t bucket,
                   const struct command_bytes *key,
                   const struct version_row *v);
/* Until when and how strictly a new version is retained; and until when by
 * governance, where a stricter lock ends before. */
int version_retention(struct step *s, uint64_t bucket, uint8_t *lock,
                      uint64_t *retain_ms, uint64_t *governed_ms);
uint64_t version_number(const struct step *s, uint32_t i);
/* Returns a number above @low and below @high that version_number never
 * returns, or 0 if there is none. */
uint64_t version_number_between(uint64_t low, uint64_t high);
/* Is @number of a later command than @other? */
bool version_is_later(uint64_t number, uint64_t other);
/* The lowest that the entry @index of the log can give. */
uint64_t version_number_from(uint64_t index);
/* What BUCKET_CONFIG of VERSIONING and OBJECT_LOCK means for the bucket. */
int version_config(struct step *s, const struct command_bucket_config *c,
                   uint64_t bucket);
/* Stores a setting or a record of the bucket, or removes it if @len is 0. */
int version_config_put(struct step *s, uint64_t bucket,
                       enum meta_config_kind kind, const void *value,
                       size_t len);

/* ---- apply_upload.c ---- */

struct upload_row {
    uint64_t bucket;
    uint64_t body;
    uint8_t key[META_KEY_MAX];
    size_t key_len;
};

/* Finds the upload, checks the parts that @c lists, and sums their sizes. The
 * status can become one of those of UPLOAD_COMPLETE. */
int upload_judge_parts(struct step *s, const struct command_upload_complete *c,
                       struct upload_row *u, uint64_t *size_bytes);
/* Ends the upload, and makes the body @u->body of those parts. */
int upload_make_body(struct step *s, const struct command_upload_complete *c,
                     const struct upload_row *u);
/* Reads what the command's upload counts for. Status ERR_NO_UPLOAD. */
int upload_usage(struct step *s, uint64_t out[META_QUOTAS]);

/* ---- apply_event.c: what is told of objects ---- */

/* Record an event of the bucket that step_bucket found, for each target that
 * its rules name. */
int event_note(struct step *s, uint64_t bucket, enum event_type type,
               const struct command_bytes *key, uint64_t version,
               uint64_t size_bytes, const struct command_bytes *etag);
enum event_type event_of_put(const struct command *c);
/* A version is gone, or hidden by the marker @version. */
int event_note_removed(struct step *s, uint64_t bucket,
                       const struct command_bytes *key, uint64_t version,
                       bool marker);
/* Something was said of @v, s->version of the command's key. */
int event_note_set(struct step *s, uint64_t bucket, enum event_type type,
                   const struct version_row *v);
int event_target_exists(struct step *s, const struct command_bytes *name,
                        bool *found);
/* Counts one more event as lost to the target. */
int event_note_lost(struct step *s, const struct command_bytes *target);
/* What BUCKET_CONFIG of NOTIFICATION means for the bucket. */
int event_config(struct step *s, const struct command_bucket_config *c,
                 uint64_t bucket);

/* ---- apply_policy.c: what the bucket's policy demands ---- */

/* What it says of a version that was read. */
int policy_see(struct step *s, uint64_t bucket, const struct command_bytes *key,
               struct version_row *v);
/* Raise the retention of the version that the command makes to the minimum, or
 * give it that besides. */
int policy_retention(struct step *s, uint64_t bucket, uint64_t now_ms,
                     uint8_t *lock, uint64_t *retain_ms, uint64_t *governed_ms);
/* Status ERR_POLICY when what the command's attrs say is not sealed as it must
 * be. */
int policy_judge_attrs(struct step *s, const struct command_bytes *attrs,
                       uint64_t bucket);
/* The same when what comes does not say one of the purposes that it may have.
 */
int policy_judge_purpose(struct step *s, const struct command_bytes *attrs,
                         uint64_t bucket);
/* The same when a new key can be read, and must not be. */
int policy_judge_name(struct step *s, uint64_t bucket,
                      const struct command_bytes *key);
/* Status ERR_POLICY when the command's content does not stand in the zones that
 * the bucket keeps to. Small objects in rows are on every server. */
int policy_judge_content(struct step *s, const struct command_content *content,
                         uint64_t bucket);
/* Does the bucket keep to some zones? */
int policy_is_resident(struct step *s, uint64_t bucket, bool *is);
/* Status ERR_POLICY when a policy keeps every server out of the zone that the
 * command's is to stand in, or its data in the zone @from, which may be NULL.
 */
int policy_judge_zone(struct step *s, const struct command_bytes *zone,
                      const struct command_bytes *from);
/* What BUCKET_CONFIG of STORE_POLICY means for the bucket. */
int policy_config(struct step *s, const struct command_bucket_config *c,
                  uint64_t bucket);

/* ---- apply_body.c: bytes, and who names them ---- */

/* May new content name this run? Not once it is garbage: its chunks may be
 * gone from the drives already (a retry of a put whose first try was applied
 * and replaced meanwhile). Status ERR_BUSY then. */
int apply_content_check(struct step *s, const struct command_content *content);
/* One more row names the run of the command's content. */
int apply_content_keep(struct step *s, const struct command_content *content);
/* A row that named this manifest is going; the last one makes garbage. */
int apply_manifest_release(struct step *s, const uint8_t *manifest, size_t len);
/* The chunks of a garbage run are gone from the drives. ERR_CORRUPT: a row
 * still names it. */
int apply_run_forget(struct step *s, const uint8_t *manifest);
/* Like apply_manifest_release, but first checks the length of a part's. */
int apply_part_manifest_release(struct step *s, const uint8_t *manifest,
                                size_t len);
/* Release every part of @body and remove their rows. */
int apply_parts_release(struct step *s, uint64_t body);
int apply_body_insert(struct step *s, uint64_t id, unsigned kind,
                      uint64_t parts, const struct command_bytes *content);
/* Makes the body s->id of @content, which apply_content_check has accepted. */
int apply_body_make(struct step *s, const struct command_content *content);
/* Reads the number of versions that name @body: 0 if it is gone. */
int apply_body_names(struct step *s, uint64_t body, uint64_t *count);
int apply_body_set_manifest(struct step *s, uint64_t body,
                            const uint8_t *manifest, size_t len);
int apply_body_refs(struct step *s, uint64_t body, int64_t more);
/* One name of @body is going; with the last one go its bytes. */
int apply_body_release(struct step *s, uint64_t body);

/* ---- apply_bundle.c: bodies that share a chunk ---- */

/* What a run has: a row that names it, or garbage. */
struct run_row {
    uint64_t hi, lo;
    bool there;
    uint64_t refs, garbage;
};
int apply_run_read(struct step *s, const uint8_t *manifest, struct run_row *r);

/* @body has this manifest from now on; nothing unless it has a slice. After
 * apply_content_keep. */
int bundle_join(struct step *s, uint64_t body, const uint8_t *manifest,
                size_t len);
/* May the first body of a run name this? Status ERR_BUSY if it has a slice of a
 * chunk that may be gone. */
int bundle_judge_first(struct step *s, const struct command_bytes *manifest);
/* The chunk of a garbage run is gone. */
int bundle_forget(struct step *s, const uint8_t *manifest, size_t len);
/* Call one of these after apply_manifest_release: the first if @body was stored
 * anew, the second if it is deleted. */
int bundle_leave(struct step *s, uint64_t body, const uint8_t *manifest,
                 size_t len);
int bundle_end(struct step *s, uint64_t body, const uint8_t *manifest,
               size_t len);

/* ---- apply_due.c: when to look at which key ---- */

/* Something of the key has changed: it is to be looked at soon. @left: it has
 * versions still. */
int due_note(struct step *s, uint64_t bucket, const struct command_bytes *key,
             bool left);
/* The bucket has no key or time any more, and notes no changes. */
int due_forget(struct step *s, uint64_t bucket);
/* Now and then: remove some rows of such buckets. */
#define DUE_SWEEP_MAX 5000 /* takes 50 ms, and nothing is applied meanwhile */
int due_sweep(struct step *s);

/* ---- apply_place.c: how far the jobs have walked ---- */

/* Moves the places at @key back to the nearest key that has a version. */
int walk_leave_key(struct step *s, uint64_t bucket,
                   const struct command_bytes *key);

/* ---- apply_link.c: what other stores must still hear ---- */

/* @what (META_OWED_*) of a version is owed, if its bucket is linked. @version
 * is its number, or META_VERSION_NULL. */
int link_note(struct step *s, uint64_t bucket, const struct command_bytes *key,
              uint64_t version, unsigned what, uint64_t size_bytes);
/* Sets *@stamps to whether the command's change of tags or locks gets a stamp,
 * because the bucket is linked or may be linked again. */
int link_stamps_changes(struct step *s, uint64_t bucket, bool *stamps);
/* Like link_note, for a change of the existing version @v. */
int link_note_changed(struct step *s, uint64_t bucket,
                      const struct command_bytes *key,
                      const struct version_row *v, unsigned what);
/* The version @v was removed. Its changes are no longer owed, but its removal
 * may be. */
int link_note_removed(struct step *s, uint64_t bucket,
                      const struct command_bytes *key,
                      const struct version_row *v);
/* What BUCKET_CONFIG of REPLICATION means for the bucket. */
int link_config(struct step *s, const struct command_bucket_config *c,
                uint64_t bucket);
/* The bucket, which has s->bucket_flags, gets @flags. */
int link_flags(struct step *s, uint64_t bucket, uint64_t flags);
/* The bucket is being removed. */
int link_remove(struct step *s, uint64_t bucket);
int remote_exists(struct step *s, const struct command_bytes *name,
                  bool *found);

/* ---- apply_folder.c ---- */

/* A version of @key is gone, and its replica may stay. */
int folder_note_left(struct step *s, uint64_t bucket,
                     const struct command_bytes *key);

/* ---- apply_replica.c: versions that several sites share ---- */

/* Decides the number, name and time of the @i-th version that the command
 * makes, in s->place. @old is the key's current version. The status can become
 * ERR_EXISTS, ERR_BUCKET_STATE or ERR_LIMIT, but only for a replica. */
int replica_place(struct step *s, uint64_t bucket,
                  const struct command_bytes *key,
                  const struct version_row *old, uint32_t i);
/* Returns the name of the @i-th version that this site makes in the command. */
uint64_t replica_own_name(const struct step *s, uint32_t i);
/* Returns true if the command brings a version of REPLICA_SITE_FOREIGN. */
bool replica_is_foreign(const struct step *s);
/* Returns the VERSION_* flags that follow from s->place and the replica. */
uint64_t replica_flags(const struct step *s);
/* Returns the column name of the version at s->place, and sets s->version_id to
 * its column id. */
uint64_t replica_stored_name(struct step *s);
/* The command has inserted its version of @key. Remembers it if it is a
 * replica, and queues it if the bucket is linked. */
int replica_note_made(struct step *s, uint64_t bucket,
                      const struct command_bytes *key, uint64_t size_bytes);
/* Finds the version that the command's replica names. Sets s->body to 1 if it
 * is there, or is known to have been removed. */
int replica_find(struct step *s, uint64_t bucket, struct version_row *v);
/* The command removes a version that has not arrived, so it never may. */
int replica_note_unknown(struct step *s, uint64_t bucket);
/* The version @v was removed. */
int replica_note_removed(struct step *s, uint64_t bucket,
                         const struct command_bytes *key,
                         const struct version_row *v);
/* Stamps a change of the tags or the hold of @v, and may add to @v->flags. Sets
 * *@wins to false if a replica's change must be ignored. */
int replica_stamp(struct step *s, uint64_t bucket, struct version_row *v,
                  bool *wins);

/* ---- apply_retention.c: the retention of a version that sites share ---- */

/* Changes @v as the command, an OBJECT_RETAIN of another site, says. Sets
 * *@changed to false if @v stays as it is. */
int retention_merge(struct step *s, uint64_t bucket, struct version_row *v,
                    bool *changed);
/* Changes @v as the command, an OBJECT_RETAIN of a client, says. */
int retention_set(struct step *s, uint64_t bucket, struct version_row *v);
/* The version @v was removed. */
int retention_note_removed(struct step *s, uint64_t bucket,
                           const struct command_bytes *key,
                           const struct version_row *v);

/* ---- apply_partition.c ---- */

/* Adds the command's bucket, with the id s->id. */
int bucket_insert(struct step *s, struct command_bytes owner,
                  uint64_t created_ms, uint64_t flags);
int bucket_set_flags(struct step *s, uint64_t id, uint64_t flags);
/* Opens the values that all buckets have for a setting or a record. */
struct query bucket_configs_of_kind(struct step *s, unsigned kind);
/* Is there anything in the bucket? */
int bucket_has_any(struct step *s, uint64_t id, bool *has);
/* With its configuration. */
int bucket_remove(struct step *s, uint64_t id);
/* Status ERR_BUSY unless the command has the ticket that is out, or none is. */
int bucket_judge_ticket(struct step *s, uint64_t id);
/* Entries of another partition's audit log: status ERR_PRECONDITION unless they
 * come next. */
int audit_judge_origin(struct step *s);

/* ---- meta_apply.c ---- */

/* Of the layout in place; 0 when there is none. */
int apply_layout_epoch(struct step *s, uint64_t *epoch);

/* ---- apply_revision.c ---- */

/* Sets the status if the command names another revision than the present one.
 */
[[nodiscard]] int revision_validate(struct step *s);

/* ---- apply_user.c ---- */

enum principal { PRINCIPAL_USER, PRINCIPAL_GROUP };
int principal_exists(struct step *s, enum principal kind,
                     const struct command_bytes *name, bool *found);
/* Stores the command's policy under its name. */
int principal_put(struct step *s, const struct command_user_put *c,
                  enum principal kind);
/* Renames a user or a group by the statements of @list. */
int principal_rename(struct step *s, const struct command_user_rename *c,
                     enum principal kind, const struct sql *list);

/* ---- apply_audit.c: changes ---- */

/* The command was applied: if it is a change, let the audit log tell of it. */
int audit_note_change(struct step *s);
/* Logs one deletion of an OBJECTS_DELETE as if it were an OBJECT_DELETE. */
int audit_note_deletion(struct step *s, const struct command_bytes *key,
                        uint64_t version);
/* Adds a word such as "state=up" to the command's audit entry. */
void audit_detail(struct step *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* ---- apply_timeline.c ---- */

/* The command was applied: if it is a change, records its index. */
void timeline_note(struct step *s);
/* Returns true once the log shows that no program of a format below 9 applies
 * it any more. From then on, a command may do what those programs do not. */
bool timeline_has_begun(const struct step *s);

/* ---- apply_device.c: deliveries ---- */

/* May the command's device deliver this? */
int device_judge(struct step *s);
/* It has: once more would be twice. */
int device_delivered(struct step *s);

/* ---- apply_erase.c ---- */

/* Makes sure that the command's request has a row, in another partition than
 * the first. @place: below which number the versions are that were there; 0: by
 * the time. */
int erase_make_share(struct step *s, uint64_t request, uint64_t place);
/* One more link (meta/tables/erasures/meta_erase.h) for what was erased. */
void erase_link(uint8_t digest[32], const struct command_erased *item,
                uint64_t size_bytes, const void *etag, size_t etag_len);

/* ---- apply_follow.c ---- */

/* Finds out whether the active place is at the remote that the command names.
 */
int follow_uses_remote(struct step *s, const struct command_remote_remove *c,
                       bool *used);

/* ---- apply_task.c ---- */

/* If @bucket has a hold for @target, this adds the encoded event @content to
 * the hold, or counts it as lost, and sets *@held. */
int task_hold_event(struct step *s, const struct command_bytes *target,
                    const struct command_bytes *bucket,
                    const struct command_bytes *content, bool *held);
/* Removes the users and holds of the target that the command names. */
int task_forget_target(struct step *s,
                       const struct command_event_target_remove *c);

#endif
