/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan_large_rows.c: reads only the needed parts of a large row (schema/large_row.h).
 *
 * A scan that does not need every text and blob asks the key-value layer to omit large records. For
 * such a row it reads the outline, and then the values that it needs. The others become stand-ins,
 * as chunked values do (scan_chunks.c).
 *
 * Invariants: I1 no value is taken from unverified bytes. The outline of a row without block
 *   checksums is checked only by its sizes adding up, so that row is read whole for any value.
 * Costs: a block and its checksum for the header, for each later size field and for each value.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/compile/row_outline.h"
#include "sql-lite-frontend/ops/scan.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/schema/large_row.h"

bool sdb__scan_can_skip_values(const struct scan_op *s)
{
    if (s->valued != UINT64_MAX) return true;
    for (unsigned i = 0; i < s->table->column_count; i++)
        if (!s->facts[i].used && s->table->columns[i].affinity < AFFINITY_INTEGER) return true;
    return false;
}

/* A fact's `is_unread` does not count: a writer takes only chunked values from the stored row. */
static bool needs_stored_bytes(const struct scan_op *s, unsigned wanted)
{
    const uint64_t bit = outline_bit(s->wanted[wanted]);
    const uint8_t type = s->at[wanted]->type;

    return s->sized & bit ? type != VALUE_BLOB && type != VALUE_NULL : !(bit & ~s->valued);
}

/* One read of the whole row is faster than block reads of most of it. */
static bool is_worth_parts(const struct scan_op *s, const struct large_row *row, unsigned found)
{
    uint64_t bytes = 0;

    for (unsigned i = 0; i < found; i++) {
        if (!needs_stored_bytes(s, i)) continue;
        if (!row->has_checksums) return false;
        if (value_is_bytes(s->at[i])) bytes += s->at[i]->size;
    }
    return bytes <= row->size / 2;
}

sdb_status sdb__scan_read_large_row(struct scan_op *s, sdb_slice key)
{
    const struct record_columns columns = {s->wanted, s->wanted_count, s->missing, s->at};
    struct large_row row = {
        .txn = table_txn(s->op.eval.run, s->table), .keyspace = s->table->keyspace, .key = key};
    unsigned found;

    if (!s->wanted_count) return SDB_OK;
    TRY(sdb__large_row_open(&row));
    TRY(sdb__large_row_outline(&row, &columns, &found));
    if (!is_worth_parts(s, &row, found)) return SDB_END;
    for (unsigned i = 0; i < found; i++) {
        struct value *v = s->at[i];

        if (!value_is_bytes(v)) continue;
        if (needs_stored_bytes(s, i)) {
            TRY(sdb__large_row_load(&row, &s->op.eval.texts, v));
            s->copied += v->size;
        } else if (s->sized & outline_bit(s->wanted[i])) {
            v->data = (const uint8_t *)""; /* sdb__scan_encode_sizes takes only its size */
        } else {
            *v = chunk_stand_in(v);
        }
    }
    return SDB_OK;
}
