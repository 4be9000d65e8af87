/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rowkey.h: the keys of rows and of index entries: docs/format/sql.md.
 *
 * A row's key is its number, 8 bytes, the highest first, with the sign turned over; in a table
 * WITHOUT ROWID its primary key, as ordered.h has it. An index entry's key is the columns of the
 * index, and, unless they are unique and none of them is nothing, the row's key behind them. Its
 * value is the row's key, or empty where that is a number at the end of the entry's key.
 */
#ifndef SDB_SQL_ROWKEY_H
#define SDB_SQL_ROWKEY_H

#include "engine/base/bytes.h"
#include "sql-lite-frontend/schema/schema.h"

enum { ROW_NUMBER_SIZE = 8 };

static inline void put_row_number(uint8_t to[ROW_NUMBER_SIZE], int64_t number)
{
    uint64_t big = htobe64((uint64_t)number ^ UINT64_C(1) << 63);

    memcpy(to, &big, sizeof big);
}

static inline int64_t get_row_number(const uint8_t *from)
{
    uint64_t big;

    memcpy(&big, from, sizeof big);
    return (int64_t)(be64toh(big) ^ UINT64_C(1) << 63);
}

/* The row's key of an index entry. Empty: it is damaged. */
static inline sdb_slice entry_row_key(sdb_slice key, sdb_slice value)
{
    if (value.size) return value;
    if (key.size <= ROW_NUMBER_SIZE) return (sdb_slice){NULL, 0};
    return (sdb_slice){(const uint8_t *)key.data + key.size - ROW_NUMBER_SIZE, ROW_NUMBER_SIZE};
}

/*
 * An index on expressions that is partial or reads the time zone can also have *locators*, which
 * give the key of a row's entry (dml/entry_drift.c). They begin with ff, and so follow all entries.
 */
static inline bool index_may_have_locators(const struct index *index)
{
    return (index->where || index->reads_zone) && index->has_expressions && !index->spec &&
           !index_has_labels(index);
}

/* The upper bound of an index's entries, or NULL for none. `index` may be NULL. */
static inline const sdb_slice *entries_end(const struct index *index)
{
    static const sdb_slice end = {"\xff", 1};

    return index && index_may_have_locators(index) ? &end : NULL;
}

/* The size of a key's first parts. */
static inline size_t key_parts_size(sdb_slice key, const struct part *parts, unsigned count)
{
    size_t size = 0;

    for (unsigned i = 0; i < count && size < key.size; i++)
        size += sdb__ordered_size((const uint8_t *)key.data + size, key.size - size,
                                  parts[i].descending);
    return size;
}

/* Appends one part of a key. */
static inline sdb_status key_add(const sdb_allocator *a, struct buffer *to, const struct part *part,
                                 const struct value *value)
{
    size_t from = to->size;
    sdb_status status = sdb__value_ordered(a, to, value, (enum ordered_text)part->collation);

    if (status == SDB_OK && part->descending) sdb__ordered_turn(to, from);
    return status;
}

#endif
