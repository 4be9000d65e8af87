/* SPDX-License-Identifier: Apache-2.0 */
/* translate_calls.c: the function calls of a definition (translate.h). */
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/text/timestamp.h"
#include "sql-lite-frontend/ddl/translate.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/func/analytics/standard_functions.h"
#include "sql-lite-frontend/types/typed_expr.h"

static const char time_functions[] = "date time datetime julianday unixepoch strftime timediff";

/* The kinds of a call's arguments. */
struct argument_kinds {
    unsigned first, rest;
};

static bool calls_one_of(const struct expr *x, const char *names)
{
    return x->kind == EXPR_CALL && sdb__words_contain(names, x->name);
}

unsigned sdb__translate_time_form(const struct expr *x)
{
    struct timestamp time;

    if (calls_one_of(x, "date current_date")) return KIND_DATE;
    if (calls_one_of(x, "datetime current_timestamp")) return KIND_TIMESTAMP;
    if (x->kind != EXPR_VALUE || x->value.type != VALUE_TEXT ||
        !sdb__timestamp_parse(x->value.data, x->value.size, TIMESTAMP_EXACT, &time))
        return 0;
    if (x->value.size == strlen("2000-01-01")) return KIND_DATE;
    return x->value.size == strlen("2000-01-01 00:00:00") && time.has_seconds &&
                   x->value.data[strlen("2000-01-01")] == ' ' ? KIND_TIMESTAMP : 0;
}

static unsigned translate_like(struct translator *t, const struct expr *x,
                               struct argument_kinds args)
{
    const struct expr *pattern = x->list.first->expr;
    struct edited_token *word = sdb__translate_token(t, x);
    bool has_letter = false, is_ascii = pattern->kind == EXPR_VALUE &&
                                        pattern->value.type == VALUE_TEXT;

    for (uint32_t i = 0; is_ascii && i < pattern->value.size; i++) {
        has_letter |= ascii_is_alpha(pattern->value.data[i]);
        is_ascii = pattern->value.data[i] < 0x80;
    }
    sdb__translate_as_text(t, x, (args.first | args.rest) & (KIND_RETYPED | KIND_WIDENED));
    if (word && !t->z->sql->pragmas.exact_like && (has_letter || !is_ascii)) {
        word->replacement = "ILIKE";
        sdb__translate_differs(t, x, is_ascii ? SEVERITY_NOTE : SEVERITY_CHANGE,
                               "LIKE becomes ILIKE, which also ignores case outside ASCII, and "
                               "searches no index");
    }
    return x->is_standard ? KIND_TYPED : KIND_BOOLEAN;
}

/* date(x) would be a cast, and CURRENT_DATE and the like would be typed. */
static void keep_time_text(const struct translator *t, const struct expr *x, unsigned first)
{
    static const char *const forms[][2] = {{"current_date", "(strftime('%Y-%m-%d', 'now'))"},
                                           {"current_time", "(time('now'))"},
                                           {"current_timestamp", "(datetime('now'))"}};
    struct edited_token *name = sdb__translate_token(t, x);

    if (!name) return;
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++)
        if (sdb__edits_is(name, forms[i][0]) && !sdb__edits_is(name + 1, "("))
            name->replacement = forms[i][1];
    if (!calls_one_of(x, "date") || first == KIND_TYPED || !sdb__edits_is(name + 1, "(")) return;
    name->replacement = "strftime";
    name[1].suffix = x->list.count ? "'%Y-%m-%d', " : "'%Y-%m-%d'";
}

/* Whether the standard function of that name agrees with SQLite's for such arguments. */
static bool agrees_in_both(const struct expr *x, struct argument_kinds args)
{
    const struct expr *first = x->list.first ? x->list.first->expr : NULL;

    if (calls_one_of(x, "hex")) return first && calls_one_of(first, "randomblob"); /* not NULL */
    if (calls_one_of(x, "lower upper")) return first && calls_one_of(first, "hex");
    if (calls_one_of(x, "round")) return x->list.count == 1 && args.first == KIND_REAL;
    if (calls_one_of(x, "->> mod")) return false;
    return !sdb__standard_function(x->name, expr_arg_count(x));
}

static void check_dialect_of_call(struct translator *t, const struct expr *x,
                                  struct argument_kinds args)
{
    static const char *const reasons[][2] = {
        {"upper lower", "also converts letters outside ASCII"},
        {"round", "keeps the type of its argument, and may round a half the other way"},
        {"->>", "always returns text; json_extract() returns numbers"},
        {"*", "differs in the standard dialect"}};
    const struct expr *first = x->list.first ? x->list.first->expr : NULL;
    char reason[160];
    size_t i = 0;

    if (first && calls_one_of(x, "-> ->>") && first->op == OP_CONCAT)
        sdb__translate_differs(t, x, SEVERITY_CHANGE, "-> and || bind differently");
    /* Planning a view or a trigger does not find this: it would fail when it runs. */
    if (args.first == KIND_TEXT && calls_one_of(x, "sum avg abs ceil ceiling floor trunc sign"))
        sdb__translate_differs(t, x, SEVERITY_ERROR, "the function takes no text; cast it");
    if (agrees_in_both(x, args)) return;
    while (i + 1 < sizeof reasons / sizeof *reasons && !calls_one_of(x, reasons[i][0])) i++;
    (void)snprintf(reason, sizeof reason, "%.40s %s", x->name, reasons[i][1]);
    sdb__translate_differs(t, x, SEVERITY_CHANGE, reason);
}

/* The kinds that a function treats the same with their new type as without it. */
static unsigned indifferent_kinds(const struct expr *x)
{
    if (calls_one_of(x, "count raise")) return KIND_RETYPED | KIND_WIDENED;
    if (calls_one_of(x, time_functions)) return KIND_TIME;
    if (calls_one_of(x, "json_extract json_type json_valid json_array_length -> ->>"))
        return KIND_JSON;
    if (calls_one_of(x, "length substr substring instr replace trim ltrim rtrim lower upper glob "
                        "group_concat string_agg concat concat_ws"))
        return KIND_TIME | KIND_JSON;
    if (calls_one_of(x, "sum total avg abs")) return KIND_NUMBER;
    return 0;
}

static unsigned kind_of_result(const struct expr *x, const struct function *f,
                               struct argument_kinds args)
{
    struct expr call = *x;
    struct strict type;

    if (calls_one_of(x, "sum abs floor ceil ceiling trunc") && args.first &&
        kind_is_within(args.first, KIND_NUMBER | KIND_TYPED))
        return args.first & KIND_BOOLEAN ? (args.first & ~(unsigned)KIND_BOOLEAN) | KIND_INT
                                         : args.first;
    if (calls_one_of(x, "sum abs")) return KIND_INT | KIND_REAL;
    if (calls_one_of(x, "raise")) return 0;
    call.function = f;
    type = f->returns && f->returns < RETURNS_FIRST ? strict_of(f->returns) : sdb__expr_type(&call);
    if (strict_is_own(type)) return KIND_TYPED;
    if (strict_is_integer(type)) return KIND_INT;
    return type.type == STRICT_REAL   ? KIND_REAL
           : type.type == STRICT_TEXT ? KIND_TEXT
           : type.type == STRICT_BLOB ? KIND_BLOB : KIND_ANY;
}

static struct argument_kinds translate_arguments(struct translator *t,
                                                 const struct name_scope *scope,
                                                 const struct expr *x)
{
    struct argument_kinds args = {0, 0};
    const struct item *i = x->list.first;

    for (unsigned n = 0; n < expr_arg_count(x); n++, i = i->next) {
        unsigned kind = 0;

        if (calls_one_of(x, "iif if") && n % 2 == 0 && i->next)
            sdb__translate_condition(t, scope, i->expr);
        else
            kind = sdb__translate_expr(t, scope, i->expr);
        *(n ? &args.rest : &args.first) |= kind;
        if (calls_one_of(x, "concat concat_ws")) sdb__translate_as_text(t, i->expr, kind);
    }
    sdb__translate_order(t, scope, &(struct items){.first = (struct item *)i});
    sdb__translate_condition(t, scope, x->filter);
    if (x->window) sdb__translate_window(t, scope, x->window);
    return args;
}

unsigned sdb__translate_call(struct translator *t, const struct name_scope *scope,
                             const struct expr *x)
{
    const struct argument_kinds args = translate_arguments(t, scope, x);
    const unsigned all = args.first | args.rest, count = expr_arg_count(x);
    bool exists;
    const struct function *f = sdb__function_find(t->z->sql->functions, x->name, count, &exists);
    const bool is_builtin = f && f == sdb__function_find(NULL, x->name, count, &exists);

    if (is_builtin) {
        t->distances += sdb__function_is_distance(f);
        if (calls_one_of(x, "like")) return translate_like(t, x, args);
        if (calls_one_of(x, "nullif") && count == 2) {
            sdb__translate_comparison(t, OP_EQ, x->list.first->expr, args.first, NULL, args.rest);
            if (kind_is_within(all, KIND_NUMBER)) return sdb__translate_choice(t, x, all);
        }
        if (calls_one_of(x, "min max") && f->scalar)
            sdb__translate_differs(t, x, SEVERITY_ERROR, "min and max take one argument; least and "
                                                         "greatest take several, and skip NULLs");
        if (calls_one_of(x, "iif if")) return sdb__translate_choice(t, x, args.rest);
        if (f->returns == RETURNS_COMMON || calls_one_of(x, "coalesce ifnull min max"))
            return sdb__translate_choice(t, x, all);
        if (calls_one_of(x, "lag lead") && count > 2) return sdb__translate_choice(t, x, all);
        if (f->returns == RETURNS_FIRST ||
            calls_one_of(x, "nullif likely unlikely likelihood lag lead first_value "
                            "last_value nth_value"))
            return args.first;
        if (f->integer_args && args.rest & KIND_TEXT && t->subject->kind != SUBJECT_TABLE &&
            !t->subject->index)
            sdb__translate_differs(t, x, args.rest & KIND_BLOB ? SEVERITY_NOTE : SEVERITY_CHANGE,
                                   "a position that is text must be a number");
        keep_time_text(t, x, args.first);
        check_dialect_of_call(t, x, args);
    }
    if (all & (KIND_RETYPED | KIND_WIDENED) & ~(is_builtin ? indifferent_kinds(x) : 0))
        sdb__translate_retyped(t, x, SEVERITY_CHANGE, "an argument of the function has a new type");
    else if (all & KIND_DECIMAL && calls_one_of(x, "sum"))
        sdb__translate_retyped(t, x, SEVERITY_NOTE, "arithmetic on a DECIMAL becomes exact");
    return is_builtin ? kind_of_result(x, f, args) : KIND_ANY;
}
