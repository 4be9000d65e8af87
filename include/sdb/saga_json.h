/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/saga_json.h: sagas in the JSON of the HTTP routes (docs/messaging/sagas.md). It is part of
 * libsdb-server, and needs only a database handle. Any thread may call these functions.
 */
#ifndef SDB_SAGA_JSON_H
#define SDB_SAGA_JSON_H

#include <sdb/saga.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Like sdb_saga_define, for a type whose steps are HTTP calls. */
SDB_API SDB_MUST_USE sdb_status sdb_saga_define_json(sdb_db *db, sdb_txn *txn, const char *type,
                                                     sdb_slice json);

/* Calls `fn` once with the saga as a JSON object, and returns its status, or SDB_NOMEM. */
SDB_API SDB_MUST_USE sdb_status sdb_saga_to_json(const sdb_saga_info *saga,
                                                 sdb_status (*fn)(void *context, sdb_slice json),
                                                 void *context);

/* SDB_OK if `data` is empty or one JSON value, as the routes require; otherwise SDB_INVALID. */
SDB_API SDB_MUST_USE sdb_status sdb_saga_check_json(sdb_slice data);

#ifdef __cplusplus
}
#endif
#endif
