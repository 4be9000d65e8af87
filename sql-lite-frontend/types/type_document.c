/* SPDX-License-Identifier: Apache-2.0 */
/* type_document.c: see type_document.h. */
#include "sql-lite-frontend/types/type_document.h"

#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/type_mixed_order.h"
#include "sql-lite-frontend/types/type_param.h"
#include "sql-lite-frontend/types/typed_value.h"

/* ---- values ------------------------------------------------------------------------------- */

/* If *v is text that begins with `head` and ends with `tail`, leaves what is between them. */
static bool strip_wrapper(struct value *v, const char *head, const char *tail)
{
    const size_t before = strlen(head), after = strlen(tail);

    if (v->type != VALUE_TEXT || v->size < before + after || memcmp(v->data, head, before) != 0 ||
        memcmp(v->data + v->size - after, tail, after) != 0)
        return false;
    *v = value_text(v->data + before, v->size - before - after);
    return true;
}

static bool read_wrapped_number(struct value v, struct value *out)
{
    return (strip_wrapper(&v, "{\"$numberLong\":\"", "\"}") ||
            strip_wrapper(&v, "{\"$numberDecimal\":\"", "\"}")) &&
           sdb__numeral_read(v.data, v.size, out) == NUMERAL_WHOLE;
}

/* A date before 1970 or after 9999 is written as a number of milliseconds. */
static bool read_wrapped_date(struct value v, struct datetime *out)
{
    enum { MS_PER_SECOND = 1000, NANOS_PER_MS = 1000000 };
    struct value ms;
    int64_t rest;

    if (!strip_wrapper(&v, "{\"$date\":", "}")) return false;
    if (strip_wrapper(&v, "\"", "\"")) return sdb__time_literal_read(&v, out);
    if (!read_wrapped_number(v, &ms) || ms.type != VALUE_INT) return false;
    rest = ms.i % MS_PER_SECOND;
    *out = (struct datetime){ms.i / MS_PER_SECOND - (rest < 0),
                             (int32_t)(rest < 0 ? rest + MS_PER_SECOND : rest) * NANOS_PER_MS};
    return datetime_in_range(*out);
}

static sdb_status read_member(const struct call *call, const struct value *const *args,
                              unsigned count, struct value *out)
{
    struct datetime t;

    (void)count;
    if (read_wrapped_date(*args[0], &t))
        return sdb__datetime_to_value(call->arena, STRICT_TIMESTAMP, t, out);
    if (!read_wrapped_number(*args[0], out)) *out = *args[0];
    return SDB_OK;
}

/* If the member args[1] is a date, gives a time in args[0] the form that read_member writes. */
static sdb_status read_beside_member(const struct call *call, const struct value *const *args,
                                     unsigned count, struct value *out)
{
    struct datetime t;

    if (read_wrapped_date(*args[1], &t) && sdb__time_literal_read(args[0], &t))
        return sdb__datetime_to_value(call->arena, STRICT_TIMESTAMP, t, out);
    return read_member(call, args, count, out);
}

static int compare_members(struct value a, struct value b)
{
    struct datetime s, t;
    const bool is_a_date = read_wrapped_date(a, &s), is_b_date = read_wrapped_date(b, &t);
    struct value number;

    if (is_a_date ? is_b_date || sdb__time_literal_read(&b, &t)
                  : is_b_date && sdb__time_literal_read(&a, &s))
        return s.seconds != t.seconds ? (s.seconds > t.seconds) - (s.seconds < t.seconds)
                                      : (s.nanos > t.nanos) - (s.nanos < t.nanos);
    if (read_wrapped_number(a, &number)) a = number;
    if (read_wrapped_number(b, &number)) b = number;
    return sdb__value_compare(&a, &b, ORDERED_BYTES);
}

/* As in the built-in min() and max(), the state is the best value, in the form that it came in. */
static sdb_status step_extreme_member(const struct call *call, void *state,
                                      const struct value *const *args, unsigned count)
{
    const int sign = (int)call->function->extreme;
    struct value *best = state;

    (void)count;
    if (args[0]->type == VALUE_NULL ||
        (best->type != VALUE_NULL && sign * compare_members(*args[0], *best) <= 0))
        return SDB_OK;
    *best = *args[0];
    return sdb__value_keep(call->arena, best);
}

static sdb_status finish_extreme_member(const struct call *call, void *state, struct value *out)
{
    (void)call;
    *out = *(const struct value *)state;
    return SDB_OK;
}

static sdb_status refuse_if_wrapped(const struct call *call, const struct value *const *args,
                                    unsigned count, struct value *out)
{
    struct value number;
    struct datetime t;

    (void)call;
    (void)count;
    *out = *args[0];
    if (!read_wrapped_date(*out, &t) && !read_wrapped_number(*out, &number)) return SDB_OK;
    return FAIL(SDB_INVALID, "a document's date, long or decimal would be ordered as the text of "
                "its Extended JSON here; cast it, as in (doc ->> 'at')::TIMESTAMP");
}

/* ---- expressions -------------------------------------------------------------------------- */

const struct expr *sdb__member_source(const struct expr *x)
{
    if (x->kind != EXPR_CALL || x->list.count != 2 || !x->function ||
        x->list.first->expr->kind != EXPR_COLUMN)
        return NULL;
    return sdb__expr_calls(x, " ->> json_extract ") ||
                   (x->is_standard && strcmp(x->function->name, "json_extract_string") == 0)
               ? x->list.first->expr : NULL;
}

static bool is_member(const struct expr *x)
{
    return x && x->strict.flags == MEMBER_OF_DOCUMENT && !expr_is_typed(x);
}

/* For a member that is both ordered and returned, so that it cannot be converted. */
static void guard_member(struct parse *p, struct expr **at)
{
    static const struct function f = {.name = "document_member", 1, 1, PURE, refuse_if_wrapped};

    if (p->status == SDB_OK && is_member(*at))
        *at = sdb__expr_internal_call(p, &f, *at, (*at)->strict);
}

#define EXTREME(word, sign)                                                                        \
    {.name = (word), 1, 1, PURE, NULL, step_extreme_member, finish_extreme_member,                 \
     sizeof(struct value), .extreme = (sign)}

void sdb__type_as_member(struct parse *p, struct expr *x)
{
    static const struct function min = EXTREME("min", -1), max = EXTREME("max", 1);
    bool is_written;

    if (expr_is_typed(x)) return;
    if (!x->strict.flags) x->strict.flags = MEMBER_OF_DOCUMENT;
    if (!sdb__expr_calls(x, " min max least greatest ")) return;
    if (x->function->scalar || x->window) {
        for (struct item *i = x->list.first; i; i = i->next) guard_member(p, &i->expr);
    } else if (is_member(x->list.first->expr) &&
               sdb__expr_collation(x->list.first->expr, &is_written) == ORDERED_BYTES) {
        x->function = sdb__expr_calls(x, " min ") ? &min : &max;
    }
}

void sdb__type_compound_member_order(struct parse *p, struct select *last)
{
    for (const struct item *i = last->order.first; i && p->status == SDB_OK; i = i->next) {
        struct expr ***slots;
        size_t count;

        if (i->expr->kind != EXPR_COLUMN) continue;
        slots = sdb__column_slots(p, last, (unsigned)i->expr->column, &count);
        for (size_t k = 0; k < count; k++) {
            guard_member(p, slots[k]);
            if (last->is_standard) sdb__type_refuse_quoted_numbers(p, slots[k]);
        }
    }
}

bool sdb__expr_chooses_member(const struct expr *x)
{
    bool has_member = is_member(x->right);

    for (const struct item *i = x->list.first; i; i = i->next) has_member |= is_member(i->expr);
    return has_member && sdb__expr_is_choice(x);
}

static void convert_member(struct parse *p, struct expr **at)
{
    static const struct function f = {.name = "document_value", 1, 1, PURE, read_member};
    bool is_text;

    if (!is_member(*at)) return;
    is_text = (*at)->strict.type == STRICT_TEXT; /* as ->> is in the standard dialect */
    *at = sdb__expr_internal_call(p, &f, *at, strict_of(STRICT_ANY));
    if (is_text) *at = sdb__expr_plain_cast(p, *at, AFFINITY_TEXT);
}

static bool is_not_text(struct parse *p, struct expr *x)
{
    return expr_is_typed(x) || sdb__param_has_type(p, x) || sdb__param_is_number(p, x) ||
           strict_is_number(sdb__expr_type(x));
}

/* Whether `other` is compared with the member as it is: a column must keep its index for that. */
static bool is_plain_key(struct parse *p, const struct expr *x, struct expr *other)
{
    if (is_not_text(p, other) || is_member(other)) return false;
    if (other->kind == EXPR_VALUE) return !value_is_bytes(&other->value);
    return other->kind == EXPR_COLUMN && !sdb__comparison_orders(x);
}

static void convert_other(struct parse *p, const struct expr *x, struct expr **at,
                          struct expr *member)
{
    static const struct function f = {.name = "document_operand", 2, 2, PURE, read_beside_member};
    const struct expr *other = *at;

    assert(other);
    if (is_member(other)) {
        convert_member(p, at);
    } else if (!is_not_text(p, *at) && !is_plain_key(p, x, *at) &&
               sdb__expr_affinity(other) < AFFINITY_NUMERIC) {
        const enum strict_type spelled = sdb__param_spelled_type(p, other);

        /* A constant stays one, unless it may be a time or is itself Extended JSON. */
        if (spelled && spelled != STRICT_JSON && !strict_is_datetime(strict_of(spelled))) return;
        *at = sdb__expr_internal_call(p, &f, *at, strict_of(STRICT_ANY));
        if (p->status == SDB_OK)
            (*at)->list = sdb__parse_add(p, (*at)->list, member, (struct token){0});
    }
}

static void convert_compared_member(struct parse *p, struct expr *x)
{
    const bool has_results = sdb__expr_is_choice(x), is_left = is_member(x->left);
    struct expr **member = is_left ? &x->left : &x->right, **other = is_left ? &x->right : &x->left;

    if (x->kind == EXPR_BINARY) {
        assert(*other);
        if (!is_member(*member) || is_plain_key(p, x, *other)) return;
        convert_other(p, x, other, *member);
        convert_member(p, member);
    } else if (is_left) {
        for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next)
            convert_other(p, x, &i->expr, x->left);
        convert_member(p, &x->left);
    }
}

void sdb__type_member_order(struct parse *p, struct item *terms)
{
    for (struct item *i = terms; i && p->status == SDB_OK; i = i->next) {
        bool is_written;

        if (is_member(i->expr) && sdb__expr_collation(i->expr, &is_written) == ORDERED_BYTES)
            convert_member(p, &i->expr);
    }
}

static void convert_sort_keys(struct parse *p, const struct expr *call)
{
    sdb__type_member_order(p, expr_sort_terms(call));
    if (call->window) sdb__type_member_order(p, call->window->order.first);
}

void sdb__type_member_operands(struct parse *p, struct expr *x)
{
    bool has_member = is_member(x->left) || is_member(x->right);
    struct strict to;

    sdb__type_mixed_operands(p, x);
    if (p->status != SDB_OK) return; /* after a failed allocation, a list may be circular */
    if (x->kind == EXPR_CALL && (x->sorted || x->window)) convert_sort_keys(p, x);
    for (const struct item *i = x->list.first; i; i = i->next) has_member |= is_member(i->expr);
    if (!has_member || p->status != SDB_OK) return;
    if (x->kind == EXPR_CAST) {
        if (!sdb__cast_target(x, &to) || strict_is_temporal(to) || strict_is_number(to))
            convert_member(p, &x->left);
    } else if (expr_is_arithmetic(x) && x->op != OP_PLUS) {
        convert_member(p, &x->left);
        convert_member(p, &x->right);
    } else if (sdb__expr_calls(x, " date time datetime julianday unixepoch strftime timediff sum "
                                  "total avg abs round ")) {
        for (struct item *i = x->list.first; i; i = i->next) convert_member(p, &i->expr);
    } else if (x->left && (x->list.first || (x->op >= OP_EQ && x->op <= OP_IS_NOT))) {
        convert_compared_member(p, x);
    }
}
