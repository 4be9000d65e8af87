/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mmap_size.h: how much of the file a handle maps, if SQL connections share it.
 *
 * That is the largest of options.mmap_bytes and the connections' requests. A guest's requests apply
 * to the engine that it opens when it becomes the owner. Any thread may call these functions, with
 * no lock held.
 */
#ifndef SDB_INDEX_KV_CORE_MMAP_SIZE_H
#define SDB_INDEX_KV_CORE_MMAP_SIZE_H

#include <sdb/db.h>
#include <stdatomic.h>

#include "index/kv/core/size_list.h"

struct mmap_requests {
    struct size_list sizes; /* none is 0 */
    _Atomic uint64_t largest;
};

/* Replaces one request by another; 0 stands for none. It can fail only if `before` is 0. */
SDB_MUST_USE sdb_status sdb__mmap_request(sdb_db *db, uint64_t before, uint64_t bytes);
/* What a connection with this request can count on: 0 if the file cannot be mapped. */
uint64_t sdb__mmap_granted(const sdb_db *db, uint64_t request);
/* Gives an engine that has just been opened the limit of `db`, which may be the engine itself. */
void sdb__mmap_follow(sdb_db *engine, const sdb_db *db);

#endif
