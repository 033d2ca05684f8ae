/* systemd.h: tells systemd about the state of a service of Type=notify.
 *
 * Source: the manual page sd_notify(3).
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_SYSTEMD_H
#define GODWIT_CLI_SYSTEMD_H

/* Sends @state, such as "READY=1", if NOTIFY_SOCKET is set. Logs a failure. */
void systemd_notify(const char *state);

#endif
