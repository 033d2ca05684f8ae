/* feature.h: the level of every feature. The help of both programs and the
 * list in docs/reference/MATURITY.md come from this table.
 *
 * A level is only a label. No behaviour depends on it, and the promises to
 * programs and to stored data hold at every level. To change one, change its
 * word here, build, and run tests/reference.py.
 *
 * Threads: any.
 */
#ifndef GODWIT_BASE_FEATURE_H
#define GODWIT_BASE_FEATURE_H

/* X(level, what it says of a feature) */
#define FEATURE_LEVELS(X)                                           \
    X(stable, "has passed repeated trials without a serious fault") \
    X(beta, "tested, but faults may still lose or disclose data")   \
    X(experimental, "expect faults")

/* X(id, level, name, commands, guides). Both lists are separated by commas.
 *
 * Every command and every guide is in exactly one row. A verb has the level of
 * its command, unless a row names it. "COMMAND: PART" gives a level to an
 * option or to one use of a command, and "PAGE#section" to a part of a page.
 * MATURITY.md links each name to its first guide. */
/* clang-format off */
#define FEATURES(X)                                                            \
    X(S3, beta, "S3 with real clients",                                        \
      "ls, cp, mv, sync, cat, rm, stat, find, du, share, mb, rb, bucket, "     \
      "event, user, key, group, account, access, apply, completion, help, "    \
      "man, version",                                                          \
      "START.md, CONCEPTS.md, COMPARE.md, ACCOUNTS.md, KEYS.md, "              \
      "LIFECYCLE.md, EVENTS.md")                                               \
    X(CLUSTER, beta, "running a server or a cluster",                          \
      "server, token, node, drive, cluster, clock, status, trace, job, "       \
      "explain, support",                                                      \
      "CREATE.md, INSTALL.md, SURVIVE.md, SIZING.md, CODES.md, HTTPS.md, "     \
      "BALANCER.md, PRODUCTION.md, GROW.md, SHRINK.md, DISKS.md, "             \
      "ADDRESSES.md, UPGRADE.md, MONITOR.md, TROUBLESHOOT.md, CONSOLE.md, "    \
      "FAILURES.md")                                                           \
    X(BACKUPS, beta, "backups, restores and the root key",                     \
      "diagnose, catalogue, verify, kms",                                      \
      "RECOVER.md, BACKUP.md, CONTINUOUS.md, TESTRESTORE.md, MIRROR.md, "      \
      "QUORUM.md, RESTORE.md, PITR.md, ENCRYPT.md, ROOTKEY.md, " \
 "SITELOSS.md, FINISH.md") \
    X(DEVICES, beta, "from a device to its owner",                             \
      "godwit-edge, edge, readings, identity, seal, open, proxy",              \
      "EDGE.md, SENSOR.md, CAMERA.md, FLEET.md, SETTINGS.md, SOURCES.md, "     \
      "GATHER.md, LIVE.md, CHART.md")                                          \
    X(PRIVACY, beta, "retention, residency, erasure and the audit log",        \
      "policy, erase, receipt, audit",                                         \
      "POLICY.md, ERASE.md, SUBJECT.md, AUDIT.md")                             \
    X(REPLICATION, beta, "replication",                                        \
      "remote, link, explain: --heal", "LINKS.md, TWOWAY.md, REMOTES.md")      \
    X(SITES, beta, "site groups", "site", "SITES.md")                          \
    X(TIERING, beta, "tiering",                                                \
      "class, drive label, drive unlabel", "CLASSES.md")                       \
    X(MIGRATION, beta, "migration", "move", "MOVE.md")                         \
    X(MINIO, beta, "MinIO's place", "server: --minio-admin", "DROPIN.md")      \
    X(KEPT, beta, "kept recordings",                                           \
      "edge fetch, edge fetches, godwit-edge: kept recordings",                \
      "KEEP.md, DASHCAM.md, RECORDERS.md")                                     \
    X(UPDATES, beta, "agent updates and parcels",                              \
      "edge keygen, edge sign, edge update, edge send, "                       \
      "godwit-edge: updates and parcels",                                      \
      "UPDATES.md, PARCELS.md, HANDOVER.md, ROLLOUTS.md, LIFE.md")             \
    X(RESEAL, beta, "resealing", "reseal", "SEAL.md#changing-keys")            \
    X(PYTHON, beta, "the Python package", "", "PYTHON.md")                     \
    X(SIGNIN, beta, "single sign-on", "provider", "SIGNIN.md")                 \
    X(QUOTAS, beta, "quotas and rate limits", "usage, limit", "LIMITS.md")     \
    X(BROKERS, beta, "events for brokers",                                     \
      "event target add: brokers", "EVENTS.md#brokers")                        \
    X(KEY_SERVICES, beta, "key services", "", "KEYSERVICE.md")                 \
    X(CONTAINERS, beta, "containers and Kubernetes",                           \
      "", "CONTAINERS.md, KUBERNETES.md")                                      \
    X(PLANNING, beta, "measuring and planning",                                \
      "bench, simulate", "COMMANDS_PLANNING.md")                               \
    X(RULES_ACROSS, experimental, "rules across stores",                       \
      "move start: --rules", "MIGRATION.md#from-godwit")                       \
    X(ERASURES_ACROSS, experimental, "erasures across stores",                 \
      "erase: copies in other stores",                                         \
      "REPLICATION.md#erasures, TWOWAY.md#erasures-after-a-failover")          \
    X(DEVICES_ACROSS, experimental, "devices across stores",                   \
      "edge enroll: devices that change their store, "                         \
      "godwit-edge: changing to another store",                                \
      "FLEET.md#move-devices-to-a-new-store")                                  \
    /* A repair or a drain can carry old bytes out of the zones. */            \
    X(LATE_RESIDENCY, experimental, "residency for existing objects",          \
      "policy apply: residency for existing objects",                          \
      "RULES.md#settings-for-the-whole-bucket")                                \
    /* It can bring an erased version back: see tests/model/expected.py. */    \
    X(ABANDONED, experimental, "restoring an abandoned backup",                \
      "catalogue restore: a backup that another restore has abandoned",        \
      "RESTORES.md#what-a-restore-cannot-keep")
/* clang-format on */

enum feature_level {
#define X(level, meaning) FEATURE_LEVEL_##level,
    FEATURE_LEVELS(X)
#undef X
};

/* Each feature's level as a constant, so that the agent need not hold the
 * table. */
enum {
#define X(id, level, name, commands, guides) \
    FEATURE_##id = FEATURE_LEVEL_##level,
    FEATURES(X)
#undef X
};

/* Returns the word for an enum feature_level, such as "beta". */
static inline const char *feature_level_name(int level)
{
#define X(word, meaning) #word,
    static const char *const names[] = {FEATURE_LEVELS(X)};
#undef X

    return names[level];
}

#endif
