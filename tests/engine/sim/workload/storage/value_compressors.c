/* SPDX-License-Identifier: Apache-2.0 */
/*
 * value_compressors.c: puts, extends and reads large values in a compressed keyspace.
 *
 * A value starts with its version and size, from which its other bytes follow. Some of its pieces
 * are random, and so stay uncompressed. Appends add only the byte APPENDED.
 */
#include <inttypes.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mem.h"
#include "index/kv/core/above.h"
#include "tests/engine/sim/workload/activities.h"

enum { KEYS = 6, HEAD_BYTES = 8, VALUE_MAX = 70000, APPENDED = 'a', RETRY_MS = 500 };

static uint8_t compressible_byte(uint32_t version, size_t at)
{
    const bool is_random = (version + at / 20000) % 4 == 0;
    const uint64_t word = (version + (is_random ? at : at / 16)) * UINT64_C(0x9e3779b97f4a7c15);

    return (uint8_t)((word ^ word >> 29) * UINT64_C(0xbf58476d1ce4e5b9) >> 56);
}

static sdb_status put_version(sdb_txn *txn, sdb_keyspace *keyspace, uint8_t key, size_t size)
{
    const uint32_t version = (uint32_t)++world->last_name;
    uint8_t *value = sdb__mem_alloc(&sdb__mem_default, size);

    if (!value) return SDB_NOMEM;
    put_u32(value, version);
    put_u32(value + 4, (uint32_t)size);
    for (size_t at = HEAD_BYTES; at < size; at++) value[at] = compressible_byte(version, at);
    const sdb_status status = sdb_put(txn, keyspace, slice_of(&key, 1), slice_of(value, size));

    sdb__mem_free(&sdb__mem_default, value);
    return status;
}

static sdb_status change_some(sdb_txn *txn, void *keyspace)
{
    static const uint8_t suffix[] = {APPENDED, APPENDED, APPENDED};
    sdb_status status = SDB_OK;

    for (uint64_t left = 1 + sim_below(3); left && status == SDB_OK; left--) {
        const uint8_t key = (uint8_t)sim_below(KEYS);

        status = sim_one_in(4) ? sdb_merge(txn, keyspace, SDB_MERGE_APPEND, slice_of(&key, 1),
                                           slice_of(suffix, sizeof suffix))
                               : put_version(txn, keyspace, key, sim_scale(1000, VALUE_MAX));
    }
    return status;
}

static void write_values(struct client *client, sdb_keyspace *keyspace)
{
    if (!SUCCEEDS(client,
                  sdb_txn_run(client->db, SDB_TXN_WRITE, change_some, keyspace, RETRY_MS)))
        return;
    sim_count("commits of compressible values");
}

/* `bytes` are those of the value from `offset` on. */
static void check_range(const struct client *client, const uint8_t *head, size_t offset,
                        sdb_slice bytes)
{
    const uint32_t version = get_u32(head), size = get_u32(head + 4);

    for (size_t at = offset; at < offset + bytes.size; at++) {
        const uint8_t wanted = at < HEAD_BYTES ? head[at]
                               : at < size     ? compressible_byte(version, at) : APPENDED;

        if (((const uint8_t *)bytes.data)[at - offset] != wanted)
            sim_fail("%s: byte %zu of compressed value %" PRIu32 " is wrong", client->name, at,
                     version);
    }
}

/* Reads a range, and later the whole value, which may be an old version by then. */
static void read_value(struct client *client, sdb_txn *txn, sdb_keyspace *keyspace)
{
    const uint8_t number = (uint8_t)sim_below(KEYS);
    const sdb_slice key = slice_of(&number, 1);
    uint8_t head[HEAD_BYTES];
    struct large_value large;
    sdb_slice bytes;

    if (!SUCCEEDS(client, sdb__get_part(txn, keyspace, key, 0, HEAD_BYTES, &bytes, &large))) return;
    memcpy(head, bytes.data, sizeof head);
    const uint64_t size = large.size ? large.size : bytes.size;
    const size_t offset = large.size ? sim_below(large.size) : 0;

    if (!SUCCEEDS(client, sdb__get_part(txn, keyspace, key, offset, sim_scale(1, VALUE_MAX), &bytes,
                                        &large)))
        return;
    if ((large.size ? large.size : bytes.size) != size)
        sim_fail("%s: compressed value %" PRIu32 " changed its size", client->name, get_u32(head));
    /* Any read may give the whole value, even if the one before it gave a part. */
    check_range(client, head, large.size ? offset : 0, bytes);
    client_sleep(client, sim_scale(SIM_MS, SIM_SECOND));
    if (!SUCCEEDS(client, sdb_get(txn, keyspace, key, &bytes))) return;
    if (bytes.size < get_u32(head + 4))
        sim_fail("%s: compressed value %" PRIu32 " is cut short", client->name, get_u32(head));
    check_range(client, head, 0, bytes);
}

static void use_compressed_values(struct worker *worker)
{
    struct client *client = worker->client;
    sdb_keyspace *keyspace = find_keyspace(client, "compressed");
    sdb_txn *txn;

    if (keyspace && sim_one_in(2) && !client->is_readonly && !client->reading_ns) {
        write_values(client, keyspace);
    } else if (keyspace && SUCCEEDS(client, sdb_txn_begin(client->db, SDB_TXN_READ, &txn))) {
        read_value(client, txn, keyspace);
        sdb_txn_abort(txn);
    }
    client_sleep(client, sim_scale(SIM_MS, SIM_SECOND));
}

/* The first values are small, so that the file gets its feature during the run. */
static void *create_compressed_values(struct client *client)
{
    sdb_keyspace_options options = SDB_KEYSPACE_OPTIONS_INIT;
    sdb_keyspace *keyspace;

    options.compression = sim_flag("zstd", 50) ? SDB_COMPRESSION_ZSTD : SDB_COMPRESSION_LZ4;
    if (keyspace_is_lsm("compressed")) options.engine = SDB_ENGINE_LSM;
    REQUIRE(sdb_keyspace_make(client->db, "compressed", &options, &keyspace));
    for (unsigned key = 0; key < KEYS; key++)
        REQUIRE(put_version(NULL, keyspace, (uint8_t)key, HEAD_BYTES));
    return world;
}

static bool compressors_are_chosen(void)
{
    return sim_flag("compressed_values", 25);
}

const struct activity value_compressors = {
    "value_compressors", 1, 2, .is_chosen = compressors_are_chosen,
    .create = create_compressed_values, .step = use_compressed_values};
