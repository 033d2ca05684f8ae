#include "gateway/admin/privacy/erase_report.h"

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "gateway/admin/privacy/kept_census.h"

#define JOINT "versions whose field has this value among others"
#define ENCODED "versions whose field has this value in another encoding"
#define FOLDER "the objects in the folder of that name"

static unsigned long long count(const struct json_node *n, const char *member)
{
    return json_u64_or(n, member, 0);
}

static void report_places(const struct json_node *json, const char *member,
                          const char *lead, struct buf *lines)
{
    JSON_EACH (place, json, member) {
        buf_printf(lines, "%s: %s\n", lead, json_text_or(place, "", ""));
    }
}

static void report_replicas(const struct json_node *json, struct buf *lines)
{
    if (json_at(json, "replicas") != NULL &&
        !json_is_text(json, "replicas", "none")) {
        buf_printf(lines, "Erasure of replicas: %s\n",
                   json_text_or(json, "replicas", ""));
    }
    report_places(json, "replicas_may_remain", "Replicas may remain in", lines);
    report_places(json, "replicas_confirmed_at", "Confirmed in, and not beyond",
                  lines);
    report_places(json, "replicas_passed_on_by",
                  "Replicas may remain in the destinations of", lines);
}

static void report_devices(const struct json_node *left, struct buf *lines)
{
    const char *join = ": ";

    if (count(left, "devices") > 0) {
        buf_printf(
            lines,
            "%llu devices may still deliver data from before the request",
            count(left, "devices"));
        JSON_EACH (name, left, "device_names") {
            buf_printf(lines, "%s%s", join, json_text_or(name, "", ""));
            join = ", ";
        }
        buf_char(lines, '\n');
    }
    if (count(left, "revoked_devices") > 0) {
        buf_printf(lines,
                   "%llu revoked devices may hold data from before the "
                   "request, and deliver it if they are enrolled again\n",
                   count(left, "revoked_devices"));
    }
    report_places(left, "devices_not_counted_at", "Devices were not counted at",
                  lines);
}

static void report_versions(const char *lead, unsigned long long versions,
                            const char *what, const char *example,
                            struct buf *lines)
{
    if (versions == 0) {
        return;
    }
    buf_printf(lines, "%s: %llu %s", lead, versions, what);
    if (example[0] != '\0') {
        buf_str(lines, ", such as ");
        json_write_quoted(lines, example);
    }
    buf_char(lines, '\n');
}

void erase_report_left(const struct json_node *left, const char *lead,
                       struct buf *lines)
{
    report_versions(
        lead, count(left, "later_versions"),
        "versions of this person or device that arrived after the request", "",
        lines);
    report_versions(lead, count(left, "unsorted_versions"),
                    "objects of gathered readings that are not sorted by this "
                    "field, and may hold readings of this person",
                    json_text_or(left, "unsorted_key", ""), lines);
    report_versions(lead, count(left, "joint_versions"), JOINT,
                    json_text_or(left, "joint_key", ""), lines);
    report_versions(lead, count(left, "encoded_versions"), ENCODED,
                    json_text_or(left, "encoded_key", ""), lines);
    report_versions(lead, count(left, "unmarked_versions"),
                    "versions below the device's prefix that lack its mark, as "
                    "those from before its enrolment do",
                    json_text_or(left, "unmarked_key", ""), lines);
    if (json_is_true(left, "scan_cut_short")) {
        buf_str(lines,
                "The bucket is too large to count all that is not erased\n");
    }
    report_devices(left, lines);
    kept_census_report(left, lines);
}

void erase_report(const struct json_node *json, struct buf *lines)
{
    report_replicas(json, lines);
    if (json_is_text(json, "old_store", "not erased")) {
        buf_str(
            lines,
            "The bucket was moved here from another store. The objects were "
            "not erased in that store.\n");
    }
    if (json_is_true(json, "gathered_lines_may_remain")) {
        buf_str(
            lines,
            "Not erased: gathered readings, which may have a line with the "
            "same content. Find such lines with godwit readings --where "
            "key=NAME, and erase the objects TIME-ID.jsonl of their times\n");
    }
    JSON_EACH (copy, json, "copies") {
        buf_str(lines, "Not erased: a copy with the same data, ");
        json_write_quoted(lines, json_text_or(copy, "", ""));
        buf_char(lines, '\n');
    }
    if (json_is_true(json, "folder_remains")) {
        buf_str(lines, "Not erased: " FOLDER "\n");
    }
    erase_report_left(json_at(json, "left"), "Not erased", lines);
}

void erase_report_dry_run(const struct json_node *found, const char *prefix,
                          struct buf *lines)
{
    if (count(found, "beyond_folder") > 0) {
        buf_str(lines, "the prefix ");
        json_write_quoted(lines, prefix);
        buf_str(lines,
                " also takes names outside the folder of that name, which only "
                "begin with the same letters; for the folder alone, end it "
                "with a slash\n");
    }
    if (json_is_true(found, "folder_remains")) {
        buf_str(lines,
                "this erases one key, and not " FOLDER
                "; for those, erase the prefix with its slash (--recursive)\n");
    }
    if (count(found, "held") + count(found, "retained") > 0) {
        buf_str(lines,
                "versions under legal hold or retention stay readable until "
                "that ends\n");
    }
    if (count(found, "joint_versions") > 0) {
        buf_str(lines, JOINT " are not erased\n");
    }
    if (count(found, "encoded_versions") > 0) {
        buf_str(lines, ENCODED " are not erased\n");
    }
}
