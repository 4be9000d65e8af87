/* SPDX-License-Identifier: Apache-2.0 */
/*
 * content_features.h: the file features (engine/pager/superblock.h) that say how to read the keys
 * and values of a database. A logical copy, such as a dump, carries them from file to file.
 */
#ifndef SDB_INDEX_KV_DB_CONTENT_FEATURES_H
#define SDB_INDEX_KV_DB_CONTENT_FEATURES_H

#include <sdb/db.h>

/* Includes the features of every commit that a transaction which has already begun can see. */
SDB_MUST_USE sdb_status sdb__db_content_features(sdb_db *db, uint32_t *out_features);
/* Gives them to a new copy. */
SDB_MUST_USE sdb_status sdb__db_inherit_features(sdb_db *copy, sdb_db *source);

#endif
