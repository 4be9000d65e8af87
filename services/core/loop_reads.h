/* SPDX-License-Identifier: Apache-2.0 */
/* TEMPORARY: no-op stand-ins, until every user is converted. Do not use. */
#ifndef SDB_SERVICES_CORE_LOOP_READS_H
#define SDB_SERVICES_CORE_LOOP_READS_H
#include "services/core/service.h"
#include "index/kv/read/loop_read.h"
enum { READS_RETRY_MS = 2 };
enum reads_outcome { READS_DONE, READS_NEED_DISK, READS_NEED_COMMIT, READS_TOO_LONG };
#define SHIM static inline __attribute__((unused))
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-parameter"
SHIM void sdb__reads_try(sdb_server *s, const void *o) {}
SHIM bool sdb__reads_are_void(void) { return false; }
SHIM bool sdb__reads_postpone(sdb_server *s, void (*r)(void *), void *c) { return false; }
SHIM bool sdb__reads_postpone_timer(sdb_server *s, struct net_timer *t) { return false; }
SHIM void sdb__reads_finish(sdb_server *s) {}
SHIM void sdb__reads_begin(sdb_server *s, unsigned m) {}
SHIM void sdb__reads_resume(sdb_server *s, const void *c) {}
SHIM void sdb__reads_allow(sdb_server *s, unsigned m) {}
SHIM enum reads_outcome sdb__reads_end(sdb_server *s) { return READS_DONE; }
SHIM bool sdb__reads_await_process(const sdb_server *s) { return false; }
SHIM void sdb__reads_count_postponed(sdb_server *s) {}
SHIM sdb_status sdb__reads_retry(sdb_server *s, void (*r)(void *), void *c) { return SDB_NOMEM; }
#include "services/core/auth.h"
#include "services/core/token_store.h"
#include <stdio.h>
SHIM bool sdb__auth_may_lag(sdb_server *s, const char *t, size_t n) { return false; }
SHIM bool sdb__auth_knows(sdb_server *s, uint64_t id) { return true; }
#pragma GCC diagnostic pop
#endif
