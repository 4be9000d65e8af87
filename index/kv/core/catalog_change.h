/* SPDX-License-Identifier: Apache-2.0 */
/*
 * catalog_change.h: how a transaction creates and drops keyspaces (sdb/txn.h).
 *
 * It records each change in its write set, as a put on the pseudo keyspace CATALOG_REQUESTS, and
 * writes to a new keyspace under a *provisional* id above that one. So savepoints, spilling and a
 * guest's commit need nothing new. The owner translates the write set before it runs the commit
 * pipeline (txn/catalog_commit.c), and neither requests nor provisional ids reach the log.
 *
 * A request's key is its kind u8 and a keyspace id u32. The value of a drop is empty. That of a
 * create is the packing u32, the time to live u64, and the name.
 */
#ifndef SDB_INDEX_KV_CORE_CATALOG_CHANGE_H
#define SDB_INDEX_KV_CORE_CATALOG_CHANGE_H

#include "engine/base/status.h"
#include "index/kv/core/database.h"

enum { CATALOG_REQUESTS = 0x7fff0000 };
/* A guard on this pseudo keyspace has a name as its key, and conflicts with its creation. */
enum { CATALOG_NAME_GUARDS = CATALOG_REQUESTS | 0xffff };
enum { CATALOG_CREATE = 'c', CATALOG_DROP = 'd' };
enum { CATALOG_REQUEST_KEY = 5, CATALOG_CREATE_HEAD = 12 };

/* True for CATALOG_REQUESTS too. */
static inline bool id_is_provisional(uint32_t id)
{
    return id >> 16 == CATALOG_REQUESTS >> 16;
}

/* False if the set has never had a request, not even one that was rolled back. */
static inline bool writes_change_catalog(const struct write_set *w)
{
    return (w->id_ones & CATALOG_REQUESTS) == CATALOG_REQUESTS;
}

/* Whether the name is one of those that SQL and the services use. */
static inline bool keyspace_name_is_reserved(const char *name)
{
    return strncmp(name, "sdb/", 4) == 0 || strncmp(name, "sql/", 4) == 0;
}

/* `reason` completes "... because ". */
static inline sdb_status catalog_refuse(const char *reason)
{
    return FAIL(SDB_INVALID, "this transaction cannot create, drop or rename the keyspace, because "
                "%s; sdb_keyspace_make and sdb_keyspace_drop commit on their own", reason);
}

/* ---- core/keyspace_names.c ---- */
SDB_MUST_USE sdb_status sdb__keyspace_check_name(const char *name);
/* The time to live in options that have been validated, and may be NULL. */
uint64_t sdb__keyspace_options_ttl(const sdb_keyspace_options *options);
/* Takes the id for a new keyspace. It is wasted if the commit fails. */
SDB_MUST_USE sdb_status sdb__keyspace_take_id(sdb_db *db, uint32_t *out_id);

/* ---- txn/txn_keyspaces.c ---- */
/* SDB_OK if the transaction has created the keyspace, SDB_NOTFOUND if dropped, or else SDB_END. */
SDB_MUST_USE sdb_status sdb__txn_keyspace_state(const sdb_txn *txn, const sdb_keyspace *keyspace);
/* Evaluates a merge into a provisional keyspace, and puts the result. `value` is as in OP_MERGE. */
SDB_MUST_USE sdb_status sdb__txn_merge_provisional(sdb_txn *txn, sdb_keyspace *keyspace,
                                                   sdb_slice key, struct bytes value);

/* ---- txn/catalog_commit.c ---- */
/* SDB_INVALID unless a transaction may create or drop a keyspace of this name. */
SDB_MUST_USE sdb_status sdb__catalog_allow_name(sdb_db *db, const char *name);
/*
 * Fills the empty set `catalog` from the requests in the settled set `writes`. It then replaces
 * `writes` with a settled set that has real ids, and nothing for dropped keyspaces.
 */
SDB_MUST_USE sdb_status sdb__catalog_translate(sdb_db *db, struct write_set *writes,
                                               struct write_set *catalog);
/* Checks that set against the commits since the snapshot. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__catalog_validate(sdb_db *db, const struct write_set *catalog,
                                              const struct snapshot *snapshot);

#endif
