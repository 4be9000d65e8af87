/* SPDX-License-Identifier: Apache-2.0 */
/* unknown_function.h: the error for a call that no function matches, with a suggestion. */
#ifndef SDB_SQL_RESOLVE_UNKNOWN_FUNCTION_H
#define SDB_SQL_RESOLVE_UNKNOWN_FUNCTION_H

#include "sql-lite-frontend/resolve/resolve.h"

/* `name_exists`: only the number of arguments is wrong. */
void sdb__fail_unknown_function(struct resolver *r, const struct expr *call, bool name_exists);
/* The same for a call in FROM. */
void sdb__fail_unknown_table_function(struct parse *p, const struct source *source);
/* Fails if an unknown table is pragma_NAME, where NAME is a removed setting. */
void sdb__refuse_removed_pragma_table(struct parse *p, const struct source *source);

#endif
