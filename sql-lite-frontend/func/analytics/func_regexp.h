/* SPDX-License-Identifier: Apache-2.0 */
/* func_regexp.h: regexp_matches, which also serves the REGEXP operator of the sdb program. */
#ifndef SDB_SQL_FUNC_ANALYTICS_FUNC_REGEXP_H
#define SDB_SQL_FUNC_ANALYTICS_FUNC_REGEXP_H

#include "sql-lite-frontend/expr/function.h"

/* The arguments are the text, the pattern and optionally the options. *out starts as NULL. */
SDB_MUST_USE sdb_status sdb__regexp_matches(const struct call *call,
                                            const struct value *const *args, unsigned count,
                                            struct value *out);

#endif
