/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_shard.c: reads its input as a catalog, as a JSON transaction, and as messages. */
#include <stdlib.h>

#include "services/cluster/shard/shard_service.h"
#include "tests/services/cluster/shard/store_fixture.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct store_pair pair;

/* A catalog that is accepted must still be valid after a rebalance. */
static void read_catalog(sdb_slice bytes)
{
    struct text_writer out = {.allocator = &sdb__mem_default};
    struct shard_catalog *catalog = NULL, *again = NULL;

    if (sdb__shard_catalog_decode(out.allocator, bytes, &catalog) != SDB_OK) return;
    if (sdb__shard_rebalance(catalog, &(struct node_set){4, {1, 2, 10, 11}}) == SDB_OK) {
        sdb__shard_catalog_encode(catalog, &out);
        if (sdb__shard_catalog_decode(out.allocator, written_bytes(&out), &again)) abort();
    }
    writer_done(&out);
    sdb__shard_catalog_free(again);
    sdb__shard_catalog_free(catalog);
}

static uint64_t count_rows(const struct group_store *store)
{
    uint64_t count = 0;

    if (sdb_count(store->txn, store->rows, NULL, &count) != SDB_OK) abort();
    return count;
}

/* No request may damage the rows, and one that is refused must leave none behind. */
static void run_message(sdb_slice bytes)
{
    struct shard_message message;
    struct group_store *store;
    sdb_status status;
    uint64_t before;

    if (sdb__shard_read_message(bytes, &message) != SDB_OK) return;
    store = message.group % 2 ? &pair.source : &pair.destination;
    pair.shard->phase = (enum shard_phase)(message.epoch % (SHARD_CLEANING + 1));
    before = count_rows(store);
    status = store_run(store, message);
    if (status == SDB_CORRUPT || (status != SDB_OK && count_rows(store) != before)) abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct field_reader in = {.rest = {data, size}};
    struct arena arena = {.allocator = &sdb__mem_default};
    struct shard_op *ops = NULL;
    size_t count = 0;

    if (store_pair_open(&pair) != SDB_OK) abort();
    read_catalog(in.rest);
    (void)sdb__shard_parse_transaction(pair.source.catalog, in.rest, 0, &arena, &ops, &count);
    sdb__arena_done(&arena);
    while (!in.failed) run_message(sdb__shard_read_bytes(&in, SHARD_MAX_MESSAGE));
    store_pair_discard(&pair);
    return 0;
}
