#include "fleet/hello.h"

#define SESSION_ID_AT 34          /* after the version and the random bytes */
#define RENEGOTIATION_SCSV 0x00ff /* RFC 5746; mbedtls appends it */

static unsigned big_endian(const uint8_t *p)
{
    return (unsigned)p[0] << 8 | p[1];
}

bool hello_is_agent(const uint8_t *p, size_t len)
{
    static const uint16_t suites[] = {HELLO_AGENT_SUITES, RENEGOTIATION_SCSV};
    size_t at =
        len > SESSION_ID_AT ? SESSION_ID_AT + 1u + p[SESSION_ID_AT] : len;

    if (at + 2 + sizeof suites > len || big_endian(p + at) != sizeof suites) {
        return false;
    }
    for (size_t i = 0; i < sizeof suites / sizeof suites[0]; i++) {
        if (big_endian(p + at + 2 + 2 * i) != suites[i]) {
            return false;
        }
    }
    return true;
}
