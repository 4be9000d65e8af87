/* SPDX-License-Identifier: Apache-2.0 */
/* own_source.c: the columns of a table function that a program or a feature has defined. */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/own.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/resolve/schema_trust.h"

enum { HEAD_MOST = 2000 }; /* columns */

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
    struct value *values = sdb__parse_array(p, source->args.count + 1, sizeof *values);
    const struct value **args = sdb__parse_array(p, source->args.count + 1, sizeof(void *));
    const struct call outer = {&run, p->arena, 0, out->own};
    struct giving giving = {.width = HEAD_MOST, .texts = {.allocator = run.allocator}};
    struct sdb_call call = {.call = &outer, .args = args, .giving = &giving};
    const char **names;

    if (!values || !args) return false;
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

    if (own) sdb__trust_function(r, (const struct own_function *)own, NULL, source->at);
    else own = sdb__builtin_resolve(r, source->name, source->args.count, true, source->at, &exists);
    if (!own || r->p->status != SDB_OK) return NULL;
    what = &((const struct own_function *)own)->own;
    f = sdb__parse_alloc(r->p, sizeof *f);
    *f = (struct row_function){.name = own->name, .least = source->args.count,
                               .most = source->args.count, .own = own};
    return (what->head ? ask_names(r, source, f) : read_names(r->p, what->columns, f)) ? f : NULL;
}
