/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_rows.c: functions of a program's own that stand in FROM, and give rows (sdb/function.h).
 *
 * Idea: one is called for some rows at a time, which are kept until they have been read; so it may
 *   have no end, and what it gives need not fit into memory.
 * Invariants: I1 what it was begun for is finished once, whatever becomes of the statement.
 */

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/own.h"
#include "sql-lite-frontend/schema/connection.h"

void sdb__own_take(sdb_call *call, const struct value *value)
{
    struct giving *giving = call->giving;

    if (giving->at < giving->width) {
        giving->row[giving->at++] = *value;
    } else if (call->status == SDB_OK) {
        call->status = FAIL(SDB_INVALID, "%s() returned more values than its %u columns",
                            own_of(call->call)->name, giving->width);
    }
}

sdb_status sdb_give_row(sdb_call *call)
{
    struct giving *giving = call->giving;

    if (!giving || !giving->rows)
        return FAIL(SDB_INVALID, "sdb_give_row: %s() is not a table-valued function",
                    own_of(call->call)->name);
    TRY(call->status);
    while (giving->at < giving->width) giving->row[giving->at++] = value_null();
    giving->at = 0;
    TRY(sdb__rowset_copy(giving->rows, call->call->run, giving->row));
    sdb__arena_reset(&giving->texts);
    return SDB_OK;
}

sdb_status sdb__own_rows(struct own_rows *o, struct run *run, struct rowset *rows,
                         const struct value *const *args, unsigned count, bool *out_over)
{
    const struct call outer = {run, &o->arena, 0, o->function};
    struct giving giving = {.rows = rows, .width = rows->width,
                            .texts = {.allocator = run->allocator}};
    struct sdb_call call = {.call = &outer, .state = &o->state, .args = args, .count = count,
                            .giving = &giving};
    sdb_status status = SDB_NOMEM;

    o->state.begun = true;
    run->sql->effects += !(own_of(&outer)->flags & SDB_FUNCTION_PURE);
    giving.row = sdb__mem_zalloc(run->allocator, giving.width + 1, sizeof *giving.row);
    if (giving.row) status = own_of(&outer)->rows(&call);
    *out_over = status == SDB_END;
    if (status == SDB_END) status = SDB_OK;
    if (status > 0)
        status = FAIL(SDB_INVALID, "%s() returned %s; it must return SDB_OK, SDB_END or an error",
                      own_of(&outer)->name,
                      sdb_status_name(status));
    if (status == SDB_OK) status = call.status;
    if (status == SDB_OK && !*out_over && !rows->count)
        status = FAIL(SDB_INVALID, "%s() returned neither a row nor SDB_END", own_of(&outer)->name);
    sdb__mem_free(run->allocator, giving.row);
    sdb__arena_done(&giving.texts);
    return status;
}

void sdb__own_rows_end(struct own_rows *o, struct run *run)
{
    struct own_rows ended = *o; /* `finish` may have it end again */
    const struct call outer = {run, &ended.arena, 0, o->function};
    struct sdb_call call = {.call = &outer, .state = &ended.state};

    o->arena = (struct arena){.allocator = run->allocator};
    o->state = (struct own_state){0};
    if (ended.state.begun && own_of(&outer)->finish) {
        run->sql->running++;
        ASIDE(own_of(&outer)->finish(&call));
        run->sql->running--;
    }
    sdb__arena_done(&ended.arena);
}
