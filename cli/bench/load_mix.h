/* load_mix.h: which request comes next in the load that imitates MinIO's warp.
 *
 * Of every 20 requests, 9 are GETs, 6 HEADs, 3 PUTs and 2 DELETEs. A PUT adds a
 * new key to a pool of objects, and the others choose from that pool at random.
 * An object is out of the pool while a request uses it, so no request meets an
 * object that is being deleted.
 *
 * Source: the defaults of `warp mixed`, https://github.com/minio/warp.
 * Threads: any.
 */
#ifndef GODWIT_CLI_LOAD_MIX_H
#define GODWIT_CLI_LOAD_MIX_H

#include <stdbool.h>
#include <stdint.h>

/* The pool takes 8 bytes for each object. Once it is full, new objects are
 * written but never used again. */
#define LOAD_MIX_OBJECTS_MAX 10000000

enum load_kind { KIND_PUT, KIND_GET, KIND_HEAD, KIND_LIST, KIND_DELETE, KINDS };

struct load_step {
    enum load_kind kind;
    uint64_t number; /* of its key */
};

struct load_mix;

/* The keys with the numbers below @objects exist already. */
struct load_mix *load_mix_new(uint64_t objects);
/* Accepts NULL. */
void load_mix_free(struct load_mix *m);

/* Returns the next request, which is a PUT whenever the pool is empty. The
 * caller reports its end to load_mix_end. */
struct load_step load_mix_begin(struct load_mix *m);
void load_mix_end(struct load_mix *m, struct load_step step, bool succeeded);

/* Returns the lowest number that no key has had yet. */
uint64_t load_mix_keys(struct load_mix *m);

#endif
