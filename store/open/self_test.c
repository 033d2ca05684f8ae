#include "store/open/self_test.h"

#include <stdatomic.h>
#include <stdbool.h>

#include "crypto/crypto_check.h"
#include "erasure/codec_check.h"
#include "object/pack_check.h"

int self_test_sealing(struct err *err)
{
    static atomic_bool has_passed;
    int rc;

    if (atomic_load(&has_passed)) {
        return 0;
    }
    if ((rc = crypto_check_digests(err)) != 0 ||
        (rc = crypto_check_ciphers(err)) != 0 || (rc = pack_check(err)) != 0) {
        return rc;
    }
    atomic_store(&has_passed, true);
    return 0;
}

int self_test_store(struct err *err)
{
    static atomic_bool has_passed;
    int rc;

    if (atomic_load(&has_passed)) {
        return 0;
    }
    if ((rc = self_test_sealing(err)) != 0 ||
        (rc = crypto_check_gzip(err)) != 0 || (rc = codec_check(err)) != 0) {
        return rc;
    }
    atomic_store(&has_passed, true);
    return 0;
}
