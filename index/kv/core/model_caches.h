/* SPDX-License-Identifier: Apache-2.0 */
/*
 * model_caches.h: the two caches that the data models of a database share (index/model/model.h).
 * Their sizes follow sdb__cache_bytes. Any thread may call these functions.
 */
#ifndef SDB_INDEX_KV_CORE_MODEL_CACHES_H
#define SDB_INDEX_KV_CORE_MODEL_CACHES_H

#include <sdb/cache.h>
#include <sdb/db.h>

enum model_cache { MODEL_CACHE_DECODED, MODEL_CACHE_SEGMENTS, MODEL_CACHES };

/* Creates the cache at its first use. It lasts until sdb_close. */
SDB_MUST_USE sdb_status sdb__model_caches_open(sdb_db *db, enum model_cache which,
                                               sdb_cache **out_cache);
/* The sum of the limits of those that exist. */
uint64_t sdb__model_caches_bytes(sdb_db *db);
/* Call it after sdb__cache_bytes has changed. */
void sdb__model_caches_resize(sdb_db *db);
/* Evicts all values that are not pinned. */
void sdb__model_caches_release(sdb_db *db);

#endif
