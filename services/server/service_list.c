/* SPDX-License-Identifier: Apache-2.0 */
/* service_list.c: the services of `sdb serve`, and the public functions that need the list. */
#include <feature_lists.h>

#include "engine/base/status.h"
#include "services/core/parser_process.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"

#define DECLARE_SERVICE(name) extern const struct service sdb__service_##name;
#define LIST_SERVICE(name) &sdb__service_##name,

DECLARE_SERVICE(engine_log)
SERVICE_FEATURES(DECLARE_SERVICE)

/* Services start in this order and stop in reverse. Routes are matched in this order too. */
const struct service *const sdb__services[] = {LIST_SERVICE(engine_log)
                                                   SERVICE_FEATURES(LIST_SERVICE) NULL};

sdb_status sdb_server_config_new(sdb_server_config **out_config)
{
    if (!out_config) return FAIL(SDB_INVALID, "sdb_server_config_new: out_config is NULL");
    return sdb__config_new(&sdb__mem_default, sdb__services, out_config);
}

sdb_status sdb_server_open(sdb_db *db, const sdb_server_options *options, sdb_server **out_server)
{
    return sdb__server_open(db, options, sdb__services, out_server);
}

sdb_status sdb_server_run_parser(void)
{
    enum { COUNT = sizeof sdb__services / sizeof(void *) - 1 };
    const struct isolated_parser *parsers[COUNT];

    for (size_t i = 0; i < COUNT; i++) parsers[i] = sdb__services[i]->parser;
    return sdb__parser_serve(parsers, COUNT);
}
