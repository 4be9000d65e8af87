/* SPDX-License-Identifier: Apache-2.0 */
/* schema_features.c: the feature bits of the file that a schema entry needs. */
#include <string.h>

#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "sql-lite-frontend/parse/dialect.h"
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
    if (is_needed) *features |= FEATURE_SQL_STANDARD;
    return SDB_OK;
}

uint32_t sdb__schema_semantics_features(int version)
{
    /* By version, up to the last whose bit is not computed. */
    static const uint32_t bits[SQL_SEMANTICS_NAMED + 1] = {
        [2] = FEATURE_SQL_TYPES, [3] = FEATURE_SQL_GEOGRAPHY, [4] = FEATURE_SQL_TIME_KEYS,
        [5] = FEATURE_SQL_TIME_KEYS | FEATURE_SQL_3_54,
        [6] = FEATURE_SQL_TIME_KEYS | FEATURE_SQL_3_54 | FEATURE_SQL_SHAPES};

    if (version <= SQL_SEMANTICS_NAMED)
        return FEATURE_SQL_SEMANTICS | (version > 0 ? bits[version] : 0);
    return FEATURE_SQL_SEMANTICS | bits[SQL_SEMANTICS_NAMED] | FEATURES_SQL_LATER_SEMANTICS;
}
