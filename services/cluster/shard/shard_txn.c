/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shard_txn.c: routes the operations of a transaction to their groups, and retries it.
 *
 * One group runs a transaction in one commit. With several, a request waits for a lock only while
 * all other locks of its transaction are in lower groups, so there are no deadlocks. The first
 * attempt prepares all groups at once without waiting, and later attempts prepare them in order.
 */
#include <stdio.h>

#include "services/cluster/shard/host_state.h"

struct txn {
    struct shard_host *host;
    shard_txn_fn *done;
    void *context;
    uint64_t started_ns, deadline_ns;
    bool writes, is_retry;
    struct arena arena; /* the next three fields */
    struct shard_op *ops, *results;
    uint32_t *groups; /* of each operation */
    size_t count;

    /* Of this attempt. */
    struct arena replies;
    struct text_writer request; /* it has room for all operations */
    size_t group_count, failed;
    sdb_status status;
    char error[256];
    sdb_slice refusal; /* the message of a false condition, while the receipt is checked */
};

static sdb_status start_attempt(struct txn *txn);

static void free_txn(struct txn *txn)
{
    sdb__arena_done(&txn->arena);
    sdb__arena_done(&txn->replies);
    writer_done(&txn->request);
    sdb__mem_free(txn->host->allocator, txn);
}

static void finish(struct txn *txn, sdb_status status)
{
    txn->done(txn->context, status, txn->results, txn->failed);
    free_txn(txn);
}

static bool copy_bytes(struct arena *arena, sdb_slice *bytes)
{
    void *copy = sdb__arena_alloc(arena, bytes->size + 1);

    if (!copy) return false;
    if (bytes->size) memcpy(copy, bytes->data, bytes->size);
    bytes->data = copy;
    return true;
}

static sdb_slice ops_of(void *context, uint32_t group)
{
    struct txn *txn = context;

    txn->request.buffer.size = 0;
    for (size_t i = 0; i < txn->count; i++)
        if (txn->groups[i] == group) sdb__shard_write_op(&txn->request, &txn->ops[i]);
    return written_bytes(&txn->request);
}

/* ---- Replies ---- */

/* The commit goes on without its results, so a failure here leaves the outcome unknown. */
static sdb_status keep_results(struct txn *txn, const struct shard_message *reply)
{
    struct field_reader in = {.rest = reply->ops};

    if (!copy_bytes(&txn->replies, &in.rest)) return FAIL(SDB_IN_DOUBT, "out of memory");
    for (size_t i = 0; i < txn->count; i++)
        if (txn->groups[i] == reply->group && !sdb__shard_read_op(&in, &txn->results[i]))
            return FAIL(SDB_IN_DOUBT, "the reply of group %u is incomplete", reply->group);
    return SDB_OK;
}

static void on_replied(void *context, const struct shard_message *reply)
{
    struct txn *txn = context;
    sdb_status status = sdb__shard_reply_status(reply);
    uint64_t skipped = reply->number;

    if (status == SDB_OK) {
        status = keep_results(txn, reply);
    } else if (status == SDB_IN_DOUBT && (reply->type == SHARD_PREPARE || !txn->writes)) {
        status = FAIL(SDB_BUSY, "group %u has not answered", reply->group);
    }
    if (status == SDB_OK || (txn->status != SDB_OK && txn->status != SDB_BUSY)) return;
    txn->status = status;
    (void)snprintf(txn->error, sizeof txn->error, "%s", sdb_errmsg());
    for (size_t i = 0; status == SDB_CONSTRAINT && i < txn->count; i++)
        if (txn->groups[i] == reply->group && skipped-- == 0) txn->failed = i;
}

static void retry(void *context, const struct shard_message *reply)
{
    struct txn *txn = context;
    sdb_status status = sdb__shard_reply_status(reply);

    txn->is_retry = true;
    if (status == SDB_OK) status = start_attempt(txn);
    if (status != SDB_OK) finish(txn, status);
}

/* The first run of a repeated request may itself have made the condition false. */
static sdb_status check_receipt(struct txn *txn)
{
    txn->refusal = (sdb_slice){txn->error, strlen(txn->error) + 1};
    if (!copy_bytes(&txn->arena, &txn->refusal)) return SDB_NOMEM;
    txn->ops[0].type = SHARD_IF_NO_RECEIPT;
    txn->count = 1;
    txn->writes = false;
    return start_attempt(txn);
}

static void on_ended(void *context)
{
    struct txn *txn = context;
    struct shard_host *host = txn->host;
    sdb_status status;

    if (txn->status == SDB_OK && !txn->refusal.size) {
        if (txn->group_count > 1) host->stats.cross_commits++;
        else host->stats.single_commits++;
        finish(txn, SDB_OK);
        return;
    }
    if (txn->status == SDB_OK)
        status = FAIL(SDB_CONSTRAINT, "%s", (const char *)txn->refusal.data);
    else if (txn->status == SDB_BUSY && host_now_ns(host) < txn->deadline_ns)
        status = sdb__shard_back_off(host, txn->started_ns, retry, txn);
    else if (txn->status == SDB_CONSTRAINT && txn->ops[0].type == SHARD_PUT_RECEIPT &&
             txn->groups[0] != txn->groups[txn->failed])
        status = check_receipt(txn);
    else
        status = FAIL(txn->status, "%s", txn->error);
    if (status != SDB_OK) finish(txn, status);
}

static void on_executed(void *txn, const struct shard_message *reply)
{
    on_replied(txn, reply);
    on_ended(txn);
}

/* ---- Starting ---- */

static sdb_status start_attempt(struct txn *txn)
{
    struct shard_catalog *catalog = sdb__shard_host_catalog(txn->host);
    struct commit_client client = {ops_of, on_replied, on_ended, txn, txn->deadline_ns, false};
    struct shard_message request = {.type = SHARD_EXECUTE};
    bool is_used[SDB_SHARD_MAX_GROUPS + 1] = {false};
    uint8_t groups[SDB_SHARD_MAX_GROUPS];

    txn->status = SDB_OK;
    txn->group_count = 0;
    sdb__arena_reset(&txn->replies);
    for (size_t i = 0; i < txn->count; i++) {
        const struct sharded_keyspace *keyspace;

        TRY(sdb__group_keyspace(catalog, txn->ops[i].keyspace, &keyspace));
        request.group = txn->groups[i] = shard_of_key(&keyspace->map, txn->ops[i].key)->group;
        is_used[request.group] = true;
    }
    for (uint32_t group = 1; group <= catalog->group_count; group++)
        if (is_used[group]) groups[txn->group_count++] = (uint8_t)(group - 1);
    client.is_ordered = txn->is_retry || txn->group_count == 2;
    if (txn->group_count > 1)
        return sdb__shard_commit_start(txn->host, (sdb_slice){groups, txn->group_count}, &client);
    request.ops = ops_of(txn, request.group);
    return sdb__shard_call(txn->host, request, txn->deadline_ns, on_executed, txn);
}

static sdb_status copy_ops(struct txn *txn, const struct shard_op *ops)
{
    txn->ops = sdb__arena_alloc(&txn->arena, txn->count * sizeof *ops);
    txn->results = sdb__arena_alloc(&txn->arena, txn->count * sizeof *ops);
    txn->groups = sdb__arena_alloc(&txn->arena, txn->count * sizeof *txn->groups);
    if (!txn->ops || !txn->results || !txn->groups) return SDB_NOMEM;
    for (size_t i = 0; i < txn->count; i++) {
        struct shard_op *op = &txn->ops[i];

        *op = ops[i];
        if (op->key.size > SHARD_MAX_KEY || op->value.size > SHARD_MAX_VALUE)
            return FAIL(SDB_LIMIT, "in a sharded keyspace a key may have %d bytes, and a value %d",
                        SHARD_MAX_KEY, SHARD_MAX_VALUE);
        sdb__shard_write_op(&txn->request, op);
        if (txn->request.buffer.size > SHARD_MAX_TXN_BYTES)
            return FAIL(SDB_LIMIT, "a transaction may have at most %d bytes", SHARD_MAX_TXN_BYTES);
        if (txn->request.failed || !copy_bytes(&txn->arena, &op->key) ||
            !copy_bytes(&txn->arena, &op->value))
            return SDB_NOMEM;
        txn->writes |= shard_op_writes(op);
    }
    return SDB_OK;
}

sdb_status sdb__shard_transact(struct shard_host *host, const struct shard_op *ops, size_t count,
                               shard_txn_fn *done, void *context)
{
    struct txn *txn;
    sdb_status status;

    if (!count || count - (ops[0].type == SHARD_PUT_RECEIPT) > SHARD_MAX_OPS)
        return FAIL(SDB_INVALID, "a transaction must have 1 to %d operations", SHARD_MAX_OPS);
    txn = sdb__mem_alloc(host->allocator, sizeof *txn);
    if (!txn) return SDB_NOMEM;
    *txn = (struct txn){.host = host, .done = done, .context = context, .count = count,
                        .started_ns = host_now_ns(host), .deadline_ns = host_deadline_ns(host)};
    txn->arena.allocator = txn->replies.allocator = txn->request.allocator = host->allocator;
    status = copy_ops(txn, ops);
    if (status == SDB_OK) status = start_attempt(txn);
    if (status != SDB_OK) free_txn(txn);
    return status;
}
