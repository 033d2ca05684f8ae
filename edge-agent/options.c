/* options.c: the options of godwit-edge. */
#include <stddef.h>

#include "edge-agent/agent.h"
#include "edge-agent/intake/intake.h"
#include "fleet/edge_policy.h"

#define AT(field) offsetof(struct agent_config, field)

/* Nobody can edit a device's settings in the field, so no row is ever removed
 * or narrowed. A retired one loses its help, and moves to the top. */
const struct config_row agent_table[] = {
    {"token-always", CONFIG_BOOL, AT(retired.token_always), NULL, 0, 0, NULL,
     NULL},
    {"watch-replace", CONFIG_LIST, AT(retired.watch_replace), NULL, 0, 0, NULL,
     NULL},

    {"data", CONFIG_STRING, AT(data), "/var/lib/godwit-edge", 0, 0, "DIR",
     "The agent's data folder, which holds its spool (queue of objects), "
     "socket and lock."},
    {"listen", CONFIG_LIST, AT(listen), NULL, 0, 0, "ADDR:PORT",
     "Also accept requests at this IP address and port. An address other than "
     "loopback needs --token-file."},
    {"socket", CONFIG_STRING, AT(socket), NULL, 0, 0, "PATH",
     "Socket file for local requests. Default: DATA/socket."},
    {"watch", CONFIG_LIST, AT(watch), NULL, 0, 0, "DIR",
     "Store the files that appear in this folder, and delete each file once it "
     "is stored durably, unless --watch-leave applies. With NAME=DIR, their "
     "keys begin with NAME/. For each "
     "folder after the first, NAME is by default the last part of DIR."},
    {"watch-subfolders", CONFIG_BOOL, AT(watch_subfolders), NULL, 0, 0, NULL,
     "Also store files in subfolders. The subfolder's path becomes part of the "
     "object key."},
    {"watch-leave", CONFIG_BOOL, AT(watch_leave), NULL, 0, 0, NULL,
     "Leave stored files in their watched folders, unencrypted, and take each "
     "only once. The folders may be read-only. --no-watch-leave deletes them. "
     "Without either, a folder keeps the mode that it had, and nothing is "
     "deleted in a new one that has files."},
    {"watch-drop", CONFIG_BOOL, AT(watch_drop), NULL, 0, 0, NULL,
     "Let --when-full also delete the oldest waiting files when their disk is "
     "full, and let a deadline count from a file's own time."},
    {"watch-latest", CONFIG_LIST, AT(watch_latest), NULL, 0, 0, "PATTERN",
     "Of the watched files with such a name, only the newest matters, so it "
     "replaces the earlier object. One that gives way to a newer one while it "
     "waits counts as dropped, not as lost."},
    {"tail", CONFIG_LIST, AT(sources.tail), NULL, 0, 0, "NAME=FILE",
     "Follow a growing file, also across rotation, and store its lines below "
     "NAME/."},
    {"command", CONFIG_LIST, AT(sources.command), NULL, 0, 0,
     "NAME[@TIME]=COMMAND",
     "Run a shell command, and store its output lines below NAME/. With @TIME "
     "the command runs at that interval; otherwise it is restarted when it "
     "ends."},
    {"syslog", CONFIG_LIST, AT(sources.syslog), NULL, 0, 0, "ADDRESS",
     "Receive syslog messages at udp://ADDR:PORT, tcp://ADDR:PORT or the path "
     "of a socket, and store them below syslog/."},
    {"syslog-remote", CONFIG_BOOL, AT(sources.syslog_remote), NULL, 0, 0, NULL,
     "Allow --syslog addresses other than loopback. Anybody who can reach such "
     "an address can send messages, which the agent stores."},
    {"lines-wait", CONFIG_DURATION, AT(sources.wait_ms), "10s", 10, 86400000,
     "TIME",
     "Collect the lines of each --tail, --command or --syslog source for this "
     "long, then store them as one object. A gather rule joins such objects "
     "before they are delivered."},
    {"lines-count", CONFIG_UINT, AT(sources.count), "1000", 1, 100000, "N",
     "Store the lines of a --tail, --command or --syslog source as one object "
     "as soon as this many have been collected."},
    {"lines-size", CONFIG_SIZE, AT(sources.size), "64KiB", 1, INTAKE_SMALL,
     "SIZE",
     "Store the lines of a --tail, --command or --syslog source as one object "
     "as soon as they add up to this size."},
    {"lines-class", CONFIG_UINT, AT(sources.class_id), "5", 0,
     SPOOL_CLASSES - 1, "N",
     "The priority class of the objects that hold lines from --tail, --command "
     "or --syslog."},
    {"recipient", CONFIG_LIST, AT(recipient), NULL, 0, 0, "age1...",
     "Encrypt (seal) objects for this public key before writing them to the "
     "disk."},
    {"redact-metadata", CONFIG_LIST, AT(redact_metadata), NULL, 0, 0, "NAME",
     "Remove this metadata field from every object, whatever the cluster's "
     "policy says. Metadata is not sealed."},
    {"reveal-subject", CONFIG_LIST, AT(reveal_subject), NULL, 0, 0, "NAME",
     "Let a gather rule copy this JSON member of readings into metadata, so "
     "that the store can find a person's readings."},
    {"cipher", CONFIG_STRING, AT(cipher), "auto", 0, 0, "aes|chacha|auto",
     "Cipher for sealing. auto chooses chacha, which is faster."},
    {"format", CONFIG_STRING, AT(format), "godwit", 0, 0, "godwit|age",
     "Format of sealed objects: Godwit's envelopes, or standard age v1 files, "
     "which take a few milliseconds longer to seal."},
    {"max-bytes", CONFIG_SIZE, AT(max_bytes), "256MiB", SPOOL_BYTES_MIN,
     SPOOL_BYTES_MAX, "SIZE",
     "Maximum size of the spool, the queue of objects on disk."},
    {"max-objects", CONFIG_UINT, AT(max_objects), "1000000", 1, 10000000, "N",
     "Maximum number of objects in the spool."},
    {"when-full", CONFIG_STRING, AT(when_full), "refuse", 0, 0,
     "refuse|oldest|class",
     "What to do when the spool is full: refuse new objects, drop the oldest "
     "objects, or drop the oldest objects of the class with the lowest "
     "priority."},
    {"commit-delay", CONFIG_DURATION, AT(commit_delay), NULL, 0, 30000, "TIME",
     "How long the agent may wait to collect small objects, so that it can "
     "write and acknowledge them together. This reduces flash wear, because "
     "each write uses at least 4 KiB."},
    {"local-read", CONFIG_BOOL, AT(local_read), NULL, 0, 0, NULL,
     "Keep a decryption key in memory, so that objects accepted since the "
     "agent started can be read back on this device."},
    {"cache", CONFIG_SIZE, AT(cache), NULL, 0, 0, "SIZE",
     "Let clients read the cluster's objects through the agent. The agent "
     "keeps an encrypted cache of this size on the disk, so that cached "
     "objects can be read offline. The minimum is 1MiB; 0 means no cache. The "
     "device must be enrolled with --read."},
    {"zstd", CONFIG_BOOL, AT(zstd), NULL, 0, 0, NULL,
     "Compress before sealing, if that saves at least a sixteenth of the size. "
     "Cannot be combined with --format age."},
    {"mqtt", CONFIG_STRING, AT(mqtt), NULL, 0, 0, "URL",
     "Store messages from this MQTT broker, such as mqtt://127.0.0.1:1883, or "
     "mqtts://HOST[:8883] for TLS. Each message is acknowledged once it is "
     "stored durably."},
    {"mqtt-topic", CONFIG_LIST, AT(mqtt_topic), NULL, 0, 0, "FILTER",
     "Topics to subscribe to, such as sensors/#. A message's topic becomes "
     "part of its object key."},
    {"trigger-topic", CONFIG_STRING, AT(trigger_topic), NULL, 0, 0, "TOPIC",
     "Each MQTT message on this topic acts like the command trigger. It is "
     "empty, or a JSON object with that command's options."},
    {"mqtt-client", CONFIG_STRING, AT(mqtt_client), "", 0, 0, "NAME",
     "MQTT client identifier, under which the broker keeps messages while the "
     "agent is disconnected. Default: godwit-edge-HOST-RANDOM, chosen "
     "at the first start."},
    {"mqtt-login-file", CONFIG_STRING, AT(mqtt_login_file), NULL, 0, 0, "FILE",
     "File with the broker's user on its first line and the password on the "
     "second."},
    {"mqtt-ca", CONFIG_STRING, AT(mqtt_ca),
     "/etc/ssl/certs/ca-certificates.crt", 0, 0, "FILE",
     "For mqtts: the CA certificates to trust (PEM)."},
    {"mqtt-cert", CONFIG_STRING, AT(mqtt_cert), NULL, 0, 0, "FILE",
     "For mqtts: a client certificate (PEM)."},
    {"mqtt-key", CONFIG_STRING, AT(mqtt_key), NULL, 0, 0, "FILE",
     "The private key of --mqtt-cert (PEM)."},
    {"token-file", CONFIG_STRING, AT(token_file), NULL, 0, 0, "FILE",
     "Every request over TCP needs the token in this file. S3 clients give it "
     "as their secret key. The socket needs no token."},
    {"bucket", CONFIG_STRING, AT(bucket), "inbox", 0, 0, "NAME",
     "Bucket for watched files, MQTT messages, collected lines, and files "
     "given to `put` without an object key."},
    {"prefix", CONFIG_STRING, AT(prefix), "", 0, 0, "TEXT",
     "Key prefix for the objects that go to --bucket."},
    {"gateway", CONFIG_STRING, AT(gateway), NULL, 0, 0, "URL",
     "enroll: the cluster's address, as https://HOST[:PORT], or several "
     "addresses separated by commas, in order of preference. run: deliver to "
     "these addresses instead of those used at enrolment."},
    {"proxy", CONFIG_STRING, AT(proxy), NULL, 0, 0, "URL",
     "Reach the gateway or --s3-endpoint through this proxy: "
     "http://[USER:PASSWORD@]HOST:PORT or socks5://[USER:PASSWORD@]HOST:PORT."},
    {"s3-endpoint", CONFIG_STRING, AT(s3_endpoint), NULL, 0, 0, "URL",
     "Deliver to --bucket of the S3 store at https://HOST[:PORT], without "
     "enrolment."},
    {"access-key-file", CONFIG_STRING, AT(access_key_file), NULL, 0, 0, "FILE",
     "For --s3-endpoint: file with the access key on its first line and the "
     "secret key on the second."},
    {"region", CONFIG_STRING, AT(region), "us-east-1", 0, 0, "NAME",
     "For --s3-endpoint: the region to sign for."},
    {"s3-ca", CONFIG_STRING, AT(s3_ca), "/etc/ssl/certs/ca-certificates.crt", 0,
     0, "FILE", "For --s3-endpoint: the CA certificates to trust (PEM)."},
    {"snowball", CONFIG_BOOL, AT(snowball), NULL, 0, 0, NULL,
     "For --s3-endpoint: send small objects in tar archives. The store must "
     "support x-amz-meta-snowball-auto-extract."},
    {"code", CONFIG_STRING, AT(code), NULL, 0, 0, "gwe1...",
     "The enrolment code that the cluster's operator gave. With --gateway, run "
     "enrols a device that has no identity yet."},
    {"name", CONFIG_STRING, AT(name), NULL, 0, 0, "NAME",
     "enroll: the device's name, if the code is for a group. By default the "
     "cluster chooses one."},
    {"name-file", CONFIG_STRING, AT(name_file), NULL, 0, 0, "FILE",
     "enroll: take that name from a file, such as the serial number in "
     "/proc/device-tree/serial-number."},
    {"backlog", CONFIG_STRING, AT(backlog), NULL, 0, 0, "move|drop",
     "enroll: what to do with buffered objects that are not addressed to the "
     "device's new bucket and prefix. \"move\" delivers them to the new "
     "prefix, and \"drop\" discards them. Without this option, enroll fails if "
     "such objects exist, and a device that enrols itself moves them. Objects "
     "that only another cluster can open also need this option, but stay on "
     "the device. Kept recordings need it if their old store's erasures cannot "
     "be passed on. With "
     "--s3-endpoint, \"move\" delivers them to the present --bucket."},
    {"insecure", CONFIG_BOOL, AT(insecure), NULL, 0, 0, NULL,
     "Allow a gateway, S3 endpoint or MQTT broker on another machine without "
     "TLS. For tests only."},
    {"newest-first", CONFIG_BOOL, AT(newest_first), NULL, 0, 0, NULL,
     "Within each priority class, deliver the newest objects first instead of "
     "the oldest."},
    {"rate", CONFIG_SIZE, AT(rate), NULL, 0, 0, "SIZE",
     "Limit delivery to this many bytes per second; 0 means no limit."},
    {"data-day", CONFIG_SIZE, AT(data_day), NULL, 0, 0, "SIZE",
     "Stop delivering after this much traffic in a day (UTC). The last 10% of "
     "this budget is reserved for objects of class 9, the highest priority. 0 "
     "means no limit."},
    {"data-month", CONFIG_SIZE, AT(data_month), NULL, 0, 0, "SIZE",
     "Like --data-day, but for a calendar month."},
    {"fetch-limit", CONFIG_SIZE, AT(fetch_limit), NULL, 0, 0, "SIZE",
     "The most that the cluster's requests for kept recordings can make the "
     "device send in a day, urgent or not. With it, no policy can end a keep "
     "rule. 0 means no limit."},
    {"hours", CONFIG_STRING, AT(hours), NULL, 0, 0, "FROM-TO",
     "Deliver only in these hours (UTC), such as 22-6. Class 9, the highest "
     "priority, is delivered at any hour."},
    {"answer-timeout", CONFIG_DURATION, AT(answer_timeout), "60s", 100, 3600000,
     "TIME", "How long to wait for a complete answer from the gateway."},
    {"refused-after", CONFIG_DURATION, AT(refused_after), "1h", 1, 31536000000,
     "TIME",
     "If the store has refused every delivery for this long, `refused` can "
     "list, export and drop the whole backlog. The agent keeps trying to "
     "deliver it."},
    {"report", CONFIG_DURATION, AT(report), "1m", EDGE_REPORT_MIN_MS,
     EDGE_REPORT_MAX_MS, "TIME",
     "Time between reports to the cluster while the agent accepts or delivers "
     "objects. Only a few objects wait up to 8 minutes for their report, "
     "unless "
     "this is below a minute."},
    {"idle-report", CONFIG_DURATION, AT(idle_report), "6h", EDGE_REPORT_MIN_MS,
     EDGE_REPORT_MAX_MS, "TIME",
     "Time between reports while the agent is idle, but at least that of "
     "--report. An idle device learns of a "
     "new policy with its next report."},
    {"update-key", CONFIG_LIST, AT(update_key), NULL, 0, 0, "gwu1...",
     "Accept the agent updates and the parcels that the cluster offers, if "
     "they are signed by this key. Without a key, both are off."},
    {"update-trial", CONFIG_DURATION, AT(update_trial), "15m", 1000, 604800000,
     "TIME",
     "Roll back an update, or the sources of a parcel, unless the agent then "
     "delivers successfully within this time."},
    {"receive", CONFIG_STRING, AT(receive), NULL, 0, 0, "DIR",
     "Put the files of the newest parcel (godwit edge send) into DIR/current. "
     "Needs --update-key."},
    {"config", CONFIG_STRING, AT(config), NULL, 0, 0, "FILE",
     "Read settings from a file of \"key = value\" lines; flags override "
     "them, but a repeatable one adds to them."},
    {"log-level", CONFIG_STRING, AT(log_level), "info", 0, 0, "LEVEL",
     "error, warn, info or debug."},
    {0},
};

const struct config_row *agent_current_options(void)
{
    const struct config_row *row = agent_table;

    while (row->help == nullptr) {
        row++;
    }
    return row;
}
