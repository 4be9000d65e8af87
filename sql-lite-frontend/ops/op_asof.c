/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_asof.c: the right side of an ASOF join, sorted once and searched for each left row.
 *
 * The key of a row is its equation values, then its inequality value, which is inverted if smaller
 * values match. So the nearest match is always the first row at or after the probe's key, if that
 * row has the same equation values. Rows that exceed the memory limit are searched in the file.
 *
 * Costs: O((n + m) log m) for n left and m right rows.
 */
#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/batch/vector_keys.h"
#include "sql-lite-frontend/exec/sortkeys.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/parse/sql_text.h"

enum { HINT_COUNT = 4096 };

struct asof_op {
    struct op op;
    struct op *child;
    struct cells *cells;
    const struct asof_key *keys;
    unsigned key_count;
    struct rowset rows;
    struct sort_keys sorted; /* `made` is the key of the current row or probe */
    struct spool spilled;    /* has all rows, once it has any */
    struct since read;
    size_t prefix_size;      /* of the equation values in `made` */
    size_t next;
    bool has_null;           /* in `made`, which therefore matches nothing */
    uint32_t hints[HINT_COUNT]; /* by a hash of the equation values: their last match */
};

static void asof_free_rows(struct asof_op *a)
{
    sdb__spool_done(&a->spilled);
    sdb__rowset_done(&a->rows, a->op.eval.run);
    sdb__sort_done(&a->sorted, a->op.eval.run);
}

static sdb_status asof_make_key(struct asof_op *a, bool is_probe, uint16_t row)
{
    struct buffer *made = &a->sorted.made;
    struct eval *e = &a->op.eval;

    sdb__arena_reset(&e->texts);
    made->size = 0;
    a->has_null = false;
    for (const struct asof_key *k = a->keys; k < a->keys + a->key_count; k++) {
        struct code *code = is_probe ? k->probe : k->key;
        struct value value;

        a->prefix_size = made->size;
        if (!code) break;
        TRY(code_run(code, e, &row, 1));
        value = *code_at(code, row);
        a->has_null |= value.type == VALUE_NULL;
        TRY(convert_for_comparison(&e->texts, k->affinity, &value));
        TRY(collate_key(e->run, made, &value, k->collation));
        if (k->op == OP_LT || k->op == OP_LE) sdb__ordered_turn(made, a->prefix_size);
        /* No key is a prefix of another, so one more byte skips exactly the equal keys. */
        if (is_probe && (k->op == OP_LT || k->op == OP_GT))
            TRY(sdb__buffer_append(e->run->allocator, made, "", 1));
    }
    return made->size < SDB_KEY_MAX ? SDB_OK
                                    : FAIL(SDB_LIMIT, "the key of an ASOF join exceeds 64 KiB");
}

static sdb_slice asof_made(const struct asof_op *a)
{
    return (sdb_slice){a->sorted.made.data, a->sorted.made.size};
}

static sdb_status asof_add_row(struct asof_op *a, uint16_t row)
{
    struct run *run = a->op.eval.run;

    TRY(asof_make_key(a, false, row));
    if (a->has_null) return SDB_OK;
    if (a->spilled.sorter)
        return sdb__spool_add(&a->spilled, run, asof_made(a), a->child->bindings, a->op.width, row);
    TRY(sdb__sort_add(&a->sorted, run, (uint32_t)a->rows.count));
    TRY(sdb__rowset_add(&a->rows, run, a->child->bindings, row));
    if (!run_is_short(run, a->rows.counted + a->sorted.counted)) return SDB_OK;
    return sdb__sort_spill(&a->sorted, run, &a->rows, &a->spilled);
}

static sdb_status asof_ensure_sorted(struct asof_op *a)
{
    struct run *run = a->op.eval.run;
    bool is_same, outer;
    sdb_status status;

    cells_set(a->cells, 0);
    TRY(sdb__cells_same(a->cells, run, &is_same));
    if (is_same && since_holds(&a->read, run)) return SDB_OK;
    outer = since_begin(&a->read, run);
    asof_free_rows(a);
    TRY(op_open(a->child));
    while ((status = op_drain(a->child)) == SDB_OK)
        for (unsigned row = 0; row < a->child->count; row++) TRY(asof_add_row(a, (uint16_t)row));
    if (status != SDB_END) return status;
    sdb__sort_all(&a->sorted);
    since_made(&a->read, run, outer);
    return SDB_OK;
}

static bool is_before_probe(const struct asof_op *a, size_t position)
{
    const struct sort_key *key = &a->sorted.keys[position];

    return compare_bytes(key->data, key->size, a->sorted.made.data, a->sorted.made.size) < 0;
}

/* Probes mostly come in time order, so the search gallops from the last place of their series. */
static size_t find_probe(const struct asof_op *a, size_t hint)
{
    size_t low = hint < a->sorted.count ? hint : a->sorted.count, high = low;

    for (size_t step = 1; low && !is_before_probe(a, low - 1); step *= 4) {
        high = low - 1;
        low = low > step ? low - step : 0;
    }
    for (size_t step = 1; high < a->sorted.count && is_before_probe(a, high); step *= 4) {
        low = high + 1;
        high = a->sorted.count - high > step ? high + step : a->sorted.count;
    }
    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (is_before_probe(a, middle))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static sdb_status asof_open(struct op *op)
{
    struct asof_op *a = (struct asof_op *)op;
    uint32_t *hint;

    TRY(asof_ensure_sorted(a));
    TRY(asof_make_key(a, true, 0));
    if (a->spilled.sorter) return sdb__spool_seek_from(&a->spilled, asof_made(a));
    hint = &a->hints[sdb__digest(a->sorted.made.data, a->prefix_size, 0) % HINT_COUNT];
    a->next = find_probe(a, *hint);
    *hint = (uint32_t)a->next;
    return SDB_OK;
}

/* Returns one row at a time, since the first is usually the last that is wanted. */
static sdb_status asof_next(struct op *op, unsigned want)
{
    struct asof_op *a = (struct asof_op *)op;
    const struct value *row;
    sdb_slice key;

    (void)want;
    if (a->has_null || (!a->spilled.sorter && a->next == a->sorted.count)) return SDB_END;
    if (a->spilled.sorter) {
        TRY(sdb__spool_next(&a->spilled, &key, &row));
    } else {
        const struct sort_key *found = &a->sorted.keys[a->next++];

        key = (sdb_slice){found->data, found->size};
        row = a->rows.rows[found->row];
    }
    if (key.size < a->prefix_size ||
        compare_bytes(key.data, a->prefix_size, a->sorted.made.data, a->prefix_size) != 0)
        return SDB_END;
    for (unsigned i = 0; i < op->width; i++) op->bindings[i].values[0] = row[i];
    op->count = 1;
    return SDB_OK;
}

static void asof_close(struct op *op)
{
    struct asof_op *a = (struct asof_op *)op;

    asof_free_rows(a);
    sdb__cells_forget(a->cells);
    a->read.run = 0;
}

static void asof_describe(const struct op *op, struct sql_text *to)
{
    (void)op;
    sdb__text_add(to, "SORT FOR ASOF JOIN");
}

struct op *sdb__op_asof(struct planner *planner, struct op *child, struct cells *cells,
                        const struct asof_key *keys, unsigned count)
{
    static const struct op_kind kind = {.name = "asof", asof_open, asof_next, asof_close,
                                        asof_describe};
    struct asof_op *a = sdb__op_new(planner, &kind, sizeof *a, child->width, true);

    if (!a) return NULL;
    sdb__op_name(&a->op, child);
    a->op.rows = 1;
    a->child = child;
    a->cells = cells;
    a->keys = keys;
    a->key_count = count;
    sdb__rowset_init(&a->rows, planner->run, child->width);
    sdb__sort_init(&a->sorted, planner->run, NULL, 0);
    return &a->op;
}
