/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_function.c: resolves a function in FROM: its columns, and the arguments that terms give it.
 *
 * The built-in functions have a hidden column for each argument. An equation with one gives an
 * argument that was left out: FROM json_each WHERE json = '[1]'.
 */
#include "engine/base/ascii.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/resolve/schema_trust.h"
#include "sql-lite-frontend/resolve/source_calls.h"
#include "sql-lite-frontend/resolve/unknown_function.h"

static const struct row_function *find_function(const char *name)
{
    const struct row_function *f = sdb__row_function_find(name);

    return f ? f : sdb__system_tables.function(name);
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

/* As in SQLite, the values of json_each() are not converted when they are compared with text. */
static uint8_t column_affinity(const struct resolver *r, const struct row_function *f)
{
    return f->list == sdb__json_each && !r->p->is_standard ? AFFINITY_BLOB : AFFINITY_NONE;
}

/* json_each() returns its arguments as text. As in SQLite, they equal the numbers that it got. */
static uint8_t argument_affinity(const struct resolver *r, const struct row_function *f)
{
    return column_affinity(r, f) == AFFINITY_BLOB ? AFFINITY_NUMERIC : AFFINITY_NONE;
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
    if (!f && ascii_ncasecmp(source->name, "pragma_", strlen("pragma_")) == 0)
        session_note_read(r->schema->sql, DATABASE_MAIN);
    if (!f) f = sdb__row_function_find(source->name);
    if (!f && (f = sdb__system_tables.function(source->name)) != NULL)
        sdb__trust_pragma_table(r, source);
    if (!f && sdb__name_compare(source->name, "range") == 0) f = &sdb__range_function;
    if (!f && sdb__name_compare(source->name, "unnest") == 0) f = &sdb__unnest_function;
    /* As in SQLite, the name of a database before a built-in function means nothing. */
    if (!f || (source->schema &&
               sdb__schema_database(r->schema, source->schema) == DATABASES_MOST)) {
        sdb__fail_unknown_table_function(r->p, source);
        return;
    }
    if (source->args.count > f->most) miscounted(r->p, source);
    arguments = sdb__row_function_arguments(f);
    source->function = f;
    source->columns = sdb__parse_array(r->p, f->width + HIDDEN_MOST, sizeof *source->columns);
    for (unsigned i = 0; r->p->status == SDB_OK && i < f->width; i++) {
        const struct fact number = {.name = "", .affinity = AFFINITY_INTEGER, .hidden = true};
        const struct fact named = {.name = f->columns[i], .affinity = column_affinity(r, f)};

        source->columns[i] = f->columns[i] ? named : number;
        source->column_count = i + 1;
    }
    for (unsigned i = 0; r->p->status == SDB_OK && arguments && i < f->most; i++)
        source->columns[source->column_count++] =
            (struct fact){.name = arguments[i].name, .hidden = true, .is_argument = true,
                          .affinity = argument_affinity(r, f)};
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
    const struct argument *arguments = sdb__row_function_arguments(f);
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
