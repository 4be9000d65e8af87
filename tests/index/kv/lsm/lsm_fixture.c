/* SPDX-License-Identifier: Apache-2.0 */
/* lsm_fixture.c */
#include "tests/index/kv/lsm/lsm_fixture.h"

struct io *io;
sdb_options options;
sdb_db *db;
sdb_keyspace *space;

void lsm_begin(sdb_engine engine)
{
    io = kv_disk(1);
    options = kv_options(4096);
    options.lsm_memory_bytes = 16 * KIB;
    options.cache_bytes = 4 * MIB;
    db = kv_open(io, &options);
    space = kv_make(db, "space", (int)engine);
}

void lsm_reopen(void)
{
    db = kv_reopen(io, &options, db);
    space = kv_keyspace(db, "space");
}

void lsm_lose_power(void)
{
    db = kv_lose_power(io, &options, db);
    space = kv_keyspace(db, "space");
}

void lsm_end(void)
{
    kv_check_sound(db);
    OK(sdb_close(db));
    kv_check_file_sound(io);
    sdb__io_free(io);
}
