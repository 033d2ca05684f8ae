#include "cluster/clocks.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "cluster/cluster_internal.h"
#include "crypto/requests/sigv4.h"

bool clocks_outvote(const int64_t *offsets_ms, size_t count, size_t servers,
                    int64_t apart_ms, bool was_outvoted)
{
    size_t voters = was_outvoted ? count : servers;

    CHECK(count < servers);
    for (size_t first = 0; first < count; first++) {
        size_t agreeing = 0;
        if (llabs(offsets_ms[first]) <= apart_ms) {
            continue;
        }
        for (size_t i = 0; i < count; i++) {
            agreeing += llabs(offsets_ms[i]) > apart_ms &&
                        offsets_ms[i] >= offsets_ms[first] &&
                        offsets_ms[i] <= offsets_ms[first] + apart_ms;
        }
        if (agreeing > voters / 2) {
            return true;
        }
    }
    return false;
}

bool cluster_clock_is_outvoted(struct cluster *c)
{
    uint64_t now_ms = clock_mono_ms();
    struct buf offsets = {0};
    size_t servers = 1;
    bool outvoted;

    if (c == NULL) {
        return false;
    }
    pthread_mutex_lock(&c->mutex);
    for (const struct peer *p = c->peers; p != NULL; p = p->next) {
        servers += !p->removed;
        if (!p->removed && cluster_peer_is_heard(p, now_ms)) {
            buf_append(&offsets, &p->offset_ms, sizeof p->offset_ms);
        }
    }
    outvoted = clocks_outvote((const void *)offsets.data,
                              offsets.len / sizeof(int64_t), servers,
                              SIGV4_SKEW_MAX_MS, c->clock_was_outvoted);
    c->clock_was_outvoted = outvoted;
    pthread_mutex_unlock(&c->mutex);
    buf_free(&offsets);
    return outvoted;
}
