/* SPDX-License-Identifier: Apache-2.0 */
/*
 * latest_commit.h: the commit at which guests may begin without asking (share/host_latest.c).
 * These calls are for a handle with a host, under commit_lock.
 */
#ifndef SDB_INDEX_KV_CORE_LATEST_COMMIT_H
#define SDB_INDEX_KV_CORE_LATEST_COMMIT_H

#include "index/kv/core/database.h"

/* Before a commit decides whether to leave versions. If this is true, the next must follow. */
bool sdb__latest_withdraw(struct host *host, const struct write_set *w);
/* After the commit has become visible, or has failed. */
void sdb__latest_announce(struct host *host);
/* Before commits that do not make these two calls. */
void sdb__latest_disable(struct host *host);

#endif
