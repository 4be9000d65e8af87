/* SPDX-License-Identifier: Apache-2.0 */
/* corrections.c: looks for the corrected operations in a syntax tree (corrections.h). */
#include "sql-lite-frontend/legacy/schema/corrections.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/exprs.h"

/* What an expression certainly returns. */
enum value_class {
    CLASS_UNKNOWN,
    CLASS_TEXT,
    CLASS_NUMBER,
    CLASS_BOOLEAN,
    CLASS_TIMESTAMP, /* a column whose type is enforced */
    CLASS_FOREIGN    /* a column of another table of the view, which is examined in its turn */
};

struct correction_search {
    const struct definition *table;
    const struct select *view; /* NULL: an index, or generated columns */
    unsigned found;
};

/* Where an expression stands. */
enum { IS_COMPARED = 1, IS_NOT_STORED = 2, TAKES_TEXT = 4 };

static bool is_listed(const char *name, size_t size, const char *const *names)
{
    for (; *names; names++)
        if (strlen(*names) == size && ascii_ncasecmp(name, *names, size) == 0) return true;
    return false;
}

static bool calls_listed(const struct expr *x, const char *const *names)
{
    return x->kind == EXPR_CALL && is_listed(x->name, strlen(x->name), names);
}

static bool returns_text(const struct expr *x)
{
    static const char *const names[] = {"left",  "lower",    "ltrim", "replace", "right",
                                        "rtrim", "strftime", "trim",  "upper",   NULL};

    return calls_listed(x, names);
}

static enum value_class class_of_column(const struct definition *table,
                                        const struct column_definition *column)
{
    static const char *const texts[] = {"char", "text", "varchar", NULL};
    static const char *const numbers[] = {"bigint", "decimal", "double",   "int",
                                          "integer", "real",   "smallint", NULL};
    static const char *const truths[] = {"bool", "boolean", NULL};
    const size_t size = strcspn(column->type, " (");
    const bool has_types = table->strict || table->is_typed || table->is_standard;

    if (strchr(column->type, '[')) return CLASS_UNKNOWN;
    if (is_listed(column->type, size, texts)) return CLASS_TEXT;
    if (is_listed(column->type, size, numbers)) return CLASS_NUMBER;
    if (!has_types) return CLASS_UNKNOWN;
    if (is_listed(column->type, size, truths)) return CLASS_BOOLEAN;
    return sdb__name_compare(column->type, "timestamp") == 0 ? CLASS_TIMESTAMP : CLASS_UNKNOWN;
}

/* Whether a name may stand for a result of the view that is not just the column of that name. */
static bool may_be_alias(const struct correction_search *s, const struct expr *x)
{
    if (!s->view || x->kind != EXPR_NAME || x->table) return false;
    for (const struct item *i = s->view->result.first; i; i = i->next)
        if (i->name && i->expr && sdb__name_compare(i->name, x->name) == 0 &&
            (i->expr->kind != EXPR_NAME || sdb__name_compare(i->expr->name, x->name) != 0))
            return true;
    return false;
}

static bool names_other_source(const struct correction_search *s, const char *name)
{
    for (const struct source *i = s->view->from.first; i; i = i->next)
        if (i->name && sdb__name_compare(i->name, s->table->name) == 0 &&
            sdb__name_compare(i->alias ? i->alias : i->name, name) == 0)
            return false;
    return true;
}

static enum value_class class_of_name(const struct correction_search *s, const struct expr *x)
{
    const bool is_join = s->view && s->view->from.count > 1;

    if (may_be_alias(s, x)) return CLASS_UNKNOWN;
    if (is_join && x->table && names_other_source(s, x->table)) return CLASS_FOREIGN;
    for (const struct column_definition *c = s->table->columns; c; c = c->next)
        if (sdb__name_compare(c->name, x->name) == 0) return class_of_column(s->table, c);
    return is_join ? CLASS_FOREIGN : CLASS_UNKNOWN;
}

/* NOLINTBEGIN(misc-no-recursion): the parser limits the depth of an expression */

static enum value_class class_of(const struct correction_search *s, const struct expr *x)
{
    static const char *const numbers[] = {"count", "julianday", "length", "unixepoch", NULL};
    static const char *const parts[] = {"substr", "substring", NULL};

    if (x->kind == EXPR_NAME) return class_of_name(s, x);
    if (x->kind == EXPR_COLLATE) return class_of(s, x->left);
    if (x->kind == EXPR_VALUE)
        return x->value.type == VALUE_TEXT ? CLASS_TEXT
               : x->value.type == VALUE_INT || x->value.type == VALUE_REAL ? CLASS_NUMBER
                                                                           : CLASS_UNKNOWN;
    if (x->kind == EXPR_CAST) return x->affinity == AFFINITY_TEXT ? CLASS_TEXT : CLASS_UNKNOWN;
    if (returns_text(x)) return CLASS_TEXT;
    if (calls_listed(x, numbers)) return CLASS_NUMBER;
    if (calls_listed(x, parts) && x->list.first)
        return class_of(s, x->list.first->expr) == CLASS_TEXT ? CLASS_TEXT : CLASS_UNKNOWN;
    if (x->kind != EXPR_BINARY) return CLASS_UNKNOWN;
    if (x->op == OP_CONCAT) return CLASS_TEXT; /* unless it is found to be corrected itself */
    return x->op >= OP_ADD && x->op <= OP_REM && class_of(s, x->left) == CLASS_NUMBER &&
                   class_of(s, x->right) == CLASS_NUMBER ? CLASS_NUMBER : CLASS_UNKNOWN;
}

static bool is_comparison(const struct expr *x)
{
    return (x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT) || x->kind == EXPR_IN ||
           (x->kind == EXPR_CASE && x->op == OP_AND);
}

/* Whether a literal beside this operand has always been converted, or has always stayed text. */
static bool is_settled(const struct correction_search *s, const struct expr *x)
{
    const enum value_class class = x ? class_of(s, x) : CLASS_TEXT;

    return class == CLASS_TEXT || (class != CLASS_UNKNOWN && x->kind == EXPR_NAME);
}

static bool has_settled_operands(const struct correction_search *s, const struct expr *x)
{
    for (const struct item *i = x->list.first; i; i = i->next)
        if (!is_settled(s, i->expr)) return false;
    return is_settled(s, x->left) && is_settled(s, x->right);
}

/* Whether all that a CASE or coalesce() chooses from is text. */
static bool chooses_text(const struct correction_search *s, const struct expr *x)
{
    static const char *const defaults[] = {"coalesce", "ifnull", NULL};
    const bool has_tests = x->kind == EXPR_CASE;
    unsigned position = 0;

    if (has_tests ? x->left != NULL : !calls_listed(x, defaults)) return false;
    for (const struct item *i = x->list.first; i; i = i->next, position++)
        if ((!has_tests || position % 2) && class_of(s, i->expr) != CLASS_TEXT) return false;
    return !x->right || class_of(s, x->right) == CLASS_TEXT;
}

static bool may_be_time_difference(const struct correction_search *s, const struct expr *x)
{
    const enum value_class left = class_of(s, x->left), right = class_of(s, x->right);

    return left != CLASS_NUMBER && right != CLASS_NUMBER &&
           (left != CLASS_FOREIGN || right != CLASS_FOREIGN);
}

static bool is_untyped_bucket(const struct correction_search *s, const struct expr *x)
{
    static const char *const names[] = {"time_bucket", NULL};

    if (!calls_listed(x, names) || x->list.count < 2) return false;
    const enum value_class time = class_of(s, x->list.first->next->expr);

    return time != CLASS_TIMESTAMP && time != CLASS_FOREIGN;
}

static bool has_no_untyped_bucket(void *search, struct expr *x)
{
    return !is_untyped_bucket(search, x);
}

/* Whether a name may stand for a result of the view that has an untyped bucket. */
static bool names_untyped_bucket(struct correction_search *s, const struct expr *x)
{
    if (!may_be_alias(s, x)) return false;
    for (const struct item *i = s->view->result.first; i; i = i->next)
        if (i->name && sdb__name_compare(i->name, x->name) == 0 &&
            !sdb__expr_walk(i->expr, has_no_untyped_bucket, s))
            return true;
    return false;
}

static unsigned corrections_at(struct correction_search *s, const struct expr *x, unsigned place)
{
    if (x->kind == EXPR_VALUE)
        return x->value.type == VALUE_TEXT && !(place & (TAKES_TEXT | IS_NOT_STORED))
                   ? CORRECTED_QUOTED_VALUE : 0;
    if (place & IS_COMPARED && (is_untyped_bucket(s, x) || names_untyped_bucket(s, x)))
        return CORRECTED_BUCKET;
    if (x->kind == EXPR_CAST && class_of(s, x->left) == CLASS_UNKNOWN)
        return CORRECTED_BYTES_AS_TEXT;
    if (x->kind != EXPR_BINARY) return 0;
    if (x->op == OP_SUB && may_be_time_difference(s, x)) return CORRECTED_TIME_DIFFERENCE;
    return x->op == OP_CONCAT &&
                   (class_of(s, x->left) == CLASS_UNKNOWN || class_of(s, x->right) == CLASS_UNKNOWN)
               ? CORRECTED_BYTES_AS_TEXT : 0;
}

/* The place of the operands of `x`. */
static unsigned place_below(const struct correction_search *s, const struct expr *x, unsigned place)
{
    static const char *const choices[] = {"coalesce", "greatest", "if",     "ifnull",
                                          "iif",      "least",    "nullif", NULL};
    static const char *const orders[] = {"max", "min", NULL};
    static const char *const takers[] = {"date", "datetime", "time_bucket", NULL};
    const bool is_logic = (x->kind == EXPR_BINARY || x->kind == EXPR_UNARY) && x->op <= OP_NOT;
    const bool chooses = x->kind == EXPR_CASE || calls_listed(x, choices) ||
                         (calls_listed(x, orders) && x->list.count > 1);
    unsigned below = place & IS_COMPARED;

    if (place & IS_NOT_STORED && (is_logic || is_comparison(x))) return IS_NOT_STORED;
    if (is_comparison(x) || chooses) below |= IS_COMPARED;
    if (is_comparison(x) ? has_settled_operands(s, x)
                         : returns_text(x) || calls_listed(x, takers) ||
                               (x->kind == EXPR_BINARY && x->op == OP_CONCAT) ||
                               (place & TAKES_TEXT && chooses_text(s, x)))
        below |= TAKES_TEXT;
    return below;
}

static void search_expr(struct correction_search *s, const struct expr *x, unsigned place)
{
    if (!x) return;
    const unsigned below = place_below(s, x, place);

    s->found |= x->select || x->window ? ~0U : corrections_at(s, x, place);
    search_expr(s, x->left, below);
    search_expr(s, x->right, below);
    search_expr(s, x->filter, 0);
    for (const struct item *i = x->list.first; i; i = i->next) search_expr(s, i->expr, below);
}

/* NOLINTEND(misc-no-recursion) */

static void search_items(struct correction_search *s, const struct items *items)
{
    for (const struct item *i = items->first; i; i = i->next) search_expr(s, i->expr, TAKES_TEXT);
}

/* A view stores its groups, and applies HAVING to them when it is read. */
static void search_view(struct correction_search *s)
{
    const struct select *view = s->view;

    if (view->with || view->before || view->values) s->found = ~0U;
    search_items(s, &view->result);
    search_items(s, &view->group);
    search_items(s, &view->order);
    search_expr(s, view->where, 0);
    search_expr(s, view->having, IS_NOT_STORED);
    for (const struct source *i = view->from.first; i; i = i->next) {
        if (i->select) s->found = ~0U;
        search_expr(s, i->on, 0);
    }
}

static void search_definition(struct correction_search *s, const struct statement *statement)
{
    const struct definition *d = statement->definition;

    if (statement->kind == STATEMENT_CREATE_VIEW) {
        s->view = d->select;
        search_view(s);
    } else if (statement->kind == STATEMENT_CREATE_INDEX) {
        search_items(s, &d->keys);
        search_expr(s, d->where, 0);
    } else {
        for (const struct column_definition *c = d->columns; c; c = c->next)
            for (const struct constraint *k = c->constraints.first; k; k = k->next)
                if (k->kind == CONSTRAINT_GENERATED) search_expr(s, k->expr, TAKES_TEXT);
    }
}

/* NULL: it is no definition that can be parsed. */
static const struct statement *parse_entry_text(struct arena *arena, const char *text)
{
    struct parse p;
    size_t size;
    sdb_status status;

    ASIDE(status = sdb__parse_statement(arena, text, strlen(text), &p, &size));
    return status == SDB_OK && p.statement->definition ? p.statement : NULL;
}

unsigned sdb__corrections_confirm(unsigned possible, const char *text, const char *table_text)
{
    enum { KEPT = CORRECTED_COMPUTED_MODIFIER | CORRECTED_OTHER };
    struct arena arena = {.allocator = &sdb__mem_default};

    if (!(possible & ~(unsigned)KEPT) || !table_text) return possible;
    const struct statement *table = parse_entry_text(&arena, table_text);
    const struct statement *own = text == table_text ? table : parse_entry_text(&arena, text);

    if (table && own) {
        struct correction_search s = {.table = table->definition, .found = KEPT};

        search_definition(&s, own);
        possible &= s.found;
    }
    sdb__arena_done(&arena);
    return possible;
}

bool sdb__argument_is_modifier(const struct expr *call, unsigned position)
{
    static const char *const times[] = {"date", "datetime", "julianday", "time", "unixepoch", NULL};
    static const char *const formats[] = {"format", "printf", NULL};
    static const char *const time_formats[] = {"strftime", NULL};

    if (call->kind != EXPR_CALL || !call->name) return false;
    if (calls_listed(call, formats)) return position == 0;
    return calls_listed(call, times) ? position >= 1
                                     : calls_listed(call, time_formats) && position >= 2;
}

bool sdb__modifier_is_new(const struct value *value)
{
    const char *text = (const char *)value->data;
    bool is_in_conversion = false;

    if (value->type != VALUE_TEXT && value->type != VALUE_BLOB) return false;
    if (value->size >= strlen("end of ") && ascii_ncasecmp(text, "end of ", strlen("end of ")) == 0)
        return true;
    if (value->size >= strlen("weekday ") &&
        ascii_ncasecmp(text, "weekday ", strlen("weekday ")) == 0 && memchr(text, '-', value->size))
        return true;
    for (size_t i = 0; i < value->size; i++) {
        if (is_in_conversion && ascii_to_lower(text[i]) == 'j') return true;
        is_in_conversion =
            text[i] == '%' || (is_in_conversion && strchr("-+ #,!.*l0123456789", text[i]));
    }
    return false;
}
