/* keeping.h: the state behind intake_keep.h, for the intake's own files. */
#ifndef GODWIT_EDGE_KEEPING_H
#define GODWIT_EDGE_KEEPING_H

#include "base/err.h"
#include "edge-agent/intake/clip_time.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/intake/series.h"
#include "edge-agent/ring/ring_write.h"

/* The ring has no index of keys, so the local interface sees only so many of
 * the latest objects. */
#define KEEPING_RECENT_MAX 1024

struct recent_object {
    uint64_t id; /* 0: none */
    uint32_t key_hash;
    bool is_own; /* this process took it, and so knows its MD5 */
    uint8_t md5[PRIM_MD5];
};

/* It is allocated with the first kept object. */
struct keeping_memory {
    struct series_table series;
    struct recent_object recent[KEEPING_RECENT_MAX];
    uint64_t recent_count; /* ever */
};

struct keeping {
    struct ring *ring; /* NULL: it is not open */
    char *ring_path, *spool_path, *below;
    struct keeping_memory *memory;
    struct edge_keep *rules; /* those of the policy */
    size_t rule_count;
    uint64_t warn_ms; /* no warning about a rule's start until then */
    bool fenced;
    uint64_t headroom_ms;      /* when the spool is next measured */
    struct list_node waiting;  /* waiters, each with the id of its object */
    struct list_node arrivals; /* struct intake_arrival */
    intake_watcher may_bring;  /* or NULL */
    intake_securer secure;     /* likewise */
    void *watcher;
    size_t round_objects;
    uint64_t round_bytes, taken;
    int last_code; /* of the intake's last object, once it has settled */
    struct err last_error;
    bool drops_strays;
    struct ring_walk strays;
};

/* Where an object goes. */
struct intake_route {
    int keep_rule;  /* -1: to the spool */
    uint8_t lane;   /* in the ring, it only tells a piece from a whole */
    uint64_t group; /* for the ring */
};

/* A sealed object on its way into the ring. */
struct keeping_put {
    struct spool_object object; /* its time is 0 for now */
    struct intake_route route;
    struct ring_upload *upload;      /* of a large one */
    const struct buf *sealed, *text; /* of a small one */
    struct intake_duration duration;
    const uint8_t *md5;
    bool needs_init;
};

/* Makes it the intake's last object. Fails as ring_put does. */
int keeping_put(struct intake *in, const struct keeping_put *put,
                struct err *err);
/* Returns the time that @o has recorded, which has its stamp and name. It warns
 * now and then if a start is declared, and that was of no use. */
struct clip_time keeping_time(struct keeping *k, const struct keeping_put *put,
                              const struct ring_object *o,
                              struct clip_time own);
/* Returns true if @name, which a rule covers, declares a start at or before
 * @until_ms of this boot. */
bool keeping_is_named_by(struct keeping *k, const char *name, size_t len,
                         int64_t until_ms);
/* Checks an object of @size before older ones give way to it. One whose end is
 * not @known may take only half of the space. ERR_LIMIT, ERR_FULL. */
int keeping_check_size(struct intake *in, int rule, uint64_t size, bool known,
                       struct err *err);
void keeping_commit(struct intake *in);
/* Returns the milliseconds until it is due again, or UINT64_MAX. */
uint64_t keeping_tick(struct intake *in);
void keeping_free(struct intake *in);

/* Returns where the device's own prefix ends in @key, or 0 if it has none. */
size_t keeping_name_at(const struct keeping *k, const char *key, size_t len);

/* keeping_init.c: remembers the @text of @key if it is an initialization
 * segment. */
void keeping_note_init(const struct keeping *k, const char *key, size_t len,
                       const struct buf *text, bool is_kept);
/* Puts those again that the coming @clip needs, and would not have with it. */
void keeping_repeat_inits(struct intake *in, const struct spool_object *clip,
                          uint64_t duration_ms);

/* keeping_recent.c */
struct keeping_memory *keeping_memory(struct keeping *k);
/* @md5 is NULL for an object of an earlier process. */
void keeping_remember(struct keeping *k, const struct ring_object *o,
                      const uint8_t *md5);
/* Fills the memory from the latest objects in the ring. */
void keeping_recall(struct intake *in);
/* Returns NULL unless this process took the object, and not long ago. */
const uint8_t *keeping_md5(const struct keeping *k, uint64_t id);

#endif
