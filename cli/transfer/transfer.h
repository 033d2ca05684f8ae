/* transfer.h: an object of one store to another, through memory.
 *
 * The copy gets the object's bytes, type, metadata and tags (s3_about.h). What
 * is smaller than multipart_min goes in one piece; what is larger in parts,
 * each read and sent by itself, so that a connection that breaks costs one part
 * at most. Before the upload is completed, what was read is compared with the
 * first store's checksum of the whole, if it has one.
 *
 * Threads: a transfer runs threads of its own and blocks its caller.
 */
#ifndef GODWIT_CLI_TRANSFER_H
#define GODWIT_CLI_TRANSFER_H

#include <stdbool.h>

struct err;
struct s3_client;
struct s3_info;
struct target;
struct upload_options;

/* What is copied. */
struct transfer_source {
    struct s3_client *client;
    const char *bucket;
    const char *key;
    const char *version; /* NULL: the current one */
    const char *etag;    /* that it must still have, or NULL */
    /* If not NULL, the copy asks this target for the source's encryption, and
     * *@asked says whether there was any. */
    struct target *encryption;
    bool *asked;
    bool *tagged; /* is set if the object has tags */
    /* It gets a bit for each kind of metadata that the object has. All user
     * metadata is one kind, and each other header is one. */
    unsigned *header_kinds;
    /* It is called with @arg for the headers of what is read. */
    void (*on_headers)(void *arg, const struct s3_info *info);
    void *arg;
};

/* Copies it to the store of @o, without its tags if that refuses all tags. An
 * error of the other store that says that the key is there is ERR_PRECONDITION,
 * and none of the first is. */
int transfer_object(const struct upload_options *o,
                    const struct transfer_source *from, const char *bucket,
                    const char *key, struct err *err);

#endif
