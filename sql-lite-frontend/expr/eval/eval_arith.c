/* SPDX-License-Identifier: Apache-2.0 */
/*
 * eval_arith.c: operators that count, compare, or put together.
 *
 * Each has a loop of its own, made from one function in which the operator is a constant. What
 * happens with numbers, and with texts that their bytes order, is tried first; what is left is done
 * by the value.
 */
#include <limits.h>
#include <math.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/code.h"
#include "sql-lite-frontend/expr/function.h"

/* ---- numbers ------------------------------------------------------------------------------ */

static INLINE struct value count_reals(enum expr_op op, double a, double b)
{
    switch (op) {
    case OP_ADD: return value_real(a + b);
    case OP_SUB: return value_real(a - b);
    case OP_MUL: return value_real(a * b);
    default: return b == 0 ? value_null() : value_real(a / b);
    }
}

/* False: it does not fit into an integer. */
static inline bool count_ints(enum expr_op op, int64_t a, int64_t b, struct value *out)
{
    int64_t r;

    switch (op) {
    case OP_ADD:
        if (__builtin_add_overflow(a, b, &r)) return false;
        break;
    case OP_SUB:
        if (__builtin_sub_overflow(a, b, &r)) return false;
        break;
    case OP_MUL:
        if (__builtin_mul_overflow(a, b, &r)) return false;
        break;
    default:
        if (b == -1 && a == INT64_MIN) return false;
        *out = b == 0 ? value_null() : value_int(a / b);
        return true;
    }
    *out = value_int(r);
    return true;
}

static struct value remainder_of(const struct value *a, const struct value *b)
{
    bool real = a->type == VALUE_REAL || b->type == VALUE_REAL;
    int64_t x = sdb__value_integer(a), y = sdb__value_integer(b), r;

    if (y == 0) return value_null();
    r = y == -1 ? 0 : x % y;
    return real ? value_real((double)r) : value_int(r);
}

static struct value shift(int64_t x, int64_t by, bool left)
{
    if (by < 0) {
        left = !left;
        by = by > -64 ? -by : 64;
    }
    if (by >= 64) return value_int(!left && x < 0 ? -1 : 0);
    return value_int(left ? (int64_t)((uint64_t)x << by) : x >> by);
}

static struct value count_bits(enum expr_op op, const struct value *a, const struct value *b)
{
    int64_t x = sdb__value_integer(a), y = sdb__value_integer(b);

    switch (op) {
    case OP_BIT_AND: return value_int(x & y);
    case OP_BIT_OR: return value_int(x | y);
    default: return shift(x, y, op == OP_SHIFT_LEFT);
    }
}

static INLINE double real_of(const struct value *number)
{
    return number->type == VALUE_INT ? (double)number->i : number->r;
}

static APART struct value count(enum expr_op op, const struct value *a, const struct value *b)
{
    struct value x, y, r;

    if (a->type == VALUE_NULL || b->type == VALUE_NULL) return value_null();
    if (op >= OP_BIT_AND) return count_bits(op, a, b);
    x = sdb__value_number(a);
    y = sdb__value_number(b);
    if (op == OP_REM) return remainder_of(&x, &y);
    if (x.type == VALUE_INT && y.type == VALUE_INT && count_ints(op, x.i, y.i, &r)) return r;
    return count_reals(op, real_of(&x), real_of(&y));
}

static INLINE sdb_status loop_count(enum expr_op op, struct code *c, struct eval *e,
                                    const uint16_t *rows, unsigned n)
{
    const struct code *left = c->args[0], *right = c->args[1];

    TRY(code_run(c->args[0], e, rows, n));
    TRY(code_run(c->args[1], e, rows, n));
    for (unsigned k = 0; k < n; k++) {
        const struct value *a = code_at(left, rows[k]), *b = code_at(right, rows[k]);
        struct value *out = &c->out[rows[k]];

        if (op > OP_DIV || !value_is_number(a) || !value_is_number(b))
            *out = count(op, a, b);
        else if (a->type != VALUE_INT || b->type != VALUE_INT || !count_ints(op, a->i, b->i, out))
            *out = count_reals(op, real_of(a), real_of(b));
    }
    return SDB_OK;
}

static sdb_status require_number(struct value *v)
{
    const struct value given = *v;

    if (value_is_number(v) || (given.type == VALUE_TEXT &&
                               sdb__numeral_read(given.data, given.size, v) == NUMERAL_WHOLE))
        return SDB_OK;
    return FAIL(SDB_INVALID, "an operand of arithmetic is %s that is not a number",
                given.type == VALUE_TEXT ? "text" : "a BLOB");
}

/* The standard dialect fails where SQLite's takes text for 0, or returns a real or NULL instead. */
static sdb_status compute_standard(enum expr_op op, struct value a, struct value b,
                                   struct value *out)
{
    *out = value_null();
    if (a.type == VALUE_NULL || b.type == VALUE_NULL) return SDB_OK;
    TRY(require_number(&a));
    TRY(require_number(&b));
    if (op != OP_DIV && a.type == VALUE_INT && b.type == VALUE_INT) {
        if (op == OP_REM) *out = remainder_of(&a, &b);
        if (op == OP_REM || count_ints(op, a.i, b.i, out)) return SDB_OK;
        return FAIL(SDB_LIMIT, "integer overflow");
    }
    *out = op == OP_DIV   ? value_real(real_of(&a) / real_of(&b))
           : op == OP_REM ? value_real(fmod(real_of(&a), real_of(&b)))
                          : count_reals(op, real_of(&a), real_of(&b));
    if (out->type != VALUE_NULL) return SDB_OK;
    return FAIL(SDB_INVALID, "the result of arithmetic is not a number%s",
                op >= OP_DIV && real_of(&b) == 0 ? ": division by zero; use nullif(x, 0)" : "");
}

static sdb_status run_standard(struct code *c, struct eval *e, const uint16_t *rows, unsigned n)
{
    TRY(code_run(c->args[0], e, rows, n));
    TRY(code_run(c->args[1], e, rows, n));
    for (unsigned k = 0; k < n; k++)
        TRY(compute_standard((enum expr_op)c->op, *code_at(c->args[0], rows[k]),
                             *code_at(c->args[1], rows[k]), &c->out[rows[k]]));
    return SDB_OK;
}

/* ---- comparisons -------------------------------------------------------------------------- */

static inline bool is_so(enum expr_op op, int order)
{
    switch (op) {
    case OP_EQ:
    case OP_IS: return order == 0;
    case OP_NE:
    case OP_IS_NOT: return order != 0;
    case OP_LT: return order < 0;
    case OP_LE: return order <= 0;
    case OP_GT: return order > 0;
    default: return order >= 0;
    }
}

sdb_status sdb__eval_convert(struct eval *e, enum affinity affinity, struct value *a,
                             struct value *b)
{
    if (affinity >= AFFINITY_NUMERIC) {
        TRY(sdb__value_apply(&e->texts, AFFINITY_NUMERIC, a));
        return sdb__value_apply(&e->texts, AFFINITY_NUMERIC, b);
    }
    if (affinity != AFFINITY_TEXT || (a->type != VALUE_TEXT && b->type != VALUE_TEXT))
        return SDB_OK;
    TRY(sdb__value_apply(&e->texts, AFFINITY_TEXT, a));
    return sdb__value_apply(&e->texts, AFFINITY_TEXT, b);
}

/* The sides of a comparison, run; a value that is the same for all rows is made a number once. */
struct sides {
    const struct code *left, *right;
    struct code once;
    struct value same;
    bool nulls_too, numbers;
    bool by_bytes; /* two texts are compared as they are */
};

/* The left one has been run. */
static INLINE sdb_status run_sides(struct sides *s, enum expr_op op, const struct code *c,
                                   struct code *right, struct eval *e, const uint16_t *rows,
                                   unsigned n)
{
    TRY(code_run(right, e, rows, n));
    s->left = c->args[0];
    s->right = right;
    s->nulls_too = op == OP_IS || op == OP_IS_NOT;
    s->numbers = c->affinity >= AFFINITY_NUMERIC;
    if (s->numbers && n && !right->mask && right->out->type == VALUE_TEXT) {
        s->same = *right->out;
        TRY(code_settle(right, e, &s->same));
        s->once = (struct code){.out = &s->same, .settled = true};
        s->right = &s->once;
    }
    s->by_bytes = c->collation == ORDERED_BYTES &&
                  (!s->numbers || (s->left->settled && s->right->settled));
    return SDB_OK;
}

enum { UNKNOWN = INT_MIN }; /* as an order: one of the two is nothing */
enum { MARKED_LEAST = 4 };  /* rows, for which the marks of a list are made */

/* A whole number that a double has exactly. */
static inline bool is_exact(int64_t i) { return i >= -(INT64_C(1) << 53) && i <= INT64_C(1) << 53; }

static APART sdb_status order_others(const struct sides *s, const struct code *c, struct eval *e,
                                     const struct value *a, const struct value *b, int *out)
{
    struct value x = *a, y = *b;

    *out = UNKNOWN;
    if (!s->nulls_too && (x.type == VALUE_NULL || y.type == VALUE_NULL)) return SDB_OK;
    if (s->numbers) {
        TRY(code_settle(s->left, e, &x));
        TRY(code_settle(s->right, e, &y));
    } else if (c->affinity == AFFINITY_TEXT) {
        TRY(sdb__eval_convert(e, AFFINITY_TEXT, &x, &y));
    }
    return collate_compare(e->run, &x, &y, c->collation, out);
}

/* Most differ in their first eight bytes; and if only equality counts, in the first or last. */
static INLINE int order_texts(enum expr_op op, const struct value *a, const struct value *b)
{
    if (op == OP_EQ || op == OP_NE) {
        if (!a->size || !b->size) return a->size != b->size;
        if ((a->size ^ b->size) | (uint8_t)(*a->data ^ *b->data) |
            (uint8_t)(a->data[a->size - 1] ^ b->data[b->size - 1]))
            return 1;
    } else if (a->size >= 8 && b->size >= 8) {
        uint64_t x = __builtin_bswap64(get_u64(a->data)), y = __builtin_bswap64(get_u64(b->data));

        if (x != y) return (x > y) - (x < y);
    }
    return compare_bytes(a->data, a->size, b->data, b->size);
}

/* How a row's values stand to each other: below 0, 0, above 0 or UNKNOWN; as far as op asks. */
static INLINE sdb_status order_row(enum expr_op op, const struct sides *s, const struct code *c,
                                   struct eval *e, unsigned row, int *out)
{
    const struct value *a = code_at(s->left, row), *b = code_at(s->right, row);

    if (a->type == VALUE_INT && b->type == VALUE_INT)
        *out = (a->i > b->i) - (a->i < b->i);
    else if (a->type == VALUE_REAL && b->type == VALUE_REAL)
        *out = (a->r > b->r) - (a->r < b->r);
    else if (a->type == VALUE_REAL && b->type == VALUE_INT && is_exact(b->i))
        *out = (a->r > (double)b->i) - (a->r < (double)b->i);
    else if (a->type == VALUE_INT && b->type == VALUE_REAL && is_exact(a->i))
        *out = ((double)a->i > b->r) - ((double)a->i < b->r);
    else if (a->type == VALUE_TEXT && b->type == VALUE_TEXT && s->by_bytes)
        *out = order_texts(op, a, b);
    else
        return order_others(s, c, e, a, b, out);
    return SDB_OK;
}

static INLINE sdb_status loop_compare(enum expr_op op, struct code *c, struct eval *e,
                                      const uint16_t *rows, unsigned n)
{
    struct sides sides;
    int order;

    TRY(code_run(c->args[0], e, rows, n));
    TRY(run_sides(&sides, op, c, c->args[1], e, rows, n));
    for (unsigned k = 0; k < n; k++) {
        TRY(order_row(op, &sides, c, e, rows[k], &order));
        c->out[rows[k]] = order == UNKNOWN ? value_null() : value_int(is_so(op, order));
    }
    return SDB_OK;
}

/* The same for a condition: only the rows of which it is true are left. */
static INLINE sdb_status loop_filter(enum expr_op op, struct code *c, struct eval *e,
                                     uint16_t *rows, unsigned *count)
{
    struct sides sides;
    unsigned left = 0;
    int order;

    TRY(code_run(c->args[0], e, rows, *count));
    TRY(run_sides(&sides, op, c, c->args[1], e, rows, *count));
    for (unsigned k = 0; k < *count; k++) {
        TRY(order_row(op, &sides, c, e, rows[k], &order));
        rows[left] = rows[k];
        left += (unsigned)(order != UNKNOWN) & is_so(op, order);
    }
    *count = left;
    return SDB_OK;
}

/* A byte that equal integers, or equal texts, have in common, and most others do not. */
static inline uint8_t mark_of(const struct value *v)
{
    if (v->type == VALUE_INT) return (uint8_t)(v->i ^ v->i >> 8);
    return v->size ? (uint8_t)(v->size + 16u * v->data[0] + v->data[v->size - 1]) : 0;
}

/*
 * Where a list has integers alone, or texts that are compared as they are: the rows that may be in
 * it, by their marks, into `open`. False: it has other things.
 */
static bool sift_by_marks(const struct code *c, const uint16_t *rows, unsigned *count,
                          uint16_t *open)
{
    const bool by_bytes = (c->collation == ORDERED_BYTES && c->affinity < AFFINITY_NUMERIC) ||
                          MUTANT(all_texts_marked);
    bool marked[UINT8_MAX + 1] = {false};
    uint8_t type = VALUE_NULL;
    unsigned left = 0;

    for (unsigned i = 1; i < c->arg_count; i++) {
        const struct code *item = c->args[i];

        if (item->run || item->mask || (i > 1 && item->out->type != type)) return false;
        type = item->out->type;
        if (type != VALUE_INT && (type != VALUE_TEXT || !by_bytes)) return false;
        marked[mark_of(item->out)] = true;
    }
    for (unsigned k = 0; k < *count; k++) {
        const struct value *v = code_at(c->args[0], rows[k]);

        open[left] = rows[k];
        left += v->type != type || marked[mark_of(v)];
    }
    *count = left;
    return true;
}

/* args: x, and the list. What is found early spares the rest. */
sdb_status sdb__eval_in(struct code *c, struct eval *e, const uint16_t *rows, unsigned n)
{
    uint16_t open[ROWS];
    struct sides sides;
    int order;

    TRY(code_run(c->args[0], e, rows, n));
    for (unsigned k = 0; k < n; k++) c->out[rows[k]] = value_int(0);
    if (n >= MARKED_LEAST && c->arg_count > 2 && sift_by_marks(c, rows, &n, open)) rows = open;
    for (unsigned i = 1; n && i < c->arg_count; i++) {
        unsigned left = 0;

        TRY(run_sides(&sides, OP_EQ, c, c->args[i], e, rows, n));
        for (unsigned k = 0; k < n; k++) {
            TRY(order_row(OP_EQ, &sides, c, e, rows[k], &order));
            if (order == UNKNOWN) c->out[rows[k]] = value_null();
            if (order == 0)
                c->out[rows[k]] = value_int(1);
            else
                open[left++] = rows[k];
        }
        rows = open;
        n = left;
    }
    return SDB_OK;
}

/* ---- text --------------------------------------------------------------------------------- */

static sdb_status run_concat(struct code *c, struct eval *e, const uint16_t *rows, unsigned n)
{
    TRY(code_run(c->args[0], e, rows, n));
    TRY(code_run(c->args[1], e, rows, n));
    for (unsigned k = 0; k < n; k++) {
        struct value a = *code_at(c->args[0], rows[k]), b = *code_at(c->args[1], rows[k]);
        uint8_t *data;

        c->out[rows[k]] = value_null();
        if (a.type == VALUE_NULL || b.type == VALUE_NULL) continue;
        TRY(sdb__value_to_text(&e->texts, &a, &a));
        TRY(sdb__value_to_text(&e->texts, &b, &b));
        TRY(run_judge_size(e->run, (uint64_t)a.size + b.size));
        data = sdb__arena_alloc(&e->texts, (size_t)a.size + b.size);
        if (!data) return SDB_NOMEM;
        if (a.size) memcpy(data, a.data, a.size);
        if (b.size) memcpy(data + a.size, b.data, b.size);
        c->out[rows[k]] = value_text(data, (size_t)a.size + b.size);
    }
    return SDB_OK;
}

/* ---- one operand -------------------------------------------------------------------------- */

static struct value turn(enum expr_op op, const struct value *a)
{
    struct value x;
    int truth;

    switch (op) {
    case OP_IS_NULL: return value_int(a->type == VALUE_NULL);
    case OP_NOT_NULL: return value_int(a->type != VALUE_NULL);
    case OP_IS_TRUE: return value_int(sdb__value_truth(a) == 1);
    case OP_IS_FALSE: return value_int(sdb__value_truth(a) == 0);
    case OP_PLUS: return *a;
    case OP_NOT:
        truth = sdb__value_truth(a);
        return truth < 0 ? value_null() : value_int(!truth);
    case OP_BIT_NOT:
        return a->type == VALUE_NULL ? value_null() : value_int(~sdb__value_integer(a));
    default:
        x = sdb__value_number(a);
        if (x.type == VALUE_NULL) return x;
        if (x.type == VALUE_REAL) return value_real(-x.r);
        return x.i == INT64_MIN ? value_real(0x1p63) : value_int(-x.i);
    }
}

static sdb_status run_unary(struct code *c, struct eval *e, const uint16_t *rows, unsigned n)
{
    TRY(code_run(c->args[0], e, rows, n));
    for (unsigned k = 0; k < n; k++)
        c->out[rows[k]] = turn((enum expr_op)c->op, code_at(c->args[0], rows[k]));
    return SDB_OK;
}

/* ---- which loop --------------------------------------------------------------------------- */

#define LOOP(op, loop)                                                                             \
    static sdb_status run_##op(struct code *c, struct eval *e, const uint16_t *rows, unsigned n)   \
    {                                                                                              \
        return loop(op, c, e, rows, n);                                                            \
    }

#define FILTER(op)                                                                                 \
    LOOP(op, loop_compare)                                                                         \
    static sdb_status keep_##op(struct code *c, struct eval *e, uint16_t *rows, unsigned *count)   \
    {                                                                                              \
        return loop_filter(op, c, e, rows, count);                                                 \
    }

LOOP(OP_ADD, loop_count)
LOOP(OP_SUB, loop_count)
LOOP(OP_MUL, loop_count)
LOOP(OP_DIV, loop_count)
LOOP(OP_REM, loop_count)
LOOP(OP_BIT_AND, loop_count)
LOOP(OP_BIT_OR, loop_count)
LOOP(OP_SHIFT_LEFT, loop_count)
LOOP(OP_SHIFT_RIGHT, loop_count)
FILTER(OP_EQ)
FILTER(OP_NE)
FILTER(OP_LT)
FILTER(OP_LE)
FILTER(OP_GT)
FILTER(OP_GE)
FILTER(OP_IS)
FILTER(OP_IS_NOT)

code_fn sdb__eval_binary(enum expr_op op)
{
    static const code_fn loops[] = {
        [OP_AND] = sdb__eval_and,
        [OP_OR] = sdb__eval_or,
        [OP_ADD] = run_OP_ADD,
        [OP_SUB] = run_OP_SUB,
        [OP_MUL] = run_OP_MUL,
        [OP_DIV] = run_OP_DIV,
        [OP_REM] = run_OP_REM,
        [OP_BIT_AND] = run_OP_BIT_AND,
        [OP_BIT_OR] = run_OP_BIT_OR,
        [OP_SHIFT_LEFT] = run_OP_SHIFT_LEFT,
        [OP_SHIFT_RIGHT] = run_OP_SHIFT_RIGHT,
        [OP_EQ] = run_OP_EQ,
        [OP_NE] = run_OP_NE,
        [OP_LT] = run_OP_LT,
        [OP_LE] = run_OP_LE,
        [OP_GT] = run_OP_GT,
        [OP_GE] = run_OP_GE,
        [OP_IS] = run_OP_IS,
        [OP_IS_NOT] = run_OP_IS_NOT,
        [OP_CONCAT] = run_concat,
    };

    return loops[op];
}

code_fn sdb__eval_operator(const struct expr *x)
{
    return expr_is_standard_arithmetic(x) ? run_standard : sdb__eval_binary((enum expr_op)x->op);
}

code_fn sdb__eval_unary(enum expr_op op)
{
    (void)op;
    return run_unary;
}

filter_fn sdb__eval_filter(enum expr_op op)
{
    static const filter_fn filters[] = {
        [OP_EQ] = keep_OP_EQ, [OP_NE] = keep_OP_NE, [OP_LT] = keep_OP_LT, [OP_LE] = keep_OP_LE,
        [OP_GT] = keep_OP_GT, [OP_GE] = keep_OP_GE, [OP_IS] = keep_OP_IS,
        [OP_IS_NOT] = keep_OP_IS_NOT, [OP_AND] = sdb__filter_and, [OP_OR] = sdb__filter_or};

    return (size_t)op < sizeof filters / sizeof *filters ? filters[op] : NULL;
}
