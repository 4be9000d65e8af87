/* SPDX-License-Identifier: Apache-2.0 */
/* commit_limits.h: the size from which a commit counts as large. */
#ifndef SDB_INDEX_KV_TXN_COMMIT_LIMITS_H
#define SDB_INDEX_KV_TXN_COMMIT_LIMITS_H

#include "engine/platform/tunable.h"

#define LARGE_COMMIT_OPS TUNABLE("large_commit_ops", 16384, 16)

#endif
