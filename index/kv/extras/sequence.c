/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sequence.c: numbers that a key hands out.
 *
 * Idea: the key has the first number that nobody has taken. Who has none left takes a block of them
 *   in a transaction, and hands them out under a lock of his own.
 *
 *     key → 301        handle: 217 … 300
 *
 * Invariants: I1 a number below the key's value is in one handle at most, or used, or lost.
 * Costs: a lock a number; a commit a block.
 */
#include <sdb/sequence.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/kv/core/priority.h"
#include "index/kv/txn/txn.h"

enum { BLOCK = 100, VALUE_SIZE = 8 };

struct sdb_sequence {
    sdb_keyspace *keyspace;
    pthread_mutex_t lock;
    uint64_t next, end; /* numbers that are left, under the lock */
    uint64_t block;
    size_t key_size;
    uint8_t key[];
};

static sdb_slice key_of(const sdb_sequence *s)
{
    return (sdb_slice){s->key, s->key_size};
}

/* The first number that nobody has taken. */
static sdb_status read_free(sdb_txn *txn, const sdb_sequence *s, uint64_t *out_free)
{
    sdb_slice value;
    sdb_status status = sdb_get(txn, s->keyspace, key_of(s), &value);

    *out_free = 1;
    if (status == SDB_NOTFOUND) return SDB_OK;
    if (status != SDB_OK) return status;
    if (value.size != VALUE_SIZE)
        return FAIL(SDB_INVALID,
                    "a value of %zu bytes in keyspace \"%s\" is not a sequence: expected 8 bytes",
                    value.size, s->keyspace->name);
    *out_free = get_u64(value.data);
    return SDB_OK;
}

static sdb_status put_free(sdb_txn *txn, const sdb_sequence *s, uint64_t number)
{
    uint8_t value[VALUE_SIZE];

    put_u64(value, number);
    /* it lives for ever, though other entries of the keyspace do not */
    return sdb_put_expiring(txn, s->keyspace, key_of(s), (sdb_slice){value, sizeof value}, 0);
}

/* Takes a block of numbers. */
static sdb_status take(sdb_txn *txn, void *context)
{
    sdb_sequence *s = context;
    uint64_t free_, left;

    TRY(read_free(txn, s, &free_));
    left = free_ ? UINT64_MAX - free_ : 0;
    if (!left) return FAIL(SDB_LIMIT, "the sequence has no numbers left");
    s->next = free_;
    s->end = free_ + (s->block < left ? s->block : left);
    return put_free(txn, s, s->end);
}

/* Gives back what is left of the last block. */
static sdb_status give_back(sdb_txn *txn, void *context)
{
    sdb_sequence *s = context;
    uint64_t free_;

    TRY(read_free(txn, s, &free_));
    return free_ == s->end ? put_free(txn, s, s->next) : SDB_END;
}

sdb_status sdb_sequence_open(sdb_keyspace *keyspace, sdb_slice key, uint64_t block,
                             sdb_sequence **out_sequence)
{
    sdb_sequence *s;

    if (!keyspace || !out_sequence)
        return FAIL(SDB_INVALID, "sdb_sequence_open: an argument is NULL");
    TRY(sdb__txn_may_change(NULL, keyspace, key, (sdb_slice){NULL, 0}));
    s = sdb__mem_zalloc(keyspace->db->allocator, 1, sizeof *s + key.size);
    if (!s) return SDB_NOMEM;
    s->keyspace = keyspace;
    s->block = block ? block : BLOCK;
    s->key_size = key.size;
    if (key.size) memcpy(s->key, key.data, key.size);
    (void)pthread_mutex_init(&s->lock, NULL);
    db_enter(keyspace->db);
    *out_sequence = s;
    return SDB_OK;
}

sdb_status sdb_sequence_next(sdb_sequence *s, uint64_t *out_number)
{
    sdb_status status = SDB_OK;

    if (!s || !out_number) return FAIL(SDB_INVALID, "sdb_sequence_next: an argument is NULL");
    if (s->keyspace->db->inherited) return sdb__db_alive(s->keyspace->db);
    (void)pthread_mutex_lock(&s->lock);
    if (s->next == s->end) {
        const bool ignored = sdb__priority_ignore(true); /* its holder may need s->lock */

        status = sdb_txn_run(s->keyspace->db, SDB_TXN_WRITE, take, s, 0);
        (void)sdb__priority_ignore(ignored);
        if (status != SDB_OK) s->next = s->end = 0;
    }
    if (status == SDB_OK) *out_number = s->next++;
    (void)pthread_mutex_unlock(&s->lock);
    return status;
}

void sdb_sequence_close(sdb_sequence *s)
{
    sdb_db *db;

    if (!s || s->keyspace->db->inherited) return;
    db = s->keyspace->db;
    if (s->next < s->end) (void)!sdb_txn_run(db, SDB_TXN_WRITE, give_back, s, 0); /* else a gap */
    (void)pthread_mutex_destroy(&s->lock);
    sdb__mem_free(db->allocator, s);
    db_leave(db);
}
