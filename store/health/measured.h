/* measured.h: the records of all servers, gathered at one moment.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_MEASURED_H
#define GODWIT_STORE_MEASURED_H

#include "base/monitor/alarm.h"
#include "cluster/operate.h"
#include "cluster/survey.h"
#include "object/drives.h"
#include "store/health/record.h"
#include "store/repair/proof_state.h"

struct store;

enum record_state {
    RECORD_FRESH,
    RECORD_AWAITED, /* it is too early to count the server as down */
    RECORD_STALE,   /* the server sends heartbeats, but no record */
    RECORD_SILENT,  /* its heartbeats have stopped */
};

struct measured_server {
    uint32_t id; /* 0 without a cluster */
    char name[META_NAME_MAX + 1];
    enum record_state state;
    struct server_record record; /* zeroed unless it is fresh */
};

enum drive_condition {
    CONDITION_UP,
    CONDITION_FULL,
    CONDITION_UNWRITABLE,
    CONDITION_FAILED,
    CONDITION_UNREACHABLE,
    CONDITION_AWAITED,
};

struct measured_drive {
    uint32_t server;
    enum drive_condition condition;
    bool emptying;   /* it is being drained, and is not empty yet */
    bool unassigned; /* it has neither shards nor slots */
    struct shard_store_stats stats;
};

/* Removed drives and servers are left out, except for the server that asks. */
struct measured {
    struct measured_server *servers;
    size_t server_count;
    struct measured_drive *drives;
    size_t drive_count;
    struct alarms alarms;
    struct survey shards;
    struct meta_registry registry; /* empty without a cluster */
    struct map_list maps;
    /* What follows from the drives' records and the catalogue. */
    struct cluster_layout layout;
    struct proof_state proof;
    uint64_t now_ms; /* by this server's clock */
    bool lacks_write_quorum;
    uint64_t garbage; /* deleted uploads whose space is not free yet */
    bool starting;    /* see cluster_is_starting */
};

/* Answers the other servers with this one's record. */
extern const struct topic measured_topic;

/* Measures this server alone, without blocking. */
struct service_record measured_service(struct store *store);
/* Asks all servers. It needs no leader, and blocks for a few seconds if a
 * server has only just stopped answering. */
void measured_gather(struct store *store, struct measured *out);
void measured_free(struct measured *m);

constexpr size_t MEASURED_SERVER_TEXT = sizeof "server " + META_NAME_MAX;
/* Returns "server NAME", with the number instead of a name that @m lacks. */
const char *measured_server_text(const struct measured *m, uint32_t id,
                                 char out[MEASURED_SERVER_TEXT]);

#endif
