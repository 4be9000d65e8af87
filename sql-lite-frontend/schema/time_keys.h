/* SPDX-License-Identifier: Apache-2.0 */
/*
 * time_keys.h: the parts of keys that hold a stored TIMESTAMP.
 *
 * A TIMESTAMP column keeps the trailing zeros of its fraction, and a key leaves them out
 * (ORDERED_TIMESTAMP), so that one instant is one key. Releases up to 0.3.0 kept them. Until
 * api/migrate_keys.c has checked such an *old* key, its parts have ORDERED_BYTES. Writers then
 * maintain it in its old form, and the planner does not use those parts to compare timestamps.
 */
#ifndef SDB_SQL_SCHEMA_TIME_KEYS_H
#define SDB_SQL_SCHEMA_TIME_KEYS_H

#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/schema/schema.h"

/* Whether a part holds a stored TIMESTAMP. The key must not belong to an access method. */
bool sdb__part_is_time(const struct table *table, const struct part *part);
/*
 * Sets the file's feature bit if an index has such a part, or the table's primary key if `index` is
 * NULL. It must precede the commit of an entry with `has_time_mark`.
 */
SDB_MUST_USE sdb_status sdb__time_keys_need_feature(sdb_db *db, const struct table *table,
                                                    const struct index *index);

static inline bool part_is_old_time(const struct table *table, const struct part *part)
{
    return part->collation != ORDERED_TIMESTAMP && sdb__part_is_time(table, part);
}

/* Whether a WITHOUT ROWID table has an old primary key. */
static inline bool table_has_old_time_key(const struct table *table)
{
    for (unsigned i = 0; i < table->key_count && !table->spec; i++)
        if (part_is_old_time(table, &table->key[i])) return true;
    return false;
}

/* The collation by which a column compares. */
static inline enum ordered_text column_order(const struct column *column)
{
    return column->strict.type == STRICT_TIMESTAMP ? time_collation(column->collation)
                                                   : (enum ordered_text)column->collation;
}

/* Does a part of a key compare as its column does? */
static inline bool part_compares_as_column(const struct table *table, const struct part *part)
{
    const struct column *column = &table->columns[part->column];

    return sdb__part_is_time(table, part)
               ? column_order(column) == ORDERED_TIMESTAMP
               : part_has_collation(part, column->collation, column->collation_text);
}

static inline const char *column_order_name(const struct column *column)
{
    return column->collation == COLLATION_OWN ? column->collation_text
                                              : sdb__collation_name(column_order(column));
}

/*
 * Whether the keys of a table, or of its indexes if `is_index`, may hold a stored TIMESTAMP. It
 * only searches the table's text, so a false positive is possible. That costs one schema update.
 */
bool sdb__time_keys_are_possible(const char *table_text, bool is_index);

#endif
