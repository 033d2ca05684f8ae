"""The manual's table of fixed limits, whose values come from the C source."""
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[1]
COMMAND, REQUEST = "meta/command/command.h", "gateway/http/request.h"
DOCUMENTS, TABLES = "store/documents/", "meta/tables/"
# Each row has what is limited, the file and name of its constant, and what happens beyond it
# unless that is a refusal.
ROWS = [
    ("size of a key", COMMAND, "META_KEY_MAX"),
    ("size of one PUT or part", "gateway/s3/upload/s3_upload.h", "S3_PUT_MAX"),
    ("size of user metadata", "policy/metadata.h", "METADATA_BYTES_MAX"),
    ("parts of an object", COMMAND, "META_PARTS_MAX"),
    ("tags of an object", DOCUMENTS + "s3_tags.h", "S3_TAGS_OBJECT_MAX"),
    ("keys in one DeleteObjects", COMMAND, "META_DELETE_MAX"),
    ("headers of a request", REQUEST, "REQUEST_HEADERS_MAX"),
    ("size of the headers and URI", REQUEST, "REQUEST_HEADER_BYTES_MAX"),
    ("query parameters", REQUEST, "REQUEST_PARAMS_MAX"),
    ("size of a request's document", REQUEST, "REQUEST_DOCUMENT_MAX"),
    ("elements of an XML configuration", DOCUMENTS + "s3_tree.h", "S3_TREE_NODES_MAX"),
    ("depth of JSON", "base/json/json_tree.h", "JSON_TREE_DEPTH_MAX"),
    ("fields of a form", "gateway/s3/forms/s3_form.h", "S3_FORM_FIELDS_MAX"),
    ("size of a form's fields", "gateway/s3/forms/s3_form.h", "S3_FORM_FIELDS_BYTES_MAX"),
    ("files in an unpacked tar", "gateway/s3/upload/s3_snowball.h", "S3_SNOWBALL_MEMBERS_MAX"),
    ("tags of a bucket", DOCUMENTS + "s3_tags.h", "S3_TAGS_BUCKET_MAX"),
    ("grants of an ACL", "policy/acl.h", "ACL_GRANTS_MAX"),
    ("size of a bucket policy", "policy/iam.h", "IAM_RESOURCE_BYTES_MAX"),
    ("lifecycle rules", DOCUMENTS + "s3_lifecycle.h", "S3_LIFECYCLE_RULES_MAX"),
    ("replication rules", DOCUMENTS + "s3_replication.h", "S3_REPLICATION_RULES_MAX"),
    ("CORS rules", "gateway/s3/buckets/s3_cors.h", "S3_CORS_RULES_MAX"),
    ("notification rules", TABLES + "events/event.h", "EVENT_RULES_MAX"),
    ("website routing rules", DOCUMENTS + "s3_website.h", "S3_WEBSITE_RULES_MAX"),
    ("rules of `godwit policy`", "policy/store_policy.h", "STORE_POLICY_RULES_MAX"),
    ("inventories of a bucket", DOCUMENTS + "s3_inventory.h", "S3_INVENTORIES_MAX"),
    ("days of default retention", COMMAND, "META_LOCK_COUNT_MAX"),
    ("groups of a user", COMMAND, "META_GROUPS_OF_USER_MAX"),
    ("keys, inline policies or attached policies of an IAM user", "policy/iam_record.h", "IAM_LIST_MAX"),
    ("size of a user's policies together", COMMAND, "META_USER_POLICY_MAX"),
    ("tags of a user", "gateway/access/iam_call.h", "IAM_TAGS_MAX"),
    ("versions of a managed policy", "gateway/access/iam_call.h", "IAM_VERSIONS_MAX"),
    ("size of a session policy", "store/identity/session_token.h", "SESSION_POLICY_MAX"),
    ("event targets", COMMAND, "META_EVENT_TARGETS_MAX"),
    ("remotes", TABLES + "replication/command_link.h", "META_REMOTES_MAX"),
    ("storage classes", TABLES + "classes/command_away.h", "META_CLASSES_MAX"),
    ("versions of master keys", COMMAND, "META_MASTER_KEYS_MAX"),
    ("unfinished erasures", COMMAND, "META_ERASE_OPEN_MAX"),
    ("size of an erasure's reason", COMMAND, "META_ERASE_REASON_MAX"),
    ("join tokens", TABLES + "registry/command_cluster.h", "META_TOKENS_MAX"),
    ("servers", TABLES + "registry/command_cluster.h", "META_SERVERS_MAX"),
    ("drives", TABLES + "registry/command_cluster.h", "META_DRIVES_MAX"),
    ("drives of a server", TABLES + "registry/command_cluster.h", "META_SERVER_DRIVES_MAX"),
    ("versions that a receipt names", COMMAND, "META_ERASE_LISTED_MAX", "the others are counted"),
    ("names in a server's own certificate", "crypto/tls/pki.h", "PKI_NAMES_MAX", "the log names the others"),
    ("alarms of a server in `status`", "base/monitor/alarm.h", "ALARMS_REPORTED_MAX", "one of each kind, with a count"),
    ("quota warnings in `status`", "gateway/admin/buckets/admin_usage.c", "WARNINGS_MAX", "the others are counted"),
    ("similar rows of a report on a terminal", "cli/frame/summary.h", "SUMMARY_ROWS_MAX",
     "a summary; pipes and `--json` get all"),
    ("agent: connections", "edge-agent/local/http.h", "HTTP_CONNECTIONS_MAX", "503"),
    ("agent: concurrent large uploads", "edge-agent/intake/intake.h", "INTAKE_LARGE_MAX"),
    ("agent: headers of a request", "edge-agent/link/http_parse.h", "HTTP_FIELDS_MAX"),
    ("agent: size of the headers", "edge-agent/link/http_parse.h", "HTTP_HEAD_MAX"),
    ("agent: size of an object", "edge-agent/intake/intake.h", "INTAKE_OBJECT_MAX"),
    ("agent: pairs of metadata", "edge-agent/intake/intake.h", "INTAKE_META_MAX"),
    ("agent: size of an MQTT message", "edge-agent/mqtt/mqtt.h", "MQTT_MESSAGE_MAX", "counted as discarded"),
    ("agent: watched folders", "edge-agent/watch/watch_tree.h", "WATCH_DIRS_MAX"),
    ("agent: MQTT topics", "edge-agent/mqtt/mqtt_wire.h", "MQTT_TOPICS_MAX"),
    ("agent: logs, commands and syslog sources", "edge-agent/source/sources.h", "SOURCES_MAX"),
    ("agent: depth of watched folders", "edge-agent/watch/watch_tree.h", "WATCH_DEPTH_MAX",
     "the source reports it"),
]


def value(name: str) -> int:
    """The constant of a row, which is a number, a product or a shift."""
    path, = (row[1] for row in ROWS if row[2] == name)
    source = (ROOT / path).read_text(encoding="utf-8").replace("\\\n", "")
    found = re.search(rf"^#define {name} +\(?(?:\(\w+\))?(\d+)[uUlL]*(?: (<<|\*) (\d+))?\)? *(?:/\*|$)",
                      source, re.M)
    assert found, f"{path} has no plain {name}"
    first, second = int(found[1]), int(found[3] or 1)
    return first << second if found[2] == "<<" else first * second


def table() -> str:
    lines = []
    for what, _, name, *beyond in ROWS:
        number, units = value(name), [""]
        if "size of" in what:
            units = [" bytes", " KiB", " MiB", " GiB"]
        while units[1:] and number % 1024 == 0:
            number, units = number // 1024, units[1:]
        lines.append(f"| {what} | {number:,}{units[0]}{''.join(f' ({words})' for words in beyond)} |\n")
    return "".join(lines)
