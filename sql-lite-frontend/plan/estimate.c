/* SPDX-License-Identifier: Apache-2.0 */
/*
 * estimate.c: about how many rows a table has, and how many of them share a key: for planning.
 *
 * Idea: nobody has to ask for statistics. A table's rows are counted as its tree has them; how many
 *   are alike is seen by going from one key to the next other one a few times, at the beginning of
 *   the index. Both are remembered with the schema, and looked at anew when the table has changed
 *   much.
 * Costs: some 10 µs for each index and number of columns, once.
 * Not here: how values are spread: the first ones speak for all. key_probe.c counts known values.
 */
#include <string.h>

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/read/key_sampler.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/exec/row_generator.h"
#include "sql-lite-frontend/plan/plan_method.h"
#include "sql-lite-frontend/schema/table_method.h"
#include "sql-lite-frontend/method/uncommitted_rows.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/plan/key_probe.h"
#include "sql-lite-frontend/exec/compile/varying_literals.h"
#include "sql-lite-frontend/plan/plan_from.h"

enum { COUNTED_EACH = 32, SMALL = 10000, HOPS = 12, KEY_PART_MOST = 2000 };
enum { MAY_BE_SKEWED = 400 }; /* rows of the first HOPS prefixes */
enum { UNCOMMITTED_MAX = 100000 }; /* keys that are counted one by one */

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
    ASIDE(sdb__count_roughly(table->keyspace, &table->rows));
    return table->rows;
}

uint64_t sdb__estimate_rows(struct table *table)
{
    return sdb__uncommitted_estimate(table) ? table->rows : table->method->estimate(table);
}

double sdb__estimate_partial(const struct index *index)
{
    uint64_t rows = 1000;

    ASIDE(sdb__estimate_keys(index->table, index->keyspace,
                             &(sdb_range){.upper = entries_end(index)}, &rows));
    return (double)rows;
}

/* The first distinct key prefixes of an index, and the rows that they have. */
struct prefixes {
    uint8_t end[KEY_PART_MOST + 8]; /* a key after the last of them */
    size_t end_size;
    unsigned count;
    /* Of those without NULL, if they were counted one by one: */
    unsigned values;
    uint64_t rows, largest;
};

static bool has_null(sdb_slice key, const struct part *parts, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        const size_t at = key_parts_size(key, parts, i);
        struct ordered_value value;
        uint8_t room[1];

        if (key_parts_size(key, parts, i + 1) == at + 1 &&
            sdb__ordered_read((const uint8_t *)key.data + at, 1, parts[i].descending, room,
                              &value) == ORDERED_NOTHING)
            return true;
    }
    return false;
}

/* Seeks from prefix to prefix. With `counts`, it also counts the rows of each. */
static void hop(struct key_sampler *keys, const struct part *parts, unsigned count, bool counts,
                struct prefixes *p)
{
    sdb_slice key;

    p->end_size = p->count = 0;
    while (p->count < HOPS &&
           sdb__sampler_seek(keys, (sdb_slice){p->end, p->end_size}, &key, NULL) == SDB_OK) {
        const size_t size = key_parts_size(key, parts, count);
        const sdb_slice lower = {p->end, size}, upper = {p->end, size + 8};
        uint64_t rows;

        if (size > KEY_PART_MOST) break;
        memcpy(p->end, key.data, size);
        memset(p->end + size, 0xff, 8); /* behind all that begin so */
        p->end_size = size + 8;
        p->count++;
        if (!counts || has_null(lower, parts, count) ||
            sdb__sampler_count(keys, &(sdb_range){.lower = &lower, .upper = &upper},
                               UNCOMMITTED_MAX, &rows) != SDB_OK)
            continue;
        p->values++;
        p->rows += rows;
        if (rows > p->largest) p->largest = rows;
    }
}

/*
 * The mean rows per prefix. NULL matches no equality, so it is left out. So is a value that
 * dominates the first ones of many: it is typically a placeholder, such as 0 or ''.
 */
static double mean_rows(struct key_sampler *keys, const struct part *parts, unsigned count)
{
    struct prefixes p = {.count = 0};
    sdb_slice end = {p.end, 0};
    uint64_t total = 0;
    double mean;

    hop(keys, parts, count, false, &p);
    end.size = p.end_size;
    if (!p.count ||
        sdb__sampler_count(keys, &(sdb_range){.upper = &end}, UNCOMMITTED_MAX, &total) != SDB_OK)
        return 0;
    mean = (double)total / p.count;
    if (total < MAY_BE_SKEWED) return mean;
    hop(keys, parts, count, true, &p);
    if (p.count == HOPS && p.values > 1 && 2 * p.largest > p.rows)
        return (double)(p.rows - p.largest) / (p.values - 1);
    return p.values && p.values < p.count ? (double)p.rows / p.values : mean;
}

static double look(const struct table *table, sdb_keyspace *keyspace, const struct part *parts,
                   unsigned count)
{
    struct key_sampler *keys;
    double rows;

    if (!keyspace ||
        sdb__sampler_open(keyspace, sdb__uncommitted_writer(table, keyspace), &keys) != SDB_OK)
        return 0;
    rows = mean_rows(keys, parts, count);
    sdb__sampler_close(keys);
    return rows;
}

double sdb__estimate_alike(struct planner *planner, const struct table *table,
                           const struct index *index, unsigned count)
{
    struct part *parts = index ? index->parts : table->key, *last = &parts[count - 1];
    double rows = (double)table->rows;

    (void)planner;
    if (last->alike > 0 && rows < 4 * last->alike_of && 4 * rows > last->alike_of)
        return last->alike;
    sdb__status_aside_begin();
    last->alike = look(table, index ? index->keyspace : table->keyspace, parts, count);
    sdb__status_aside_end();
    if (last->alike < 1) last->alike = 1;
    last->alike_of = rows + 1;
    return last->alike;
}

/* In place of the size of a table, if the plan is the same for all sizes. */
#define ANY_SIZE UINT64_MAX

/* The list must have every table that is read, because blob handles store their writes by it. */
static void note_table(struct planner *planner, struct sized sized)
{
    if (planner->sized_count < SIZED_MOST) planner->sized[planner->sized_count++] = sized;
}

void sdb__planner_note_read(struct planner *planner, struct table *table)
{
    note_table(planner, (struct sized){table, ANY_SIZE});
}

/* True if the only source is read by its whole primary key, which is then the path at any size. */
static bool reads_one_row_by_key(const struct from *f)
{
    const struct select *core = f->core;
    const struct table *table = f->count == 1 ? f->sources[0]->table : NULL;
    struct choice c;

    if (!table || table->method != &sdb__row_tables || f->sources[0]->indexed_by ||
        core->order.count || core->group.count || core->aggregates || core->distinct ||
        core->windowed)
        return false;
    for (const struct index *index = table->indexes; index; index = index->next)
        if (index->spec) return false;
    return sdb__from_key_terms(f, 0, NULL, &c) && c.equal_count == count_key_parts(table, NULL) &&
           !c.lists && !c.is && !c.converts;
}

void sdb__from_note_sizes(const struct from *f)
{
    const bool is_lookup = reads_one_row_by_key(f);

    for (unsigned i = 0; i < f->count; i++) {
        struct table *table = f->sources[i]->table;

        if (!table) continue;
        note_table(f->planner, (struct sized){table, is_lookup ? ANY_SIZE
                                                               : sdb__estimate_rows(table)});
    }
}

bool sdb__planner_outgrown(const struct planner *planner)
{
    for (const struct sized *t = planner->sized; t < planner->sized + planner->sized_count; t++)
        if (t->rows != ANY_SIZE && sdb__estimate_rows(t->table) > 10 * t->rows + 1000) return true;
    return planner->probes && sdb__probes_are_stale(planner, false);
}

bool sdb__planner_has_resized_table(const struct planner *planner)
{
    enum { FEW_ROWS = 16 }; /* by which the size of a small table may change */

    for (const struct sized *t = planner->sized; t < planner->sized + planner->sized_count; t++)
        if (t->rows != ANY_SIZE &&
            (t->table->rows > 2 * t->rows + FEW_ROWS || t->rows > 2 * t->table->rows + FEW_ROWS))
            return true;
    return false;
}
