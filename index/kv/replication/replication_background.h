/* SPDX-License-Identifier: Apache-2.0 */
/* replication_background.h: lets later entries pass a large commit while it is applied. */
#ifndef SDB_INDEX_KV_REPLICATION_BACKGROUND_H
#define SDB_INDEX_KV_REPLICATION_BACKGROUND_H

#include <sdb/replication.h>
#include <stdbool.h>

/*
 * From now on, sdb_replication_apply returns as soon as a large commit is logged and visible, and
 * another thread applies the rest. A failure there disables the database handle. The caller must
 * call sdb_replication_close before sdb_close. It has no effect in a database without threads.
 */
void sdb__replication_use_background(sdb_replication *replication);

/* Whether that thread is at work. Any thread may ask. */
bool sdb__replication_is_in_background(sdb_replication *replication);

#endif
