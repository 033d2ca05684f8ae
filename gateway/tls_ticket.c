#include "gateway/tls_ticket.h"

#include <pthread.h>
#include <string.h>

#include "base/mem.h"
#include "base/rng.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards both */
static uint8_t key[TLS_TICKET_KEY_BYTES];
static uint64_t until_ms; /* 0: there is no key */

void tls_ticket_key(uint64_t now_ms, uint8_t out[TLS_TICKET_KEY_BYTES])
{
    pthread_mutex_lock(&mutex);
    if (now_ms >= until_ms) {
        rng_bytes(key, sizeof key);
        until_ms = now_ms + TLS_TICKET_LIFE_MS;
    }
    memcpy(out, key, sizeof key);
    pthread_mutex_unlock(&mutex);
}

void tls_ticket_forget(void)
{
    pthread_mutex_lock(&mutex);
    mem_wipe(key, sizeof key);
    until_ms = 0;
    pthread_mutex_unlock(&mutex);
}
