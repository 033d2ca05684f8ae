#include "cli/sealed/reseal_replicas.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/number.h"
#include "cli/frame/progress.h"
#include "cli/sealed/reseal_choice.h"
#include "cli/sealed/reseal_version.h"
#include "client/s3_client.h"
#include "store/documents/reseal_stamp.h"

/* A link that sends no reseal for so long is left to itself. */
static constexpr uint64_t PATIENCE_MS = 60'000;
/* Each question makes the store count the backlog. */
static constexpr uint64_t POLL_MIN_MS = 50;
static constexpr uint64_t POLL_MAX_MS = 2'000;

struct page {
    struct json_tree *tree;
    const struct json_node *root;
    const char *destination; /* nullptr: there is no such hop */
};

static void page_free(struct page *p)
{
    json_tree_free(p->tree);
}

/* Replaces @p by the answer that follows it. */
static int ask(const struct reseal_replicas *r, const char *what, uint64_t hop,
               struct page *p, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf answer = {};
    const struct s3_put put = {.bucket = r->how->bucket, .body.data = ""};
    struct json_tree *tree;

    if (atomic_load(r->how->stop)) {
        return err_set(err, ERR_CLOSED, "interrupted");
    }
    int rc = s3_client_post(
        r->how->client, &put,
        STRINGS(RESEAL_SUBRESOURCE, what, "prefix", r->prefix, "exact",
                r->is_exact ? "1" : "0", "hop", DECIMAL(hop), "key-marker",
                json_text_or(p->root, "next_key", nullptr), "version-id-marker",
                json_text_or(p->root, "next_version", nullptr)),
        &answer, err);

    if (rc != 0) {
        return rc;
    }
    if (json_tree_read(answer.data, answer.len, &tree, err) != 0) {
        return err_wrap(err, ERR_UNSUPPORTED, "an unexpected answer");
    }
    page_free(p);
    *p = (struct page){.tree = tree, .root = json_tree_root(tree)};
    p->destination = json_text_or(p->root, "destination", nullptr);
    return 0;
}

int reseal_replicas_probe(const struct reseal_replicas *r, bool *can_tell,
                          struct err *err)
{
    [[gnu::cleanup(page_free)]] struct page p = {};
    int rc = ask(r, "backlog", 0, &p, err);

    *can_tell = rc == 0;
    if (rc == ERR_UNSUPPORTED || rc == ERR_BAD_INPUT ||
        rc == ERR_PRECONDITION) {
        return 0;
    }
    for (uint64_t hop = 1; rc == 0 && p.destination != nullptr; hop++) {
        rc = ask(r, "backlog", hop, &p, err);
    }
    return rc != 0 ? err_wrap(err, ERR_IO, "nothing was resealed") : 0;
}

/* Sets @p to the last answer about the backlog. */
static int await_link(const struct reseal_replicas *r, uint64_t hop,
                      struct page *p, struct err *err)
{
    uint64_t least = UINT64_MAX, until_ms = 0;

    for (uint64_t pause_ms = POLL_MIN_MS;;
         pause_ms = smaller_u64(2 * pause_ms, POLL_MAX_MS)) {
        int rc = ask(r, "backlog", hop, p, err);
        uint64_t owed = json_u64_or(p->root, "owed", 0);

        if (owed < least) {
            least = owed;
            until_ms = clock_mono_ms() + PATIENCE_MS;
        }
        if (rc != 0 || owed == 0 || json_is_true(p->root, "paused") ||
            clock_mono_ms() >= until_ms) {
            progress_wipe();
            return rc;
        }
        progress_if_slow("waiting for the link to send %llu versions",
                         (unsigned long long)owed);
        clock_sleep_ms(pause_ms);
    }
}

/* Returns how many of the page's versions need a reseal, and have no name here.
 */
static uint64_t take_page(struct reseal_replicas *r, const struct page *p)
{
    uint64_t nameless = 0;

    JSON_EACH (v, p->root, "different") {
        const char *key = json_text_or(v, "key", nullptr);

        if (reseal_wish_is_met(r->how->wish,
                               json_text_or(v, "sealed_to", ""))) {
            continue;
        }
        r->left++;
        if (key == nullptr) {
            nameless++;
            continue;
        }
        char *why = mem_printf("its replica at %s: %s", p->destination,
                               json_text_or(v, "reason", ""));

        r->on_left(r->arg, key, json_text_or(v, "version_id", "null"), why);
        free(why);
    }
    return nameless;
}

static int compare(struct reseal_replicas *r, uint64_t hop,
                   const char *destination, struct err *err)
{
    [[gnu::cleanup(page_free)]] struct page p = {};
    uint64_t before = r->left, nameless = 0;

    do {
        int rc = ask(r, "replicas", hop, &p, err);

        if (rc != 0) {
            return rc;
        }
        if (!json_is_text(p.root, "destination", destination) ||
            json_at(p.root, "different") == nullptr) {
            return err_set(err, ERR_PRECONDITION,
                           "the link to %s has changed meanwhile", destination);
        }
        nameless += take_page(r, &p);
    } while (json_at(p.root, "next_key") != nullptr);
    if (nameless > 0) {
        r->on_others(r->arg, destination, nameless,
                     "only that store has them, and they may need an old key. "
                     "Run this command there too");
    }
    if (r->left == before) {
        buf_append(&r->confirmed, destination, strlen(destination) + 1);
    }
    return 0;
}

int reseal_replicas_confirm(struct reseal_replicas *r, struct err *err)
{
    [[gnu::cleanup(page_free)]] struct page p = {};

    for (uint64_t hop = 0;; hop++) {
        int rc = await_link(r, hop, &p, err);
        uint64_t owed = json_u64_or(p.root, "owed", 0);

        if (rc != 0 || p.destination == nullptr) {
            return rc;
        }
        if (owed > 0) { /* The later hops wait for these too. */
            r->left += owed;
            r->on_others(r->arg, p.destination, owed,
                         json_is_true(p.root, "paused")
                             ? "their new bytes wait for the link's hours, or "
                               "for its rule to be enabled"
                             : "their new bytes are still in the link's "
                               "backlog, which godwit link ls shows");
            return 0;
        }
        rc = compare(r, hop, p.destination, err);
        if (rc != 0) {
            return rc;
        }
    }
}
