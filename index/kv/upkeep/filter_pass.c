/* SPDX-License-Identifier: Apache-2.0 */
/*
 * filter_pass.c: the batches of a compaction filter's pass.
 *
 * A batch is an ordinary serializable transaction. It calls the filter for the next entries, and
 * writes the decisions. Validation refuses it if one of these entries, or anything that the filter
 * has read, was changed since the snapshot. The scan itself is not in the read set, so writes to
 * entries that are kept cause no conflict.
 *
 * After a conflict the batch is repeated at half its size, and after a success the size doubles.
 * That isolates a contended entry, which is skipped after ATTEMPTS_MAX conflicts of its own. A
 * batch never asks for priority (core/priority.h), and waits for a transaction that has it.
 *
 * Invariants: I1 next_key only passes entries that were committed or counted as skipped.
 *   I2 a pass ends at the key that was the greatest at its start, so appends cannot prolong it.
 * Costs: a batch without changes writes nothing. Memory is at most BATCH_BYTES and one entry.
 */
#include "index/kv/upkeep/filter_pass.h"

#include "engine/base/clock.h"
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "index/kv/core/above.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/range.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/txn_state.h"

#define BATCH_ENTRIES ((unsigned)TUNABLE("filter_batch_entries", 1024, 2))
enum { BATCH_BYTES = 1 << 20, BATCH_MS = 20, ATTEMPTS_MAX = 3 };
enum { LIMITED_BATCHES_PER_SECOND = 10 }; /* so that a low rate is kept without long bursts */

struct sdb_compaction_decision {
    enum { DECISION_KEEP, DECISION_REMOVE, DECISION_CHANGE } kind;
    const sdb_allocator *allocator;
    struct buffer value;
};

struct filter_batch {
    const struct filter_task *task;
    struct filter_pass *pass;
    sdb_txn *txn;
    sdb_compaction_decision decision;
    uint64_t deadline_ns, byte_limit;
    unsigned entries, removed, changed;
    uint64_t read_bytes, written_bytes;
    struct buffer next_key; /* the first one after the batch, unless it is the last */
    bool is_last;
};

/* ---- decisions ---------------------------------------------------------------------------- */

void sdb_compaction_remove(sdb_compaction_decision *decision)
{
    if (decision) decision->kind = DECISION_REMOVE;
}

sdb_status sdb_compaction_change(sdb_compaction_decision *decision, sdb_slice value)
{
    if (!decision) return FAIL(SDB_INVALID, "sdb_compaction_change: decision is NULL");
    decision->kind = DECISION_KEEP;
    if (value.size > SDB_VALUE_MAX)
        return FAIL(SDB_LIMIT, "a value can have at most %u bytes, got %zu", SDB_VALUE_MAX,
                    value.size);
    if (!value.data && value.size) return FAIL(SDB_INVALID, "a slice has a size but no data");
    TRY(sdb__buffer_set(decision->allocator, &decision->value, bytes_of(value)));
    decision->kind = DECISION_CHANGE;
    return SDB_OK;
}

static sdb_status call_filter(struct filter_batch *b, sdb_slice key, sdb_slice value)
{
    const struct filter_task *task = b->task;
    const uint64_t written = sdb__txn_written_bytes(b->txn);
    const char *name = task->keyspace->name;

    b->decision.kind = DECISION_KEEP;
    const sdb_status status = task->fn(task->context, b->txn, key, value, &b->decision);

    if (txn_has_ended(b->txn) || sdb__txn_written_bytes(b->txn) != written)
        return FAIL(SDB_INVALID, "the compaction filter of keyspace \"%s\" may only read in its "
                    "transaction", name);
    if (status == SDB_OK) return SDB_OK;
    TRY(sdb__db_alive(task->keyspace->db));
    return FAIL(status < SDB_OK ? status : SDB_INVALID,
                "the compaction filter of keyspace \"%s\" returned %s", name,
                sdb_status_name(status));
}

static sdb_status filter_entry(struct filter_batch *b, sdb_slice key, sdb_slice value)
{
    sdb_keyspace *keyspace = b->task->keyspace;
    uint64_t expiry_ms = 0;

    if (atomic_load(&b->task->must_stop))
        return FAIL(SDB_CANCELLED, "the compaction filter of keyspace \"%s\" has been removed, or "
                    "its database is being closed", keyspace->name);
    b->entries++;
    b->read_bytes += key.size + value.size;
    TRY(call_filter(b, key, value));
    if (b->decision.kind == DECISION_REMOVE) {
        b->removed++;
        b->written_bytes += key.size;
        return sdb__del_known(b->txn, keyspace, key);
    }
    const struct bytes changed = view(&b->decision.value);

    if (b->decision.kind == DECISION_KEEP || compare_keys(changed, bytes_of(value)) == 0)
        return SDB_OK;
    b->changed++;
    b->written_bytes += key.size + changed.size;
    if (!MUTANT(filter_loses_expiry)) TRY(sdb_expiry_get(b->txn, keyspace, key, &expiry_ms));
    return sdb_put_expiring(b->txn, keyspace, key, slice_of(changed), expiry_ms);
}

/* ---- scanning ----------------------------------------------------------------------------- */

static bool batch_is_full(const struct filter_batch *b)
{
    return b->entries >= b->pass->entry_limit ||
           b->read_bytes + b->written_bytes >= b->byte_limit ||
           sdb__clock_now_ns() >= b->deadline_ns;
}

static sdb_status seek_first_entry(struct filter_batch *b, sdb_cursor *cursor, sdb_slice *out_key,
                                   sdb_slice *out_value)
{
    struct filter_pass *pass = b->pass;

    if (!pass->has_begun) {
        TRY(sdb_cursor_last(cursor, out_key, NULL));
        TRY(sdb__buffer_set(b->decision.allocator, &pass->last_key, bytes_of(*out_key)));
        pass->has_begun = true;
    }
    return sdb_cursor_seek(cursor, slice_of(view(&pass->next_key)), out_key, out_value);
}

/* Only the filter's own reads are tracked. SDB_END: the pass has no further entry. */
static sdb_status scan_entries(struct filter_batch *b, sdb_cursor *cursor)
{
    bool *tracks_reads = &b->txn->reads.active;
    sdb_slice key = {NULL, 0}, value = {NULL, 0};

    assert(*tracks_reads);
    *tracks_reads = false;
    TRY(seek_first_entry(b, cursor, &key, &value));
    for (bool is_full = false;;) {
        if (compare_keys(bytes_of(key), view(&b->pass->last_key)) > 0 &&
            !MUTANT(filter_chases_appends))
            return SDB_END;
        if (is_full) return sdb__buffer_set(b->decision.allocator, &b->next_key, bytes_of(key));
        *tracks_reads = !MUTANT(filter_reads_not_validated);
        TRY(filter_entry(b, key, value));
        *tracks_reads = MUTANT(filter_scan_is_validated);
        is_full = batch_is_full(b);
        TRY(sdb_cursor_next(cursor, &key, is_full ? NULL : &value));
    }
}

static sdb_status fill_batch(struct filter_batch *b)
{
    sdb_cursor *cursor;

    TRY(sdb_cursor_open(b->txn, b->task->keyspace, b->pass->range, &cursor));
    const sdb_status status = scan_entries(b, cursor);

    sdb_cursor_close(cursor);
    if (status != SDB_OK && status != SDB_END) return status;
    b->txn->reads.active = true; /* so that the commit validates them */
    b->is_last = status == SDB_END;
    return SDB_OK;
}

/* ---- committing --------------------------------------------------------------------------- */

static void advance_pass(struct filter_batch *b, sdb_compaction_filter_stats *counts)
{
    struct filter_pass *pass = b->pass;
    const struct buffer previous = pass->next_key;

    assert(b->is_last || compare_keys(view(&b->next_key), view(&previous)) > 0);
    pass->next_key = b->next_key;
    b->next_key = previous;
    pass->has_ended = b->is_last;
    pass->lost_attempts = 0;
    pass->done_bytes += b->read_bytes;
    counts->passes = b->is_last;
}

static void note_batch_conflict(struct filter_batch *b, sdb_compaction_filter_stats *counts)
{
    struct filter_pass *pass = b->pass;

    counts->conflicts = 1;
    pass->entry_limit = b->entries > 1 ? b->entries / 2 : 1;
    if ((b->entries > 1 || ++pass->lost_attempts < ATTEMPTS_MAX) &&
        !MUTANT(filter_skips_conflicting_batch))
        return;
    counts->skipped = b->entries;
    advance_pass(b, counts);
}

static sdb_status commit_filter_batch(struct filter_batch *b, sdb_compaction_filter_stats *counts)
{
    struct filter_pass *pass = b->pass;

    sdb__share_set_keeps_lock(!MUTANT(filter_releases_write_lock));
    const sdb_status status = sdb_txn_commit(b->txn);

    sdb__share_set_keeps_lock(false);
    if (status == SDB_CONFLICT) note_batch_conflict(b, counts);
    if (status != SDB_OK) return status == SDB_CONFLICT ? SDB_OK : status;
    counts->kept = b->entries - b->removed - b->changed;
    counts->removed = b->removed;
    counts->changed = b->changed;
    pass->entry_limit *= 2;
    advance_pass(b, counts);
    return SDB_OK;
}

sdb_status sdb__filter_check_keyspace(const sdb_keyspace *keyspace)
{
    TRY(sdb__db_alive(keyspace->db));
    TRY(sdb__keyspace_alive(keyspace));
    if (!keyspace_name_is_reserved(keyspace->name) && !atomic_load(&keyspace->state->attachment))
        return SDB_OK;
    return FAIL(SDB_INVALID, "keyspace \"%s\" cannot have a compaction filter, because it belongs "
                "to SQL, a service or a data model", keyspace->name);
}

static sdb_status run_filter_batch(struct filter_batch *b, sdb_compaction_filter_stats *counts)
{
    sdb_db *db = b->task->keyspace->db;

    TRY(sdb__filter_check_keyspace(b->task->keyspace));
    if (db_is_follower(db) && !MUTANT(follower_calls_filter)) return sdb__replication_refuse(db);
    TRY(sdb_txn_begin(db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE, &b->txn));
    b->deadline_ns = sdb__clock_now_ns() + BATCH_MS * SDB_MS_NS;
    const sdb_status status = fill_batch(b);

    if (status == SDB_OK) return commit_filter_batch(b, counts);
    sdb_txn_abort(b->txn);
    return status;
}

sdb_status sdb__filter_pass_step(const struct filter_task *task, struct filter_pass *pass,
                                 sdb_compaction_filter_stats *out_counts)
{
    const sdb_allocator *allocator = task->keyspace->db->allocator;
    const uint64_t limited_bytes = task->bytes_per_second / LIMITED_BATCHES_PER_SECOND;
    struct filter_batch b = {.task = task, .pass = pass, .decision.allocator = allocator,
                             .byte_limit = BATCH_BYTES};

    assert(!pass->has_ended);
    if (task->bytes_per_second && limited_bytes < BATCH_BYTES) b.byte_limit = limited_bytes;
    if (!pass->entry_limit || pass->entry_limit > BATCH_ENTRIES) pass->entry_limit = BATCH_ENTRIES;
    *out_counts = (sdb_compaction_filter_stats){0};
    const sdb_status status = run_filter_batch(&b, out_counts);

    out_counts->bytes = b.read_bytes + b.written_bytes;
    out_counts->errors = status != SDB_OK && !atomic_load(&task->must_stop);
    sdb__buffer_done(allocator, &b.decision.value);
    sdb__buffer_done(allocator, &b.next_key);
    return status;
}

void sdb__filter_pass_reset(struct filter_pass *pass, const sdb_allocator *allocator)
{
    sdb__buffer_done(allocator, &pass->next_key);
    sdb__buffer_done(allocator, &pass->last_key);
    *pass = (struct filter_pass){.range = pass->range};
}
