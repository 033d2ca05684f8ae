/* device_ended.h: finds the rules that a change of a device's settings ends.
 *
 * Threads: a worker, because it reads the catalogue.
 */
#ifndef GODWIT_GATEWAY_DEVICE_ENDED_H
#define GODWIT_GATEWAY_DEVICE_ENDED_H

struct buf;
struct ended;
struct meta;
struct meta_device;

/* Adds those rules to @ended, which may be NULL. Call it once @settings have
 * replaced those of @d. */
void device_ended_note(struct ended *ended, struct meta *m,
                       const struct meta_device *d, const struct buf *settings);

#endif
