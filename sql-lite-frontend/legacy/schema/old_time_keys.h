/* SPDX-License-Identifier: Apache-2.0 */
/*
 * old_time_keys.h: keys that hold a TIMESTAMP with the trailing zeros of its fraction.
 *
 * A key leaves those zeros out (schema/time_keys.h). Releases up to 0.3.0 kept them.
 * Such an *old* key stays until REINDEX, and its parts have ORDERED_BYTES and `is_old_time`.
 *
 * The *spellings* of an instant differ only in those zeros. They are adjacent in an old key:
 *
 *     10:00:00 < 10:00:00.0 < 10:00:00.000000000 < 10:00:00.000000001 < 10:00:00.5 < 10:00:00.50
 *
 * So an old part is in time order, and an equation on it is a range (ops/scan_keys.c). The parts
 * after it start over with each spelling, and a unique key may hold an instant more than once.
 */
#ifndef SDB_SQL_LEGACY_SCHEMA_OLD_TIME_KEYS_H
#define SDB_SQL_LEGACY_SCHEMA_OLD_TIME_KEYS_H

#include "sql-lite-frontend/schema/schema_entry.h"
#include "sql-lite-frontend/schema/time_keys.h"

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

/*
 * Whether the keys of a table, or of its indexes if `is_index`, may hold a stored TIMESTAMP. It
 * only searches the table's text, so a false positive is possible. That costs one schema update.
 */
bool sdb__time_keys_are_possible(const char *table_text, bool is_index);

/* Sets `is_time_unchecked` and `follows_time_table` of the entry that is to follow `list`. */
void sdb__time_keys_find_old(const struct made_list *list, struct made *made);

#endif
