/* provider_rows.h: SQL that finds the identity providers among the users.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_PROVIDER_ROWS_H
#define GODWIT_META_PROVIDER_ROWS_H

/* SQL for a row of the table user: whether it is a provider, and its name. */
#define IS_PROVIDER                                                           \
    "(name GLOB '/provider:directory:*' OR name GLOB '/provider:*' AND name " \
    "NOT GLOB '*:*:*')"
#define PROVIDER_LABEL                                                   \
    "iif(json_valid(CAST(policy AS TEXT)), json_extract(CAST(policy AS " \
    "TEXT), '$.about.name'), NULL)"

#endif
