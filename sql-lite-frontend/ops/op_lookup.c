/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_lookup.c: reads the one row that has a rowid, a primary key or the key of a unique index.
 *
 * It opens no cursor. A small record is copied once, from its page or the write set to the
 * operator's own memory, and the row's texts point into that copy. Columns, filters and large
 * values are planned and handled as for a scan (scan.h).
 *
 * Invariants: I1 the row does not depend on the transaction's memory, so the caller may write
 *   while it uses the row.
 * Costs: one search, or two through an index that does not cover the query.
 */
#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "engine/value/record.h"
#include "index/kv/read/get.h"
#include "sql-lite-frontend/ops/scan.h"
#include "sql-lite-frontend/schema/chunks.h"

static bool is_by_rowid(const struct scan_op *s)
{
    return !s->path.index && !s->table->without_rowid;
}

static sdb_status lookup_open(struct op *op)
{
    struct scan_op *s = (struct scan_op *)op;
    const struct value *value;
    int64_t rowid = 0;

    s->done = false;
    sdb__arena_reset(&op->eval.texts);
    for (unsigned i = 0; i < s->sieve_count; i++) s->sieves[i].tried = s->sieves[i].passed = 0;
    if (!is_by_rowid(s)) return sdb__scan_equal_key(s);
    TRY(sdb__code_value(s->path.equal[0], &op->eval, &value));
    if (SELDOM(value->type != VALUE_INT)) TRY(sdb__scan_equal_rowid(s, *value, &rowid));
    put_row_number(s->rowid_key, value->type == VALUE_INT ? value->i : rowid);
    return SDB_OK;
}

/* Takes a record that is large, has references, or needs generated columns computed again. */
static APART sdb_status take_unusual_row(struct scan_op *s, sdb_slice key, sdb_slice record)
{
    s->copied = 0;
    s->chunks = NULL; /* the last execution may have had another snapshot */
    return sdb__scan_take_row(s, key, record);
}

static INLINE sdb_status read_row(struct scan_op *s, sdb_txn *txn, sdb_slice key)
{
    struct op *op = &s->op;
    sdb_slice record;

    TRY(sdb__get_into(txn, s->table->keyspace, key, s->omits_large, &s->record, &record));
    aim_at_next_row(s);
    if (SELDOM(record.data != s->record.data ||
               (!s->table->without_rowid && key.size != ROW_NUMBER_SIZE) ||
               !sdb__record_get(record.data, record.size, s->wanted, s->wanted_count, s->missing,
                                s->at)))
        return take_unusual_row(s, key, record);
    if (s->number >= 0) op->bindings[s->number].values[0] = value_int(get_row_number(key.data));
    op->count = 1;
    return SDB_OK;
}

static APART sdb_status read_by_key(struct scan_op *s, sdb_txn *txn)
{
    const sdb_slice searched = {s->lower.data, s->lower.size};
    sdb_slice key = searched, value;

    if (s->path.index) {
        TRY(sdb_get(txn, s->path.index->keyspace, searched, &value));
        key = entry_row_key(searched, value);
        if (!key.size) return sdb__row_fail_corrupt(s->table);
        s->has_entry = false;
        if (s->parts && sdb__scan_take_entry(s, searched, key)) return SDB_OK;
    }
    const sdb_status status = read_row(s, txn, key);

    return status == SDB_NOTFOUND && s->path.index ? sdb__row_fail_corrupt(s->table) : status;
}

static sdb_status lookup_next(struct op *op, unsigned want)
{
    struct scan_op *s = (struct scan_op *)op;
    struct run *run = op->eval.run;
    sdb_txn *txn = table_txn(run, s->table);

    (void)want;
    op->count = 0;
    if (s->done) return SDB_END;
    s->done = true;
    s->chunked_keys = NULL;
    run->work += WORK_SEARCH;
    const sdb_status status = is_by_rowid(s)
                                  ? read_row(s, txn, (sdb_slice){s->rowid_key, ROW_NUMBER_SIZE})
                                  : read_by_key(s, txn);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_END : status;
    run->work++;
    run->rows_read++;
    TRY(scan_complete_values(s));
    if (s->filter_count || s->sieve_count) TRY(sdb__scan_filter(s));
    return op->count ? SDB_OK : SDB_END;
}

static void lookup_close(struct op *op)
{
    struct scan_op *s = (struct scan_op *)op;

    s->done = true;
    if (SELDOM(!s->cleanup.run || s->lower.capacity > KEPT_BOUNDS_MAX))
        sdb__scan_close(op);
}

const struct op_kind sdb__lookup_kind = {.name = "lookup", .open = lookup_open,
                                         .next = lookup_next, .close = lookup_close,
                                         .describe = sdb__scan_describe, .twin = sdb__scan_twin};

void sdb__lookup_init(struct planner *planner, struct scan_op *s)
{
    assert(s->path.one && !s->path.skipped && !s->path.converts);
    s->op.single = s->op.is_lookup = true;
    s->record = (struct buffer){.data = sdb__arena_alloc(planner->p->arena, SMALL_RECORD_MAX),
                                .capacity = SMALL_RECORD_MAX};
    if (!s->record.data) planner->p->status = SDB_NOMEM;
}
