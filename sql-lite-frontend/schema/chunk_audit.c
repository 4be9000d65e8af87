/* SPDX-License-Identifier: Apache-2.0 */
/* chunk_audit.c: finds missing, wrong and orphaned chunks. */
#include "sql-lite-frontend/schema/chunk_audit.h"

#include <stdatomic.h>
#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/expr/code.h"
#include "sql-lite-frontend/schema/rowkey.h"

enum {
    AUDIT_POLL_ENTRIES = 1024,
    AUDIT_PROBLEMS_MAX = 100,
    AUDIT_TEXT_BYTES = 512,
    AUDIT_KEY_BYTES_SHOWN = 32
};

struct audit_scan {
    const struct chunk_audit *audit;
    sdb_keyspace *chunks; /* NULL if there is none */
    struct arena arena;   /* for one entry */
    uint64_t entries;
};

typedef sdb_status (*audit_visit_fn)(struct audit_scan *scan, sdb_slice key, sdb_slice value);

static sdb_status poll_audit(struct audit_scan *scan)
{
    return ++scan->entries % AUDIT_POLL_ENTRIES ? SDB_OK : scan->audit->poll(scan->audit->context);
}

sdb_status sdb__audit_decode_row(struct arena *arena, sdb_slice record, struct value **out,
                                 unsigned *out_count)
{
    const uint8_t *bytes = record.data;
    uint64_t count;
    uint16_t *wanted;
    struct value **at;

    *out_count = 0;
    if (!record.size || !sdb__varint_get(bytes, bytes + record.size, &count) ||
        count > record.size || count > UINT16_MAX)
        return SDB_OK;
    wanted = sdb__arena_alloc(arena, count * sizeof *wanted);
    at = (struct value **)sdb__arena_alloc(arena, count * sizeof(struct value *));
    *out = sdb__arena_alloc(arena, count * sizeof **out);
    if (!wanted || !at || !*out) return SDB_NOMEM;
    for (unsigned i = 0; i < count; i++) {
        wanted[i] = (uint16_t)i;
        at[i] = &(*out)[i];
        *at[i] = (struct value){.type = VALUE_NULL};
    }
    if (sdb__record_get_stored(record, &(struct record_columns){wanted, (unsigned)count, *out, at}))
        *out_count = (unsigned)count;
    return SDB_OK;
}

static void name_row(const struct chunk_audit *audit, sdb_slice key, char out[AUDIT_TEXT_BYTES])
{
    const uint8_t *bytes = key.data;
    size_t at;

    if (key.size == ROW_NUMBER_SIZE && !(audit->table && audit->table->without_rowid)) {
        (void)snprintf(out, AUDIT_TEXT_BYTES, "row %lld", (long long)get_row_number(bytes));
        return;
    }
    at = (size_t)snprintf(out, AUDIT_TEXT_BYTES, "the row whose key starts with 0x");
    for (size_t i = 0; i < key.size && i < AUDIT_KEY_BYTES_SHOWN; i++)
        at += (size_t)snprintf(out + at, AUDIT_TEXT_BYTES - at, "%02x", bytes[i]);
}

static sdb_status scan_for_audit(const struct chunk_audit *audit, bool scans_chunks,
                                 audit_visit_fn visit)
{
    struct audit_scan scan = {audit, sdb__chunk_keyspace(audit->txn, audit->rows),
                              .arena = {.allocator = audit->allocator}};
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_status status;

    if (scans_chunks && !scan.chunks) return SDB_OK;
    TRY(sdb_cursor_open(audit->txn, scans_chunks ? scan.chunks : audit->rows, NULL, &cursor));
    if (scans_chunks) sdb__cursor_omit_values(cursor);
    else sdb__cursor_omit_large(cursor);
    do {
        sdb__arena_reset(&scan.arena);
        status = poll_audit(&scan);
        if (status == SDB_OK) status = sdb_cursor_next(cursor, &key, &value);
        if (status == SDB_OK) status = visit(&scan, key, value);
    } while (status == SDB_OK);
    sdb_cursor_close(cursor);
    sdb__arena_done(&scan.arena);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status keep_key(struct audit_scan *scan, sdb_slice *key)
{
    struct value copy = value_blob(key->data, key->size);

    TRY(sdb__value_keep(&scan->arena, &copy));
    key->data = copy.data;
    return SDB_OK;
}

/* ---- values ------------------------------------------------------------------------------- */

static sdb_status report_value(const struct chunk_audit *audit, sdb_slice key, unsigned column,
                               const char *fault)
{
    char row[AUDIT_TEXT_BYTES], problem[3 * AUDIT_TEXT_BYTES];

    name_row(audit, key, row);
    if (audit->table && column < audit->table->column_count)
        (void)snprintf(problem, sizeof problem, "column \"%.200s\" of %s: %s",
                       audit->table->columns[column].name, row, fault);
    else
        (void)snprintf(problem, sizeof problem, "column c%u of %s: %s", column, row, fault);
    return audit->report(audit->context, audit->rows, key, problem);
}

static sdb_status audit_value(struct audit_scan *scan, sdb_slice key, unsigned column,
                              const struct value *reference)
{
    struct chunked_row row = {.txn = scan->audit->txn, .key = key, .chunks = scan->chunks};
    char fault[AUDIT_TEXT_BYTES];
    uint64_t digest = 0;

    for (uint32_t i = 0; i < chunk_count(reference->size); i++) {
        sdb_slice chunk = {NULL, 0};
        const sdb_status status =
            scan->chunks ? sdb__chunk_get(&row, reference, i, &chunk) : SDB_CORRUPT;

        if (status == SDB_OK) {
            digest += sdb__chunk_digest(i, chunk);
            TRY(poll_audit(scan));
            continue;
        }
        if (status != SDB_CORRUPT) return status;
        if (chunk.size)
            (void)snprintf(fault, sizeof fault, "chunk %u has %zu bytes instead of %zu", i,
                           chunk.size, chunk_size(reference->size, i));
        else
            (void)snprintf(fault, sizeof fault, "chunk %u is missing or unreadable", i);
        return report_value(scan->audit, key, column, fault);
    }
    if (digest == (uint64_t)reference->i || MUTANT(chunk_digest_not_checked)) return SDB_OK;
    return report_value(scan->audit, key, column, "its chunks do not match its digest");
}

static sdb_status audit_row(struct audit_scan *scan, sdb_slice key, sdb_slice record)
{
    struct value *values;
    unsigned count;

    TRY(keep_key(scan, &key));
    if (!record.size) TRY(sdb_get(scan->audit->txn, scan->audit->rows, key, &record));
    TRY(sdb__audit_decode_row(&scan->arena, record, &values, &count));
    for (unsigned i = 0; i < count; i++)
        if (value_is_reference(&values[i])) TRY(audit_value(scan, key, i, &values[i]));
    return SDB_OK;
}

sdb_status sdb__audit_chunked_values(const struct chunk_audit *audit)
{
    return scan_for_audit(audit, false, audit_row);
}

/* ---- orphans ------------------------------------------------------------------------------ */

static sdb_status audit_chunk(struct audit_scan *scan, sdb_slice key, sdb_slice bytes)
{
    const struct chunk_audit *audit = scan->audit;
    char row[AUDIT_TEXT_BYTES], problem[2 * AUDIT_TEXT_BYTES];
    struct chunk_key chunk;
    struct value *values;
    unsigned count = 0;
    sdb_slice record;
    sdb_status status;

    (void)bytes;
    TRY(keep_key(scan, &key));
    if (!sdb__chunk_key_parse(key, &chunk))
        return audit->report(audit->context, scan->chunks, key, "a chunk has an invalid key");
    status = sdb_get(audit->txn, audit->rows, chunk.row, &record);
    if (status == SDB_OK) status = sdb__audit_decode_row(&scan->arena, record, &values, &count);
    if (status != SDB_NOTFOUND) TRY(status);
    for (unsigned i = 0; i < count; i++)
        if (value_is_reference(&values[i]) && values[i].spare == chunk.slot &&
            chunk.number < chunk_count(values[i].size))
            return SDB_OK;
    name_row(audit, chunk.row, row);
    (void)snprintf(problem, sizeof problem, "chunk %u in slot %u of %s is orphaned", chunk.number,
                   chunk.slot, row);
    return audit->report(audit->context, scan->chunks, key, problem);
}

sdb_status sdb__audit_orphaned_chunks(const struct chunk_audit *audit)
{
    return scan_for_audit(audit, true, audit_chunk);
}

/* ---- checking a table --------------------------------------------------------------------- */

struct chunk_check {
    const struct table *table;
    const struct watch *watch;
    sdb_problem_fn problem;
    void *context;
    unsigned problems;
};

static void add_chunk_problem(struct chunk_check *check, const char *problem)
{
    char line[4 * AUDIT_TEXT_BYTES];

    (void)snprintf(line, sizeof line, "table %.200s: %s", check->table->name, problem);
    check->problem(check->context, line);
    check->problems++;
}

static sdb_status report_to_check(void *context, sdb_keyspace *keyspace, sdb_slice key,
                                  const char *problem)
{
    struct chunk_check *check = context;

    (void)keyspace;
    (void)key;
    add_chunk_problem(check, problem);
    if (check->problems < AUDIT_PROBLEMS_MAX) return SDB_OK;
    return FAIL(SDB_CORRUPT, "stopped after %d problems", AUDIT_PROBLEMS_MAX);
}

static sdb_status poll_check(void *context)
{
    const struct watch *watch = ((const struct chunk_check *)context)->watch;

    if (atomic_load(&watch->interrupted) || (watch->progress && watch->progress(watch->context)))
        return FAIL(SDB_CANCELLED, "interrupted");
    return SDB_OK;
}

sdb_status sdb__table_check_chunks(sdb_txn *txn, const struct table *table,
                                   const struct watch *watch, sdb_problem_fn problem, void *context)
{
    struct chunk_check check = {table, watch, problem, context, 0};
    const struct chunk_audit audit = {sdb__db_allocator(sdb__keyspace_db(table->keyspace)), txn,
                                      table->keyspace, table, report_to_check, poll_check, &check};
    sdb_status status = sdb__audit_chunked_values(&audit);

    if (status == SDB_OK) status = sdb__audit_orphaned_chunks(&audit);
    if (status == SDB_CORRUPT) add_chunk_problem(&check, sdb_errmsg());
    return status == SDB_OK && check.problems ? SDB_CORRUPT : status;
}
