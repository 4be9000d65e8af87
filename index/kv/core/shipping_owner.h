/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shipping_owner.h: deposing an owner that ships its log (log_shipper.h).
 *
 * While its handle stays open, later owners archive their logs in the shipper's folder. When it
 * continues, the shipper takes the file back with a new engine and ships those logs.
 */
#ifndef SDB_INDEX_KV_CORE_SHIPPING_OWNER_H
#define SDB_INDEX_KV_CORE_SHIPPING_OWNER_H

#include "index/kv/core/database.h"
#include "index/kv/core/log_shipper.h"

#define SHIPPER_FOLDER_SUFFIX "-archive"

/* Lets guests depose `engine`, which is `handle` or has taken its place. Once for each engine. */
void sdb__shipping_begin(sdb_db *handle, sdb_db *engine);
/* Later owners archive nothing. */
void sdb__shipping_end(sdb_db *handle);
/*
 * Deposes the present owner of the file of a deposed handle, and opens an engine with the same
 * options and shipper. SDB_BUSY if that owner is inside a call for a long time.
 */
SDB_MUST_USE sdb_status sdb__shipping_reclaim(sdb_db *handle, sdb_db **out_engine);

#endif
