/* pattern_guard.h: refuses a pattern (base/s3/key_scope.h) that would not do
 * what it says.
 *
 * That is so while a server, a site or a keeping agent of an earlier release
 * would have to apply it, and where the names that it is meant for are sealed.
 * Links need no guard, because they send versions and their locks, and no
 * selections. For the same reason, an erasure does not wait for other sites.
 *
 * A refusal is ERR_BAD_INPUT with the reason.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_PATTERN_GUARD_H
#define GODWIT_GATEWAY_PATTERN_GUARD_H

struct buf;
struct err;
struct request;
struct store;
struct store_policy;

/* Validates the patterns of the policy @stored that @present, which may be
 * NULL, lacks. Its bucket need not exist. */
[[nodiscard]] int pattern_guard_rules(struct store *store,
                                      const struct buf *stored,
                                      const struct store_policy *present,
                                      struct err *err);
/* Validates the form of @pattern too. */
[[nodiscard]] int pattern_guard_erasure(struct store *store, const char *bucket,
                                        const char *pattern, struct err *err);

/* Adds a notice if devices deliver to @bucket under sealed names. */
void pattern_guard_notice(struct request *r, const char *bucket);

#endif
