/* config_slips.h: finds what is probably a slip in settings that are valid.
 *
 * A slip keeps its literal meaning, because some set-up may rely on it. The
 * messages never show a value, which could be a secret.
 *
 * Threads: as config.h.
 */
#ifndef GODWIT_BASE_SETTINGS_CONFIG_SLIPS_H
#define GODWIT_BASE_SETTINGS_CONFIG_SLIPS_H

/* Returns why @name, which is to be redacted or revealed, probably matches
 * nothing that it is meant to, or NULL. */
const char *config_slips_in_name(const char *name);

#endif
