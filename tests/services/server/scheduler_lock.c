/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/services/server/scheduler_lock.h"

#include "services/core/server_parts.h"
#include "services/messaging/scheduler/http/scheduler_service.h"

pthread_mutex_t *scheduler_lock(const sdb_server *server)
{
    const struct running_service *jobs = server->parts->services;

    while (strcmp(jobs->service->name, "jobs") != 0) jobs++;
    return &((struct scheduler *)jobs->state)->lock;
}
