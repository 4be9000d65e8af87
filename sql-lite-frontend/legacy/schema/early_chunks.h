/* SPDX-License-Identifier: Apache-2.0 */
/*
 * early_chunks.h: chunk keyspaces that exist before the file has FEATURE_SQL_CHUNKS.
 *
 * The bit is stored only when a chunk commits, so the first transaction needs an *early* keyspace.
 * Release 0.5.0 would fill that without setting the bit, and 0.4.0 would then misread the file.
 *
 * So only its creator uses an early keyspace, and *settles* it at its end: unless the bit has been
 * stored, the keyspace is dropped. If it has chunks or cannot be dropped, the bit is stored. After
 * a crash, the first writer to open the file does that. Other transactions keep their values in the
 * row until the file has the bit. So do all in a replicated database, whose leader can change.
 */
#ifndef SDB_SQL_LEGACY_SCHEMA_EARLY_CHUNKS_H
#define SDB_SQL_LEGACY_SCHEMA_EARLY_CHUNKS_H

#include <sdb/kv.h>
#include <stdbool.h>

/* Whether a transaction with the bit pending may store chunks. It may create the keyspace. */
SDB_MUST_USE sdb_status sdb__early_chunks_allow(sdb_txn *txn, const sdb_keyspace *rows,
                                                bool *out_is_allowed);
/* Settles those from before `mark` (sdb__keyspaces_mark), which no transaction may be using. */
SDB_MUST_USE sdb_status sdb__early_chunks_sweep(sdb_db *db, uint32_t mark);

#endif
