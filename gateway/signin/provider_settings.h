/* provider_settings.h: checks and changes a provider's settings and rules, as
 * the admin API receives them (docs/openapi.yaml).
 *
 * Nothing here connects to a provider, and nothing is stored: the caller
 * proposes the changed row. ERR_BAD_INPUT names the member and the reason, and
 * the row must then be dropped.
 *
 * Threads: a worker, because sealing a secret may wait for the catalogue.
 */
#ifndef GODWIT_GATEWAY_PROVIDER_SETTINGS_H
#define GODWIT_GATEWAY_PROVIDER_SETTINGS_H

struct err;
struct json_node;
struct json_writer;
struct record_row;
struct store;

/* Makes @out the row of a new provider, of the kind that the URL in @body has.
 * provider_settings_apply must follow. Call record_row_free even after a
 * failure. */
int provider_settings_begin(const struct json_node *body,
                            struct record_row *out, struct err *err);
/* Changes the settings that @body names; an empty string removes one. */
int provider_settings_apply(struct store *store, const struct json_node *body,
                            struct record_row *p, struct err *err);
/* Sets the policies of the rule @match, which is CLAIM=VALUE; an empty list
 * removes the rule. Another spelling of a rule's DN is the same rule. */
int provider_settings_map(const struct store *store, struct record_row *p,
                          const char *match, const char *policies,
                          struct err *err);
/* Writes the provider as a JSON object, without its secret. */
void provider_settings_show(const struct record_row *p, struct json_writer *w);
/* Writes a list with commas as a JSON array of strings. */
void provider_settings_put_list(struct json_writer *w, const char *name,
                                const char *list);

#endif
