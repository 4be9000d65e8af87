/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_scan.c: the rows of a table, all of them or those that a path leads to. A path to one row has
 * its own operator (op_lookup.c), which is planned here too.
 *
 * Idea: a path leads to keys (scan_keys.c). Their rows are read a batch at a time; only columns
 *   that something needs are taken out of them, and conditions are tried on the whole batch. Where
 *   few pass, the next batch is larger; near the end of a LIMIT it is smaller.
 * Costs: of a row some 50 ns and 5 for each column; through an index a search in the table more,
 *   unless the index has all that is wanted (covering.c).
 */
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "engine/value/record.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/ops/scan.h"
#include "sql-lite-frontend/exec/compile/row_outline.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/chunks.h"

enum { BATCH_BYTES = 256 * 1024 }; /* of copied texts: more would not stay in the CPU's cache */

/* ---- opening and closing ------------------------------------------------------------------ */

static void free_bounds(struct arena_cleanup *cleanup)
{
    struct scan_op *s = (struct scan_op *)(void *)((char *)cleanup -
                                                   offsetof(struct scan_op, cleanup));

    sdb__buffer_done(s->op.eval.texts.allocator, &s->lower);
    sdb__buffer_done(s->op.eval.texts.allocator, &s->upper);
}

void sdb__scan_close(struct op *op)
{
    struct scan_op *s = (struct scan_op *)op;

    effort_end(&s->effort);
    if (s->cursor) sdb_cursor_close(s->cursor);
    s->cursor = NULL;
    s->done = true;
    if (!s->cleanup.run || s->lower.capacity + s->upper.capacity > KEPT_BOUNDS_MAX)
        free_bounds(&s->cleanup);
    if (s->target.data) sdb__buffer_done(op->eval.run->allocator, &s->target);
    if (s->head.data) sdb__buffer_done(op->eval.run->allocator, &s->head);
    if (s->later_keys.data) sdb__buffer_done(op->eval.run->allocator, &s->later_keys);
}

static sdb_status scan_open(struct op *op)
{
    struct scan_op *s = (struct scan_op *)op;

    effort_end(&s->effort);
    sdb_cursor_close(s->cursor);
    s->cursor = NULL;
    s->size = 1;
    s->given = 0;
    s->resumes = false;
    sdb__arena_reset(&op->eval.texts);
    if (s->feed) return sdb__scan_begin_fed(s);
    for (unsigned i = 0; i < s->sieve_count; i++) s->sieves[i].tried = s->sieves[i].passed = 0;
    return sdb__scan_begin(s);
}

/* ---- rows --------------------------------------------------------------------------------- */

static sdb_status damaged(const struct scan_op *s)
{
    return sdb__row_fail_corrupt(s->table);
}

/* Puts a row into the batch as its entry has it. False: the row has to be read. */
bool sdb__scan_take_entry(struct scan_op *s, sdb_slice entry, sdb_slice key)
{
    const struct index *index = s->path.index;
    const uint8_t *at = entry.data, *end = at + entry.size;
    struct op *op = &s->op;
    unsigned i = 0;

    if (s->has_entry) { /* the parts that are known are those of the first row */
        for (; i < s->path.equal_count && i < s->part_count; i++) {
            struct value *values = s->parts[i] < 0 ? NULL : op->bindings[s->parts[i]].values;

            if (values) values[op->count] = values[0];
        }
        at += s->equal_size < entry.size ? s->equal_size : entry.size;
    }
    for (size_t size; i < s->part_count; i++, at += size) {
        size = s->parts[i] < 0
                   ? sdb__ordered_size(at, (size_t)(end - at), index->parts[i].descending)
                   : sdb__index_read(index, i, at, (size_t)(end - at), &op->eval.texts,
                                     &op->bindings[s->parts[i]].values[op->count]);
        if (!size) return false;
    }
    if (s->number >= 0) {
        if (key.size != ROW_NUMBER_SIZE) return false;
        op->bindings[s->number].values[op->count] = value_int(get_row_number(key.data));
    }
    if (op->count++ == 0) s->has_entry = !s->path.skipped;
    return true;
}

static sdb_status resume_scan(struct scan_op *s, sdb_slice *key, sdb_slice *value)
{
    uint8_t next[ROW_NUMBER_SIZE];

    s->resumes = false;
    if (s->last == INT64_MAX) return SDB_END;
    put_row_number(next, s->last + 1);
    return sdb_cursor_seek(s->cursor, (sdb_slice){next, sizeof next}, key, value);
}

static inline sdb_status step(struct scan_op *s, sdb_slice *key, sdb_slice *value)
{
    if (s->resumes) return resume_scan(s, key, value);
    if (s->order.moved_nulls) return sdb__scan_next_in_order(s, key, value);
    if (s->path.distinct) return sdb__scan_next_distinct(s, key, value);
    TRY(s->path.backwards ? sdb_cursor_prev(s->cursor, key, value)
                          : sdb_cursor_next(s->cursor, key, value));
    return path_jumps(&s->path) ? sdb__scan_jump(s, key, value) : SDB_OK;
}

static inline sdb_status get_scanned_record(const struct scan_op *s, sdb_slice key, sdb_slice *out)
{
    sdb_txn *txn = table_txn(s->op.eval.run, s->table);

    return s->omits_large ? sdb__get_unless_large(txn, s->table->keyspace, key, out)
                          : sdb_get(txn, s->table->keyspace, key, out);
}

/* Entries of an index. */
struct entries {
    sdb_slice keys[ROWS], values[ROWS];
    uint8_t room[32 * ROWS];
};

/* The next ones that are at hand, up to `most`; or else the next one. END, NOTFOUND. */
static sdb_status next_entries(struct scan_op *s, unsigned most, struct entries *e,
                               unsigned *out_count)
{
    *out_count = 0;
    if (most > 1 && scan_steps(s))
        *out_count = sdb__cursor_list(s->cursor, e->keys, e->values, most, e->room, sizeof e->room);
    if (*out_count) return SDB_OK;
    *out_count = 1;
    return step(s, e->keys, e->values);
}

/*
 * Has the batch the texts of its last row? Copied, unless the cursor holds them for as long as it
 * goes on in the same leaf; where that ends so does a batch with such rows.
 */
static sdb_status keep_texts(struct scan_op *s, const void *record)
{
    struct op *op = &s->op;
    bool matters = s->lent, held;

    for (unsigned i = 0; i < s->wanted_count && !matters; i++) matters = value_is_bytes(s->at[i]);
    if (!matters) return SDB_OK;
    held = s->cursor && !s->path.index && scan_steps(s) &&
           sdb__cursor_holds(s->cursor, record);
    for (unsigned i = 0; i < s->wanted_count && !held; i++) {
        if (!value_is_bytes(s->at[i]) || value_is_reference(s->at[i])) continue;
        TRY(sdb__value_keep(&op->eval.texts, s->at[i]));
        s->copied += s->at[i]->size;
    }
    s->full = (s->lent && !held) || s->copied >= BATCH_BYTES;
    s->lent = s->lent || held;
    return SDB_OK;
}

/* Reads the columns that are wanted of a row, where the batch has them next. */
static inline sdb_status read_row(struct scan_op *s, sdb_slice key, sdb_slice record)
{
    aim_at_next_row(s);
    return sdb__record_get(record.data, record.size, s->wanted, s->wanted_count, s->missing, s->at)
               ? SDB_OK : sdb__scan_take_references(s, key, record);
}

static sdb_status take_row(void *scan, sdb_slice key, sdb_slice record);

/* Takes rows one by one, because some have references, until their values would fill the batch. */
static sdb_status take_rows_singly(struct scan_op *s, const sdb_slice *records,
                                   uint8_t (*keys)[ROW_NUMBER_SIZE], unsigned count)
{
    unsigned taken = 0;

    for (; taken < count && !s->full; taken++)
        TRY(take_row(s, (sdb_slice){keys[taken], ROW_NUMBER_SIZE}, records[taken]));
    s->resumes = taken < count;
    return SDB_OK;
}

/* Takes the rows that are at hand behind the present one. Their texts are the cursor's. */
static sdb_status take_rows(struct scan_op *s)
{
    struct op *op = &s->op;
    sdb_slice records[ROWS];
    uint8_t keys[ROWS][ROW_NUMBER_SIZE];
    unsigned count = sdb__cursor_take(s->cursor, records, keys, s->size - op->count);

    for (unsigned i = 0; i < s->wanted_count; i++) s->at[i]++;
    if (!sdb__records_get(records, count, s->wanted, s->wanted_count, s->missing, s->at))
        return take_rows_singly(s, records, keys, count);
    for (unsigned i = 0; i < s->wanted_count && !s->lent; i++)
        for (unsigned k = 0; k < count; k++)
            if (value_is_bytes(&s->at[i][k])) s->lent = true;
    for (unsigned k = 0; s->number >= 0 && k < count; k++)
        op->bindings[s->number].values[op->count + k] = value_int(get_row_number(keys[k]));
    op->count += count;
    if (count) s->last = get_row_number(keys[count - 1]);
    if (count && s->lent && !MUTANT(leaf_left_behind_a_text))
        s->full = !sdb__cursor_holds(s->cursor, records[count - 1].data);
    return SDB_OK;
}

/* The same where no column is wanted, as by count(*). */
static sdb_status skip_rows(struct scan_op *s)
{
    sdb_slice key;
    unsigned count = sdb__cursor_skip(s->cursor, s->size - s->op.count, &key);

    if (!count) return take_rows(s);
    if (key.size != ROW_NUMBER_SIZE) return damaged(s);
    s->last = get_row_number(key.data);
    s->op.count += count;
    return SDB_OK;
}

/* Completes a row of the batch whose stored columns have been read. */
static inline sdb_status end_row(struct scan_op *s, sdb_slice key)
{
    struct op *op = &s->op;

    if (!s->table->without_rowid) {
        if (key.size != ROW_NUMBER_SIZE) return damaged(s);
        s->last = get_row_number(key.data);
    }
    if (s->number >= 0) op->bindings[s->number].values[op->count] = value_int(s->last);
    op->count++;
    return SDB_OK;
}

/* Puts a row whose record was omitted into the batch. */
static APART sdb_status take_large_row(struct scan_op *s, sdb_slice key)
{
    struct value kept = value_blob(key.data, key.size); /* it may lie in the transaction */
    sdb_slice record;
    sdb_status status;

    TRY(sdb__value_keep(&s->op.eval.texts, &kept));
    key.data = kept.data;
    aim_at_next_row(s);
    status = sdb__scan_read_large_row(s, key);
    s->full = s->lent || s->copied >= BATCH_BYTES; /* the cursor's next step may leave the leaf */
    if (status == SDB_OK) return end_row(s, key);
    if (status == SDB_END)
        status = sdb_get(table_txn(s->op.eval.run, s->table), s->table->keyspace, key, &record);
    if (status == SDB_NOTFOUND || (status == SDB_OK && !record.size)) return damaged(s);
    return status == SDB_OK ? take_row(s, key, record) : status;
}

/* Puts a row into the batch. */
static sdb_status take_row(void *scan, sdb_slice key, sdb_slice record)
{
    struct scan_op *s = scan;

    if (SELDOM(!record.size) && s->omits_large) return take_large_row(s, key);
    TRY(read_row(s, key, record));
    TRY(keep_texts(s, record.data));
    return end_row(s, key);
}

sdb_status sdb__scan_take_row(struct scan_op *s, sdb_slice key, sdb_slice record)
{
    return !record.size && scan_omits_records(s) ? end_row(s, key) : take_row(s, key, record);
}

sdb_status sdb__scan_numbers(struct scan_op *s, unsigned most, uint8_t (*keys)[ROW_NUMBER_SIZE],
                             unsigned *out_count)
{
    sdb_status status = SDB_OK;
    unsigned count = 0, some;
    struct entries e;

    while (count < most && !s->done &&
           (status = next_entries(s, most - count, &e, &some)) == SDB_OK)
        for (unsigned i = 0; i < some; i++) {
            const sdb_slice key = entry_row_key(e.keys[i], e.values[i]);

            if (key.size != ROW_NUMBER_SIZE) return damaged(s);
            memcpy(keys[count++], key.data, ROW_NUMBER_SIZE);
        }
    if (status < SDB_OK) return status;
    s->done = s->done || status != SDB_OK;
    *out_count = count;
    return SDB_OK;
}

/* Reads the entries of an index first, and then their rows together. */
static sdb_status fetch_rows(struct scan_op *s)
{
    uint8_t keys[ROWS][ROW_NUMBER_SIZE];
    sdb_status status;
    unsigned count;

    TRY(s->feed ? sdb__scan_numbers_fed(s, keys, &count)
                : sdb__scan_numbers(s, s->size, keys, &count));
    s->op.eval.run->work += (uint64_t)count * WORK_FETCH;
    status = sdb__get_each(table_txn(s->op.eval.run, s->table), s->table->keyspace, keys, count,
                           s->omits_large, take_row, s);
    return status == SDB_NOTFOUND ? damaged(s) : status;
}

/* Puts the rows of the next entries into the batch: as those have them, if they can tell. */
static sdb_status read_entries(struct scan_op *s)
{
    struct entries e;
    unsigned count;

    TRY(next_entries(s, s->size - s->op.count, &e, &count));
    for (unsigned i = 0; i < count; i++) {
        sdb_slice key = entry_row_key(e.keys[i], e.values[i]), record;
        sdb_status status;

        if (!key.size) return damaged(s);
        if (s->parts && sdb__scan_take_entry(s, e.keys[i], key)) continue;
        status = get_scanned_record(s, key, &record);
        TRY(status == SDB_NOTFOUND ? damaged(s) : status);
        TRY(take_row(s, key, record));
    }
    return SDB_OK;
}

/* Puts the next row of the table into the batch, and those that are at hand behind it. */
static sdb_status read_records(struct scan_op *s)
{
    sdb_slice key, record;

    TRY(step(s, &key, &record));
    if (!record.size && scan_omits_records(s)) return end_row(s, key);
    TRY(take_row(s, key, record));
    if (!scan_is_plain(s) || s->op.count == s->size || s->full || s->chunked_keys) return SDB_OK;
    return s->op.width ? take_rows(s) : skip_rows(s);
}

static sdb_status read_rows(struct scan_op *s)
{
    struct op *op = &s->op;

    while (op->count < s->size && !s->done && !s->full) {
        sdb_status status = s->path.index ? read_entries(s) : read_records(s);

        if (status < SDB_OK) return status;
        if (status != SDB_OK) s->done = true;
    }
    op->eval.run->work += op->count;
    return SDB_OK;
}

/* The next rows that the path leads to. END. */
static sdb_status fill(struct scan_op *s)
{
    struct op *op = &s->op;

    op->count = 0;
    sdb__arena_reset(&op->eval.texts);
    if (s->done) return SDB_END;
    s->lent = s->full = s->has_entry = false;
    s->copied = 0;
    s->chunked_keys = NULL;
    s->chunks = NULL; /* the next batch may be read in another snapshot */
    if (!s->effort.size) op->eval.run->work += WORK_SEARCH;
    /* Index entries are read before their rows, so the last batch tells how many of them fit. */
    if (s->fitting_rows && s->size > s->fitting_rows) s->size = s->fitting_rows;
    TRY(scan_fetches(s) ? fetch_rows(s) : read_rows(s));
    s->fitting_rows = s->copied >= BATCH_BYTES
                          ? 1 + (unsigned)((size_t)op->count * BATCH_BYTES / s->copied)
                      : s->fitting_rows < ROWS ? 2 * s->fitting_rows : 0;
    s->effort.size += op->count;
    op->eval.run->rows_read += op->count;
    TRY(scan_complete_values(s));
    return op->count ? SDB_OK : SDB_END;
}

sdb_status sdb__scan_filter(struct scan_op *s)
{
    struct op *op = &s->op;
    unsigned count = op->count;
    uint16_t rows[ROWS];

    memcpy(rows, sdb__all_rows, count * sizeof *rows);
    for (unsigned i = 0; i < s->sieve_count; i++) sdb__sift(&s->sieves[i], op, rows, &count);
    TRY(codes_filter(s->filters, s->filter_count, &op->eval, rows, &count));
    if (s->chunked_keys && !s->is_skipping) TRY(sdb__scan_load_passed(s, rows, count));
    sdb__op_pack(op, rows, count);
    return SDB_OK;
}

/* Four times the last one; below a LIMIT no more than the rest of that seems to take. */
static unsigned next_size(const struct scan_op *s)
{
    unsigned size = s->size * 4 < ROWS ? s->size * 4 : ROWS;
    uint64_t rest = s->op.most - s->given;

    if (!s->given || s->given >= s->op.most || rest >= size || MUTANT(read_beyond_a_limit))
        return size;
    rest = rest * s->effort.size / s->given;
    return rest < size ? (unsigned)rest : size;
}

static sdb_status scan_next(struct op *op, unsigned want)
{
    struct scan_op *s = (struct scan_op *)op;
    struct run *run = op->eval.run;

    if (s->size < want) s->size = want;
    for (;;) {
        uint64_t before = run->work;

        if (effort_is_due(&s->effort, run) && !s->effort.parallel) sdb__scan_share(s);
        if (s->effort.parallel) return sdb__parallel_next(s->effort.parallel);
        TRY(fill(s));
        if (s->filter_count || s->sieve_count) TRY(sdb__scan_filter(s));
        s->effort.work += run->work - before;
        s->given += op->count;
        s->size = run->reads_single_rows && op->count ? 1 : next_size(s);
        if (op->count) return SDB_OK;
        TRY(run_check(run)); /* many batches may pass before one row does */
    }
}

/*
 * Reads and filters the rows, but loads only the large values that the filters need. A long scan
 * that has met none is left to scan_next, which can use other threads.
 */
static sdb_status skip_by_reading(struct scan_op *s, int64_t *rows)
{
    struct run *run = s->op.eval.run;
    bool has_large_values = false;
    sdb_status status = SDB_OK;

    s->is_skipping = true;
    while (*rows > 0 && status == SDB_OK && (has_large_values || !effort_is_due(&s->effort, run))) {
        const uint64_t before = run->work;

        s->size = *rows < ROWS ? (unsigned)*rows : ROWS;
        status = fill(s);
        if (status == SDB_OK) status = sdb__scan_filter(s);
        if (status == SDB_OK) status = run_check(run);
        has_large_values |= s->chunked_keys != NULL;
        s->effort.work += run->work - before;
        s->given += s->op.count;
        *rows -= s->op.count;
    }
    s->is_skipping = false;
    s->size = 1;
    s->op.count = 0;
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status scan_skip(struct op *op, int64_t *rows)
{
    struct scan_op *s = (struct scan_op *)op;

    if (s->feed || !s->cursor) return SDB_OK;
    if (s->filter_count || s->sieve_count || !scan_steps(s)) return skip_by_reading(s, rows);
    /* Each key is a row. */
    while (*rows > 0 && !s->done) {
        sdb_slice key;
        const sdb_status status = step(s, &key, NULL);
        unsigned count = *rows < UINT16_MAX ? (unsigned)*rows : UINT16_MAX;

        s->done = status == SDB_END;
        if (s->done) break;
        TRY(status);
        count = 1 + (count > 1 ? sdb__cursor_skip(s->cursor, count - 1, &key) : 0);
        *rows -= count;
        s->given += count;
        s->effort.size += count;
        op->eval.run->rows_read += count;
        TRY(run_check(op->eval.run));
    }
    return SDB_OK;
}

/* ---- making one --------------------------------------------------------------------------- */

/* Is this column the row's number? */
static bool is_number(const struct source *source, unsigned column)
{
    return fact_is_rowid(&source->columns[column]) || (int)column == source->table->rowid;
}

struct binding *sdb__scan_bindings(struct planner *planner, const struct source *source,
                                   unsigned *out_count)
{
    struct binding *list = sdb__plan_alloc(planner, source->column_count, sizeof *list);
    struct parse *p = planner->p;
    struct value *number = NULL;
    unsigned count = 0;

    for (unsigned i = 0; list && i < source->column_count; i++) {
        struct value *values = is_number(source, i) ? number : NULL;

        if (!source->columns[i].used) continue;
        if (!values) values = sdb__arena_alloc(p->arena, ROWS * sizeof *values);
        if (is_number(source, i)) number = values;
        if (!values) p->status = SDB_NOMEM;
        /* A column that an index declares is NULL unless that index fills it. */
        if (values && i > source->table->column_count) memset(values, 0, ROWS * sizeof *values);
        list[count++] = (struct binding){source->number, (int)i, values, UINT32_MAX,
                                         source->columns[i].affinity >= AFFINITY_NUMERIC &&
                                             !table_is_virtual(source->table)};
    }
    *out_count = count;
    return p->status == SDB_OK ? list : NULL;
}

/* Has an index that covers what is wanted be read alone. */
static void find_parts(struct planner *planner, const struct source *source, struct scan_op *s)
{
    const struct index *index = s->path.index;

    s->parts = sdb__plan_alloc(planner, index->count, sizeof *s->parts);
    for (unsigned i = 0; s->parts && i < index->count; i++) s->parts[i] = -1;
    for (unsigned i = 0; s->parts && i < s->wanted_count; i++) {
        int part = sdb__index_part(source, index, s->wanted[i]);

        s->parts[part] = s->places[i];
        if (s->part_count <= (unsigned)part) s->part_count = (unsigned)part + 1;
    }
}

void sdb__scan_describe(const struct op *op, struct sql_text *to)
{
    const struct scan_op *s = (const struct scan_op *)op;

    sdb__explain_scan(to, s->name, s->table, &s->path);
    if (s->order.moved_nulls) sdb__text_add(to, " WITH NULLS MOVED");
}

struct op *sdb__op_scan(struct planner *planner, struct source *source, const struct path *path,
                        struct code **filters, unsigned filter_count)
{
    static const struct op_kind kind = {.name = "scan", scan_open, scan_next, sdb__scan_close,
                                         sdb__scan_describe, sdb__scan_twin, scan_skip};
    const struct table *table = source->table;
    struct scan_op *s = sdb__op_new(planner, path->one ? &sdb__lookup_kind : &kind, sizeof *s, 0,
                                    false);
    const struct outlined *outlined;

    if (!s) return NULL;
    s->cleanup.run = free_bounds;
    sdb__arena_add_cleanup(planner->p->arena, &s->cleanup);
    s->table = table;
    s->name = source->alias ? source->alias : table->name;
    s->path = *path;
    s->filters = filters;
    s->filter_count = filter_count;
    s->number = -1;
    s->op.bindings = source->bindings;
    s->op.width = source->binding_count;
    s->wanted = sdb__plan_alloc(planner, s->op.width, sizeof *s->wanted);
    s->places = sdb__plan_alloc(planner, s->op.width, sizeof *s->places);
    s->at = sdb__plan_alloc(planner, s->op.width, sizeof *s->at);
    s->missing = sdb__plan_alloc(planner, table->column_count, sizeof *s->missing);
    if (planner->p->status != SDB_OK) return NULL;
    for (unsigned i = 0; i < s->op.width; i++) {
        int column = s->op.bindings[i].column;

        if (is_number(source, (unsigned)column)) {
            s->number = (int)i;
            continue;
        }
        if (column > (int)table->column_count) {
            s->has_index_columns = true;
            continue;
        }
        s->places[s->wanted_count] = (uint16_t)i;
        s->wanted[s->wanted_count++] = (uint16_t)column;
    }
    for (unsigned i = 0; i < table->column_count; i++) s->missing[i] = table->columns[i].missing;
    s->path.covers = path->index && sdb__index_covers(source, path->index);
    if (s->path.covers) find_parts(planner, source, s);
    outlined = planner->outlined ? sdb__outline_of(planner, source->number) : NULL;
    s->facts = source->columns;
    s->sized = outlined ? outlined->sized : 0;
    s->valued = outlined ? outlined->valued : UINT64_MAX;
    s->omits_large = sdb__scan_can_skip_values(s);
    if (outlined && outlined->guards) sdb__scan_plan_guards(planner, s, outlined->guards);
    if (path->one) sdb__lookup_init(planner, s);
    return planner->p->status == SDB_OK ? &s->op : NULL;
}

bool sdb__scan_sift(struct op *scan, const struct sieve *sieve, int column)
{
    struct scan_op *s = (struct scan_op *)scan;

    for (unsigned i = 0; i < scan->width && s->sieve_count < SIEVES_MOST; i++) {
        if (scan->bindings[i].column != column) continue;
        s->sieves[s->sieve_count++] = (struct sifting){.sieve = sieve, .column = i};
        return true;
    }
    return false;
}
