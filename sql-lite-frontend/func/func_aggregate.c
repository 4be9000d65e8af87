/* SPDX-License-Identifier: Apache-2.0 */
/* func_aggregate.c: functions of all rows of a group (sqlite.org/lang_aggfunc). */
#include <math.h>
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/code.h"
#include "sql-lite-frontend/func/moving_aggregates.h"

#define STEP const struct call *call, void *state, const struct value *const *args, unsigned count
#define FINISH const struct call *call, void *state, struct value *out

struct counted {
    int64_t rows;
};

static sdb_status step_count(STEP)
{
    struct counted *c = state;

    (void)call;
    c->rows += count == 0 || args[0]->type != VALUE_NULL;
    return SDB_OK;
}

static void steps_count(void *const *states, const struct code *arg, const uint16_t *rows,
                        unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        struct counted *c = states[i];

        c->rows += !arg || code_at(arg, rows[i])->type != VALUE_NULL;
    }
}

static sdb_status finish_count(FINISH)
{
    (void)call;
    *out = value_int(((const struct counted *)state)->rows);
    return SDB_OK;
}

/*
 * An integer as long as all are, and it fits; then a real number, with what rounding has left out
 * of it so far: Neumaier, "Rundungsfehleranalyse einiger Verfahren zur Summation endlicher
 * Summen".
 */
struct sum {
    double real;
    int64_t whole, rows;
    double left_out; /* apart: gcc would add both as a pair, and have each row wait for this one */
    bool is_real, overflow;
};

static inline void add_real(struct sum *s, double x)
{
    double sum = s->real + x;

    s->left_out += fabs(s->real) > fabs(x) ? s->real - sum + x : x - sum + s->real;
    s->real = sum;
}

/* Integers above 2^52 are no real numbers to the last digit: they are added as two. */
static void add_whole(struct sum *s, int64_t x)
{
    int64_t low = x % 65536;

    add_real(s, (double)(x - low));
    add_real(s, (double)low);
}

static double real_sum(const struct sum *s)
{
    double sum = s->real + s->left_out;

    return sum - sum == 0 ? sum : s->real; /* what is left out of an infinite one is no number */
}

/* Text may be a number, or only begin as one. */
static bool is_numeral(const struct value *v)
{
    struct value ignored;

    return v->type == VALUE_INT ||
           (v->type == VALUE_TEXT &&
            sdb__numeral_read((const char *)v->data, v->size, &ignored) == NUMERAL_WHOLE);
}

struct value sdb__sum_operand(const struct value *v)
{
    struct value x;

    if (value_is_number(v)) return *v;
    x = sdb__value_number(v);
    return x.type == VALUE_INT && is_numeral(v) ? x : value_real(sdb__value_double(&x));
}

static void add_to_sum(struct sum *s, const struct value *v)
{
    struct value x;
    int64_t sum;

    if (v->type == VALUE_NULL) return;
    s->rows++;
    x = sdb__sum_operand(v);
    if (x.type == VALUE_INT) {
        if (!s->is_real && !s->overflow) {
            s->overflow = __builtin_add_overflow(s->whole, x.i, &sum);
            if (!s->overflow) {
                s->whole = sum;
                return;
            }
            add_whole(s, s->whole);
        }
        add_whole(s, x.i);
        return;
    }
    if (!s->is_real && !s->overflow) add_whole(s, s->whole);
    s->is_real = true;
    add_real(s, x.r);
}

static sdb_status step_sum(STEP)
{
    (void)call;
    (void)count;
    add_to_sum(state, args[0]);
    return SDB_OK;
}

static void steps_sum(void *const *states, const struct code *arg, const uint16_t *rows,
                      unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        const struct value *v = code_at(arg, rows[i]);
        struct sum *s = states[i];
        int64_t sum;

        if (v->type == VALUE_REAL && s->is_real) {
            add_real(s, v->r);
            s->rows++;
        } else if (v->type == VALUE_INT && !s->is_real && !s->overflow &&
                   !__builtin_add_overflow(s->whole, v->i, &sum)) {
            s->whole = sum;
            s->rows++;
        } else {
            add_to_sum(s, v);
        }
    }
}

static sdb_status finish_sum(FINISH)
{
    const struct sum *s = state;

    (void)call;
    if (!s->rows) return SDB_OK;
    if (s->overflow && !s->is_real) return FAIL(SDB_LIMIT, "integer overflow");
    *out = s->is_real ? value_real(real_sum(s)) : value_int(s->whole);
    return SDB_OK;
}

static double total_of(const struct sum *s)
{
    return s->is_real || s->overflow ? real_sum(s) : (double)s->whole;
}

static sdb_status finish_total(FINISH)
{
    (void)call;
    *out = value_real(total_of(state));
    return SDB_OK;
}

static sdb_status finish_avg(FINISH)
{
    const struct sum *s = state;

    (void)call;
    if (s->rows) *out = value_real(total_of(s) / (double)s->rows);
    return SDB_OK;
}

struct best {
    struct value value;
};

static sdb_status step_best(STEP, int sign)
{
    struct best *b = state;
    int order = sign;

    (void)count;
    if (args[0]->type == VALUE_NULL) return SDB_OK;
    if (b->value.type != VALUE_NULL)
        TRY(collate_compare(call->run, args[0], &b->value, call->collation, &order));
    if (sign * order <= 0) return SDB_OK;
    b->value = *args[0];
    return sdb__value_keep(call->arena, &b->value);
}

static sdb_status step_max(STEP)
{
    return step_best(call, state, args, count, 1);
}

static sdb_status step_min(STEP)
{
    return step_best(call, state, args, count, -1);
}

static sdb_status finish_best(FINISH)
{
    (void)call;
    *out = ((const struct best *)state)->value;
    return SDB_OK;
}

struct joined {
    struct grown text;
    bool any;
};

static sdb_status add_text(const struct call *call, struct joined *j, const struct value *x)
{
    struct value text;

    TRY(sdb__value_to_text(call->arena, x, &text));
    return sdb__grown_add(call, &j->text, text.data, text.size);
}

static sdb_status step_joined(STEP)
{
    static const struct value comma = {.data = (const uint8_t *)",", .size = 1,
                                       .type = VALUE_TEXT};
    struct joined *j = state;

    if (args[0]->type == VALUE_NULL) return SDB_OK;
    if (j->any) TRY(add_text(call, j, count > 1 ? args[1] : &comma));
    j->any = true;
    return add_text(call, j, args[0]);
}

static sdb_status finish_joined(FINISH)
{
    const struct joined *j = state;

    (void)call;
    if (j->any) *out = value_text(j->text.data ? j->text.data : (const uint8_t *)"", j->text.size);
    return SDB_OK;
}

#define OVER(word, least, most, what)                                                              \
    {                                                                                              \
        .name = word, least, most, PURE, .window = what                                            \
    }

#define SUM(word, finish)                                                                          \
    {                                                                                              \
        .name = word, 1, 1, PURE, NULL, step_sum, finish, sizeof(struct sum), .steps = steps_sum   \
    }
#define EXTREME(word, step, sign)                                                                  \
    {.name = (word), 1, 1, PURE, NULL, (step), finish_best, sizeof(struct best),                   \
     .extreme = (sign)}
#define JOINED(word, args_min)                                                                     \
    {.name = (word), (args_min), 2, PURE, NULL, step_joined, finish_joined, sizeof(struct joined)}
#define RANK(word, what)                                                                           \
    {.name = (word), .purity = PURE, .window = (what)}

const struct function sdb__functions_aggregate[] = {
    SUM("avg", finish_avg),
    {.name = "count", 0, 1, PURE, NULL, step_count, finish_count, sizeof(struct counted),
     .steps = steps_count},
    RANK("cume_dist", WINDOW_CUME_DIST),
    RANK("dense_rank", WINDOW_DENSE_RANK),
    OVER("first_value", 1, 1, WINDOW_FIRST_VALUE),
    JOINED("group_concat", 1),
    OVER("lag", 1, 3, WINDOW_LAG),
    OVER("last_value", 1, 1, WINDOW_LAST_VALUE),
    OVER("lead", 1, 3, WINDOW_LEAD),
    EXTREME("max", step_max, 1),
    EXTREME("min", step_min, -1),
    OVER("nth_value", 2, 2, WINDOW_NTH_VALUE),
    OVER("ntile", 1, 1, WINDOW_NTILE),
    RANK("percent_rank", WINDOW_PERCENT_RANK),
    RANK("rank", WINDOW_RANK),
    OVER("row_number", 0, 0, WINDOW_ROW_NUMBER),
    JOINED("string_agg", 2),
    SUM("sum", finish_sum),
    SUM("total", finish_total),
    {.name = NULL},
};
