/* SPDX-License-Identifier: Apache-2.0 */
/* moments.h: the state of the statistical aggregates (func_statistics.c). */
#ifndef SDB_SQL_FUNC_ANALYTICS_MOMENTS_H
#define SDB_SQL_FUNC_ANALYTICS_MOMENTS_H

/* Means, and the sums of products of deviations from them. */
struct moments {
    double n, mean_x, mean_y, sxx, syy, sxy;
};

/* Adds the rows of `other`. Both are a struct moments. */
void sdb__moments_merge(void *state, const void *other);

/* The same for one row, with one division. */
static inline void moments_add(struct moments *m, double x, double y)
{
    const double share = 1 / (m->n + 1), weight = m->n * share;
    const double dx = x - m->mean_x, dy = y - m->mean_y;

    m->sxx += dx * weight * dx;
    m->syy += dy * weight * dy;
    m->sxy += dx * weight * dy;
    m->mean_x += dx * share;
    m->mean_y += dy * share;
    m->n++;
}

#endif
