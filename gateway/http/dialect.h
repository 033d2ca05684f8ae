/* dialect.h: whose rules a request is read by, where AWS and MinIO differ.
 *
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_DIALECT_H
#define GODWIT_GATEWAY_DIALECT_H

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/names.h"
#include "base/text.h"
#include "client/peer_release.h"
#include "gateway/http/request.h"
#include "store/store.h"

/* The limit that MinIO shows in a list of uploads or parts, if none is asked.
 */
constexpr uint64_t DIALECT_MINIO_PAGE_MAX = 10000;

/* Returns true if the server was started under the name "minio". */
static inline bool dialect_is_minio(const struct request *r)
{
    return r->store != NULL && server_is_minio(r->store->options);
}

/* Returns true if MinIO's client mc has sent the request, whatever the server's
 * name. Its User-Agent ends with the name of its program file. */
static inline bool dialect_is_mc(const struct request *r)
{
    const char *agent = request_header(r, "user-agent");
    const char *library = agent != NULL ? strstr(agent, " minio-go/") : NULL;
    const char *program = library != NULL ? strchr(library + 1, ' ') : NULL;
    char name[sizeof "minio-client_"];

    if (program == NULL) {
        return false;
    }
    snprintf(name, sizeof name, "%.*s", (int)strcspn(program + 1, "/."),
             program + 1);
    return names_have(STRINGS("mc", "mcli", "minio-client", "minio-mc"), name);
}

/* Returns true if Godwit's own command or console has sent the request. A web
 * page cannot set User-Agent. */
static inline bool dialect_is_godwit(const struct request *r)
{
    const char *agent = request_header(r, "x-amz-user-agent");

    agent = agent != nullptr ? agent : request_header(r, "user-agent");
    return agent != nullptr && text_starts(agent, PEER_RELEASE_AGENT);
}

/* Returns true for Godwit's own command, but not for its console. */
static inline bool dialect_is_command(const struct request *r)
{
    const char *agent = request_header(r, "user-agent");

    return agent != nullptr && text_starts(agent, PEER_RELEASE_AGENT);
}

/* Returns true for MinIO's Java SDK up to release 8.5. It discards the answer
 * to CompleteMultipartUpload, with its ETag, if that has a checksum. */
static inline bool dialect_is_old_minio_java(const struct request *r)
{
    const char *agent = request_header(r, "user-agent");
    const char *library = agent != NULL ? strstr(agent, " minio-java/") : NULL;
    unsigned major, minor;

    return library != NULL &&
           sscanf(library, " minio-java/%4u.%4u", &major, &minor) == 2 &&
           (major < 8 || (major == 8 && minor <= 5));
}

/* Returns true if the version id @text stands for none. AWS refuses an empty
 * one. */
static inline bool dialect_omits_version(const struct request *r,
                                         const char *text)
{
    return text != NULL && text[0] == '\0' && dialect_is_minio(r);
}

/* Chooses between the errors that AWS and MinIO give for the same mistake. */
static inline enum s3_error dialect_error(const struct request *r,
                                          enum s3_error aws,
                                          enum s3_error minio)
{
    return dialect_is_minio(r) ? minio : aws;
}

/* Appends @name as a listing with encoding-type=url has it. MinIO writes a
 * space as a plus sign. */
static inline void dialect_encode_name(const struct request *r,
                                       const char *name, struct buf *out)
{
    while (*name != '\0') {
        const size_t len = strcspn(name, " ");

        text_uri_encode(out, name, len, true);
        name += len;
        if (*name == ' ') {
            buf_str(out, dialect_is_minio(r) ? "+" : "%20");
            name++;
        }
    }
}

/* MinIO repeats the ETag of a copy or a completed upload in a header. */
static inline void dialect_reply_etag(struct request *r, const char *etag)
{
    if (dialect_is_minio(r)) {
        reply_header(r, "ETag", "\"%s\"", etag);
    }
}

#endif
