/* untrusted_proxy.h: the advice that policies test a proxy's address.
 *
 * A policy that admits the internal network admits everybody, if the reverse
 * proxy stands in that network and is not named by --trusted-proxy, or sends no
 * X-Forwarded-For. Any client can send the headers that show a proxy, so they
 * only lead to advice. Each @now_ms is a time of clock_mono_ms.
 *
 * Threads: any.
 */
#ifndef GODWIT_GATEWAY_UNTRUSTED_PROXY_H
#define GODWIT_GATEWAY_UNTRUSTED_PROXY_H

#include <stdint.h>

struct request;

/* Call it if a policy that applies to @r tests aws:SourceIp. */
void untrusted_proxy_note(const struct request *r, uint64_t now_ms);
/* Ends the advice a day after the last such request. */
void untrusted_proxy_tick(uint64_t now_ms);

#endif
