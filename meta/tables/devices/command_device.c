#include "meta/tables/devices/command_device.h"

#include "crypto/digest.h"

const uint8_t *command_device_digest(struct command_bytes first,
                                     struct command_bytes second,
                                     uint8_t out[META_FINGERPRINT])
{
    struct digest d;

    digest_init(&d, DIGEST_SHA256);
    digest_update(&d, first.p, first.len);
    digest_update(&d, "", 1);
    digest_update(&d, second.p, second.len);
    digest_final(&d, out);
    return out;
}
