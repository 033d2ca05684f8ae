/* subject_gaps.h: what a search for a person's objects cannot see.
 *
 * The search goes by metadata. It misses gathered readings that were not sorted
 * by that field, and whatever a device has yet to deliver. These functions find
 * both, so that neither an erasure nor an export claims too much.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_SUBJECT_GAPS_H
#define GODWIT_GATEWAY_SUBJECT_GAPS_H

#include <stdbool.h>
#include <stdint.h>

struct edge_policy;
struct err;
struct json_writer;
struct meta_erase;
struct meta_list_entry;
struct store;

/* Returns true if @e holds readings, and does not say whose they are
 * by the metadata @field. */
bool subject_is_unsorted(const struct meta_list_entry *e, const char *field);

/* Returns false if the device with these @settings has no policy. */
bool subject_read_policy(const char *settings, struct edge_policy *out);
/* Returns a time before which a device held nothing that it has not delivered
 * since, or 0. It goes by the device's @settings and its @report of @seen_ms,
 * and compares the device's clock only with itself. */
uint64_t subject_delivered_until(const char *settings, const char *report,
                                 uint64_t seen_ms);

/* Returns true if @e is the erasure of a subject, a device or a prefix. */
bool subject_counts_devices(const struct meta_erase *e);
/* Both write members of "left" (docs/openapi.yaml) about such an erasure
 * @e. @named adds examples, which a receipt must not have. */
int subject_put_devices(struct store *store, const struct meta_erase *e,
                        bool named, struct json_writer *w, struct err *err);
int subject_put_versions(struct store *store, const struct meta_erase *e,
                         bool named, struct json_writer *w, struct err *err);
/* Counts this site's devices for the erasure @e of another site, which lacks a
 * subject's field and value. kept_census.h explains @selection. */
int subject_answer_site(struct store *store, const struct meta_erase *e,
                        const char *selection, struct json_writer *w,
                        struct err *err);
/* For an erasure of keys, writes "gathered_lines_may_remain" if an agent may
 * also have gathered their content. */
int subject_put_lines(struct store *store, const struct meta_erase *e,
                      struct json_writer *w, struct err *err);
/* Writes "left" if @e is the erasure of one key, and devices may keep some. Ask
 * the other @sites only if they have just answered about the bucket's replicas.
 * One that has not is named there, and would cost a second time-out. */
int subject_put_keepers(struct store *store, const struct meta_erase *e,
                        bool sites, struct json_writer *w, struct err *err);
/* For the dry run of @e, whose id is 0: writes the member "keeping_devices" if
 * it would reach any. */
int subject_put_keeper_count(struct store *store, const struct meta_erase *e,
                             struct json_writer *w, struct err *err);
/* Writes "folder_remains" if @e erases one key, and the folder of that name
 * has other objects. The user may have meant those. */
int subject_put_folder(struct store *store, const struct meta_erase *e,
                       struct json_writer *w, struct err *err);

/* The versions that may be the person's, although they are not selected. */
struct subject_near {
    uint64_t joint, encoded;
    char *joint_key, *encoded_key; /* of the first of each */
};
/* Counts @e in @n, which begins zeroed, if it is such a version. */
void subject_near_see(struct subject_near *n, const struct meta_erase *subject,
                      const struct meta_list_entry *e);
/* Writes the counts that are not 0, with the keys if @named, and frees @n. */
void subject_near_finish(struct subject_near *n, bool named,
                         struct json_writer *w);

#endif
