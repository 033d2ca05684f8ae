/* minio_hooks.h: the webhooks that MINIO_NOTIFY_WEBHOOK_* name, and their
 * messages.
 *
 * Rules and queues need a target in the catalogue. So each start stores one for
 * each webhook, whose URL ends with MINIO_HOOKS_MARK. No other URL can have a
 * fragment, so such a target follows its variables, and one that was added by
 * hand is left alone. The token is never stored. A target whose variables are
 * gone keeps its events, and fails until they are back or it is replaced.
 *
 * Source: MinIO's internal/event/target/webhook.go, and the messages of MinIO
 * 2025-01-20.
 * Threads: any that is allowed to block; the first two functions at startup.
 */
#ifndef GODWIT_STORE_MINIO_HOOKS_H
#define GODWIT_STORE_MINIO_HOOKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;
struct meta_event;
struct minio_habits;
struct store;

#define MINIO_HOOKS_MARK "#minio"

struct minio_hook {
    char *name, *url;
    char *authorization; /* the header's value, or NULL */
    uint64_t room;
};

/* Moves the variables of the enabled webhooks from the environment to @out. It
 * logs those that cannot be used. */
void minio_hooks_take(struct minio_habits *out);
/* Creates or updates their targets. It logs its failures. */
void minio_hooks_store(struct store *store);

/* Returns true if the target with this stored @url was made by variables. */
bool minio_hooks_owns(const char *url);
/* Finds the webhook of such a target, or returns ERR_UNAVAILABLE. */
int minio_hooks_find(const struct store *store, const char *name,
                     const struct minio_hook **out, struct err *err);

/* Appends MinIO's message for @event to @body. Returns false if MinIO sends
 * none, as for a test event. */
bool minio_hooks_message(struct store *store, const struct meta_event *event,
                         struct buf *body);

#endif
