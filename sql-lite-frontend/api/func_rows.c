/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_rows.c: functions of a program's own that stand in FROM, and give rows (sdb/function.h).
 *
 * Idea: one is called for some rows at a time, which are kept until they have been read; so it may
 *   have no end, and what it gives need not fit into memory.
 * Invariants: I1 what it was begun for is finished once, whatever becomes of the statement.
 */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/own.h"
#include "sql-lite-frontend/api/builtin.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/ops/rowsource.h"
#include "sql-lite-frontend/api/session.h"

enum { HEAD_MOST = 2000 }; /* columns */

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

/* ---- its columns -------------------------------------------------------------------------- */

/* Takes "path, size" apart. */
static bool read_names(struct parse *p, const char *text, struct row_function *out)
{
    const char **names = sdb__parse_array(p, strlen(text) + 1, sizeof *names);

    while (names && *text) {
        size_t size = strcspn(text, ",");
        char *name = sdb__parse_array(p, size + 1, 1);

        if (!name) return false;
        memcpy(name, text, size);
        names[out->width++] = name;
        text += size + (text[size] == ',');
        text += strspn(text, " ");
    }
    out->columns = names;
    return p->status == SDB_OK;
}

/* Asks the function what columns it has with these arguments. */
static bool ask_names(struct resolver *r, const struct source *source, struct row_function *out)
{
    struct parse *p = r->p;
    struct sdb_sql *sql = ((const struct own_function *)out->own)->sql;
    struct run run = {.sql = sql, .allocator = p->arena->allocator, .limits = sql->limits};
    struct value values[ARGS_MOST];
    const struct value *args[ARGS_MOST];
    const struct call outer = {&run, p->arena, 0, out->own};
    struct giving giving = {.width = HEAD_MOST, .texts = {.allocator = run.allocator}};
    struct sdb_call call = {.call = &outer, .args = args, .giving = &giving};
    const char **names;

    for (const struct item *i = source->args.first; i; i = i->next, call.count++) {
        if (!sdb__expr_is_literal(i->expr)) {
            sdb__parse_fail(p, SDB_INVALID, i->expr->at, "the arguments of %s() must be literals, "
                            "because they determine its columns", source->name);
            return false;
        }
        values[call.count] = sdb__expr_literal(i->expr);
        args[call.count] = &values[call.count];
    }
    giving.row = sdb__parse_array(p, HEAD_MOST, sizeof *giving.row);
    if (!giving.row) return false;
    run.sql->plans.heads++;
    run.sql->running++;
    p->status = own_of(&outer)->head(&call);
    run.sql->running--;
    if (p->status == SDB_OK) p->status = call.status;
    names = sdb__parse_array(p, giving.at + 1, sizeof *names);
    for (unsigned i = 0; p->status == SDB_OK && i < giving.at; i++) {
        const struct value *name = &giving.row[i];

        names[i] = name->type == VALUE_TEXT ? sdb__string_keep(p->arena, name->data, name->size)
                                            : "";
        if (!names[i]) p->status = SDB_NOMEM;
    }
    sdb__arena_done(&giving.texts);
    out->columns = names;
    out->width = giving.at;
    return p->status == SDB_OK;
}

const struct row_function *sdb__own_source(struct resolver *r, const struct source *source)
{
    struct row_function *f;
    bool exists;
    const struct function *own = sdb__function_own(r->schema->functions, source->name,
                                                   source->args.count, true, &exists);
    const sdb_function *what;

    if (own) sdb__resolve_direct_only(r, (const struct own_function *)own, NULL, source->at);
    else own = sdb__builtin_resolve(r, source->name, source->args.count, true, source->at, &exists);
    if (!own || r->p->status != SDB_OK) return NULL;
    what = &((const struct own_function *)own)->own;
    f = sdb__parse_alloc(r->p, sizeof *f);
    *f = (struct row_function){.name = own->name, .least = source->args.count,
                               .most = source->args.count, .own = own};
    return (what->head ? ask_names(r, source, f) : read_names(r->p, what->columns, f)) ? f : NULL;
}
