/* SPDX-License-Identifier: Apache-2.0 */
/*
 * time_keys.h: the parts of keys that hold a stored TIMESTAMP.
 *
 * A TIMESTAMP column keeps the trailing zeros of its fraction, and a key leaves them out
 * (ORDERED_TIMESTAMP), so that one instant is one key.
 */
#ifndef SDB_SQL_SCHEMA_TIME_KEYS_H
#define SDB_SQL_SCHEMA_TIME_KEYS_H

#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/schema/schema.h"

/* Whether a part holds a stored TIMESTAMP. The key must not belong to an access method. */
bool sdb__part_is_time(const struct table *table, const struct part *part);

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

#endif
