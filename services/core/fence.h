/* SPDX-License-Identifier: Apache-2.0 */
/* fence.h: the headers Sdb-Fence and Sdb-External-Fence. Any thread may call these functions. */
#ifndef SDB_SERVICES_CORE_FENCE_H
#define SDB_SERVICES_CORE_FENCE_H

#include <sdb/kv.h>

#include "engine/net/http.h"

#define LOCKS_KEYSPACE "sdb/locks"
/* Maps a holder's key to the highest external token that has written, as a little-endian u64. */
#define FENCES_KEYSPACE "sdb/fences"
#define FENCE_HEADER "sdb-fence"
#define EXTERNAL_FENCE_HEADER "sdb-external-fence"

/* True if the request has one of the headers. */
bool sdb__fence_is_requested(const struct http_request *http);

/*
 * Applies the headers to a write transaction, with the functions of sdb/fence.h. SDB_DENIED means a
 * stale token. An external token creates FENCES_KEYSPACE if needed.
 */
sdb_status sdb__fence_check_request(const struct http_request *http, sdb_txn *txn);

#endif
