/* fuzz_edge_keep.c: the orders to a device that keeps recordings, and its
 * state.
 *
 * Any document is refused, or is written again as strict JSON of bounded size.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "fleet/keep_erasures.h"
#include "fleet/keep_state.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void rewrite_state(const struct json_node *state, struct buf *out)
{
    static struct keep_holdings holdings;
    static struct keep_progress progress;
    struct json_writer w = json_write_start(out);

    if (keep_holdings_read(state, &holdings, NULL) == 0) {
        keep_holdings_write(&w, &holdings);
    }
    json_write_array(&w, "requests");
    if (keep_progress_read(json_first(state, "requests"), &progress, NULL) ==
        0) {
        size_t before = out->len;

        keep_progress_write(&w, &progress);
        CHECK(out->len - before <= KEEP_PROGRESS_BYTES_MAX);
        keep_progress_partition(&progress, &(struct periods){0});
    }
    json_write_finish(&w);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct keep_orders orders;
    static struct keep_erasures erasures;
    struct json_tree *tree = NULL, *again = NULL;
    struct buf text = {0};

    if (json_tree_read_lax(data, size, JSON_TREE_NODES_MAX, &tree, NULL) != 0) {
        return 0;
    }
    (void)keep_orders_read(json_tree_root(tree), "car", &orders, NULL);
    for (size_t i = 0; i < orders.count; i++) {
        CHECK(orders.requests[i].since_ms < orders.requests[i].until_ms);
    }
    if (keep_erasures_read(json_tree_root(tree), &erasures, NULL) == 0) {
        for (size_t i = 0; i < erasures.count; i++) {
            CHECK(erasures.items[i].id <= erasures.upto);
        }
    }
    rewrite_state(json_tree_root(tree), &text);
    CHECK(json_tree_read(text.data, text.len, &again, NULL) == 0);
    json_tree_free(again);
    json_tree_free(tree);
    buf_free(&text);
    return 0;
}
