/* SPDX-License-Identifier: Apache-2.0 */
/*
 * time_keys.h: the parts of keys that hold a stored TIMESTAMP.
 *
 * A TIMESTAMP column keeps the trailing zeros of its fraction, and a key leaves them out
 * (ORDERED_TIMESTAMP), so that one instant is one key. Releases up to 0.3.0 kept them. Such an
 * *old* key stays as it is until REINDEX, and its parts have ORDERED_BYTES and `is_old_time`.
 *
 * The *spellings* of an instant differ only in those zeros. They are adjacent in an old key:
 *
 *     10:00:00 < 10:00:00.0 < 10:00:00.000000000 < 10:00:00.000000001 < 10:00:00.5 < 10:00:00.50
 *
 * So an old part is in time order, and an equation on it is a range (ops/scan_keys.c). The parts
 * after it start over with each spelling, and a unique key may hold an instant more than once.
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

static inline bool parts_have_old_time(const struct part *parts, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        if (parts[i].is_old_time) return true;
    return false;
}

/* Whether a WITHOUT ROWID table has an old primary key. */
static inline bool table_has_old_time_key(const struct table *table)
{
    return parts_have_old_time(table->key, table->key_count);
}

static inline bool index_has_old_time_key(const struct index *index)
{
    return parts_have_old_time(index->parts, index->count);
}

/* Whether an index, or the primary key if that is NULL, has a TIMESTAMP in the current form. */
bool sdb__key_has_current_time(const struct table *table, const struct index *index);
/* Whether the keys of a table can have the old form. Its definition need not be stored yet. */
bool sdb__time_keys_may_be_old(const struct table *table);
/* Whether a database of a whole schema has old keys, and no current ones. */
bool sdb__time_keys_are_all_old(const struct schema *schema, int database);

enum { TIME_SPELLING_MAX = sizeof "2024-01-31 23:59:00.123456789" - 1 };

/*
 * The first or last spelling of a value, in the order of an old part's keys. A value that is no
 * timestamp gets one text for both, which has its place among them. The result may point to `room`.
 */
struct value sdb__time_spelling(const struct part *part, const struct value *value, bool is_last,
                                uint8_t room[TIME_SPELLING_MAX + 1]);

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
