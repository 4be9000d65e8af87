/* SPDX-License-Identifier: Apache-2.0 */
/* rekey.h: sdb_rekey on a given backend, and what follows from a change of passphrase. */
#ifndef SDB_INDEX_KV_EXTRAS_REKEY_H
#define SDB_INDEX_KV_EXTRAS_REKEY_H

#include <sdb/encryption.h>

#include "engine/io/io.h"

/* If `io` is NULL, the backend is chosen as in sdb_open. */
SDB_MUST_USE sdb_status sdb__rekey(struct io *io, const char *path, const sdb_options *options,
                                   const sdb_encryption_key *new_key, unsigned flags,
                                   sdb_progress_fn progress, void *context);

/*
 * SDB_WRONG_KEY unless data with this key header, which is NULL for plain data, was written under
 * the database's current passphrase or raw key. It may run Argon2id.
 */
SDB_MUST_USE sdb_status sdb__rekey_check_header(const sdb_db *db, const uint8_t *header);

/*
 * Gives the closed file of a shard the passphrase of its main database, whose data key it shares.
 * Does nothing if it has that already, or does not exist.
 */
SDB_MUST_USE sdb_status sdb__rekey_shard(const sdb_db *main_db, const char *path);
/* Whether an open shard needs that, as after a crash in sdb_rekey. */
bool sdb__rekey_is_pending(const sdb_db *main_db, const sdb_db *shard);

#endif
