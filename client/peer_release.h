/* peer_release.h: which releases of Godwit work with this one over HTTP.
 *
 * The command, a site or a link may be one release behind the other side. The
 * newer side refuses anything older, because the older one cannot know what has
 * changed since. A server does so in gateway/serve/http_release.c, and a client
 * in s3_release.c. The rule covers only Godwit's own requests, which are those
 * of the admin API and of replication. It covers neither plain S3 nor agents.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLIENT_PEER_RELEASE_H
#define GODWIT_CLIENT_PEER_RELEASE_H

/* The previous release. A unit test fails if it falls behind. */
#define PEER_RELEASE_OLDEST "0.8.0"
/* In every release, a client's User-Agent is this, followed by its release. */
#define PEER_RELEASE_AGENT "godwit/"
/* A server names its release in each answer to that User-Agent. Releases up to
 * 0.8.0 name it only in their answer to /-/status. */
#define PEER_RELEASE_HEADER "x-godwit-release"
/* Likewise, it sends this header if it runs under the name `minio`. */
#define PEER_RELEASE_AS_MINIO_HEADER "x-godwit-as-minio"
#define PEER_RELEASE_TOO_OLD "which is too old for" /* is in each refusal */

/* Returns true if @release is older than PEER_RELEASE_OLDEST. A text that does
 * not have the form MAJOR.MINOR.PATCH is no evidence of that. */
[[nodiscard]] bool peer_release_is_too_old(const char *release);

#endif
