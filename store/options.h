/* options.h: the settings of `godwit server`.
 *
 * One table in options.c drives the parsing of flags and configuration files,
 * --help, the man page and docs/reference/CONFIG.md.
 */
#ifndef GODWIT_STORE_OPTIONS_H
#define GODWIT_STORE_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/settings/config.h"

struct err;

/* It is set only under the name `minio` (docs/start/DROPIN.md). */
struct minio_habits {
    struct config_list volumes; /* their empty folders become buckets */
    const char *console;        /* a second address for the console */
    const char *key_password;   /* of --tls-key, or NULL */
    struct minio_hook *hooks;   /* store/events/minio_hooks.h */
    size_t hook_count;
    bool has_public_metrics; /* MINIO_PROMETHEUS_AUTH_TYPE=public */
};

struct server_options {
    char *data;
    char *listen;
    char *admin_listen;
    bool minio_admin;
    struct minio_habits minio;
    bool accept_new_drives;
    uint64_t drives;
    /* The number of catalogue partitions. 0 keeps the number that the store was
     * created with. */
    uint64_t partitions;
    struct config_list drive;
    char *ec;
    char *catalogue_mirror;
    /* The region that request signatures must name. If it is NULL, they may
     * name any region. See also server_region. */
    char *region;
    char *domain;
    struct config_list website_domain;
    char *tls_cert;
    char *tls_key;
    char *master_key, *master_key_passphrase, *master_key_command;
    uint64_t master_key_check_ms; /* 0: the command may ask a person */
    char *log_level;
    uint64_t bucket_metrics, device_metrics;
    uint64_t memory_bytes; /* 0 if not given: see server_memory_bytes */
    uint64_t io_threads;
    uint64_t workers;
    uint64_t connections;
    uint64_t connections_per_ip;
    uint64_t segment_bytes;
    uint64_t reserve_bytes;
    uint64_t header_timeout_ms;
    uint64_t body_timeout_ms;
    uint64_t body_rate_bytes;
    uint64_t gc_interval_ms;
    uint64_t gc_delay_ms;
    uint64_t orphan_age_ms;
    uint64_t erase_interval_ms;
    uint64_t upload_expiry_ms;
    uint64_t lifecycle_interval_ms;
    uint64_t log_interval_ms;
    uint64_t scrub_interval_ms;
    uint64_t hedge_ms;
    uint64_t put_timeout_ms;
    uint64_t part_min_bytes;
    char *cluster;
    char *advertise;
    char *join;
    char *token;
    char *token_file;
    struct config_list peer;
    char *join_secret_file;
    char *zone;
    char *name;
    char *roles;
    char *apply;
    uint64_t stop_delay_ms;
    uint64_t repair_after_ms;
    uint64_t repair_rate_mib;
    uint64_t repair_within_ms;
    uint64_t bundle_bytes;
    uint64_t recode_rate_mib;
    char *tls;
    struct config_list tls_name;
    struct config_list trusted_proxy;
};

extern const struct config_row server_table[];
/* Returns the region that the server reports for its buckets. */
const char *server_region(const struct server_options *o);
/* Returns --memory, or its default for a process that may use @machine_bytes
 * (base/monitor/machine.h). */
uint64_t server_memory_bytes(const struct server_options *o,
                             uint64_t machine_bytes);

/* Validates the options. Returns ERR_BAD_INPUT, with a message that names the
 * option, if a value is invalid or two options conflict. */
int options_check(const struct server_options *o, struct err *err);

/* Returns true if the server runs under the name `minio`. @o may be NULL. */
static inline bool server_is_minio(const struct server_options *o)
{
    return o != nullptr && o->minio.volumes.count > 0;
}

#endif
