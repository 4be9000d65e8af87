/* SPDX-License-Identifier: Apache-2.0 */
/*
 * method_resolve.c: the names that access methods add to a query: tables, columns and functions.
 *
 * The columns that an index declares are appended to a source only when a name means nothing else.
 * So creating an index does not change what an existing query means, or what it costs to prepare.
 */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/name_guard.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/resolve/method_resolve.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/types/type_param.h"
#include "sql-lite-frontend/resolve/schema_trust.h"

/* Adds the position in the statement to the error of a method. */
static bool succeeds(struct resolver *r, sdb_status status, uint32_t at)
{
    char message[512];

    if (status == SDB_OK) return true;
    if (status == SDB_NOMEM) {
        r->p->status = status;
        return false;
    }
    (void)snprintf(message, sizeof message, "%s", sdb_errmsg());
    sdb__parse_fail(r->p, status, at, "%s", message);
    return false;
}

/* What a method declares lives as long as the table or index does. */
static struct arena *schema_arena(const struct resolver *r)
{
    return (struct arena *)&r->schema->arena;
}

/* ---- tables ------------------------------------------------------------------------------- */

static struct table *new_eponymous(struct resolver *r, const struct method *method)
{
    struct table *table = sdb__parse_array(r->p, 1, sizeof *table);
    struct method_spec *spec = sdb__parse_array(r->p, 1, sizeof *spec);
    const char *name = sdb__string_keep(r->p->arena, method->name, strlen(method->name));
    /* See instance_home(). As in SQLite, a program's own module is always in the main database. */
    const int database =
        r->only > DATABASE_ATTACHED && !sdb__method_is_registered(r->schema->sql, method->name)
            ? r->only - 1 : DATABASE_MAIN;

    if (!name) r->p->status = SDB_NOMEM;
    if (r->p->status != SDB_OK) return NULL;
    spec->name = name;
    *table = (struct table){.name = name, .schema = r->schema->names[database], .rowid = ROWID,
                            .database = (uint8_t)database, .spec = spec,
                            .method = &sdb__virtual_tables};
    return table;
}

static bool has_index_method(const struct table *table)
{
    const struct index *index = table->indexes;

    while (index && !index->spec) index = index->next;
    return index != NULL;
}

bool sdb__table_has_method(const struct table *table)
{
    return table->spec || has_index_method(table);
}

struct table *sdb__resolve_virtual(struct resolver *r, const struct source *source)
{
    const int place = sdb__resolve_place(r, source);
    struct table *table = schema_use(r->p, r->schema, place, source->name);
    const struct method *method;

    if (table == r->unseen) table = NULL;
    if (table && table_is_virtual(table)) return table;
    if (table && !table->is_view && has_index_method(table) && !sdb__name_is_call(source->name))
        return table;
    if (r->p->status != SDB_OK || (source->schema && place != DATABASE_MAIN)) return NULL;
    method = sdb__method_find(r->schema->sql, source->name, false);
    if (!method || (!method->is_eponymous && !method->is_eponymous_only)) return NULL;
    if (!method->resolve_call) sdb__guard_late_tables(method->prepares_sql);
    return new_eponymous(r, method);
}

bool sdb__resolve_connect(struct resolver *r, const struct source *source, struct table *table)
{
    struct arena *arena = table->keyspace ? schema_arena(r) : r->p->arena;

    if (!succeeds(r, sdb__method_connect(r->schema, arena, table, NULL), source->at)) {
        sdb__watch_miss(r);
        return false;
    }
    sdb__trust_virtual_table(r, table, source->at);
    return r->p->status == SDB_OK;
}

struct table *sdb__method_listed_table(struct parse *p, const struct schema *schema, int database,
                                       const char *name)
{
    struct resolver r = {.p = p, .schema = schema};
    const struct source source = {.name = name};
    struct table *table = sdb__schema_table(schema, database, name);

    if (!table && database <= DATABASE_MAIN) table = sdb__resolve_virtual(&r, &source);
    if (!table || !table->spec) return table;
    if (p->status == SDB_OK)
        p->status = sdb__method_connect(schema, table->keyspace ? schema_arena(&r) : p->arena,
                                        table, NULL);
    return p->status == SDB_OK ? table : NULL;
}

/* ---- the columns of indexes --------------------------------------------------------------- */

/* Is a column of a source one that an index declares? */
static bool is_index_column(const struct source *source, unsigned column)
{
    return source->table && column > source->table->column_count;
}

/* The number of a declared column; -1: there is none. */
static int declared_number(const struct index *index, const char *name)
{
    for (unsigned i = 0; i < index->column_count; i++)
        if (sdb__name_compare(index->columns[i].name, name) == 0) return (int)i;
    return -1;
}

static bool connect_index(struct resolver *r, struct index *index, uint32_t at)
{
    return succeeds(r, sdb__method_connect(r->schema, schema_arena(r), index->table, index), at);
}

/* Returns the number of the source's column for one that an index declares; -1: r->p has failed. */
static int add_index_column(struct resolver *r, struct source *source, const struct column *column)
{
    struct fact *facts;

    for (unsigned i = source->table->column_count + 1; i < source->column_count; i++)
        if (sdb__name_compare(source->columns[i].name, column->name) == 0) return (int)i;
    facts = sdb__parse_array(r->p, source->column_count + 1, sizeof *facts);
    if (!facts) return -1;
    source->columns = memcpy(facts, source->columns, source->column_count * sizeof *facts);
    facts[source->column_count] = (struct fact){.name = column->name, .type = column->type,
                                                .affinity = column->affinity, .hidden = true,
                                                .is_argument = true};
    return (int)source->column_count++;
}

bool sdb__resolve_index_column(struct resolver *r, const struct expr *x, struct select *core)
{
    for (struct source *s = r->is_definition ? NULL : core->from.first; s; s = s->next) {
        if (!s->table || s->table->is_view) continue;
        if (x->table && sdb__name_compare(s->alias ? s->alias : s->name, x->table) != 0) continue;
        /* All of them: a call on a column that two indexes declare is ambiguous. */
        for (struct index *index = s->table->indexes; index; index = index->next)
            if (index->spec && !connect_index(r, index, x->at)) return false;
        for (struct index *index = s->table->indexes; index; index = index->next) {
            const int number = index->spec ? declared_number(index, x->name) : -1;

            if (number >= 0) return add_index_column(r, s, &index->columns[number]) >= 0;
        }
    }
    return false;
}

int sdb__method_column_number(const struct source *source, const struct index *index,
                              unsigned column)
{
    const struct table *table = source->table;

    if (is_index_column(source, column)) {
        const int number = index ? declared_number(index, source->columns[column].name) : -1;

        return number < 0 ? ROWID - 1 : (int)index->count + number;
    }
    if (column == table->column_count || (int)column == table->rowid) return ROWID;
    if (!index) return (int)column;
    for (unsigned i = 0; i < index->count; i++)
        if (index->parts[i].column == (int)column) return (int)i;
    return ROWID - 1;
}

/* ---- FROM t(a, b) ------------------------------------------------------------------------- */

static struct expr *column_expr(struct parse *p, const struct source *source, unsigned column)
{
    struct expr *x = sdb__parse_alloc(p, sizeof *x);
    struct fact *fact = &source->columns[column];

    fact->used = true;
    *x = (struct expr){.kind = EXPR_COLUMN, .source = source->number, .column = (int)column,
                       .affinity = fact->affinity, .collation = fact->collation,
                       .name = fact->name, .at = source->at};
    return x;
}

/* The source's column for hidden column `number`; -1: there are fewer. */
static int hidden_column(struct resolver *r, struct source *source, unsigned number)
{
    struct index *index = source->table->indexes;

    for (unsigned i = 0; i < source->table->column_count; i++)
        if (source->table->columns[i].is_hidden && !number--) return (int)i;
    for (; index; index = index->next)
        if (index->spec && connect_index(r, index, source->at) && number < index->column_count)
            return add_index_column(r, source, &index->columns[number]);
    return -1;
}

/* As in SQLite, an argument is compared without its own affinity. */
void sdb__resolve_table_args(struct resolver *r, struct source *source)
{
    unsigned number = 0;

    for (const struct item *i = source->args.first; i && r->p->status == SDB_OK; i = i->next) {
        const int column = hidden_column(r, source, number);
        struct expr *value = i->expr, *term;

        if (column < 0) {
            sdb__parse_fail(r->p, SDB_INVALID, source->at, "too many arguments on %s() - max %u",
                            source->name, number);
            return;
        }
        if (source->columns[column].type &&
            sdb__name_compare(source->columns[column].type, "VECTOR_BLOB") == 0)
            sdb__type_vector_param(r->p, value);
        if (sdb__expr_affinity(value) != AFFINITY_NONE)
            value = sdb__parse_unary(r->p, OP_PLUS, (struct token){r->p->text + value->at, 0},
                                     value);
        term = sdb__parse_binary(r->p, OP_EQ, column_expr(r->p, source, (unsigned)column), value);
        source->on = source->on ? sdb__parse_binary(r->p, OP_AND, source->on, term) : term;
        number++;
    }
    source->args = (struct items){0};
}

/* Unlike a column that the statement names, that of an argument has the source's position. */
bool sdb__is_table_argument(const struct source *source, const struct expr *term)
{
    return term->kind == EXPR_BINARY && term->left->kind == EXPR_COLUMN &&
           term->left->source == source->number && term->left->at == source->at &&
           source->columns[term->left->column].is_argument;
}

/* ---- functions ---------------------------------------------------------------------------- */

/* A function that a method overloads. Each call site has a copy, inside an operator. */
struct method_function {
    struct function function;
    struct method_ref ref;
    const void *id;
    int column;
    bool works_through_views, follows_writes;
    struct opened *opened; /* from the first call until the run ends */
    void *state;
};

/* The operator returns no rows. It exists so that the end of the run releases the state. */
struct call_site {
    struct op op;
    struct method_function function;
};

static sdb_status call_method(const struct call *call, const struct value *const *args,
                              unsigned count, struct value *out)
{
    struct method_function *f = (struct method_function *)call->function;
    struct method_call details = {.call = call, .function = f->id, .column = f->column,
                                  .rowid = args[count - 1]->type == VALUE_INT ? args[count - 1]
                                                                              : NULL,
                                  .args = args, .count = count - 1, .state = &f->state,
                                  .follows_writes = f->follows_writes};

    if (!f->opened) TRY(sdb__instance_get(call->run->sql, &f->ref, false, &f->opened));
    details.txn = instance_txn(&f->opened->instance, call->run);
    TRY(sdb__instance_begin_read(f->opened, details.txn));
    return f->opened->instance.method->call(&f->opened->instance, &details, out);
}

bool sdb__function_is_method(const struct function *function)
{
    return function && function->scalar == call_method;
}

static struct method_function *new_function(struct parse *p, struct method_ref ref,
                                            const char *name, const void *id, int column)
{
    struct method_function *f = sdb__parse_array(p, 1, sizeof *f);

    if (f)
        *f = (struct method_function){{.name = name, .purity = PURE_IN_RUN, .scalar = call_method},
                                      .ref = ref, .id = id, .column = column};
    return f;
}

const struct function *sdb__method_function(struct parse *p, struct method_ref ref,
                                            const char *name, const void *id, int column)
{
    const struct method_function *f = new_function(p, ref, name, id, column);

    return f ? &f->function : NULL;
}

const struct index *sdb__method_function_index(const struct function *function)
{
    assert(sdb__function_is_method(function));
    return ((const struct method_function *)function)->ref.index;
}

static void close_call_site(struct op *op)
{
    struct method_function *f = &((struct call_site *)op)->function;
    struct opened *o = f->opened;

    if (!o) return;
    if (f->state) o->instance.method->free_call_state(&o->instance, f->state);
    f->state = NULL;
    f->opened = NULL;
    sdb__instance_put(o);
}

const struct function *sdb__method_call_site(struct planner *planner,
                                             const struct function *function)
{
    static const struct op_kind kind = {.name = "method call", .close = close_call_site};
    struct call_site *site = sdb__op_new(planner, &kind, sizeof *site, 0, false);

    if (!site) return NULL;
    site->function = *(const struct method_function *)function;
    site->function.follows_writes = planner->live;
    return &site->function.function;
}

/* MATCH has no meaning of its own, so it fails unless a path makes it exact. */
static sdb_status refuse_match(const struct call *call, const struct value *const *args,
                               unsigned count, struct value *out)
{
    (void)call;
    (void)args;
    (void)count;
    (void)out;
    return FAIL(SDB_INVALID, "unable to use function MATCH in the requested context");
}

static const struct function unusable_match = {.name = "match", 2, 2, PURE_IN_RUN, refuse_match};

/* The argument that selects the method; NULL: the call cannot be overloaded. */
static struct expr *selecting_argument(const struct expr *x)
{
    static const char *const infix[] = {"match", "like", "glob", "regexp"};
    const struct item *first = x->list.first;

    if (!first || x->window || x->filter || x->distinct || x->sorted) return NULL;
    for (size_t i = 0; first->next && i < sizeof infix / sizeof *infix; i++)
        if (sdb__name_compare(x->name, infix[i]) == 0) return first->next->expr;
    return first->expr;
}

static struct source *source_of(const struct expr *column, const struct select *core)
{
    for (; core; core = core->outer)
        for (struct source *s = core->from.first; s; s = s->next)
            if (s->number == column->source) return s;
    return NULL;
}

const char *sdb__method_lower_case(struct parse *p, const char *name)
{
    char *copy = sdb__parse_array(p, strlen(name) + 1, 1);

    for (size_t i = 0; copy && name[i]; i++) copy[i] = (char)ascii_to_lower(name[i]);
    return copy;
}

/* Asks one table or index for the function. NULL: it has none, or r->p has failed. */
static struct method_function *ask_method(struct resolver *r, const struct expr *x,
                                          struct method_ref ref, int column)
{
    struct method_function *f = NULL;
    const char *name = NULL;
    const void *id = NULL;
    struct opened *o = NULL;

    if (column < ROWID || !succeeds(r, sdb__instance_get(r->schema->sql, &ref, false, &o), x->at))
        return NULL;
    if (o->instance.method->find_function) name = sdb__method_lower_case(r->p, x->name);
    if (name)
        id = o->instance.method->find_function(&o->instance, name, x->list.count, column,
                                               r->p->arena);
    if (id) f = new_function(r->p, ref, name, id, column);
    if (f) f->works_through_views = o->instance.method->calls_through_views;
    sdb__instance_put(o);
    return f;
}

static struct method_function *find_overload(struct resolver *r, const struct expr *x,
                                             const struct source *source, unsigned column)
{
    const struct table *table = source->table;
    struct method_function *found = NULL;

    if (table->spec)
        return ask_method(r, x, (struct method_ref){.table = table},
                          sdb__method_column_number(source, NULL, column));
    for (const struct index *index = table->indexes; index; index = index->next) {
        const int number = index->spec ? sdb__method_column_number(source, index, column) : ROWID;
        struct method_function *f;

        if (number < 0) continue;
        f = ask_method(r, x, (struct method_ref){.table = table, .index = index}, number);
        if (f && found && is_index_column(source, column))
            sdb__parse_fail(r->p, SDB_INVALID, x->at, "%s is ambiguous: write the name of index %s "
                            "or %s instead", source->columns[column].name, found->ref.index->name,
                            index->name);
        if (!found) found = f;
    }
    return found;
}

/* The table whose hidden column a view, subquery or WITH passes on, or NULL. Updates *column. */
static const struct source *hidden_origin(const struct source *source, int *column)
{
    while (source && !source->table) {
        const struct select *select = source->with ? source->with->select : source->select;
        const struct item *item = select ? select->result.first : NULL;

        if (source->with && (source->with->recursive || source->with->busy)) return NULL;
        for (int i = 0; item && i < *column; i++) item = item->next;
        if (!item || item->expr->kind != EXPR_COLUMN) return NULL;
        *column = item->expr->column;
        source = select->from.first;
        while (source && source->number != item->expr->source) source = source->next;
    }
    return source && source->columns[*column].is_argument ? source : NULL;
}

static struct method_function *find_through_views(struct resolver *r, const struct expr *x,
                                                  const struct source *source, int column)
{
    const struct source *origin = hidden_origin(source, &column);
    struct method_function *f = origin ? find_overload(r, x, origin, (unsigned)column) : NULL;

    return f && f->works_through_views ? f : NULL;
}

static bool passes_on_hidden(const struct source *source, const char *name)
{
    for (int i = 0; name && source->columns && i < (int)source->column_count; i++)
        if (source->columns[i].name && sdb__name_compare(source->columns[i].name, name) == 0)
            return hidden_origin(source, &i) != NULL;
    return false;
}

/* Might a column of this name come from a table that a method overloads functions for? */
static bool sees_methods(const struct select *core, const char *name)
{
    for (; core; core = core->outer)
        for (const struct source *s = core->from.first; s; s = s->next)
            if (s->table ? sdb__table_has_method(s->table) : passes_on_hidden(s, name)) return true;
    return false;
}

/* MATCH on a column that a view or subquery takes from such a table works once it is flattened. */
static bool is_matchable(const struct resolver *r, const struct expr *x,
                         const struct source *source, int column)
{
    const struct fact *fact = &source->columns[column];
    bool exists;

    if (!fact->of && !fact->is_argument && !hidden_origin(source, &column)) return false;
    if (fact->of && !fact->of->spec && !has_index_method(fact->of)) return false;
    return !sdb__function_find(r->schema->functions, x->name, 2, &exists);
}

bool sdb__resolve_method_call(struct resolver *r, struct expr *x, struct select *core)
{
    const bool is_match = x->list.count == 2 && sdb__name_compare(x->name, "match") == 0;
    struct method_function *f = NULL;
    struct expr *column, *rowid;
    struct source *source;

    if (sdb__function_is_method(x->function)) return true;
    if (r->is_definition) return false;
    column = selecting_argument(x);
    if (!column || (column->kind != EXPR_NAME && column->kind != EXPR_COLUMN)) return false;
    if (!is_match && !sees_methods(core, column->name)) return false;
    sdb__resolve_column_name(r, column, core);
    source = r->p->status == SDB_OK && column->kind == EXPR_COLUMN ? source_of(column, core) : NULL;
    if (!source) return false;
    if (source->table && !source->table->is_view && x->list.count < ARGS_MOST)
        f = find_overload(r, x, source, (unsigned)column->column);
    else if (!is_match && x->list.count < ARGS_MOST)
        f = find_through_views(r, x, source, column->column);
    if (!f) {
        if (!is_match || !is_matchable(r, x, source, column->column)) return false;
        x->function = &unusable_match;
        return true;
    }
    rowid = source->table && !source->table->without_rowid
                ? column_expr(r->p, source, source->table->column_count)
                : sdb__parse_alloc(r->p, sizeof *rowid);
    x->list = sdb__parse_add(r->p, x->list, rowid, (struct token){0});
    x->function = &f->function;
    return true;
}
