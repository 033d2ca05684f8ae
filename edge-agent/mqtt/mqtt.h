/* mqtt.h: what is published to a broker becomes objects, none lost.
 *
 * Subscribes with quality 1 and a session that the broker keeps while the agent
 * is away. A message is acknowledged (PUBACK) only when its object is durable;
 * a kill or a cut link before that makes the broker send it again. Such a
 * repeat is told by its number and bytes from the messages last taken, whose
 * names or marks (intake.h) tell both, and is not taken twice.
 *
 *     sensors/7/temp
 *     BUCKET/PREFIXsensors/7/temp/20261218T101500.123Z-00119f3a2b1c
 *
 * The name ends in the time, the number (4 hex digits, 0 with quality 0) and
 * the CRC32C, which is masked (mqtt_session.h).
 *
 * The retained messages that a new subscription brings are skipped and counted
 * (mqtt_subscriptions.h). What can never be an object is logged, counted and
 * acknowledged; when the spool is full the connection is closed, and the broker
 * waits. A session that the broker has lost is a possible loss.
 *
 * The agent has its own client because libmosquitto acknowledges a message
 * before the program has handled it, and so before it is durable.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_MQTT_H
#define GODWIT_EDGE_MQTT_H

struct agent_config;
struct err;
struct intake;
struct json_writer;
struct keep;
struct loop;
struct mqtt;
struct outages;
struct unspooled_debt;

#define MQTT_KEEP_ALIVE_S 60
#define MQTT_MESSAGE_MAX (1024U * 1024)
#define MQTT_SEEN 1024 /* messages last taken; a broker may repeat many */

/* Subscribes as the options --mqtt* of @c say, which it keeps. ERR_BAD_INPUT
 * names the option. */
int mqtt_new(struct loop *loop, struct intake *in, struct keep *keep,
             const struct agent_config *c, struct mqtt **out, struct err *err);
void mqtt_free(struct mqtt *m); /* NULL is nothing */
/* Begins a flush of the messages that the spool has left at the broker. */
void mqtt_flush(struct mqtt *m);
/* Takes that flush a step further, and adds what it still waits for. */
void mqtt_collect(struct mqtt *m, struct unspooled_debt *debt);
/* Writes members of the status. */
void mqtt_status(const struct mqtt *m, struct json_writer *w);
void mqtt_outages(const struct mqtt *m, struct outages *out);

#endif
