#include "store/remotes/guard/expiry_wait.h"

#include "base/check.h"

enum expiry_verdict expiry_wait_judge(struct expiry_wait *w,
                                      const struct expiry_news *news,
                                      uint64_t now_ms)
{
    CHECK(now_ms >= w->progress_ms);
    if (news->stale) {
        w->progress_ms = now_ms;
        return EXPIRY_WAITS;
    }
    if (!news->silent && !news->pending) {
        return EXPIRY_CURRENT;
    }
    if (news->progress > w->progress) {
        *w = (struct expiry_wait){news->progress, now_ms};
    }
    return now_ms - w->progress_ms < EXPIRY_PATIENCE_MS ? EXPIRY_WAITS
                                                        : EXPIRY_OVERDUE;
}
