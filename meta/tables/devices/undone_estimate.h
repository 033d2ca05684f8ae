/* undone_estimate.h: the query for the periods from which readings may be lost,
 * if a catalogue lacks what was delivered between the times ?1 and ?2. It gives
 * rows of the table undone (meta/restore/undone.h).
 *
 * The command UNDONE_ADD runs it, so its result must never change.
 */
#ifndef GODWIT_META_UNDONE_ESTIMATE_H
#define GODWIT_META_UNDONE_ESTIMATE_H

/* A device may have delivered all that it held at its last report, and all that
 * it took since. A reading waits up to an hour for the spool, and a clock from
 * before 2001 may have begun again. The last row stands for devices that were
 * enrolled later, or whose clock was set. */
#define SQL_IN(json, field)                                                  \
    "iif(json_valid(" json " || ''), json_extract(" json " || '', '$." field \
    "'), NULL)"
#define SQL_SAID(field) "CAST(" SQL_IN("report", field) " AS INT)"
/* clang-format off */
#define SQL_UNDONE_ESTIMATE                                                              \
    "SELECT place,"                                                           \
    " iif(oldest < 1e12, 0, oldest - 3600000), CAST(max(now, oldest) AS INT)" \
    " FROM (SELECT (" SQL_IN("settings", "bucket") ") || '/' ||"                  \
    SQL_IN("settings", "prefix") " AS place, ?2 - ifnull(" SQL_SAID("skew_ms") ", 0)" \
    " AS now, coalesce(iif(" SQL_SAID("backlog_objects") "," SQL_SAID("oldest_ms")    \
    ", NULL)," SQL_SAID("time_ms") ", enrolled) AS oldest FROM device LEFT JOIN"  \
    " device_report USING (number) WHERE state = 1) UNION SELECT '', ?1, ?2"
/* clang-format on */

#endif
