/* download.h: an object to a file, that can go on where it stopped.
 *
 * Bytes go to NAME.<16 hex>.godwit-part beside the file, where the hex digits
 * stand for endpoint, key, ETag and size; whole and checked it is renamed. A
 * part file that is found goes on with If-Match from its end, so a changed
 * object is never mixed with an old one. Its bytes are verified by the object's
 * checksum or, if there is none, by the part file's record (part_record.h).
 *
 * Threads: a download blocks its caller.
 */
#ifndef GODWIT_CLI_DOWNLOAD_H
#define GODWIT_CLI_DOWNLOAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/digest.h"

struct err;
struct progress;
struct s3_client;
struct s3_info;
struct unseal_identities;

struct download_options {
    struct s3_client *client;
    const char *endpoint;
    bool no_clobber; /* refuse when the file is there */
    bool only_new;   /* as for whole_file_rename */
    /* Its name is not synced, which would slow a tree of small files by a
     * third. A power cut leaves it whole or missing. */
    bool is_in_tree;
    const char *version; /* NULL: the current one */
    const char *etag;    /* that it must still have, or NULL */
    /* Unless NULL, it is called with @arg for the headers of what is read. */
    void (*on_headers)(void *arg, const struct s3_info *info);
    void *arg;
    struct progress *progress;
    /* Open what comes; NULL: as stored. Then a download begins anew each time:
     * nothing half-opened stays behind. */
    const struct unseal_identities *identities;
    /* Unless NULL, it is set to true if what was written is still sealed. */
    bool *left_sealed;
};

/* @path may also be a special file (base/files/special.h), which is written to
 * directly. */
int download_file(const struct download_options *o, const char *bucket,
                  const char *key, const char *path, struct err *err);

/* Name of the part file; free(). */
char *download_part_path(const char *endpoint, const char *bucket,
                         const char *key, const char *etag, uint64_t size,
                         const char *path);

/* Returns the CRC64NVME of the whole object in base64, or NULL. */
const char *download_crc_of(const struct s3_info *info);
/* Returns any checksum of the whole object in base64, and sets *@kind. The
 * caller frees it. Returns NULL if there is none. */
char *download_checksum_of(const struct s3_info *info, enum digest_kind *kind);
/* Ends @d, and returns ERR_MISMATCH unless it gives that @checksum. */
int download_compare(struct digest *d, const char *checksum, struct err *err);

/* Returns ERR_DENIED if a folder in @path, after its first @root_len bytes, is
 * a link or a file. */
int download_check_inside(const char *path, size_t root_len, struct err *err);

/* Make the folders above @path, mode 0777 less umask. */
int download_make_folders(const char *path, struct err *err);

/* The path that @relative, a part of a key, has below the folder that it is put
 * into: as AWS's tools do it "a//b" and "/a/b" are "a/b". Gives it in *@path
 * (free()) and returns NULL, or else why there is no such file. */
const char *download_name(const char *relative, char **path);

#endif
