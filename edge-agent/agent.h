/* agent.h: the settings of godwit-edge, and the daemon that runs.
 *
 * One thread, one loop: requests and watched folders put objects into the
 * intake; before the loop waits, all that came is made durable by one write and
 * acknowledged. docs/start/EDGE.md tells the whole.
 *
 * DATA: lock (while an agent runs), socket, spool/, and when it is enrolled,
 * identity/ (edge-agent/link/device_id.h), sync.json and with --cache cache/;
 * with --tail, tail/; with --update-key, update/, parcel and sources.json.
 */
#ifndef GODWIT_EDGE_AGENT_H
#define GODWIT_EDGE_AGENT_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/settings/config.h"

struct err;
struct sent_sources;

struct sources_config {
    struct config_list tail;    /* NAME=PATH */
    struct config_list command; /* NAME=COMMAND or NAME@INTERVAL=COMMAND */
    struct config_list syslog;  /* addresses; together they are "syslog" */
    bool syslog_remote;
    uint64_t wait_ms, count, size, class_id; /* of each object of lines */
};

struct agent_config {
    char *data;
    struct config_list listen;
    char *socket;
    struct config_list watch, watch_latest;
    bool watch_subfolders, watch_drop;
    union {
        bool watch_leave;
        uint8_t watch_leave_byte; /* by which flags_read sees that it is set */
    };
    bool watch_leave_is_stated; /* as yes or no */
    struct sources_config sources;
    struct config_list recipient, redact_metadata, reveal_subject;
    char *cipher;
    char *format;
    uint64_t max_bytes;
    uint64_t max_objects;
    char *when_full;
    uint64_t commit_delay;
    bool local_read;
    uint64_t cache;
    bool zstd;
    char *mqtt, *mqtt_ca, *mqtt_cert, *mqtt_key, *mqtt_client, *mqtt_login_file;
    struct config_list mqtt_topic;
    char *trigger_topic;
    uint64_t fetch_limit;
    char *token_file;
    char *bucket;
    char *prefix;
    char *gateway;
    char *proxy;
    char *s3_endpoint;
    char *access_key_file;
    char *region;
    char *s3_ca;
    bool snowball;
    char *code, *name, *name_file;
    char *backlog;
    bool insecure;
    bool newest_first;
    uint64_t rate, data_day, data_month;
    char *hours;
    uint64_t answer_timeout, refused_after;
    uint64_t report, idle_report;
    struct config_list update_key;
    uint64_t update_trial;
    char *receive;
    char *config;
    char *log_level;
    struct {
        bool token_always;
        struct config_list watch_replace;
    } retired; /* still obeyed, but no longer offered */

    /* sources_trial.h sets these for an agent with --update-key. */
    struct sent_sources *sent;
    bool are_sources_on_trial;
    /* While it runs with other sources than those that have passed: the
     * settings with the latter, to which it may go back. Otherwise NULL. */
    const struct agent_config *fallback;
};

/* All settings that any release has had. */
extern const struct config_row agent_table[];
/* Returns the part of that table that follows the retired settings. */
[[nodiscard]] const struct config_row *agent_current_options(void);

/* It makes the agent start anew (first_start.h, sources_trial.h,
 * sync/sync_handover.h). */
#define AGENT_ENROLLED SIGUSR1

/* Blocks SIGTERM, SIGINT and AGENT_ENROLLED, and puts them into @out. */
void agent_block_signals(sigset_t *out);
/* Runs until one of these comes. *@signo is that signal, or else 0. */
int agent_run(const struct agent_config *c, int *signo, struct err *err);

/* DATA/NAME; the caller frees. */
char *agent_path(const char *data, const char *name);
char *agent_socket(const struct agent_config *c); /* its path; free() it */

#endif
