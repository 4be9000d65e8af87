/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_statistics.c: variance, covariance, correlation and linear regression.
 *
 * The state holds means and the sums of products of deviations from them (Welford's method), so a
 * large mean does not cancel a small variance. An undefined result is NULL, as in PostgreSQL.
 */
#include <math.h>

#include "sql-lite-frontend/func/analytics/analytics.h"
#include "sql-lite-frontend/func/analytics/moments.h"

void sdb__moments_merge(void *state, const void *other)
{
    struct moments *a = state;
    const struct moments *b = other;
    const double n = a->n + b->n, dx = b->mean_x - a->mean_x, dy = b->mean_y - a->mean_y;
    double weight;

    if (b->n == 0) return;
    if (a->n == 0) {
        *a = *b;
        return;
    }
    weight = a->n * b->n / n;
    a->sxx += b->sxx + dx * dx * weight;
    a->syy += b->syy + dy * dy * weight;
    a->sxy += b->sxy + dx * dy * weight;
    a->mean_x += dx * b->n / n;
    a->mean_y += dy * b->n / n;
    a->n = n;
}

/* The arguments are (x) or (y, x). */
static sdb_status step_moments(STEP_PARAMS)
{
    struct moments row = {.n = 1};

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__arg_real(call, args[count - 1], &row.mean_x));
    if (count > 1) TRY(sdb__arg_real(call, args[0], &row.mean_y));
    sdb__moments_merge(state, &row);
    return SDB_OK;
}

static sdb_status check_moments(const struct call *call, const struct moments *m)
{
    if (isfinite(m->mean_x) && isfinite(m->mean_y) && isfinite(m->sxx) && isfinite(m->syy))
        return SDB_OK;
    return FAIL(SDB_LIMIT, "%s() is out of the range of REAL", call->function->name);
}

#define STATISTIC(name, is_defined, formula)                                                       \
    static sdb_status name(FINISH_PARAMS)                                                          \
    {                                                                                              \
        const struct moments m = *(const struct moments *)state;                                   \
                                                                                                   \
        if (is_defined) *out = value_real(formula);                                                \
        return check_moments(call, &m);                                                            \
    }

STATISTIC(var_pop, m.n > 0, m.sxx / m.n)
STATISTIC(var_samp, m.n > 1, m.sxx / (m.n - 1))
STATISTIC(stddev_pop, m.n > 0, sqrt(m.sxx / m.n))
STATISTIC(stddev_samp, m.n > 1, sqrt(m.sxx / (m.n - 1)))
STATISTIC(covar_pop, m.n > 0, m.sxy / m.n)
STATISTIC(covar_samp, m.n > 1, m.sxy / (m.n - 1))
STATISTIC(corr, m.sxx > 0 && m.syy > 0, fmax(-1, fmin(1, m.sxy / sqrt(m.sxx) / sqrt(m.syy))))
STATISTIC(regr_avgx, m.n > 0, m.mean_x)
STATISTIC(regr_avgy, m.n > 0, m.mean_y)
STATISTIC(regr_sxx, m.n > 0, m.sxx)
STATISTIC(regr_syy, m.n > 0, m.syy)
STATISTIC(regr_sxy, m.n > 0, m.sxy)
STATISTIC(regr_slope, m.sxx > 0, m.sxy / m.sxx)
STATISTIC(regr_intercept, m.sxx > 0, m.mean_y - m.sxy / m.sxx * m.mean_x)
STATISTIC(regr_r2, m.sxx > 0, m.syy > 0 ? fmin(1, m.sxy / m.sxx * (m.sxy / m.syy)) : 1)

static sdb_status regr_count(FINISH_PARAMS)
{
    *out = value_int((int64_t)((const struct moments *)state)->n);
    return SDB_OK;
}

#define OF_MOMENTS(word, args, finish)                                                             \
    {PURE_AGGREGATE(word, args, step_moments, finish, struct moments, STRICT_REAL),                \
     .merge = sdb__moments_merge}

const struct function sdb__functions_statistics[] = {
    OF_MOMENTS("corr", 2, corr),
    OF_MOMENTS("covar_pop", 2, covar_pop),
    OF_MOMENTS("covar_samp", 2, covar_samp),
    OF_MOMENTS("regr_avgx", 2, regr_avgx),
    OF_MOMENTS("regr_avgy", 2, regr_avgy),
    {PURE_AGGREGATE("regr_count", 2, step_moments, regr_count, struct moments, STRICT_INTEGER),
     .merge = sdb__moments_merge},
    OF_MOMENTS("regr_intercept", 2, regr_intercept),
    OF_MOMENTS("regr_r2", 2, regr_r2),
    OF_MOMENTS("regr_slope", 2, regr_slope),
    OF_MOMENTS("regr_sxx", 2, regr_sxx),
    OF_MOMENTS("regr_sxy", 2, regr_sxy),
    OF_MOMENTS("regr_syy", 2, regr_syy),
    OF_MOMENTS("stddev", 1, stddev_samp),
    OF_MOMENTS("stddev_pop", 1, stddev_pop),
    OF_MOMENTS("stddev_samp", 1, stddev_samp),
    OF_MOMENTS("var_pop", 1, var_pop),
    OF_MOMENTS("var_samp", 1, var_samp),
    OF_MOMENTS("variance", 1, var_samp),
    {.name = NULL},
};
