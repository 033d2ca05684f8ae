/* upload.h: a file or a stream to an object, in parts when it is large.
 *
 * A file of at least multipart_min bytes goes as a multipart upload, parallel
 * parts at a time. The upload's id is kept in a small file (upload_state_path)
 * until it is complete; when the same file (path, size, time) is sent to the
 * same key again, parts that are there already are compared by their MD5 and
 * not sent twice. If the file, its headers, the part size or the bucket's
 * encryption has changed, the old upload is aborted.
 *
 * Threads: an upload runs threads of its own and blocks its caller.
 */
#ifndef GODWIT_CLI_UPLOAD_H
#define GODWIT_CLI_UPLOAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cli/frame/parallel.h"
#include "client/upload_part_size.h"

struct err;
struct http_header;
struct progress;
struct s3_client;

#define UPLOAD_PARALLEL_MAX PARALLEL_MAX

struct upload_options {
    struct s3_client *client;
    const char *endpoint; /* part of the state's name */
    unsigned parallel;    /* 1..UPLOAD_PARALLEL_MAX */
    uint64_t part_bytes;
    uint64_t multipart_min;
    const char *content_type;          /* NULL: by the key's ending */
    const struct http_header *headers; /* more that the object gets */
    size_t header_count;
    bool no_clobber;        /* only when the key is not there */
    bool honours_condition; /* the store is known to obey If-None-Match */
    /* Unless NULL, it is set if no_clobber had to rely on that regardless. */
    _Atomic bool *wrote_blindly;
    struct progress *progress;
    char **
        etag; /* unless NULL, gets that of the object, which the caller frees */
};

/* Sends the file @path, and fails if that changes meanwhile. */
int upload_file(const struct upload_options *o, const char *path,
                const char *bucket, const char *key, struct err *err);

/* Send what @fd gives to its end. Not resumable. */
int upload_stream(const struct upload_options *o, int fd, const char *bucket,
                  const char *key, struct err *err);

/* With no_clobber, returns ERR_PRECONDITION if something is there. It comes
 * before a copy or an upload in parts (transfer_rule.h). */
int upload_refuse_clobber(const struct upload_options *o, const char *bucket,
                          const char *key, struct err *err);

/* Sends @len bytes in one piece, without a look for no_clobber. */
int upload_bytes(const struct upload_options *o, const void *p, size_t len,
                 const char *bucket, const char *key, struct err *err);

/* Send in parts what is read from elsewhere, each part when its turn comes and
 * into memory. If a part is read, so is each one before it. Not resumable. */
struct upload_source {
    uint64_t size;
    const char *crc64nvme; /* of the whole, in base64; NULL: not known */
    int (*read)(void *arg, uint64_t offset, void *p, size_t len,
                struct err *err); /* any thread */
    void *arg;
};
int upload_source(const struct upload_options *o, const struct upload_source *s,
                  const char *bucket, const char *key, struct err *err);

/* Returns true if @etag is the MD5 of these bytes of the file @fd. */
bool upload_same_md5(int fd, uint64_t offset, uint64_t size, const char *etag);

/* Returns the path of @name in Godwit's part of the user's state folder, or
 * NULL if the user has none. The caller frees it. */
char *upload_state_folder(const char *name);

/* Where the id of such an upload is kept; NULL: no home for it. free(). */
char *upload_state_path(const char *endpoint, const char *bucket,
                        const char *key, const char *path);

/* "image/jpeg" for "a.jpg"; "application/octet-stream" when not known. */
const char *upload_content_type(const char *key);

#endif
