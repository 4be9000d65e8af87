/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_queue.c: stored keys and records of a queue, JSON options, and receipts. */
#include <stdlib.h>

#include "services/messaging/queue/store/mq.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static sdb_status ignore_queue(void *context, const sdb_mq_info *info)
{
    (void)context;
    (void)info;
    return SDB_OK;
}

static void use_as_text(sdb_db *db, sdb_txn *txn, sdb_slice input)
{
    struct arena arena = {.allocator = &sdb__mem_default};
    char *text = strndup(input.data, input.size);
    sdb_mq_options options;
    struct json object;

    if (sdb__fields_parse(input.data, input.size, &object) == SDB_OK &&
        sdb__mq_parse_options(object, &arena, &options) == SDB_OK &&
        sdb_mq_create(db, txn, "q", &options) == SDB_OK &&
        sdb_mq_list(db, txn, "q", ignore_queue, NULL) != SDB_OK)
        abort(); /* options that were accepted must read back */
    (void)!sdb_mq_nack(db, txn, "q", text, 0, text);
    free(text);
    sdb__arena_done(&arena);
}

/* The input is the size of a key, the key, and its value. Without a key, it is text. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static sdb_keyspace *keyspace;
    static sdb_db *db;
    sdb_mq_batch *peeked = NULL, *taken = NULL;
    sdb_slice key, value;
    sdb_txn *txn;

    if (!size || data[0] >= size) return 0;
    if (!db && (sdb_open(":memory:", NULL, &db) || sdb_mq_create(db, NULL, "q", NULL) ||
                sdb_mq_send(db, NULL, "q", (sdb_slice){"a", 1}, NULL, NULL) ||
                sdb_keyspace_open(db, MQ_KEYSPACE, 0, &keyspace)))
        abort();
    key = (sdb_slice){data + 1, data[0]};
    value = (sdb_slice){data + 1 + key.size, size - 1 - key.size};
    if (sdb_txn_begin(db, SDB_TXN_WRITE, &txn) || sdb_put(txn, keyspace, key, value)) abort();
    (void)!sdb_mq_peek(db, txn, "q", 0, 0, 3, &peeked);
    (void)!sdb_mq_receive(db, txn, "q", 3, 0, &taken);
    if (!key.size) use_as_text(db, txn, value);
    (void)!sdb_mq_nack(db, txn, "q", "1-1", SDB_MQ_BACKOFF, NULL);
    (void)!sdb_mq_redrive(db, txn, "q", 0, UINT64_MAX, NULL);
    (void)!sdb_mq_list(db, txn, NULL, ignore_queue, NULL);
    sdb_mq_batch_free(peeked);
    sdb_mq_batch_free(taken);
    sdb_txn_abort(txn);
    return 0;
}
