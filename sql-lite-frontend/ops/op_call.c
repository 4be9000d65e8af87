/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_call.c: functions that give rows, in FROM: json_each(x), json_tree(x), generate_series(a, b).
 *
 * Their arguments may be columns of what stands before them: for each of its rows the function is
 * called anew. What JSON has is listed when it is called; a series is counted as rows are asked
 * for, and a program's own function gives some at a time (func_rows.c).
 *
 * Behind their own columns those of sdb have hidden ones, for the arguments. An equation with one
 * gives an argument that was left out: FROM json_each WHERE json = '[1]'.
 */
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/pragma/catalog.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/exec/own.h"
#include "sql-lite-frontend/ops/rowsource.h"
#include "sql-lite-frontend/resolve/unknown_function.h"

/* The hidden column of an argument. */
struct argument {
    const char *name;
    enum affinity affinity;
    struct value standard; /* if it is left out */
};

enum { HIDDEN_MOST = 3 };

struct call_op {
    struct op op;
    const struct row_function *function;
    int which;             /* the function's, with the columns that it may leave out */
    struct code **args;
    unsigned arg_count;
    struct value hidden[HIDDEN_MOST];
    unsigned hidden_count; /* up to the last one that is read; the others stay nothing */
    struct rowset rows;
    size_t at;
    int64_t next, left, step; /* of a series; left: rows */
    struct own_rows own;      /* of a program's function */
    bool is_over;
};

/* As many as it takes at most; NULL: it has no hidden columns. */
static const struct argument *arguments_of(const struct row_function *f)
{
    static const struct argument json[] = {
        {"json", AFFINITY_TEXT, {.type = VALUE_NULL}},
        {"root", AFFINITY_TEXT, {.data = (const uint8_t *)"$", .size = 1, .type = VALUE_TEXT}}};
    static const struct argument series[] = {
        {"start", AFFINITY_INTEGER, {.type = VALUE_NULL}},
        {"stop", AFFINITY_INTEGER, {.i = INT64_MAX, .type = VALUE_INT}},
        {"step", AFFINITY_INTEGER, {.i = 1, .type = VALUE_INT}}};
    static const struct argument pragma[] = {{"arg", AFFINITY_TEXT, {.type = VALUE_NULL}},
                                             {"schema", AFFINITY_TEXT, {.type = VALUE_NULL}}};

    if (f->own || f->which == ROW_FUNCTION_PLANNED) return NULL;
    if (!f->list) return series;
    if (f->list == sdb__json_each) return json;
    return f->most ? &pragma[2 - f->most] : NULL; /* a setting takes only a schema */
}

/* ---- a series ----------------------------------------------------------------------------- */

static sdb_status open_series(struct call_op *c, const struct value *const *args)
{
    uint64_t span;
    int64_t stop = INT64_MAX;

    c->left = 0;
    for (unsigned i = 0; i < c->arg_count; i++)
        if (args[i]->type == VALUE_NULL) return SDB_OK;
    c->next = sdb__value_integer(args[0]);
    if (c->arg_count > 1) stop = sdb__value_integer(args[1]);
    c->step = c->arg_count > 2 ? sdb__value_integer(args[2]) : 1;
    if (!c->step) c->step = 1;
    if (c->step > 0 ? c->next > stop : c->next < stop) return SDB_OK;
    span = c->step > 0 ? (uint64_t)stop - (uint64_t)c->next : (uint64_t)c->next - (uint64_t)stop;
    span /= c->step > 0 ? (uint64_t)c->step : 0 - (uint64_t)c->step;
    c->left = span >= INT64_MAX ? INT64_MAX : (int64_t)span + 1;
    return SDB_OK;
}

static void next_series(struct call_op *c)
{
    struct op *op = &c->op;

    for (; op->count < ROWS && c->left; op->count++) {
        op->bindings[0].values[op->count] = value_int(c->next);
        if (--c->left) c->next += c->step;
    }
}

/* ---- the operator ------------------------------------------------------------------------- */

static void call_close(struct op *op)
{
    struct call_op *c = (struct call_op *)op;

    c->is_over = true;
    sdb__own_rows_end(&c->own, op->eval.run);
    sdb__rowset_done(&c->rows, op->eval.run);
    c->at = 0;
    c->left = 0;
}

static sdb_status take_hidden(struct call_op *c, const struct value *const *args)
{
    const struct argument *arguments = arguments_of(c->function);

    for (unsigned i = 0; i < c->hidden_count; i++) {
        c->hidden[i] = i < c->arg_count ? *args[i] : arguments[i].standard;
        if (c->hidden[i].type == VALUE_BLOB && c->function->list == sdb__json_each) continue;
        TRY(sdb__value_cast(&c->op.eval.texts, arguments[i].affinity, &c->hidden[i]));
    }
    return SDB_OK;
}

/* Not inlined: its array must not be on the stack while subqueries in the arguments run. */
static APART sdb_status start_call(struct op *op)
{
    struct call_op *c = (struct call_op *)op;
    const struct value *args[ARGS_MOST];

    for (unsigned i = 0; i < c->arg_count; i++) args[i] = code_at(c->args[i], 0);
    TRY(take_hidden(c, args));
    c->is_over = !c->function->own;
    if (c->function->own || c->arg_count < c->function->least) return SDB_OK;
    return c->function->list ? c->function->list(op->eval.run, &c->rows, args, c->arg_count,
                                                 c->which)
                             : open_series(c, args);
}

static sdb_status call_open(struct op *op)
{
    struct call_op *c = (struct call_op *)op;
    const struct value *value;

    c->is_over = true;
    if (c->function->own) sdb__own_rows_end(&c->own, op->eval.run);
    rowset_empty(&c->rows);
    c->at = 0;
    c->left = 0;
    sdb__arena_reset(&op->eval.texts);
    for (unsigned i = 0; i < c->arg_count; i++) TRY(sdb__code_value(c->args[i], &op->eval, &value));
    return start_call(op);
}

/* Has a program's function give its next rows. */
static sdb_status next_own(struct call_op *c)
{
    struct run *run = c->op.eval.run;
    const struct value *args[ARGS_MOST];

    for (unsigned i = 0; i < c->arg_count; i++) args[i] = code_at(c->args[i], 0);
    sdb__rowset_done(&c->rows, run);
    c->at = 0;
    return sdb__own_rows(&c->own, run, &c->rows, args, c->arg_count, &c->is_over);
}

static sdb_status call_next(struct op *op, unsigned want)
{
    struct call_op *c = (struct call_op *)op;
    size_t count;

    (void)want;
    op->count = 0;
    if (!c->function->list && !c->function->own) next_series(c);
    if (c->at == c->rows.count && !c->is_over) TRY(next_own(c));
    count = c->rows.count - c->at < ROWS ? c->rows.count - c->at : ROWS;
    for (const struct binding *b = op->bindings; b < op->bindings + op->width && b->mask; b++)
        for (size_t row = 0; row < count; row++)
            b->values[row] = c->rows.rows[c->at + row][b->column];
    c->at += count;
    op->count += (unsigned)count;
    return op->count ? SDB_OK : SDB_END;
}

static void call_describe(const struct op *op, struct sql_text *to)
{
    sdb__text_add(to, "CALL ");
    sdb__text_add(to, ((const struct call_op *)op)->function->name);
}

/* json_each() has many columns that are costly to compute, and for a join to copy. */
static void drop_unused_columns(struct call_op *c, const struct source *source)
{
    c->op.width = 0;
    for (unsigned i = 0; i < source->column_count; i++) {
        if (source->columns[i].used)
            c->op.bindings[c->op.width++] = c->op.bindings[i];
        else
            c->which |= 1 << (JSON_EACH_UNUSED_SHIFT + i);
    }
}

struct op *sdb__op_call(struct planner *planner, const struct source *source,
                        const struct scope *scope)
{
    static const struct op_kind kind = {.name = "call", call_open, call_next, call_close,
                                        call_describe};
    struct call_op *c;
    unsigned at = 0;

    if (source->function->which == ROW_FUNCTION_PLANNED)
        return ((const struct planned_function *)source->function)->plan(planner, source, scope);
    c = sdb__op_new(planner, &kind, sizeof *c, source->column_count, true);
    if (!c) return NULL;
    for (unsigned i = source->function->width, k = 0; i < source->column_count; i++, k++) {
        c->op.bindings[i] = (struct binding){.values = &c->hidden[k]}; /* one for all rows */
        if (source->columns[i].used) c->hidden_count = k + 1;
    }
    c->function = source->function;
    c->own = (struct own_rows){.function = c->function->own,
                               .arena = {.allocator = planner->run->allocator}};
    c->is_over = true;
    c->args = sdb__plan_alloc(planner, source->args.count, sizeof *c->args);
    for (const struct item *i = source->args.first; c->args && i; i = i->next)
        if (sdb__compile(planner, i->expr, scope, &c->args[at++]) != SDB_OK) return NULL;
    c->arg_count = at;
    for (unsigned i = 0; i < c->op.width; i++) {
        c->op.bindings[i].source = source->number;
        c->op.bindings[i].column = (int)i;
    }
    c->which = c->function->which;
    if (c->function->list == sdb__json_each) drop_unused_columns(c, source);
    c->op.rows = ROW_FUNCTION_ROWS;
    sdb__rowset_init(&c->rows, planner->run, c->function->width);
    return planner->p->status == SDB_OK ? &c->op : NULL;
}

/* ---- names and arguments ------------------------------------------------------------------ */

/* NULL: there is none of that name. */
static const struct row_function *find_function(const char *name)
{
    static const char *const json[] = {"key", "value", "type", "atom", "id", "parent", "fullkey",
                                       "path", NULL};
    static const char *const series[] = {"value"};
    static const char *const prepared[] = {"id", "prepared_ms", "changes", "bytes"};
    static const struct row_function functions[] = {
        {"json_each", 1, 2, json, 9, sdb__json_each, 0, NULL},
        {"json_tree", 1, 2, json, 9, sdb__json_each, JSON_EACH_DEEP, NULL},
        {"jsonb_each", 1, 2, json, 9, sdb__json_each, JSON_EACH_BINARY, NULL},
        {"jsonb_tree", 1, 2, json, 9, sdb__json_each, JSON_EACH_DEEP | JSON_EACH_BINARY, NULL},
        {"generate_series", 1, 3, series, 1, NULL, 0, NULL},
        {"sdb_prepared_transactions", 0, 0, prepared, 4, sdb__prepared_rows, 0, NULL},
    };

    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++)
        if (sdb__name_compare(functions[i].name, name) == 0) return &functions[i];
    return sdb__catalog_function(name);
}

/* Messaging functions need parentheses: a program may test whether its table events_log exists. */
bool sdb__name_is_call(const char *name)
{
    return find_function(name) != NULL;
}

static void miscounted(struct parse *p, const struct source *source)
{
    sdb__parse_fail(p, SDB_INVALID, source->at, "wrong number of arguments to function %s()",
                    source->name);
}

void sdb__resolve_call_source(struct resolver *r, struct source *source)
{
    const struct row_function *f = source->schema ? NULL : sdb__own_source(r, source);
    const struct argument *arguments;

    EACH_FEATURE(feature)
        if (!f && !source->schema && r->p->status == SDB_OK && (*feature)->find_source)
            f = (*feature)->find_source(r, source);
    sdb__parse_count(r->p, SDB_LIMIT_FUNCTION_ARGS, source->args.count, source->at);
    if (r->p->status != SDB_OK) return;
    if (!f) f = find_function(source->name);
    if (!f && sdb__name_compare(source->name, "range") == 0) f = &sdb__range_function.base;
    if (!f && sdb__name_compare(source->name, "unnest") == 0) f = &sdb__unnest_function.base;
    /* As in SQLite, the name of a database before a built-in function means nothing. */
    if (!f || (source->schema &&
               sdb__schema_database(r->schema, source->schema) == DATABASES_MOST)) {
        sdb__fail_unknown_table_function(r->p, source);
        return;
    }
    if (source->args.count > f->most) miscounted(r->p, source);
    arguments = arguments_of(f);
    source->function = f;
    source->columns = sdb__parse_array(r->p, f->width + HIDDEN_MOST, sizeof *source->columns);
    for (unsigned i = 0; r->p->status == SDB_OK && i < f->width; i++) {
        const struct fact number = {.name = "", .affinity = AFFINITY_INTEGER, .hidden = true};

        source->columns[i] = f->columns[i] ? (struct fact){.name = f->columns[i]} : number;
        source->column_count = i + 1;
    }
    for (unsigned i = 0; r->p->status == SDB_OK && arguments && i < f->most; i++)
        source->columns[source->column_count++] =
            (struct fact){.name = arguments[i].name, .hidden = true, .is_argument = true};
}

static bool is_of_others(void *source, struct expr *x)
{
    return x->kind != EXPR_COLUMN || x->source != ((const struct source *)source)->number;
}

static bool is_column(const struct expr *x, const struct source *source, unsigned column)
{
    return x->kind == EXPR_COLUMN && x->source == source->number && x->column == (int)column;
}

/*
 * What a term of `x` says that a column is; NULL: none does. All that is left of that term is that
 * there is a row, which an outer join may lack.
 */
static struct expr *take_term(struct expr *x, struct source *source, unsigned column)
{
    struct expr *given;

    if (x && x->kind == EXPR_IN && !x->select && x->list.count == 1 &&
        is_column(x->left, source, column) &&
        sdb__expr_walk_deep(x->list.first->expr, is_of_others, source)) {
        given = x->list.first->expr;
        *x = (struct expr){.kind = EXPR_UNARY, .op = OP_NOT_NULL, .left = x->left, .at = x->at};
        return given;
    }
    if (!x || x->kind != EXPR_BINARY) return NULL;
    if (x->op == OP_AND) {
        given = take_term(x->left, source, column);
        return given ? given : take_term(x->right, source, column);
    }
    for (int side = 0; x->op == OP_EQ && side < 2; side++) {
        struct expr *own = side ? x->right : x->left;

        given = side ? x->left : x->right;
        if (!is_column(own, source, column) || !sdb__expr_walk_deep(given, is_of_others, source))
            continue;
        *x = (struct expr){.kind = EXPR_UNARY, .op = OP_NOT_NULL, .left = own, .at = x->at};
        return given;
    }
    return NULL;
}

/* The number of another argument that a term of `x` equates with `column`; -1: there is none. */
static int equal_argument(const struct expr *x, const struct source *source, unsigned column)
{
    if (!x || x->kind != EXPR_BINARY) return -1;
    if (x->op == OP_AND) {
        const int number = equal_argument(x->left, source, column);

        return number >= 0 ? number : equal_argument(x->right, source, column);
    }
    for (unsigned i = source->function->width; x->op == OP_EQ && i < source->column_count; i++)
        if (i != column &&
            ((is_column(x->left, source, column) && is_column(x->right, source, i)) ||
             (is_column(x->right, source, column) && is_column(x->left, source, i))))
            return (int)(i - source->function->width);
    return -1;
}

/* A copy of an earlier argument's value; NULL if it has none, or one that may vary. */
static struct expr *copy_argument(struct parse *p, const struct source *source, int number)
{
    const struct item *item = source->args.first;

    while (item && number--) item = item->next;
    return item && sdb__expr_is_steady(item->expr, true) ? sdb__expr_copy(p, item->expr) : NULL;
}

/* Whether `x` limits a column to a set of values, by IN, IS, or = on both sides of an OR. */
static bool lists_values(struct expr *x, struct source *source, unsigned column)
{
    if (x && x->kind == EXPR_IN) return is_column(x->left, source, column);
    if (!x || x->kind != EXPR_BINARY) return false;
    if (x->op == OP_AND)
        return lists_values(x->left, source, column) || lists_values(x->right, source, column);
    if (x->op == OP_OR)
        return lists_values(x->left, source, column) && lists_values(x->right, source, column);
    for (int side = 0; (x->op == OP_EQ || x->op == OP_IS) && side < 2; side++) {
        struct expr *given = side ? x->left : x->right;

        if (is_column(side ? x->right : x->left, source, column) &&
            (given->kind != EXPR_VALUE || given->value.type != VALUE_NULL) &&
            sdb__expr_walk_deep(given, is_of_others, source))
            return true;
    }
    return false;
}

/* A number or parameter that a term of `x` says the first column does not exceed; or NULL. */
static struct expr *upper_bound(struct expr *x, const struct source *source)
{
    struct expr *bound = NULL;

    if (x && x->kind == EXPR_CASE && x->op == OP_AND && is_column(x->left, source, 0)) {
        bound = x->list.first->next->expr; /* BETWEEN */
    } else if (x && x->kind == EXPR_BINARY && x->op == OP_AND) {
        bound = upper_bound(x->left, source);
        return bound ? bound : upper_bound(x->right, source);
    } else if (x && x->kind == EXPR_BINARY) {
        if ((x->op == OP_EQ || x->op == OP_LT || x->op == OP_LE) && is_column(x->left, source, 0))
            bound = x->right;
        if ((x->op == OP_EQ || x->op == OP_GT || x->op == OP_GE) && is_column(x->right, source, 0))
            bound = x->left;
    }
    return bound && (bound->kind == EXPR_PARAM ||
                     (bound->kind == EXPR_VALUE && value_is_number(&bound->value))) ? bound : NULL;
}

/* Gives a series without a stop the bound on its value, so that it ends. The term still applies. */
static void bound_series(struct parse *p, struct source *source, struct expr *on,
                         struct expr *where)
{
    struct expr *bound = upper_bound(on, source);

    if (!bound) bound = upper_bound(where, source);
    if (bound && !source->columns[source->function->width + 1].used) /* `stop` */
        source->args = sdb__parse_add(p, source->args, sdb__expr_copy(p, bound), (struct token){0});
}

void sdb__resolve_call_terms(struct parse *p, struct source *source, struct expr *where)
{
    static const struct token nameless = {NULL, 0};
    const struct row_function *f = source->function;
    const struct argument *arguments = arguments_of(f);
    struct expr *on = source->join & JOIN_RIGHT ? NULL : source->on;

    for (unsigned i = source->args.count; arguments && i < f->most; i++) {
        struct expr *given = take_term(on, source, f->width + i);
        int equal = equal_argument(on, source, f->width + i);

        if (equal < 0) equal = equal_argument(where, source, f->width + i);
        if (!given) given = take_term(where, source, f->width + i);
        if (!given && equal >= 0) given = copy_argument(p, source, equal);
        if (!given && i < f->least) break;
        /* Filtering the default's rows would be wrong, and a series without a stop never ends. */
        if (!given && (equal >= 0 || lists_values(on, source, f->width + i) ||
                       lists_values(where, source, f->width + i)))
            sdb__parse_fail(p, SDB_INVALID, source->at, "argument \"%s\" of %s() takes one value; "
                            "give it with =, or join a table of values",
                            arguments[i].name, f->name);
        while (given && source->args.count < i && p->status == SDB_OK) {
            struct expr *x = sdb__parse_alloc(p, sizeof *x);

            *x = (struct expr){.kind = EXPR_VALUE, .value = arguments[source->args.count].standard};
            source->args = sdb__parse_add(p, source->args, x, nameless);
        }
        if (given) source->args = sdb__parse_add(p, source->args, given, nameless);
    }
    sdb__check_integer_series(p, source);
    if (arguments && !f->list && source->args.count == 1) bound_series(p, source, on, where);
    /*
     * A list without its argument is empty. If the query reads that hidden column, it may expect a
     * term that is not recognized above to supply it: an empty result would then be wrong.
     */
    if (source->args.count < f->least && (!arguments || !f->list || source->columns[f->width].used))
        miscounted(p, source);
}
