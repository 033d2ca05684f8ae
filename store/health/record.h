/* record.h: what one server has measured about itself. A record holds no
 * judgement; findings.h makes those.
 *
 * A server's drives (node/peers.h) and alarms (base/monitor/alarm.h) belong to
 * its record, but travel with the heartbeats, because writes and the planner
 * need them all the time. The rest is measured when somebody asks, and so costs
 * an idle server nothing. cluster/topics.h gives the bytes.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_RECORD_H
#define GODWIT_STORE_RECORD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "meta/raft/raft_fitness.h"
#include "store/health/frontend.h"
#include "store/jobs/timekeeper.h"

struct buf;

/* The numbers of both enums are sent to other servers. */
enum server_phase {
    PHASE_SERVING,
    PHASE_STARTING,
    PHASE_APPLYING, /* the file of --apply */
    PHASE_STOPPING,
    PHASE_REMOVED,
    PHASES
};

enum key_source {
    KEY_SOURCE_NONE,
    KEY_SOURCE_DATA_FOLDER,
    KEY_SOURCE_FILE,
    KEY_SOURCE_PASSPHRASE,
    KEY_SOURCE_COMMAND,
    KEY_SOURCES
};

/* The part of a record that decides whether the server is ready. */
struct service_record {
    enum server_phase phase;
    uint64_t leaderless_ms;
    /* A majority of the servers agree on another time (cluster/clocks.h). */
    bool clock_outvoted;
    enum raft_fitness fitness;
};

struct data_folder_record {
    uint64_t disk, size_bytes, free_bytes;
    uint64_t write_age_ms; /* since the catalogue last stored a change */
    uint64_t stalled_ms;   /* as in struct raft_progress */
    bool refuses_writes, refuses_deletes;
    struct err why; /* it refuses them */
};

struct server_record {
    struct service_record service;
    bool has_leader;
    uint64_t applied_index;
    struct time_facts time;
    struct data_folder_record data_folder;
    struct frontend_record frontend;
    /* When the certificate for other servers expires; 0 without a cluster. */
    uint64_t certificate_until_ms;
    enum key_source key_source;
    uint64_t pool_percent; /* of --memory */
    uint64_t gc_delay_ms;
    uint64_t scrub_interval_ms;
    uint64_t outage_chunks;     /* see object/repair/object_outage.h */
    uint64_t unmirrored_drives; /* see mirror_unseen_drives */
    uint64_t
        hung_drives; /* in service, but silent at the mirror's last round */
    uint64_t drives_given; /* by the options, in use or not */
    /* Only leaders count these. */
    uint64_t slots_homeless, targets_failing, events_lost;
    /* Equal on servers with the same root keys, and 0 if it is not known. */
    uint64_t root_keys_mark;
    struct err paused_jobs; /* their names, cut off if there are very many */
    struct err late_jobs;   /* lateness.h; only the leader has any */
};

void record_encode(const struct server_record *r, struct buf *out);
/* Returns false for invalid bytes. It ignores what a later release appends. */
bool record_decode(const void *p, size_t len, struct server_record *out);

#endif
