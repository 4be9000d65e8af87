/* SPDX-License-Identifier: Apache-2.0 */
/* translate_query.c: the queries, changes and columns of a definition (translate.h). */
#include "sql-lite-frontend/ddl/translate.h"

#include <stdio.h>

#include "engine/base/ascii.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/expr/function.h"

/* ---- tokens and findings ------------------------------------------------------------------ */

static uint32_t start_of(const struct expr *x)
{
    uint32_t at = x->at;

    /* An operator that is parsed as a call has the place of its own token. */
    for (; x; x = x->kind == EXPR_CALL && x->list.first ? x->list.first->expr : x->left) {
        if (x->at < at) at = x->at;
        if (x->kind == EXPR_CALL && x->list.count > 1 && x->list.first->next->expr->at < at)
            at = x->list.first->next->expr->at;
    }
    return at;
}

struct edited_token *sdb__translate_token(const struct translator *t, const struct expr *x)
{
    return t->lookups || t->subject->is_standard ? NULL : sdb__edits_at(&t->subject->edits, x->at);
}

/* The text from an expression on, up to the end of its list item or clause. */
static const char *quote_expression(const struct translator *t, const struct expr *x)
{
    enum { TOKENS_MAX = 16, BYTES_MAX = 80 };
    struct edited_token *first = sdb__edits_at(&t->subject->edits, start_of(x));
    const struct edited_token *end = sdb__edits_seek(
        first + (first->token.size != 0), ", ; AS FROM WHERE AND OR THEN GROUP ORDER UNION BEGIN");
    size_t size;

    if (end - first > TOKENS_MAX) end = first + TOKENS_MAX;
    size = end > first ? (size_t)(end[-1].token.text - first->token.text) + end[-1].token.size : 0;
    return sdb__string_keep(&t->z->stmt->arena, first->token.text,
                            size < BYTES_MAX ? size : BYTES_MAX);
}

void sdb__translate_retyped(struct translator *t, const struct expr *x, enum severity severity,
                            const char *reason)
{
    struct subject *s = t->subject;
    struct finding *f;

    if (t->lookups || t->status != SDB_OK) return;
    for (f = s->findings; f; f = f->next)
        if (f->severity >= severity && strcmp(f->reason, reason) == 0) return;
    f = sdb__arena_alloc(&t->z->stmt->arena, sizeof *f);
    t->status = SDB_NOMEM;
    if (!f) return;
    /* No result depends on the keys of an index that is not unique. */
    *f = (struct finding){.next = s->findings, .severity = severity,
                          .value = quote_expression(t, x),
                          .reason = sdb__string_keep(&t->z->stmt->arena, reason, strlen(reason))};
    if (!f->value || !f->reason) return;
    s->findings = f;
    t->status = sdb__standardize_report(
        t->z, s, (struct finding){.value = f->value, .reason = f->reason,
                                  .severity = s->index && !s->index->unique && !s->index->spec
                                                  ? SEVERITY_NOTE : severity});
}

void sdb__translate_differs(struct translator *t, const struct expr *x, enum severity severity,
                            const char *reason)
{
    if (!t->subject->is_standard) sdb__translate_retyped(t, x, severity, reason);
}

static sdb_status requote_token(const struct standardizer *z, struct edited_token *token,
                                char quote)
{
    const char *name = sdb__parse_name(&z->stmt->parse, token->token);
    struct sql_text text;

    TRY(z->stmt->parse.status);
    text = standardizer_text(z, "");
    sdb__text_quote(&text, name, quote);
    return sdb__text_keep(&text, &z->stmt->arena, &token->replacement);
}

void sdb__translate_requote(struct translator *t, struct edited_token *token, char quote)
{
    if (token && t->status == SDB_OK) t->status = requote_token(t->z, token, quote);
}

sdb_status sdb__translate_brackets(const struct standardizer *z, struct subject *s)
{
    for (struct edited_token *t = s->edits.tokens; t->token.size; t++) {
        const char *text = t->token.text;
        const bool is_list_type = *text == '[' && text[1 + strspn(text + 1, "0123456789")] == ']' &&
                                  (text[1] == ']' || ascii_is_alnum(text[-1]) || text[-1] == ']');

        if (*text == '[' && !is_list_type) TRY(requote_token(z, t, '"'));
    }
    return SDB_OK;
}

/* ---- queries ------------------------------------------------------------------------------ */

/* The token after an ORDER BY term that begins at `first`, perhaps within parentheses. */
static struct edited_token *end_of_term(const struct translator *t, struct edited_token *first)
{
    while (first > t->subject->edits.tokens && sdb__edits_is(first - 1, "(")) first--;
    return sdb__edits_seek(first + sdb__edits_is(first, "ROWS RANGE GROUPS"),
                           ", ; LIMIT OFFSET FETCH ROWS RANGE GROUPS RETURNING");
}

/* Visits the result that a term such as ORDER BY 2 stands for. */
static void look_up_position(struct translator *t, const struct name_scope *scope,
                             const struct expr *term)
{
    const struct item *result = scope ? scope->aliases : NULL;

    if (term->kind != EXPR_VALUE || term->value.type != VALUE_INT) return;
    for (int64_t i = 1; result && i < term->value.i; i++) result = result->next;
    t->lookups++;
    if (result) (void)sdb__translate_exact(t, scope, result->expr);
    t->lookups--;
}

void sdb__translate_order(struct translator *t, const struct name_scope *scope,
                          const struct items *terms)
{
    for (const struct item *i = t->lookups ? NULL : terms->first; i; i = i->next) {
        const unsigned distances = t->distances, kind = sdb__translate_exact(t, scope, i->expr);
        struct edited_token *last;

        look_up_position(t, scope, i->expr);
        if (t->distances != distances) continue; /* it has NULLs last in both dialects */
        if (kind & (KIND_JSON | KIND_OTHER))
            sdb__translate_retyped(t, i->expr, SEVERITY_NOTE, "values sort by their new type");
        if (t->subject->is_standard || i->descending || i->nulls_first || i->nulls_last) continue;
        last = end_of_term(t, sdb__edits_at(&t->subject->edits, start_of(i->expr))) - 1;
        last->suffix = last->suffix && strncmp(last->suffix, "e0", 2) == 0 ? "e0 NULLS FIRST"
                                                                           : " NULLS FIRST";
    }
}

static void translate_items(struct translator *t, const struct name_scope *scope,
                            const struct items *items)
{
    for (const struct item *i = items->first; i; i = i->next)
        (void)sdb__translate_expr(t, scope, i->expr);
}

void sdb__translate_window(struct translator *t, const struct name_scope *scope,
                           const struct window *window)
{
    if (t->lookups) return;
    translate_items(t, scope, &window->partition);
    sdb__translate_order(t, scope, &window->order);
}

static bool changes_result_name(const struct translator *t, const struct item *result,
                                const struct edited_token *end)
{
    const struct edited_token *token = sdb__edits_at(&t->subject->edits, result->at);
    const struct expr *x = result->expr;

    while (x->kind == EXPR_COLLATE) x = x->left;
    if (x->kind == EXPR_NAME) return token_becomes_string(sdb__translate_token(t, x));
    while (token < end && !token->prefix && !token->replacement && !token->suffix) token++;
    return token < end;
}

/* A result without an alias is named by its text, which programs and other views may rely on. */
static sdb_status keep_result_name(const struct translator *t, const struct item *result)
{
    struct arena *arena = &t->z->stmt->arena;
    struct edited_token *end = sdb__edits_at(&t->subject->edits, result->at + result->size);
    const char *name = t->subject->edits.text + result->at;
    size_t size = result->size;
    struct sql_text alias;

    if (result->name || !size || !changes_result_name(t, result, end)) return SDB_OK;
    while (ascii_is_space(name[size - 1])) size--;
    name = sdb__string_keep(arena, name, size);
    if (!name) return SDB_NOMEM;
    alias = standardizer_text(t->z, end[-1].suffix ? end[-1].suffix : "");
    sdb__text_add(&alias, " AS ");
    sdb__text_name(&alias, name);
    return sdb__text_keep(&alias, arena, &end[-1].suffix);
}

/* For a query whose columns are read by name. */
static void translate_named(struct translator *t, const struct name_scope *outer,
                            const struct select *select)
{
    (void)sdb__translate_select(t, outer, select);
    while (select->before) select = select->before;
    for (const struct item *i = select->result.first; i && t->status == SDB_OK; i = i->next)
        t->status = keep_result_name(t, i);
}

/* In the standard dialect, the join of `source` does not see the tables before a comma. */
static void check_comma(struct translator *t, const struct name_scope *scope,
                        const struct source *source, const char *name)
{
    const struct source *comma = scope->from;
    unsigned kind;

    for (const struct source *s = scope->from; s != source; s = s->next)
        if (s->join == JOIN_INNER && !s->on && !s->using.first && !s->natural) comma = s;
    for (const struct source *s = scope->from; s != comma; s = s->next) {
        struct source alone = *s;
        const struct name_scope own = {.outer = scope->outer, .with = scope->with, .from = &alone};

        alone.next = NULL;
        if (sdb__translate_lookup(t, &own, NULL, name, &kind) == NAME_FOUND)
            sdb__translate_differs(t, &(struct expr){.kind = EXPR_VALUE, .at = source->at},
                                   SEVERITY_CHANGE,
                                   "USING or NATURAL no longer joins a table before a comma");
    }
}

/* Checks the equality that USING or NATURAL implies, if `source` has such a column. */
static void check_joined_column(struct translator *t, const struct name_scope *scope,
                                const struct source *source, const char *name)
{
    const struct expr place = {.kind = EXPR_VALUE, .at = source->at};
    struct source alone = *source;
    const struct name_scope own = {.outer = scope->outer, .with = scope->with, .from = &alone};
    unsigned left, right;

    alone.next = NULL;
    (void)sdb__translate_lookup(t, scope, NULL, name, &left);
    if (sdb__translate_lookup(t, &own, NULL, name, &right) != NAME_FOUND) return;
    sdb__translate_comparison(t, OP_EQ, &place, left, NULL, right);
    check_comma(t, scope, source, name);
}

static void translate_joined_columns(struct translator *t, const struct name_scope *scope,
                                     const struct source *source)
{
    for (const struct item *i = source->using.first; i; i = i->next)
        check_joined_column(t, scope, source, i->name);
    for (const struct source *s = source->natural ? scope->from : NULL; s; s = s->next) {
        const struct table *table = sdb__translate_table(t, s);

        for (unsigned i = 0; table && table->columns && i < table->column_count; i++)
            check_joined_column(t, scope, source, table->columns[i].name);
    }
}

static void translate_sources(struct translator *t, const struct name_scope *scope,
                              const struct source *source)
{
    const struct name_scope around = {.outer = scope->outer, .with = scope->with};

    for (; source; source = source->next) {
        if (source->select) translate_named(t, source->lateral ? scope : &around, source->select);
        translate_items(t, scope, &source->args);
        sdb__translate_condition(t, scope, source->on);
        translate_joined_columns(t, scope, source);
    }
}

/* After grouping, the standard dialect prefers an alias to a column, except in an aggregate. */
static void check_hidden_columns(struct translator *t, const struct name_scope *scope,
                                 const struct expr *x)
{
    const struct name_scope columns = {.outer = scope->outer, .with = scope->with,
                                       .from = scope->from};
    const struct function *f;
    unsigned kind;
    bool exists;

    if (!x || t->status != SDB_OK) return;
    f = x->kind == EXPR_CALL ? sdb__function_find(NULL, x->name, expr_arg_count(x), &exists) : NULL;
    if (f && !f->scalar) return;
    check_hidden_columns(t, scope, x->left);
    check_hidden_columns(t, scope, x->right);
    for (const struct item *i = x->list.first; i; i = i->next)
        check_hidden_columns(t, scope, i->expr);
    for (const struct item *i = scope->aliases; i && x->kind == EXPR_NAME && !x->table; i = i->next)
        if (i->name && sdb__name_compare(i->name, x->name) == 0 &&
            (i->expr->kind != EXPR_NAME || sdb__name_compare(i->expr->name, x->name) != 0) &&
            sdb__translate_lookup(t, &columns, NULL, x->name, &kind) == NAME_FOUND)
            sdb__translate_differs(t, x, SEVERITY_CHANGE, "an alias hides the column of its name");
}

/* Without RECURSIVE, a table would hide a CTE from itself and from the ones before it. */
static void keep_recursion(const struct translator *t, const struct with *list)
{
    struct edited_token *first = NULL;

    for (const struct with *w = list; w; w = w->next) /* the list is in reverse order */
        first = sdb__edits_at(&t->subject->edits, w->at);
    for (const struct with *w = list; w; w = w->next) {
        struct edited_token *name = sdb__edits_at(&t->subject->edits, w->at);
        const struct edited_token *end =
            sdb__edits_seek(name + 1, ", SELECT VALUES FROM INSERT REPLACE UPDATE DELETE");

        if (sdb__standardize_count_name(first, end, w->name) > 1) first[-1].suffix = " RECURSIVE";
    }
}

static void translate_withs(struct translator *t, const struct name_scope *scope)
{
    if (scope->with && !scope->with->says_recursive && !t->lookups && !t->subject->is_standard)
        keep_recursion(t, scope->with);
    for (const struct with *w = scope->with; w; w = w->next) translate_named(t, scope, w->select);
}

static bool merges_in_parentheses(const struct source *s, bool is_inside)
{
    for (; s; s = s->next)
        if ((is_inside && (s->using.first || s->natural)) ||
            (source_is_group(s) && merges_in_parentheses(s->select->from.first, true)))
            return true;
    return false;
}

/* SQLite's dialect lists the merged columns of a join in parentheses before the others. */
static void check_star_order(struct translator *t, const struct select *arm)
{
    for (const struct item *i = arm->grouped ? NULL : arm->result.first; i; i = i->next)
        if (i->expr->kind == EXPR_NAME && i->expr->star && !i->expr->table &&
            merges_in_parentheses(arm->from.first, false))
            sdb__translate_differs(t, i->expr, SEVERITY_CHANGE,
                                   "* lists the columns of a join in parentheses in another order");
}

static void translate_arm(struct translator *t, const struct name_scope *outer,
                          const struct select *arm)
{
    struct name_scope scope = {.outer = outer, .with = arm->with, .from = arm->from.first};
    const struct source compound = {.select = (struct select *)arm};
    const struct name_scope results = {.outer = &scope, .from = &compound};

    translate_withs(t, &(struct name_scope){.outer = outer, .with = arm->with});
    translate_items(t, &scope, &arm->result);
    for (const struct rows *row = arm->values; row; row = row->next)
        translate_items(t, &scope, &row->items);
    scope.aliases = arm->result.first;
    translate_sources(t, &scope, arm->from.first);
    check_star_order(t, arm);
    sdb__translate_condition(t, &scope, arm->where);
    translate_items(t, &scope, &arm->group);
    sdb__translate_condition(t, &scope, arm->having);
    check_hidden_columns(t, &scope, arm->having);
    sdb__translate_condition(t, &scope, arm->qualify);
    (void)sdb__translate_exact(t, &scope, arm->distinct_on);
    for (const struct window *w = arm->windows; w; w = w->next) sdb__translate_window(t, &scope, w);
    sdb__translate_order(t, arm->before ? &results : &scope, &arm->order);
    for (const struct item *i = arm->order.first; i; i = i->next)
        if (i->expr->kind != EXPR_NAME) check_hidden_columns(t, &scope, i->expr);
    (void)sdb__translate_exact(t, outer, arm->limit);
    (void)sdb__translate_exact(t, outer, arm->offset);
}

/* The kind of a column over all arms of a compound, and over all rows of a VALUES. */
static unsigned translate_result_column(struct translator *t, const struct name_scope *scope,
                                        const struct select *select, unsigned position,
                                        const struct expr **out_expr)
{
    const struct expr place = {.kind = EXPR_VALUE, .at = select->at};
    unsigned kind = 0, count = 0;

    for (const struct select *arm = select; arm; arm = arm->before) {
        struct select one = *arm;

        do {
            kind |= sdb__translate_result(t, scope, &one, position, out_expr);
            count++;
        } while (one.values && (one.values = one.values->next) != NULL);
    }
    if (count == 1) return kind;
    *out_expr = NULL;
    return sdb__translate_choice(t, &place, kind);
}

unsigned sdb__translate_select(struct translator *t, const struct name_scope *outer,
                               const struct select *select)
{
    const struct name_scope scope = {.outer = outer, .with = select->with};
    const struct expr *ignored;

    for (const struct select *arm = t->lookups ? NULL : select; arm; arm = arm->before) {
        translate_arm(t, arm == select ? outer : &scope, arm);
        if (arm->compound == COMPOUND_INTERSECT && arm->before->before &&
            arm->before->compound != COMPOUND_INTERSECT)
            sdb__translate_differs(t, &(struct expr){.kind = EXPR_VALUE, .at = arm->at},
                                   SEVERITY_CHANGE, "INTERSECT binds before UNION and EXCEPT");
    }
    if (!t->lookups && (select->before || select->values))
        for (unsigned i = sdb__translate_width(t, &scope, select); i > 1; i--)
            (void)translate_result_column(t, &scope, select, i - 1, &ignored);
    return translate_result_column(t, &scope, select, 0, &ignored);
}

/* ---- assignments -------------------------------------------------------------------------- */

static sdb_status check_assigned_literal(struct translator *t, const struct subject *target,
                                         int column, const struct expr *x)
{
    struct arena *arena = &t->z->stmt->arena;
    struct edited_token *token = sdb__translate_token(t, x);
    struct value value = sdb__expr_literal(x);
    sdb_status status;

    /* As text, a standard FALSE would be 'false'. */
    if (token && sdb__edits_is(token, "true false") &&
        target->table->columns[column].affinity == AFFINITY_TEXT)
        token->replacement = value.i ? "1" : "0";
    TRY(sdb__value_apply(arena, (enum affinity)target->table->columns[column].affinity, &value));
    status = sdb__standardize_value(target, (unsigned)column, arena, &value);
    if (status != SDB_CONSTRAINT) return status;
    sdb__translate_retyped(t, x, SEVERITY_ERROR, sdb_errmsg());
    return t->status;
}

/* Checks that a column keeps the values of `x`, which has been translated and may be NULL. */
static void check_assignment(struct translator *t, const struct table *table, int column,
                             const struct expr *x, unsigned kind, uint32_t at)
{
    const struct subject *target = table ? sdb__standardize_subject(t->z, table) : NULL;
    char reason[200];
    unsigned to, fitting;

    if (!target || column < 0 || !kind || table->is_view || table_is_virtual(table)) return;
    if (x && target->new && sdb__expr_is_literal(x)) {
        if (t->status == SDB_OK) t->status = check_assigned_literal(t, target, column, x);
        return;
    }
    to = sdb__translate_column(t, table, column);
    fitting = to == KIND_TEXT                         ? KIND_TEXT | KIND_INT | KIND_TIME | KIND_JSON
              : to == KIND_REAL || to == KIND_DECIMAL ? KIND_NUMBER
              : to == KIND_INT                        ? KIND_INT | KIND_BOOLEAN
              : (to & KIND_ANY) == KIND_ANY ? KIND_ANY | KIND_BOOLEAN | KIND_TIME | KIND_JSON : to;
    if (!target->new || to == KIND_TYPED) fitting |= KIND_ANY | KIND_TYPED | KIND_WIDENED;
    if (kind_is_within(kind, fitting) || (x && sdb__translate_time_form(x) == to) ||
        (x && to == KIND_JSON && x->kind == EXPR_CALL && ascii_ncasecmp(x->name, "json", 4) == 0))
        return;
    (void)snprintf(reason, sizeof reason, "%.60s.%.60s may convert or refuse the assigned value",
                   table->name, table->columns[column].name);
    sdb__translate_retyped(t, x ? x : &(struct expr){.kind = EXPR_VALUE, .at = at},
                           SEVERITY_CHANGE, reason);
}

static void translate_assigned(struct translator *t, const struct name_scope *scope,
                               const struct table *table, int column, const struct expr *x)
{
    const unsigned to = table && table->columns && !table_is_virtual(table)
                            ? sdb__translate_column(t, table, column) : 0;

    if (!x || (x->kind == EXPR_CALL && !x->list.first && to && sdb__translate_time_form(x) == to))
        return; /* CURRENT_TIMESTAMP for a TIMESTAMP */
    check_assignment(t, table, column, x,
                     to && kind_is_within(to, KIND_NUMBER) ? sdb__translate_exact(t, scope, x)
                                                           : sdb__translate_expr(t, scope, x),
                     x->at);
}

static int column_named(const struct table *table, const char *name)
{
    return table && table->columns && name ? sdb__table_column(table, name) : ROWID;
}

/* The column after `column` that an INSERT without names sets; negative if there is none. */
static int next_assignable(const struct table *table, int column)
{
    while (table && table->columns && ++column < (int)table->column_count)
        if (!table->columns[column].generated) return column;
    return ROWID;
}

static void translate_sets(struct translator *t, const struct name_scope *scope,
                           const struct table *table, const struct items *sets)
{
    for (const struct item *i = sets->first; i; i = i->next)
        translate_assigned(t, scope, table, column_named(table, i->name), i->expr);
}

static void translate_inserted(struct translator *t, const struct name_scope *scope,
                               const struct table *table, const struct change *change)
{
    const struct select *select = change->select;
    const struct name_scope inner = {.outer = scope, .with = select->with};
    const bool is_values = select->values && !select->before && !select->with;
    const unsigned width = sdb__translate_width(t, &inner, select);
    const struct item *name = change->columns.first;
    int column = ROWID;

    if (!is_values) (void)sdb__translate_select(t, scope, select);
    for (unsigned i = 0; i < width; i++, name = name ? name->next : NULL) {
        const struct expr *x = NULL;

        column = name ? column_named(table, name->name) : next_assignable(table, column);
        if (!is_values) {
            const unsigned kind = translate_result_column(t, &inner, select, i, &x);

            check_assignment(t, table, column, x, kind, select->at);
        }
        for (const struct rows *row = is_values ? select->values : NULL; row; row = row->next) {
            const struct item *item = row->items.first;

            for (unsigned k = 0; item && k < i; k++) item = item->next;
            if (item) translate_assigned(t, scope, table, column, item->expr);
        }
    }
}

static void translate_change(struct translator *t, const struct name_scope *outer,
                             const struct statement *s)
{
    const struct change *c = s->change;
    const struct table *table = sdb__translate_table(t, c->table);
    const struct name_scope with = {.outer = outer, .with = c->with};
    const struct name_scope from = {.outer = &with, .from = c->from.first};
    const struct name_scope scope = {.outer = &from, .from = c->table, .table = table,
                                     .row_names = "excluded"};

    translate_withs(t, &with);
    translate_sources(t, &from, c->from.first);
    if (s->kind == STATEMENT_UPDATE) translate_sets(t, &scope, table, &c->columns);
    if (c->select) translate_inserted(t, &with, table, c);
    for (const struct upsert *u = c->upsert; u; u = u->next) {
        translate_items(t, &scope, &u->target);
        sdb__translate_condition(t, &scope, u->target_where);
        translate_sets(t, &scope, table, &u->sets);
        sdb__translate_condition(t, &scope, u->where);
    }
    for (const struct merge_clause *m = c->merge; m; m = m->next) {
        sdb__translate_condition(t, &scope, m->condition);
        if (m->action) translate_change(t, &scope, m->action);
    }
    sdb__translate_condition(t, &scope, c->where);
    sdb__translate_order(t, &scope, &c->order);
    (void)sdb__translate_exact(t, &with, c->limit);
}

/* ---- definitions -------------------------------------------------------------------------- */

static void translate_constraints(struct translator *t, const struct name_scope *scope,
                                  const struct constraint *c, int column)
{
    for (; c; c = c->next) {
        if (c->kind == CONSTRAINT_CHECK) sdb__translate_condition(t, scope, c->expr);
        if (c->kind == CONSTRAINT_GENERATED ||
            (c->kind == CONSTRAINT_DEFAULT && column != scope->table->rowid))
            translate_assigned(t, scope, scope->table, column, c->expr);
    }
}

sdb_status sdb__translate_subject(struct standardizer *z, struct subject *s)
{
    const struct definition *d = s->definition;
    const struct name_scope scope = {.table = s->table, .row_names = s->trigger ? "new old" : NULL};
    struct translator t = {.z = z, .subject = s};
    int column = 0;

    if (s->kind == SUBJECT_TABLE && !s->new) return SDB_OK;
    if (s->kind >= SUBJECT_VIEW && !s->is_standard) sdb__translate_strings(&t);
    if (s->kind == SUBJECT_VIEW) translate_named(&t, NULL, d->select);
    if (s->kind == SUBJECT_INDEX && !s->table->is_view) translate_items(&t, &scope, &d->keys);
    sdb__translate_condition(&t, &scope, d->where);
    for (const struct column_definition *c = d->columns; c; c = c->next)
        translate_constraints(&t, &scope, c->constraints.first, column++);
    translate_constraints(&t, &scope, d->constraints.first, ROWID);
    for (const struct statement *step = d->steps; step; step = step->next)
        if (step->change) translate_change(&t, &scope, step);
        else if (step->select) (void)sdb__translate_select(&t, &scope, step->select);
    assert(!t.lookups && !t.depth);
    return sdb__standardize_report_status(z, s, NULL, t.status);
}
