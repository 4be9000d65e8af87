/* SPDX-License-Identifier: Apache-2.0 */
/* uncommitted_rows.c: counts the rows that the open transaction has added to each table. */
#include "sql-lite-frontend/method/uncommitted_rows.h"

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/read/key_sampler.h"
#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/schema/table_method.h"

enum {
    TABLES_MAX = 32,   /* the table with the fewest new rows makes room for another */
    ROWS_MIN = 500,    /* the planner takes every table to have so many */
    COUNTED_MAX = 4096 /* uncommitted keys of one range; one with more is taken to be large */
};

struct added_rows {
    int64_t count;
    uint64_t committed; /* 1 + the estimate without them; 0: not known yet */
    uint32_t table;
    uint8_t database;
};

struct uncommitted {
    unsigned count;
    struct added_rows tables[TABLES_MAX];
};

static void free_nothing(void *state)
{
    (void)state;
}

static const struct method_state_type state_type = {sizeof(struct uncommitted), free_nothing};

void sdb__uncommitted_reset(struct sdb_sql *sql)
{
    struct uncommitted *all = sdb__method_state(sql, &state_type);

    if (all) all->count = 0;
}

static struct added_rows *find_added(struct uncommitted *all, const struct table *table)
{
    for (unsigned i = 0; all && i < all->count; i++)
        if (all->tables[i].table == table->id && all->tables[i].database == table->database)
            return &all->tables[i];
    return NULL;
}

static struct added_rows *new_added(struct uncommitted *all, const struct table *table)
{
    struct added_rows *added = all->tables;

    if (all->count < TABLES_MAX)
        added += all->count++;
    else
        for (unsigned i = 1; i < TABLES_MAX; i++)
            if (all->tables[i].count < added->count) added = &all->tables[i];
    *added = (struct added_rows){.table = table->id, .database = table->database};
    return added;
}

void sdb__uncommitted_add(struct sdb_sql *sql, const struct table *table, int64_t rows)
{
    struct uncommitted *all;
    struct added_rows *added;

    if (!rows || !sql->txns[table->database]) return;
    all = sdb__method_state(sql, &state_type);
    if (!all) ASIDE(all = sdb__method_state_add(sql, &state_type));
    if (!all) return;
    added = find_added(all, table);
    if (!added) added = new_added(all, table);
    added->count += rows;
}

static sdb_txn *open_txn(const struct table *table)
{
    return table->sql ? table->sql->txns[table->database] : NULL;
}

bool sdb__uncommitted_estimate(struct table *table)
{
    struct added_rows *added =
        open_txn(table) ? find_added(sdb__method_state(table->sql, &state_type), table) : NULL;

    if (!added || added->count < ROWS_MIN) return false;
    if (!added->committed) added->committed = 1 + table->method->estimate(table);
    table->rows = added->committed - 1 + (uint64_t)added->count;
    table->counted = table->asked = 0; /* so that this is not taken for the committed size later */
    return true;
}

sdb_txn *sdb__uncommitted_writer(const struct table *table, sdb_keyspace *keyspace)
{
    sdb_txn *txn = open_txn(table);
    uint64_t committed = 0;

    if (!txn || !sdb__txn_has_changed(txn) || table->rows < ROWS_MIN) return NULL;
    ASIDE(sdb__count_roughly(keyspace, &committed));
    return 2 * committed < table->rows && sdb__txn_may_have_written(txn, keyspace) ? txn : NULL;
}

sdb_status sdb__estimate_keys(const struct table *table, sdb_keyspace *keyspace,
                              const sdb_range *range, uint64_t *out_count)
{
    sdb_txn *writer = sdb__uncommitted_writer(table, keyspace);
    struct key_sampler *sampler;
    uint64_t own = 0;
    sdb_status status;

    TRY(sdb_count_approx(keyspace, range, out_count));
    if (!writer) return SDB_OK;
    TRY(sdb__sampler_open(keyspace, writer, &sampler));
    status = sdb__sampler_count(sampler, range, COUNTED_MAX, &own);
    sdb__sampler_close(sampler);
    *out_count += own < COUNTED_MAX || own > table->rows / 4 ? own : table->rows / 4;
    return status;
}
