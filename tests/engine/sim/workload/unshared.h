/* SPDX-License-Identifier: Apache-2.0 */
/* unshared.h: a look inside a handle, apart from the workload, whose names clash with its. */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_UNSHARED_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_UNSHARED_H

#include <sdb/db.h>
#include <stdbool.h>

/* True if a handle that has just been opened wanted to share its file, and could not. */
bool has_opened_unshared(const sdb_db *db);

#endif
