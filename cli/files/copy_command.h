/* copy_command.h: the options and the set-up that cp, mv and sync share.
 *
 * Threads: one.
 */
#ifndef GODWIT_CLI_COPY_COMMAND_H
#define GODWIT_CLI_COPY_COMMAND_H

#include "base/units.h"
#include "cli/files/copy.h"
#include "cli/frame/outcome.h"
#include "cli/frame/stores.h"
#include "cli/transfer/filter.h"
#include "cli/transfer/unseal.h"
#include "cli/transfer/upload.h"
#include "client/s3_about.h"

/* It must start as zeroes. */
struct copy_command {
    struct cli_options common;
    struct copy_options copy;
    struct filter filter;
    bool dry_run;
    struct config_list identity;
    char *names, *encryption;
    char *cache_control, *storage_class;
    struct config_list metadata, tags;
    char *from_profile, *from_endpoint;
    char *to_profile, *to_endpoint;
    /* copy_command_open fills these. */
    struct outcome outcome;
    struct s3_about about;
    struct seal_names names_key;
    struct unseal_identities identities;
    struct cli_store own, from, to; /* @own is used unless another is named */
    struct target target;           /* of all sources */
    struct folder_strays strays;
};

/* These rows also fit a struct that begins with a struct copy_command. */
#define COPY_COMMAND_ROWS                                                      \
    CLI_ROW(struct copy_command, "parallel", UINT, copy.parallel, "4", 1,      \
            UPLOAD_PARALLEL_MAX, "N",                                          \
            "Number of parts or files to transfer in parallel."),              \
        CLI_ROW(struct copy_command, "part-size", SIZE, copy.part_bytes,       \
                "16MiB", 5 * MIB, 5120 * MIB, "BYTES",                         \
                "Size of the parts of large files."),                          \
        CLI_ROW(struct copy_command, "multipart-min", SIZE,                    \
                copy.multipart_min, "32MiB", 5 * MIB, 5120 * MIB, "BYTES",     \
                "Files of at least this size are sent in parts."),             \
        CLI_ROW(                                                               \
            struct copy_command, "content-type", STRING, copy.content_type,    \
            NULL, 0, 0, "TYPE",                                                \
            "Content type of the objects. Default: guessed from the key's "    \
            "extension."),                                                     \
        CLI_ROW(struct copy_command, "cache-control", STRING, cache_control,   \
                NULL, 0, 0, "TEXT", "Cache-Control header of uploads."),       \
        CLI_ROW(struct copy_command, "metadata", LIST, metadata, NULL, 0, 0,   \
                "NAME=VALUE", "Metadata of uploads."),                         \
        CLI_ROW(struct copy_command, "tag", LIST, tags, NULL, 0, 0,            \
                "NAME=VALUE", "A tag of uploads."),                            \
        CLI_ROW(struct copy_command, "storage-class", STRING, storage_class,   \
                NULL, 0, 0, "CLASS", "Storage class of uploads."),             \
        CLI_ROW(struct copy_command, "identity", LIST, identity, NULL, 0, 0,   \
                "FILE", "Open sealed objects with the identities in FILE."),   \
        CLI_ROW(struct copy_command, "names", STRING, names, NULL, 0, 0,       \
                "FILE",                                                        \
                "Seal (encrypt) the objects' names with the first identity "   \
                "in FILE."),                                                   \
        CLI_ROW(                                                               \
            struct copy_command, "encryption", STRING, encryption, NULL, 0, 0, \
            "WHOSE",                                                           \
            "Between buckets: source demands each object's own encryption, "   \
            "and "                                                             \
            "target leaves it to the default of TARGET, which may be none."),  \
        CLI_ROW(struct copy_command, "from-profile", STRING, from_profile,     \
                NULL, 0, 0, "NAME",                                            \
                "Read SOURCE from another store, with the endpoint_url and "   \
                "keys of "                                                     \
                "this profile in the credentials file."),                      \
        CLI_ROW(struct copy_command, "from-endpoint", STRING, from_endpoint,   \
                NULL, 0, 0, "URL", "Read SOURCE from the store at URL."),      \
        CLI_ROW(struct copy_command, "to-profile", STRING, to_profile, NULL,   \
                0, 0, "NAME", "Like --from-profile, but for TARGET."),         \
        CLI_ROW(struct copy_command, "to-endpoint", STRING, to_endpoint, NULL, \
                0, 0, "URL", "Like --from-endpoint, but for TARGET."),         \
        CLI_ROW(struct copy_command, "quiet", BOOL, copy.quiet, NULL, 0, 0,    \
                NULL, "Show no progress, and do not list what is done."),      \
        FILTER_ROWS(struct copy_command, filter),                              \
        OUTCOME_ROWS(struct copy_command), CLI_ROWS(struct copy_command)

/* Reads the keys and opens the stores for the @count @names, of which the last
 * is the target. Call copy_command_close even after a failure; it also frees
 * the options of @command. */
int copy_command_open(struct copy_command *o, char *const *names, int count,
                      struct err *err);
void copy_command_close(struct copy_command *o,
                        const struct cli_command *command);

/* Prepares the copy from @from to @to, and calls @fn with the path or key of
 * each. Without @fn, it only checks that the names and the options fit. */
int copy_command_run(struct copy_command *o, const char *from, const char *to,
                     int (*fn)(void *arg, struct copy *c, const char *from,
                               const char *to, struct err *err),
                     void *arg, struct err *err);

enum copy_removes { COPY_REMOVES_SOURCES, COPY_REMOVES_TARGET };

/* For a command that removes files or objects. Refuses a mistyped s3:// or
 * --exclude, and an identity file among what could be removed. */
int copy_command_check_removal(const struct copy_command *o, char *const *names,
                               int count, enum copy_removes removed,
                               struct err *err);

#endif
