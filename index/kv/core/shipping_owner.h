/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shipping_owner.h: deposing an owner that ships its log (log_shipper.h).
 *
 * While its handle stays open, later owners archive their logs in the shipper's folder. When it
 * continues, the shipper takes the file back with a new engine and ships those logs.
 *
 * Of the handles that have a shipper, one is elected. The others are standbys, for which owners
 * keep their logs in the same way. A standby that is elected takes the file as a deposed one does.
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

/* Makes the handle the file's only shipper, until it is closed. SDB_END: another one is. */
SDB_MUST_USE sdb_status sdb__shipping_elect(sdb_db *handle);
/* Makes owners keep their logs, until the handle is closed. */
SDB_MUST_USE sdb_status sdb__shipping_stand_by(sdb_db *handle);
/* Whether another handle has done that. */
bool sdb__shipping_has_standby(sdb_db *handle);
/* Whether another handle ships the log of this owner, or stands by to do so. */
bool sdb__shipping_is_elsewhere(const sdb_db *owner);
/* A standby's request for an upload, which lasts until it is withdrawn. */
void sdb__shipping_ask_to_hurry(sdb_db *handle, bool asks);
bool sdb__shipping_must_hurry(sdb_db *handle);
/* A number by which other handles can tell that this one is open; 0 if it is not shared. */
uint64_t sdb__shipping_id(sdb_db *handle);
bool sdb__shipping_is_open(sdb_db *handle, uint64_t id);

#endif
