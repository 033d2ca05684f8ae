/* apply_fetch.h: what changes of a device mean for its fetches.
 *
 * These functions change only rows that commands of format 12 have made, so the
 * older commands that call them keep their meaning.
 *
 * Threads: the apply thread.
 */
#ifndef GODWIT_META_APPLY_FETCH_H
#define GODWIT_META_APPLY_FETCH_H

#include "meta/tables/devices/command_fetch.h"

struct step;

/* A member of the settings in a row of the table device. */
#define SQL_DEVICE_SETTING(path)              \
    "iif(json_valid(CAST(settings AS TEXT))," \
    " json_extract(CAST(settings AS TEXT), '$." path "'), NULL)"

/* The table of its former places (fleet/handover.h), which only a cluster of
 * format 15 has. */
#define SQL_DEVICE_FORMER "json_each(" SQL_DEVICE_SETTING("handover.former") ")"

/* Makes meta_orders_changed name the device. */
int fetch_wake_device(struct step *s, struct command_bytes name);
/* The same for all devices of a bucket. */
int fetch_wake_bucket(struct step *s, struct command_bytes bucket);
/* An erasure was added below newer ones, so marks beyond it prove nothing. */
int fetch_unconfirm(struct step *s, uint64_t erasure);
/* Ends the unfinished fetches of a device with the failure @why. A device that
 * enrols anew keeps its requests, because it may well have the recordings. */
int fetch_fail_device(struct step *s, struct command_bytes name,
                      enum fetch_state why);

#endif
