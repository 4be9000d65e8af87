/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_groups.c: the groups of a typed query as a stream. Its columns are the keys, the
 * aggregates and the bare columns.
 */
#include "sql-lite-frontend/batch/execution.h"

struct group_list {
    struct execution *execution;
    struct group_record **groups;
    size_t count;
};

struct group_reader {
    const struct group_list *list;
    size_t first, next, end; /* of the batch, after the batch, and after the morsel */
};

/* Sets values[i] to a column of groups[i], at each selected position. */
static sdb_status get_group_values(const struct aggregation *a, struct group_record *const *groups,
                                   unsigned column, struct selection s, struct value *values)
{
    const unsigned keys = a->layout.key_count;

    if (column < keys || column >= keys + a->result_count) {
        const unsigned at = column < keys ? column : column - a->result_count;

        for (unsigned i = 0; i < s.count; i++) values[s.rows[i]] = groups[s.rows[i]]->values[at];
        return SDB_OK;
    }
    for (unsigned i = 0; i < s.count; i++)
        TRY(sdb__accumulator_result(&a->results[column - keys],
                                    group_state(&a->layout, groups[s.rows[i]]),
                                    &values[s.rows[i]]));
    return SDB_OK;
}

static sdb_status groups_open_reader(void *scan, sdb_txn *txn, void **out_reader)
{
    const struct group_list *list = scan;
    struct group_reader *reader = execution_alloc(list->execution, 1, sizeof *reader);

    (void)txn;
    if (!reader) return SDB_NOMEM;
    reader->list = list;
    *out_reader = reader;
    return SDB_OK;
}

static void groups_close_reader(void *reader) { (void)reader; }

static sdb_status groups_seek(void *reader, uint64_t morsel)
{
    struct group_reader *r = reader;

    r->next = (size_t)morsel * TABLE_MORSEL_ROWS;
    r->end = r->list->count - r->next < TABLE_MORSEL_ROWS ? r->list->count
                                                          : r->next + TABLE_MORSEL_ROWS;
    return SDB_OK;
}

static sdb_status groups_next(void *reader, struct selection *out)
{
    struct group_reader *r = reader;

    if (r->next == r->end) return SDB_END;
    r->first = r->next;
    r->next = r->end - r->first < VECTOR_ROWS ? r->end : r->first + VECTOR_ROWS;
    *out = (struct selection){sdb__vector_all, (unsigned)(r->next - r->first)};
    return SDB_OK;
}

static sdb_status groups_read(void *reader, int column, struct selection s,
                              struct vector_buffer *buffer, struct vector *out)
{
    const struct group_reader *r = reader;

    TRY(get_group_values(r->list->execution->query->aggregation, r->list->groups + r->first,
                         (unsigned)column, s, buffer->values));
    sdb__vector_from_values(buffer->values, s, buffer, out);
    return SDB_OK;
}

/* HAVING comes before the sort, which then has fewer groups. */
static sdb_status apply_having(struct group_list *list, const struct aggregation *a)
{
    struct op *op = list->execution->query->op;
    size_t kept = 0;

    for (size_t at = 0; at < list->count; at += ROWS) {
        unsigned count = list->count - at < ROWS ? (unsigned)(list->count - at) : ROWS;
        uint16_t rows[ROWS];
        sdb_status status;

        TRY(run_check(op->eval.run));
        for (unsigned i = 0; i < op->width; i++)
            TRY(get_group_values(a, list->groups + at, i,
                                 (struct selection){sdb__vector_all, count},
                                 op->bindings[i].values));
        op->count = count;
        memcpy(rows, sdb__all_rows, sizeof rows);
        sdb__arena_reset(&op->eval.texts);
        status = sdb__code_filter(a->having, &op->eval, rows, &count);
        if (status != SDB_OK) return sdb__vector_nested_failure(list->execution, status);
        for (unsigned i = 0; i < count; i++) list->groups[kept++] = list->groups[at + rows[i]];
    }
    list->count = kept;
    return SDB_OK;
}

sdb_status sdb__vector_make_groups(struct execution *e, struct vector_stream *out)
{
    static const struct vector_source source = {
        .open_reader = groups_open_reader, .close_reader = groups_close_reader,
        .seek = groups_seek,               .next = groups_next,  .read = groups_read};
    const struct aggregation *a = e->query->aggregation;
    struct group_list *list = execution_alloc(e, 1, sizeof *list);

    if (!list) return SDB_NOMEM;
    list->execution = e;
    TRY(sdb__vector_aggregate(e, &list->groups, &list->count));
    sdb__vector_end_workers(e);
    for (unsigned i = 0; i < e->query->from.count; i++) sdb__vector_close_input(e, i);
    sdb__vector_count_memory(e);
    if (a->having) TRY(apply_having(list, a));
    if (!e->query->is_unordered)
        TRY(sdb__groups_sort(&a->layout, &e->pool.allocator, list->groups, list->count));
    *out = (struct vector_stream){
        &source, list,
        {(list->count + TABLE_MORSEL_ROWS - 1) / TABLE_MORSEL_ROWS, list->count, true}, true};
    return SDB_OK;
}
