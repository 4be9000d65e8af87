/* SPDX-License-Identifier: Apache-2.0 */
/* whole_text.h: the standard dialect's text functions, which also read what follows a NUL. */
#ifndef SDB_SQL_FUNC_WHOLE_TEXT_H
#define SDB_SQL_FUNC_WHOLE_TEXT_H

#include "sql-lite-frontend/expr/function.h"

/* That variant of a function that is called with `count` arguments, or else `function` itself. */
const struct function *sdb__function_of_whole_text(const struct function *function, unsigned count);
bool sdb__function_reads_whole_text(const struct function *function);

#endif
