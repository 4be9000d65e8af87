/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_move.c: the two ends of a shard's move.
 *
 * The source exports the shard's data rows, then its receipts, and then the current contents of the
 * rows that its change log names. A cursor is a row kind and the key at which to continue, so it
 * only ever grows. The destination stores the cursor with each page, and takes only the page that
 * starts there. Any node can therefore resume a move, and a repeated or late page changes nothing.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "services/cluster/shard/group_store.h"

/* Change logs are read in larger pages than a batch can write, so that an export catches up. */
enum { LOG_PAGE_FACTOR = 6, LOG_POSITION_BYTES = 16, MAX_CLEANED_ROWS = 1024 };

struct move {
    struct group_store *store;
    const struct sharded_keyspace *keyspace;
    const struct shard *shard;
    sdb_slice start, end; /* bounds of the shard's keys; none for a hash shard */
    size_t examined, cleaned;
};

static bool holds(const struct move *move, sdb_slice key)
{
    return shard_of_key(&move->keyspace->map, key) == move->shard;
}

static enum row_kind kind_of(sdb_slice row)
{
    return (enum row_kind)((const uint8_t *)row.data)[ROW_PREFIX_BYTES - 1];
}

/* The user's key in a data or receipt row. */
static sdb_status key_of(sdb_slice row, sdb_slice *out_key)
{
    size_t skipped = ROW_PREFIX_BYTES;

    if (row.size >= skipped && kind_of(row) == ROW_RECEIPT) skipped += RECEIPT_ID_BYTES;
    if (row.size < skipped || row.size - skipped > SHARD_MAX_KEY) return sdb__group_damaged();
    *out_key = slice_after(row, skipped);
    return SDB_OK;
}

static void set_cursor(struct group_store *store, sdb_slice row)
{
    store->resume.size = 0;
    (void)row_append(&store->resume, slice_after(row, ROW_PREFIX_BYTES - 1));
}

static sdb_status export_row(struct group_store *store, sdb_slice row)
{
    struct shard_op op = {.type = SHARD_DELETE};
    uint64_t expiry_ms = 0;
    const sdb_status status = sdb_expiry_get(store->txn, store->rows, row, &expiry_ms);

    if (status != SDB_NOTFOUND) TRY(status);
    TRY(key_of(row, &op.key));
    if (status == SDB_OK) {
        TRY(sdb_get(store->txn, store->rows, row, &op.value));
        op.type = kind_of(row) == ROW_RECEIPT ? SHARD_PUT_RECEIPT : SHARD_PUT;
        op.number = (int64_t)expiry_ms;
    } else if (kind_of(row) == ROW_RECEIPT) {
        return SDB_OK; /* it has expired, and so will its copy */
    }
    sdb__shard_write_op(&store->results, &op);
    return SDB_OK;
}

/* Exports or deletes the shard's rows. Returns SDB_END after the last, or SDB_OK at a full page. */
static sdb_status visit_rows(struct move *move, sdb_cursor *cursor)
{
    struct group_store *store = move->store;

    for (;; move->examined++) {
        struct row_key copy;
        sdb_slice row, key = {NULL, 0};

        TRY(sdb_cursor_next(cursor, &row, NULL));
        TRY(key_of(row, &key));
        if (move->examined >= PAGE_ROWS || store->results.buffer.size >= PAGE_BYTES ||
            move->cleaned >= MAX_CLEANED_ROWS) {
            set_cursor(store, row);
            store->reply.flags = SHARD_MORE;
            return SDB_OK;
        }
        if (!holds(move, key)) continue;
        if (move->shard->phase != SHARD_CLEANING) {
            TRY(export_row(store, row));
            continue;
        }
        copy.size = 0;
        TRY(sdb__group_remove(store, row_append(&copy, row)));
        move->cleaned++;
    }
}

/* The same for the data and then the receipts, from a cursor on. */
static sdb_status visit_shard(struct move *move, sdb_slice from)
{
    unsigned kind = from.size ? *(const uint8_t *)from.data : ROW_DATA;
    sdb_slice lower = from.size ? slice_after(from, 1) : move->start, upper = move->end;
    sdb_status status = SDB_END;

    if (kind != ROW_DATA && kind != ROW_RECEIPT) return FAIL(SDB_INVALID, "invalid move cursor");
    for (; status == SDB_END && kind <= ROW_RECEIPT; kind++, lower.size = 0) {
        sdb_cursor *cursor = NULL;

        if (kind == ROW_RECEIPT) upper.size = 0;
        TRY(sdb__group_open_rows(move->store, move->keyspace->id, (enum row_kind)kind, lower, upper,
                                 &cursor));
        status = visit_rows(move, cursor);
        sdb_cursor_close(cursor);
    }
    return status;
}

/* ---- The source ---- */

static sdb_status export_changes(struct move *move, sdb_cursor *cursor)
{
    struct group_store *store = move->store;

    for (;; move->examined++) {
        sdb_slice entry, row;

        TRY(sdb_cursor_next(cursor, &entry, &row));
        if (entry.size != ROW_PREFIX_BYTES + LOG_POSITION_BYTES) return sdb__group_damaged();
        if (move->examined >= (size_t)LOG_PAGE_FACTOR * PAGE_ROWS ||
            store->results.buffer.size >= (size_t)LOG_PAGE_FACTOR * PAGE_BYTES) {
            store->reply.flags |= SHARD_MORE;
            return SDB_OK;
        }
        TRY(export_row(store, row));
        set_cursor(store, entry);
        (void)row_append(&store->resume, (sdb_slice){"", 1});
    }
}

/* Returns SDB_END if a key of the shard has a lock with a number up to `sequence`. */
static sdb_status wait_for_locks(const struct move *move, uint64_t sequence)
{
    sdb_cursor *cursor = NULL;
    sdb_status status;
    sdb_slice key;

    if (MUTANT(shard_moves_past_locks)) return SDB_OK;
    TRY(sdb__group_open_rows(move->store, move->keyspace->id, ROW_LOCK, move->start, move->end,
                             &cursor));
    do status = sdb__group_next_lock(cursor, sequence, &key);
    while (status == SDB_END && !holds(move, key));
    sdb_cursor_close(cursor);
    return status;
}

/*
 * A prepared transaction may still write to a frozen shard, so the last export waits for it. The
 * earlier ones wait for older locks, so that a shard is not frozen while a transaction is stuck.
 */
static sdb_status export_page(struct move *move, sdb_slice from, uint64_t first_sequence)
{
    struct group_store *store = move->store;
    const uint64_t next_move = htobe64(move->shard->move + 1);
    const bool is_frozen = move->shard->phase == SHARD_FROZEN;
    sdb_cursor *cursor = NULL;
    struct row_key first;
    sdb_status status;

    if (!from.size || *(const uint8_t *)from.data != ROW_CHANGE) {
        status = visit_shard(move, from);
        if (status != SDB_END) return status;
        set_cursor(store, row_of_pair(&first, 0, ROW_CHANGE, move->shard->move, 0));
        store->reply.flags = SHARD_MORE;
        return SDB_OK;
    }
    TRY(wait_for_locks(move, is_frozen ? UINT64_MAX : first_sequence));
    (void)row_append(&store->resume, from);
    store->reply.flags = SHARD_IN_LOG;
    TRY(sdb__group_open_rows(store, move->keyspace->id, ROW_CHANGE, slice_after(from, 1),
                             (sdb_slice){&next_move, sizeof next_move}, &cursor));
    status = export_changes(move, cursor);
    sdb_cursor_close(cursor);
    if (status == SDB_END && is_frozen) store->reply.flags |= SHARD_FINAL;
    return status == SDB_END ? SDB_OK : status;
}

/* ---- The destination ---- */

static sdb_status import_page(struct move *move, const struct shard_message *request)
{
    struct group_store *store = move->store;
    struct field_reader in = {.rest = request->ops};
    sdb_slice cursor = {"", 0};
    struct shard_op op;
    struct row_key row;
    sdb_status status;

    (void)row_of_pair(&row, move->keyspace->id, ROW_IMPORT, move->shard->move, 0);
    status = sdb_get(store->txn, store->rows, row_slice(&row), &cursor);
    if (status != SDB_NOTFOUND) TRY(status);
    if (cursor.size > sizeof store->resume.bytes) return sdb__group_damaged();
    if (slice_order(cursor, request->lower) != 0 || slice_order(cursor, request->upper) >= 0) {
        (void)row_append(&store->resume, cursor);
        return SDB_OK;
    }
    for (; sdb__shard_read_op(&in, &op); move->examined++) {
        if (!holds(move, op.key) || !shard_op_writes(&op) || op.type == SHARD_ADD)
            return FAIL(SDB_INVALID, "an imported row does not belong to the shard");
        op.keyspace = move->keyspace->id;
        TRY(sdb__group_store(store, &op));
    }
    return sdb_put(store->txn, store->rows, row_slice(&row),
                   row_append(&store->resume, request->upper));
}

/* ---- Both ---- */

static sdb_status clean_page(struct move *move, sdb_slice from)
{
    struct group_store *store = move->store;
    const uint64_t id = htobe64(move->shard->move);
    const uint32_t keyspace = move->keyspace->id;
    const sdb_status status =
        move->shard->other == store->group ? visit_shard(move, from) : SDB_END;
    struct row_key row;

    if (status != SDB_END) return status;
    TRY(sdb__group_remove(store, row_of_pair(&row, keyspace, ROW_IMPORT, move->shard->move, 0)));
    (void)row_of_key(&row, keyspace, ROW_CHANGE, (sdb_slice){&id, sizeof id});
    return sdb_del_range(store->txn, store->rows, &(sdb_range){.prefix = row_slice(&row)});
}

static bool is_due(const struct shard *shard, const struct shard_message *request, uint32_t group)
{
    if (shard->move != request->version) return false;
    if (request->type == SHARD_CLEAN) return shard->phase == SHARD_CLEANING;
    return shard_is_exporting(shard) &&
           group == (request->type == SHARD_EXPORT ? shard->group : shard->other);
}

sdb_status sdb__group_move(struct group_store *store, const struct shard_message *request,
                           uint64_t first_sequence)
{
    struct move move = {.store = store};
    const sdb_shard_map *map;
    size_t index = 0;
    sdb_status status;

    TRY(sdb__group_keyspace(store->catalog, request->keyspace, &move.keyspace));
    map = &move.keyspace->map;
    while (index < map->count && !is_due(&map->shards[index], request, store->group)) index++;
    if (index == map->count) return FAIL(SDB_BUSY, "the move is no longer in this phase");
    move.shard = &map->shards[index];
    if (map->strategy != SDB_SHARD_HASH) {
        move.start = move.shard->start;
        move.end = sdb_shard_map_get(map, index).end;
    }
    if (request->type == SHARD_EXPORT) status = export_page(&move, request->lower, first_sequence);
    else if (request->type == SHARD_IMPORT) status = import_page(&move, request);
    else status = clean_page(&move, request->lower);
    store->rows_examined += move.examined;
    return status;
}
