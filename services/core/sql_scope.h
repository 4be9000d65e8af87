/* SPDX-License-Identifier: Apache-2.0 */
/* sql_scope.h: what SQL may do with a scoped token. */
#ifndef SDB_SERVICES_CORE_SQL_SCOPE_H
#define SDB_SERVICES_CORE_SQL_SCOPE_H

#include "services/core/sql_pool.h"

/* For the authorizer. Returns the reason to refuse a kind of statement, or NULL. */
const char *sdb__sql_scope_check_action(const struct sql_connection *connection,
                                        const sdb_access *access);
/* For use_guard.check. The context is the sql_connection. */
sdb_status sdb__sql_scope_check_use(void *context, const struct sql_use *use);
/* For use_guard.withhold. */
const char *sdb__sql_scope_withhold(void *context, const char *text);

#endif
