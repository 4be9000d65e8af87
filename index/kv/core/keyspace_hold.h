/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keyspace_hold.h: reference counts on keyspace handles.
 *
 * A dropped keyspace is retired (keyspace_retire.h) once nothing can use it. Each of these keeps
 * that from happening:
 *   - a hold;
 *   - a snapshot that is older than the drop;
 *   - keyspace_lock, or commit_lock in an owner.
 *
 * A *borrowed* handle stays valid until the database closes, as sdb/kv.h promises, and reports that
 * it was dropped. Lookups that are not declared here borrow, unless they say otherwise. Only
 * SQL's keyspaces and large-value trees begin unborrowed, and are freed when they are retired.
 *
 * Any thread may call these functions. Holds must be released before the database closes.
 */
#ifndef SDB_INDEX_KV_CORE_KEYSPACE_HOLD_H
#define SDB_INDEX_KV_CORE_KEYSPACE_HOLD_H

#include <sdb/kv.h>
#include <stdbool.h>

/* These three need a handle that is valid already. Releasing NULL does nothing. */
void sdb__keyspace_hold(sdb_keyspace *keyspace);
void sdb__keyspace_release(sdb_keyspace *keyspace);
void sdb__keyspace_borrow(sdb_keyspace *keyspace);

/* Takes a hold, or returns SDB_NOTFOUND if the keyspace has been dropped. */
SDB_MUST_USE sdb_status sdb__keyspace_hold_alive(sdb_keyspace *keyspace);

/*
 * Iterates in the order of ids, dropped keyspaces included. Releases `previous` (NULL at first),
 * and returns the next keyspace with a hold, or NULL. `filter` may be NULL, and runs under
 * keyspace_lock. A loop that ends early must release its last keyspace.
 */
sdb_keyspace *sdb__keyspace_hold_next(sdb_db *db, sdb_keyspace *previous,
                                      bool (*filter)(const sdb_keyspace *keyspace));

/* ---- keyspace_names.c: the lookups of the same names, with a hold on the result ------------- */

SDB_MUST_USE sdb_status sdb__keyspace_open_held(sdb_db *db, const char *name, unsigned flags,
                                                sdb_keyspace **out_keyspace);
SDB_MUST_USE sdb_status sdb__keyspace_create_held(sdb_db *db, const char *name, uint32_t packing,
                                                  uint64_t ttl_ms, sdb_durability durability,
                                                  sdb_keyspace **out_keyspace);
SDB_MUST_USE sdb_status sdb__keyspace_make_held(sdb_db *db, const char *name,
                                                const sdb_keyspace_options *options,
                                                sdb_durability durability,
                                                sdb_keyspace **out_keyspace);
SDB_MUST_USE sdb_status sdb__keyspace_seen_held(const sdb_txn *txn, const char *name,
                                                sdb_keyspace **out_keyspace);
SDB_MUST_USE sdb_status sdb__keyspace_companion_held(const sdb_keyspace *first, const char *name,
                                                     sdb_keyspace **out_keyspace);

/* ---- lists of holds, for one thread --------------------------------------------------------- */

struct keyspace_holds {
    sdb_keyspace **items;
    size_t count, capacity;
};

/* Takes over a hold. If that fails, the hold is released. */
SDB_MUST_USE sdb_status sdb__keyspace_holds_add(struct keyspace_holds *holds,
                                                const sdb_allocator *allocator,
                                                sdb_keyspace *keyspace);
/* Releases the holds in one database. With `borrows`, their handles stay valid until it closes. */
void sdb__keyspace_holds_end(struct keyspace_holds *holds, const sdb_db *db, bool borrows);
/* Releases all holds, and frees the list. */
void sdb__keyspace_holds_done(struct keyspace_holds *holds, const sdb_allocator *allocator);

#endif
