/* SPDX-License-Identifier: Apache-2.0 */
/* lock_wait.h: holds expiry while a writer waits for the write lock, since it may renew a lease. */
#ifndef SDB_INDEX_KV_CORE_LOCK_WAIT_H
#define SDB_INDEX_KV_CORE_LOCK_WAIT_H

#include <sdb/kv.h>

#include "index/kv/core/expiry_clock.h"

/* See sdb__expiry_lock_wait_begin. One hold must span all the waits of one write. */
void sdb__lock_wait_begin(sdb_db *db, struct expiry_hold *hold);
void sdb__lock_wait_end(sdb_db *db, struct expiry_hold *hold, bool is_refused);

#endif
