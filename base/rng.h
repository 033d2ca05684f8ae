/* rng.h: the only source of randomness, so that tests can replace it.
 *
 * rng_bytes uses getrandom(2), unless a test installs a seeded generator with
 * rng_use() before other threads run. Keys, nonces, ids and credentials all
 * come from here.
 *
 * Threads: any.
 */
#ifndef GODWIT_BASE_RNG_H
#define GODWIT_BASE_RNG_H

#include <stddef.h>
#include <stdint.h>

struct rng_ops {
    void (*bytes)(void *data, void *out, size_t len);
    void *data;
};

/* Replaces the system's random generator by @ops, which must stay valid. NULL
 * restores getrandom. */
void rng_use(const struct rng_ops *ops);
void rng_bytes(void *out, size_t len); /* aborts if getrandom fails */
uint64_t rng_u64(void);

/* Returns the delay before a retry, with exponential backoff: @first_ms,
 * doubled for each of @fails earlier failures, up to @most_ms. Random jitter
 * then shortens the delay by up to half, so that clients do not all retry at
 * once. */
uint64_t rng_pause_ms(unsigned fails, uint64_t first_ms, uint64_t most_ms);

#endif
