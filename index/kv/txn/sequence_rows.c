/* SPDX-License-Identifier: Apache-2.0 */
/* sequence_rows.c: see sequence_rows.h. */
#include "index/kv/txn/sequence_rows.h"

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/value/record.h"
#include "index/kv/core/replicating.h"
#include "index/kv/read/scan.h"
#include "index/kv/txn/commit.h"
#include "index/kv/txn/txn.h"
#include "index/kv/writeset/spill_move.h"

enum { SEQUENCE_KEY_SIZE = 8 };

struct sequence_row {
    struct value name, number;
};

static bool parse_sequence_row(const uint8_t *record, size_t size, struct sequence_row *out)
{
    static const struct value missing[2];
    static const uint16_t wanted[] = {0, 1};

    return sdb__record_get(record, size, wanted, 2, missing,
                           (struct value *const[]){&out->name, &out->number}) &&
           out->name.type == VALUE_TEXT && out->number.type == VALUE_INT;
}

static sdb_status raise_sequence(const sdb_allocator *allocator, const struct bytes *base,
                                 struct bytes operand, sdb_merge_result *result)
{
    struct sequence_row ours, stored;

    (void)allocator;
    if (!operand.size || !parse_sequence_row(operand.data + 1, operand.size - 1, &ours))
        return FAIL(SDB_INVALID, "the operand is not a row of sqlite_sequence");
    if (base ? !parse_sequence_row(base->data, base->size, &stored) ||
                   compare_bytes(ours.name.data, ours.name.size, stored.name.data, stored.name.size)
             : operand.data[0])
        return FAIL(SDB_CONFLICT, "another transaction has edited sqlite_sequence: retry this one");
    if (base && stored.number.i >= ours.number.i && !MUTANT(sequence_lowered))
        return sdb_merge_emit(result, base->data, base->size);
    return sdb_merge_emit(result, operand.data + 1, operand.size - 1);
}

const struct merge_extension sdb__merge_sequence = {.number = MERGE_SEQUENCE,
                                                    .evaluate = raise_sequence};

struct redirection {
    sdb_db *db;
    const struct write_set *writes;
    const struct snapshot *snapshot;
    struct buffer large, merged;
};

/* Returns SDB_END for the row of another table, which the merge operator refuses. */
static sdb_status match_sequence_row(struct redirection *r, struct bytes key, struct bytes row,
                                     const struct kv_op *op)
{
    sdb_status status;

    if (key.size != SEQUENCE_KEY_SIZE) return SDB_END;
    ASIDE(status = sdb__merge_evaluate(r->db, &row, op->value, &r->merged));
    return status == SDB_OK || status == SDB_NOMEM ? status : SDB_END;
}

/* Searches from `start` on. SDB_END: the table has no committed row there. */
static sdb_status seek_sequence_row(struct redirection *r, struct scan *scan, struct bytes start,
                                    const struct kv_op *op)
{
    TRY(sdb__scan_seek(scan, start, false));
    for (;;) {
        struct bytes row;
        sdb_status status;

        TRY(sdb__scan_value(scan, &r->large, &row));
        status = match_sequence_row(r, (struct bytes){scan->key.data, scan->key.size}, row, op);
        if (status != SDB_END) return status;
        TRY(sdb__scan_next(scan));
    }
}

static sdb_status find_committed_row(struct redirection *r, sdb_keyspace *keyspace,
                                     const struct kv_op *op, uint8_t out_key[SEQUENCE_KEY_SIZE])
{
    const struct snapshot newest = {.commit = r->db->last_commit};
    struct gaps *gaps = NULL;
    struct scan scan;
    sdb_status status;

    sdb__scan_init(&scan, keyspace, &newest);
    scan.gaps = &gaps;
    status = seek_sequence_row(r, &scan, op->key, op); /* usually the first that it meets */
    if (status == SDB_END) status = seek_sequence_row(r, &scan, (struct bytes){NULL, 0}, op);
    if (status == SDB_OK) memcpy(out_key, scan.key.data, SEQUENCE_KEY_SIZE);
    sdb__scan_done(&scan);
    sdb__gaps_clear(&gaps);
    return status;
}

/* SDB_END if no commit that a leader has yet to apply writes the table's row. */
static sdb_status find_pending_row(struct redirection *r, const sdb_keyspace *keyspace,
                                   const struct kv_op *op, uint8_t out_key[SEQUENCE_KEY_SIZE])
{
    struct bytes key = {NULL, 0}, row;
    sdb_status status = SDB_END;

    if (!db_is_replicated(r->db) || MUTANT(pending_sequence_row_missed)) return SDB_END;
    while (status == SDB_END) {
        TRY(sdb__pending_next(keyspace, &key, &row));
        status = match_sequence_row(r, key, row, op);
    }
    if (status == SDB_OK) memcpy(out_key, key.data, SEQUENCE_KEY_SIZE);
    return status;
}

static sdb_status stop_at_edit(void *keyspace, const struct kv_op *op)
{
    return op->keyspace == ((const sdb_keyspace *)keyspace)->tree.id && !op->superseded &&
                   !op_is_sequence(op) ? SDB_EXISTS : SDB_OK;
}

static sdb_status redirect_op(struct redirection *r, const struct kv_op *op, uint8_t *key,
                              bool *has_changed)
{
    sdb_keyspace *keyspace = sdb__keyspace_by_id(r->db, op->keyspace);
    uint8_t found[SEQUENCE_KEY_SIZE];
    sdb_status status;
    bool is_pending;

    if (!keyspace || keyspace->dropped || op->key.size != sizeof found) return SDB_OK;
    status = find_pending_row(r, keyspace, op, found);
    is_pending = status == SDB_OK;
    if (status == SDB_END) status = find_committed_row(r, keyspace, op, found);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (memcmp(found, key, sizeof found) == 0) return SDB_OK;
    status = sdb__commit_each_key(r->writes, stop_at_edit, keyspace);
    /* A transaction that edits the table may have seen that row, and removed it. */
    if (status == SDB_EXISTS && is_pending) return sdb__keyspace_conflict(keyspace);
    if (status == SDB_EXISTS)
        return r->snapshot && sdb__versions_changed(&r->db->versions, op->keyspace,
                                                    (struct bytes){found, sizeof found},
                                                    r->snapshot->commit)
                   ? sdb__keyspace_conflict(keyspace) : SDB_OK;
    TRY(status);
    memcpy(key, found, sizeof found);
    *has_changed = true;
    return SDB_OK;
}

static sdb_status redirect_piece(struct redirection *r, const struct write_walk *walk, uint8_t *ops,
                                 size_t size)
{
    bool has_changed = false;

    for (size_t at = 0; at < size;) {
        struct kv_op op = {0};

        at += sdb__op_read(ops + at, ops + size, &op);
        if (!op.superseded && op_creates_sequence(&op))
            TRY(redirect_op(r, &op, ops + (op.key.data - ops), &has_changed));
    }
    if (!has_changed || !r->writes->spill) return SDB_OK;
    return sdb__spill_replace_last(r->writes->spill, walk->block - 1, (struct bytes){ops, size});
}

sdb_status sdb__sequence_redirect(sdb_db *db, const struct write_set *w,
                                  const struct snapshot *snapshot)
{
    struct redirection r = {.db = db, .writes = w, .snapshot = snapshot};
    struct write_walk walk = {.w = w};
    sdb_status status;
    uint8_t *ops;
    size_t size;

    if (MUTANT(sequence_row_not_redirected)) return SDB_OK;
    while ((status = sdb__writes_next(&walk, &ops, &size)) == SDB_OK &&
           (status = redirect_piece(&r, &walk, ops, size)) == SDB_OK)
        continue;
    sdb__writes_walk_done(&walk);
    sdb__buffer_done(db->allocator, &r.large);
    sdb__buffer_done(db->allocator, &r.merged);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__sequence_is_own(sdb_txn *txn, const sdb_keyspace *keyspace, sdb_slice key,
                                bool *out_is_own)
{
    struct kv_op op;
    sdb_status status;

    TRY(sdb__writes_ready(&txn->writes, keyspace->tree.id));
    status = sdb__writes_find(&txn->writes, keyspace->tree.id, bytes_of(key), &op);
    *out_is_own = status == SDB_OK && op_creates_sequence(&op);
    return status < SDB_OK ? status : SDB_OK;
}

bool sdb__txn_meets_prepared(const sdb_txn *txn)
{
    return txn->db->guest ? txn->remote.has_prepared : txn->db->prepared.count != 0;
}
