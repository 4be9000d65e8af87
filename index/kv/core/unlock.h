/* SPDX-License-Identifier: Apache-2.0 */
/* unlock.h: gives a handle the cipher of its file. */
#ifndef SDB_INDEX_KV_CORE_UNLOCK_H
#define SDB_INDEX_KV_CORE_UNLOCK_H

#include "engine/io/cipher.h"

/*
 * Opens the file's data key with options.encryption_key, or creates one if `is_new`. That option is
 * then the cipher, which lasts as long as the file is open, and no longer the caller's key. Does
 * nothing if there is no key, or if it has been done.
 */
SDB_MUST_USE sdb_status sdb__db_unlock(sdb_db *db, bool is_new);

/* NULL if the database is not encrypted. It lasts as long as the handle. */
struct cipher *sdb__db_cipher(const sdb_db *db);

#endif
