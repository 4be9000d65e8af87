/* SPDX-License-Identifier: Apache-2.0 */
/* scheduler_lock.h: reaches into the scheduler's private state. */
#ifndef SDB_TESTS_SERVICES_SERVER_SCHEDULER_LOCK_H
#define SDB_TESTS_SERVICES_SERVER_SCHEDULER_LOCK_H

#include <pthread.h>
#include <sdb/server.h>

/* The lock that a worker holds while it looks for a due job. */
pthread_mutex_t *scheduler_lock(const sdb_server *server);

#endif
