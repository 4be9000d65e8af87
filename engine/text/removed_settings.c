/* SPDX-License-Identifier: Apache-2.0 */
/* removed_settings.c: the table of the settings that no longer exist. See removed_settings.h. */
#include "engine/text/removed_settings.h"

#include "engine/base/ascii.h"
#include "engine/base/status.h"

enum { HARMLESS_VALUES_MAX = 4 };

static const struct removed_setting {
    const char *name;
    const char *harmless_values[HARMLESS_VALUES_MAX];
} removed_settings[] = {
    {"compatibility", {"0.4"}},
    {"forget_deleted", {"1", "on", "true", "yes"}},
    {"fp_digits", {"17"}},
    {"row_order", {"any"}},
    {"SDB_S3_CREDENTIAL_ORDER", {"sdb"}},
    {"write_order", {NULL}}, /* the pragma itself accepts the name of the dialect */
};

sdb_status sdb__removed_setting_check(const char *name, const char *value)
{
    for (size_t i = 0; i < sizeof removed_settings / sizeof *removed_settings; i++) {
        const struct removed_setting *setting = &removed_settings[i];

        if (ascii_casecmp(name, setting->name) != 0) continue;
        for (size_t v = 0; value && v < HARMLESS_VALUES_MAX && setting->harmless_values[v]; v++)
            if (ascii_casecmp(value, setting->harmless_values[v]) == 0) return SDB_OK;
        return FAIL(SDB_INVALID, "the setting %s has been removed; see \"Upgrading from 0.6.0\" in "
                    "the changelog (CHANGELOG.md)", setting->name);
    }
    return SDB_OK;
}
