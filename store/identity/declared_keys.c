#include "store/identity/declared_keys.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/text.h"
#include "store/identity/provider.h"
#include "store/keys/secret.h"

#define ROWS PROVIDER_ROWS "declared:"
#define PURPOSE "godwit declared key 1"
#define ENTRY "sealed_hash"

static constexpr size_t SEALED = SECRET_SEALED(RECORD_ROW_HASH);

int declared_read_note(const struct store *store, const char *subject,
                       struct record_row *out, struct err *err)
{
    char hash[RECORD_ROW_HASH + 1], name[META_USER_MAX + 1];

    record_row_hash(ROWS, subject, hash);
    snprintf(name, sizeof name, ROWS "%s", hash);
    int rc = record_row_read(store, name, false, out, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static enum declared_key compare(struct store *store, const char *note,
                                 const char *access_key, const char *secret)
{
    char noted[RECORD_ROW_HASH + 1], given[RECORD_ROW_HASH + 1];
    uint8_t sealed[SEALED];

    if (note[0] == '\0') {
        return DECLARED_KEY_UNNOTED;
    }
    if (!text_unhex(note, strlen(note), sealed, sizeof sealed) ||
        secret_open(store, PURPOSE, access_key, sealed, sizeof sealed, noted,
                    RECORD_ROW_HASH, &(struct err){}) != 0) {
        return DECLARED_KEY_UNREADABLE;
    }
    record_row_hash(access_key, secret, given);
    return strcmp(noted, given) == 0 ? DECLARED_KEY_NOTED
                                     : DECLARED_KEY_UNNOTED;
}

int declared_keys_find(struct store *store, const char *access_key,
                       const char *secret, enum declared_key *out,
                       struct err *err)
{
    [[gnu::cleanup(record_row_free)]] struct record_row row = {};
    int rc = declared_read_note(store, access_key, &row, err);

    if (rc != 0) {
        return rc;
    }
    *out = compare(store, record_row_text(&row, ENTRY), access_key, secret);
    return 0;
}

int declared_keys_note(struct store *store, const char *access_key,
                       const char *secret, struct err *err)
{
    [[gnu::cleanup(record_row_free)]] struct record_row row = {};
    [[gnu::cleanup(buf_free)]] struct buf sealed = {};
    char hash[RECORD_ROW_HASH + 1], text[2 * SEALED + 1];
    int rc = declared_read_note(store, access_key, &row, err);

    if (rc != 0) {
        return rc;
    }
    record_row_hash(access_key, secret, hash);
    rc = secret_seal(store, PURPOSE, access_key, hash, &sealed, err);
    if (rc != 0) {
        return rc;
    }
    CHECK(sealed.len == SEALED); /* every hash has the same length */
    record_row_set(&row, ENTRY, text_hex(sealed.data, sealed.len, text));
    rc = record_row_store(store, &row, clock_real_ms(), err);
    /* Then another server has just applied the file. */
    return record_row_is_conflict(rc) ? 0 : rc;
}
