/* SPDX-License-Identifier: Apache-2.0 */
/* schema_features.c: the feature bits of the file that a schema entry needs. */
#include <string.h>

#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "sql-lite-frontend/legacy/schema/entry_semantics.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/legacy/parse/later_syntax.h"
#include "sql-lite-frontend/parse/nested_syntax.h"
#include "sql-lite-frontend/schema/schema_entry.h"
#include "sql-lite-frontend/legacy/schema/semantics.h"
#include "sql-lite-frontend/schema/standard_table.h"

sdb_status sdb__schema_syntax_features(const struct entry *entry, int builtins, uint32_t *features)
{
    bool is_needed;

    if (!entry->text) return SDB_OK;
    if (strcmp(entry->kind, "table") == 0) {
        TRY(sdb__has_later_column(entry->text, &is_needed));
        if (is_needed) *features |= FEATURE_SQL_3_54;
    }
    is_needed = builtins & NEW_NAMES_NESTED ||
                sdb__dialect_is_standard(entry->text, strchr(entry->text, 0), false) ||
                (strcmp(entry->kind, "table") == 0 && sdb__declares_nested_column(entry->text));
    if (!is_needed) TRY(sdb__has_later_syntax(entry->text, &is_needed));
    if (is_needed) *features |= FEATURE_SQL_STANDARD;
    return SDB_OK;
}

uint32_t sdb__schema_semantics_features(int version)
{
    uint32_t features = FEATURE_SQL_SEMANTICS;

    if (version >= SEMANTICS_SHAPES) features |= FEATURE_SQL_SHAPES;
    if (version >= SEMANTICS_MODIFIERS) features |= FEATURE_SQL_3_54;
    if (version >= SEMANTICS_COMPARISONS) features |= FEATURE_SQL_TIME_KEYS;
    if (version == SEMANTICS_GEOGRAPHY) features |= FEATURE_SQL_GEOGRAPHY;
    if (version == SEMANTICS_TYPES) features |= FEATURE_SQL_TYPES;
    return features;
}
