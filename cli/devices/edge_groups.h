/* edge_groups.h: the parts of `godwit edge` that concern groups of devices.
 *
 * Each function asks the server and prints the result.
 * Threads: the main one.
 */
#ifndef GODWIT_CLI_EDGE_GROUPS_H
#define GODWIT_CLI_EDGE_GROUPS_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/frame/cli.h"

struct answer;
struct err;
struct json_node;
struct json_writer;

#define EDGE_POLICY_TIMEOUT_MS                    \
    (30 * 60 * 1000) /* for changing many devices \
                      */

/* The options of `godwit edge`. */
struct edge_options {
    struct cli_options common;
    char *bucket, *prefix, *seal, *names;
    struct config_list recipient, gather;
    uint64_t expires_ms;
    bool read, write_only, all;
    char *set, *merge, *group, *limit;
    char *key, *version, *output, *release, *share, *tolerate;
    char *folder, *sources, *store;
    char *fingerprint;
    char *since, *until, *id, *playlist, *proxy;
    bool urgent, uncertain, again, wait, cancel, objects;
};

/* Gets the prefix that the options give the device or group @name, as the store
 * is to see it. The caller frees it. */
int edge_prefix(const struct edge_options *o, const char *name, char **out,
                struct err *err);
/* Gets the sealed prefix of @device in the group that --group names, or NULL
 * without --names. The caller frees it. Returns ERR_BAD_INPUT unless the group
 * seals names with the key of --names. */
int edge_group_prefix(const struct edge_options *o, const char *device,
                      char **out, struct err *err);
/* Gets the enrolment code in @a, followed by the key of --names, which the
 * server never sees. edge_code_free wipes it, and accepts NULL. */
int edge_code(const struct edge_options *o, const struct answer *a, char **out,
              struct err *err);
void edge_code_free(char *code);
/* Like answer_show without a printer, but with @code in place of the server's,
 * which lacks the key for names. */
bool edge_code_show(const struct edge_options *o, const struct answer *a,
                    const char *code);
/* Warns on standard error if the options name only one recipient. */
void edge_recommend_spare(const struct edge_options *o);

/* Warns if @prefix, the value of @field, looks like a pattern. */
void edge_warn_of_pattern(const char *field, const char *prefix);

/* Returns true if an option that a group's defaults would replace was given. */
bool edge_has_terms(const struct edge_options *o);
/* Appends the file of --set or --merge, or the standard input for "-". It
 * refuses an identity and all that is not JSON, so that no key is sent by
 * mistake. */
int edge_read_file(const char *path, struct buf *out, struct err *err);
/* Writes the file of --merge as the member "merge". */
int edge_put_patch(const struct edge_options *o, struct json_writer *w,
                   struct err *err);
/* Sends a change, and shows what it ends. @body may be NULL. */
int edge_change(const struct edge_options *o, const char *path,
                const char *const *pairs, const struct buf *body,
                struct err *err);

/* Writes the members for the bucket, @prefix and the sealing options. */
void edge_put_terms(const struct edge_options *o, const char *prefix,
                    struct json_writer *w);

/* Creates the group @name, or changes its defaults. */
int edge_group_put(const struct edge_options *o, const char *name,
                   struct err *err);
int edge_groups_list(const struct edge_options *o, struct err *err);
/* Finds the group that --group names in the new answer @a. */
int edge_group_find(const struct edge_options *o, struct answer *a,
                    const struct json_node **out, struct err *err);
/* These concern the group that --group names. */
int edge_group_code(const struct edge_options *o, struct err *err);
int edge_group_show_policy(const struct edge_options *o, struct err *err);
/* Fails if @device is seen to seal its names with another key than --names. */
int edge_check_names(const struct edge_options *o, const char *device,
                     struct err *err);
/* Forgets @device, unless it is seen to be outside a --group that is given. */
int edge_group_remove_device(const struct edge_options *o, const char *device,
                             struct err *err);

#endif
