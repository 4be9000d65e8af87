/* SPDX-License-Identifier: Apache-2.0 */
/* service_list.c: the services of `sdb serve`, and the public functions that need the list. */
#include "engine/base/status.h"
#include "services/console/console.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"
#include "services/live/live.h"
#include "services/resp/resp.h"
#include "services/rest/rest.h"

/* Services start in this order and stop in reverse. Routes are matched in this order too. */
static const struct service *const services[] = {
    &sdb__service_kv,
    &sdb__service_query,
    &sdb__service_docs,
    &sdb__service_series,
    &sdb__service_system,
    &sdb__service_live,
    &sdb__service_resp,
    &sdb__service_console,
    NULL,
};

sdb_status sdb_server_config_new(sdb_server_config **out_config)
{
    if (!out_config) return FAIL(SDB_INVALID, "sdb_server_config_new: out_config is NULL");
    return sdb__config_new(&sdb__mem_default, services, out_config);
}

sdb_status sdb_server_open(sdb_db *db, const sdb_server_options *options, sdb_server **out_server)
{
    return sdb__server_open(db, options, services, out_server);
}
