#include "store/options.h"

#include <string.h>

#include "base/err.h"
#include "base/text.h"
#include "base/units.h"
#include "meta/restore/window.h"
#include "meta/tables/registry/command_cluster.h"
#include "policy/condition.h"
#include "store/keys/root_source.h"
#include "store/mirror/plan.h"

#include <stddef.h>

#define ROW(key, type, field, deflt, min, max, arg, help)                  \
    {                                                                      \
        key, CONFIG_##type, offsetof(struct server_options, field), deflt, \
            min, max, arg, help                                            \
    }

#define SECOND ((uint64_t)1000)
#define DAY (86400 * SECOND)

#define MEMORY_MIN (32 * MIB)
/* Less makes chunks smaller (store/objects/store_put.h). */
#define MEMORY_ENOUGH (128 * MIB)
/* With this, 250 uploads can each have a buffer. */
#define MEMORY_PLENTY (4 * GIB)

const struct config_row server_table[] = {
    ROW("data", STRING, data, NULL, 0, 0, "DIR",
        "The server's data folder; created if missing. Required."),
    ROW("listen", STRING, listen, "127.0.0.1:9000", 0, 0, "ADDR:PORT",
        "Address to serve S3 on; * means all IPv4 and IPv6 addresses, and port "
        "0 picks a free port."),
    ROW("admin-listen", STRING, admin_listen, NULL, 0, 0, "ADDR:PORT",
        "Serve the console and admin API only at this address. --listen still "
        "serves S3, /-/live, /-/ready and devices."),
    ROW("minio-admin", BOOL, minio_admin, NULL, 0, 0, NULL,
        "Serve MinIO's admin API, which `mc admin` uses."),
    ROW("bucket-metrics", UINT, bucket_metrics, "0", 0, 1000, "N",
        "Give the N largest buckets their own series in /-/metrics, which "
        "anyone can read."),
    ROW("device-metrics", UINT, device_metrics, "0", 0, 100000, "N",
        "Give up to N devices their own series in /-/metrics. Unless N is 0, "
        "every device group gets a series too."),
    ROW("drives", UINT, drives, "6", 1, 64, "N",
        "Number of drives under DIR/drives, if no --drive is given."),
    ROW("drive", LIST, drive, NULL, 0, 0, "PATH",
        "A drive: a folder on its own disk. The order does not matter."),
    ROW("accept-new-drives", BOOL, accept_new_drives, NULL, 0, 0, NULL,
        "Start although the drives are not the ones that the server had. Pass "
        "it for one start only."),
    ROW("catalogue-mirror", STRING, catalogue_mirror, "auto", 0, 0,
        "auto|wait|follow|off",
        "How the drives keep their copy of the catalogue. With wait, a write "
        "is "
        "acknowledged only when they have it; with follow, they have it within "
        "a second; off removes the copy. The default follows if all folders "
        "are "
        "on one disk, or if only the drives rotate, and waits otherwise."),
    ROW("ec", STRING, ec, NULL, 0, 0, "K+M",
        "Erasure code, fixed at the first start; default 4+2. K+M means K data "
        "shards (1-16) and M parity shards (0-6); 1+2 is three copies. K+L+G, "
        "such as 6+2+2, means L local and G (1-2) global parity shards."),
    ROW("partitions", UINT, partitions, "0", 0, 256, "N",
        "Number of Raft groups for the catalogue; 0 means one. Fixed at the "
        "first start."),
    ROW("cluster", STRING, cluster, NULL, 0, 0, "ADDR:PORT",
        "Address for traffic between servers. The first start creates a "
        "cluster, or joins one with --join."),
    ROW("advertise", STRING, advertise, NULL, 0, 0, "ADDR:PORT",
        "Address at which other servers reach this one, if it differs from "
        "--cluster."),
    ROW("join", STRING, join, NULL, 0, 0, "ADDR:PORT",
        "The --cluster address of a server to join at the first start. Later "
        "starts ask it for the addresses of servers that have moved."),
    ROW("token", STRING, token, NULL, 0, 0, "TOKEN",
        "Join token from `godwit token add`."),
    ROW("token-file", STRING, token_file, NULL, 0, 0, "FILE",
        "File with the join token; safer than --token, which other local users "
        "can see."),
    ROW("peer", LIST, peer, NULL, 0, 0, "ADDR:PORT",
        "Instead of --join: the address of each server of the cluster, in the "
        "same order on all. The first creates the cluster once all others "
        "have answered that they are new."),
    ROW("join-secret-file", STRING, join_secret_file, NULL, 0, 0, "FILE",
        "For --peer: file with at least 32 random characters, the same on all "
        "servers. Whoever has them can join the cluster."),
    ROW("zone", STRING, zone, NULL, 0, 0, "NAME",
        "The server's failure domain, such as a rack. Shards are spread over "
        "zones, and move if it changes. Default: the zone that it has, or "
        "\"default\" when it joins."),
    ROW("name", STRING, name, NULL, 0, 0, "NAME",
        "The server's name; by default the host name plus four digits."),
    ROW("roles", NAMES, roles, "gateway,node,meta", 0, 0, "LIST",
        "The server's roles: gateway serves requests, node stores shards, and "
        "meta can be a Raft voter. They are fixed when it joins."),
    ROW("repair-after", DURATION, repair_after_ms, "10m", 1000, 365 * DAY,
        "TIME",
        "How long a drive may be absent before its shards are rebuilt "
        "elsewhere."),
    ROW("repair-rate", UINT, repair_rate_mib, "0", 0, 1000000, "MIB",
        "MiB per second that this server may rebuild or move; 0 means "
        "unlimited."),
    ROW("repair-within", DURATION, repair_within_ms, "0", 0, 365 * DAY, "TIME",
        "Ignore --repair-rate once a rebuild has taken this long; 0 means "
        "never."),
    ROW("recode-rate", UINT, recode_rate_mib, "64", 1, 1000000, "MIB",
        "MiB per second for rewriting objects after their erasure code or "
        "compression changes."),
    ROW("bundle", SIZE, bundle_bytes, "128KiB", 0, 256 * KIB, "BYTES",
        "Pack concurrent uploads up to this size into shared chunks to save "
        "space; 0 means off."),
    ROW("region", STRING, region, NULL, 0, 0, "NAME",
        "Region required in request signatures, also in those of the godwit "
        "command; by default any is accepted."),
    ROW("domain", STRING, domain, "", 0, 0, "NAME",
        "Also serve virtual-host style requests at BUCKET.NAME."),
    ROW("website-domain", LIST, website_domain, NULL, 0, 0, "NAME",
        "Serve each bucket as a website at BUCKET.NAME. Requests for NAME "
        "itself go to the bucket called NAME."),
    ROW("tls", STRING, tls, "off", 0, 0, "off|auto",
        "With auto, serve only HTTPS, using a certificate from the cluster's "
        "CA."),
    ROW("tls-name", LIST, tls_name, NULL, 0, 0, "NAME",
        "Extra host name or IP address to include in the --tls auto "
        "certificate."),
    ROW("tls-cert", STRING, tls_cert, NULL, 0, 0, "FILE",
        "Serve only HTTPS, with this certificate chain (PEM). Reloaded on "
        "change and on SIGHUP. With --tls auto, it is shown only to clients "
        "that ask for one of its names, and never to devices."),
    ROW("tls-key", STRING, tls_key, NULL, 0, 0, "FILE",
        "Private key of --tls-cert (PEM)."),
    ROW("trusted-proxy", LIST, trusted_proxy, NULL, 0, 0, "CIDR",
        "Address or network of a reverse proxy whose X-Forwarded-For and "
        "X-Forwarded-Proto are trusted."),
    ROW("master-key", STRING, master_key, NULL, 0, 0, "FILE|none",
        "File with the root key (64 hex digits); default DIR/master.key. "
        "If the key is lost, so are all encrypted objects and users' secret "
        "keys. With `none`, the server can use neither."),
    ROW("master-key-passphrase", STRING, master_key_passphrase, NULL, 0, 0,
        "FILE",
        "Derive the root key from the passphrase in FILE. All servers need the "
        "same passphrase."),
    ROW("master-key-command", STRING, master_key_command, NULL, 0, 0, "CMD",
        "Read the root key from this shell command's output."),
    ROW("master-key-check", DURATION, master_key_check_ms, "0", 0, 365 * DAY,
        "TIME",
        "Run --master-key-command this often, and in each recovery check, to "
        "check that it still prints the root key. 0 means never, which suits a "
        "command that asks a person."),
    ROW("log-level", STRING, log_level, "info", 0, 0, "LEVEL",
        "One of error, warn, info and debug; debug logs every request."),
    ROW("memory", SIZE, memory_bytes, NULL, MEMORY_MIN, 1024 * GIB, "BYTES",
        "Memory for object data in transit; uploads wait when it is used up. "
        "The default is an eighth of the machine's memory or of the cgroup's "
        "limit, from 128MiB to 4GiB, but never more than a quarter."),
    ROW("io-threads", UINT, io_threads, "0", 0, 64, "N",
        "Number of I/O loops; 0 means one per core."),
    ROW("workers", UINT, workers, "32", 2, 1024, "N",
        "Threads for requests that wait for drives. As many again store the "
        "large chunks of uploads."),
    ROW("connections", UINT, connections, "0", 0, 1000000, "N",
        "Maximum number of open connections; 0 means 30000, if the limit on "
        "open files allows that. Devices get at most three quarters. With "
        "--admin-listen, operators get 16 more."),
    ROW("connections-per-ip", UINT, connections_per_ip, "0", 0, 1000000, "N",
        "Maximum connections from one address; 0 means unlimited."),
    ROW("segment-bytes", SIZE, segment_bytes, "0", 0, GIB, "BYTES",
        "Size of a drive's segment files, at least 1MiB and more than a shard, "
        "which has 8MiB divided by K of --ec; 0 chooses by disk size."),
    ROW("reserve", SIZE, reserve_bytes, "256MiB", 0, 1024 * GIB, "BYTES",
        "Refuse writes when a disk has less free space than this."),
    ROW("header-timeout", DURATION, header_timeout_ms, "30s", 100, DAY, "TIME",
        "Timeout for a client's headers, and for idle connections."),
    ROW("body-timeout", DURATION, body_timeout_ms, "30s", 100, DAY, "TIME",
        "Period over which a body's transfer rate is measured for "
        "--body-rate."),
    ROW("body-rate", SIZE, body_rate_bytes, "1KiB", 0, GIB, "BYTES",
        "Minimum transfer rate of a body, in bytes per second."),
    ROW("apply", STRING, apply, NULL, 0, 0, "FILE",
        "Create and update the buckets and users of FILE, as godwit "
        "apply does. /-/ready fails until that is done."),
    ROW("stop-delay", DURATION, stop_delay_ms, "0", 0, DAY, "TIME",
        "After SIGTERM, keep serving this long while /-/ready fails. A second "
        "SIGTERM ends the delay."),
    ROW("gc-interval", DURATION, gc_interval_ms, "5s", 50, DAY, "TIME",
        "How often garbage is collected."),
    ROW("gc-delay", DURATION, gc_delay_ms, "60s", 0, WINDOW_MAX_MS, "TIME",
        "How long deleted or replaced data is kept. A running read keeps it "
        "longer."),
    ROW("orphan-age", DURATION, orphan_age_ms, "1h", 0, 365 * DAY, "TIME",
        "Age at which the shards of interrupted uploads are deleted. An "
        "erasure deletes them sooner."),
    ROW("erase-interval", DURATION, erase_interval_ms, "21h", 0, DAY, "TIME",
        "How often a large store removes the traces of erasures. With 0, it "
        "starts at once for each. Give all servers the same value."),
    ROW("upload-expiry", DURATION, upload_expiry_ms, "7d", 100, 3650 * DAY,
        "TIME",
        "Abort a multipart upload that has got no part for this long, unless a "
        "lifecycle rule selects it."),
    ROW("lifecycle-interval", DURATION, lifecycle_interval_ms, "1h", 100, DAY,
        "TIME", "How often expired objects are removed."),
    ROW("log-interval", DURATION, log_interval_ms, "5m", 100, DAY, "TIME",
        "How often access logs are delivered to their target buckets."),
    ROW("scrub-interval", DURATION, scrub_interval_ms, "30d", 0, 3650 * DAY,
        "TIME",
        "Each shard, and the catalogue, is read and checked once per TIME, and "
        "the shards of each chunk are compared; 0 means never."),
    ROW("hedge", DURATION, hedge_ms, "50ms", 1, 60 * SECOND, "TIME",
        "Minimum time a read waits for a slow drive before trying another "
        "drive."),
    ROW("put-timeout", DURATION, put_timeout_ms, "30s", 100, DAY, "TIME",
        "Time limit for drives to make a chunk durable."),
    ROW("part-min", SIZE, part_min_bytes, "5MiB", 1, 5 * GIB, "BYTES",
        "Minimum size of every multipart part except the last."),
    {NULL, CONFIG_BOOL, 0, NULL, 0, 0, NULL, NULL},
};

const char *server_region(const struct server_options *o)
{
    return o->region != NULL ? o->region : "us-east-1";
}

static uint64_t within(uint64_t value, uint64_t min, uint64_t max)
{
    return value < min ? min : value > max ? max : value;
}

/* The rest is for the index of shards, the devices and the page cache. */
uint64_t server_memory_bytes(const struct server_options *o,
                             uint64_t machine_bytes)
{
    uint64_t least = within(machine_bytes / 4, MEMORY_MIN, MEMORY_ENOUGH);

    return o->memory_bytes != 0
               ? o->memory_bytes
               : within(machine_bytes / 8, least, MEMORY_PLENTY) / MIB * MIB;
}

/* ---- judging ---- */

static bool is_auto(const struct server_options *o)
{
    return o->tls != NULL && strcmp(o->tls, "auto") == 0;
}

/* getaddrinfo takes any number for a port, and what is left of it in 16 bits.
 */
static int check_port(const char *field, const char *address, struct err *err)
{
    const char *colon = address != NULL ? strrchr(address, ':') : NULL;
    uint64_t port;

    if (colon == NULL || (text_u64(colon + 1, &port) && port <= UINT16_MAX)) {
        return 0;
    }
    return err_set(err, ERR_BAD_INPUT,
                   "%s: %s: the port must be from 1 to 65535", field, address);
}

static int check_peers(const struct server_options *o, struct err *err)
{
    if ((o->peer.count > 0) != (o->join_secret_file != NULL)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "peer and join-secret-file: these options must be used together");
    }
    if (o->peer.count > 0 && o->cluster == NULL) {
        return err_set(err, ERR_BAD_INPUT, "peer: requires --cluster");
    }
    if (o->peer.count > 0 &&
        (o->join != NULL || o->token != NULL || o->token_file != NULL)) {
        return err_set(err, ERR_BAD_INPUT,
                       "peer: use either --peer or --join with a token");
    }
    for (size_t i = 0; i < o->peer.count; i++) {
        const char *peer = o->peer.items[i];
        if (strchr(peer, ':') == NULL || strpbrk(peer, ",{") != NULL ||
            strlen(peer) > META_ADDRESS_MAX) {
            return err_set(err, ERR_BAD_INPUT, "peer: %s is not one ADDR:PORT",
                           peer);
        }
        if (check_port("peer", peer, err) != 0) {
            return ERR_BAD_INPUT;
        }
    }
    return 0;
}

static int check_addresses(const struct server_options *o, struct err *err)
{
    if (check_port("listen", o->listen, err) != 0 ||
        check_port("admin-listen", o->admin_listen, err) != 0 ||
        check_port("cluster", o->cluster, err) != 0 ||
        check_port("join", o->join, err) != 0 || check_peers(o, err) != 0) {
        return ERR_BAD_INPUT;
    }
    if (o->cluster == NULL && o->advertise != NULL) {
        return err_set(err, ERR_BAD_INPUT, "advertise: requires --cluster");
    }
    if (o->token != NULL && o->token_file != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "token: use either --token or --token-file, not both");
    }
    if (o->cluster == NULL &&
        (o->join != NULL || o->token != NULL || o->token_file != NULL)) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: needs --cluster ADDR:PORT, the address at which "
                       "other servers reach this one",
                       o->join != NULL ? "join" : "token");
    }
    return 0;
}

/* A name is the API's or a website's. */
static int check_websites(const struct server_options *o, struct err *err)
{
    if (o->domain != NULL && strpbrk(o->domain, ",{/* ") != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "domain: \"%s\" is not the name of one host", o->domain);
    }
    for (size_t i = 0; i < o->website_domain.count; i++) {
        const char *name = o->website_domain.items[i];
        if (name[0] == '\0' || strcspn(name, ":/*,{ ") != strlen(name)) {
            return err_set(err, ERR_BAD_INPUT,
                           "website-domain: \"%s\" is not the name of a host",
                           name);
        }
        if (o->domain != NULL && text_ieq(name, o->domain)) {
            return err_set(err, ERR_BAD_INPUT,
                           "website-domain: %s must differ from --domain, "
                           "where S3 is served",
                           name);
        }
    }
    return 0;
}

static int check_proxies(const struct server_options *o, struct err *err)
{
    struct condition_ip network;

    for (size_t i = 0; i < o->trusted_proxy.count; i++) {
        if (!condition_ip_parse(o->trusted_proxy.items[i], &network)) {
            return err_set(err, ERR_BAD_INPUT,
                           "trusted-proxy: \"%s\" is not an IP address or a "
                           "network such as 10.0.0.0/8",
                           o->trusted_proxy.items[i]);
        }
    }
    return 0;
}

int options_check(const struct server_options *o, struct err *err)
{
    enum mirror_option mirror;

    if (o->data == NULL || o->data[0] == '\0') {
        return err_set(err, ERR_BAD_INPUT, "data: --data DIR is required");
    }
    if (o->minio.volumes.count > 0 &&
        (o->cluster != NULL || o->admin_listen != NULL)) {
        return err_set(err, ERR_BAD_INPUT,
                       "cluster and admin-listen: need `godwit server`");
    }
    if (root_source_check(o, err) != 0) {
        return ERR_BAD_INPUT;
    }
    if (!mirror_option_parse(o->catalogue_mirror, &mirror)) {
        return err_set(err, ERR_BAD_INPUT,
                       "catalogue-mirror: %s is not auto, wait, follow or off",
                       o->catalogue_mirror);
    }
    if ((o->tls_cert != NULL) != (o->tls_key != NULL)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "tls-cert and tls-key: these options must be used together");
    }
    if (!is_auto(o) && o->tls != NULL && strcmp(o->tls, "off") != 0) {
        return err_set(err, ERR_BAD_INPUT, "tls: %s is not off or auto",
                       o->tls);
    }
    if (!is_auto(o) && o->tls_name.count > 0) {
        return err_set(err, ERR_BAD_INPUT, "tls-name: requires --tls auto");
    }
    if (o->region != NULL && strcspn(o->region, " /,") != strlen(o->region)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "region: \"%s\" must not contain a space, a slash or a comma",
            o->region);
    }
    if (o->region != NULL && o->region[0] == '\0') {
        return err_set(err, ERR_BAD_INPUT, "region: is empty");
    }
    if (o->segment_bytes != 0 && o->segment_bytes < (uint64_t)1 << 20) {
        return err_set(err, ERR_BAD_INPUT,
                       "segment-bytes: must be at least 1MiB, or 0");
    }
    if (check_websites(o, err) != 0 || check_proxies(o, err) != 0) {
        return ERR_BAD_INPUT;
    }
    return check_addresses(o, err);
}
