/* local_zone.h: finds the device's time zone where the C library would not.
 *
 * OpenWrt writes its zone into /etc/TZ, in the form of the variable TZ. Only
 * OpenWrt's own C library reads that file, and the static agent has another.
 *
 * Threads: call it before any other thread starts.
 */
#ifndef GODWIT_EDGE_LOCAL_ZONE_H
#define GODWIT_EDGE_LOCAL_ZONE_H

/* Sets TZ from the file @tz, unless TZ is set or the file @localtime exists. */
void local_zone_adopt(const char *tz, const char *localtime);

#endif
