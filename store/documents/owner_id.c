#include "store/documents/owner_id.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "crypto/digest.h"

/* Root's name is an access key, which can have any character but a space. */
void owner_name(const char *account, uint64_t epoch, char out[OWNER_NAME_SIZE])
{
    if (epoch == 0) {
        snprintf(out, OWNER_NAME_SIZE, "%s", account);
    } else {
        snprintf(out, OWNER_NAME_SIZE, "%.100s %" PRIu64, account, epoch);
    }
}

size_t owner_account_len(const char *owner)
{
    return strcspn(owner, " ");
}

bool owner_same_account(const char *a, const char *b)
{
    size_t len = owner_account_len(a);

    return len == owner_account_len(b) && memcmp(a, b, len) == 0;
}

void owner_id(const char *owner, char out[65])
{
    uint8_t sum[DIGEST_MAX];
    size_t size = digest_of(DIGEST_SHA256, owner, strlen(owner), sum);

    text_hex(sum, size, out);
}
