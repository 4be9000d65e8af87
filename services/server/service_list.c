/* SPDX-License-Identifier: Apache-2.0 */
/* service_list.c: the services of `sdb serve`, and the public functions that need the list. */
#include <feature_lists.h>

#include "engine/base/status.h"
#include "services/core/parser_process.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"

#define DECLARE_SERVICE(name) extern const struct service sdb__service_##name;
#define LIST_SERVICE(name) &sdb__service_##name,

SERVICE_FEATURES(DECLARE_SERVICE)

/* Services start in this order and stop in reverse. Routes are matched in this order too. */
static const struct service *const services[] = {SERVICE_FEATURES(LIST_SERVICE) NULL};

sdb_status sdb_server_config_new(sdb_server_config **out_config)
{
    if (!out_config) return FAIL(SDB_INVALID, "sdb_server_config_new: out_config is NULL");
    return sdb__config_new(&sdb__mem_default, services, out_config);
}

sdb_status sdb_server_open(sdb_db *db, const sdb_server_options *options, sdb_server **out_server)
{
    return sdb__server_open(db, options, services, out_server);
}

/* Each is linked if its service is in the list above. */
extern const struct isolated_parser sdb__parser_html __attribute__((weak));
extern const struct isolated_parser sdb__parser_image __attribute__((weak));

sdb_status sdb_server_run_parser(void)
{
    const struct isolated_parser *const parsers[] = {&sdb__parser_html, &sdb__parser_image};

    return sdb__parser_serve(parsers, sizeof parsers / sizeof(void *));
}
