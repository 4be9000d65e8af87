/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan_share.c: a table that is read by several threads (parallel.h).
 *
 * Idea: a morsel is a range of row numbers, which begins with a row that is there; or, where an
 *   index leads to the rows, their numbers: the statement's thread reads the entries, which is
 *   little beside finding the rows and trying conditions on them.
 * Not here: tables without row numbers, reading backwards, and indexes that have all that is
 *   wanted. Those have twins only as a whole, for a join or a query within.
 */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/ops/scan.h"

/* ---- cutting ------------------------------------------------------------------------------ */

static sdb_status add_numbers(struct morsel *morsel, struct value *numbers, unsigned count)
{
    const struct binding column = {.values = numbers, .mask = UINT32_MAX};

    return count ? sdb__morsel_add(morsel, &column, 0, count) : SDB_OK;
}

/* `size` numbers, whether there are rows with them or not. */
static sdb_status cut_range(struct op *op, struct morsel *morsel, uint64_t size)
{
    struct scan_op *s = (struct scan_op *)op;
    int64_t low, most = s->has_upper ? get_row_number(s->upper.data) - 1 : INT64_MAX;
    uint8_t next[ROW_NUMBER_SIZE];
    sdb_slice key;

    if (s->last == most) return SDB_END;
    put_row_number(next, s->last + 1);
    TRY(sdb_cursor_seek(s->cursor, (sdb_slice){next, sizeof next}, &key, NULL));
    low = key.size == ROW_NUMBER_SIZE ? get_row_number(key.data) : s->last + 1; /* damaged */
    s->last = (uint64_t)most - (uint64_t)low < size ? most : (int64_t)((uint64_t)low + size - 1);
    return add_numbers(morsel, (struct value[]){value_int(low), value_int(s->last)}, 2);
}

/* `size` entries of the index. */
static sdb_status cut_entries(struct op *op, struct morsel *morsel, uint64_t size)
{
    struct scan_op *s = (struct scan_op *)op;
    uint8_t keys[ROWS][ROW_NUMBER_SIZE];
    struct value numbers[ROWS];

    for (unsigned count; size && !s->done && !sdb__morsel_is_full(morsel); size -= count) {
        TRY(sdb__scan_numbers(s, size < ROWS ? (unsigned)size : ROWS, keys, &count));
        for (unsigned i = 0; i < count; i++) numbers[i] = value_int(get_row_number(keys[i]));
        TRY(add_numbers(morsel, numbers, count));
    }
    return s->done ? SDB_END : SDB_OK;
}

/* ---- twins -------------------------------------------------------------------------------- */

/* A user-defined collation may only be called on the connection's thread. */
static bool may_call_collation(const struct scan_op *s)
{
    return (s->path.index && index_has_labels(s->path.index)) ||
           parts_have_labels(s->table->key, s->table->key_count);
}

/* With a feed, of the path only the index counts. */
static struct op *twin_with(const struct op *op, struct twin *t, struct op *feed)
{
    const struct scan_op *of = (const struct scan_op *)op;
    struct scan_op *s = sdb__op_new(&t->planner, op->kind, sizeof *s, op->width, true);

    if (!s) return NULL;
    if (of->has_index_columns || (!feed && may_call_collation(of)))
        return sdb__twin_refuse(t);
    *s = (struct scan_op){.op = s->op, .table = of->table, .name = of->name, .feed = feed,
                          .path = feed ? (struct path){.index = of->path.index} : of->path,
                          .filter_count = of->filter_count, .sieve_count = of->sieve_count,
                          .wanted = of->wanted, .places = of->places, .number = of->number,
                          .wanted_count = of->wanted_count, .missing = of->missing,
                          .parts = of->parts, .part_count = of->part_count,
                          .facts = of->facts, .sized = of->sized, .valued = of->valued,
                          .omits_large = of->omits_large};
    memcpy(s->sieves, of->sieves, sizeof s->sieves);
    if (!feed) s->order = of->order;
    if (s->path.one) sdb__lookup_init(&t->planner, s);
    for (unsigned i = 0; of->number >= 0 && i < op->width; i++) /* it may stand there twice */
        if (op->bindings[i].values == op->bindings[of->number].values)
            s->op.bindings[i].values = s->op.bindings[of->number].values;
    s->at = sdb__plan_alloc(&t->planner, op->width, sizeof *s->at);
    s->path.equal = sdb__twin_codes(t, s->path.equal, s->path.equal_count);
    s->path.lower = sdb__twin_code(t, s->path.lower);
    s->path.upper = sdb__twin_code(t, s->path.upper);
    for (struct later_part **later = &s->path.later; *later; later = &(*later)->next) {
        const struct later_part *own = *later;

        *later = sdb__plan_alloc(&t->planner, 1, sizeof *own);
        if (!*later) return NULL;
        **later = (struct later_part){own->next, sdb__twin_code(t, own->equal),
                                      .converts = own->converts};
    }
    if (!sdb__twin_columns(t, op, &s->op)) return NULL;
    s->filters = sdb__twin_codes(t, of->filters, of->filter_count);
    if (of->guards) s->guards = sdb__twin_codes(t, of->guards, of->wanted_count);
    return &s->op;
}

struct op *sdb__scan_twin(const struct op *op, struct twin *t)
{
    return twin_with(op, t, NULL);
}

sdb_status sdb__scan_begin_fed(struct scan_op *s)
{
    const struct value *range = s->feed->bindings[0].values;

    s->done = false;
    TRY(op_open(s->feed));
    if (s->path.index) return SDB_OK;
    TRY(op_next(s->feed, ROWS));
    return sdb__scan_between(s, range[0].i, range[1].i);
}

sdb_status sdb__scan_numbers_fed(struct scan_op *s, uint8_t (*keys)[ROW_NUMBER_SIZE],
                                 unsigned *out_count)
{
    TRY(op_next(s->feed, ROWS));
    for (unsigned i = 0; i < s->feed->count; i++)
        put_row_number(keys[i], s->feed->bindings[0].values[i].i);
    *out_count = s->feed->count;
    return SDB_OK;
}

void sdb__scan_share(struct scan_op *s)
{
    static const struct sharing ranges = {cut_range, twin_with}, entries = {cut_entries, twin_with};

    if (!s->done && (scan_is_plain(s) || scan_fetches(s)))
        sdb__parallel_begin(&s->effort, &s->op, s->path.index ? &entries : &ranges, 1);
    else
        s->effort.alone = true;
}
