/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_txn.c: runs operations in a group, alone or as a participant of a two-phase commit.
 *
 * A prepare runs the operations, undoes them, and stores their effects as an intent, with an
 * exclusive lock on each key. The last group of a transaction does not prepare: it runs its
 * operations and stores the decision in one commit.
 *
 * An abort leaves no record. A recovery that finds no decision raises the group's horizon to the
 * transaction's time, so that a late SHARD_DECIDE fails. Wrong clocks only cause retries.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "services/cluster/shard/group_store.h"

enum { INTEGER_TEXT_BYTES = 24 };

static sdb_slice row_of_op(struct row_key *out_row, const struct shard_op *op)
{
    if (op->type < SHARD_PUT_RECEIPT) return row_of_key(out_row, op->keyspace, ROW_DATA, op->key);
    (void)row_of_key(out_row, op->keyspace, ROW_RECEIPT,
                     (sdb_slice){op->value.data, RECEIPT_ID_BYTES});
    return row_append(out_row, op->key);
}

static sdb_slice row_of_txn(struct row_key *out_row, enum row_kind kind, struct txn_id id)
{
    return row_of_pair(out_row, 0, kind, id.time, id.random);
}

sdb_status sdb__group_store(struct group_store *store, const struct shard_op *op)
{
    const struct sharded_keyspace *keyspace = sdb__shard_keyspace(store->catalog, op->keyspace);
    struct row_key changed, entry;
    const sdb_slice row = row_of_op(&changed, op);
    const struct shard *shard;

    if (!keyspace) return SDB_OK; /* it was dropped after the prepare */
    if (op->type == SHARD_DELETE) TRY(sdb__group_remove(store, row));
    else if (!op->number) TRY(sdb_put(store->txn, store->rows, row, op->value));
    else TRY(sdb_put_expiring(store->txn, store->rows, row, op->value, (uint64_t)op->number));
    shard = shard_of_key(&keyspace->map, op->key);
    if (shard->group != store->group || !shard_is_exporting(shard) ||
        MUTANT(shard_move_misses_writes))
        return SDB_OK;
    (void)row_of_pair(&entry, op->keyspace, ROW_CHANGE, shard->move, ++store->state.sequence);
    return sdb_put(store->txn, store->rows, row_slice(&entry), row);
}

/* ---- Locks ---- */

static size_t reservation_bit(const struct shard_op *op)
{
    return sdb__digest(op->key.data, op->key.size, op->keyspace) % RESERVATION_BITS;
}

static bool is_reserved(const struct group_store *store, const struct shard_op *op)
{
    const size_t bit = store->has_reservation ? reservation_bit(op) : 0;

    return store->reserved[bit / 8] >> bit % 8 & 1;
}

static sdb_status wait_for_lock(struct group_store *store, const struct shard_message *request)
{
    struct field_reader in = {.rest = request->ops};
    struct shard_op op;

    if (request->flags & SHARD_NO_WAIT)
        return FAIL(SDB_BUSY, "a key is locked by another transaction");
    while (!store->has_reservation && sdb__shard_read_op(&in, &op)) {
        const size_t bit = reservation_bit(&op);

        store->reserved[bit / 8] |= (uint8_t)(1U << bit % 8);
    }
    store->has_reservation = true;
    return SDB_END;
}

/* Checks that this group serves all keys, and that none is locked. */
static sdb_status admit(struct group_store *store, const struct shard_message *request)
{
    struct field_reader in = {.rest = request->ops};
    bool is_locked = false;
    struct shard_op op;

    for (size_t count = 0; sdb__shard_read_op(&in, &op); count++) {
        const struct sharded_keyspace *keyspace;
        struct row_key row;
        sdb_slice value;
        sdb_status status;

        if (count > SHARD_MAX_OPS) return FAIL(SDB_LIMIT, "a request has too many operations");
        TRY(sdb__group_keyspace(store->catalog, op.keyspace, &keyspace));
        TRY(sdb__group_check_shard(store, shard_of_key(&keyspace->map, op.key)));
        status = sdb_get(store->txn, store->rows, row_of_key(&row, op.keyspace, ROW_LOCK, op.key),
                         &value);
        if (status != SDB_NOTFOUND) TRY(status);
        if (status == SDB_OK || (request->type == SHARD_PREPARE && is_reserved(store, &op)))
            is_locked = true;
    }
    return is_locked && !MUTANT(shard_ignores_locks) ? wait_for_lock(store, request) : SDB_OK;
}

/* ---- Operations ---- */

/* Turns an ADD into the PUT of its sum, which keeps the key's expiry. */
static sdb_status add(struct group_store *store, struct shard_op *op, const sdb_slice *value,
                      char out_text[INTEGER_TEXT_BYTES])
{
    struct row_key row;
    uint64_t expiry_ms = 0;
    int64_t sum = 0;

    if (value && !sdb__fields_decode_integer(value->data, value->size, &sum))
        return FAIL(SDB_CONSTRAINT, "the value is not a decimal integer");
    if (__builtin_add_overflow(sum, op->number, &sum))
        return FAIL(SDB_CONSTRAINT, "the sum does not fit in 64 bits");
    if (sum < op->min)
        return FAIL(SDB_CONSTRAINT, "the sum %" PRId64 " is below the minimum of %" PRId64, sum,
                    op->min);
    if (value) TRY(sdb_expiry_get(store->txn, store->rows, row_of_op(&row, op), &expiry_ms));
    op->type = SHARD_PUT;
    op->value.data = out_text;
    op->value.size = (size_t)snprintf(out_text, INTEGER_TEXT_BYTES, "%" PRId64, sum);
    op->number = (int64_t)expiry_ms;
    return SDB_OK;
}

static sdb_status check_condition(const struct shard_op *op, const sdb_slice *value)
{
    const bool is_equal = value && slice_order(*value, op->value) == 0;

    if (op->type >= SHARD_PUT_RECEIPT && value)
        return is_equal ? FAIL(SDB_EXISTS, "the request has already committed")
                        : FAIL(SDB_DENIED, "this Idempotency-Key was already used for a different "
                                           "request");
    if (op->type == SHARD_IF_ABSENT && value) return FAIL(SDB_CONSTRAINT, "the key already exists");
    if ((op->type == SHARD_IF_PRESENT || op->type == SHARD_IF_EQUAL) && !value)
        return FAIL(SDB_CONSTRAINT, "the key does not exist");
    if (op->type == SHARD_IF_EQUAL && !is_equal)
        return FAIL(SDB_CONSTRAINT, "the key has another value");
    return SDB_OK;
}

/* Appends the operation's result, and with `prepares` its effect; a GET stands for no effect. */
static sdb_status run_op(struct group_store *store, struct shard_op op, bool prepares)
{
    struct shard_op result = {.type = SHARD_DELETE};
    char sum[INTEGER_TEXT_BYTES];
    sdb_status found = SDB_NOTFOUND;
    struct row_key row;
    sdb_slice value = {NULL, 0};

    if (op.type != SHARD_PUT && op.type != SHARD_DELETE)
        found = sdb_get(store->txn, store->rows, row_of_op(&row, &op), &value);
    if (found != SDB_NOTFOUND) TRY(found);
    TRY(check_condition(&op, found == SDB_OK ? &value : NULL));
    if (op.type == SHARD_ADD) {
        TRY(add(store, &op, found == SDB_OK ? &value : NULL, sum));
        result = (struct shard_op){.type = SHARD_PUT, .value = op.value};
    } else if (op.type == SHARD_GET && found == SDB_OK) {
        result = (struct shard_op){.type = SHARD_PUT, .value = value};
    }
    sdb__shard_write_op(&store->results, &result);
    if (store->results.buffer.size > SHARD_MAX_TXN_BYTES)
        return FAIL(SDB_LIMIT, "a transaction may read at most %d bytes from one group",
                    SHARD_MAX_TXN_BYTES);
    if (shard_op_writes(&op))
        TRY(sdb__group_store(store, &op));
    else
        op = (struct shard_op){.type = SHARD_GET, .keyspace = op.keyspace, .key = op.key};
    if (prepares) sdb__shard_write_op(&store->intent, &op);
    return SDB_OK;
}

static sdb_status execute(struct group_store *store, const struct shard_message *request)
{
    struct field_reader in = {.rest = request->ops};
    struct shard_op op;

    TRY(admit(store, request));
    for (; sdb__shard_read_op(&in, &op); store->reply.number++, store->rows_examined++)
        TRY(run_op(store, op, request->type == SHARD_PREPARE));
    return SDB_OK;
}

/* ---- Two-phase commit ---- */

/* An intent and a decision both begin with a sequence number and the transaction's groups. */
static void begin_record(struct group_store *store, const struct shard_message *request)
{
    sdb__shard_write_number(&store->intent, ++store->state.sequence);
    sdb__shard_write_bytes(&store->intent, request->groups);
}

static sdb_status store_record(struct group_store *store, enum row_kind kind, struct txn_id id)
{
    struct row_key row;
    const sdb_status status = sdb_insert(store->txn, store->rows, row_of_txn(&row, kind, id),
                                         written_bytes(&store->intent));

    return status == SDB_EXISTS ? FAIL(SDB_INVALID, "a transaction id was used twice") : status;
}

static sdb_status prepare(struct group_store *store, const struct shard_message *request)
{
    struct field_reader in = {.rest = request->ops};
    uint8_t sequence[sizeof store->state.sequence];
    struct shard_op op;
    struct row_key row;
    uint64_t savepoint;

    begin_record(store, request);
    put_u64(sequence, store->state.sequence);
    TRY(sdb_savepoint_set(store->txn, &savepoint));
    TRY(execute(store, request));
    TRY(sdb_savepoint_rollback(store->txn, savepoint));
    while (sdb__shard_read_op(&in, &op))
        TRY(sdb_put(store->txn, store->rows, row_of_key(&row, op.keyspace, ROW_LOCK, op.key),
                    (sdb_slice){sequence, sizeof sequence}));
    return store_record(store, ROW_INTENT, request->txn);
}

static sdb_status decide(struct group_store *store, const struct shard_message *request)
{
    if (request->txn.time <= store->state.horizon && !MUTANT(shard_decides_after_abort))
        return FAIL(SDB_BUSY, "the transaction took too long, and was aborted");
    TRY(execute(store, request));
    begin_record(store, request);
    return store_record(store, ROW_DECISION, request->txn);
}

static sdb_status resolve(struct group_store *store, struct txn_id id)
{
    struct row_key row;
    sdb_slice value;
    const sdb_status status =
        sdb_get(store->txn, store->rows, row_of_txn(&row, ROW_DECISION, id), &value);

    store->reply.number = status == SDB_OK;
    if (status != SDB_NOTFOUND) return status;
    if (store->state.horizon < id.time) store->state.horizon = id.time;
    return SDB_OK;
}

static sdb_status finish(struct group_store *store, struct txn_id id, bool commits)
{
    struct field_reader in = {0};
    struct shard_op op;
    struct row_key row;
    const sdb_status status =
        sdb_get(store->txn, store->rows, row_of_txn(&row, ROW_INTENT, id), &in.rest);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    sdb__write_bytes(&store->intent, in.rest.data, in.rest.size); /* a change ends the borrow */
    in.rest = written_bytes(&store->intent);
    TRY(sdb__group_remove(store, row_slice(&row)));
    if (sdb__shard_read_number(&in, UINT64_MAX) <= store->inherited_sequence &&
        MUTANT(shard_participant_forgets_prepare))
        commits = false;
    (void)sdb__shard_read_bytes(&in, SDB_SHARD_MAX_GROUPS);
    for (; sdb__shard_read_op(&in, &op); store->rows_examined++) {
        TRY(sdb__group_remove(store, row_of_key(&row, op.keyspace, ROW_LOCK, op.key)));
        if (commits && op.type != SHARD_GET) TRY(sdb__group_store(store, &op));
    }
    return in.failed ? sdb__group_damaged() : SDB_OK;
}

sdb_status sdb__group_transact(struct group_store *store, const struct shard_message *request)
{
    struct row_key row;

    switch (request->type) {
    case SHARD_EXECUTE: return execute(store, request);
    case SHARD_PREPARE: return prepare(store, request);
    case SHARD_DECIDE: return decide(store, request);
    case SHARD_RESOLVE: return resolve(store, request->txn);
    case SHARD_COMMIT:
    case SHARD_ABORT: return finish(store, request->txn, request->type == SHARD_COMMIT);
    case SHARD_FORGET:
        return sdb__group_remove(store, row_of_txn(&row, ROW_DECISION, request->txn));
    default: return FAIL(SDB_INVALID, "a group cannot run this message");
    }
}

sdb_status sdb__group_find_unfinished(sdb_txn *txn, sdb_keyspace *rows, uint64_t sequence,
                                      void (*found)(void *context, struct txn_id id,
                                                    sdb_slice groups),
                                      void *context)
{
    struct row_key end;
    const sdb_slice upper = row_of_key(&end, 0, ROW_STATE, (sdb_slice){"", 0});
    struct field_reader in = {0};
    sdb_cursor *cursor = NULL;
    sdb_status status;
    sdb_slice row;

    TRY(sdb_cursor_open(txn, rows, &(sdb_range){.upper = &upper}, &cursor));
    while ((status = sdb_cursor_prev(cursor, &row, &in.rest)) == SDB_OK) { /* intents first */
        const uint64_t own = sdb__shard_read_number(&in, UINT64_MAX);
        const sdb_slice groups = sdb__shard_read_bytes(&in, SDB_SHARD_MAX_GROUPS);
        uint64_t id[2];

        if (groups.size < 2 || row.size != ROW_PREFIX_BYTES + sizeof id) break;
        memcpy(id, slice_after(row, ROW_PREFIX_BYTES).data, sizeof id);
        if (own <= sequence)
            found(context, (struct txn_id){be64toh(id[0]), be64toh(id[1])}, groups);
    }
    sdb_cursor_close(cursor);
    if (status == SDB_OK) return sdb__group_damaged();
    return status == SDB_END ? SDB_OK : status;
}
