/* SPDX-License-Identifier: Apache-2.0 */
/* method_list.c: the built-in access methods. */
#include "sql-lite-frontend/method/method.h"

const struct method *const sdb__methods_builtin[] = {
    NULL
};
