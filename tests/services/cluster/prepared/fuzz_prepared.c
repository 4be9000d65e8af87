/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_prepared.c: any bytes as the records of a prepared transaction. It must commit or abort.
 *
 * The input is a size byte, a chunk of that size, and the header. If the chunk is not empty, the
 * header's fields up to the checksum are supplied, so that the operations are reached.
 */
#include <stdlib.h>

#include "index/kv/core/two_phase.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define REQUIRE(condition) ((condition) ? (void)0 : abort())

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sdb_options options = SDB_OPTIONS_INIT;
    uint8_t header[4096] = {1, 0, 0, 0, 1};
    sdb_keyspace *records, *keys;
    sdb_slice chunk;
    size_t used = 0;
    sdb_db *db;

    if (!size || data[0] >= size || size > sizeof header / 2) return 0;
    chunk = (sdb_slice){data + 1, data[0]};
    if (chunk.size) used = 5 + sdb__varint_put(header + 5, sdb__digest(chunk.data, chunk.size, 0));
    memcpy(header + used, data + 1 + chunk.size, size - 1 - chunk.size);
    used += size - 1 - chunk.size;
    options.flags = SDB_OPEN_NO_THREADS;
    options.cache_bytes = 1 << 20;
    REQUIRE(sdb_open(":memory:", &options, &db) == SDB_OK);
    REQUIRE(sdb_keyspace_open(db, "k", 0, &keys) == SDB_OK);
    REQUIRE(sdb__keyspace_prepared(db, &records) == SDB_OK);
    REQUIRE(sdb_put(NULL, records, (sdb_slice){"cx\0\0\0\0\0", 7}, chunk) == SDB_OK);
    REQUIRE(sdb_put(NULL, records, (sdb_slice){"hx", 2}, (sdb_slice){header, used}) == SDB_OK);
    prepared_invalidate(db);
    REQUIRE(sdb_prepared_commit(db, "x") == SDB_OK || sdb_prepared_abort(db, "x") == SDB_OK);
    REQUIRE(sdb_del_range(NULL, keys, NULL) == SDB_OK);
    REQUIRE(sdb_close(db) == SDB_OK);
    return 0;
}
