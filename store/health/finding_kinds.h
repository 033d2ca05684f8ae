/* finding_kinds.h: what all findings of one kind share. Only findings.c
 * includes this. A kind without a remedy gets one that fits the case.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_FINDING_KINDS_H
#define GODWIT_STORE_FINDING_KINDS_H

#include "store/health/findings.h"

#define KIND(variable, text, its_severity, its_check, ...) \
    static const struct finding variable = {               \
        .name = text,                                      \
        .severity = SEVERITY_##its_severity,               \
        .check = HEALTH_##its_check,                       \
        __VA_ARGS__}

/* ---- servers ---- */

KIND(no_quorum, "no-quorum", CRITICAL, CATALOGUE,
     .title = "The cluster has lost its quorum.",
     .todo =
         "bring back a majority of the voters, or repair the network between "
         "them; if they are permanently lost, run `godwit diagnose`");
KIND(
    no_leader_yet, "no-leader-yet", DEGRADED, CATALOGUE,
    .title = "The catalogue has no leader yet.",
    .todo = "wait: an election takes seconds if a majority of the voters runs");
KIND(server_removed, "server-removed", DEGRADED, READY, .fails_server = true,
     .title = "This server was removed from the cluster.",
     .todo = "stop it, and use another server");
KIND(server_not_ready, "server-not-ready", DEGRADED, READY,
     .fails_server = true, .title = "A server does not serve requests.",
     .todo = "check the server's log to find out why it is not ready");
KIND(server_down, "server-down", DEGRADED, SERVERS, .is_private = true,
     .title = "A server is down.",
     .todo =
         "start it, or repair the network; if a server is permanently lost, "
         "remove it with `godwit node rm N --force`");
KIND(server_awaited, "server-awaited", DEGRADED, SERVERS, .is_private = true,
     .title = "A server has not answered yet.",
     .todo = "wait for up to 30 seconds, because a server has just started");
KIND(record_stale, "record-stale", DEGRADED, SERVERS, .is_private = true,
     .title = "A server does not report its state.",
     .todo =
         "check that it runs, that it is not overloaded, and that the disk of "
         "its data folder answers");
KIND(data_folder_full, "data-folder-full", DEGRADED, CATALOGUE,
     .title = "The catalogue's disk is full or read-only.",
     .todo =
         "free some space on that disk, or remount it if it is read-only; "
         "writes then resume automatically");
KIND(catalogue_stalled, "catalogue-stalled", DEGRADED, CATALOGUE,
     .fails_server = true, .title = "The catalogue's disk does not answer.",
     .todo =
         "check the disk of that server's data folder, and the kernel's log; "
         "the server goes on by itself when the disk answers");
KIND(data_folder_low, "data-folder-low", ADVICE, NO_CHECK,
     .title = "The catalogue's disk is running out of space.",
     .todo = "free some space on that disk, or enlarge it");
KIND(catalogue_lagging, "catalogue-lagging", ADVICE, NO_CHECK,
     .title = "A server's catalogue is far behind.",
     .todo = "if it does not catch up, check its disk and its network");
KIND(mirror_pending, "mirror-pending", DEGRADED, CATALOGUE,
     .title = "The catalogue's mirror has not reached a drive yet.",
     .todo = "wait: a new or returning drive gets its part automatically");
KIND(clock_wrong, "clock-wrong", ADVICE, CLOCK,
     .title = "The clocks disagree.");
KIND(certificate_unrenewed, "certificate-unrenewed", ADVICE, NO_CHECK,
     .title = "A server could not renew its certificate for the cluster.",
     .todo = "remove the cause, which the server's log names");
KIND(memory_short, "memory-short", ADVICE, MEMORY,
     .title = "A server is short of memory.",
     .todo = "uploads are waiting for memory: raise --memory, or add a server");
KIND(events_undelivered, "events-undelivered", ADVICE, EVENTS,
     .title = "Events are not being delivered.",
     .todo = "run `godwit event ls` to see which target is failing and why");
KIND(job_paused, "job-paused", ADVICE, NO_CHECK,
     .title = "A background job is paused, so its work is not done.",
     .todo = "run `godwit job resume JOB` at that server");
KIND(job_late, "job-late", ADVICE, NO_CHECK, .is_private = true,
     .title = "A background job is late with work that is due.",
     .todo =
         "check this server's log for errors of that job; if there are none, "
         "work arrives faster than the job can do it");
KIND(scrub_late, "scrub-late", ADVICE, NO_CHECK,
     .title = "The scrub, which detects bit rot, is behind schedule.",
     .todo =
         "keep the server running; if it does run, check whether a drive is "
         "slow");

/* ---- requests ---- */

KIND(requests_failing, "requests-failing", DEGRADED, READY,
     .fails_server = true,
     .title = "Requests fail through the store's own fault.",
     .todo = "remove the cause, which the server's log gives for each request");
KIND(requests_waiting, "requests-waiting", DEGRADED, READY,
     .fails_server = true, .title = "Requests wait, and none makes progress.",
     .todo =
         "check the disks, the kernel's log, and the network between the "
         "servers");
KIND(certificate_invalid, "certificate-invalid", DEGRADED, READY,
     .fails_server = true, .title = "Clients refuse a server's certificate.",
     .todo =
         "put a valid certificate into the file of --tls-cert, or correct the "
         "server's clock");
KIND(certificate_unusable, "certificate-unusable", ADVICE, NO_CHECK,
     .is_private = true,
     .title = "The files of --tls-cert and --tls-key cannot be used.",
     .todo =
         "put a certificate and its key into them; the server keeps the "
         "previous pair, but could not start again");
KIND(
    directory_unreachable, "directory-unreachable", ADVICE, NO_CHECK,
    .is_private = true,
    .title = "An LDAP directory cannot be asked, so its people cannot sign in.",
    .todo = "check the directory, the network, and the provider's settings");
KIND(root_credentials_differ, "root-credentials-differ", ADVICE, NO_CHECK,
     .is_private = true, .title = "Root's credentials differ between servers.",
     .todo =
         "put the same key pairs into DATA/credentials or the environment of "
         "every server, and reload or restart it");

/* ---- drives and space ---- */

KIND(drive_hangs, "drive-hangs", DEGRADED, DRIVES, .title = "A drive hangs.",
     .todo =
         "check its cable and the kernel's log, or replace the disk; `godwit "
         "status` names the drive");
KIND(drive_failed, "drive-failed", DEGRADED, DRIVES, .is_private = true,
     .title = "A drive has failed.",
     .todo =
         "mount its disk, or correct the owner and the permissions; if it is "
         "lost, replace the disk and create an empty folder at the drive's "
         "path, or run `godwit drive rm N --force`");
KIND(drive_unreachable, "drive-unreachable", DEGRADED, DRIVES,
     .title = "A drive has not answered.",
     .todo =
         "wait if a server has just started; otherwise check the drive's "
         "server");
KIND(drive_unwritable, "drive-unwritable", DEGRADED, SPACE, .is_private = true,
     .title = "A drive cannot be written.",
     .todo =
         "check the kernel's log for errors of its disk; then remount it for "
         "writing, correct its permissions, or replace the disk");
KIND(drive_full, "drive-full", DEGRADED, SPACE, .is_private = true,
     .title = "A drive is full.",
     .todo =
         "delete objects, enlarge the disk, or add drives. Uploads that a "
         "crash has interrupted keep their space for --orphan-age; to free it "
         "sooner, restart the drives' servers once with --orphan-age 5m");
KIND(drive_unused, "drive-unused", ADVICE, NO_CHECK,
     .title = "A drive is not in use.",
     .todo =
         "`godwit status` of its server shows the drives. Resume or remove a "
         "drained drive. To use a removed drive's place again, mount an empty "
         "disk there, owned by the server's user. In a cluster, drives need "
         "the role node, and you can "
         "drop an unwanted --drive option");
KIND(writes_refused, "writes-refused", CRITICAL, SPACE,
     .title = "The store refuses uploads.",
     .todo =
         "bring back the drives that are down, and free space on those that "
         "are full");
KIND(space_pending, "space-pending", ADVICE, NO_CHECK,
     .title = "The space of deleted objects is not free yet.",
     .todo =
         "wait, or restart the servers with a shorter --gc-delay; nothing is "
         "freed while deletion or the job janitor is paused");
KIND(space_low, "space-low", ADVICE, SPACE,
     .title = "Disk space is running out.",
     .todo =
         "enlarge the disk, or add a drive or a server; data moves there "
         "automatically");
KIND(rebuild_lacks_space, "rebuild-lacks-space", DEGRADED, SPACE,
     .title = "Shards cannot be rebuilt or moved, for lack of space.",
     .todo =
         "bring back what is down, add drives, enlarge disks, or delete "
         "objects");
KIND(loss_not_absorbed, "loss-not-absorbed", ADVICE, NO_CHECK,
     .is_private = true,
     .title = "There is too little free space to rebuild a lost server.",
     .todo =
         "add drives to the other servers, or be ready to replace a server at "
         "once");

/* ---- data ---- */

KIND(data_unreadable, "data-unreadable", CRITICAL, DATA,
     .title = "Some objects cannot be read.");
KIND(shards_missing, "shards-missing", DEGRADED, DATA,
     .title = "Shards may be missing.");
KIND(shards_rebuilding, "shards-rebuilding", DEGRADED, DATA,
     .title = "Shards are being rebuilt.");
KIND(shards_unchecked, "shards-unchecked", DEGRADED, DATA,
     .title = "The store is checking its shards.");
KIND(data_moving, "data-moving", DEGRADED, DATA,
     .title = "Data is moving between drives.",
     .todo =
         "wait before you stop a server; `godwit status` shows the progress");
KIND(proof_late, "proof-late", ADVICE, NO_CHECK,
     .title = "The proof of redundancy is behind schedule.",
     .todo =
         "keep all servers and drives running, and see to any other finding; "
         "`godwit job run prover --wait` makes a pass at once");
KIND(too_few_drives, "too-few-drives", ADVICE, DATA,
     .title = "There are too few drives for the erasure code.",
     .todo = "add a zone, server or drive");

#undef KIND

#endif
