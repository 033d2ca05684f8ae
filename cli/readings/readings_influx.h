/* readings_influx.h: writes a reading in InfluxDB's line protocol.
 *
 * The measurement is "readings", and the tags are the device, the key and the
 * SenML record. A field keeps its type: numbers, true and false become floats,
 * and a text gets a name that ends in "_text". A member that is null or an
 * infinite number is left out, and a nested one becomes its JSON text.
 *
 * Source: InfluxDB 1.8, "Line protocol reference".
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLI_READINGS_INFLUX_H
#define GODWIT_CLI_READINGS_INFLUX_H

struct buf;
struct reading;

/* Appends nothing for a reading without a value. */
void readings_influx_line(const struct reading *r, struct buf *out);

#endif
