/* SPDX-License-Identifier: Apache-2.0 */
/* background_error.h: reports failed background work to a handle's listeners. */
#ifndef SDB_INDEX_KV_CORE_BACKGROUND_ERROR_H
#define SDB_INDEX_KV_CORE_BACKGROUND_ERROR_H

#include <sdb/monitor.h>

/* Notes a job's result, also a success, and returns it. The message is that of sdb_errmsg(). */
sdb_status sdb__background_result(sdb_db *db, sdb_background_job job, sdb_status status);

/* The program's handle: `db`, or the guest that has opened it as its engine (share/share_api.c). */
sdb_db *sdb__share_public_handle(sdb_db *db);

#endif
