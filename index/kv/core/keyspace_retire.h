/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keyspace_retire.h: the memory of keyspace handles, and its release after a drop.
 *
 * A dropped keyspace is *retired* when its pages have been freed and nothing uses it
 * (keyspace_hold.h). It then leaves the table of keyspaces, so that no loop visits it again, and
 * its LSM tree, its state and its data model are freed. What remains depends on who may still ask:
 *
 *   - A borrowed handle remains as a *tombstone* of about 70 bytes and its name. It keeps its state
 *     only if it has a data model, to which the program may have a pointer as well.
 *   - Of another handle only the name remains, for change streams, until the log no longer has any
 *     commit from before the drop. A name that a stream has returned remains until the close.
 *
 * A thread that uses a borrowed handle while another one drops it may read its state a moment too
 * late, and then fails with SDB_NOTFOUND. Such states are therefore reused instead of being freed.
 */
#ifndef SDB_INDEX_KV_CORE_KEYSPACE_RETIRE_H
#define SDB_INDEX_KV_CORE_KEYSPACE_RETIRE_H

#include "index/kv/core/database.h"

/* A guest does not know the log, and forgets names when its owner does (share/host_read.c). */
enum { GUEST_NAME_LSN = 1 };

struct retired_name {
    uint64_t dropped; /* the commit */
    uint64_t lsn;     /* the log has none of its changes from here on; UINT64_MAX: it is borrowed */
    uint32_t id;
    char name[];
};

/*
 * Returns a handle that is in no table, or NULL. It has room for a name of `name_room` bytes, and
 * `prefix` bytes for the caller in front of it. Under keyspace_lock.
 */
sdb_keyspace *sdb__keyspace_new(sdb_db *db, uint32_t id, struct bytes name, size_t name_room,
                                size_t prefix);
/* Frees such a handle, and the state that it may still have. */
void sdb__keyspace_free(sdb_keyspace *keyspace, size_t prefix);
/* Makes a borrowed handle a tombstone. Under keyspace_lock. */
void sdb__keyspace_recycle_state(sdb_keyspace *keyspace);

/* Notes that a dropped keyspace has no pages in this handle. An owner holds commit_lock. */
void sdb__keyspace_note_empty(sdb_keyspace *keyspace);
/*
 * Retires the keyspaces that allow it. That visits all keyspaces, so unless `is_forced` it waits
 * until enough have been dropped to pay for the visit. The caller holds neither keyspace_lock nor
 * commit_lock. What cannot be retired for lack of memory stays for the next call.
 */
void sdb__keyspaces_retire(sdb_db *db, bool is_forced);
/* Forgets the names that no change stream can need if the log begins at `first_lsn`. */
void sdb__keyspaces_forget_names(sdb_db *db, uint64_t first_lsn);
void sdb__keyspaces_retired_done(sdb_db *db);

/* The name of any keyspace that the handle has known, or "". Borrowed until the close. */
const char *sdb__keyspace_name_by_id(sdb_db *db, uint32_t id);

#endif
