/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_share.c: arbitrary requests to the owner of a database in memory.
 *
 * The first byte says whether the session may write. Each request follows a byte with its size. No
 * request may harm the handle, and a session that only reads may not change anything.
 */
#include <stdlib.h>

#include "index/kv/share/share_host.h"

#define REQUIRE(holds) ((holds) ? (void)0 : abort())

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool has_gone(struct caller *caller)
{
    (void)caller;
    return false;
}

static sdb_status confirm(struct caller *caller, bool prepares)
{
    (void)caller;
    return prepares ? SDB_CANCELLED : SDB_OK;
}

static sdb_db *open_filled(void)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_keyspace_options lsm = SDB_KEYSPACE_OPTIONS_INIT;
    sdb_keyspace *keyspaces[2];
    sdb_db *db;

    options.flags = SDB_OPEN_NO_THREADS;
    options.cache_bytes = 1 << 20;
    lsm.engine = SDB_ENGINE_LSM;
    REQUIRE(sdb_open(":memory:", &options, &db) == SDB_OK);
    REQUIRE(sdb_keyspace_make(db, "tree", NULL, &keyspaces[0]) == SDB_OK);
    REQUIRE(sdb_keyspace_make(db, "lsm", &lsm, &keyspaces[1]) == SDB_OK);
    for (const char *key = "abcdef"; *key; key++)
        REQUIRE(sdb_put(NULL, keyspaces[*key % 2], (sdb_slice){key, 1}, (sdb_slice){"v", 1}) ==
                SDB_OK);
    return db;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct wire_out reply = {.allocator = &sdb__mem_default};
    struct caller caller = {.has_gone = has_gone, .confirm = confirm};
    const bool may_write = size && data[0] % 2;
    sdb_db *db = open_filled();
    const uint64_t commit = sdb__snapshot_visible(db);
    struct session *session;

    REQUIRE(sdb__host_new(db, &db->host) == SDB_OK);
    sdb__share_ready(db);
    session = sdb__session_new(db->host, may_write);
    REQUIRE(session);
    session->slot = may_write;
    for (size_t at = 1; at < size && data[at] < size - at; at += 1u + data[at]) {
        REQUIRE(sdb__host_serve(session, &caller, (struct bytes){data + at + 1, data[at]}, &reply));
        REQUIRE(reply.buffer.size >= REPLY_HEAD);
    }
    sdb__session_end(session);
    sdb__buffer_done(reply.allocator, &reply.buffer);
    REQUIRE(may_write || sdb__snapshot_visible(db) == commit);
    REQUIRE(sdb_check(db, NULL, NULL, NULL, NULL) == SDB_OK);
    REQUIRE(sdb_close(db) == SDB_OK);
    return 0;
}
