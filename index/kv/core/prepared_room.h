/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prepared_room.h: the disk space that is promised to the last phases of prepared transactions.
 *
 * It is not stored, because it changes with the trees, and the records tell it after a restart too.
 * All calls are made under commit_lock. The implementation is prepared/prepared_room.c.
 */
#ifndef SDB_INDEX_KV_CORE_PREPARED_ROOM_H
#define SDB_INDEX_KV_CORE_PREPARED_ROOM_H

#include "index/kv/core/disk_room.h"

struct promised_room {
    uint64_t log_bytes, page_bytes;
};

/*
 * Upper bounds of what must stay free beside a claim. They include a transaction that its commit
 * prepares, and omit one that it finishes. The second is closer, and reads all their changes.
 */
struct promised_room sdb__prepared_room_bound(sdb_db *db, const struct room_claim *claim);
struct promised_room sdb__prepared_room_count(sdb_db *db, const struct room_claim *claim);

/* The changes of the transaction that a commit of `writes` prepares, or NULL. */
const struct write_set *sdb__prepared_changes(const sdb_db *db, const struct write_set *writes);
/* Whether a commit of `writes` is a last phase, which may use all of the disk's reserve. */
bool sdb__prepared_is_decided(const sdb_db *db, const struct write_set *writes);

#endif
