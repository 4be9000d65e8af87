/* SPDX-License-Identifier: Apache-2.0 */
/*
 * estimate.c: about how many rows a table has, and how many of them share a key: for planning.
 *
 * Idea: nobody has to ask for statistics. A table's rows are counted as its tree has them; how many
 *   are alike is seen by going from one key to the next other one a few times, at the beginning of
 *   the index. Both are remembered with the schema, and looked at anew when the table has changed
 *   much.
 * Costs: some 10 µs for each index and number of columns, once.
 * Not here: how values are spread: the first ones speak for all.
 */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/method/table_method.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "sql-lite-frontend/schema/connection.h"

enum { COUNTED_EACH = 32, SMALL = 10000, HOPS = 12, KEY_PART_MOST = 2000 };

/*
 * Counted anew from time to time only, for that takes as long as the rest of a plan; but always of
 * a table that was small, if anything was committed: it may have been filled since, and a plan for
 * few rows never ends with many.
 */
uint64_t sdb__rows_estimate(struct table *table)
{
    uint64_t now = table->keyspace ? 1 + sdb__keyspace_commits(table->keyspace) : 0;

    if (now && now == table->counted) return table->rows;
    if (table->asked++ % COUNTED_EACH && table->rows > SMALL) return table->rows;
    table->rows = 1000;
    table->counted = now;
    ASIDE(sdb_count_approx(table->keyspace, NULL, &table->rows));
    return table->rows;
}

uint64_t sdb__estimate_rows(struct table *table)
{
    return table->method->estimate(table);
}

double sdb__estimate_partial(const struct index *index)
{
    uint64_t rows = 1000;

    ASIDE(sdb_count_approx(index->keyspace, NULL, &rows));
    return (double)rows;
}

/* Goes over keys whose first parts differ; returns how many there are, and where it stopped. */
static unsigned hop(sdb_cursor *cursor, const struct part *parts, unsigned count,
                    uint8_t at[KEY_PART_MOST + 8], size_t *out_size)
{
    sdb_slice key, value;
    unsigned hops = 0;

    *out_size = 0;
    while (hops < HOPS &&
           sdb_cursor_seek(cursor, (sdb_slice){at, *out_size}, &key, &value) == SDB_OK) {
        size_t size = key_parts_size(key, parts, count);

        if (size > KEY_PART_MOST) break;
        memcpy(at, key.data, size);
        memset(at + size, 0xff, 8); /* behind all that begin so */
        *out_size = size + 8;
        hops++;
    }
    return hops;
}

static double look(sdb_db *db, sdb_keyspace *keyspace, const struct part *parts, unsigned count)
{
    uint8_t at[KEY_PART_MOST + 8];
    uint64_t rows = 0;
    unsigned hops = 0;
    sdb_cursor *cursor;
    sdb_slice end = {at, 0};
    const sdb_range range = {.upper = &end};
    sdb_txn *txn;

    if (sdb_txn_begin(db, SDB_TXN_READ, &txn) != SDB_OK) return 0;
    if (sdb_cursor_open(txn, keyspace, NULL, &cursor) == SDB_OK) {
        hops = hop(cursor, parts, count, at, &end.size);
        sdb_cursor_close(cursor);
    }
    sdb_txn_abort(txn);
    if (!hops || sdb_count_approx(keyspace, &range, &rows) != SDB_OK)
        return 0;
    return (double)rows / hops;
}

double sdb__estimate_alike(struct planner *planner, const struct table *table,
                           const struct index *index, unsigned count)
{
    struct part *parts = index ? index->parts : table->key, *last = &parts[count - 1];
    double rows = (double)table->rows;
    bool aside;

    if (last->alike > 0 && rows < 4 * last->alike_of && 4 * rows > last->alike_of)
        return last->alike;
    aside = sdb__status_aside(true);
    last->alike = look(planner->run->sql->databases[table->database].db,
                       index ? index->keyspace : table->keyspace, parts, count);
    (void)sdb__status_aside(aside);
    if (last->alike < 1) last->alike = 1;
    last->alike_of = rows + 1;
    return last->alike;
}
