/* SPDX-License-Identifier: Apache-2.0 */
/* func_id.c: uuid() is a UUID by chance (version 4), uuid7() one that rises with time. */
#include <sdb/id.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/schema/connection.h"

static sdb_status make(const struct call *call, void (*fn)(sdb_ids *ids, sdb_id *out),
                       struct value *out)
{
    struct sdb_sql *sql = call->run->sql;
    char *text = sdb__arena_alloc(call->arena, SDB_UUID_TEXT);
    sdb_id id;

    if (!text) return SDB_NOMEM;
    if (!sql->ids) TRY(sdb_ids_new(sql->allocator, 0, &sql->ids));
    fn(sql->ids, &id);
    sdb_uuid_text(&id, text);
    *out = value_text(text, SDB_UUID_TEXT - 1);
    return SDB_OK;
}

static sdb_status f_uuid(const struct call *call, const struct value *const *args, unsigned count,
                         struct value *out)
{
    (void)args;
    (void)count;
    return make(call, sdb_uuid4_make, out);
}

static sdb_status f_uuid7(const struct call *call, const struct value *const *args, unsigned count,
                          struct value *out)
{
    (void)args;
    (void)count;
    return make(call, sdb_uuid7_make, out);
}

const struct function sdb__functions_id[] = {
    {.name = "uuid", 0, 0, IMPURE, f_uuid},
    {.name = "uuid7", 0, 0, IMPURE, f_uuid7, .needs = NEEDS_CONNECTION},
    {.name = NULL},
};
