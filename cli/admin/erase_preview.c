#include "cli/admin/erase_preview.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/s3/key_scope.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/slices.h"
#include "cli/frame/warnings.h"
#include "cli/transfer/objects.h"
#include "policy/metadata.h"

#define NAMES_SHOWN "20"

static int dry_run(const struct erase_selection *s, const char *names,
                   const char *enough, struct answer *out, struct err *err)
{
    const char *pairs[4 + ERASE_PAIRS_MAX] = {"dry-run", "", "names", names};

    for (size_t i = 0; s->pairs[i] != NULL; i += 2) {
        CHECK(i + 2 < ERASE_PAIRS_MAX);
        pairs[4 + i] = s->pairs[i];
        pairs[5 + i] = s->pairs[i + 1];
    }
    return slices_post(
        s->options, "/-/erasures", pairs, NULL, enough,
        STRINGS("versions", "keys_destroyed", "bytes", "held", "retained",
                "uploads", "unsorted_versions", "joint_versions",
                "encoded_versions", "beyond_folder"),
        out, err);
}

static uint64_t versions_of(const struct json_node *found)
{
    return answer_u64(found, "versions") + answer_u64(found, "held") +
           answer_u64(found, "retained");
}

static bool is_empty(const struct json_node *found)
{
    return versions_of(found) + answer_u64(found, "uploads") +
               answer_u64(found, "moves?") ==
           0;
}

static void print_names(const struct seal_names *names,
                        const struct json_node *found)
{
    size_t count = 0;

    ANSWER_EACH (v, found, "names?") {
        const char *stored = answer_text(v, "key");
        char *plain = objects_plain_key(names, stored);
        const struct json_node key = {.kind = JSON_STRING,
                                      .text = plain != NULL ? plain : stored};
        answer_print(&key, "  {}");
        free(plain);
        answer_print(v, answer_bool(v, "delete_marker")
                            ? "  a delete marker, {modified_ms:time}"
                            : "  {bytes:size}, {modified_ms:time}");
        puts(answer_bool(v, "postponed") ? ", postponed" : "");
        count++;
    }
    if (count > 0 && versions_of(found) > count) {
        printf("  and %llu more\n",
               (unsigned long long)(versions_of(found) - count));
    }
}

static void print_found(const struct json_node *json)
{
    answer_print(
        json,
        "would erase {versions:n} version{versions:s} ({bytes:size}), destroy "
        "{keys_destroyed:n} encryption key{keys_destroyed:s} (except those "
        "that a copy of an object still uses), and remove {uploads:n} "
        "unfinished upload{uploads:s}\n");
    if (answer_u64(json, "held") + answer_u64(json, "retained") > 0) {
        answer_print(json,
                     "would wait for {held:n} versions under legal hold and "
                     "{retained:n} under retention\n");
    }
    answer_print_set(json,
                     "would keep {unsorted_versions?:n} objects of gathered "
                     "readings that are not sorted by this field, and may hold "
                     "readings of this person\n");
    answer_print_set(json,
                     "would also erase the matching recordings that are kept "
                     "on {keeping_devices?:n} device{keeping_devices?:s}\n");
    answer_print_if(json, "moves?",
                    "would also prevent `godwit move` from copying these "
                    "objects' versions from the old store\n");
}

/* A key that has no version is a mistake, unless a device or a link's remote
 * may keep it. So is a header's name for a field. Of prefixes, devices and
 * persons somebody may want a receipt that there was nothing. */
static int judge_empty(const struct erase_selection *s,
                       const struct json_node *found, struct err *err)
{
    if (s->field != NULL && text_starts(s->field, METADATA_HEADER)) {
        return err_set(err, ERR_NOT_FOUND,
                       "--subject: nothing matches. The field is the name "
                       "after " METADATA_HEADER ", so write %s=VALUE",
                       s->field + strlen(METADATA_HEADER));
    }
    if (answer_u64(found, "keeping_devices?") > 0) {
        warnings_print(
            "no stored object matches, so only recordings that "
            "devices keep can be erased");
        return 0;
    }
    if (answer_bool(found, "only_replicas?")) {
        warnings_print(
            "no stored object matches, so only replicas can be erased; ask for "
            "the receipt to start that");
        return 0;
    }
    if (!s->is_pattern && key_pattern_has_star(s->key)) {
        return err_set(err, ERR_NOT_FOUND,
                       "%s: nothing matches, because a * stands for a folder "
                       "only with --pattern",
                       s->target);
    }
    if (!s->is_prefix && s->key[0] != '\0') {
        return err_set(
            err, ERR_NOT_FOUND,
            "%s: nothing there has exactly this key. Add --recursive to erase "
            "a prefix, or to wipe what is left of deleted objects",
            s->target);
    }
    warnings_print("no stored object matches, so none is erased");
    return 0;
}

int erase_preview(const struct erase_selection *s, struct err *err)
{
    struct answer found = {0};
    struct err mistake;
    int rc = dry_run(s, NAMES_SHOWN, NULL, &found, err);

    if (rc == 0) {
        answer_show(s->options, &found, print_found);
        if (!s->options->json) {
            print_names(s->names, found.root);
        }
        fflush(stdout);
    }
    if (rc == 0 && is_empty(found.root) &&
        judge_empty(s, found.root, &mistake) != 0) {
        warnings_print("%s", mistake.text);
    }
    answer_free(&found);
    return rc;
}

/* Asks a person at a terminal if the selection is not the folder it resembles.
 */
static bool is_meant(const struct json_node *found)
{
    if (!cli_is_typed()) {
        return true;
    }
    if (answer_u64(found, "beyond_folder?") > 0) {
        return cli_confirm("Erase those too?");
    }
    return !answer_bool(found, "folder_remains?") ||
           cli_confirm("Erase only that key?");
}

int erase_look_first(const struct erase_selection *s, struct err *err)
{
    bool is_open = s->is_prefix && s->key[0] != '\0' && !text_ends(s->key, "/");
    struct answer found = {0};
    int rc =
        dry_run(s, "0", is_open ? "beyond_folder" : "versions", &found, err);

    if (rc == 0 && is_empty(found.root)) {
        rc = judge_empty(s, found.root, err);
    } else if (rc == 0 && !is_meant(found.root)) {
        rc = err_set(err, ERR_PRECONDITION, "nothing was erased");
    }
    answer_free(&found);
    return rc;
}
