/* SPDX-License-Identifier: Apache-2.0 */
/* registered.h: a program's module (sdb/module.h) as an access method (method.h). */
#ifndef SDB_SQL_MODULE_REGISTERED_H
#define SDB_SQL_MODULE_REGISTERED_H

#include <sdb/module.h>

#include "sql-lite-frontend/exec/own.h"
#include "sql-lite-frontend/method/method.h"

struct registered {
    struct method method; /* first, so that an instance's method is also its module */
    sdb_module module;
    struct own_function function; /* the name and context that an sdb_call reports */
    const sdb_allocator *allocator;
    char name[];
};

static inline const struct registered *registered_of(const struct instance *instance)
{
    return (const struct registered *)instance->method;
}

/* The context of a callback. Text that it returns or converts is allocated in `arena`. */
static inline struct call module_call(const struct instance *instance, struct run *run,
                                      struct arena *arena)
{
    return (struct call){.run = run, .arena = arena,
                         .function = &registered_of(instance)->function.function};
}

/* Checks the result of a callback: a status that is neither SDB_OK nor an error becomes one. */
sdb_status sdb__module_result(const struct instance *instance, const char *callback,
                              sdb_status status);

/* The read side of struct method (module_scan.c). */
sdb_status sdb__module_plan(struct instance *instance, struct method_path *path);
sdb_status sdb__module_start(struct instance *instance, const struct method_scan *scan,
                             void **cursor);
sdb_status sdb__module_next(void *cursor, struct method_batch *batch);
void sdb__module_close_cursor(void *cursor);

#endif
