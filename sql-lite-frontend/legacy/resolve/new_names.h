/* SPDX-License-Identifier: Apache-2.0 */
/* new_names.h: built-in functions with a name that an older program used for its own. */
#ifndef SDB_SQL_LEGACY_RESOLVE_NEW_NAMES_H
#define SDB_SQL_LEGACY_RESOLVE_NEW_NAMES_H

#include "sql-lite-frontend/resolve/resolve.h"

/* Fails the resolver if stored results of the call `x` came from a program's function. */
void sdb__new_names_check(struct resolver *r, const struct expr *x);

#endif
